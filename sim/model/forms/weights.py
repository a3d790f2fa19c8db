"""Weights of alternatives and priorities: either percentages that add up to 100%, or any positive numbers."""

import math
from collections.abc import Mapping, Sequence
from typing import Annotated, Any, NamedTuple

from sim.core.distributions import Parameter
from sim.core.errors import DsimError
from sim.core.units import NUMBER, format_share, parse_share
from sim.model.forms.base import MistakeError, inside, show
from sim.model.forms.fields import PROBABILITY, custom_parser_metadata
from sim.model.forms.parameters import value_schema
from sim.model.forms.schemas import WEIGHT, Schema, any_of

SUM_TOLERANCE = 1e-6
MAX_PRIORITY = 1000
"""Largest absolute value of a priority."""


class Weight(NamedTuple):
    value: float
    is_percentage: bool


def read_weight(value: Any) -> Weight:
    number, is_percentage = value, isinstance(value, str) and not value.strip()[-1:].isdigit()
    if isinstance(value, str):
        try:
            number = parse_share(value) if is_percentage else NUMBER.parse(value)
        except DsimError as error:
            raise MistakeError(str(error)) from None
    if isinstance(number, bool) or not isinstance(number, int | float) or not 0 < number < 1e12:
        raise MistakeError(f"got {show(value)}; must be a percentage or a number above 0")
    return Weight(float(number), is_percentage)


def shares(weights: Sequence[Weight]) -> tuple[float, ...]:
    """Normalize weights to sum to 1. Raise MistakeError if percentages do not add up to 100%."""
    total = math.fsum(weight.value for weight in weights)
    percentages = sum(weight.is_percentage for weight in weights)
    if 0 < percentages < len(weights):
        raise MistakeError("got a mix of percentages and plain numbers; must be all of one kind")
    if percentages and abs(total - 1) > SUM_TOLERANCE:
        text = format_share(total, 6)
        hint = f"give the remaining {format_share(1 - total, 4)} to one of them" if total < 1 else "lower some of them"
        raise MistakeError(f"got weights that add up to {text}; must add up to 100%; {hint}")
    return tuple(weight.value / total for weight in weights)


def shares_schema(name: Schema) -> Schema:
    """Return the schema of a single name, or of several names with percentages or weights."""
    several = {"type": "object", "propertyNames": {"pattern": name["pattern"]}, "minProperties": 1}
    return any_of(name, *(several | {"additionalProperties": weight} for weight in (value_schema(PROBABILITY), WEIGHT)))


def _read_priority(value: Any) -> int:
    value = int(value) if isinstance(value, str) and value.removeprefix("-").isdecimal() else value
    if isinstance(value, bool) or not isinstance(value, int) or abs(value) > MAX_PRIORITY:
        allowed = f"an integer from -{MAX_PRIORITY} to {MAX_PRIORITY}, higher for what is more important"
        raise MistakeError(f"got {show(value)}; must be {allowed}")
    return value


def _read_priorities(value: Any) -> tuple[tuple[int, float], ...]:
    """Read one priority, or a mapping of priorities to weights, as (priority, share) pairs."""
    if not isinstance(value, Mapping):
        return ((_read_priority(value), 1.0),)
    if not value:
        raise MistakeError("got an empty mapping; must be priorities with their shares, such as {0: 90%, 2: 10%}")
    priorities, weights = [], []
    for key, weight in value.items():
        with inside(key):
            priorities.append(_read_priority(key))
            weights.append(read_weight(weight))
    return tuple(zip(priorities, shares(weights), strict=True))


WEIGHT_SCHEMA = value_schema(Parameter("ratio", above=0.0))
WeightField = Annotated[Weight, *custom_parser_metadata(read_weight, WEIGHT_SCHEMA)]
_PRIORITIES = any_of(
    {"type": "integer", "minimum": -MAX_PRIORITY, "maximum": MAX_PRIORITY},
    {
        "type": "object",
        "propertyNames": {"pattern": r"^-?[0-9]+$"},
        "additionalProperties": WEIGHT_SCHEMA,
        "minProperties": 1,
    },
)
Priorities = Annotated[tuple[tuple[int, float], ...], *custom_parser_metadata(_read_priorities, _PRIORITIES)]
