"""Every function that takes a scenario also accepts a file path or a gallery name."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import sim
from sim.core.errors import DsimError
from tests.marks import slow_for
from tests.raw_tables import scope_table

pytestmark = pytest.mark.usefixtures("short_confirmations")

TINY = """\
scenario: tiny
run: {duration: 2s, warmup: 0s, replications: 2}
nodes: {n: {count: 2}}
services: {api: {nodes: n, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
failures: {dies: {crash: n-1, mtbf: exponential(30d), mttr: exponential(1h)}}
variants: {one: {}, two: {services: {api: {instances: 2}}}}
"""
CALLS: dict[str, Callable[[Any], Any]] = {
    "run": lambda given: scope_table(sim.run(given, workers=1)),
    "compare": lambda given: sim.compare(given).differences,
    "compare two": lambda given: sim.compare(given, given, "two").differences,
    "explain": lambda given: sim.explain(given).factor,
    "structure": lambda given: sim.structure(given).to_dict(),
    "trace": lambda given: sim.trace(given, to_s=0.2).spans,
    "follow": lambda given: sim.follow(given, lambda windows: None).events,
    "sweep": lambda given: sim.sweep(given, {"run.load": ["100%", "200%"]}, variants=["one"], workers=1).points,
    "states": lambda given: sim.states(given, years=10, replications=2).states,
    "capacity": lambda given: sim.capacity(given, "p50 < 50ms", variants=["one"], workers=1).found,
}


@pytest.mark.parametrize("name", slow_for(CALLS, ["compare", "capacity"]))
def test_a_path_loads_the_scenario_in_that_file(name: str, tmp_path: Path) -> None:
    file = tmp_path / "tiny.yaml"
    file.write_text(TINY)
    scenario = sim.load(file)
    assert repr(CALLS[name](str(file))) == repr(CALLS[name](scenario))


def test_names_of_the_gallery() -> None:
    assert repr(sim.explain("quickstart")) == repr(sim.explain(sim.load("quickstart")))


@pytest.mark.parametrize("given", ["no-such-scenario", 3, None])
def test_an_invalid_scenario_argument_gives_a_clear_error(given: Any) -> None:
    for call in (sim.run, sim.explain, sim.compare):
        with pytest.raises(DsimError, match=r"there is no such file|scenario: got (int|NoneType)"):
            call(given)
