"""The sparse table in which a run keeps its flows by period. `flow_periods` reads it."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Literal

import numpy as np

from sim.core.names import Endpoint, FlowName
from sim.kernel.state.codes import OUTCOMES

CLIENT_OUTCOMES = OUTCOMES[: OUTCOMES.index("killed")]
COUNTS = (*CLIENT_OUTCOMES, "unfinished", "good", "ended_ok", "ended_good")
"""The columns of `FlowPeriods.counts`. The last two count by the period in which an item ended, for the throughput."""
UNSENT, DISCONNECTED_TIME, CLIENT_TIME = "unsent", "disconnected_s", "client_s"
"""Entries of `FlowPeriods.work`: the requests that hung users did not send, and the seconds of long-lived
clients. The first flow of a traffic class has the seconds of all its clients."""


@dataclass(frozen=True)
class SeriesKey:
    """The requests of a flow, its jobs, or all work (`done`), for the users of one traffic class in one region."""

    kind: Literal["request", "flow", "done"]
    flow: FlowName | None
    source: str = ""
    region: str = ""

    def __post_init__(self) -> None:
        if self.flow is not None:  # JSON turns the named tuples into lists
            origin, handlers = self.flow
            object.__setattr__(self, "flow", FlowName(origin, tuple(Endpoint(*one) for one in handlers)))


@dataclass(frozen=True)
class FlowPeriods:
    """A *cell* has the items of one series whose requests began in one period. Empty cells are left out."""

    edges_s: np.ndarray
    """The bounds of the periods, from the end of the warm-up to the end of the run; shape (periods + 1,)."""
    keys: list[SeriesKey]
    first_cell: np.ndarray
    """The cells of series i are those from `first_cell[i]` up to `first_cell[i + 1]`."""
    period: np.ndarray
    """The period of each cell."""
    counts: np.ndarray
    """Shape (cells, COUNTS)."""
    latency_total_s: np.ndarray
    first_bin: np.ndarray
    """The entries of cell i in `bins` and `bin_counts` are those from `first_bin[i]` up to `first_bin[i + 1]`."""
    bins: np.ndarray
    bin_counts: np.ndarray
    has_all_latencies: bool
    """False if the kernel had no room for some bins, so that percentiles would be wrong."""
    work_keys: list[SeriesKey]
    """The flows in `work`. Those of jobs are not split by traffic class or region."""
    work: dict[str, np.ndarray]
    """The entries of `Scope.work` that are not all 0, with shape (periods, work_keys)."""

    @cached_property
    def lengths_s(self) -> np.ndarray:
        return np.diff(self.edges_s)

    @cached_property
    def series_of(self) -> dict[FlowName | str | None, list[int]]:
        """The positions in `keys`, by the name of their flow and by that of their traffic class."""
        return _positions_by_subject(self.keys)

    @cached_property
    def work_of(self) -> dict[FlowName | str | None, list[int]]:
        """The positions in `work_keys`, by the name of their flow and by that of their traffic class."""
        return _positions_by_subject(self.work_keys)

    def cells_of(self, series: Sequence[int], periods: np.ndarray) -> np.ndarray:
        """Return the cells of some series in the periods of a boolean mask."""
        cells = _ranges(self.first_cell, np.array(series, np.int64))
        return np.asarray(cells[periods[self.period[cells]]])

    def bins_of(self, cells: np.ndarray) -> np.ndarray:
        """Return the positions of these cells' entries in `bins` and `bin_counts`."""
        return _ranges(self.first_bin, cells)

    def restricted(self, series: Sequence[int], periods: np.ndarray) -> FlowPeriods:
        """Return the table of some series, given in ascending order, with the cells of some periods only."""
        cells = self.cells_of(series, periods)
        entries = self.bins_of(cells)
        return replace(
            self,
            keys=[self.keys[number] for number in series],
            first_cell=np.append(cells.searchsorted(self.first_cell[list(series)]), len(cells)),
            period=self.period[cells],
            counts=self.counts[cells],
            latency_total_s=self.latency_total_s[cells],
            first_bin=np.append(0, np.diff(self.first_bin)[cells].cumsum()),
            bins=self.bins[entries],
            bin_counts=self.bin_counts[entries],
            work={name: values * periods[:, None] for name, values in self.work.items()},
        )


def _positions_by_subject(keys: Sequence[SeriesKey]) -> dict[FlowName | str | None, list[int]]:
    found: dict[FlowName | str | None, list[int]] = {}
    for position, key in enumerate(keys):
        found.setdefault(key.flow, []).append(position)
        found.setdefault(key.source, []).append(position)
    return found


def _ranges(bounds: np.ndarray, numbers: np.ndarray) -> np.ndarray:
    """Concatenate the ranges from `bounds[i]` up to `bounds[i + 1]`, for each i in `numbers`."""
    starts = bounds[numbers]
    lengths = bounds[numbers + 1] - starts
    offsets_in_result = lengths.cumsum() - lengths
    return np.asarray(np.repeat(starts - offsets_in_result, lengths) + np.arange(lengths.sum()))
