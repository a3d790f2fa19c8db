"""The measures of components by time window, against closed forms and the totals of the whole run."""

import asyncio
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.answer.findings.queues import summarize_queues
from sim.core.station_kinds import STATION_KINDS
from sim.engine.simulation import Simulation
from sim.experiment.running.serialization import pack_run, unpack_run
from sim.experiment.selection.components import components_of, windowed_by_subject
from sim.kernel.state.tables import annex
from sim.systems.scaling.backlog import Backlog

BASE = """
run: {duration: 22s, warmup: 2s, replications: 1}
network: {same_zone: {latency: 0s}}
services: {api: {steps: [{call: back}]}, back: {io: 100ms}}
traffic: {users: {to: api, arrivals: {every: {period: 1s, requests: 4, within: 0s}}}}
"""
KEYWORDS = ("call", "service", "instance", "queue", "resource")
HOLD = "steps: [{io: 100ms}]"
POSTGRES = "{postgres: {replicas: 0}}"


class Licensed(sim.Process):
    async def main(self):
        async with self.resource("licences", 2).hold():
            await asyncio.sleep(0.1)


def simulate(changes):
    return sim.run(sim.load_text(BASE, "components.yaml", changes), workers=1)


def measures(results, keyword, name, variant=None):
    variant = variant or results.variants[0]
    by_name = {str(one): one for one in components_of(results, variant, keyword)}
    assert name in by_name, list(by_name)
    return windowed_by_subject(results, variant, [by_name[name]])[by_name[name]][0]


def values(results, keyword, name, from_s=2.0, to_s=np.inf, variant=None):
    start_s = results.runs[0].windows.start_s + 1e-9
    chosen, found = (start_s >= from_s) & (start_s < to_s), {}
    for measure, one in measures(results, keyword, name, variant).items():
        total = one.amount[chosen].max() if one.how == "max" else one.amount[chosen].sum()
        found[measure] = total if one.how in ("sum", "max") else total / (one.base[chosen].sum() or np.nan)
    return found


def api(*steps):
    return {"services.api": f"{{steps: [{', '.join(steps)}]}}"}


def call(policy):
    return api(f"{{call: back, {policy}}}")


def lock(store, keys=""):
    return {"stores.db": store} | api(f"{{lock: {{store: db, key: seats, {keys} {HOLD}}}}}")


def queue(broker, consume, steps=HOLD):
    return {"stores.q": broker, "services.back": f"{{consume: {{q.jobs: {consume}}}, {steps}}}"} | api(
        "{publish: q.jobs}"
    )


RABBITMQ, SQS = "{rabbitmq: {queues: {jobs: {}}}}", "{sqs: {queues: {jobs: {visibility_timeout: 5s}}}}"
KAFKA = "{kafka: {topics: {jobs: {partitions: 1}}}}"
SESSION_POOL = {
    "postgres": {
        "replicas": 0,
        "read_cpu": "100ms",
        "accept_cpu": "0s",
        "pgbouncer": {"pool_mode": "session", "default_pool_size": 1},
    }
}
BULKHEAD = "limit: {polly: {concurrent: 2, queue: 10}}"
POOL = "transport: {tcp: {max_connections: 2}}"
CHANNEL = f"{{channels: {{c: {{buffer: 9}}}}, workers: {{w: {{count: 2, range: c, {HOLD}}}}}, steps: [{{send: c}}]}}"
ON_NODE = {"nodes.box": "{cores: 1, disk: {fsync: 100ms}}"}
BUSY = {"services.back": "{nodes: box, cpu: 100ms}"} | ON_NODE
LINK = {"network": "{across_zones: {latency: 0s, bandwidth: 8Mbps}}", "nodes": "{a: {zones: [a]}, b: {zones: [b]}}"}

