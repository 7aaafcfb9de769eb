"""An agent that asks only through the MCP tools. It migrates, restarts, upgrades and rolls back a simulated cluster.

Each step that a gate allows is the next phase of the simulation. Prints the ids of the actions that it has taken.

  mcp_agent.py KRAFT-CHECK
"""

import asyncio
import json
import subprocess
import sys
from typing import Any

from mcp import Client, StdioServerParameters
from mcp.client.stdio import stdio_client

Report = dict[str, Any]
MIGRATION = ["quorum-provisioned", "brokers-in-migration", "brokers-migrated", "finalized"]
WAIT_SECONDS = 55


class Agent:
    def __init__(self, client: Client, simulation: subprocess.Popen[str]) -> None:
        self.client, self.simulation = client, simulation
        self.taken: list[str] = []
        self.explained: set[str] = set()

    async def call(self, tool: str, arguments: Report) -> Report:
        """The SDK compares the result with the schema of the tool."""
        result = (await self.client.call_tool(tool, arguments)).model_dump(mode="json", by_alias=True)
        assert not result["isError"], (arguments, result)
        return result["structuredContent"]

    async def check(self, expected: tuple[str, ...], **arguments: Any) -> Report:
        report = await self.call("kraft_check", arguments)
        assert report["verdict"] in expected, (arguments, report)
        ids = {entry["id"] for key in ("problems", "warnings", "next_actions") for entry in report.get(key, [])}
        for new in ids - self.explained:
            await self.call("kraft_explain", {"id": new})
        self.explained |= ids
        return report

    def next_phase(self) -> None:
        assert self.simulation.stdin and self.simulation.stderr
        print(file=self.simulation.stdin, flush=True)
        assert self.simulation.stderr.readline().startswith("holding")

    async def follow(self, gate: str, **arguments: Any) -> None:
        """Takes the steps of the gate until it is done."""
        while True:
            report = await self.check(("open", "done", "blocked"), check=gate, wait_seconds=WAIT_SECONDS, **arguments)
            if report["verdict"] == "blocked":
                assert report["next_actions"][0]["id"] == "confirm-stop" and self.taken[-1] == "stop-controllers", report
                report = await self.check(("open",), check=gate, controllers_stopped=True)
            if report["verdict"] == "done":
                return
            action = report["next_actions"][0]
            if "only_if_check" in action:
                await self.check(("open",), **action["only_if_check"])
            self.taken.append(action["id"])
            await self.take(action)

    async def take(self, action: Report) -> None:
        if action["id"] != "restart-in-kraft-mode":
            return self.next_phase()
        # The simulation has no other restart that the metadata log shows.
        node = action["nodes"][0]
        await self.check(("open",), check="gate:restart", node=node, snapshot="before")
        self.next_phase()
        await self.check(("complete",), check="health", node=node, restarted_since="before", wait_seconds=WAIT_SECONDS)

    async def run(self) -> None:
        for stage in MIGRATION:
            arguments = {"soak": "0"} if stage == "finalized" else {}
            await self.follow(f"gate:{stage}", **arguments)
            if stage == "brokers-in-migration":
                self.next_phase()  # Kafka migrates the metadata.
            await self.check(("complete",), check=stage, health=True, wait_seconds=WAIT_SECONDS)
        await self.follow("gate:upgrade", to="4.4")
        await self.follow("gate:finalize-upgrade")
        self.next_phase()  # Another migration, up to the soak period.
        await self.follow("gate:rollback")


async def main(program: str) -> None:
    command = [program, "rehearse", "--hold", "first", "--brokers", "3", "--controllers", "1"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as simulation:
        try:
            assert simulation.stderr and simulation.stderr.readline().startswith("holding")
            async with Client(stdio_client(StdioServerParameters(command=program, args=["mcp", "--allow-risks"]))) as client:
                agent = Agent(client, simulation)
                await agent.run()
        finally:
            simulation.terminate()
    print(json.dumps(agent.taken))


asyncio.run(main(sys.argv[1]))
