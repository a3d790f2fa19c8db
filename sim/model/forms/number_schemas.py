"""JSON schemas and regular expressions for numbers and quantities, within a parameter's limits."""

import re
from typing import Literal

from sim.core.parameters import Parameter
from sim.core.units import CORES, COUNT, MEASURES, NUMBER, PREFIXES
from sim.model.forms.schemas import Schema

LARGEST_COUNT = 10**9
LARGEST_NUMBER = 1e15
Sign = Literal["any", "zero or above", "above zero"]
MEASURED = {**MEASURES, "quantity": MEASURES["duration"]}
"""Quantity parsers by parameter kind."""
_SIGNS: dict[Sign, str] = {"any": "[+-]?", "zero or above": r"\+?", "above zero": r"\+?(?=[0-9_.]*[1-9])"}
_NUMBER = r"(?:[0-9][0-9_]*(?:\.[0-9]*)?|\.[0-9]+)(?:[eE](?:-[0-9]{1,3}|\+?[0-9]{1,2}))?"
_NOT_ZERO = r"(?![0.]+[^0-9]*$)"
"""Excludes a zero with a unit, such as `0s`, which the patterns for other spellings would accept."""
_PERCENTAGE = r"\+?(?:0*(?:100(?:\.0*)?|[0-9]{1,2}(?:[.,][0-9]*)?)|\.[0-9]+|[0-9.]*[eE_][0-9eE_.+-]*)\s*%"
"""Pattern for 0% to 100%. Numbers with an exponent are not checked against these limits."""


def quantity_pattern(rule: Parameter) -> str:
    """Return an unanchored regular expression for a parameter's number and unit."""
    if rule.kind == "percentage" and rule.at_most == 1.0:
        not_zero = "(?![0.]+%)" if rule.above == 0.0 else ""
        return f"{not_zero}(?:{_PERCENTAGE}|{MEASURES['percentage'].other})"
    if rule.kind == "integer":
        return rf"{_SIGNS[_allowed_sign(rule)]}{_NUMBER}\s*[{''.join(PREFIXES)}]?"
    measure = MEASURED.get(rule.item_kind, MEASURES["percentage"])
    sign, units = _allowed_sign(rule), "|".join(map(re.escape, measure.units))
    not_zero = _NOT_ZERO if sign == "above zero" else ""
    return rf"(?:{_SIGNS[sign]}{_NUMBER}\s*(?:{units})|{not_zero}(?:{measure.other}))"


def pattern_schema(pattern: str, expected: str) -> Schema:
    """Return the schema of a string that fully matches `pattern`. Editors show `expected` if it does not."""
    return {"type": "string", "pattern": rf"^\s*{pattern}\s*$", "patternErrorMessage": f"must be {expected}"}


def _allowed_sign(rule: Parameter) -> Sign:
    if (rule.above is not None and rule.above >= 0) or (rule.at_least is not None and rule.at_least > 0):
        return "above zero"
    return "zero or above" if rule.at_least == 0 else "any"


def number_schema(rule: Parameter, most: float | None = None) -> Schema:
    highest = most if rule.at_most is None else rule.at_most
    limits = {
        "exclusiveMinimum": rule.above,
        "minimum": rule.at_least,
        "maximum": highest,
        "exclusiveMaximum": rule.below,
    }
    kind = "integer" if rule.kind == "integer" else "number"
    known = {key: limit for key, limit in limits.items() if limit is not None}
    return {"type": [kind, "string"], "pattern": rf"^\s*{NUMBER.other}$", **known}


def integer_schema(rule: Parameter) -> Schema:
    number = number_schema(rule, LARGEST_COUNT)
    prefixes = "|".join(prefix for prefix, factor in PREFIXES.items() if factor <= number["maximum"])
    return number | {"pattern": rf"^\s*\+?{COUNT.other}(?:{prefixes})\s*$"}


def cores_schema(rule: Parameter) -> Schema:
    return number_schema(rule, LARGEST_NUMBER) | {"pattern": rf"^\s*{CORES.other}m?\s*$"}


def ratio_schema(rule: Parameter) -> Schema:
    text = pattern_schema(quantity_pattern(rule), "a ratio such as 0.3 or 30%")
    return {"anyOf": [number_schema(rule), text]}
