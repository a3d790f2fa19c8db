"""Recognize a table of counts or rates that is given as a trace, which would replay one request for each row."""

import json
import re
from collections.abc import Collection
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.tables.exports import is_json, load_export, with_numeric_times
from sim.core.traffic.clocks import read_timestamps
from sim.core.traffic.rate_tables.columns import numeric_columns, stated_meaning, time_column
from sim.core.traffic.rate_tables.rows import JITTER, FileWarning, are_multiples, usual_period_s

if TYPE_CHECKING:
    import pandas as pd

_LOAD_NAME = re.compile(r"value|requests|hits|rate|load", re.IGNORECASE)
_REGULAR_SHARE = 0.9
_LOG_RESOLUTION_S = 1.0
"""Logs of single requests often have whole seconds, so a period this short is weak evidence of a table."""


def table_warning(
    frame: pd.DataFrame, path: Path, times: str, times_s: np.ndarray, used: Collection[str]
) -> FileWarning | None:
    """Return a warning if a column that is not `used` seems to hold the load. `times` is the column of `times_s`."""
    unused = [name for name in numeric_columns(frame, [times]) if name not in used]
    suspects = [name for name in unused if stated_meaning(frame, name)]
    gaps_s = np.diff(np.unique(times_s))
    if unused and len(gaps_s) > 1:
        period_s = usual_period_s(gaps_s)
        if are_multiples(gaps_s, period_s).mean() >= _REGULAR_SHARE:
            suspects += filter(_LOAD_NAME.fullmatch, unused)
            periods = np.ptp(times_s) / period_s + 1
            has_one_row_each = len(times_s) == len(gaps_s) + 1 >= _REGULAR_SHARE * periods
            is_coarse = period_s > _LOG_RESOLUTION_S + JITTER
            if not used and (is_coarse or (has_one_row_each and period_s > _LOG_RESOLUTION_S - JITTER)):
                suspects += unused
    if not suspects:
        return None
    column, meaning = suspects[0], stated_meaning(frame, suspects[0])
    name = column if column.isidentifier() else json.dumps(column)
    return FileWarning(
        f"{path.name} looks like a table of counts or rates, but a trace sends one request for each row, and ignores "
        f"the load in the column {name}",
        f"Write rate_table: {{file: …, {meaning or 'counts'}: {name}}} instead"
        + ("" if meaning else f", or rates: {name} for requests per second"),
    )


def table_warning_for_file(path: Path) -> FileWarning | None:
    """Return the same warning for a file whose column of times is not known. An unreadable file has none."""
    try:
        frame = load_export(path)
        times = time_column(frame, path, None)
        frame = with_numeric_times(frame, times) if is_json(path) else frame
        return table_warning(frame, path, times, read_timestamps(frame, path, times, None, True), ())
    except DsimError:
        return None
