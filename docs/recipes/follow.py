#!/usr/bin/env python3
"""Follows the answers of kraft-check until a gate is done. It knows nothing about Kafka, and reads no text.

    follow.py site.json 'broker-answers:3 may-restart' gate rollback --cluster production

The second argument lists what a person has decided: acceptances, and values of `when`. site.json is like this:

    {"shell": "ssh {host} sudo sh -e", "start": "systemctl start kafka", "stop": "systemctl stop kafka",
     "erase": "rm -r {data}/*", "placeholders": {"NEW_FILE": "{file}", "<empty directory>": "{data}"},
     "nodes": {"broker/1": {"host": "b1", "file": "/etc/kafka/server.properties", "data": "/var/lib/kafka"}}}

A properties file must have one line for each setting. Unlike roll.sh, this program doesn't check that file.
"""

import json
import subprocess
import sys
import time
from dataclasses import dataclass, field
from typing import Any

type Json = dict[str, Any]
OPEN, DONE = 0, 4
PATIENCE_SECONDS = 900


def ask(command: list[str]) -> Json:
    answer: Json = json.loads(subprocess.run([*command, "--json"], stdout=subprocess.PIPE).stdout)
    print(answer.get("summary") or answer["error"]["message"], flush=True)
    return answer


def edit(text: str, config: Json) -> str:
    lines = [] if config.get("new_file") else [line.partition("=") for line in text.splitlines()]
    lines = [(config["rename"].get(name.strip(), name), sign, value) for name, sign, value in lines]
    kept = ["".join(line) for line in lines if line[0].strip() not in [*config["remove"], *config["set"]]]
    added = [f"{name}={value.encode('unicode_escape').decode()}" for name, value in config["set"].items()]
    return "\n".join([*kept, *added, ""])


@dataclass
class Operator:
    site: Json
    decisions: set[str]
    goal: list[str]
    taken: set[tuple[str, ...]] = field(default_factory=set)

    def run(self, node: str | None, script: str) -> str:
        """Runs the script on the host of the node, or else here."""
        values = self.site["nodes"].get(node, {})
        for placeholder, value in self.site["placeholders"].items() if node else []:
            script = script.replace(placeholder, value.format(**values))
        shell = self.site["shell"].format(**values) if node else "sh -e"
        return subprocess.run(shell, shell=True, input=script, text=True, check=True, stdout=subprocess.PIPE).stdout

    def operate(self, nodes: list[str], verb: str) -> None:
        for node in nodes:
            self.run(node, self.site[verb].format(**self.site["nodes"][node]))

    def run_commands(self, nodes: list[str], part: Json) -> None:
        for node in nodes if part["commands_on"] == "node" else [None]:
            for command in part["commands"]:
                self.run(node, command)

    def perform(self, action: Json, nodes: list[str]) -> None:
        operation = action["operation"]
        for caution in action["cautions"]:
            if caution["when"] is None:
                self.run_commands(nodes, caution)
        self.operate(nodes if operation in ("stop", "restart", "erase") else [], "stop")
        self.operate(nodes if operation == "erase" else [], "erase")
        for node in nodes if action["config"] else []:
            file = self.site["nodes"][node]["file"]
            text = edit(self.run(node, f"touch {file}; cat {file}"), action["config"])
            self.run(node, f"cat >{file} <<'END OF FILE'\n{text}END OF FILE")
        self.run_commands(nodes, action)
        self.operate(nodes if operation in ("start", "restart") else [], "start")

    def is_allowed(self, action: Json, answer: Json) -> bool:
        if action["when"] == "approved":
            return bool(action["refers_to"]) and self.decisions >= set(action["refers_to"]["accept"])
        has_values = None not in (action["config"] or {"set": {}})["set"].values()
        is_complete = has_values and set(action["placeholders"]) <= set(self.site["placeholders"])
        # The goal itself is the decision for the step of its open gate.
        is_harmless = not action["irreversible"] or answer["exit_code"] == OPEN
        is_decided = action["when"] in self.decisions if action["when"] else is_harmless
        return is_decided and is_complete and action["operation"] != "install"

    def advance(self, answer: Json) -> bool:
        """Takes the actions up to the first one with a wait. Returns whether it has taken any."""
        has_acted = False
        for action in answer.get("next_actions", []):
            nodes = action["nodes"][:1] if action["one_at_a_time"] else action["nodes"]
            referral, key = action["refers_to"], (action["id"], *nodes)
            if not self.is_allowed(action, answer) or key in self.taken:
                continue
            if action["operation"] == "none" and not action["commands"]:
                if referral and action["when"] == "approved" and not referral["only"]:
                    self.goal = referral["command"]
                    return True
                if referral and referral["command"] != self.goal and self.advance(ask(referral["command"])):
                    return True
            elif not action["only_if"] or ask(action["only_if"])["exit_code"] == OPEN:
                print("Taking", *key, flush=True)
                self.taken.add(key)
                has_acted = True
                try:
                    self.perform(action, nodes)
                except subprocess.CalledProcessError:
                    return True
                if action["wait_for"]:
                    ask([*action["wait_for"]["command"], "--wait"])
                    return True
        return has_acted

    def reach_goal(self) -> int:
        progress = time.monotonic()
        while True:
            answer = ask(self.goal)
            if self.advance(answer):
                progress = time.monotonic()
            elif answer["retryable"] and time.monotonic() < progress + PATIENCE_SECONDS:
                time.sleep(answer.get("retry_after_seconds") or 0)
            else:
                print(*(action["text"] for action in answer.get("next_actions", [])), sep="\n")
                return 0 if answer["exit_code"] == DONE else answer["exit_code"] or 2


if __name__ == "__main__":
    with open(sys.argv[1]) as file:
        operator = Operator(json.load(file), set(sys.argv[2].split()), ["kraft-check", *sys.argv[3:]])
    sys.exit(operator.reach_goal())
