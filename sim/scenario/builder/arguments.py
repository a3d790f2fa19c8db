"""Turn the arguments of the generated functions into scenario values."""

import re
from collections.abc import Mapping
from typing import Any

from sim.scenario.yaml.python_values import plain_value

UNCHANGED: Any = ...
"""The default of an argument for which None means deletion."""


def given_keys(arguments: Mapping[str, Any], omitted: Any = None) -> dict[str, Any]:
    """Return the arguments that were given, by their scenario keys."""
    return {
        re.sub(r"(?<=\d)_(?=\d)", ".", name.removesuffix("_")): value
        for name, value in arguments.items()
        if value is not omitted and name != "self"
    }


def step_value(kind: str, arguments: Mapping[str, Any], nested: tuple[str, ...] = ()) -> Any:
    """Return a step. The keys in `nested` belong below its kind, and the others beside it."""
    keys = plain_value(given_keys(arguments), f"{kind}()")
    return {kind: {key: keys.pop(key) for key in nested if key in keys}} | keys


def named_value(kind: str, arguments: Mapping[str, Any], short: str = "") -> Any:
    """Return a distribution or an arrival process. If only `short` is given, it is written as `exponential(2ms)`."""
    keys = plain_value(given_keys(arguments), f"{kind}()")
    if list(keys) != [short] or isinstance(keys[short], dict):  # a bare mapping would be read as the parameters
        return {kind: keys}
    return f"{kind}({keys[short]})" if re.fullmatch(r"\d[\w./]*", str(keys[short])) else {kind: keys[short]}
