"""A plain `mtbf` is the mean of an exponential distribution; a plain `mttr` is constant."""

from datetime import timedelta
from pathlib import Path

import pytest

import sim
from sim.build import constant
from sim.core.distributions import Constant, Exponential
from sim.model import Renewal
from sim.model.forms import declared
from sim.scenario.analysis.words import describe_schedule
from sim.systems.failures import FAULT_FORMS
from sim.ui.page.controls.labels import value_label

FILE = """
scenario: lockstep
run: {duration: 20s, warmup: 0s, replications: 1}
services: {api: {instances: 3, cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
failures:
  a server dies: {crash: [api-1, api-2, api-3], mtbf: 7d, mttr: 10min}
"""
WEEK_S = 7 * 86400.0


def schedule(scenario: sim.Scenario) -> object:
    return scenario.resolve(scenario.baseline).faults[0].when


@pytest.mark.quick
@pytest.mark.parametrize(
    "written, meant",
    [
        ("7d", Exponential(WEEK_S)),
        ("7 days", Exponential(WEEK_S)),
        ("exponential(7d)", Exponential(WEEK_S)),
        ("constant(7d)", Constant(WEEK_S)),
        ("{constant: 7d}", Constant(WEEK_S)),
    ],
)
def test_only_a_named_constant_is_periodic(written: str, meant: Exponential | Constant) -> None:
    scenario = sim.load_text(FILE.replace("7d", written), "s")
    assert schedule(scenario) == Renewal(meant, Constant(600.0))
    assert describe_schedule(Renewal(meant, Constant(600.0))).startswith("periodic") == isinstance(meant, Constant)


@pytest.mark.quick
def test_every_kind_of_fault_reads_mtbf_alike() -> None:
    parsers = [form.model_fields["mtbf"] for form in FAULT_FORMS.values() if "mtbf" in form.model_fields]
    crash = FAULT_FORMS["crash"].model_fields["mtbf"]
    assert len(parsers) > 15 and all(one.annotation == crash.annotation for one in parsers)


@pytest.mark.parametrize(
    "given, meant", [("7d", Exponential), (timedelta(days=7), Exponential), (constant("7d"), Constant)]
)
def test_the_builder_reads_it_as_files_do(given: str | timedelta, meant: type[Exponential | Constant]) -> None:
    system = sim.System("s")
    system.service("api", cpu="5ms")
    system.traffic("users", to="api", arrivals="poisson(10/s)")
    system.failure("dies", crash="api-1", mtbf=given, mttr="10min")
    assert schedule(system.to_scenario()) == Renewal(meant(WEEK_S), Constant(600.0))


@pytest.mark.quick
def test_servers_with_a_plain_mtbf_do_not_fail_together() -> None:
    def states(text: str) -> str:
        return str(sim.states(sim.load_text(text, "s"), years=20, replications=3))

    assert "2 of 3" in states(FILE)
    assert "2 of 3" not in states(FILE.replace("7d", "constant(7d)"))


def test_the_page_tells_a_period_from_a_mean() -> None:
    assert value_label("failures.dies.mtbf", "constant(7d)") != value_label("failures.dies.mtbf", "7d")


@pytest.mark.parametrize("more", ["", ", common_cause: 10%"])
def test_an_older_folder_is_replayed_with_its_constant(
    more: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = FILE.replace("mtbf: 7d, mttr: 10min", f"mtbf: 6s, mttr: 1s{more}")
    with monkeypatch.context() as version_0_7:
        version_0_7.setattr(declared, "Constant", type(None))
        saved = sim.run(sim.load_text(text, "s"), workers=1)
    assert len({start_s for _, start_s, _ in saved.runs[0].faults}) == len(saved.runs[0].faults) / 3
    saved.save(tmp_path / "out")
    loaded = sim.load_results(tmp_path / "out")
    assert len(sim.trace(loaded).spans) > 0
    assert loaded.scenario is not None and schedule(loaded.scenario) == schedule(saved.scenario)
