"""The table of resources agrees with Little's law and closed forms, and `Why` reads it."""

import io
import re
from pathlib import Path
from textwrap import dedent

import pandas as pd
import pytest
from rich.console import Console

import sim
from sim.accounting.holders import main_holder
from sim.answer.diagnosis import Diagnosis
from sim.answer.findings.queues import summarize_queues
from sim.answer.judgements.outcome import outcome_sentence
from sim.core.station_kinds import STATION_KINDS
from sim.ui.report.commands.summary import print_summary
from tests.answer.busiest import busiest
from tests.answer.limit_cases import CASES

FILES = Path(__file__).parent / "resources"


def run(text: str, *overrides: str, duration: str = "60s") -> sim.Results:
    head = f"run: {{duration: {duration}, warmup: 4s, replications: 1}}\n"
    return sim.run(sim.load_text(head + dedent(text), "s.yaml", overrides), workers=1)


def run_file(name: str, *overrides: str) -> sim.Results:
    return sim.run(sim.load(FILES / f"{name}.yaml", overrides), workers=1, replications=1)


def rows(results: sim.Results, resource: str) -> pd.DataFrame:
    return results.resources().loc["baseline"].loc[resource]


def diagnosis(results: sim.Results) -> Diagnosis:
    return Diagnosis(results, "baseline", summarize_queues(results, "baseline"))


def suspect(results: sim.Results, mechanism: str):
    return next(one.resource for one in diagnosis(results).candidates if one.mechanism.name == mechanism)


def test_the_walk_covers_every_kind() -> None:
    assert {case.kind for case in CASES.values()} == {kind.measured_as or name for name, kind in STATION_KINDS.items()}


@pytest.mark.parametrize("name", CASES)
def test_every_kind_of_resource_is_held_by_its_own_flows(name: str) -> None:
    """At 60 % of its limit, the utilization law gives 0.6; 15 % is three standard errors of 600 requests."""
    case = CASES[name]
    results = sim.run(case.scenario(0.6, 1000), workers=1)
    table = results.resources().loc["baseline"]
    own = table[table.kind == case.kind]
    own = own.loc[own.utilization.idxmax()[0]]
    most = 1.0 if name == "server connections" else 0.69  # idle connections also count towards that limit
    assert 0.51 < own.utilization.iloc[0] < most
    assert own.held_share.sum() == pytest.approx(1.0, abs=0.02)
    assert own.index[0] in results.flows().loc["baseline"].index and "browsers" not in own.index[0]


TWO_CLASSES = """
services:
  web: {%s, endpoints: {short: [%s], long: [%s]}}
  api: {endpoints: {short: [{io: 10ms}], long: [{io: 200ms}]}}
traffic:
  many: {to: web.short, arrivals: poisson(100/s)}
  few: {to: web.long, arrivals: poisson(10/s)}
"""
CALLS = "{call: api.short}", "{call: api.long}"
THREADS = "concurrency: {threads: {workers: 4}}"
SLOTS = {
    "own steps": ((THREADS, "{io: 10ms}", "{io: 200ms}"), "workers of web"),
    "calls": ((THREADS, *CALLS), "workers of web"),
    "parallel calls": ((THREADS, f"{{parallel: [[{CALLS[0]}], [{CALLS[0]}]]}}", CALLS[1]), "workers of web"),
    "connections": (("calls: {api: {transport: {tcp: {max_connections: 4}}}}", *CALLS), "pool of web → api"),
    "bulkhead": (("calls: {api: {limit: {fixed: {concurrent: 4, queue: 999}}}}", *CALLS), "pool of web → api"),
}


