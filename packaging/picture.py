"""Draws docs/images/terminal.svg from the answers about a simulated cluster.

Usage: python3 packaging/picture.py BINARY
"""

import html
import re
import subprocess
import sys
from pathlib import Path

PICTURE = Path(__file__).parent.parent / "docs/images/terminal.svg"
# The phase of the cluster, the command, and how many lines of the answer are shown.
SCENES = [
    ("nothing-begun", "plan", 1),
    ("broker-1-on-kraft", "gate brokers-migrated 2", 9),
    ("broker-2-on-kraft", "stage brokers-migrated", 1),
    ("broker-3-on-kraft", "stage brokers-migrated", 1),
]
COLORS = {"31": "#ff7b72", "32": "#56d364", "33": "#e3b341", "35": "#d2a8ff"}
COLORED = re.compile(r"\x1b\[(3\d)m(.*?)\x1b\[0m")
# In pixels.
MARGIN, LINE_HEIGHT, CHARACTER_WIDTH = 20, 20, 8.5


def scene(binary: str, phase: str, command: str, limit: int) -> list[str]:
    rehearse = [binary, "rehearse", "--brokers=3", f"--hold={phase}"]
    arguments = [*rehearse, *command.split(), "--color=always"]
    result = subprocess.run(arguments, capture_output=True, text=True, check=False)
    if result.returncode not in (0, 1):
        sys.exit(f"{command} has failed: {result.stdout}{result.stderr}")
    lines = result.stdout.removeprefix("simulated: ").splitlines()
    rest = ["..."] if lines[limit:] else []
    return [f"$ kraft-check {command}", *lines[:limit], *rest, ""]


def draw(row: int, line: str) -> str:
    text = html.escape(line).replace(" ", "\N{NO-BREAK SPACE}")
    text = COLORED.sub(lambda it: f'<tspan fill="{COLORS[it[1]]}">{it[2]}</tspan>', text)
    style = ' fill="#fff" font-weight="bold"' if line.startswith("$") else ""
    return f'<text x="{MARGIN}" y="{MARGIN + 12 + row * LINE_HEIGHT}"{style}>{text}</text>'


def main(binary: str) -> None:
    lines = [line for each in SCENES for line in scene(binary, *each)]
    columns = max(len(COLORED.sub(r"\2", line)) for line in lines)
    width = 2 * MARGIN + columns * CHARACTER_WIDTH
    height = MARGIN + len(lines) * LINE_HEIGHT
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}">',
        f'<rect width="{width}" height="{height}" rx="8" fill="#0d1117"/>',
        '<g font-family="monospace" font-size="14" fill="#c9d1d9" xml:space="preserve">',
        *(draw(row, line) for row, line in enumerate(lines) if line),
        "</g></svg>\n",
    ]
    PICTURE.write_text("\n".join(parts), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
