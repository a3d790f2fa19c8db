"""The features that are combined, and the scenario for any set of them.

A feature is called `dimension=name`. Its fragment in `features.yaml` is a merge patch on `base.yaml`, with these keys:

    api, front, users   a patch on that service or traffic class
    call                a policy of the calls to `api`
    entry, before       the step by which `front` reaches `api`; steps before it
    steps, around       further steps of `api`; a step that contains all of them as `$steps`
    fault               an entry of `failures`
    if_store            further patches, by the kind of the store `s`
    per_region          `stores` or `autoscaler`: gives `per: region` to all stores, or to the autoscaler of `api`
    needs               features that are added unless the system has another one of their dimension
    excludes            dimensions or features that write the same keys, or with which dsim refuses it

`$instance` stands for an instance of `api`, and `$read` for the endpoint that reads from the store `s`.

A dimension lists whole fragments under `features`. Its `fragment` is a template for the entries of `values`, and for
every other kind that the product registers, whose value is its name.
"""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import yaml

import sim.workloads  # noqa: F401 (registers the workloads)
from sim.core.plugins import load_plugin
from sim.core.traffic import ARRIVALS, KEYS
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.filters.eviction.eviction import EVICTIONS
from sim.model.forms import STEP_FORMS
from sim.model.forms.clients import TRANSPORTS
from sim.model.limits import LIMITS
from sim.scenario import Scenario, load_text
from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES, STORES
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.workloads.base import WORKLOADS

Row = frozenset[str]
"""The features of one system."""
FOLDER = Path(__file__).parent
REGISTERED: dict[str, Any] = FILTERS | {
    "registry": REGISTRIES,
    "transport": TRANSPORTS,
    "balance": POLICIES,
    "retry": FILTERS["budget"],
    "cache": EVICTIONS,
    "client limit": FILTERS["limit"],
    "limit": LIMITS,
    "autoscale": SCALERS,
    "rollout": STRATEGIES,
    "fault": FAULT_FORMS,
    "arrivals": ARRIVALS,
    "key": KEYS,
    "workload": WORKLOADS,
}
"""The registrations whose kinds join a dimension by themselves."""
REGISTERED_KEYS = (STEP_FORMS, STORES, FILTERS["cache"])
"""The registrations whose kinds need a fragment that has their name as a key."""
READS = {"postgres": "s.read", "cassandra": "s.read", "redlock": "reader"}
"""The value of `$read` where it is not `s.get`. No step can call Redlock, so a service stands in for it."""


def built_in(kinds: dict[str, Any]) -> list[str]:
    return sorted(
        name for name, kind in kinds.items() if getattr(kind, "definition", kind).__module__.startswith("sim.")
    )


def substitute(tree: Any, **values: Any) -> Any:
    """Return a copy of a tree in which each string `$name` is replaced by its value."""
    text = json.dumps(tree)
    for name, value in values.items():
        text = text.replace(f'"${name}"', json.dumps(value))
    return json.loads(text)


def read_fragments() -> Iterator[tuple[str, dict[str, Any]]]:
    for dimension, entry in yaml.safe_load((FOLDER / "features.yaml").read_text("utf-8")).items():
        values = {name: name for name in built_in(REGISTERED.get(dimension, {}))} | entry.get("values", {})
        filled = {name: substitute(entry["fragment"], name=name, value=value) for name, value in values.items()}
        for name, fragment in (filled | entry.get("features", {})).items():
            yield f"{dimension}={name}", fragment


def dimension_of(feature: str) -> str:
    return feature.partition("=")[0]


BASE = yaml.safe_load((FOLDER / "base.yaml").read_text("utf-8"))
FRAGMENTS = dict(read_fragments())
NEUTRAL = [feature for feature in FRAGMENTS if dimension_of(feature) == "neutral"]
FEATURES = [feature for feature in FRAGMENTS if feature not in NEUTRAL]


