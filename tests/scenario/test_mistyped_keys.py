"""A mistyped key is reported, also where a variant, an option or an including file changes a key beside it."""

import copy
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

import sim
from sim.core.errors import ScenarioErrors

TYPO = "mistyped"
SYSTEM = yaml.safe_load("""
run: {duration: 20s, warmup: 2s}
nodes: {app: {count: 3, zones: [a, b], disk: {fsync: 1ms}}}
network: {transport: tcp, across_zones: {latency: 1ms}}
registry: {consul: {interval: 5s}}
stores: {db: {postgres: {replicas: 1}}}
services:
  api:
    nodes: app
    instances: 3
    concurrency: {threads: {workers: 8}}
    start: {boot: 2s}
    limit: {fixed: {concurrent: 20}}
    steps: [{call: db.write}]
    calls: {db: {timeout: 1s, retry: {attempts: 2}}}
traffic: {users: {to: api, arrivals: poisson(10/s), slo: {latency: 1s}, from: {zone: a}}}
failures: {loss: {at: 5s, crash: api-1}}
rollouts: {release: {at: 8s, service: api, by: {kubernetes: {surge: 1}}}}
prices: {across_zones: 0.01/GB}
""")


def values(tree, path=()) -> Iterator[tuple[tuple[str, ...], object]]:
    """Yield the path and the value of the first plain key of each mapping."""
    plain = [key for key, value in tree.items() if not isinstance(value, dict)]
    yield from (((*path, key), tree[key]) for key in plain[:1])
    for key in (key for key in tree if key not in plain):
        yield from values(tree[key], (*path, key))


def nested(path, value):
    return {path[0]: nested(path[1:], value)} if path else value


def with_typo_beside(path):
    tree = owner = copy.deepcopy(SYSTEM)
    for key in path[:-1]:
        owner = owner[key]
    owner[TYPO] = 1
    return tree


def spellings(path, value):
    """Return the file and the overrides for each way of changing a value. `base.yaml` has the typo."""
    key, typo, mistyped = ".".join(path), ".".join([*path[:-1], TYPO]), with_typo_beside(path)
    return {
        "nested variant": (mistyped | {"variants": {"one": nested(path, value)}}, {}),
        "dotted variant": (mistyped | {"variants": {"one": {key: value}}}, {}),
        "within a variant": (SYSTEM | {"variants": {"one": {typo: 1, key: value}}}, {}),
        "option": (mistyped, {key: value}),
        "two options": (SYSTEM, {typo: 1, key: value}),
        "include": ({"include": "base.yaml"} | nested(path, value), {}),
    }


def errors_of(file: Path, overrides: dict[str, object]) -> str:
    try:
        sim.load(file, overrides)
    except ScenarioErrors as errors:
        return str(errors)
    return ""


def test_no_change_hides_a_mistyped_key(tmp_path: Path) -> None:
    sim.load_text(yaml.safe_dump(SYSTEM), "system.yaml")
    checks = 0
    for path, value in values(SYSTEM):
        (tmp_path / "base.yaml").write_text(yaml.safe_dump(with_typo_beside(path)), "utf-8")
        for name, (tree, overrides) in spellings(path, value).items():
            (tmp_path / "file.yaml").write_text(yaml.safe_dump(tree, sort_keys=False), "utf-8")
            assert TYPO in errors_of(tmp_path / "file.yaml", overrides), (name, path)
            checks += 1
    assert checks == 6 * 20


def test_a_mistyped_option_that_begins_a_mapping_is_not_taken_for_a_kind() -> None:
    options = {f"traffic.users.retry.{TYPO}": 3, "traffic.users.retry.attempts": 2}
    with pytest.raises(ScenarioErrors, match=TYPO):
        sim.load_text(yaml.safe_dump(SYSTEM), "system.yaml", options)
