"""Read the argument `over` of a sweep: ranges, whose grid is run, or a list or a DataFrame of points."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import islice, product
from math import isnan
from typing import TYPE_CHECKING, NamedTuple, cast

from sim.core.errors import DsimError
from sim.scenario.variants.ranges import MAX_POINTS, OPTION, KeyRange, range_of_values, read_ranges
from sim.scenario.yaml.python_values import value_text

if TYPE_CHECKING:
    import pandas as pd

type Over = Mapping[str, object] | Iterable[str] | Iterable[Mapping[str, object]] | pd.DataFrame
ARGUMENT = "over"
EXAMPLE = 'write e.g. {"nodes.app.count": "2..10"}, or [{"nodes.app.count": 2, "run.load": "50%"}, …]'


class SweepPlan(NamedTuple):
    ranges: tuple[KeyRange, ...]
    """The values that each key takes."""
    points: Sequence[tuple[str, ...]]
    """The values of each point, in the order of `ranges`."""
    option: str
    """What error messages call the argument."""


def read_plan(over: Over) -> SweepPlan:
    """Raises: DsimError."""
    if isinstance(over, str | Mapping):
        return _grid(read_ranges(over))
    if hasattr(over, "columns") and hasattr(over, "to_dict"):  # pandas is slow to import
        if len(set(over.columns)) < len(over.columns):
            raise DsimError(f"{ARGUMENT}: got two columns with the same name; each key must have one")
        over = cast("list[dict[str, object]]", over.to_dict("records"))
    items: list[object] = list(islice(over, MAX_POINTS + 1)) if isinstance(over, Iterable) else []
    if items and len(texts := [item for item in items if isinstance(item, str)]) == len(items):
        return _grid(read_ranges(texts))
    points = [item for item in items if isinstance(item, Mapping) and item]
    if not items or len(points) < len(items):
        allowed = "must be ranges by key, or a list or a DataFrame with at least one point"
        raise DsimError(f"{ARGUMENT}: got {items or over!r:.60}; {allowed}; {EXAMPLE}")
    return _listed(points)


def _grid(ranges: tuple[KeyRange, ...]) -> SweepPlan:
    return SweepPlan(ranges, list(product(*(span.values for span in ranges))), OPTION)


def _listed(given: Sequence[Mapping[str, object]]) -> SweepPlan:
    if len(given) > MAX_POINTS:
        raise DsimError(f"{ARGUMENT}: got more than {MAX_POINTS:,} points; must be at most {MAX_POINTS:,}")
    keys = list(dict.fromkeys(key for point in given for key in point))
    if wrong := [key for key in keys if not (isinstance(key, str) and key)]:
        raise DsimError(f"{ARGUMENT}: got the key {wrong[0]!r}; must be a key of the scenario; {EXAMPLE}")
    numbers: dict[tuple[str, ...], int] = {}
    for number, point in enumerate(given):
        if lacking := [key for key in keys if key not in point or _is_missing(point[key])]:
            raise DsimError(f"{ARGUMENT}[{number}]: has no value for {lacking[0]}; all points must have the same keys")
        values = tuple(value_text(point[key], key) for key in keys)
        if numbers.setdefault(values, number) != number:
            raise DsimError(f"{ARGUMENT}[{number}]: repeats {ARGUMENT}[{numbers[values]}]; all points must differ")
    columns = (tuple(dict.fromkeys(column)) for column in zip(*numbers, strict=True))
    return SweepPlan(tuple(map(range_of_values, keys, columns, strict=True)), list(numbers), f"{ARGUMENT}:")


def _is_missing(value: object) -> bool:
    """Return whether a value is an empty cell of a DataFrame."""
    return isinstance(value, float) and isnan(value)
