"""A report lists a simplification only for its own keys, and not for others of the same name."""

import json
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cache

import pytest

import sim
from sim.ui.page.content.simplified import Keys, all_simplifications, simplifications_used
from sim.ui.page.editing.schema_outline import outline_json

DEEPEST = 7
NESTED_STEPS = ("parallel", "choose", "steps")
SAME_FEATURE = {
    "accept_cpu": 2, "backlog": 2, "bandwidth": 4, "budget": 2, "cores": 4, "cpu": 4, "crash": 2, "fields": 2,
    "keep_alive": 2, "max_connection_age": 2, "max_connections": 3, "per": 2, "profile": 2, "registry": 2,
    "replicas": 2, "shards": 3, "stores": 2,
}  # fmt: skip
"""The names under which several different keys belong to one feature, each with the number of their descriptions."""


def with_alternatives(nodes: list[dict], indexes: list[int]) -> list[dict]:
    reached = list(indexes)
    for index in reached:
        reached += [other for other in nodes[index].get("either", ()) if other not in reached]
    return [nodes[index] for index in reached]


def keys_below(nodes: list[dict], indexes: list[int], path: Keys, open_nodes: set[int]) -> Iterator[tuple[Keys, str]]:
    """Yield the path and the description of each key and value, without the names that users choose."""
    forms, children = with_alternatives(nodes, indexes), defaultdict(list)
    for form in forms:
        yield from (((*path, value.partition("@")[0]), "") for value in form.get("values", ()))
        for key, child in form.get("keys", {}).items():
            children[key.partition("@")[0]].append(child)
    for key in children.keys() - {"variants", "profiles", *path}:
        descriptions = (
            form["description"] for form in with_alternatives(nodes, children[key]) if "description" in form
        )
        yield (*path, key), next(descriptions, "")
        if len(path) < DEEPEST and not (len(path) > 2 and key in NESTED_STEPS):
            yield from keys_below(nodes, children[key], (*path, key), open_nodes)
    if named := {index for form in forms for index in (*form.get("other", ()), *form.get("items", ()))} - open_nodes:
        yield from keys_below(nodes, sorted(named), path, open_nodes | named)


@cache
def keys_by_name() -> dict[str, set[tuple[Keys, str]]]:
    found = defaultdict(set)
    for path, description in keys_below(json.loads(outline_json()), [0], (), set()):
        found[path[-1]].add((path, description))
    return found


def features(document: dict) -> str:
    return " / ".join(entry.feature for entry in simplifications_used([document]))


def test_the_line_of_a_common_policy_has_no_unexplained_parameter() -> None:
    lines = next(node["choices"] for node in json.loads(outline_json()) if "choices" in node)
    assert lines["power_of_two"].startswith("Of two random instances")


@pytest.mark.slow
def test_every_pattern_selects_keys_of_one_meaning() -> None:
    """If this fails after adding a key, narrow the pattern in `modelled.toml`, or else count the key above."""
    counts: dict[str, int] = {}
    for entry in all_simplifications():
        for pattern in entry.patterns:
            name, alone = pattern[-1].rpartition(".")[2], replace(entry, patterns=(pattern,))
            descriptions = {description for path, description in keys_by_name()[name] if alone.applies_to(path)}
            assert descriptions, f"{entry.feature}: no key matches {pattern}"
            counts[name] = max(counts.get(name, 0), len(descriptions - {""}))
    assert {name: count for name, count in counts.items() if count > 1} == SAME_FEATURE


def test_a_backup_has_no_stream_processing() -> None:
    used = simplifications_used(form.given for form in sim.load("backup").forms.values())
    assert not [entry.feature for entry in used if "event time" in entry.feature]


def in_consumer(**keys: object) -> dict:
    return {"services": {"worker": {"consume": {"jobs.mail": keys}}}}


def in_step(**keys: object) -> dict:
    return {"services": {"api": {"steps": [keys]}}}


def with_lock(kind: str) -> dict:
    return {"stores": {"locks": kind}} | in_step(lock={"store": "locks"})


@pytest.mark.parametrize(
    "feature, using, other",
    [
        ("event time", in_consumer(window="1s"), {"run": {"window": "1s"}}),
        ("event time", in_consumer(window="1s"), in_step(call="db", breaker={"resilience4j": {"window": 9}})),
        ("Retries with", in_step(call="db", retry="envoy"), in_consumer(retry="1s")),
        ("Drains of nodes", {"failures": {"x": {"drain": "app-1"}}}, {"run": {"drain": "1s"}}),
        ("Limits of servers", {"services": {"a": {"limit": "codel"}}}, {"services": {"a": {"cores": {"limit": 1}}}}),
        ("in each region", {"stores": {"a": {"redis": {"per": "region"}}}}, {"traffic": {"a": {"slo": {"per": "1d"}}}}),
        ("etcd's concurrency", with_lock("etcd"), with_lock("postgres")),
        ("row and table locks", with_lock("postgres"), with_lock("etcd")),
        ("Health checks", {"traffic": {"a": {"health": "envoy"}}}, {"registry": {"dns": {"health": "10s"}}}),
    ],
)
def test_a_key_of_the_same_name_elsewhere_does_not_count(feature: str, using: dict, other: dict) -> None:
    assert feature in features(using)
    assert feature not in features(other)
