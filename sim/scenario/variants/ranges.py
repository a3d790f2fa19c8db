"""Parse the ranges of sweeps: `2..10`, `100/s..1000/s:10`, `{log: 1ms..1s:7}`, `[random, power_of_two]`.

`:10` is the number of points, both ends included. Without it, a short integer range has every integer, and other ranges
have about ten points, round ones if possible. Integer ends give integer points; `1.0..3.0:5` gives fractions. Sliders
(`play:`) have more points, all round.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from itertools import islice
from math import floor, log10, prod
from typing import Any

from yaml import SequenceNode

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.units import MEASURES, PREFIXES
from sim.model.forms import MistakeError
from sim.scenario.variants.patch import OPTION as SET
from sim.scenario.yaml.python_values import plain_value, value_text
from sim.scenario.yaml.syntax import compose_yaml_node

OPTION = "--over"
MAX_UNIT_STEPS = 20
DEFAULT_STEPS = 9
MAX_POINTS = 1000
"""Maximum number of points in all ranges together."""
DIGITS = 4
"""Number of significant digits of a point between the ends."""
MAX_SLIDER_UNIT_STEPS = 60
MIN_SLIDER_STEPS = 20
"""Minimum number of steps of a slider."""
SLIDER_STEPS_PER_DECADE = 12
"""Number of steps per decade of a logarithmic slider."""
EXAMPLES = "write e.g. 2..10, 100/s..1000/s:10, {log: 1ms..1s}, or [random, power_of_two]"
_SPAN = re.compile(r"\s*(\S.*?)\s*\.\.\s*(\S.*?)\s*(?::\s*([0-9]+))?\s*")
_LOG = re.compile(r"\s*\{\s*log\s*:(.*)\}\s*", re.DOTALL)
_QUANTITY = re.compile(r"([+-]?(?:[0-9][0-9_]*(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]{1,3})?)\s*(\S*)")


@dataclass(frozen=True, slots=True)
class KeyRange:
    """The values that a key takes in a sweep or on a slider, in `--set` syntax."""

    key: str
    values: tuple[str, ...]
    numbers: tuple[float, ...] = ()
    """The values as numbers in `unit`; empty if they are not all numeric."""
    unit: str = ""
    logarithmic: bool = False


def attribute_errors_to_ranges(
    error: ScenarioErrors, ranges: Iterable[KeyRange], option: str = OPTION
) -> ScenarioErrors:
    """Return the same errors, naming `option` instead of `--set` for the keys of these ranges."""
    messages = list(error.messages)
    for key in (key_range.key for key_range in ranges):
        messages = [re.sub(rf"^{SET} {re.escape(key)}\b", f"{option} {key}", message) for message in messages]
    return ScenarioErrors(messages)


def read_ranges(over: Iterable[str] | Mapping[str, Any]) -> tuple[KeyRange, ...]:
    """Parse `KEY=RANGE` strings, or a mapping of keys to ranges or lists of values. Raises: DsimError."""
    over = [over] if isinstance(over, str) else over
    given = over.items() if isinstance(over, Mapping) else [_key_and_range(text) for text in over]
    ranges = []
    for key, text in given:
        try:
            if not key or not str(text).strip():
                raise MistakeError(f"must be KEY=RANGE; write e.g. {OPTION} nodes.app.count=2..10")
            ranges.append(read_range(key, text))
        except MistakeError as error:
            raise DsimError(f"{OPTION} {key}: {error.text}") from None
    keys = [key_range.key for key_range in ranges]
    if not keys:
        raise DsimError(f"{OPTION}: name at least one key and its range; write e.g. {OPTION} nodes.app.count=2..10")
    if len(set(keys)) < len(keys):
        raise DsimError(f"{OPTION}: a key has one range; got {', '.join(keys)}")
    points = prod(len(key_range.values) for key_range in ranges)
    if points > MAX_POINTS:
        raise DsimError(f"{OPTION}: got {points:,} points; must be at most {MAX_POINTS:,}; write fewer, e.g. 2..10:5")
    return tuple(ranges)


def _key_and_range(text: str) -> tuple[str, str]:
    key, _, given = text.partition("=")
    return key.strip(), given


def read_range(key: str, given: Any, *, fine: bool = False) -> KeyRange:
    """Parse one range, given as text or as a list of values. Raises: MistakeError.

    With `fine`, a range without a number of points gets the points of a slider.
    """
    if isinstance(given, Iterable) and not isinstance(given, str | Mapping):
        items = plain_value(given, key) if isinstance(given, set | frozenset) else islice(given, MAX_POINTS + 1)
        if len(texts := [value_text(item, key) for item in items]) > MAX_POINTS:
            raise MistakeError(f"got more than {MAX_POINTS:,} values; must be at most {MAX_POINTS:,}")
        return _range_from_list(key, texts)
    text = value_text(given, key).strip()
    if text.startswith("["):
        return _range_from_list(key, _list_items_as_written(text))
    logarithmic = _LOG.fullmatch(text)
    span = _SPAN.fullmatch(logarithmic[1] if logarithmic else text)
    if span is None:
        advice = f"write [{text}]" if "," in text else EXAMPLES
        raise MistakeError(f"got {text}; must be a range or a list; {advice}")
    low, high, unit = _parse_ends(span[1], span[2])
    if low >= high:
        why = "is one point" if low == high else "goes backwards"
        raise MistakeError(f"got {text}, which {why}; must begin below its end; {EXAMPLES}")
    if logarithmic and low <= 0:
        raise MistakeError(f"got {text}; a logarithmic range must begin above 0")
    whole = not unit and "." not in span[1] + span[2] and low == int(low) and high == int(high)
    if fine and not span[3]:
        points = _slider_points(low, high, bool(logarithmic), whole)
    else:
        count = int(span[3]) if span[3] else _default_count(low, high, whole and not logarithmic)
        _check_count(count, low, high, whole)
        points = _range_points(low, high, count, bool(logarithmic), whole)
    numbers = dict.fromkeys(points)
    values = tuple(f"{number:f}{unit}" for number in numbers)
    return KeyRange(key, values, tuple(map(float, numbers)), unit, bool(logarithmic))


def _check_count(count: int, low: Decimal, high: Decimal, whole: bool) -> None:
    if count < 2 or (whole and count > high - low + 1):
        most = (
            f" and at most {high - low + 1:,}, its whole numbers; write {low}.0..{high}.0:{count} for others"
            if whole
            else ""
        )
        raise MistakeError(f"got {count} points; must be at least 2{most}")
    if count > MAX_POINTS:
        raise MistakeError(f"got {count:,} points; must be at most {MAX_POINTS:,}")


def _default_count(low: Decimal, high: Decimal, whole: bool) -> int:
    if whole and high - low <= MAX_UNIT_STEPS:
        return int(high - low) + 1
    round_steps = (steps for steps in range(DEFAULT_STEPS + 1, 4, -1) if low % ((high - low) / steps) == 0)
    return next(round_steps, DEFAULT_STEPS) + 1


def _range_points(
    low: Decimal, high: Decimal, count: int, logarithmic: bool, whole: bool, digits: int = DIGITS
) -> Iterator[Decimal]:
    yield low
    for index in range(1, count - 1):
        share = Decimal(index) / (count - 1)
        point = low * (high / low) ** share if logarithmic else low + (high - low) * share
        if whole:
            yield point.to_integral_value()
        else:
            yield Decimal(f"{point:.{digits}g}").normalize()
    yield high


def _slider_points(low: Decimal, high: Decimal, logarithmic: bool, whole: bool) -> Iterator[Decimal]:
    """Yield both ends and round points between them: multiples of 1, 2 or 5 × 10ⁿ, or two digits on a log scale."""
    if logarithmic:
        count = 1 + max(MIN_SLIDER_STEPS, round(SLIDER_STEPS_PER_DECADE * log10(high / low)))
        yield from _range_points(low, high, count, logarithmic, whole, digits=2)
        return
    power = Decimal(10) ** floor(log10((high - low) / MIN_SLIDER_STEPS))
    step = max(factor * power for factor in (1, 2, 5) if factor * power * MIN_SLIDER_STEPS <= high - low)
    if whole and (step < 1 or high - low <= MAX_SLIDER_UNIT_STEPS):
        step = Decimal(1)
    yield low
    index = floor(low / step) + 1
    while index * step < high:
        yield (index * step).normalize()
        index += 1
    yield high


def _parse_ends(first: str, last: str) -> tuple[Decimal, Decimal, str]:
    """Return both ends of a range in a common unit, and that unit.

    It is the unit of the last end (500ms..2s is 0.5 s to 2 s), or of the first if that avoids a long fraction (1s..1min
    is 1 s to 60 s).
    """
    found = [_QUANTITY.fullmatch(text) for text in (first, last)]
    if found[0] is None or found[1] is None:
        wrong = first if found[0] is None else last
        raise MistakeError(f"got {wrong} as an end; must be a number, with its unit if it has one; {EXAMPLES}")
    (low, its_unit), (high, unit) = (match.groups() for match in (found[0], found[1]))
    if its_unit in PREFIXES and unit in PREFIXES:
        return Decimal(low) * PREFIXES[its_unit], Decimal(high) * PREFIXES[unit], ""
    if its_unit == unit:
        return Decimal(low), Decimal(high), unit
    for units in (measure.units for measure in MEASURES.values()):
        if its_unit in units and unit in units:
            converted = (Decimal(low) * units[its_unit] / units[unit]).normalize()
            if len(converted.as_tuple().digits) > 2 * DIGITS:
                return Decimal(low), Decimal(high) * units[unit] / units[its_unit], its_unit
            return converted, Decimal(high), unit
    raise MistakeError(f"got {first} and {last}, which have different units; write the same unit at both ends")


def amount_in_unit(text: str, unit: str) -> float | None:
    """Convert a quantity to a number in the given unit. Return None if that is not possible."""
    match = _QUANTITY.fullmatch(text.strip())
    if match is None:
        return None
    number, given = Decimal(match[1]), match[2]
    if given == unit:
        return float(number)
    for units in (PREFIXES, *(measure.units for measure in MEASURES.values())):
        if given in units and unit in units:
            return float(number * units[given] / units[unit])
    return None


def _list_items_as_written(text: str) -> list[str]:
    """Return the items of a YAML list as they were written."""
    node = compose_yaml_node(text)
    if not isinstance(node, SequenceNode):
        raise MistakeError(f"got {text}, which cannot be read as a list; {EXAMPLES}")
    return [text[item.start_mark.index : item.end_mark.index].strip() for item in node.value]


def _range_from_list(key: str, items: Iterable[Any]) -> KeyRange:
    values = tuple(map(str, items))
    if len(set(values)) < max(len(values), 2):
        raise MistakeError(f"got [{', '.join(values)}]; must be at least two values, all different")
    return range_of_values(key, values)


def range_of_values(key: str, values: tuple[str, ...]) -> KeyRange:
    """Return the range of these different values, with their numbers if all have the same unit."""
    found = [_QUANTITY.fullmatch(value) for value in values]
    units = {match[2] for match in found if match}
    if all(found) and len(units) == 1:
        return KeyRange(key, values, tuple(float(match[1]) for match in found if match), units.pop())
    return KeyRange(key, values)
