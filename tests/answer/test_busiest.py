"""`run`, `explain` and `capacity` agree on the busiest resource and its utilization, and are right."""

from textwrap import dedent

import pytest

import sim
from sim.ui.report.commands.capacity import capacity_caveats, capacity_sentences
from tests.answer.busiest import busiest, utilization

pytestmark = pytest.mark.usefixtures("short_confirmations")

HEAD = "scenario: s\nrun: {duration: 40s, warmup: 4s, replications: 3}\n"
CALLERS = """
services:
  web: {instances: 2, steps: [{cpu: 1ms}, {call: api}], calls: {api: {timeout: 1s, %s}}}
  api: {instances: 2, io: 50ms}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
"""
CASES = {
    "a bulkhead": (CALLERS % "limit: {fixed: {concurrent: 5, queue: 50}}", "pool of web → api", 2 * 5 / 0.05),
    "connections to each server": (CALLERS % "transport: {tcp: {max_connections: 3}}", "pool of web → api", 240.0),
    "HAProxy's maxconn": (CALLERS % "limit: {haproxy: {maxconn: 4}}", "pool of web → api", 2 * 2 * 4 / 0.05),
    "a caller's rate limiter": (
        CALLERS % "limit: {resilience4j_rate: {calls: 8, period: 100ms}}",
        "rate limit of web → api",
        160.0,
    ),
    "a server's rate limit": (
        """
        services:
          web: {steps: [{cpu: 1ms}, {call: pay}]}
          pay: {io: 9ms, limit: {token_bucket: {rate: 150/s, burst: 50}}}
        traffic: {users: {to: web, arrivals: poisson(100/s)}}
        """,
        "rate limit of pay",
        150.0,
    ),
    "a pool is held while calls travel": (
        """
        nodes: {app: {count: 2, zones: [a, b]}}
        network: {across_zones: {latency: 10ms}}
        services:
          web: {nodes: app, steps: [{call: users}], calls: {users: {limit: {fixed: {concurrent: 4, queue: 50}}}}}
          users: {nodes: app, instances: 2, io: 10ms}
        traffic: {users: {to: web, arrivals: poisson(60/s)}}
        """,
        "pool of web → users",
        4 / (0.01 + 0.5 * 0.02),
    ),
    "users of regions, each of which has a pool": (
        """
        nodes: {app: {count: 2, zones: [a, b]}}
        network: {regions: {eu: [a], us: [b]}}
        services: {api: {nodes: app, instances: 2, io: 500ms}}
        traffic:
          users:
            to: api
            from: {region: {eu: 50%, us: 50%}}
            arrivals: poisson(16/s)
            limit: {fixed: {concurrent: 10, queue: 500}}
        """,
        "pool of users → api",
        2 * 10 / 0.5,
    ),
    "connections to the primary alone": (
        """
        stores: {db: {postgres: {read_cpu: 1ms}}}
        network: {same_zone: {latency: 4.5ms}}
        services: {web: {steps: [{call: db.read}], calls: {db: {transport: {tcp: {max_connections: 3}}}}}}
        traffic: {users: {to: web, arrivals: poisson(100/s)}}
        """,
        "pool of web → db",
        300.0,
    ),
    "more instances than nodes": (
        """
        nodes: {app: {count: 2}}
        services: {web: {nodes: app, instances: 8, steps: [{cpu: 5ms}, {call: db}]}, db: {cpu: 1ms}}
        traffic: {users: {to: web, arrivals: poisson(100/s)}}
        """,
        "app-1",
        400.0,
    ),
    "two of the nodes have more instances": (
        """
        nodes: {app: {count: 4}}
        services: {web: {nodes: app, instances: 6, cpu: 6ms}}
        traffic: {users: {to: web, arrivals: poisson(300/s)}}
        """,
        "app-2",
        500.0,
    ),
    "an autoscaler that adds no nodes": (
        """
        nodes: {app: {count: 2}}
        services: {web: {nodes: app, cpu: 5ms, autoscale: {kubernetes: {min: 2, max: 20}}}}
        traffic: {users: {to: web, arrivals: poisson(100/s)}}
        """,
        "app-1",
        400.0,
    ),
}


