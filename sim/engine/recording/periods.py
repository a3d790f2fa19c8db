"""Set up the kernel's measurements of flows by period, and collect them when a run has ended."""

import math
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import islice, takewhile

import numpy as np

from sim.core.names import FlowName
from sim.engine.clock import Environment
from sim.engine.lifecycle.episodes import fault_episodes
from sim.engine.observed.period_table import (
    CLIENT_OUTCOMES,
    CLIENT_TIME,
    DISCONNECTED_TIME,
    UNSENT,
    FlowPeriods,
    SeriesKey,
)
from sim.engine.recording.flows import waiting_items
from sim.engine.recording.unanswered import HungUsers, open_calls
from sim.engine.tables.lowered import CallEdge, KernelTables
from sim.kernel.state.codes import NONE, OK
from sim.kernel.state.flow_tables import FLOW_COUNTERS
from sim.kernel.state.period_tables import BLOCK_BINS, OCTAVES
from sim.kernel.state.tables import CAPACITY, annex
from sim.model import Model

MeasureAt = Callable[[float, Callable[[], object]], None]
"""Schedules a function that reads the counters, for a time in seconds."""
CELLS_AT_ONCE = 256
"""Histograms are collected in parts of this size, which bounds the temporary arrays."""
SLACK_S = 1e-9
SAME_TIME_S = 5e-7
"""No period is split this close to one of its edges."""
UNPLANNED_EDGES = 16
"""The room for episodes that the model does not list, such as those of rollouts and of out-of-memory kills."""
BINS_BY_OCTAVE = np.arange(OCTAVES * BLOCK_BINS, dtype=np.uint16).reshape(OCTAVES, BLOCK_BINS)


