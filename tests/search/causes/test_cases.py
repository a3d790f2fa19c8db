"""Small systems whose cause is known. The header of each file in `cases` gives the right answer."""

from functools import cache
from pathlib import Path

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.engine.measures.availability import pooled_availability
from tests.marks import slow_except
from tests.search.causes.candidates import failed_text, known_cause
from tests.search.causes.chain_checks import check_events, check_fixes

CASES = Path(__file__).parent / "cases"
EXPECTED = {
    "batch-wait": (["batching"], "gpu.batch.wait: 200ms → 10ms"),
    "bottleneck-counts-outage": (["fault"], "“db restarts”"),
    "connection-pool": (["connection pool"], "transport.tcp.max_connections: 5 → 20"),
    "cpu-quota": (["CPU throttling"], "api.cores.limit: 1000m → 4000m"),
    "decoy-fault": (["thread pool"], "concurrency.threads.workers: 2 → 8"),
    "disk": (["disk"], "box.disk.fsync: 9ms → 900us"),
    "failed-says-no-instance": (["application errors"], "services.api.fail: 30% → 0%"),
    "open-breaker": (["fault", "circuit breaker"], "breaker.resilience4j.open_for: 1min → 3s"),
    "partition-limit": (["partition limit"], "traffic.users.key: uniform(1) → uniform(100000)"),
    "server-rate-limit": (["rate limit"], "limit.token_bucket.rate: 80/s → 320/s"),
    "short-timeout": (["short timeout"], "calls.pay.timeout: 30ms → 150ms"),
    "slow-autoscaler": (["load surge", "autoscaling lag"], "kubernetes.min: 2 → 6"),
    "why-blames-burst": (["thread pool"], "workers, while they wait for logstore"),
    "why-blames-wrong-callee": (["fault", "thread pool"], "workers, while they wait for payments"),
}
FURTHER = {
    "fan-out-tail": (["fan-out"], "calls.shard.hedge: not set → {after: 20ms, attempts: 2}"),
    "why-hides-out-of-memory": (["fault", "out of memory"], "router.memory.limit: 1GB → 16GB"),
    "mutex": (["mutex contention"], "0.mutex.mode: not set → shared"),
    "redis-oom": (["store memory"], "sessions.redis.evict: not set → allkeys-lru"),
    "gc-pauses": (["fault", "no redundancy"], "search.instances: not set → 2"),
    "starvation": (["thread pool"], "traffic.batch removed"),
    "min-isr": (["fault", "synchronous replication"], "min_insync: 3"),
    "shared-quota": (["rate limit"], "traffic.crawl removed"),
    "blocking-retries": (["retry backoff"], "0.retry.backoff: 3s → 200ms"),
    "n-plus-one": (["sequential calls"], "0.repeat.times: 10..80 → 1"),
    "shared-link": (["network bandwidth"], "traffic.cron removed"),
    "big-value": (["network bandwidth"], "network.across_zones.bandwidth: 3.5Gbps → 35Gbps"),
    "redis-keys": (["single-threaded runtime"], "services.kv.concurrency: event_loop → goroutines"),
    "self-call": (["thread pool"], "wait for web itself"),
    "distant": (["thread pool"], "spend 120 ms in the network"),
    "migration": (["database lock"], "0.lock.wait: not set → 100ms"),
    "hot-row": (["database lock"], "→ [{call: psp}, {lock:"),
    "soft-readiness": (["fault", "ejection of live instances"], "health.0.call: sysredis → not set"),
    "boot-loop": (["fault", "probe restarts"], "api.liveness_probe.initial_delay: not set → 16s"),
    "dns-forever": (["fault", "stale registry view"], "keep: forever"),
    "two-causes": (["client-side limit", "application errors"], "3 → 12 and services.tax.fail: 8% → 0%"),
    "prestop": (["rollout", "abrupt shutdown"], "api.stop.pre_stop: 5s → 20s"),
    "max-poll": (["redelivery"], "log.rows.max_poll_interval: 5s → 100s"),
    "visibility": (["redelivery"], "queues.q.visibility_timeout: 5s → 100s"),
    "convoy": (["thread pool"], "pollers.arrivals.every.within: 10ms → 5s"),
    "same-node": (["fault", "placement"], "nodes.master.count: 1 → 2"),
    "scan-pollution": (["cache misses"], "evict: not set → sieve"),
    "backup-disk": (["disk"], "traffic.cron removed"),
    "lock-order": (["lock order"], "0.lock.key: runs → issues"),
    "poison": (["redelivery"], "queues.jobs.delivery_limit: none → 1"),
    "thrash": (["slowdown under concurrency"], "times: 4}] → not set"),
    "udp-fragments": (["packet loss"], "network.across_zones.loss: 0.5% → 0%"),
    "node-oom": (["fault", "out of memory"], "logger-1"),
    "hpa-wrong-metric": (["autoscaling lag"], "kubernetes.min: 2 → 10"),
    "rw-lock": (["mutex contention"], "→ [{call: s3}, {mutex:"),
    "jit-restart": (["fault", "slow start"], "api.start.warm_up: {"),
    "old-node": (["load imbalance"], "p99 latency"),
    "one-zone": (["fault", "placement"], "nodes.app.zones: [a] → [a, b, a2]"),
    "deep-chain": (["thread pool"], "wait for a, which waits for b, which waits for bank"),
    "n1-saturates": (["CPU saturation"], "repeat.times: 20 → 1"),
    "two-faults": (["fault"], "“two”"),
    "user-timeout": (["short timeout"], "150 ms"),
    "hang-timeout": (["thread pool"], "timeout: 10s → 80ms"),
    "fast-restart": (["fault", "simultaneous replacement"], "failures.deploy.every: 2s → 14.4s"),
    "retry-same": (["fault", "slow failure detection"], "retry.server: not set → untried"),
    "six-connections": (["connection pool"], "transport.tcp.max_connections: 6 → 24"),
    "long-backoff": (["retry backoff"], "tax.retry.backoff: 2s → 100ms"),
    "keda-polling": (["autoscaling lag"], "autoscale.keda.min: not set → 4"),
    "orphaned-lease": (["fault", "distributed lock"], "0.lock.lease: 25s → 2.5s"),
    "strict-standby": (["fault", "synchronous replication"], "pg.postgres.synchronous: on → off"),
    "full-coverage": (["fault", "slow failover"], "kv.redis.node_timeout: 3s → 700ms"),
    "core-contention": (["contention between cores"], "jvm.core_contention: {"),
    "costly-health-check": (["expensive health checks"], "status.0.cpu: 100ms → 100us"),
    "costly-readiness": (["expensive health checks"], "health.0.cpu: 600ms → 100us"),
    "distant-leader": (["network latency"], "leader_zone: c → a"),
    "redlock-retry-delay": (["distributed lock"], "retry_delay: 1s"),
    "idle-connections-fill-server": (["connection limit"], "services.db.max_connections: 25 → 100"),
    "kafka-in-flight": (["producer batching"], "in_flight: 1"),
    "nginx-cache-lock": (["cache lock"], "cache.shared.single_flight: nginx → true"),
    "hpa-max": (["autoscaling limit"], "kubernetes.max: 2 → 4"),
    "short-grace": (["rollout", "abrupt shutdown"], "stop.grace: 1s → 40s"),
    "standby-gets-calls": (["calls to standbys"], "scheduler.retry.attempts: 2 → 3"),
    "slow-outbox-relay": (["service time"], "services.shipping.io_scale: not set → 25%"),
    "slow-call-breaker": (["circuit breaker"], "breaker.resilience4j.slow_after: 150ms → 1.5s"),
    "global-quorum": (["synchronous replication"], "db.cassandra.read_consistency: not set → one"),
}
CONTRIBUTORS = {
    "kafka-in-flight": ["network latency"],
    "global-quorum": ["network latency"],
    "short-grace": ["missing retry"],
    "n-plus-one": ["network latency"],
    "dns-forever": ["missing retry"],
    "prestop": ["missing retry"],
    "why-blames-burst": ["competing traffic"],
    "starvation": ["competing traffic"],
    "shared-quota": ["competing traffic"],
    "shared-link": ["competing traffic"],
    "redis-keys": ["competing traffic"],
    "migration": ["competing traffic", "competing traffic"],
    "distant": ["network latency"],
    "boot-loop": ["slow start"],
    "max-poll": ["convoy"],
    "visibility": ["convoy"],
    "convoy": ["convoy"],
    "scan-pollution": ["cache eviction", "competing traffic"],
    "backup-disk": ["competing traffic"],
    "rw-lock": ["competing traffic"],
    "old-node": ["slow node"],
    "n1-saturates": ["sequential calls"],
    "two-faults": ["fault"],
    "hang-timeout": ["long timeout"],
    "fast-restart": ["slow start"],
    "retry-same": ["ineffective retries"],
    "six-connections": ["short timeout"],
    "strict-standby": ["abandoned work"],
    "distant-leader": ["distant leader"],
}
FIXES = {
    "global-quorum": "local_quorum",
    "slow-call-breaker": "slow_after: 1.5s",
    "same-node": "count=2",
    "scan-pollution": "evict: sieve",
    "backup-disk": "backup.nodes=",
    "lock-order": "lock.key=issues",
    "poison": "dead_letters=",
    "thrash": "workers=6",
    "udp-fragments": "transport=tcp",
    "node-oom": "memory=8GB",
    "hpa-wrong-metric": "workers=40%",
    "rw-lock": "[{call: s3}",
    "old-node": "least_outstanding",
    "one-zone": "zones=",
    "fast-restart": "deploy.every=",
    "retry-same": "untried",
    "keda-polling": "keda.min=1",
    "orphaned-lease": "lock.lease=",
    "strict-standby": "replicas=2",
    "redlock-retry-delay": "retry_delay=100ms",
}
BURSTS = ("max-poll", "visibility")
"""These send messages in bursts, so a part of their backlog is normal."""


