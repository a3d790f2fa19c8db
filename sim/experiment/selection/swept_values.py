"""The values of a swept key, which are text such as `500ms`, as numbers for tables and plots."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.scenario.variants.ranges import KeyRange, amount_in_unit

if TYPE_CHECKING:
    import pandas as pd

SUFFIXES = {
    "": "value",
    "s": "s",
    "/s": "per_s",
    "%": "share",
    "B": "bytes",
    "B/s": "bytes_per_s",
    "bps": "bps",
    "ppm": "ppm",
}
"""The end of a numeric column's name, by base unit."""
_FORMATTED_SHARE = re.compile(r"(\d+\.\d{6})%")
SHARE_DIGITS = (4, 12)
"""The significant digits of such a share: few, unless two values would then look the same."""


def _quantities(values: Sequence[str]) -> Sequence[str]:
    """Return the arguments if all values have the same form, such as `poisson(50/s)`; otherwise the values."""
    calls = [call for value in values if (call := re.fullmatch(r"(\w+)\(([^(),]+)\)", value))]
    is_one_form = len(calls) == len(values) and len({call[1] for call in calls}) == 1
    return [call[2] for call in calls] if is_one_form else values


def _amounts(values: Sequence[str]) -> tuple[str, dict[str, float]]:
    """Return the base unit that fits most values, and the amounts of those values in ascending order."""
    quantities = dict(zip(values, _quantities(values), strict=True))
    by_unit = {
        unit: {value: amount for value in values if (amount := amount_in_unit(quantities[value], unit)) is not None}
        for unit in SUFFIXES
    }
    unit = max(by_unit, key=lambda unit: len(by_unit[unit]))
    amounts = by_unit[unit]
    if by_unit["%"]:  # a share may also be written as a plain number
        unit, amounts = "%", by_unit[""] | {value: amount / 100 for value, amount in by_unit["%"].items()}
    return unit, dict(sorted(amounts.items(), key=lambda item: item[1]))


def in_numeric_order(span: KeyRange) -> KeyRange:
    """Return a range with ascending values if all are quantities, even in different units; otherwise as it is."""
    unit, amounts = _amounts(span.values)
    if len(amounts) < len(span.values):
        return span
    if span.numbers:
        return replace(span, values=tuple(amounts), numbers=tuple(sorted(span.numbers)))
    return replace(span, values=tuple(amounts), numbers=tuple(amounts.values()), unit=unit.strip("%"))


def shown_values(span: KeyRange) -> dict[str, str]:
    """Return how each value is shown: `20%` for the `20.000000%` that Python's format `%` writes."""
    for digits in SHARE_DIGITS:
        shown = {value: _shown_share(value, digits) for value in span.values}
        if len(set(shown.values())) == len(shown):
            return shown
    return {value: value for value in span.values}


def _shown_share(value: str, digits: int) -> str:
    return _FORMATTED_SHARE.sub(lambda share: f"{float(f'{float(share[1]):.{digits}g}'):.12g}%", value)


def with_numeric_keys(table: pd.DataFrame, keys: Iterable[str]) -> pd.DataFrame:
    """Append a column with the amounts of each numeric key; nan for words such as `none`.

    The key's own column stays text. A categorical would keep its order through `map`, and give a wrong minimum.
    """
    for key in keys:
        values = list(dict.fromkeys(table[key]))
        unit, amounts = _amounts(values)
        if amounts:
            table[f"{key}_{SUFFIXES[unit]}"] = table[key].map(amounts).astype(float)
    return table
