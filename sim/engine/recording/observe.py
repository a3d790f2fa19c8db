"""Observe a run: counts per time window, and running totals at both ends of the measured interval."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from itertools import accumulate, pairwise
from typing import Any

import numpy as np

from sim.core.compiled.addresses import address_in_python, release_addresses
from sim.core.compiled.histogram import BINS, bin_middles
from sim.core.compiled.jit import KERNEL
from sim.engine.clock import Environment
from sim.engine.kernel_loop import loop
from sim.engine.observed.series import Series, SeriesBlock
from sim.engine.recording.components import ComponentRecorder
from sim.engine.recording.flows import delivery_counts
from sim.engine.recording.scopes import ScopeGrouping, gauge_groupings, stat_groupings
from sim.engine.recording.unanswered import count_open_calls_by_window
from sim.kernel.metrics.windows import AREAS, COUNTS, QUANTILES, TIME_SERIES, close_last_window
from sim.kernel.state.codes import ALL

FLOW_KINDS = ("source", "request", "call", "service", "done")
TOTALS = {"in_system": ("in_system",), "queue": ("queue_length", "held_back"), "busy": ("share",)}
"""For each quantity that is integrated over time (requests in the system, queue length, busy cores), the kernel fields
whose sum is its current value."""


@dataclass
class Totals:
    """A snapshot of a run's cumulative counters: requests by statistics row, and time integrals (such as of queue
    length) by instance."""

    time_s: float
    flow: dict[str, np.ndarray]
    areas: dict[str, np.ndarray]


class MetricsObserver:
    """Collects the metrics of a run: the counters of each time window when it ends, and the totals at the end of the
    warm-up and of the run."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self.run = env.tables.model.run
        tables = env.tables
        self.stat_groupings = stat_groupings(tables)
        instances, *others = gauge_groupings(tables)
        self.place_groupings = [instances, *((grouping, cores) for grouping, cores in others if grouping.names)]
        self._flows = [
            grouping
            for grouping in self.stat_groupings
            if grouping.kind == "source" or (grouping.kind in FLOW_KINDS and grouping.names)
        ]
        self.roots = self._root_edge_histogram_rows()
        self._record, self._arrays = self._allocate_time_series()
        tables.state["time_series"] = address_in_python(self._record)
        self.components: ComponentRecorder | None = None
        self.at_warmup = self.at_end = self.read_totals()
        self.deliveries_at_end: dict[str, dict[str, int]] = {}

    def record_components(self) -> None:
        """Also record the series of `Run._more_windows`. Call this before the run starts."""
        self.components = ComponentRecorder(self.env.tables, self.stat_groupings, int(self._record["windows"]))
        self._record["components"] = self.components.address

    @property
    def window_lengths_s(self) -> np.ndarray:
        return np.diff(self._arrays["ends_s"][: int(self._record["window"]) + 1])

    def _allocate_time_series(self) -> tuple[Any, dict[str, np.ndarray]]:
        """Return the kernel's time-series record, and the arrays that it points to."""
        record = np.zeros(1, TIME_SERIES)[0]
        places = [grouping for grouping, _ in self.place_groupings]
        record["stats"], record["places"] = len(self._flows[0].group), len(places[0].group)
        record["flows"], record["gauged"] = (
            sum(len(grouping.names) for grouping in kind) for kind in (self._flows, places)
        )
        record["roots"], record["sources"] = len(self.roots), len(self.stat_groupings[0].names)
        windows, sources = int(np.ceil(self.run.duration_s / self.run.window_s - 1e-9)), int(record["sources"])
        record["windows"], record["window_s"] = windows, self.run.window_s
        arrays = {
            "ends_s": np.zeros(windows + 1),
            "flow_of": _scopes_of_rows(self._flows),
            "counts": np.zeros((windows, int(record["flows"]), len(COUNTS)), np.int64),
            "latency_s": np.zeros((windows, int(record["flows"]))),
            "latency_seen_s": np.zeros(int(record["stats"])),
            "gauged_of": _scopes_of_rows(places),
            "areas": np.zeros((windows, int(record["gauged"]), len(AREAS))),
            "areas_seen": np.zeros((int(record["places"]), len(AREAS))),
            "root": self.roots.copy(),
            "bins": np.zeros((2, BINS), np.uint32),
            "bins_seen": np.zeros((sources, BINS), np.uint32),
            "quantiles": np.zeros((windows, sources + 1, len(QUANTILES)), np.int64),
        }
        flat = {name: array.reshape(-1) for name, array in arrays.items()}
        for name, array in flat.items():
            record[name] = address_in_python(array)
        return record, arrays | {f"flat {name}": array for name, array in flat.items()}

    def _root_edge_histogram_rows(self) -> np.ndarray:
        """Return, for each call edge that starts at a traffic class, that class and the rows of its two latency
        histograms (measured requests, others); shape (edges, 3)."""
        served, tables = len(self.env.tables.endpoint_rows), self.env.tables
        roots = np.array([row for row, edge in enumerate(tables.edges) if edge.is_root], np.int64)
        sources = self.stat_groupings[0].group[served + roots]
        return np.column_stack([sources, served + roots, tables.state["edge"]["other_bins"][roots]]).astype(np.int64)

    def read_totals(self) -> Totals:
        self.env.apply_control_action(loop.FLUSH, 0)
        state = self.env.tables.state
        stats = state["stat"][: int(self._record["stats"])]
        flow = {name: stats[name][..., ALL].copy() for name in ("good", "outcome")}
        instances = state["instance"][: int(state["instances"])]
        since_s = self.env.now - instances["settled"]
        areas = {
            area: instances[f"{area}_area"] + sum(instances[level] for level in levels) * since_s
            for area, levels in TOTALS.items()
        }
        schedulers = state["scheduler"][: len(instances)]
        areas["throttled"] = schedulers["throttled_area"] - schedulers["throttled"] * (
            schedulers["free_at"] - self.env.now
        )
        queues = state["queue"][: int(state["queue_count"])]
        areas["held_excess"] = np.bincount(queues["place"], queues["held_excess_area"], len(instances))
        return Totals(self.env.scenario_time_s, flow, areas)

    def end_warmup(self) -> None:
        self.at_warmup = self.read_totals()

    def take_over_windows(self) -> list[float]:
        """Stop the kernel from closing windows, and return the times at which the caller must call `close_window`."""
        self._record["window_s"] = np.inf
        return [number * self.run.window_s for number in range(1, int(self._record["windows"]))]

    def close_window(self) -> None:
        """End the current window of the time series now."""
        KERNEL.callable(close_last_window)(self.env.tables.entry)
        if self.env.skipped_s:
            self._arrays["ends_s"][int(self._record["window"])] = round(self.env.scenario_time_s, 6)

    def finish(self) -> None:
        """Close the last window at the current time, including the events at that time."""
        tables = self.env.tables
        if self.env.scenario_time_s > self._arrays["ends_s"][int(self._record["window"])]:
            self.close_window()
        tables.state["time_series"] = 0
        self.at_end = self.read_totals()
        self.deliveries_at_end = {queue: delivery_counts(tables, queue) for queue in tables.queue_row}
        if self.env.scenario_time_s < self.run.warmup_s:
            self.at_warmup = self.at_end

    def series(self) -> Series:
        """Return all time series, after the run has ended."""
        windows, known = int(self._record["window"]), self._arrays
        ends_s = known["ends_s"][: windows + 1]
        blocks = self._request_count_series(self._flows)
        for block, counts in zip(blocks, self._unanswered_calls_by_window(ends_s), strict=True):
            block.columns["unanswered"] = counts
        means = known["areas"][:windows] / np.diff(ends_s)[:, None, None]
        cores = np.concatenate(
            [np.ones(len(cores)) if grouping.kind == "queue" else cores for grouping, cores in self.place_groupings]
        )
        gauges = {"in_system": means[..., 0], "queue": means[..., 1], "utilization": means[..., 2] / cores}
        blocks += _split_into_blocks([grouping for grouping, _ in self.place_groupings], gauges)
        for block in blocks:
            if block.kind == "queue":
                block.columns["oldest_s"] = block.columns.pop("utilization")
        release_addresses(self._record, *known.values())
        return Series(ends_s[:-1], [block for block in blocks if block.names and windows])

    def _unanswered_calls_by_window(self, ends_s: np.ndarray) -> list[np.ndarray]:
        """Return the number of calls that began in each time window and never ended: one array of shape (windows,
        objects) per kind of measured object, such as services."""
        counts = count_open_calls_by_window(self.env.tables, self._flows, ends_s)
        return [counts[:, columns] for columns in _columns_by_kind(self._flows)]

    def series_of_sources(self) -> Series:
        """Return the time series of the traffic classes so far, while the run is in progress."""
        windows = int(self._record["window"])
        return Series(
            self._arrays["ends_s"][:windows].copy(), self._request_count_series(self._flows[:1]) if windows else []
        )

    def _request_count_series(self, groupings: Sequence[ScopeGrouping]) -> list[SeriesBlock]:
        """Return the request-count time series for each kind of measured object in `groupings`. The first kind must be
        the traffic classes."""
        windows, known = int(self._record["window"]), self._arrays
        scopes = sum(len(grouping.names) for grouping in groupings)
        counts = np.diff(known["counts"][:windows, :scopes], axis=0, prepend=0)
        columns = {name: counts[..., number] for number, name in enumerate(COUNTS)}
        with np.errstate(invalid="ignore", divide="ignore"):
            mean_s = np.where(columns["ok"] > 0, known["latency_s"][:windows, :scopes] / columns["ok"], np.nan)
        blocks = _split_into_blocks(groupings, columns | {"latency_mean_s": mean_s})
        latencies_s = _quantile_values_s()
        for number, share in enumerate(QUANTILES):
            name, bins = f"p{share * 100:g}_s", known["quantiles"][:windows, :, number]
            blocks[0].columns[name] = latencies_s[bins[:, :-1]]
            if (sources := len(blocks[0].names)) > 1:
                blocks[0].columns[f"all_{name}"] = np.repeat(latencies_s[bins[:, -1:]], sources, axis=1)
        return blocks


