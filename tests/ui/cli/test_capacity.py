"""Output and exit status of `dsim capacity`."""

import json
import re
from pathlib import Path

import pytest

import sim
from sim.search.capacity.highest_load import scenario_at_load
from tests.ui.cli.command import Command

pytestmark = pytest.mark.usefixtures("short_confirmations")

SHOP = """\
scenario: shop
run: {duration: 20s, warmup: 2s, replications: 5}
services: {api: {concurrency: {threads: {workers: 2, queue: 50}}, cpu: exponential(10ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
variants:
  small: {}
  large: {services: {api: {concurrency: {threads: {workers: 4}}}}}
"""
OFFICE = """\
scenario: office
run: {duration: 20s, warmup: 2s, replications: 5}
services: {api: {concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}}
traffic: {staff: {to: api, arrivals: {closed: {users: 10, think: exponential(1s)}}}}
"""


FILES = {"shop.yaml": SHOP, "office.yaml": OFFICE}
dsim = Command("capacity")


@pytest.mark.slow
def test_the_first_line_is_the_answer(folder: Path) -> None:
    result = dsim("shop.yaml", "p99 < 100ms", "--out", "kept", "--replications", "3", "--set", "run.duration=10s")
    assert result.exit_code == 0, result.stderr
    text = " ".join(result.stdout.split())
    first = r"large carries \d+/s \(.*?\) with p99 < 100ms; busiest: (workers|CPU) of api at \d+ % "  # they are equal
    assert re.match(first + r"small carries \d+/s \(.*?\), \d+ % less; busiest: ", text)
    assert sorted(path.name for path in (folder / "kept").iterdir()) == ["capacity.csv", "capacity.png"]


@pytest.mark.slow
def test_a_claim_that_fails_long_before_saturation() -> None:
    """The CPU time of one request is already close to the limit."""
    text = dsim("office.yaml", "p99 < 60ms", "--replications", "2").stdout
    assert "busiest, but far from saturated: CPU of api at" in " ".join(text.split())


@pytest.mark.slow
def test_capacity_json_output() -> None:
    written = json.loads(dsim("shop.yaml", "availability >= 99%", "--variant", "small", "--json").stdout)
    (row,) = written["variants"]
    assert 150.0 < row["rate_per_s_low"] < row["rate_per_s"] < row["rate_per_s_high"] < 210.0
    assert {point["holds"] for point in written["curve"]} == {True, False}


@pytest.mark.slow
def test_closed_traffic_is_counted_in_users() -> None:
    """100/s are served; beyond about 100 users, each more waits 10 ms longer."""
    first = dsim("office.yaml", "mean < 500ms").stdout.splitlines()[0]
    assert first.startswith("office carries ") and " users (" in first
    assert 130 < int(first.split()[2]) < 165


@pytest.mark.parametrize(
    "arguments, sentence",
    [
        (["p99 < 5ms"], "no load meets p99 < 5ms: even at 1 % of the file's load, p99 is"),
        (["p99_ok < 10s"], "p99_ok < 10s holds at every load that was tried"),
        (["speed < 5ms"], "unknown metric"),
        (
            ["lost < 1"],
            "is about lost, which does not limit the load; ask for availability, errors, done, delivered, mean, p50",
        ),
        (["instance_hours < 5"], "is about instance_hours"),
        (["large.p99 < 1s"], "large is a variant, not a class of traffic; leave it out and add --variant large"),
        (["buyers.p99 < 1s"], "unknown source"),
        (["p99 < 50% of large"], "compares two variants"),
        (["throughput > 100/s"], "is about a rate, but the rate is the result of the capacity search"),
        (["p99 > 1s"], "holds at high loads, so it sets no maximum load"),
        (["availability >= 100%"], "allows not a single bad request"),
        (["p99 < 1s", "--variant", "huge"], "unknown variant"),
        (["p99 < 1s", "--out", "shop.yaml"], "is a file"),
    ],
)
def test_bad_capacity_input_gets_a_readable_error(arguments: list[str], sentence: str) -> None:
    assert sentence in dsim.refused("shop.yaml", *arguments)


@pytest.mark.parametrize("name", ["shop", "office"])
def test_load_is_that_of_run_load(name: str) -> None:
    """The same model, so the same runs, as `--set run.load=150%`."""
    scenario, changed = sim.load(f"{name}.yaml"), sim.load(f"{name}.yaml", ["run.load=150%"])
    model = scenario.resolve(scenario.baseline)
    assert scenario_at_load(scenario, model, 1.5).resolve(scenario.baseline) == changed.resolve(scenario.baseline)
