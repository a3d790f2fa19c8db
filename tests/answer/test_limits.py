"""Every kind of limit is the bottleneck of `run` and `explain`, at the load at which a simulation falls behind."""

from __future__ import annotations

import math
from collections.abc import Iterator
from pathlib import Path
from typing import get_args

import pytest

import sim
from sim.core.station_kinds import STATION_KINDS
from sim.experiment.bottleneck import MeasuredStation, stations
from sim.experiment.bottleneck.inputs import StationInputs
from sim.experiment.bottleneck.measure import MEASUREMENTS
from sim.scenario.analysis.explanation import StationKind
from tests.answer.limit_cases import CASES
from tests.marks import slow_for

FILES = Path(__file__).parent / "limits"
NOISE = 0.1
"""Three standard errors of the share of one traffic class among 1,200 requests or more."""


def bottleneck(scenario: sim.Scenario) -> MeasuredStation:
    return stations(sim.run(scenario, workers=1), "baseline")[0]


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
def test_run_gives_the_limit_in_user_requests(name: str, load: float) -> None:
    found = stations(sim.run(CASES[name].scenario(load, 1000), workers=1), "baseline")
    assert found[0].kind == CASES[name].kind and found[0].services
    if CASES[name].kind == "ports":  # connections per request depend on the load, so the figure is withheld
        assert math.isnan(found[0].full_at_per_s) and found[0].nonlinear
    else:
        assert found[0].full_at_per_s == pytest.approx(CASES[name].saturation_per_s, rel=NOISE)
    assert all(station.kind in STATION_KINDS and station.members for station in found)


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
def test_run_and_explain_give_the_known_saturation_load(name: str) -> None:
    scenario = sim.load(FILES / f"{name}.yaml")
    assert bottleneck(scenario).full_at_per_s == pytest.approx(SATURATION_PER_S[name], rel=0.05)
    assert sim.explain(scenario).sources[0].saturation_per_s == pytest.approx(SATURATION_PER_S[name], rel=0.02)


LABELS = {
    "gil": ("scheduler-limited CPU of api", "only usable core of api-1"),
    "pgbouncer": ("4 connections of pg-1", "4 connections of pg-1"),
    "migration": ("100 connections of pg-1", "100 connections of pg-1"),
    "channel-stage": ("the only worker in the pool writers of web", "only worker of web-1 writers"),
}


@pytest.mark.parametrize("name", LABELS)
def test_run_and_explain_name_the_resource(name: str) -> None:
    scenario, (measured, explained) = sim.load(FILES / f"{name}.yaml"), LABELS[name]
    found = bottleneck(scenario)
    assert (found.what, found.skew) == (measured, "")
    assert explained in sim.explain(scenario).verdict[0]


@pytest.mark.parametrize(
    "store, endpoint, keys, even",
    [
        ("postgres: {replicas: 2}", "write", 9999, ""),
        ("postgres: {replicas: 2}", "read_stale", 9999, ""),
        ("redis: {replicas: 2}", "get", 9999, ""),
        ("redis: {replicas: 1, shards: 3}", "get", 9999, ""),
        ("redis: {replicas: 1, shards: 3}", "get", 1, "33 % would be even"),
    ],
)
def test_skew_is_measured_among_servers_of_one_role(store: str, endpoint: str, keys: int, even: str) -> None:
    text = f"""
    run: {{duration: 6s, warmup: 1s, replications: 1}}
    stores: {{db: {{{store}}}}}
    services: {{web: {{steps: [{{call: db.{endpoint}}}]}}}}
    traffic: {{users: {{to: web, arrivals: poisson(200/s), key: uniform({keys})}}}}
    """
    found = bottleneck(sim.load_text(text, "roles.yaml"))
    assert (found.services, found.skew.split("where ")[-1]) == (("db",), even)


@pytest.mark.parametrize("variant", ["no_select", "unbuffered"])
def test_stages_that_block_each_other_have_no_saturation_load(variant: str) -> None:
    scenario = sim.load("channels").changed({"run.duration": "30s"})
    found = stations(sim.run(scenario, variants=[variant], replications=1, workers=1), variant)[0]
    assert "a full channel blocks them" in found.nonlinear
    assert "`dsim capacity`" in found.sentence and "saturates" not in found.sentence
    assert "upper bound" in sim.explain(scenario, variant=variant).verdict[2]


