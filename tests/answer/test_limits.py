"""Every kind of limit is the busiest resource of `run` and `explain`, and is full where a simulation falls behind."""

from pathlib import Path
from typing import get_args

import pytest

import sim
from sim.core.station_kinds import STATION_KINDS
from sim.scenario.analysis.explanation import StationKind
from tests.answer.busiest import busiest
from tests.answer.limit_cases import CASES
from tests.marks import slow_for

FILES = Path(__file__).parent / "limits"
NOISE = 0.1
"""Three standard errors of the share of one traffic class among 1,200 requests or more."""


def test_the_cases_and_explain_cover_every_kind() -> None:
    assert {case.kind for case in CASES.values()} == {kind.measured_as or name for name, kind in STATION_KINDS.items()}
    assert {*get_args(StationKind), "cpu"} == set(STATION_KINDS)


@pytest.mark.parametrize("name", CASES)
def test_explain_finds_the_limit(name: str) -> None:
    case = CASES[name]
    explained = sim.explain(case.scenario(0.5))
    kinds = {STATION_KINDS[station.kind].measured_as or station.kind for station in explained.bottleneck}
    assert case.kind in kinds or (case.kind, kinds) == ("cpu", {"node"})  # an instance that has a node to itself
    assert explained.factor == pytest.approx(2.0, rel=0.01)


@pytest.mark.parametrize("load", [0.6, 2.0])
@pytest.mark.parametrize(
    "name", slow_for(CASES, ["hot row", "table lock", "distributed lock", "pool held by transactions"])
)
def test_run_names_the_limit_with_its_utilization(name: str, load: float) -> None:
    found = busiest(sim.run(CASES[name].scenario(load, 1000), workers=1))
    expected = min(load, 1.0)
    assert found.kind == CASES[name].kind and found.utilization > (1.0 - NOISE) * expected
    # Idle connections also count towards the limit of a server.
    assert found.utilization < (1.0 + NOISE) * expected or name == "server connections"


SLOW_CASES = [
    "mutex", "mutex with a timeout", "hot row", "table lock", "distributed lock", "pooler", "pool held by transactions",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_for(CASES, SLOW_CASES))
def test_a_simulation_keeps_up_below_the_limit_and_falls_behind_above_it(name: str) -> None:
    def least_completed_share(load: float) -> float:
        (run,) = sim.run(CASES[name].scenario(load), workers=1).runs
        scopes = [s for s in run.scopes if s.kind in ("source", "call", "done") and s.cohort.offered > 100]
        return min(scope.throughput_per_s * run.measured_s / scope.cohort.offered for scope in scopes)

    assert least_completed_share(0.8) > 0.97
    assert least_completed_share(1.2) < 0.95


SATURATION_PER_S = {"bottleneck-counts-outage": 1000, "connection-pool": 120, "decoy-fault": 100, "disk": 111}
SATURATION_PER_S |= {"mutex": 111, "partition-limit": 8, "server-rate-limit": 80}
SATURATION_PER_S |= {"gil": 100, "pgbouncer": 40, "channel-stage": 100}


@pytest.mark.parametrize("name", SATURATION_PER_S)
def test_explain_gives_the_known_saturation_load(name: str) -> None:
    scenario = sim.load(FILES / f"{name}.yaml")
    assert sim.explain(scenario).sources[0].saturation_per_s == pytest.approx(SATURATION_PER_S[name], rel=0.02)


LABELS = {
    "gil": ("CPU of api", "only usable core of api-1"),
    "pgbouncer": ("connections of pg-1", "4 connections of pg-1"),
    "migration": ("connections of pg-1", "100 connections of pg-1"),
    "channel-stage": ("writers of web", "only worker of web-1 writers"),
}


@pytest.mark.parametrize("name", LABELS)
def test_run_and_explain_name_the_resource(name: str) -> None:
    scenario, (measured, explained) = sim.load(FILES / f"{name}.yaml"), LABELS[name]
    assert measured.startswith(busiest(sim.run(scenario, workers=1)).name)
    assert explained in sim.explain(scenario).verdict[0]


@pytest.mark.parametrize("variant", ["no_select", "unbuffered"])
def test_stages_that_block_each_other_have_only_an_upper_bound(variant: str) -> None:
    scenario = sim.load("channels").changed({"run.duration": "30s"})
    assert "upper bound" in sim.explain(scenario, variant=variant).verdict[2]


def test_an_instance_that_is_always_down_adds_no_capacity() -> None:
    text = """
    run: {duration: 30s, warmup: 2s, replications: 1}
    services: {web: {instances: 3, cpu: 10ms}}
    traffic: {users: {to: web, arrivals: poisson(100/s), retry: {attempts: 5}}}
    failures: {lost: {crash: web-1, at: 0s}}
    """
    results = sim.run(sim.load_text(text, "lost.yaml"), workers=1)
    assert results.resources().loc["baseline"].loc["CPU of web"].capacity.iloc[0] == pytest.approx(2.0)


def test_a_computed_limit_is_kept_in_a_result_folder(tmp_path: Path) -> None:
    results = sim.run(CASES["rate limit per key"].scenario(2.0, 300), workers=1, directory=tmp_path / "results")
    assert busiest(sim.load_results(tmp_path / "results")) == busiest(results) and busiest(results).utilization > 0.9


def test_explain_counts_closed_users_and_caches_with_several_key_distributions() -> None:
    text = """
    run: {duration: 60s, warmup: 20s, replications: 1}
    services:
      web: {steps: [{call: db, cache: {local: {entries: 200}}}]}
      db: {cpu: 2ms}
    traffic:
      users: {to: web, arrivals: poisson(100/s), key: zipf(1000)}
      staff: {to: web, arrivals: {closed: {users: 100, think: exponential(1s)}}, key: uniform(300)}
    """
    scenario = sim.load_text(text, "mixed.yaml")
    explained = sim.explain(scenario)
    total = sum(source.saturation_per_s for source in explained.sources)
    assert f"{total:,.0f}/s in all" in explained.verdict[1]
    results = sim.run(scenario, workers=1)
    assert results.select().table("throughput").value.sum() / busiest(results).utilization == pytest.approx(
        total, rel=0.05
    )