def scenario(text: str) -> sim.Scenario:
    return sim.load_text(HEAD + dedent(text), "s.yaml")


@pytest.mark.parametrize("name", CASES)
def test_run_and_explain_agree_on_the_limit(name: str) -> None:
    text, what, full_at_per_s = CASES[name]
    system = scenario(text)
    measured = busiest(results := sim.run(system, workers=1))
    explained = sim.explain(system)
    assert (what in measured.name or measured.kind in ("cpu", "node")) and what in explained.verdict[0]
    assert explained.source("users").saturation_per_s == pytest.approx(full_at_per_s, rel=0.01)
    offered_per_s = results.select().table("offered").value.item()
    assert measured.utilization == pytest.approx(offered_per_s / full_at_per_s, rel=0.05)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a bulkhead", "a server's rate limit"])
def test_capacity_names_the_same_resource(name: str) -> None:
    text, what, _ = CASES[name]
    short = scenario(text).changed({"run.duration": "14s"})
    first = capacity_sentences(sim.capacity(short, "errors < 2%", workers=1))[0]
    assert f"busiest: {what} at" in first


@pytest.mark.slow
def test_capacity_says_why_an_autoscaled_service_carries_less() -> None:
    text = """
    services: {web: {cpu: 20ms, start: {boot: 30s}, autoscale: {kubernetes: {min: 1, max: 4}}}}
    traffic: {users: {to: web, arrivals: poisson(30/s), timeout: 1s}}
    """
    found = sim.capacity(scenario(text), "errors < 5%", workers=1)
    assert found.found[0].rate_per_s.value < 100.0
    assert any("the autoscaler of web needs time" in text for text in capacity_caveats(found))


def test_the_output_says_that_it_passes_over_a_disk_that_only_flushes() -> None:
    text = """
    nodes: {db: {count: 2, cores: 4, disk: {fsync: 4ms}}}
    stores: {orders: {postgres: {nodes: db}}}
    services: {web: {cores: 8, steps: [{cpu: 1ms}, {call: orders.write}]}}
    traffic: {users: {to: web, arrivals: poisson(200/s)}}
    """
    results = sim.run(scenario(text), workers=1)
    assert "busiest that can saturate: " in str(results) and busiest(results).kind != "disk"
    assert utilization(results, "disk of db-1") > busiest(results).utilization


@pytest.mark.slow
def test_variants_with_other_loads_are_compared_by_what_they_carry() -> None:
    text = """
    services: {web: {cpu: 10ms}}
    traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 1s}}
    variants: {calm: {}, busy: {traffic: {users: {arrivals: poisson(40/s)}}}}
    """
    second = capacity_sentences(sim.capacity(scenario(text), "errors < 5%", workers=1))[1]
    assert "which is not significantly less" in second


def test_a_run_that_stops_in_its_warm_up_measures_nothing() -> None:
    text = """
    run: {duration: 20s, warmup: 10s, max_in_flight: 100, replications: 1}
    services: {api: {cpu: 10ms}}
    traffic: {users: {to: api, arrivals: poisson(500/s)}}"""
    results = sim.run(sim.load_text(text, "flood.yaml"), workers=1)
    assert busiest(results) is None and results.resources().empty


def test_a_run_without_a_whole_window_after_its_warm_up_has_resources() -> None:
    text = """
    run: {duration: 10s, warmup: 1s, window: 10s, replications: 1}
    services: {api: {cpu: 10ms}}
    traffic: {users: {to: api, arrivals: constant(50/s)}}"""
    results = sim.run(sim.load_text(text, "short.yaml"), workers=1)
    assert results.resources().utilization.tolist() == pytest.approx([0.5], rel=0.01)


def test_a_lock_is_not_taken_for_one_with_the_same_key_elsewhere() -> None:
    text = """
    stores: {db: {postgres: {replicas: 0}}}
    services:
      api: {steps: [{mutex: {key: at, steps: [{io: 1ms}]}}, {lock: {store: db, key: at, steps: [{io: 50ms}]}}]}
    traffic: {users: {to: api, arrivals: poisson(10/s)}}"""
    assert busiest(sim.run(scenario(text), workers=1)).name == "lock on rows of at at db"
