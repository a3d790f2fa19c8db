"""A patch that names a different kind replaces the old value; a patch of the same kind is merged into it."""

from pathlib import Path
from typing import Any

import pytest

from sim.scenario import Scenario, load, load_text
from sim.scenario.variants.patch import apply_variant, value_at_dotted_key
from sim.scenario.yaml.reader import parse_yaml_value, read_tree
from sim.scenario.yaml.tree import YamlMapping

SHOP = """\
scenario: s
run: {duration: 2min}
nodes: {app: {count: 4, zones: [a, b]}}
network: {across_zones: {latency: 1ms}}
stores: {hot: {redis: {memory: 1GB}}}
services:
  web:
    nodes: app
    instances: 2
    concurrency: {threads: {workers: 4}}
    steps: [{call: db}]
    calls: {db: {}}
  db: {nodes: app, instances: 2, concurrency: {threads: {workers: 4}}, cpu: 5ms}
traffic: {users: {to: web, arrivals: {poisson: 9/s}, key: uniform(9), from: {zone: a}}}
failures: {x: {at: 9s, crash: {node: app-1}, for: 5s}}
"""
CALL = "services.web.calls.db"
KINDS = [
    ("services.db.limit", "{fixed: {concurrent: 9}}", "{codel: {target: 5ms}}"),
    ("services.db.cpu", "{lognormal: {mean: 5ms, cv: 1}}", "{uniform: {low: 1ms, high: 2ms}}"),
    ("services.db.start.boot", "{lognormal: {mean: 5s, cv: 1}}", "{exponential: {mean: 5s}}"),
    ("traffic.users.arrivals", "{steps: {steps: [{at: 0s, rate: 9/s}]}}", "{constant: {rate: 9/s}}"),
    ("traffic.users.arrivals", "{poisson: 9/s}", "{closed: {users: 9, think: 1s}}"),
    ("traffic.users.key", "{zipf: {keys: 100}}", "{hot: {keys: 100, few: 9, share: 50%}}"),
    (f"{CALL}.balance", "{power_of_two: {choices: 3}}", "{weighted_round_robin: {weights: [2, 1]}}"),
    (f"{CALL}.eject", "{envoy: {share: 50%}}", "{linkerd: {failures: 3}}"),
    (f"{CALL}.retry", "{attempts: 3, backoff: 9ms}", "{envoy: {attempts: 3}}"),
    (f"{CALL}.retry", "{envoy: {attempts: 3}}", "{attempts: 3}"),
    (f"{CALL}.retry", "{envoy: {attempts: 3}}", "{grpc: {attempts: 3}}"),
    (f"{CALL}.hedge", "{after: 9ms}", "{envoy: {after: 9ms}}"),
    (f"{CALL}.breaker", "{polly: {minimum: 9}}", "{hystrix: {minimum: 9}}"),
    (f"{CALL}.limit", "{fixed: {concurrent: 9}}", "{haproxy: {maxconn: 9}}"),
    (f"{CALL}.cache.local", "{entries: 9}", "{memory: 9kB}"),
    (f"{CALL}.cache", "{local: {entries: 9}}", "{shared: {in: hot}}"),
    (f"{CALL}.transport", "{tcp: {streams: 9}}", "{udp: {datagram: 500B}}"),
    (f"{CALL}.health", "{haproxy: {interval: 3s}}", "{nginx-plus: {interval: 3s}}"),
    (f"{CALL}.locality", "{envoy: {panic: 40%}}", "{envoy_weighted: {weights: [1, 2]}}"),
    ("registry", "{dns: {ttl: 9s}}", "{etcd: {members: 3}}"),
    ("stores.hot", "{redis: {memory: 1GB}}", "{postgres: {replicas: 2}}"),
    ("failures.x.crash", "{node: app-1}", "{instance: db-1}"),
    ("failures.x", "{slow: app-1, factor: 0.2}", "{pause: app-1}"),
    ("failures.x", "{at: 9s, for: 5s}", "{mtbf: exponential(20s), mttr: exponential(5s)}"),
    ("failures.x", "{latency: 5ms, between: [{zone: a}, {zone: b}]}", "{latency: 5ms, from: {zone: a}}"),
    ("services.db", "{cpu: 5ms}", "{steps: [{io: 5ms}]}"),
    ("services.db", "{steps: [{io: 5ms}]}", "{endpoints: {main: [{io: 5ms}]}}"),
    ("services.db", "{nodes: app}", "{zone: c}"),
    ("network", "{across_zones: {latency: 1ms}}", "{topology: {star: {leaves: 6, latency: 1ms}}}"),
    ("traffic.users.from", "{zone: a}", "{region: eu}"),
]