@cache
def _quantile_values_s() -> np.ndarray:
    """Return the latency for each number by which the kernel reports a quantile: a bin, a failure, or no request."""
    return np.concatenate([bin_middles(), [np.inf, np.nan]])


def _scopes_of_rows(groupings: Sequence[ScopeGrouping]) -> np.ndarray:
    """Return the measured objects (scopes) that each statistics row counts towards, at most two: shape (rows, 2), -1
    for none. Scopes are numbered across all `groupings`."""
    scopes = np.full((len(groupings[0].group), 2), -1, np.int64)
    first = 0
    for grouping in groupings:
        rows = np.flatnonzero(grouping.group >= 0)
        scopes[rows, (scopes[rows, 0] >= 0).astype(int)] = first + grouping.group[rows]
        first += len(grouping.names)
    return scopes


def _split_into_blocks(groupings: Sequence[ScopeGrouping], columns: dict[str, np.ndarray]) -> list[SeriesBlock]:
    """Split time series columns of shape (windows, all measured objects) into one block per kind of object, such as
    services or instances."""
    return [
        SeriesBlock(grouping.kind, grouping.names, {name: c[:, own].copy() for name, c in columns.items()})
        for grouping, own in zip(groupings, _columns_by_kind(groupings), strict=True)
    ]


def _columns_by_kind(groupings: Sequence[ScopeGrouping]) -> list[slice]:
    """Return the range of each kind of measured object among those of all `groupings`."""
    return [slice(*ends) for ends in pairwise(accumulate((len(grouping.names) for grouping in groupings), initial=0))]
