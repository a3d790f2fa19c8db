"""Say which line of a scenario has set the timeout, the deadline and the retries of a call."""

from collections.abc import Mapping
from typing import Any

from sim.core.errors import Location
from sim.model.forms.policy import BACKOFF, RETRY, is_name_with_settings
from sim.model.policies.calls import TIME_LIMIT_KEYS
from sim.scenario.findings import path_without_variant_prefix
from sim.scenario.sections.call_layers import LayeredCall
from sim.scenario.yaml.tree import SourceMark, YamlMapping, locate_mark, value_at

DEFAULT = "dsim's default"
RETRY_PARTS = {"attempts": ("attempts",), "backoff": tuple(BACKOFF), "on": ("on",)}
"""The parts of `retry` whose origin is reported, each with its keys in a parsed policy."""


def policy_origins(call: LayeredCall) -> dict[str, str]:
    """Return the origins of the time limits, `attempts`, `backoff` and `on`.

    A key that no layer has is left out, except the defaults of a retry. A layer that writes `none` counts too.
    """
    origins = {}
    for label, form in call.layers:
        for key in TIME_LIMIT_KEYS:
            if key in form.model_fields_set:
                origins[key] = origin_of(form.given, (key,), label)
        if "retry" not in form.model_fields_set:
            continue
        if form.retry is None:
            origins = {key: origin for key, origin in origins.items() if key not in RETRY_PARTS}
            origins["attempts"] = origin_of(form.given, ("retry",), label)
        for part, keys in RETRY_PARTS.items():
            if any(key in (form.retry or ()) for key in keys):
                origins[part] = _retry_origin(form.given, part, label)
    if call.policy.retry is not None:
        return dict.fromkeys(RETRY_PARTS, DEFAULT) | origins
    return {key: origin for key, origin in origins.items() if key not in ("backoff", "on")}


def _retry_origin(given: Mapping[str, Any], part: str, label: str) -> str:
    written = given.get("retry")
    if isinstance(written, str):
        preset = written
    elif isinstance(written, Mapping) and is_name_with_settings(written, RETRY):
        [preset] = written
        if value_at(given, ("retry", preset, part)) is not None:
            return origin_of(given, ("retry", preset, part), label)
    else:
        return origin_of(given, ("retry", part), label)
    return f"preset {preset} in {origin_of(given, ('retry',), label)}"


def origin_of(given: Mapping[str, Any], path: Location, label: str) -> str:
    """Return the origin of a key in the block `label`. Of a mapping, that of its latest change is returned."""
    if not isinstance(given, YamlMapping):
        return label
    value = value_at(given, path)
    marks = [locate_mark(given, path), *(value.marks.values() if isinstance(value, YamlMapping) else ())]
    return _describe(max(marks, key=lambda mark: (bool(mark.origin), _is_in_variant(mark), not mark.profile)), label)


def _is_in_variant(mark: SourceMark) -> bool:
    return mark.path[:1] == ("variants",)


def _describe(mark: SourceMark, label: str) -> str:
    if mark.profile:
        label = f"profile {mark.profile}"
    elif path_without_variant_prefix(mark)[:2] == ("defaults", "traffic"):
        label = "defaults.traffic"
    if mark.origin:
        return f"{label}, by {mark.origin}"
    return f"{label}, by variant {mark.path[1]}" if _is_in_variant(mark) else label