def run(name: str) -> sim.Results:
    scenario = sim.load(CASES / f"{name}.yaml")
    return sim.run(scenario, variants=[scenario.baseline], workers=1)


shared_run = cache(run)
"""Like `run`, for tests that only read the results."""


FAST_CASES = [
    "batch-wait", "cpu-quota", "decoy-fault", "disk", "failed-says-no-instance", "open-breaker", "partition-limit",
    "server-rate-limit", "short-timeout", "redis-oom", "shared-quota", "blocking-retries", "n-plus-one", "big-value",
    "redis-keys", "self-call", "distant", "boot-loop", "two-causes", "visibility", "convoy", "same-node", "poison",
    "node-oom", "deep-chain", "two-faults", "user-timeout", "long-backoff", "core-contention", "costly-health-check",
    "costly-readiness", "idle-connections-fill-server", "hpa-max", "slow-call-breaker", "global-quorum",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_except([*EXPECTED, *FURTHER], FAST_CASES))
def test_the_cause_is_confirmed_and_nothing_else(name: str) -> None:
    (cause,), (mechanisms, fact) = sim.why(results := run(name)).values(), (EXPECTED | FURTHER)[name]
    assert cause.is_confirmed and cause.share > (0.5 if name in BURSTS else 0.9) and fact in cause.sentence
    assert [factor.mechanism for factor in cause.factors if factor.role != "contributor"] == mechanisms
    contributors = CONTRIBUTORS.get(name, [])
    assert [factor.mechanism for factor in cause.factors if factor.role == "contributor"] == contributors
    assert name not in FIXES or any(FIXES[name] in fix.options for fix in cause.fixes)
    assert check_events(results, results.variants[0], cause) >= ("fault" in mechanisms)
    check_fixes(results.scenario, results.variants[0], cause)


