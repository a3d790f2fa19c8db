"""Scenarios of `valid/`, `idle/` and `invalid/`, and what is claimed of them: a file each, or many that share a shell.

A file with a shell has it first, with a line `…` where each scenario has lines of its own. These follow: a comment with
the name and the claim, one more comment for each further claim, and the lines.
"""

import json
import re
from pathlib import Path
from typing import Any

from sim.scenario.yaml.reader import parse_yaml_value

VALID, IDLE, INVALID = (Path(__file__).parent / name for name in ("valid", "idle", "invalid"))
OWN = re.compile(r"((?:^# .*\n)+)((?:^(?!# ).*\n)+)", re.MULTILINE)
CLAIM = re.compile(r"^# [\w-]+: (.*)$", re.MULTILINE)


def texts(folder: Path) -> dict[str, str]:
    """By name."""
    found = {file.stem: file.read_text("utf-8") for file in sorted(folder.glob("*.yaml"))}
    for file in sorted(folder.glob("*.txt")):
        shell, _, scenarios = file.read_text("utf-8").partition("\n\n")
        for claims, lines in OWN.findall(scenarios):
            found[claims[2:].partition(":")[0]] = claims + f"{shell}\n".replace("…\n", lines)
    return found


def data_of(text: str) -> Any:
    """What a text in YAML 1.2 says, as plain mappings and lists."""
    return json.loads(json.dumps(parse_yaml_value(text, "f.yaml")[0]))
