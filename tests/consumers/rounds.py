#!/usr/bin/env python3
"""Stands in for kraft-check and the restart command, with a plan that changes between the plan and the turns."""

import json
import os
import pathlib
import sys

LOG = pathlib.Path(os.environ["HOME"]).parent / "events"
events = LOG.read_text().splitlines() if LOG.exists() else []
words = sys.argv[1:]
only = next((word for word in words[1:3] if word.startswith("broker/") or word[0].isdigit()), None)
restarted = [event.split()[1] for event in events if event.startswith("restart ")]


def log(event):
    with LOG.open("a") as file:
        print(event, file=file)


def answer(code, verdict, **more):
    print(json.dumps({"verdict": verdict, "summary": verdict, "retryable": code == 1, "next_actions": [], **more}))
    sys.exit(code)


def plan():
    """After the second plan, a new topic puts broker 3 before broker 2."""
    has_changed = events.count("plan") >= 2 and words[1] != "restart"
    rounds = [[1], [3], [2], [4, 5]] if has_changed else [[1], [2, 3], [4, 5]]
    rounds = [[f"broker/{id}" for id in ids if f"broker/{id}" not in restarted] for ids in rounds]
    return [nodes for nodes in rounds if nodes]


if words[0] == "restart":
    log(f"restart {words[1]}")
elif "--server-properties" in words:
    if words[1] != "restart" and only not in plan()[0]:
        answer(1, "not_yet")
    content = pathlib.Path(words[words.index("--server-properties") + 1]).read_bytes()
    pathlib.Path(next(word for word in words if word.startswith("properties=")).split("=", 1)[1]).write_bytes(content)
    answer(0, "open")
elif "--wait" in words and words[0] != "gate":
    answer(*((124, "not_yet") if "--dead=" + only in words else (0, "complete")))
elif words[0] == "status":
    answer(0, "ok", nodes=[{"node": f"broker/{id}"} for id in range(1, 6)])
elif only is None:
    log("plan")
    nodes = [{"node": node} for node in (plan() or [[]])[0]]
    answer(0 if plan() else 4, "open" if plan() else "done", next=nodes)
elif words[1] == "restart":
    log("together " + ",".join(sorted(only.split(","))))
    answer(0, "open")
else:
    answer(*((0, "open") if only in plan()[0] else (1, "not_yet")))