# Each second, four requests arrive together and hold a unit for 0.1 s each. With one unit, they wait for
# 0 + 0.1 + 0.2 + 0.3 s, and with two for 0 + 0 + 0.1 + 0.1 s. The columns are kind, name, units and changes.
WAITING = {1: 0.6, 2: 0.2, 4: 0.0}
WAITING_FOR_A_SHARED_CORE = 4 * 0.3
"""Four requests that share one core all end after 400 ms, so each loses 300 ms."""
WAITING_FOR_A_SHARED_LINK = 4 * (0.3 + 0.0146)
"""So do four transfers. Each also waits while its own first window is sent."""
SLOTS = [
    ("cpu", "CPU of back", 1, BUSY),
    ("instance", "CPU of back-1", 1, BUSY),
    ("node", "CPU of box-1", 1, BUSY),
    ("event loop", "CPU of back", 1, {"services.back": "{cpu: 100ms, concurrency: event_loop}"}),
    ("workers", "workers of back", 2, {"services.back.concurrency": "{threads: {workers: 2}}"}),
    ("workers", "workers of back-1", 2, {"services.back.limit": "{fixed: {concurrent: 2, queue: 9}}"}),
    ("workers", "w of back", 2, {"services.back": CHANNEL}),
    (
        "disk",
        "disk of box-1",
        1,
        {"services.back": "{nodes: box, steps: [{disk: sync}]}"} | ON_NODE,
    ),
    (
        "link",
        "link a → b",
        1,
        LINK | {"services.back.request": "100kB", "services.api.nodes": "a", "services.back.nodes": "b"},
    ),
    ("queue", "prefetch of q.jobs", 2, queue(RABBITMQ, "{prefetch: 2}")),
    ("queue", "prefetch of q.jobs", 2, queue(SQS, "{prefetch: 2}")),
    ("queue", "consumers of q.jobs/back", 1, queue(KAFKA, "{}")),
    ("pool", "pool of api → back", 2, call(POOL)),
    ("pool", "pool of api → back", 2, call(BULKHEAD)),
    ("pool", "bulkhead of api → back", 2, call(f"{BULKHEAD}, {POOL}")),
    ("pool", "pool of users → api", 2, {"traffic.users.transport": "{tcp: {max_connections: 2}}"}),
    (
        "connections",
        "connection limit of back",
        4,
        call("transport: {tcp: {max_idle: 0}}") | {"services.back.max_connections": 4},
    ),
    (
        "concurrency limit",
        "concurrency limit of back",
        4,
        {"services.back.limit": "{aimd: {limit: 4, min: 4, max: 4}}"},
    ),
    ("lock", "lock on m at api", 1, api(f"{{mutex: {{key: m, {HOLD}}}}}")),
    ("lock", "lock on rows of seats at db", 1, lock(POSTGRES)),
    ("lock", "lock on seats at db-1", 1, lock(POSTGRES, "mode: exclusive,")),
    ("lock", "lock on seats at db", 1, lock("etcd")),
    (
        "connections",
        "sessions of db",
        1,
        {"stores.db": SESSION_POOL} | api("{call: db.read, transport: {tcp: {max_idle: 0}}}"),
    ),
    ("resource", "licences of back", 2, {"services.back": {"process": Licensed}}),
]
OVERHEAD = 0.05
"""Commits and acknowledgements may add up to 5 ms to each hold of 100 ms."""


@pytest.mark.parametrize("kind, name, units, changes", SLOTS, ids=[case[1] for case in SLOTS])
def test_a_resource_follows_littles_law(kind, name, units, changes):
    results = simulate(changes)
    found = values(results, "resource", name)
    assert (found["held"], found["utilization"]) == pytest.approx((0.4, 0.4 / units), rel=OVERHEAD)
    waiting = WAITING_FOR_A_SHARED_CORE if changes is BUSY else WAITING[units]
    waiting = WAITING_FOR_A_SHARED_LINK if kind == "link" else waiting
    assert found["waiting"] == pytest.approx(waiting, abs=0.6 * OVERHEAD)
    assert values(results, "resource", name, 0.0, 1.0)["held"] == pytest.approx(0.0, abs=1e-3)


RATES = [
    ("rate limit", "rate limit of back", {"services.back.limit": "{token_bucket: {rate: 10/s, burst: 10}}"}, 0.4),
    ("rate limit", "rate limit of back-1", {"services.back.limit": "{token_bucket: {rate: 10/s, burst: 2}}"}, 0.2),
    ("rate limit", "rate limit of api → back", call("limit: {resilience4j_rate: {calls: 1, period: 100ms}}"), 0.4),
    ("ports", "local port range of api → back", call("transport: {tcp: {max_idle: 0, local_ports: 600}}"), 0.4),
    (
        "batch",
        "batch processing of back",
        {"services.back": "{batch: {size: 4, wait: 1s, takes: 100ms}}"},
        0.1,
    ),
    (
        "partition",
        "partition limit of db.write",
        {
            "stores.db": "{cassandra: {partition_capacity: {reads: 10/s, writes: 10/s}}}",
            "traffic.users.key": "uniform(1)",
        }
        | api("{call: db.write}"),
        0.4,
    ),
]


@pytest.mark.parametrize("kind, name, changes, utilization", RATES, ids=[case[1] for case in RATES])
def test_a_limit_on_a_rate_has_the_share_that_is_used(kind, name, changes, utilization):
    one_burst = 1 / 19  # the burst at the very end of the run may count
    assert values(simulate(changes), "resource", name)["utilization"] == pytest.approx(utilization, rel=one_burst)