def test_a_growing_backlog_withholds_a_higher_saturation_load(monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = sim.load(FILES / "mutex.yaml").changed(
        {"traffic.users.arrivals": "poisson(130/s)", "run.duration": "20s", "run.replications": "1"}
    )
    assert bottleneck(scenario).full_at_per_s < 130.0
    monkeypatch.delitem(MEASUREMENTS, "mutexes and database locks")  # a limit that nothing measures
    assert bottleneck(scenario).nonlinear == "a backlog already grows at this load"


BLOCKED = """
scenario: blocked
run: {duration: 60s, warmup: 2s, replications: 1}
services: {web: {%s}, db: {cpu: 2ms, instances: 1}}
traffic: {users: {to: web, arrivals: poisson(30/s)}}
failures: {stall: {pause: db-1, %s}}
"""
HOLDERS = {
    "workers": "concurrency: {threads: {workers: 8}}, steps: [{call: db}]",
    "pool": "steps: [{call: db}], calls: {db: {limit: {fixed: {concurrent: 8, queue: 1000}}}}",
    "mutex": "instances: 4, steps: [{mutex: {key: tree, steps: [{call: db}]}}]",
}


@pytest.mark.parametrize("when", ["at: 30s, for: 20s", "at: 1s, for: 20s", "at: 20s"])
@pytest.mark.parametrize("holder", HOLDERS)
def test_slots_that_an_outage_blocks_are_not_the_bottleneck(holder: str, when: str) -> None:
    found = bottleneck(sim.load_text(BLOCKED % (HOLDERS[holder], when), "blocked.yaml"))
    assert found.what == "CPU of db" and found.period
    assert (found.busy, found.full_at_per_s) == pytest.approx((0.06, 500.0), rel=0.15)


def test_an_instance_that_is_always_down_adds_no_capacity() -> None:
    text = """
    run: {duration: 30s, warmup: 2s, replications: 1}
    services: {web: {instances: 3, cpu: 10ms}}
    traffic: {users: {to: web, arrivals: poisson(100/s), retry: {attempts: 5}}}
    failures: {lost: {crash: web-1, at: 0s}}
    """
    found = bottleneck(sim.load_text(text, "lost.yaml"))
    assert (found.members, found.period) == (("web-2", "web-3"), "during the fault")
    assert found.full_at_per_s == pytest.approx(200.0, rel=0.03)


def test_a_computed_limit_is_kept_in_a_result_folder(tmp_path: Path) -> None:
    results = sim.run(CASES["rate limit per key"].scenario(2.0, 300), workers=1, directory=tmp_path / "results")
    assert stations(sim.load_results(tmp_path / "results"), "baseline") == stations(results, "baseline")


def test_a_plugin_adds_a_station(monkeypatch: pytest.MonkeyPatch) -> None:
    def licenses(inputs: StationInputs) -> Iterator[MeasuredStation]:
        rate = inputs.carried_per_s(["api"])
        yield MeasuredStation("licenses of api", rate / 150.0, rate, kind="license", services=("api",))

    monkeypatch.setitem(MEASUREMENTS, "licenses", licenses)
    assert bottleneck(CASES["cores"].scenario(0.5, 300)).full_at_per_s == pytest.approx(150.0)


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
    assert bottleneck(scenario).full_at_per_s == pytest.approx(total, rel=0.05)


def test_a_service_that_is_still_scaling_out_does_not_hide_a_lower_limit() -> None:
    text = """
    run: {duration: 10s, warmup: 3s, replications: 1}
    services:
      web: {steps: [{cpu: 5ms}, {call: api}]}
      api: {cpu: 10ms, autoscale: {kubernetes: {min: 1, max: 8}}}
    traffic: {users: {to: web, arrivals: constant(110/s)}}
    """
    found = bottleneck(sim.load_text(text, "scaling.yaml"))
    assert found.what == "CPU of api" and math.isnan(found.full_at_per_s)  # not the 800/s of eight instances
