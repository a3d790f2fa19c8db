"""Every key that declares a kind of setting is found in a scenario, and gets its remedies with legal values."""

from typing import get_args

import pytest

import sim
from sim.core.tuning import SettingKind
from sim.search.causes.catalogue import catalogue
from sim.search.causes.fix_options import scaled_values
from sim.search.causes.settings import declared_settings, within_ranges
from tools.reference.remedies import tuned_keys

BASE = """
services: {web: {steps: [{call: api}]}, api: {instances: 2, io: 1ms}}
traffic: {users: {to: web, arrivals: poisson(5/s), key: uniform(100)}}
"""
LOCK = "services.api={steps: [{lock: {store: s, key: a, lease: 60s, steps: [{io: 1ms}]}}]}"
PUBLISH = "services.web.steps.0={publish: s.q}"
CALLS = "services.web.calls.api"
USES = {
    **{kind: [f"registry={kind}"] for kind in ("etcd", "consul", "eureka", "go_micro", "redis")},
    "kubernetes": ["registry={kubernetes: {endpoint_batch: 2s}}"],
    "rescheduling": ["registry={kubernetes: {reschedule: true}}"],
    "dns": ["registry={dns: {keep: 30s, health: {haproxy: {timeout: 2s}}}}"],
    "probes": ["registry=kubernetes", "services.api.liveness_probe={}", "services.api.readiness_probe={period: 5s}"],
    **{f"{kind} lock": [f"stores.s={kind}", LOCK] for kind in ("etcd", "consul", "redlock")},
    "election": ["stores.s=etcd", "services.api.leader_elected=s"],
    "postgres": ["stores.s={postgres: {replicas: 1, pgbouncer: {pool_mode: transaction}}}"],
    "shards": ["stores.s={postgres: {replicas: 1, shards: 2}}"],
    "cassandra": ["stores.s=cassandra"],
    "sentinel": ["stores.s={redis: {replicas: 1}}", f"{CALLS}.cache={{shared: {{in: s, ttl: 1min}}}}"],
    "redis cluster": ["stores.s={redis: {replicas: 1, shards: 3}}"],
    "kafka": ["stores.s={kafka: {topics: {q: {}}}}", PUBLISH, "services.api.consume={s.q: {heartbeat: 4s}}"],
    "rabbitmq": [
        "stores.s={rabbitmq: {queues: {q: {}}}}",
        PUBLISH,
        "services.api.consume={s.q: {prefetch: 100, batch: {size: 10, wait: 1s}}}",
    ],
    "sqs": ["stores.s={sqs: {queues: {q: {}}}}", PUBLISH, "services.api.consume={s.q: {}}"],
    "server": [
        "services.api.concurrency={threads: {workers: 4}}",
        "services.api.limit={fixed: {concurrent: 4}}",
        "services.api.max_connections=10",
        "services.api.batch={size: 4, takes: 1ms}",
        f"{CALLS}.transport={{tcp: {{max_connections: 5}}}}",
        f"{CALLS}.cache={{local: {{entries: 10, ttl: 1min}}}}",
    ],
    **{kind: [f"{CALLS}.breaker={{{kind}: {{open_for: 1min}}}}"] for kind in ("resilience4j", "hystrix", "polly")},
    "consul with TTL checks": ["registry={consul: {check_ttl: 30s, check_heartbeat: 10s}}"],
    "gobreaker": [f"{CALLS}.breaker=gobreaker"],
    "envoy": [f"{CALLS}.eject={{envoy: {{gateway_errors: 3}}}}"],
    **{kind: [f"{CALLS}.eject={kind}"] for kind in ("linkerd", "finagle")},
    **{
        f"{kind} bulkhead": [f"{CALLS}.limit={{{kind}: {{concurrent: 5}}}}"]
        for kind in ("fixed", "resilience4j", "hystrix", "polly")
    },
    **{kind: [f"traffic.users.balance={kind}"] for kind in ("nginx_round_robin", "nginx_least_conn")},
}


def settings_of(scenario: sim.Scenario) -> dict:
    return declared_settings(scenario.forms["baseline"], scenario.models["baseline"])


def test_every_kind_has_a_remedy() -> None:
    assert {kind for remedy in catalogue().values() for kind in remedy.kinds} == set(get_args(SettingKind))
    assert all(bool(remedy.kinds) == bool(remedy.factors) for remedy in catalogue().values())


def test_every_declared_key_is_found() -> None:
    """A new key with a kind fails here until `USES` has a scenario with it."""
    found = [one for changes in USES.values() for one in settings_of(sim.load_text(BASE, "s.yaml", changes)).values()]
    keys = {(one.key, one.tuning.kind) for one in found if one.value}
    assert {(key, tuning.kind) for _, key, tuning in tuned_keys()} - keys == set()


@pytest.mark.parametrize("name", USES)
def test_each_setting_gets_its_remedies_with_legal_values(name: str) -> None:
    scenario = sim.load_text(BASE, "s.yaml", USES[name])
    before, moved = settings_of(scenario), set()
    for remedy in catalogue().values():
        own = [one for one in before.values() if one.tuning.kind in remedy.kinds]
        for block in {one.block for one in own}:
            for factor in remedy.factors:
                values = scaled_values(remedy, [one for one in own if one.block is block], factor)
                after = settings_of(scenario.changed(block.changes(values)))  # the scenario must still load
                for old, new in ((before[f"{block.path}.{key}"], after[f"{block.path}.{key}"]) for key in values):
                    assert new.tuning.least <= new.value <= new.tuning.most
                    assert (new.value > old.value) == remedy.raises and new.value != old.value
                    moved.add(old.path)
    at_limit = {path for path, one in before.items() if one.value in (None, one.tuning.least, one.tuning.most)}
    assert moved and before.keys() - moved <= at_limit


@pytest.mark.parametrize(
    "lease, wanted, legal", [("60s", "6s", "10s"), ("60s", "20s", "20s"), ("10s", "1s", None), ("10s", "1min", "1min")]
)
def test_a_change_is_kept_within_the_range_of_its_store(lease: str, wanted: str, legal: str | None) -> None:
    key = "services.api.steps.0.lock.lease"
    settings = settings_of(sim.load_text(BASE, "s.yaml", [*USES["consul lock"], f"{key}={lease}"]))
    assert within_ranges({key: wanted}, settings, settings).get(key) == legal