def test_the_cases_cover_every_kind_of_resource():
    assert {case[0] for case in (*SLOTS, *RATES)} >= set(STATION_KINDS)


def test_a_statement_shares_the_connection_of_its_transaction():
    store = {"stores.db": "{postgres: {replicas: 1, read_cpu: 25ms}}"}
    results = simulate(store | api("{transaction: {store: db, steps: [{call: db.read}]}}"))
    in_transactions = values(results, "service", "api")["held"]
    assert values(results, "resource", "connections of db")["held"] == pytest.approx(in_transactions, rel=OVERHEAD)


def test_three_requests_wait_while_one_fills_a_cache():
    cached = call("cache: {shared: {in: hot, ttl: 500ms, single_flight: true}}")
    results = simulate(cached | {"stores.hot": "redis", "traffic.users.key": "uniform(1)"})
    found = values(results, "resource", "lock on entries of back.main at hot")
    assert (found["held"], found["waiting"]) == pytest.approx((0.1, 0.3), rel=OVERHEAD)


def test_a_relay_is_busy_while_it_handles_rows():
    endpoints = {
        "services.api": "{endpoints: {main: [{transaction: {store: db, steps: [{outbox: api.relay}]}}]}}",
        "services.api.endpoints.relay": f"[{{relay: {{store: db, mode: tail, {HOLD}}}}}]",
    }
    results = simulate(endpoints | {"stores.db": POSTGRES, "traffic.users.to": "api.main"})
    found = values(results, "resource", "concurrency limit of the relay api.relay")
    assert found["held"] == pytest.approx(0.4, rel=OVERHEAD)


def test_a_sampled_run_weights_its_pools():
    steady = {"traffic.users.arrivals": "poisson(10/s)", "run.duration": "24h", "run.sampling": "always"}
    results = simulate(call(BULKHEAD) | steady)
    assert results.runs[0].sampled
    assert values(results, "resource", "pool of api → back")["held"] == pytest.approx(1.0, rel=0.02)


@pytest.fixture(scope="module")
def crash():
    return simulate(
        api("{mutex: {key: m, steps: [{io: 10ms}]}}", f"{{call: back, {POOL}, {BULKHEAD}, timeout: 1s}}")
        | {
            "services.back": "{instances: 2, steps: [{cpu: exponential(20ms)}, {fail: 10%}]}",
            "traffic.users.arrivals": "poisson(40/s)",
            "failures.dies": "{at: 10s, crash: back-2, for: 5s}",
        }
    )


def test_instances_add_up_to_their_service_in_each_window(crash):
    parts = [measures(crash, "instance", name) for name in ("back-1", "back-2")]
    for name, whole in measures(crash, "service", "back").items():
        assert sum(part[name].amount for part in parts) == pytest.approx(whole.amount, abs=1e-9), name


def test_windows_add_up_to_the_whole_run(crash):
    run, found = crash.runs[0], values(crash, "instance", "back-1")
    assert found["throughput"] == pytest.approx(run.scope("instance", "back-1").throughput_per_s)
    assert found["utilization"] == pytest.approx(run.gauge_of["instance", "back-1"].utilization)
    locked = values(crash, "resource", "lock on m at api-1")
    passed_per_s = values(crash, "call", "api.main → back.main")["offered"]
    assert locked["held"] == pytest.approx(0.01 * passed_per_s, abs=0.01 / run.measured_s)  # one hold at either end


def test_a_crashed_instance_is_no_capacity(crash):
    assert values(crash, "service", "back", 10.0, 15.0)["instances"] == pytest.approx(1.0)
    assert values(crash, "resource", "CPU of back")["capacity"] == pytest.approx(1.75)


def test_the_pools_of_a_crashed_client_are_empty():
    results = simulate(call(f"{POOL}, {BULKHEAD}") | {"failures.dies": "{at: 10.05s, crash: api-1}"})
    for name in ("pool of api → back", "bulkhead of api → back"):
        found = values(results, "resource", name, 11.0)
        assert (found["held"], found["waiting"]) == (0.0, 0.0)


def test_stored_runs_have_everything_and_older_runs_the_rest(crash):
    stored = replace(crash, runs=[unpack_run(pack_run(crash.runs[0]))])
    older = replace(crash, runs=[replace(crash.runs[0], _more_windows=None)])
    for keyword in KEYWORDS:
        for name in map(str, components_of(crash, crash.variants[0], keyword)):
            assert values(stored, keyword, name) == pytest.approx(values(crash, keyword, name), nan_ok=True)
        for name in map(str, components_of(older, crash.variants[0], keyword)):
            assert set() < set(measures(older, keyword, name)) <= set(measures(crash, keyword, name))


