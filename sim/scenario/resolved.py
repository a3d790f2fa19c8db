"""The machine model as plain data: what `dsim explain --resolved` prints and what a reader elsewhere may rely on.

Mappings, lists, text, numbers, true, false and None only. Every field of the model is there under its own name, with
its unit: `_s` seconds, `_per_s` per second; what has none is a count, a number of cores, a factor or a share. A thing
of one of several kinds is a mapping from its kind to its fields: `{"exponential": {"mean_s": 0.008}}`.
"""

from __future__ import annotations

import re
from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any

import numpy as np
import yaml

from sim.core.parameters import Parameterized
from sim.model import Component, EventLoop, Fault, Goroutines, Model, Network, Once, Renewal, Threads
from sim.model.steps.step import Step

KINDS: tuple[type, ...] = (Threads, EventLoop, Goroutines, Step, Once, Renewal, Fault, Component)
"""Classes whose objects stand where others could: they are shown with their kind."""
PLAIN = frozenset({str, bool, int, float, type(None)})
SECONDS = ("quantity", "duration", "list[quantity]")
"""Kinds of parameters that are times in a scenario."""


class _Dumper(yaml.SafeDumper):
    """Puts quotes around the text `1e3` too, which is a number since YAML 1.2."""


_Dumper.add_implicit_resolver("tag:yaml.org,2002:float", re.compile(r"[-+.0-9_]+[eE][-+]?[0-9]+$"), None)


def plain(model: Model) -> dict[str, Any]:
    """A model as plain data."""
    result = _plain(model)
    assert isinstance(result, dict)
    return result


def as_yaml(model: Model, width: int, *, unicode: bool = True) -> str:
    """The same as YAML, in lines of about this `width`."""
    return yaml.dump(plain(model), Dumper=_Dumper, width=width, allow_unicode=unicode, sort_keys=False)


def _plain(value: Any) -> Any:
    if type(value) in PLAIN:
        return value
    match value:
        case str():
            return str(value)
        case tuple() | list():
            return [_plain(item) for item in value]
        case dict():
            return {str(key): _plain(item) for key, item in value.items()}
        case np.generic():
            return value.item()
        case np.ndarray():
            return value.tolist()
        case Parameterized():
            return _declared(value)
        case Network():  # pairs of sites do not fit a plain key: a list of links
            links = [{"from": sender, "to": to, **_plain(link)} for (sender, to), link in value.links.items()]
            return {"links": links, "same_node": _plain(value.same_node), "routed": value.routed}
    if not is_dataclass(value) or isinstance(value, type):
        assert value is None or isinstance(value, bool | int | float), f"no plain form of {type(value).__name__}"
        return value
    written = {name: _plain(getattr(value, name)) for name in _names(type(value))}
    if isinstance(value, Fault):
        written |= {"condition": value.condition, "takes_down": _plain(value.takes_down)}
    return {_kind(type(value)): written} if isinstance(value, KINDS) else written


def _declared(value: Parameterized) -> dict[str, Any]:
    """A distribution or an arrival process. What was read from a file is told by its origin, number and hash."""
    names = {p.attribute or name: name + ("_s" if p.kind in SECONDS else "") for name, p in value.parameters.items()}
    from_file = getattr(value, "origin", "values") != "values"
    written: dict[str, Any] = {}
    for field in fields(value):  # type: ignore[arg-type]
        item = getattr(value, field.name)
        name = field.name if field.name.endswith("_s") else names.get(field.name, field.name)
        if isinstance(item, np.ndarray) and from_file:
            written[f"{field.name}_count"] = len(item)
        else:
            written[name] = _plain(item)
    return {value.name: written}


@cache
def _names(cls: Any) -> tuple[str, ...]:
    return tuple(field.name for field in fields(cls))


@cache
def _kind(cls: type) -> str:
    """EventLoop is event_loop."""
    return re.sub(r"(?<!^)(?=[A-Z])", "_", cls.__name__).lower()