def nested(key: str, value: str) -> str:
    for part in reversed(key.split(".")):
        value = f"{{{part}: {value}}}"
    return value


def given(scenario: Scenario, variant: str, key: str) -> Any:
    """What stands there, as data."""
    tree = scenario.forms[variant].given
    assert isinstance(tree, YamlMapping)
    return value_at_dotted_key(tree, key)


@pytest.mark.parametrize("key, old, new", KINDS)
def test_a_patch_of_a_different_kind_replaces_the_value(key: str, old: str, new: str) -> None:
    """Without a null for the old one."""
    tree, _ = read_tree(SHOP, "f.yaml")
    for value in (old, new):
        patch, _ = read_tree(nested(key, value), "f.yaml")
        tree, problems = apply_variant(tree, patch)
        assert not problems
    there, (first, second) = value_at_dotted_key(tree, key), (parse_yaml_value(value, "")[0] for value in (old, new))
    assert second.items() <= there.items()
    assert not (first.keys() - second.keys()) & there.keys()


def test_another_kind_replaces_in_files_that_include_others(tmp_path: Path) -> None:
    (tmp_path / "base.yaml").write_text(SHOP)
    text = (
        "include: base.yaml\ntraffic: {users: {arrivals: {constant: 9/s}}}\nfailures: {x: {crash: {instance: db-1}}}\n"
    )
    (tmp_path / "f.yaml").write_text(text, "utf-8")
    scenario = load(tmp_path / "f.yaml")
    assert given(scenario, "baseline", "traffic.users.arrivals") == {"constant": "9/s"}
    assert given(scenario, "baseline", "failures.x.crash") == {"instance": "db-1"}


def test_a_patch_of_the_same_kind_is_merged() -> None:
    text = SHOP.replace("cpu: 5ms", "cpu: 5ms, limit: {codel: {target: 5ms}}")
    changed = load_text(text, "f.yaml", {"services.db.limit.codel.interval": "90ms"})
    assert given(changed, "baseline", "services.db.limit") == {"codel": {"target": "5ms", "interval": "90ms"}}


def test_overrides_of_a_different_kind_replace_the_value_too() -> None:
    changes = {
        "services.db.steps": "[{io: 5ms}]",
        "traffic.users.arrivals.constant": "9/s",
        "failures.x.crash.instance": "db-1",
    }
    changed = load_text(SHOP, "f.yaml", changes)
    assert given(changed, "baseline", "services.db") == {
        "nodes": "app", "instances": 2, "concurrency": {"threads": {"workers": 4}}, "steps": [{"io": "5ms"}],
    }  # fmt: skip
    assert given(changed, "baseline", "traffic.users.arrivals") == {"constant": "9/s"}
    assert given(changed, "baseline", "failures.x.crash") == {"instance": "db-1"}


def test_null_still_deletes_the_old_kind() -> None:
    new = nested("traffic.users.arrivals", "{poisson: null, constant: 9/s}")
    text = f"{SHOP}variants: {{old: {{}}, new: {new}}}\n"
    assert given(load_text(text, "f.yaml"), "new", "traffic.users.arrivals") == {"constant": "9/s"}


def test_a_part_of_a_handler_replaces_no_steps() -> None:
    """Else `fail: 2%` would silently remove all work."""
    with pytest.raises(ValueError, match="got steps and fail; must be only one"):
        load_text(SHOP, "f.yaml", {"services.web.fail": "2%"})


def test_deleting_a_missing_key_has_no_effect() -> None:
    scenario = load_text(SHOP, "f.yaml", {"rollouts": "null"})
    assert str(scenario.notes[-1]) == "No effect: rollouts, since there is nothing to delete."