def test_a_brief_run_records_no_more(crash):
    assert Simulation(crash.scenario.models["baseline"]).run(is_brief=True)._more_windows is None


def test_a_name_means_the_same_machines_in_each_variant():
    variants = ["normal", "big_import"]
    results = sim.run(sim.load("saas", {"run.duration": "60s"}), variants=variants, replications=1, workers=1)
    normal, before_import = (values(results, "resource", "CPU of db", 10.0, 29.0, variant) for variant in variants)
    assert normal["utilization"] == pytest.approx(before_import["utilization"])
    assert normal["capacity"] == pytest.approx(8.0)


# Messages that wait for another delivery

RETRY = "{prefetch: 99, retry: {attempts: 9, backoff: {initial: 5s, max: 5s, jitter: none}}}"
REPEATING = [(SQS, "{prefetch: 99}"), (SQS, RETRY), (RABBITMQ, RETRY)]


@pytest.mark.parametrize("broker, consume", REPEATING, ids=["sqs timeout", "sqs retry", "rabbitmq retry"])
def test_failed_messages_are_backlog_but_wait_for_no_consumer(broker, consume):
    results = simulate(queue(broker, consume, "steps: [{fail: 100%}]") | {"run.drain": "0s"})
    found = values(results, "queue", "q.jobs", 20.0, 21.0)
    assert found["waiting"] == pytest.approx(4 * 20, rel=0.01)
    assert 19.0 < found["backlog"] < 20.0  # the first message is from second 1
    consumers = values(results, "resource", "prefetch of q.jobs")
    assert consumers["waiting"] == pytest.approx(0.0, abs=0.01)
    assert consumers["held"] == pytest.approx(results.runs[0].gauge_of["queue", "q.jobs"].busy_cores_mean, abs=1e-9)


@pytest.mark.parametrize("broker", [SQS, RABBITMQ], ids=["sqs", "rabbitmq"])
def test_the_oldest_message_is_found_although_they_return_in_any_order(broker):
    changes = queue(broker, RETRY.replace("none", "full"), "steps: [{io: exponential(2s)}, {fail: 70%}]")
    changes |= {"traffic.users.arrivals": "poisson(20/s)", "failures.dies": "{at: 12s, crash: back-1, for: 2s}"}
    scenario = sim.load_text(BASE, "components.yaml", changes)
    simulation = Simulation(scenario.models["baseline"])
    state = simulation.tables.state
    for time_s in np.arange(5.0, 22.0, 0.1):
        simulation.env.run(until=time_s)
        rows = np.flatnonzero(annex(state)["repeat"]["is_waiting"][: state["messages"]["length"]])
        entered_s = annex(state)["delivery"]["entered"]
        assert len(rows) == state["queue"][0]["repeats"] and state["message"]["present"][rows].all()
        assert entered_s[state["queue"][0]["oldest_repeat"]] == entered_s[rows].min()


@pytest.mark.parametrize("broker, reported", [(SQS, 12), (RABBITMQ, 0)], ids=["sqs", "rabbitmq"])
def test_autoscalers_see_only_what_the_broker_reports(broker, reported):
    scenario = sim.load_text(BASE, "components.yaml", queue(broker, RETRY, "steps: [{fail: 100%}]"))
    simulation = Simulation(scenario.models["baseline"])
    simulation.env.run(until=3.5)
    assert Backlog(simulation.cluster, "back").concurrency() == reported


RETURNING = """
run: {duration: 3min, replications: 1}
stores:
  q: {sqs: {queues: {checks: {}}}}
  db: {postgres: {replicas: 0, max_connections: 40}}
services:
  api: {steps: [{publish: q.checks}]}
  archiver:
    autoscale: {lambda: {max: 200}}
    start: {boot: 300ms}
    consume: {q.checks: {}}
    steps: [{lock: {store: db, key: results, steps: [{io: 1s}, {call: db.write}]}}]
traffic:
  feeds: {to: api, key: uniform(1000000), arrivals: {spike: {base: 1/s, peak: 300/s, at: 30s, for: 5s}}}
"""


@pytest.mark.slow
def test_a_queue_whose_messages_keep_returning_is_not_drained():
    results = sim.run(sim.load_text(RETURNING, "returning.yaml"), workers=1)
    (summary,) = summarize_queues(results, results.variants[0])
    assert summary.oldest_s > 140.0 and summary.empty_after_s == np.inf
