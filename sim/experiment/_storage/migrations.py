"""Upgrade result manifests from older formats to the current one, with one function per step.

A step never changes once its format has been released. It works only on plain data, because the classes that the data
came from keep changing.
"""

from __future__ import annotations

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


STEPS: dict[int, Callable[[Facts], Facts]] = {
    4: upgrade_from_format_4,
    5: upgrade_from_format_5,
    6: _upgrade_from_format_6,
    7: _upgrade_from_format_7,
}
"""The upgrade steps by the format that they read; each produces the next format."""
OLDEST = min(STEPS)


def upgrade_manifest(facts: Facts, to: int) -> Facts:
    """Upgrade a manifest of any format from `OLDEST` on to format `to`. Raises: KeyError, TypeError if it is
    damaged."""
    for written in range(int(facts["format"]), to):
        facts = STEPS[written](facts) | {"format": written + 1}
    return facts
