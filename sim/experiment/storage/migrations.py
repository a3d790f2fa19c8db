"""Upgrade result manifests from older formats to the current one, with one function per step.

A step never changes once its format has been released. It works only on plain data, because the classes that the data
came from keep changing.
"""

import hashlib
import json
import re
from collections.abc import Callable, Mapping
from typing import Any

Facts = dict[str, Any]

RUN: Facts = {"spans": []}
POLICY: Facts = {"filters": {}, "deadline_s": None, "mirror": None, "by_connection": False, "recalls": False}
SOURCE: Facts = {"keys": None, "priorities": [[0, 1.0]], "labels": [], "regions": []}
ENDPOINT: Facts = {"role": ""}
SERVICE: Facts = {
    "limits": [], "cache_bytes": None, "spare": [], "stoppable": 0, "slowdown": [], "broker": None, "consumes": [],
    "version": None, "canaries": 0, "buffers": {}, "workers": [],
}  # fmt: skip
"""The fields that format 5 added to models, with the values that match the earlier behaviour."""


def upgrade_from_format_4(facts: Facts) -> Facts:
    """Upgrade to format 5, which adds expectations, autoscalers, call filters, limits, queues and rollouts."""
    models = {variant: _upgrade_model_from_format_4(model) for variant, model in facts["models"].items()}
    return {key: value for key, value in facts.items() if key != "notes"} | {"models": models, "expectations": []}


def _upgrade_model_from_format_4(model: Mapping[str, Any]) -> Facts:
    services = [
        SERVICE | service | {"endpoints": [ENDPOINT | endpoint for endpoint in service["endpoints"]]}
        for service in model["services"]
    ]
    sources = [SOURCE | source for source in model["sources"]]
    changed = {**model, "run": RUN | model["run"], "services": services, "sources": sources}
    return {key: _add_call_policy_defaults(value) for key, value in changed.items()}


def _add_call_policy_defaults(part: Any) -> Any:
    """Add the new default fields to every call policy, at any depth in sources, steps and probes."""
    if isinstance(part, Mapping):
        below = {key: _add_call_policy_defaults(value) for key, value in part.items()}
        return POLICY | below if {"balance", "timeout_s", "retry"} <= below.keys() else below
    return [_add_call_policy_defaults(item) for item in part] if isinstance(part, list) else part


def upgrade_from_format_5(facts: Facts) -> Facts:
    """Upgrade to format 6, which adds the measurements by period, and the recipe and plugins of the scenario."""
    recipe = None
    if len(facts["files"]) == 1:
        ((name, text),) = facts["files"].items()
        recipe = {"name": name, "text": text, "overrides": facts["overrides"], "variants": None}
    return facts | {"has_periods": False, "recipe": recipe, "plugins": {}}


def _upgrade_from_format_6(facts: Facts) -> Facts:
    """Upgrade to format 7, which adds the breakdown, and the reruns and scorecards of causes. All are optional."""
    return facts


def _upgrade_from_format_7(facts: Facts) -> Facts:
    """Upgrade to format 8, which adds the prices of egress and storage to models. All are optional."""
    return facts


UNDERSCORED = frozenset({
    "_from_region", "_groups_per_region", "_instances", "_is_internal", "_is_per_region", "_named_keys", "_region",
    "_regional_copies", "_shards", "_site_suffix",
})  # fmt: skip
"""The keys of models that format 9 stores without their underscore."""


def _upgrade_from_format_8(facts: Facts) -> Facts:
    """Upgrade to format 9, which stores a description of each model in place of all its fields.

    The description has a subset of the keys of format 8. Upgraded models keep the other keys too.
    """
    models = {
        variant: _with_stored_names(model) | {"digests": _digests_of_format_8(model)}
        for variant, model in facts["models"].items()
    }
    for link in (link for model in models.values() for link in model["network"]["links"]):
        for delay in ("latency", "jitter"):
            link.setdefault(f"{delay}_mean_s", _mean_of_format_8(link.get(delay)))
    return facts | {"models": models}


def _with_stored_names(part: Any) -> Any:
    if isinstance(part, Mapping):
        return {key[1:] if key in UNDERSCORED else key: _with_stored_names(value) for key, value in part.items()}
    return [_with_stored_names(item) for item in part] if isinstance(part, list) else part


def _mean_of_format_8(delay: Mapping[str, Any] | None) -> float:
    """Return the mean of a link's latency or jitter, or nan unless it is a parameter of the distribution."""
    if not delay:
        return 0.0
    [parameters] = delay.values()
    return float(parameters.get("value_s", parameters.get("mean_s", "nan")))


def _digests_of_format_8(model: Mapping[str, Any]) -> Facts:
    def digest(part: object) -> str:
        return hashlib.blake2b(json.dumps(part).encode(), digest_size=16).hexdigest()

    sources = [source | {"arrivals": None} for source in model["sources"]]
    return {
        "system": digest({**model, "variant": "", "sources": sources, "faults": []}),
        "arrivals": digest([source["arrivals"] for source in model["sources"]]),
        "faults": [digest(fault) for fault in model["faults"]],
        "data": sorted(set(re.findall(r'"digest": "(\w+)"', json.dumps(model)))),
    }


STEPS: dict[int, Callable[[Facts], Facts]] = {
    4: upgrade_from_format_4,
    5: upgrade_from_format_5,
    6: _upgrade_from_format_6,
    7: _upgrade_from_format_7,
    8: _upgrade_from_format_8,
}
"""The upgrade steps by the format that they read; each produces the next format."""
OLDEST = min(STEPS)


def upgrade_manifest(facts: Facts, to: int) -> Facts:
    """Upgrade a manifest of any format from `OLDEST` on to format `to`. Raises: KeyError, TypeError if it is
    damaged."""
    for written in range(int(facts["format"]), to):
        facts = STEPS[written](facts) | {"format": written + 1}
    return facts
