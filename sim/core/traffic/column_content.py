"""Classify a column by its cells, to choose among the columns that may hold times."""

import re
from collections import Counter
from collections.abc import Iterable
from enum import Enum, auto
from itertools import islice

import numpy as np

from sim.core.tables.cells import CellError, read_cells
from sim.core.traffic.dates import CLOCK_TIME, HAS_UNIT, IS_DATE, has_valid_date, unix_unit_s

_SAMPLE_CELLS = 50


class Content(Enum):
    DATES = auto()
    UNIX_TIMES = auto()
    DURATIONS = auto()
    """Numbers with a unit of time, and times of day."""
    NUMBERS = auto()
    FLAGS = auto()
    """Only the numbers 0 and 1."""
    EMPTY = auto()
    TEXT = auto()


def column_content(cells: Iterable[str]) -> Content:
    """Return what most of the first cells are, apart from empty ones. The reader then reports those that differ."""
    sample = list(islice(filter(None, map(str.strip, cells)), _SAMPLE_CELLS))
    if not sample:
        return Content.EMPTY
    if set(sample) <= {"0", "1", "0.0", "1.0"}:
        return Content.FLAGS
    counts = Counter(map(_cell_content, sample))
    content = max(Content, key=counts.__getitem__)
    return Content.TEXT if content is Content.DATES and not has_valid_date(sample) else content


def _cell_content(text: str) -> Content:
    if re.match(CLOCK_TIME, text):
        return Content.DURATIONS
    if re.match(IS_DATE, text):
        return Content.DATES
    try:
        # The decimal separator does not matter here, and one cell may not show it.
        [value] = read_cells([text.replace(",", ".")], "duration", 1.0, "")
    except CellError:
        return Content.TEXT
    if re.search(HAS_UNIT, text):
        return Content.DURATIONS
    return Content.UNIX_TIMES if unix_unit_s(np.array([value])) else Content.NUMBERS
