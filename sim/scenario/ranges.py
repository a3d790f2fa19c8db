"""Ranges of a scenario's keys, for sweeps: `2..10`, `100/s..1000/s:10`, `{log: 1ms..1s:7}`, `[random, power_of_two]`.

`:10` is the number of points, both ends included. Without it, whole numbers go one by one if they are few; others take
about ten points, round ones where that works out. Whole ends give whole points; `1.0..3.0:5` gives others. Sliders have
more points (`play:`), and round ones.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from math import floor, log10, prod
from typing import Any

from yaml import SequenceNode

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.units import MEASURES, PREFIXES
from sim.model.forms import MistakeError
from sim.scenario.patch import OPTION as SET
from sim.scenario.syntax import node_of

OPTION = "--over"
MOST_ONE_BY_ONE = 20
USUAL_STEPS = 9
MOST_POINTS = 1000
"""In all ranges together."""
DIGITS = 4
"""Significant ones of a point between the ends."""
MOST_FINE_ONE_BY_ONE = 60
FINE_STEPS = 20
"""Of a slider, at least."""
FINE_IN_A_DECADE = 12
"""Steps of a slider that is logarithmic."""
EXAMPLES = "write e.g. 2..10, 100/s..1000/s:10, {log: 1ms..1s}, or [random, power_of_two]"
_SPAN = re.compile(r"\s*(\S.*?)\s*\.\.\s*(\S.*?)\s*(?::\s*([0-9]+))?\s*")
_LOG = re.compile(r"\s*\{\s*log\s*:(.*)\}\s*", re.DOTALL)
_QUANTITY = re.compile(r"([+-]?(?:[0-9][0-9_]*(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]{1,3})?)\s*(\S*)")


@dataclass(frozen=True, slots=True)
class Range:
    """The values that a key takes, as `--set` takes them."""

    key: str
    values: tuple[str, ...]
    numbers: tuple[float, ...] = ()
    """The values in `unit`; none where they are not all numbers."""
    unit: str = ""
    logarithmic: bool = False


def about_ranges(error: ScenarioErrors, ranges: Iterable[Range]) -> ScenarioErrors:
    """The same mistakes, where values of these ranges were set: told with the option that the user gave."""
    messages = list(error.messages)
    for key in (of.key for of in ranges):
        messages = [re.sub(rf"^{SET} {re.escape(key)}\b", f"{OPTION} {key}", message) for message in messages]
    return ScenarioErrors(messages)


def read_ranges(over: Iterable[str] | Mapping[str, Any]) -> tuple[Range, ...]:
    """From `KEY=RANGE` texts, or from a mapping of keys to ranges or lists of values. Raises: DsimError."""
    given = over.items() if isinstance(over, Mapping) else [_key_and_range(text) for text in over]
    ranges = []
    for key, text in given:
        try:
            if not key or not str(text).strip():
                raise MistakeError(f"must be KEY=RANGE; write e.g. {OPTION} nodes.app.count=2..10")
            ranges.append(read_range(key, text))
        except MistakeError as error:
            raise DsimError(f"{OPTION} {key}: {error.text}") from None
    keys = [of.key for of in ranges]
    if not keys:
        raise DsimError(f"{OPTION}: name at least one key and its range; write e.g. {OPTION} nodes.app.count=2..10")
    if len(set(keys)) < len(keys):
        raise DsimError(f"{OPTION}: a key has one range; got {', '.join(keys)}")
    points = prod(len(of.values) for of in ranges)
    if points > MOST_POINTS:
        raise DsimError(f"{OPTION}: got {points:,} points; must be at most {MOST_POINTS:,}; write fewer, e.g. 2..10:5")
    return tuple(ranges)


def _key_and_range(text: str) -> tuple[str, str]:
    key, _, given = text.partition("=")
    return key.strip(), given


def read_range(key: str, given: Any, *, fine: bool = False) -> Range:
    """One range, as text or as a list of values. `fine`: with the points of a slider, where their number is not given.

    Raises: MistakeError.
    """
    if isinstance(given, list | tuple):
        return _listed(key, given)
    text = str(given).strip()
    if text.startswith("["):
        return _listed(key, _items(text))
    logarithmic = _LOG.fullmatch(text)
    span = _SPAN.fullmatch(logarithmic[1] if logarithmic else text)
    if span is None:
        way = f"write [{text}]" if "," in text else EXAMPLES
        raise MistakeError(f"got {text}; must be a range or a list; {way}")
    low, high, unit = _ends(span[1], span[2])
    if low >= high:
        why = "is one point" if low == high else "goes backwards"
        raise MistakeError(f"got {text}, which {why}; must begin below its end; {EXAMPLES}")
    if logarithmic and low <= 0:
        raise MistakeError(f"got {text}; a logarithmic range must begin above 0")
    whole = not unit and "." not in span[1] + span[2] and low == int(low) and high == int(high)
    if fine and not span[3]:
        points = _fine_points(low, high, bool(logarithmic), whole)
    else:
        count = int(span[3]) if span[3] else _usual_count(low, high, whole and not logarithmic)
        _check_count(count, low, high, whole)
        points = _points(low, high, count, bool(logarithmic), whole)
    numbers = dict.fromkeys(points)
    values = tuple(f"{number:f}{unit}" for number in numbers)
    return Range(key, values, tuple(map(float, numbers)), unit, bool(logarithmic))


def _check_count(count: int, low: Decimal, high: Decimal, whole: bool) -> None:
    if count < 2 or (whole and count > high - low + 1):
        most = (
            f" and at most {high - low + 1:,}, its whole numbers; write {low}.0..{high}.0:{count} for others"
            if whole
            else ""
        )
        raise MistakeError(f"got {count} points; must be at least 2{most}")
    if count > MOST_POINTS:
        raise MistakeError(f"got {count:,} points; must be at most {MOST_POINTS:,}")


def _usual_count(low: Decimal, high: Decimal, whole: bool) -> int:
    if whole and high - low <= MOST_ONE_BY_ONE:
        return int(high - low) + 1
    round_steps = (steps for steps in range(USUAL_STEPS + 1, 4, -1) if low % ((high - low) / steps) == 0)
    return next(round_steps, USUAL_STEPS) + 1


def _points(
    low: Decimal, high: Decimal, count: int, logarithmic: bool, whole: bool, digits: int = DIGITS
) -> Iterator[Decimal]:
    yield low
    for place in range(1, count - 1):
        share = Decimal(place) / (count - 1)
        point = low * (high / low) ** share if logarithmic else low + (high - low) * share
        if whole:
            yield point.to_integral_value()
        else:
            yield Decimal(f"{point:.{digits}g}").normalize()
    yield high


def _fine_points(low: Decimal, high: Decimal, logarithmic: bool, whole: bool) -> Iterator[Decimal]:
    """Both ends, and between them the multiples of 1, 2 or 5 times a power of ten; or two digits of a logarithm."""
    if logarithmic:
        count = 1 + max(FINE_STEPS, round(FINE_IN_A_DECADE * log10(high / low)))
        yield from _points(low, high, count, logarithmic, whole, digits=2)
        return
    power = Decimal(10) ** floor(log10((high - low) / FINE_STEPS))
    step = max(factor * power for factor in (1, 2, 5) if factor * power * FINE_STEPS <= high - low)
    if whole and (step < 1 or high - low <= MOST_FINE_ONE_BY_ONE):
        step = Decimal(1)
    yield low
    place = floor(low / step) + 1
    while place * step < high:
        yield (place * step).normalize()
        place += 1
    yield high


def _ends(first: str, last: str) -> tuple[Decimal, Decimal, str]:
    """Both in the unit of the last one (500ms..2s goes from 0.5 s to 2 s), or of the first if that is no round
    number (1s..1min goes from 1 s to 60 s)."""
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


def amount(text: str, unit: str) -> float | None:
    """The number that a quantity is in a unit; None for anything else."""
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


def _items(text: str) -> list[str]:
    """The items of a YAML list as they were written."""
    node = node_of(text)
    if not isinstance(node, SequenceNode):
        raise MistakeError(f"got {text}, which cannot be read as a list; {EXAMPLES}")
    return [text[item.start_mark.index : item.end_mark.index].strip() for item in node.value]


def _listed(key: str, items: Iterable[Any]) -> Range:
    values = tuple(map(str, items))
    if len(set(values)) < max(len(values), 2):
        raise MistakeError(f"got [{', '.join(values)}]; must be at least two values, all different")
    found = [_QUANTITY.fullmatch(value) for value in values]
    units = {match[2] for match in found if match}
    if all(found) and len(units) == 1:
        return Range(key, values, tuple(float(match[1]) for match in found if match), units.pop())
    return Range(key, values)
