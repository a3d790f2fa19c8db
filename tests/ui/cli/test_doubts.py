"""`run` and `compare` print their doubts about a file before they simulate, and only once."""

import json
from pathlib import Path

import pytest

import sim
import sim.experiment
from sim.core.errors import DsimError
from tests.ui.cli.command import Command

FILE = """
scenario: doubtful
run: {duration: 4s, warmup: 1s, replications: 2}
services: {web: {cpu: 1ms, start: {boot: 1s}}}
traffic: {users: {to: web, arrivals: poisson(20/s), retry: {attempts: 2, on: [timeout]}, timeout: 1s}}
variants: {today: {}, more: {traffic.users.retry: {attempts: 3}}}
"""
DOUBTS = "replaces the whole mapping", "No effect: start of web"
RUN, COMPARE = Command("run"), Command("compare")
COMMANDS = [(RUN,), (RUN, "--full"), (COMPARE,), (COMPARE, "--during", "2s..3s"), (COMPARE, "--full")]


@pytest.fixture(autouse=True)
def _file(folder: Path) -> None:
    Path("doubtful.yaml").write_text(FILE, "utf-8")


@pytest.mark.parametrize("command, options", [(command, options) for command, *options in COMMANDS])
def test_doubts_open_the_output_and_are_not_repeated(command: Command, options: list[str]) -> None:
    result = command("doubtful.yaml", "--workers", "1", *options)
    opening = result.stdout.partition("\n\n")[0]
    assert result.exit_code == 0 and opening.startswith("Warning: ")
    assert all(doubt in opening and result.output.count(doubt) == 1 for doubt in DOUBTS)


@pytest.mark.parametrize("command", [RUN, COMPARE])
def test_doubts_are_printed_before_anything_is_simulated(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    def stop(*_: object, **__: object) -> None:
        raise DsimError("the simulation has begun")

    monkeypatch.setattr("sim.ui.cli.simulate.run_scenario", stop)
    result = command("doubtful.yaml")
    assert "has begun" in result.stderr and all(doubt in result.stdout for doubt in DOUBTS)


@pytest.mark.parametrize("command", [RUN, COMPARE])
def test_json_stays_valid_and_keeps_the_notes(command: Command) -> None:
    result = command("doubtful.yaml", "--workers", "1", "--json")
    assert len(json.loads(result.stdout)["notes"]) == len(DOUBTS)
    assert all(result.stderr.count(doubt) == 1 for doubt in DOUBTS)


def test_only_the_selected_variant_is_doubted() -> None:
    assert DOUBTS[0] not in RUN("doubtful.yaml", "--workers", "1", "--variant", "today").output


def test_quiet_prints_nothing() -> None:
    assert RUN("doubtful.yaml", "--workers", "1", "--quiet").output == ""


def test_results_in_python_still_show_them() -> None:
    assert DOUBTS[1] in str(sim.run("doubtful.yaml", workers=1))
