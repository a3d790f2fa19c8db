"""Identify the columns of a plain CSV file by their names."""

import re
from collections.abc import Iterable, Mapping

import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.table import MISSING, CsvTable

_TIME_UNITS = {
    1.0: "s|secs?|seconds?",
    1e-3: "ms|msecs?|millis|milliseconds?",
    1e-6: "us|usecs?|micros|microseconds?",
    1e-9: "ns|nanos|nanoseconds?",
    60.0: "minutes?|mins",
    3600.0: "h|hrs?|hours?",
}


def split_unit(key: str) -> tuple[str, float | None]:
    """Return a column's normalized name without its time unit, and that unit in seconds."""
    for unit_s, spellings in _TIME_UNITS.items():
        if match := re.fullmatch(rf"(?:(.*?)(?:_in)?_|(.*\d)|)(?:{spellings})", key):
            return match[1] or match[2] or "", unit_s
    return key, None


def matching_columns(keys: Iterable[str], pattern: str, *, has_unit: bool = False) -> list[str]:
    """Return the normalized column names that match the pattern; with `has_unit`, a time unit may follow the name."""
    return [key for key in keys if key and re.fullmatch(pattern, split_unit(key)[0] if has_unit else key)]


def find_unique_column(table: CsvTable, pattern: str, meaning: str, *, has_unit: bool = False) -> str | None:
    """Return the column with this meaning, or None. Raises: DsimError if there are several."""
    keys = matching_columns(table.names, pattern, has_unit=has_unit)
    if len(keys) > 1:
        first, second = (table.names[key] for key in keys[:2])
        raise DsimError(f"columns {first} and {second}: both may be {meaning}; remove or rename one of them")
    return keys[0] if keys else None


def durations_s(table: CsvTable, key: str, *, is_required: bool = False) -> np.ndarray:
    """Return a column of durations, whose unit is in its name or in its cells. Raises: DsimError if in neither."""
    unit_s = split_unit(key)[1]
    cells = table.column_text(key)
    filled = [cell for cell in cells if cell.lower() not in MISSING and cell.strip("0.,")] if unit_s is None else []
    if filled and not any(re.search(r"[a-zµμ]$|:", cell) for cell in filled):
        name = table.names[key]
        raise DsimError(f"column {name}: has no unit; rename it to {name}_ms or {name}_s, or write cells as 12ms")
    return table.parse_numeric_cells(key, cells, unit_s, is_required=is_required)


def unread_columns_note(table: CsvTable, used: Iterable[str | None], source: str) -> tuple[str, ...]:
    """Return a note that names the columns which were not read, if there are any."""
    names: Mapping[str, str] = table.names
    unread = [re.sub(r"\S*(://|[?@])\S*", "…", names[key])[:30] for key in names if key not in set(used)]
    more = f" and {len(unread) - 8} more" if len(unread) > 8 else ""
    return (f"Columns of {source} that were not read: {', '.join(unread[:8])}{more}.",) if unread else ()