def parse_row(text: str) -> Row:
    return Row(text.split(" + "))


def format_row(row: Row) -> str:
    return " + ".join(sorted(row))


def matches(row: Iterable[str], names: Iterable[str]) -> bool:
    """Return whether a row has any of the given features or dimensions."""
    return any(name in (feature, dimension_of(feature)) for name in names for feature in row)


def completed(features: Iterable[str]) -> Row:
    """Return the features together with those that they need."""
    row = set(features)
    for feature in sorted(row):
        row |= {need for need in FRAGMENTS[feature].get("needs", ()) if not matches(row, [dimension_of(need)])}
    return Row(row)


def merged(tree: Any, patch: Any) -> Any:
    if not isinstance(patch, dict):
        return patch
    tree = tree if isinstance(tree, dict) else {}
    changed = tree | {key: merged(tree.get(key), value) for key, value in patch.items()}
    return {key: value for key, value in changed.items() if value is not None}


def handlers(fragments: list[dict[str, Any]]) -> dict[str, Any]:
    """Remove the steps from the fragments, and return the patch that gives `front` and `api` their handlers."""
    front, api = [{"call": "api.main"}], [{"cpu": "2.1ms"}, {"call": "back"}]
    for fragment in fragments:
        front = [*fragment.pop("before", ()), *front[:-1], fragment.pop("entry", front[-1])]
        api += fragment.pop("steps", ())
    for fragment in fragments:
        if "around" in fragment:
            api = [substitute(fragment.pop("around"), steps=api)]
    return {"services": {"front": {"endpoints": {"main": front}}, "api": {"endpoints": {"main": api}}}}


def store_kind(row: Row) -> str:
    """Return the kind of the store `s`, or "" if the system has none."""
    return next((kind for one in row if dimension_of(one) == "store" for kind in FRAGMENTS[one]["stores"]["s"]), "")


def per_region(tree: dict[str, Any], parts: str) -> dict[str, Any]:
    """Return the patch that gives `per: region` to the stores or the autoscaler, of whichever kind they are."""

    def patch(part: str | dict[str, Any]) -> dict[str, Any]:
        return {part if isinstance(part, str) else next(iter(part)): {"per": "region"}}

    if parts == "stores":
        return {"stores": {name: patch(store) for name, store in tree["stores"].items()}}
    return {"services": {"api": {"autoscale": patch(tree["services"]["api"]["autoscale"])}}}


def patch_for(key: str, value: Any, row: Row) -> dict[str, Any]:
    match key:
        case "api" | "front":
            return {"services": {key: value}}
        case "users":
            return {"traffic": {key: value}}
        case "call" if "entry=direct" in row:
            return {"traffic": {"users": value, "burst": value}}
        case "call":
            return {"services": {"front": {"calls": {"api": value}}}}
        case "fault":
            return {"failures": {"fault": {"at": "5s", "for": "6s"} | value}}
        case "if_store":
            return value.get(store_kind(row), {})
        case "needs" | "excludes" | "per_region":
            return {}
    return {key: value}


def tree_of(features: Iterable[str]) -> dict[str, Any]:
    row = completed(features)
    instance = "api-s1-1" if matches(row, ["shards", "neutral=one shard"]) else "api-1"
    values = {"instance": instance, "read": READS.get(store_kind(row), "s.get")}
    fragments = [substitute(fragment, **values) for name, fragment in FRAGMENTS.items() if name in row]
    tree = merged(BASE, handlers(fragments))
    for fragment in fragments:
        for key, value in fragment.items():
            tree = merged(tree, patch_for(key, value, row))
    for parts in filter(None, (fragment.get("per_region") for fragment in fragments)):
        tree = merged(tree, per_region(tree, parts))
    return tree


def load_tree(tree: dict[str, Any]) -> Scenario:
    load_plugin(FOLDER / "pairs_plugin.py")
    return load_text(json.dumps(tree), "pair.yaml", folder=FOLDER)