@pytest.mark.parametrize("name", SLOTS)
def test_held_slots_and_waits_follow_littles_law(name: str) -> None:
    """100/s of 10 ms hold one slot, and 10/s of 200 ms hold two. A pool is sampled at 296 window ends, which gives a
    standard error of about 0.07 slots. Its waits are as noisy as the queue's length."""
    settings, resource = SLOTS[name]
    results = run(TWO_CLASSES % settings, "run.window=1s", duration="300s")
    found, flows = rows(results, resource), results.flows().loc["baseline"]
    for flow, held, service_s in (("many → web.short", 1.0, 0.01), ("few → web.long", 2.0, 0.2)):
        assert found.held[flow] == pytest.approx(held, abs=0.25)
        assert found.wait_mean_s[flow] == pytest.approx(flows.latency_mean_s[flow] - service_s, rel=0.4)
    assert found.capacity.iloc[0] == pytest.approx(4.0)


def test_the_wait_for_a_core_is_that_of_processor_sharing() -> None:
    """In M/M/1 at 50 % a request waits as long as it computes; three standard errors of 15,000 requests are 15 %."""
    text = "services: {web: {cpu: exponential(10ms)}}\ntraffic: {users: {to: web, arrivals: poisson(50/s)}}"
    found = rows(run(text, "run.window=10s", duration="300s"), "CPU of web").iloc[0]
    assert (found.held, found.wait_mean_s) == pytest.approx((0.5, 0.01), rel=0.2)


def test_a_lock_is_divided_by_its_measured_holds() -> None:
    """The Pollaczek-Khinchine formula gives both classes a wait of (100 × 2² + 10 × 30²) / 2 / 0.5 µs = 9.4 ms."""
    steps = (f"{{mutex: {{key: k, steps: [{{io: {time}}}]}}}}" for time in ("2ms", "30ms"))
    found = rows(run(TWO_CLASSES % ("instances: 1", *steps)), "lock on k at web")
    assert found.held.to_dict() == pytest.approx({"many → web.short": 0.2, "few → web.long": 0.3}, rel=0.13)
    assert found.wait_mean_s.tolist() == pytest.approx([0.0094] * 2, rel=0.35)


def test_retries_and_abandoned_work_hold_workers() -> None:
    """Each of 2 requests a second is tried three times, and each attempt holds a worker for 2 s after its timeout."""
    text = TWO_CLASSES % ("concurrency: {threads: {workers: 40}}", "{io: 10ms}", "{io: 2s}")
    changes = "arrivals=constant(2/s)", "timeout=100ms", "retry={attempts: 3, on: [timeout]}"
    found = rows(run(text, *(f"traffic.few.{change}" for change in changes)), "workers of web")
    assert found.held.to_dict() == pytest.approx({"few → web.long": 12.0, "many → web.short": 1.0}, rel=0.1)


def test_why_names_health_checks_that_hold_a_pool() -> None:
    changes = (
        "registry=kubernetes",
        "traffic.monitors=null",
        "services.app.readiness_probe={endpoint: status, period: 1s, timeout: 500ms, failures: 1000}",
    )
    results = run_file("pool-held-by-remote-call", *changes)
    pool = suspect(results, "connection pool")
    assert re.search(r"health checks of app hold (1[6-9]|20) of 20 connections, while they wait for broker", pool.text)
    assert rows(results, "pool of app → db").index[0] == "probes → app.status"


@pytest.mark.slow
def test_why_names_the_endpoint_that_holds_a_pool_during_a_remote_call() -> None:
    results = run_file("pool-held-by-remote-call")
    assert suspect(results, "connection pool").holder == "app.status"
    assert main_holder(diagnosis(results)._account, "db") == ("app.status", "broker")
    holding = r"requests to app.status hold (1[6-9]|20) of 20 connections, while they wait for broker"
    assert re.search(holding, sim.why(results)["baseline"].sentence)


