"""On a restricted machine, a command works or says what is missing. `make test` runs a subset, `make verify` all."""

from pathlib import Path

import pytest

from sim.engine import prepare
from tests.marks import slow_except
from tests.validation.swarm.circumstances import CIRCUMSTANCES, COMMANDS, attempt, wrong


def check(command: str, circumstance: str, folder: Path) -> None:
    prepare()  # else each command that cannot keep the kernel compiles it
    assert not wrong(attempt(command, circumstance, folder))


@pytest.mark.slow
@pytest.mark.parametrize(
    "command, circumstance",
    [
        ("--help", "full output"),
        ("schema", "closed output"),
        ("run small.yaml --out out", "no room for any file"),
        ("run small.yaml", "no home, and ASCII"),
        ("explain small.yaml", "a home that is none, and Latin-1"),
    ],
)
def test_some_commands_handle_a_restricted_machine(command: str, circumstance: str, tmp_path: Path) -> None:
    check(command, circumstance, tmp_path)


@pytest.mark.parametrize("circumstance", [name for name in CIRCUMSTANCES if name != "no room, and no cache"])
@pytest.mark.parametrize("command", slow_except(COMMANDS, ["--help", "--version"]))
def test_every_command_handles_a_restricted_machine(command: str, circumstance: str, tmp_path: Path) -> None:
    check(command, circumstance, tmp_path)


@pytest.mark.slow
def test_without_room_for_the_kernel(tmp_path: Path) -> None:
    check("states small.yaml --years 0.005 --requests", "no room, and no cache", tmp_path)
