"""Export the resolved model as plain data, the stable format that `dsim explain --resolved` prints.

It has only mappings, lists, strings, numbers, booleans and None. Every field of the model keeps its name, with its
unit: `_s` is seconds, `_per_s` per second; a field without one is a count, a number of cores, a factor or a share. A
polymorphic value is a mapping from its kind to its fields: `{"exponential": {"mean_s": 0.008}}`.
"""

import hashlib
import math
import re
from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any

import numpy as np
import yaml

from sim.core.parameters import Parameterized
from sim.model import Component, EventLoop, Fault, Goroutines, Link, Model, Network, Once, Recorded, Renewal, Threads
from sim.model.steps.step import Step

KINDS: tuple[type, ...] = (Threads, EventLoop, Goroutines, Step, Once, Renewal, Fault, Component)
"""Classes whose instances are exported with a field that names their kind, since several kinds can appear in the same
place."""
PLAIN = frozenset({str, bool, int, float, type(None)})
SECONDS = ("quantity", "duration", "list[quantity]")
"""The kinds of parameters that are durations in a scenario."""
MOST_SPANS_LISTED = 5


class _Dumper(yaml.SafeDumper):
    """Also quotes strings such as `1e3`, which are numbers in YAML 1.2."""


_Dumper.add_implicit_resolver("tag:yaml.org,2002:float", re.compile(r"[-+.0-9_]+[eE][-+]?[0-9]+$"), None)


def model_to_plain_data(model: Model) -> dict[str, Any]:
    """Return a model as plain data."""
    result = to_plain_data(model)
    assert isinstance(result, dict)
    return result


def model_to_yaml(model: Model, width: int, *, unicode: bool = True) -> str:
    """Return a model as YAML, in lines of about `width` characters."""
    return yaml.dump(model_to_plain_data(model), Dumper=_Dumper, width=width, allow_unicode=unicode, sort_keys=False)


def to_plain_data(value: Any) -> Any:
    if type(value) in PLAIN:
        return value
    match value:
        case str():
            return str(value)
        case tuple() | list():
            return [to_plain_data(item) for item in value]
        case dict():
            return {str(key): to_plain_data(item) for key, item in value.items()}
        case np.generic():
            return value.item()
        case np.ndarray():
            return value.tolist()
        case Parameterized():
            return _plain_parameterized(value)
        case Recorded():
            return _plain_recorded(value)
        case Network():  # pairs of sites do not fit a plain key: a list of links
            links = [{"from": sender, "to": to, **_plain_link(link)} for (sender, to), link in value.links.items()]
            same_node, sites = to_plain_data(value.same_node), to_plain_data(value.sites)
            routing = {"routed": value.routed, "convergence_s": value.convergence_s}
            places = {"sites": sites, "subnet": value.subnet, "outside_site": value.outside_site}
            return {"links": links, "same_node": same_node, **routing, **places}
    if not is_dataclass(value) or isinstance(value, type):
        assert value is None or isinstance(value, bool | int | float), f"no plain form of {type(value).__name__}"
        return value
    written = {name: to_plain_data(getattr(value, name)) for name in _field_names(type(value))}
    if isinstance(value, Fault):
        written |= {"condition": value.condition, "takes_down": to_plain_data(value.takes_down)}
        if not isinstance(when := value.when, Once):
            written |= {"outages_per_s": rounded_mean(when.per_s), "outage_mean_s": rounded_mean(when.mean_s)}
    return {kind_name(type(value)): written} if isinstance(value, KINDS) else written


def _plain_link(link: Link) -> dict[str, Any]:
    """Export a link with the means of its delays (None if infinite), which plain distributions do not always show."""
    written: dict[str, Any] = to_plain_data(link)
    for name, delay in (("latency_mean_s", link.latency), ("jitter_mean_s", link.jitter)):
        written[name] = rounded_mean(delay.mean() if delay else 0.0)
    return written


def rounded_mean(mean: float) -> float | None:
    """Round a mean, so that saved models do not depend on the last bits of the platform's mathematical functions."""
    return float(f"{mean:.12g}") if math.isfinite(mean) else None


def _plain_recorded(schedule: Recorded) -> dict[str, Any]:
    """Export recorded outages as their count and hash. They are also listed if they are few."""
    written = {name: to_plain_data(getattr(schedule, name)) for name in _field_names(Recorded) if name != "spans_s"}
    spans_s = np.array(schedule.spans_s, dtype="<f8")
    written |= {"spans_s_count": len(spans_s), "digest": hashlib.blake2b(spans_s.tobytes(), digest_size=16).hexdigest()}
    if len(spans_s) <= MOST_SPANS_LISTED:
        written["spans_s"] = spans_s.tolist()
    return {"recorded": written}


def _plain_parameterized(value: Parameterized) -> dict[str, Any]:
    """Export a distribution or an arrival process. Data read from a file appears as its origin, count and hash."""
    names = {p.attribute or name: name + ("_s" if p.kind in SECONDS else "") for name, p in value.parameters.items()}
    from_file = getattr(value, "origin", "values") != "values"
    written: dict[str, Any] = {}
    for field in fields(value):  # type: ignore[arg-type]
        item = getattr(value, field.name)
        name = field.name if field.name.endswith("_s") else names.get(field.name, field.name)
        if isinstance(item, np.ndarray) and from_file:
            written[f"{field.name}_count"] = len(item)
        else:
            written[name] = to_plain_data(item)
    return {value.name: written}


@cache
def _field_names(cls: Any) -> tuple[str, ...]:
    return tuple(field.name for field in fields(cls) if field.metadata.get("is_exported", True))


@cache
def kind_name(cls: type) -> str:
    """Return a class name in snake case: `event_loop` for `EventLoop`."""
    return re.sub(r"(?<!^)(?=[A-Z])", "_", cls.__name__).lower()
