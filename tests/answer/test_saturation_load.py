"""`run`, `explain` and `capacity` agree on the bottleneck and its saturation load, and are right."""

from __future__ import annotations

from textwrap import dedent

import pytest

import sim
from sim.answer import answer
from sim.engine.observed.user_load import UserLoad
from sim.experiment.bottleneck import stations
from sim.ui.report.capacity import capacity_caveats, capacity_sentences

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
        traffic: {users: {to: web, arrivals: poisson(100/s)}}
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
def test_run_and_explain_agree_on_the_saturation_load(name: str) -> None:
    text, what, full_at_per_s = CASES[name]
    system = scenario(text)
    measured = answer(sim.run(system, workers=1), "baseline").bottleneck
    explained = sim.explain(system)
    assert what in measured.what and what in explained.verdict[0]
    assert explained.source("users").saturation_per_s == pytest.approx(full_at_per_s, rel=0.01)
    assert measured.full_at_per_s == pytest.approx(full_at_per_s, rel=0.05)


JOBS = """
stores: {bus: {%(broker)s}}
services:
  web:
    endpoints:
      view: [{io: 1ms}]
      invite: [{publish: bus.tasks, endpoint: mail}]
      remind: [{publish: bus.tasks, endpoint: mail}, {publish: bus.tasks, endpoint: mail}]
      upload: [{publish: bus.tasks, endpoint: thumbnail}]
  worker:
    concurrency: {threads: {workers: 2}}
    consume: {bus.tasks: {%(consume)s}}
    endpoints: {mail: [{io: 20ms}], thumbnail: [{io: 140ms}]}
traffic:
  users: {to: {web.view: 70%%, web.invite: 10%%, web.remind: 10%%, web.upload: 10%%}, arrivals: poisson(150/s)}
"""
BROKERS = {
    "rabbitmq": {"broker": "rabbitmq: {queues: {tasks: {}}}", "consume": "prefetch: 8"},
    "kafka": {"broker": "kafka: {topics: {tasks: {partitions: 4}}}", "consume": "consumers: 4"},
}


@pytest.mark.parametrize("broker", BROKERS)
def test_each_kind_of_job_has_its_share_of_a_queue_that_falls_behind(broker: str) -> None:
    """The runs finish over 1,000 thumbnails, so their share has a standard error of 3 %."""
    results = sim.run(scenario(JOBS % BROKERS[broker]), workers=1)
    capacity_per_s = pytest.approx(2 / (0.3 * 0.02 + 0.1 * 0.14), rel=0.1)
    workers = next(one for one in stations(results, "baseline") if one.what == "2 workers of worker")
    assert workers.full_at_per_s == capacity_per_s
    without_analysis = UserLoad(results.runs)
    assert without_analysis.completed_per_s(["worker.mail", "worker.thumbnail"]) == capacity_per_s


def test_the_load_of_a_batch_consumer_that_falls_behind_is_counted_in_messages() -> None:
    text = """
    stores: {bus: {rabbitmq: {queues: {rows: {}}}}}
    services:
      web: {steps: [{publish: bus.rows}]}
      writer: {consume: {bus.rows: {prefetch: 20, batch: {size: 10, wait: 1s}}}, steps: [{call: db}]}
      db: {cpu: 100ms}
    traffic: {users: {to: web, arrivals: constant(150/s)}}
    """
    results = sim.run(scenario(text), replications=1, workers=1)
    load = UserLoad(results.runs, lambda: results.outlook("baseline").attempts)
    for endpoint in "writer.main", "db.main":
        assert load.completed_per_s([endpoint]) == pytest.approx(10 / 0.1, rel=0.01), endpoint


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a bulkhead", "a server's rate limit"])
def test_capacity_names_the_same_bottleneck(name: str) -> None:
    text, what, _ = CASES[name]
    short = scenario(text).changed({"run.duration": "14s"})
    first = capacity_sentences(sim.capacity(short, "errors < 2%", workers=1))[0]
    assert f"busiest: the {what}" in first


@pytest.mark.slow
def test_capacity_says_why_an_autoscaled_service_carries_less() -> None:
    text = """
    services: {web: {cpu: 20ms, start: {boot: 30s}, autoscale: {kubernetes: {min: 1, max: 4}}}}
    traffic: {users: {to: web, arrivals: poisson(30/s), timeout: 1s}}
    """
    found = sim.capacity(scenario(text), "errors < 5%", workers=1)
    assert found.found[0].rate_per_s.value < 100.0
    assert any("the autoscaler of web needs time" in text for text in capacity_caveats(found))


def test_a_disk_that_only_flushes_is_not_the_bottleneck_however_idle_the_rest_is() -> None:
    text = """
    nodes: {db: {count: 2, cores: 4, disk: {fsync: 4ms}}}
    stores: {orders: {postgres: {nodes: db}}}
    services: {web: {cores: 8, steps: [{cpu: 1ms}, {call: orders.write}]}}
    traffic: {users: {to: web, arrivals: poisson(200/s)}}
    """
    assert answer(sim.run(scenario(text), workers=1), "baseline").bottleneck.what == "CPU of web"


@pytest.mark.parametrize("rate", [300, 700])
def test_a_utilization_is_not_extrapolated_across_changes_of_the_leader(rate: int) -> None:
    """The leader serves at most 500 reads a second. Above that, its heartbeats are late, and another takes over."""
    text = f"""
    stores: {{kv: {{consul@1.17: {{servers: 3, read_cpu: 2ms, raft_multiplier: 1}}}}}}
    services: {{monitor: {{steps: [{{call: kv.get, timeout: 1s}}]}}}}
    traffic: {{users: {{to: monitor, arrivals: poisson({rate}/s)}}}}
    """
    bottleneck = stations(sim.run(scenario(text), workers=1), "baseline")[0]
    if rate < 500:
        assert bottleneck.full_at_per_s == pytest.approx(500, rel=0.1)
    else:
        assert bottleneck.nonlinear == "the leader of kv changes while it is measured"


def test_closed_loop_users_are_limited_by_flushes() -> None:
    text = """
    nodes: {db: {count: 2, cores: 4, disk: {fsync: 4ms}}}
    stores: {orders: {postgres: {nodes: db}}}
    services: {web: {cores: 8, steps: [{cpu: 0.1ms}, {call: orders.write}]}}
    traffic: {users: {to: web, arrivals: {closed: {users: 4, think: 1ms}}}}
    """
    assert answer(sim.run(scenario(text), workers=1), "baseline").bottleneck.what.startswith("disk of db")


@pytest.mark.slow
def test_variants_with_other_loads_are_compared_by_what_they_carry() -> None:
    text = """
    services: {web: {cpu: 10ms}}
    traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 1s}}
    variants: {calm: {}, busy: {traffic: {users: {arrivals: poisson(40/s)}}}}
    """
    second = capacity_sentences(sim.capacity(scenario(text), "errors < 5%", workers=1))[1]
    assert "which is not significantly less" in second
