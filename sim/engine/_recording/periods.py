"""Set up the kernel's measurements of flows by period, and collect them when a run has ended."""

from __future__ import annotations

import math
from collections.abc import Iterable

import numpy as np

from sim.core.names import _FlowName
from sim.engine._recording.flows import waiting_items
from sim.engine._recording.unanswered import open_calls
from sim.engine._tables.lowered import CallEdge, KernelTables
from sim.engine.observed._period_table import CLIENT_OUTCOMES, FlowPeriods, SeriesKey
from sim.kernel.state._flow_tables import FLOW_COUNTERS
from sim.kernel.state._period_tables import BLOCK_BINS, OCTAVES
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.tables import CAPACITY, annex

CELLS_AT_ONCE = 256
"""Histograms are collected in parts of this size, which bounds the temporary arrays."""
SLACK_S = 1e-9
BINS_BY_OCTAVE = np.arange(OCTAVES * BLOCK_BINS, dtype=np.uint16).reshape(OCTAVES, BLOCK_BINS)


class PeriodRecorder:
    """A period is one time window, or several if the kernel's tables could not hold all series otherwise."""

    def __init__(self, tables: KernelTables) -> None:
        self._tables = tables
        self._flow_edges = [row for row, edge in enumerate(tables.edges) if edge.is_root or edge.flow]
        self._keys: list[SeriesKey] = []
        self._number_series()
        self._annex["flow_edge"][: len(self._flow_edges)] = self._flow_edges
        self._annex["flow"]["position"][self._flow_edges] = range(len(self._flow_edges))

        plan = tables.model.run
        rows_per_period = max(len(self._keys), len(self._flow_edges), 1)
        most_periods = min(CAPACITY["period_cell"] // rows_per_period, CAPACITY["period_start"]) - 2  # for the drain
        if most_periods > 0:
            self._header["series"], self._header["flows"] = len(self._keys), len(self._flow_edges)
            self._header["windows"] = math.ceil(plan.duration_s / plan.window_s / most_periods)
            self._header["weight"] = 1

    # These views are not stored, because they would keep the kernel's memory alive after the run has released it.
    @property
    def _header(self) -> np.ndarray:
        header: np.ndarray = self._tables.state["periods"]
        return header

    @property
    def _annex(self) -> np.ndarray:
        tables: np.ndarray = annex(self._tables.state)
        return tables

    def _number_series(self) -> None:
        """Number the series so that the kernel finds one by adding an offset of its edge and one of its users."""
        tables = self._tables
        group_users = users_of_groups(tables)
        all_users = sorted({("", ""), *group_users})  # the first stands for the work that no request has caused
        offsets = {users: offset for offset, users in enumerate(all_users)}
        self._annex["source_series"][1 : 1 + len(group_users)] = [offsets[users] for users in group_users]
        users_by_class: dict[str, list[tuple[str, str]]] = {}
        for users in all_users:
            users_by_class.setdefault(users[0], []).append(users)

        first_series: dict[SeriesKey, int] = {}
        for stat, edge in enumerate(tables.edges, len(tables.endpoint_rows)):
            if not (edge.is_root or edge.counts in ("done", "delivery", "flow")):
                continue
            key = series_key(edge, region="")
            own_users = users_by_class[key.source] if key.source else all_users
            if key not in first_series:
                first_series[key] = len(self._keys)
                if len(self._keys) <= CAPACITY["period_cell"]:  # beyond that, nothing is recorded
                    self._keys += [SeriesKey(key.kind, key.flow, *users) for users in own_users]
            self._annex["stat_series"][stat] = first_series[key] - offsets[own_users[0]]

    def count_open_work(self, waiting_rows: Iterable[tuple[np.ndarray, np.ndarray]]) -> None:
        """Count the requests that never ended, and the jobs that still wait. A sampled run must still have the
        kernel's times. `waiting_rows` are those of outboxes, in the form of `waiting_items`."""
        if not self._header["series"]:
            return
        state, own = self._tables.state, self._annex
        calls = state["call"][open_calls(self._tables)]
        edges = state["edge"][calls["edge"]]
        is_request = (edges["other_bins"] != NONE) & (calls["measured"] == 1)
        series = own["stat_series"][edges["stat"]] + own["source_series"][calls["source"] + 1]
        cells = self._periods_at(calls["started"]) * len(self._keys) + series
        np.add.at(own["period_cell"]["unfinished"], cells[is_request], 1)

        is_job_edge = np.zeros(len(self._tables.edges) + 1, bool)  # the last entry stands for NONE
        is_job_edge[[row for row in self._flow_edges if self._tables.edges[row].flow]] = True
        for flows, since_s in (*waiting_items(self._tables), *waiting_rows):
            is_job = is_job_edge[flows]
            rows = self._periods_at(since_s) * len(self._flow_edges) + own["flow"]["position"][flows]
            np.maximum.at(own["period_wait"]["longest"], rows[is_job], state["now"] - since_s[is_job])

    def _periods_at(self, times_s: np.ndarray) -> np.ndarray:
        starts_s = self._annex["period_start"][: int(self._header["current"]) + 1]
        return np.asarray(starts_s.searchsorted(times_s, side="right") - 1)

    def table(self, window_starts_s: np.ndarray, end_s: float) -> FlowPeriods | None:
        """Return the measurements, or None if there are none. The times are the scenario's."""
        warmup_s = self._tables.model.run.warmup_s
        if not self._header["series"] or end_s <= warmup_s:
            return None
        starts_s = window_starts_s[:: int(self._header["windows"])]
        first = int(starts_s.searchsorted(warmup_s + SLACK_S)) - 1
        edges_s = np.array([warmup_s, *starts_s[first + 1 :], end_s])
        # A few measured jobs are timed from before the first period or after the last. They count in the nearest.
        recorded = int(self._header["current"]) + 1
        period_of = np.clip(np.arange(recorded) - first, 0, len(edges_s) - 2)

        grid = self._annex["period_cell"][: recorded * len(self._keys)].reshape(recorded, -1).T
        series, periods = np.nonzero(grid["outcome"].any(axis=2) | (grid["unfinished"] != 0) | (grid["ok_shift"] != 0))
        cells = grid[series, periods]
        ok = cells["outcome"][:, OK]
        good, is_before_drain = ok - cells["late"], periods < len(starts_s)
        ended = (ok + cells["ok_shift"]) * is_before_drain, (good + cells["good_shift"]) * is_before_drain
        used_series, first_cell = np.unique(series, return_index=True)
        return FlowPeriods(
            edges_s,
            [self._keys[number] for number in used_series],
            np.append(first_cell, len(cells)),
            period_of[periods],
            np.column_stack([cells["outcome"][:, : len(CLIENT_OUTCOMES)], cells["unfinished"], good, *ended]),
            cells["latency_total"].copy(),
            *self._histograms(cells["block"]),
            has_all_latencies=not self._annex["period_bins"][:BLOCK_BINS].any(),
            work_keys=[
                series_key(edge, edge.caller.region) for edge in (self._tables.edges[n] for n in self._flow_edges)
            ],
            work=self._work(period_of, len(edges_s) - 1),
        )

    def _histograms(self, offsets: np.ndarray) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Return `first_bin`, `bins` and `bin_counts`, given the offsets of blocks with shape (cells, octaves)."""
        pool = self._annex["period_bins"].reshape(-1, BLOCK_BINS)
        sizes, bins, counts = [np.zeros(1, np.int64)], [np.zeros(0, np.uint16)], [np.zeros(0, np.uint8)]
        for start in range(0, len(offsets), CELLS_AT_ONCE):
            part = offsets[start : start + CELLS_AT_ONCE]
            cells, octaves = part.nonzero()
            values = pool[part[cells, octaves] // BLOCK_BINS].ravel()
            occupied = np.flatnonzero(values != 0)
            first_block_of_cell = cells.searchsorted(np.arange(len(part) + 1))
            sizes.append(np.diff(occupied.searchsorted(first_block_of_cell * BLOCK_BINS)))
            bins.append(BINS_BY_OCTAVE[octaves].take(occupied))
            counts.append(values.take(occupied).astype(np.min_scalar_type(values.max(initial=0))))
        return np.concatenate(sizes).cumsum(), np.concatenate(bins), np.concatenate(counts)

    def _work(self, period_of: np.ndarray, periods: int) -> dict[str, np.ndarray]:
        shape = len(period_of), len(self._flow_edges)
        totals, waits = (
            self._annex[name][: math.prod(shape)].reshape(shape) for name in ("period_flow", "period_wait")
        )
        totals[-1] = self._annex["flow"][self._flow_edges]
        gains = {name: np.diff(totals[name], axis=0, prepend=0) for name in FLOW_COUNTERS if totals[name][-1].any()}
        gains |= {"started": waits["count"], "wait_total_s": waits["total"], "backlog_s": waits["longest"]}
        work = {}
        for name, values in gains.items():
            if values.any():
                work[name] = np.zeros((periods, shape[1]))
                (np.maximum if name == "backlog_s" else np.add).at(work[name], period_of, values)
        return work


def users_of_groups(tables: KernelTables) -> list[tuple[str, str]]:
    """Return the traffic class and the region of each client group."""
    return [(tables.model.sources[number].name, group.region or "") for group, number in tables.client_groups]


def series_key(edge: CallEdge, region: str) -> SeriesKey:
    if edge.is_root:
        return SeriesKey("request", _FlowName(edge.caller.client, (edge.callee_endpoint,)), edge.caller.client, region)
    if edge.counts == "done":
        return SeriesKey("done", None, edge.caller.client)
    return SeriesKey("flow", _FlowName.parse(edge.flow) if edge.flow else None)  # a queue without consumers has none