@pytest.mark.parametrize(
    "name, phrase",
    [
        ("failed-says-no-instance", "failed in api"),
        ("two-causes", "failed in tax"),
        ("lock-timeout", "timed out in api waiting for the lock"),
        ("payment-in-transaction", "timed out in api waiting for a connection to"),
        ("standby-gets-calls", "rejected by a standby of scheduler"),
        ("server-rate-limit", "rejected by the rate limit of search"),
        ("why-hides-out-of-memory", "cut off when router ran out of memory"),
        ("rollout-called-crash", "gateway was stopped"),
    ],
)
def test_failures_are_named_by_their_mechanism(name: str, phrase: str) -> None:
    results = shared_run(name)
    assert phrase in failed_text(results, results.variants[0])


def test_a_fact_that_is_declared_a_choice_can_be_the_fix() -> None:
    scenario = sim.load(CASES / "core-contention.yaml", ["design.choices=[services.*.core_contention]"])
    (cause,) = sim.why(sim.run(scenario, variants=[scenario.baseline], workers=1)).values()
    fixed = sim.run(scenario.changed([*cause.fix.changes, "run.seed=99"]), workers=1)
    assert cause.fix.names == ("own choice",) and pooled_availability(fixed.runs, "users") > 0.97


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, variant, mechanism",
    [
        ("random-routing", "random_250", "load imbalance"),
        ("balancers", "round_robin", "load imbalance"),
        ("highest-load", "own_queues", "load imbalance"),
        ("locks", "clocks", "no fencing"),
        ("locks", "redlock", "no fencing"),
    ],
)
def test_the_cause_agrees_with_the_gallerys_lesson(name: str, variant: str, mechanism: str) -> None:
    cause = sim.why(sim.run(sim.load(name), variants=[variant], workers=1))[variant]
    named = [factor.mechanism for factor in cause.factors if factor.role != "trigger"]
    assert cause.is_confirmed and named[0] == mechanism and "service time" not in named