def test_why_names_the_burst_of_jobs_that_holds_the_consumers() -> None:
    text = """
    stores: {jobs: {rabbitmq: {queues: {slow: {}}}}}
    services:
      web:
        endpoints:
          upload: [{publish: jobs.slow, endpoint: thumbnail}]
          import: [{repeat: {times: 200, steps: [{publish: jobs.slow, endpoint: chunk}]}}]
      worker: {consume: {jobs.slow: {prefetch: 4}}, endpoints: {thumbnail: [{io: 50ms}], chunk: [{call: db}]}}
      db: {io: 400ms}
    traffic:
      users: {to: web.upload, arrivals: poisson(10/s)}
      customer: {to: web.import, arrivals: {once: 20s}}
    """
    results = run(text)
    consumers, found = suspect(results, "consumer concurrency"), rows(results, "prefetch of jobs.slow")
    assert consumers.holder == "worker.chunk"
    assert re.search(r"jobs of worker.chunk hold (3\.\d|4) of 4 slots, while they wait for db", consumers.text)
    assert found.held["jobs.slow → worker.chunk"] == pytest.approx(200 * 0.4 / 56, rel=0.03)
    waits_s = results.flows().loc["baseline"].wait_mean_s[found.index]
    assert found.wait_mean_s.tolist() == pytest.approx(waits_s.tolist(), rel=0.02)


def test_a_steady_load_starts_no_redelivery_loop() -> None:
    steady = run_file("redelivery-loop", "traffic.users.arrivals=poisson(2/s)")
    assert not outcome_sentence(steady, "baseline")  # at 80 % utilization, chance alone causes waits of some seconds
    offered_per_s = steady.select().table("offered").value.item()
    assert busiest(steady).utilization == pytest.approx(offered_per_s / 2.5, rel=0.03)


@pytest.mark.parametrize("registry", ["kubernetes", "consul"])
def test_probes_alone_make_no_resource_the_busiest(registry: str) -> None:
    text = "services: {shop: {instances: 2, io: 5ms}}\ntraffic: {users: {to: shop, arrivals: poisson(20/s)}}"
    assert "busiest" not in str(run(text, f"registry={registry}"))


def test_probes_are_a_flow() -> None:
    text = """
    registry: kubernetes
    services: {shop: {readiness_probe: {period: 1s}, endpoints: {main: [{cpu: 10ms}], health: [{cpu: 200ms}]}}}
    traffic: {users: {to: shop.main, arrivals: poisson(20/s)}}
    """
    results = run(text)
    assert rows(results, "CPU of shop").held["probes → shop.health"] == pytest.approx(0.2, rel=0.15)


@pytest.mark.parametrize("latency", ["0s", "2ms"])
@pytest.mark.parametrize("broker", ["rabbitmq: {queues: {orders: {}}}", "kafka: {topics: {orders: {}}}"])
def test_a_saturated_relay_has_its_measured_limit(broker: str, latency: str) -> None:
    text = f"""
    network: {{same_zone: {{latency: {latency}}}}}
    stores: {{db: {{postgres: {{replicas: 0}}}}, events: {{{broker}}}}}
    services:
      api: {{steps: [{{transaction: {{store: db, steps: [{{outbox: relay}}]}}}}]}}
      relay: {{steps: [{{relay: {{store: db, every: 200ms, steps: [{{io: 10ms}}, {{publish: events.orders}}]}}}}]}}
      sink: {{io: 1ms, consume: {{events.orders: {{}}}}}}
    traffic: {{users: {{to: api, arrivals: poisson(150/s)}}}}
    """
    results = run(text, "run.drain=1s", duration="12s")
    found, handled_per_s = busiest(results), results.runs[0].scope("endpoint", "relay.main").throughput_per_s
    assert found.name == "concurrency limit of the relay relay.main" and found.utilization > 0.9
    assert sim.explain(results.scenario).sources[0].saturation_per_s == pytest.approx(handled_per_s, rel=0.05)


def test_the_table_is_saved_and_printed(tmp_path: Path) -> None:
    scenario = sim.load_text("run: {duration: 10s, replications: 2}" + TWO_CLASSES % SLOTS["own steps"][0], "s.yaml")
    results = sim.run(scenario, workers=1, directory=tmp_path / "results")
    pd.testing.assert_frame_equal(sim.load_results(tmp_path / "results").resources(), results.resources())
    print_summary(results, Console(file=(file := io.StringIO()), width=120), full=True)
    assert re.search(r"workers of web +many → web.short +\d\d % +\d\d %", file.getvalue())
