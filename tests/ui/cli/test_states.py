"""Output and exit status of `dsim states`."""

import json
import re

import pytest

from tests.ui.cli.command import Command

GROUP = """\
scenario: group
run: {duration: 20s, warmup: 2s, replications: 2}
services: {api: {instances: 3, cpu: exponential(2ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 100ms}}
failures:
  dies: {crash: [api-1, api-2, api-3], mtbf: exponential(90s), mttr: exponential(10s)}
"""


FILES = {"group.yaml": GROUP}
dsim = Command("states")


def cells(row: str) -> list[str]:
    return re.split(r"\s{2,}", row.strip())


def test_one_table() -> None:
    result = dsim("group.yaml", "--years", "0.005")
    assert result.exit_code == 0
    rows = [line for line in result.stdout.splitlines() if " of 3 " in line]
    assert [cells(row)[0] for row in rows] == ["3 of 3", "2 of 3", "1 of 3", "0 of 3"]
    assert "Faults alone over 0.100 years in 20 replications" in result.stdout


@pytest.mark.slow
def test_requests_in_each_state() -> None:
    result = dsim("group.yaml", "--years", "0.005", "--requests")
    available = {cells(line)[0]: cells(line)[-1] for line in result.stdout.splitlines() if line.strip()}
    assert available["3 of 3"].startswith("> 99")
    assert 63 < float(available["2 of 3"].split()[0]) < 70
    assert available["0 of 3"].startswith("<")
    assert 89 < float(available["all"].split()[0]) < 91


@pytest.mark.slow
def test_states_json_output() -> None:
    written = json.loads(dsim("group.yaml", "--years", "0.005", "--requests", "--json").stdout)
    assert written["instances"] == {"api": 3}
    assert sum(state["probability"] for state in written["states"]) == pytest.approx(1.0)
    assert written["requests"][-1]["state"] == "all"


@pytest.mark.parametrize(
    "arguments, sentence",
    [
        (("--years", "0"), "years: got 0.0; must be above 0; give e.g. 100"),
        (("--years", "1e9"), "years: got 1000000000.0; must be at most "),
        (("--replications", "100000"), "replications: got 100000; must be an integer of at most 10,000"),
        (("--replications", "1"), "replications: got 1; must be at least 2"),
        (("--set", "failures=null"), "baseline has no fault"),
        (("--variant", "other"), "other"),
    ],
)
def test_bad_states_input_gets_a_readable_error(arguments: tuple[str, ...], sentence: str) -> None:
    assert sentence in dsim.refused("group.yaml", *arguments)