@pytest.mark.slow
def test_a_breaker_that_outlasts_its_outage_is_the_cause_and_gets_the_first_fix() -> None:
    """The outage itself causes two fifths of the failures, so only a rerun with a second instance removes all."""
    cause = sim.why(sim.run(sim.load("stuck-breaker"), variants=["timeout"], workers=1))["timeout"]
    assert cause.is_confirmed and "by an open circuit breaker" in cause.sentence
    assert "circuit breaker" in [factor.mechanism for factor in cause.factors]
    [change] = cause.fix.changes
    assert change.startswith("services.shop.calls.price.breaker") and "open_for: 6s" in change


def test_closed_users_do_not_overload_their_server() -> None:
    cause = known_cause(results := run("why-overload-of-closed-users"))
    assert not cause.is_trouble and not failed_text(results) and "arrive" not in cause.sentence


def test_latency_that_the_declared_work_explains_needs_no_reruns() -> None:
    assert sim.why(run("healthy-no-slo"))["baseline"].reruns == 0


def test_the_count_of_failures_does_not_contradict_the_cause() -> None:
    text = failed_text(run("node-oom"), "planted")
    assert "total of 3 runs" in text and "jitter" not in text


def test_a_slow_endpoint_is_compared_with_its_own_work() -> None:
    cause = sim.why(run("healthy-slow-endpoint"))["baseline"]
    assert cause.reruns == 0 and not cause.factors


def test_a_fault_is_not_blamed_on_a_cache_whose_users_are_unharmed() -> None:
    line = known_cause(run("cache-and-store")).sentence
    assert "by kv (called by api)" in line and "cache" not in line


def test_the_queue_of_a_burst_does_not_count_as_utilization() -> None:
    """By Little's law, 30/s of 20 ms and 120 queries of 1 s in 54 s use 28 % of 10 connections."""
    table = run("summarizer").resources()
    assert table[table.kind == "pool"].utilization.iloc[0] == pytest.approx(
        0.28, abs=0.06
    )  # 3 standard errors of 360 queries, and of sampling 6 bursts


def test_outages_that_come_and_go_are_no_collapse() -> None:
    assert remarks_on(run("max-fails"), "planted").stuck is None


def test_a_bad_release_is_named_with_its_values() -> None:
    rollout = "rollouts={v2: {at: 10s, service: bank, change: {io: 2s}}}"
    scenario = sim.load(CASES / "deep-chain.yaml", ["services.bank.io=5ms", "run.replications=1", rollout])
    assert "rollouts.v2.change: {io: 2s} → not set" in sim.why(sim.run(scenario, workers=1))["baseline"].sentence


@pytest.mark.parametrize(
    "steps, phrase",
    [
        ("{mutex: {key: k, wait: 5ms, steps: [{io: 20ms}]}}", "timed out in api waiting for the mutex k"),
        ("{mutex: {key: k, wait: 5ms, steps: [{io: 6ms}]}}, {fail: 50%}", "failed in api (total"),
        ("{lock: {store: pg, key: k, mode: optimistic, steps: [{io: 20ms}]}}", "by an optimistic conflict"),
        ("{lock: {store: locks, key: k, wait: 50ms, steps: [{io: 40ms}]}}", "waiting for the lock k in locks"),
    ],
)
def test_errors_are_attributed_to_a_lock_only_if_it_causes_them(steps: str, phrase: str) -> None:
    changes = [f"services.api.steps=[{steps}]", "stores.locks=etcd", "run.duration=9s"]
    results = sim.run(sim.load(CASES / "lock-timeout.yaml", changes), workers=1)
    assert phrase in failed_text(results)


def test_a_fault_that_coincides_with_harm_by_chance_is_not_mentioned() -> None:
    assert "ads trouble" not in known_cause(run("rwlock-reload")).sentence
