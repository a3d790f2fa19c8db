"""Describe a model to the readers of its results: outlines, network graphs and pictures of machines.

A description is plain data with the stored names of `sim.scenario.description_names`, and results folders keep it. It
cannot be simulated; a replay builds the model again from the scenario's text.
"""

import hashlib
import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass, replace
from functools import cache
from typing import Any

import numpy as np

from sim.core.parameters import Parameterized
from sim.core.stored_names import MODEL_FIELDS, MODEL_KINDS
from sim.core.traffic.simple import Poisson
from sim.model import Fault, Link, Model, Network, Once
from sim.model.steps.step import Step
from sim.scenario.description_names import OTHER
from sim.scenario.resolved import PLAIN, SECONDS, kind_name, rounded_mean, to_plain_data

Description = dict[str, Any]
DIGESTS = "digests"
_ANY_ARRIVALS = Poisson(1.0)
_DATA_DIGEST = re.compile(r'"digest": "(\w+)"')


def describe_model(model: Model) -> Description:
    """Return the parts of a model that the readers of its results use."""
    return _stored_fields(model)


def describe_with_digests(model: Model) -> Description:
    """Return the description that results keep, with the `model_digests`."""
    return describe_model(model) | {DIGESTS: model_digests(model)}


def model_digests(model: Model) -> dict[str, str | list[str]]:
    """Return digests that cover the whole model, also what is not described.

    `arrivals`, `faults` (one for each) and `system` (everything else) tell how the variants of the same results differ.
    They mean nothing to another version of dsim, unlike `data`, the digests of the contents of data files.
    """
    sources = tuple(replace(source, arrivals=_ANY_ARRIVALS) for source in model.sources)
    system = _to_json(replace(model, variant="", sources=sources, faults=()))
    arrivals = _to_json([source.arrivals for source in model.sources])
    faults = [_to_json(fault) for fault in model.faults]
    return {
        "system": _digest(system),
        "arrivals": _digest(arrivals),
        "faults": [_digest(fault) for fault in faults],
        "data": sorted({digest for part in (system, arrivals, *faults) for digest in _DATA_DIGEST.findall(part)}),
    }


def first_difference(saved: Mapping[str, Any], model: Model) -> str:
    """Return where a model differs from a description that any version has saved, such as `services.web.instances`.

    The result is empty if they agree, apart from the names, the prices and the settings of the run.
    """
    ignored = ("scenario", "variant", "title", "billing", "run")
    compared = {key: part for key, part in saved.items() if key not in ignored}
    return ".".join(next(_differences(compared, describe_model(model)), ()))


def has_same_data(saved: Mapping[str, Any], model: Model) -> bool:
    """Return whether a model has read the same data from its files as the one of a saved description."""
    return bool(saved[DIGESTS]["data"] == model_digests(model)["data"])


def _differences(saved: object, now: object, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the paths at which two descriptions differ. A name that only one of them has is no difference."""
    if isinstance(saved, dict) and isinstance(now, dict):
        shared = [key for key in saved if key in now]
        is_another_kind = len(saved) == len(now) == 1 and not shared and OTHER not in saved | now
        if is_another_kind:
            yield path
        for key in shared:
            yield from _differences(saved[key], now[key], (*path, key))
    elif isinstance(saved, list) and isinstance(now, list) and len(saved) == len(now):
        for index, (old, new) in enumerate(zip(saved, now, strict=True)):
            name = old.get("name", index) if isinstance(old, dict) else index
            yield from _differences(old, new, (*path, str(name)))
    elif saved != now and repr(saved) != repr(now):  # nan differs from itself
        yield path


def _to_json(part: object) -> str:
    return json.dumps(to_plain_data(part))


def _digest(text: str) -> str:
    return hashlib.blake2b(text.encode(), digest_size=16).hexdigest()


def _describe(value: object) -> object:
    if type(value) in PLAIN:
        return value
    cls: type = type(value)
    match value:
        case tuple() | list():
            return [_describe(item) for item in value]
        case dict():
            return {str(key): _describe(item) for key, item in value.items()}
        case Parameterized():
            return {value.name: _parameters(value) | _stored_fields(value)}
        case Network():
            links = [{"from": sender, "to": to, **_describe_link(link)} for (sender, to), link in value.links.items()]
            return {"links": links, **_stored_fields(value)}
        case Fault():
            return {_kind(cls): _stored_fields(value) | _outage_rates(value)}
        case Step():
            return {_kind(cls): _stored_fields(value) | _further_steps(value)}
    if not is_dataclass(value):
        return to_plain_data(value)
    kind = _kind(cls)
    return {kind: _stored_fields(value)} if kind else _stored_fields(value)


def _stored_fields(value: object) -> Description:
    cls: type = type(value)
    return {name: _describe(getattr(value, attribute)) for name, attribute in _attributes(cls).items()}


@cache
def _attributes(cls: type) -> dict[str, str]:
    return {name: attribute for base in reversed(cls.__mro__) for name, attribute in MODEL_FIELDS.get(base, {}).items()}


@cache
def _kind(cls: type) -> str:
    """Return the stored kind of a class, or an empty string. That of a fault is its name in snake case; after
    renaming a fault's class, keep its kind in `MODEL_KINDS`."""
    if issubclass(cls, Fault) and cls not in MODEL_KINDS:
        return kind_name(cls)
    return next((MODEL_KINDS[base] for base in cls.__mro__ if base in MODEL_KINDS), "")


def _parameters(value: Parameterized) -> Description:
    """Return the parameters of a distribution or an arrival process by their keys in scenario files, with their unit.

    Tables of data are left out, and so are the parameters that are converted to others.
    """
    held = {field.name for field in fields(value)}  # type: ignore[arg-type]
    described = {}
    for key, parameter in value.parameters.items():
        attribute = parameter.attribute or key
        if attribute in held and not isinstance(item := getattr(value, attribute), np.ndarray):
            unit = "_s" if parameter.kind in SECONDS else "_per_s" if parameter.kind == "rate" else ""
            described[key + unit] = _describe(item)
    return described


def _describe_link(link: Link) -> Description:
    """Describe a link with the means of its delays, which are None if they are infinite."""
    return _stored_fields(link) | {
        "latency_mean_s": rounded_mean(link.latency.mean()),
        "jitter_mean_s": rounded_mean(link.jitter.mean() if link.jitter else 0.0),
    }


def _outage_rates(fault: Fault) -> Description:
    if isinstance(fault.when, Once):
        return {}
    return {"outages_per_s": rounded_mean(fault.when.per_s), "outage_mean_s": rounded_mean(fault.when.mean_s)}


def _further_steps(step: Step) -> Description:
    """Describe the steps within the fields of a step that are not stored, so that every call is found."""
    cls: type = type(step)
    stored = _attributes(cls).values()
    unstored = [getattr(step, field.name) for field in fields(step) if field.name not in stored]  # type: ignore[arg-type]
    steps = [_describe(inner) for inner in _steps_in(unstored)]
    return {"inner_steps": steps} if steps else {}


def _steps_in(value: object) -> Iterator[Step]:
    if isinstance(value, Step):
        yield value
    elif isinstance(value, tuple | list):
        for item in value:
            yield from _steps_in(item)
    elif isinstance(value, dict):
        yield from _steps_in(list(value.values()))
    elif is_dataclass(value) and not isinstance(value, type | Parameterized):
        yield from _steps_in([getattr(value, field.name) for field in fields(value)])
