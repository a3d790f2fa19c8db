"""The analytic saturation load agrees with simulation, and its range names the unknowns that matter."""

import math
from pathlib import Path

import pytest

import sim
from sim.scenario import Scenario, load_text
from sim.scenario.analysis import saturation_range
from tests.experiment.unknowns.website import SLEEPING, SYSTEM, site

WORK = "exponential(10ms)"
SHORT = "{gamma: {mean: 1ms, cv: 0.4}}"
SHAPES = {
    "one core each": ("cores: 1", f"cores: 1, cpu: {WORK}", WORK),
    "a database that waits": ("cores: 1", "io: 20ms", WORK),
    "quotas": ("nodes: big, cores: {limit: 1}", f"nodes: big, cores: {{limit: 1}}, cpu: {WORK}", WORK),
    "a shared host": ("nodes: small", f"nodes: small, cpu: {WORK}, io: 10ms", WORK),
    "several instances": ("cores: 1, instances: 2", f"cores: 2, cpu: {WORK}", WORK),
    "an event loop": ("cores: 1", "concurrency: event_loop, cpu: {gamma: {mean: 10ms, cv: 0.4}}", WORK),
    "a second pool": ("cores: 1", f"concurrency: {{threads: 1}}, io: {WORK}", WORK),
    "bursts that run to completion": ("cores: 1", f"cores: 1, cpu: {SHORT}", SHORT),
}
"""The keys of a web server with three workers, the keys of its database, and the CPU time of the web server."""
REQUESTS = 20_000
"""The throughput of so many requests has a standard error below 1 %; 5 % is the accuracy that is promised."""


@pytest.mark.parametrize("shape", SHAPES)
def test_the_saturation_load_is_the_throughput_under_overload(shape: str) -> None:
    web, db, work = SHAPES[shape]
    text = f"""\
nodes: {{big: {{cores: 8}}, small: {{cores: 2}}}}
services:
  web: {{{web}, concurrency: {{threads: 3}}, steps: [{{cpu: {work}}}, {{call: db}}]}}
  db: {{{db}}}
traffic: {{users: {{to: web, arrivals: poisson(10/s), timeout: none}}}}
"""
    predicted = saturation_range(load_text(text, "f.yaml")).value
    overload = ["traffic.users.arrivals={closed: {users: 60, think: 1ms}}", f"run.duration={REQUESTS / predicted:.0f}s"]
    results = sim.run(load_text(text, "f.yaml", overload), replications=1, workers=1)
    assert predicted == pytest.approx(results._measured("baseline")["throughput_per_s"].value, rel=0.05)


def test_the_range_spans_the_corners_and_names_what_matters() -> None:
    found = saturation_range(site())
    assert (found.low, found.value, found.high) == pytest.approx((32, 40, 200))
    assert found.sentence == (
        "saturates between 32 and 200 requests/s (most likely 40); depends on whether web is CPU-bound and how fast "
        "web is; add its CPU metric to narrow this"
    )


def test_swapped_corners_still_give_an_ordered_range() -> None:
    found = saturation_range(load_text(f"{SYSTEM}unknowns: {{services.web.cores: {{pessimistic: 2}}}}", "f.yaml"))
    assert (found.low, found.value, found.high) == pytest.approx((40, 40, 80))


def test_a_range_may_have_no_upper_bound() -> None:
    found = saturation_range(load_text(SLEEPING, "f.yaml"))
    assert (found.low, found.value, found.high) == pytest.approx((40, math.inf, math.inf))
    assert "no upper bound" in found.sentence


def test_a_large_system_is_resolved_only_for_its_corners(monkeypatch: pytest.MonkeyPatch) -> None:
    names = [f"s{number}" for number in range(70)]
    lines = ["services:", *(f"  {name}: {{cores: 2, cpu: {1 + number}ms}}" for number, name in enumerate(names))]
    lines += [f"traffic: {{users: {{to: {{{', '.join(f'{name}: 1' for name in names)}}}, arrivals: poisson(1/s)}}}}"]
    lines += ["unknowns:", *(f"  services.{name}.cores: {{pessimistic: 1, optimistic: 4}}" for name in names)]
    lines += [f"  services.{name}.cpu_share: {{optimistic: 50%}}" for name in names]
    resolves, assigned = [], Scenario.assigned
    monkeypatch.setattr(Scenario, "assigned", lambda *arguments: resolves.append(1) or assigned(*arguments))
    found = saturation_range(load_text("\n".join(lines), "f.yaml"))
    assert len(resolves) == 2
    assert [unknown.key for unknown in found.depends_on] == ["services.s69.cores", "services.s69.cpu_share"]


def test_a_trace_that_is_played_faster_has_a_higher_rate(tmp_path: Path) -> None:
    (tmp_path / "times.csv").write_text("time\n" + "\n".join(str(number / 10) for number in range(600)))
    scenario = load_text(
        SYSTEM.replace("poisson(30/s)", "trace(times.csv)"), "f.yaml", ["run.load=300%"], folder=tmp_path
    )
    assert sim.explain(scenario).sources[0].rate_per_s == pytest.approx(30, rel=0.01)
    assert saturation_range(scenario).value == pytest.approx(40)
    assert "is played at 30/s and ends after 20s" in sim.run(scenario, workers=1)._repr_html_()
