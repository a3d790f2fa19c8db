"""Convert Python values to what a scenario file would hold. All public functions use this one conversion."""

__lazy_modules__ = ["sim.network", "sim.scenario.yaml.layout", "sim.scenario.yaml.spelling"]

import math
import os
import sys
from collections.abc import Iterable, Mapping
from datetime import timedelta
from decimal import Decimal
from enum import Enum
from numbers import Real
from typing import Any

import numpy as np

from sim.core.errors import ScenarioErrors
from sim.core.units import format_duration
from sim.core.user_code import is_user_code, scenario_value
from sim.model.forms.scalar import to_inline_yaml
from sim.network import from_graph
from sim.scenario.yaml.layout import STEP, entry_lines
from sim.scenario.yaml.reader import MAX_DEPTH
from sim.scenario.yaml.spelling import is_stored_as_text
from sim.scenario.yaml.tree import Path, path_text

METHODS = {
    "nodes": "nodes",
    "services": "service",
    "stores": "store",
    "traffic": "traffic",
    "failures": "failure",
    "rollouts": "rollout",
    "variants": "variant",
}
"""For each section with named entries, the method of `System` that adds one."""


def plain_value(value: Any, *path: str | int) -> Any:
    """Return a copy that has only dicts, lists, strings, numbers, booleans and None. `path` locates it in errors."""
    if len(path) > MAX_DEPTH:
        raise ScenarioErrors([f"{path_text(path[:3])}: contains itself, or is nested more than {MAX_DEPTH} deep"])
    match value:
        case Enum():
            return plain_value(value.value, *path)
        case timedelta() | np.timedelta64():
            return _duration_text(value, path)
        case str():
            return str(value)
        case None | int():
            return value
        case np.floating():
            return float(str(value))  # float32(0.1) means 0.1
        case np.integer() | np.bool_():
            return value.item()
        case np.ndarray() if value.ndim == 0:
            return plain_value(value[()], *path)
        case Decimal() if is_stored_as_text(path):
            return str(value)
        case Real() | Decimal():
            return float(value)
        case os.PathLike():
            return os.fspath(value)
        case Mapping():
            return {str(plain_value(key, *path)): plain_value(item, *path, str(key)) for key, item in value.items()}
        case set() | frozenset():
            return plain_value(sorted(value, key=lambda item: (len(str(item)), str(item))), *path)
    if "networkx" in sys.modules and isinstance(value, sys.modules["networkx"].Graph):
        return plain_value(from_graph(value), *path)
    if getattr(value, "__module__", "") == "sim.build":
        raise ScenarioErrors([f"{path_text(path)}: got the function {value.__name__}; call it: {value.__name__}(…)"])
    if is_user_code(value):
        written = plain_value(scenario_value(value), *path)
        return {"behaviour": written} if path[-2:-1] == ("endpoints",) else written
    if isinstance(value, Iterable) and not isinstance(value, bytes):
        return [plain_value(item, *path, index) for index, item in enumerate(value)]
    allowed = "must be a string, a number, a timedelta, a list, a dict, or your own logic"
    raise ScenarioErrors([f"{path_text(path)}: got an object of type {type(value).__name__}; {allowed}"])


def _duration_text(value: Any, path: Path) -> str:
    value = value.to_timedelta64() if hasattr(value, "to_timedelta64") else value  # pandas has nanoseconds
    if isinstance(value, timedelta):
        seconds = value.total_seconds()
    else:
        has_fixed_unit = np.datetime_data(value.dtype)[0] not in ("generic", "Y", "M")
        seconds = float(value / np.timedelta64(1, "s")) if has_fixed_unit else math.nan
    if math.isnan(seconds):
        raise ScenarioErrors([f"{path_text(path)}: got {value!r}; must be a duration in weeks or a smaller unit"])
    return format_duration(seconds).replace("µ", "u")


def value_text(value: Any, key: str) -> str:
    """Return the value for a dotted key as one line of YAML. A string is YAML already."""
    plain = plain_value(value, *key.split("."))
    return plain if isinstance(plain, str) else to_inline_yaml(plain)


def document_text(document: Mapping[str, Any]) -> str:
    """Return a scenario as YAML, with each service, traffic class or claim on its own line if it fits."""
    lines: list[str] = []
    for key, value in document.items():
        if key in METHODS and isinstance(value, dict) and value:
            lines += ["", f"{key}:", *(line for name in value for line in entry_lines(name, value[name], STEP, STEP))]
        elif key == "expect" and isinstance(value, list) and value:
            lines += ["", f"{key}:", *(f"  - {to_inline_yaml(claim)}" for claim in value)]
        else:
            lines += entry_lines(key, value, 0, STEP)
    return "\n".join(lines).lstrip() + "\n"