class PeriodRecorder:
    """A period is one time window, or several if the kernel's tables could not hold all series otherwise.

    It is split where a claim's span or an episode of a fault starts or ends, so that these have exact figures. The
    tables bound the number of periods. Once they are full, further episodes split nothing.
    """

    def __init__(self, env: Environment, replication: int) -> None:
        self._env, self._tables = env, env.tables
        tables = env.tables
        self._flow_edges = [row for row, edge in enumerate(tables.edges) if edge.is_root or edge.flow]
        self._keys: list[SeriesKey] = []
        self._number_series()
        self._annex["flow_edge"][: len(self._flow_edges)] = self._flow_edges
        self._annex["flow"]["position"][self._flow_edges] = range(len(self._flow_edges))

        plan = tables.model.run
        rows_per_period = max(len(self._keys), len(self._flow_edges), 1)
        most_periods = min(CAPACITY["period_cell"] // rows_per_period, CAPACITY["period_start"]) - 2  # for the drain
        self._span_times_s = sorted({time_s for span in plan.spans for time_s in span})
        self._splits_s: list[float] = []
        self._spare_periods = 0
        self._client_totals_s: dict[float, np.ndarray] = {}
        """By time: the disconnected seconds of each traffic class since the start of the run."""
        if most_periods > 0:
            wanted = len(self._span_times_s) + _episode_edges(tables.model, replication, most_periods)
            most_regular = most_periods - min(wanted, most_periods // 2)
            self._header["series"], self._header["flows"] = len(self._keys), len(self._flow_edges)
            self._header["windows"] = math.ceil(plan.duration_s / plan.window_s / most_regular)
            self._header["weight"] = 1
            self._spare_periods = most_periods - math.ceil(plan.duration_s / self._period_s)

    def start(self, measure_at: MeasureAt) -> None:
        """Schedule the splits at the spans of claims, and the readings of long-lived clients."""
        plan = self._tables.model.run
        for time_s in self._span_times_s:
            if plan.warmup_s < time_s < plan.duration_s:
                measure_at(time_s, partial(self.split, reserve=0))
        if self._header["series"] and any(source.long_lived for source in self._tables.model.sources):
            regular_s = np.arange(self._period_s, plan.duration_s, self._period_s).tolist()
            for time_s in (plan.warmup_s, *regular_s, plan.duration_s):
                measure_at(time_s, self._read_clients)

    def split(self, reserve: int | None = None) -> None:
        """End the current period now, unless fewer than `reserve` would be left. By default, the spans keep theirs."""
        plan, time_s = self._tables.model.run, self._env.scenario_time_s
        reserve = len(self._span_times_s) if reserve is None else reserve
        if self._spare_periods <= reserve or not plan.warmup_s + SAME_TIME_S < time_s < plan.duration_s - SAME_TIME_S:
            return
        edges_s = (self._period_s * round(time_s / self._period_s), *self._splits_s[-1:])
        if all(abs(time_s - edge_s) > SAME_TIME_S for edge_s in edges_s):
            self._close_period()
            self._splits_s.append(time_s)
            self._spare_periods -= 1
            self._read_clients()

    def _close_period(self) -> None:
        """Do what the kernel's `close_period` does at the end of a window."""
        header, flows = self._header, len(self._flow_edges)
        first_flow = int(header["current"]) * flows
        self._annex["period_flow"][first_flow : first_flow + flows] = self._annex["flow"][self._flow_edges]
        header["current"] += 1
        header["first_cell"] += header["series"]
        header["started"] = self._annex["period_start"][int(header["current"])] = self._env.now

    def _read_clients(self) -> None:
        sources = self._tables.model.sources
        if any(source.long_lived for source in sources):
            self._client_totals_s[self._env.now] = disconnected_seconds(self._tables, self._env.now)

    @property
    def _period_s(self) -> float:
        return self._tables.model.run.window_s * int(self._header["windows"])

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

    def table(self, window_starts_s: np.ndarray, end_s: float, hung: Sequence[HungUsers]) -> FlowPeriods | None:
        """Return the measurements, or None if there are none. The times are the scenario's."""
        warmup_s = self._tables.model.run.warmup_s
        if not self._header["series"] or end_s <= warmup_s:
            return None
        splits_s = [time_s for time_s in self._splits_s if time_s < end_s]
        starts_s = np.sort(np.append(window_starts_s[:: int(self._header["windows"])], splits_s))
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
            work=self._work(period_of, len(edges_s) - 1) | self._unsent(hung, edges_s) | self._client_times(edges_s),
        )

    def _unsent(self, hung: Sequence[HungUsers], edges_s: np.ndarray) -> dict[str, np.ndarray]:
        unsent = np.zeros((len(edges_s) - 1, len(self._flow_edges)))
        for users in hung:
            columns = self._annex["flow"]["position"][list(users.edge_shares)]
            unsent[:, columns] += np.outer(np.diff(users.unsent_until(edges_s)), list(users.edge_shares.values()))
        return {UNSENT: unsent} if unsent.any() else {}

    def _client_times(self, edges_s: np.ndarray) -> dict[str, np.ndarray]:
        if not self._client_totals_s:
            return {}
        tables = self._tables
        if edges_s[-1] > max(self._client_totals_s) + SAME_TIME_S:  # the run has stopped early
            self._read_clients()
        times_s, totals_s = list(self._client_totals_s), np.array(list(self._client_totals_s.values()))
        disconnected_s, client_s = np.zeros((2, len(edges_s) - 1, len(self._flow_edges)))
        callers = [tables.edges[row].client for row in self._flow_edges]
        for number, source in enumerate(tables.model.sources):
            if source.long_lived:
                column = callers.index(f"source:{source.name}")
                disconnected_s[:, column] = np.diff(np.interp(edges_s, times_s, totals_s[:, number]))
                client_s[:, column] = np.diff(edges_s) * tables.state["source"]["users"][number]
        return {DISCONNECTED_TIME: disconnected_s, CLIENT_TIME: client_s}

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


def _episode_edges(model: Model, replication: int, most: int) -> int:
    """Return the number of times at which episodes will start or end, counted up to about `most`."""
    count = UNPLANNED_EDGES
    for fault in model.faults:
        episodes = fault_episodes(fault, model.run.seed, replication)
        in_run = takewhile(lambda episode: episode[0] < model.run.duration_s, episodes)
        count += 2 * sum(1 for _ in islice(in_run, max(most - count, 0)))
    return count


def disconnected_seconds(tables: KernelTables, time_s: float) -> np.ndarray:
    """Return for each traffic class the time for which its clients have been disconnected until now, summed."""
    rows = annex(tables.state)["client_class"][: len(tables.model.sources)]
    return np.asarray(rows["disconnected_area"] + rows["disconnected"] * (time_s - rows["changed_at"]))


def users_of_groups(tables: KernelTables) -> list[tuple[str, str]]:
    """Return the traffic class and the region of each client group."""
    return [(tables.model.sources[number].name, group.region or "") for group, number in tables.client_groups]


def series_key(edge: CallEdge, region: str) -> SeriesKey:
    if edge.is_root:
        return SeriesKey("request", FlowName(edge.caller.client, (edge.callee_endpoint,)), edge.caller.client, region)
    if edge.counts == "done":
        return SeriesKey("done", None, edge.caller.client)
    return SeriesKey("flow", FlowName.parse(edge.flow) if edge.flow else None)  # a queue without consumers has none
