#!/usr/bin/python
"""Runs kraft-check and returns its JSON report. It also runs on hosts with Python 2.7, so its types are comments."""

from __future__ import absolute_import, division, print_function

__metaclass__ = type

DOCUMENTATION = r"""
module: kraft_check
short_description: Check a migration, restart or upgrade of a Kafka cluster
author: kraft-check contributors (!UNKNOWN)
description:
  - Runs the installed kraft-check and returns its report. It only reads, so it also runs in check mode.
  - The task fails unless the answer is yes (exit code 0) or already done (4). To retry what can change by itself,
    use C(until) with RV(retryable).
  - A task that succeeds prints the warnings of the report.
options:
  command:
    description: Command of kraft-check with its argument, such as C(gate brokers-migrated) or C(status).
    type: str
    required: true
  only:
    description: Only this node, such as C(broker/7).
    type: str
  at_once:
    description: How many brokers may restart at the same time, if they share no partition. See RV(rounds).
    type: int
  args:
    description: Further flags, with one item for each word, such as C([-b, "b1:9092"]) or C([--cluster, production]).
    type: list
    elements: str
    default: []
  executable:
    description: Path of kraft-check.
    type: path
    default: kraft-check
"""

EXAMPLES = r"""
- name: Wait until all brokers run KRaft
  kraft_check.migration.kraft_check:
    command: stage brokers-migrated --health
    args: [-b, "b1:9092"]
  register: kraft
  until: not (kraft.retryable | default(false))
  retries: 60
  delay: 15
"""

RETURN = r"""
report:
  description: The JSON report of kraft-check.
  returned: if kraft-check has run
  type: dict
verdict:
  description: The answer, such as C(complete), C(open), C(done) or C(not_yet). Null after an error.
  returned: always
  type: str
retryable:
  description: Whether the same check can succeed later.
  returned: always
  type: bool
next:
  description: The nodes that may restart now. Empty unless a gate is open, restarts nodes and knows their order.
  returned: if kraft-check has run
  type: list
  elements: dict
  sample: [{node: broker/2, host: b2.example}]
rounds:
  description:
    - The nodes that remain, grouped by round. The nodes of the first round may restart now.
    - Empty unless a gate is open, O(at_once) is above 1 and O(only) isn't set.
  returned: if kraft-check has run
  type: list
  elements: list
  sample: [[broker/1], [broker/4, broker/7]]
"""

import json

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.common.process import get_bin_path


def explain(report):
    # type: (dict) -> str
    """The answer, its reason and the next step. The report of several clusters has only an answer."""
    if "error" in report:
        return report["error"]["message"]
    summary = report["summary"]
    faults = [problem for problem in report.get("problems", []) if problem["severity"] != "pending"]
    reasons = [problem["message"] for problem in faults[:1]]
    # The answer can contain the reason, but within a sentence.
    reasons = [reason for reason in reasons if reason[1:] not in summary]
    actions = report.get("next_actions", [])[:1]
    steps = ["Next: " + action["text"] for action in actions]
    if any(action.get("config") or action.get("commands") for action in actions):
        steps.append("The details are in report.next_actions.")
    return " ".join([summary] + reasons + steps)


def main():
    # type: () -> None
    module = AnsibleModule(
        argument_spec={
            "command": {"type": "str", "required": True},
            "only": {"type": "str"},
            "at_once": {"type": "int"},
            "args": {"type": "list", "elements": "str", "default": []},
            "executable": {"type": "path", "default": "kraft-check"},
        },
        supports_check_mode=True,
    )
    try:
        executable = get_bin_path(module.params["executable"])
    except ValueError as error:
        module.fail_json(msg=str(error), retryable=False, verdict=None)
    command = [executable] + module.params["command"].split()
    if module.params["only"]:
        command.append(module.params["only"])
    if module.params["at_once"] is not None:
        command += ["--at-once", str(module.params["at_once"])]
    code, stdout, stderr = module.run_command(command + module.params["args"] + ["-o", "json"])
    try:
        report = json.loads(stdout)
    except ValueError:
        module.fail_json(msg=stderr or "kraft-check returned no report (exit code %d)" % code, retryable=False, verdict=None)
    result = {
        "report": report,
        "verdict": report.get("verdict"),
        "retryable": bool(report.get("retryable")),
        "next": report.get("next") or [],
        "rounds": report.get("rounds") or [],
    }
    if code not in (0, 4):
        module.fail_json(msg=explain(report), **result)
    for warning in report.get("warnings", []):
        module.warn(warning["message"])
    module.exit_json(changed=False, **result)


if __name__ == "__main__":
    main()
