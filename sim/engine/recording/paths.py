"""Set up the kernel's record of critical paths, and read its totals when the run has ended."""

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from sim.core.errors import DsimError
from sim.core.names import CallName, Endpoint
from sim.engine.observed.path_totals import (
    ENDINGS,
    CriticalPath,
    FollowedItems,
    PathFocus,
    PathTotals,
    Segment,
    Watched,
)
from sim.engine.observed.period_table import SeriesKey
from sim.engine.observed.subjects import Call, Instance, Service
from sim.engine.observed.traces import Tracing
from sim.engine.recording.failure_reasons import FailureReasons
from sim.engine.recording.path_labels import Labels
from sim.engine.recording.periods import series_key, users_of_groups
from sim.kernel.paths import entry
from sim.kernel.paths.nodes import FIRST_NODE, NODES_BETWEEN_COLLECTIONS
from sim.kernel.paths.tables import ENDING_SHIFT, KEPT_ITEMS, KIND_MASK, TIME_RANGES
from sim.kernel.paths.totals import ROUNDING_S
from sim.kernel.state.codes import NONE
from sim.kernel.state.path_codes import ITEMS
from sim.model.reporting.waits import Wait

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

SLICES = 16
FOLLOWED_PER_FLOW, FOLLOWED_PER_RUN, FEWEST_PER_FLOW = 1600, 6400, 160
"""The requests that an ordinary run follows. With many flows, they share the second budget."""
LEAST_SHARE = 0.01
"""A long run follows at least this share, so that its sample reaches further into the tail."""
KEPT_PER_RUN = min(1 << 17, KEPT_ITEMS)
"""The items and their rows that an ordinary run keeps one by one. That is at most 1 MB."""


class PathRecorder:
    """A replay with a focus follows all requests, an ordinary run a sample, and a trace those that it traces."""

    def __init__(self, cluster: Cluster, record: np.record, tracing: Tracing) -> None:
        focus = tracing._focus
        self._cluster, self._tables, self._record, self._focus = cluster, cluster.env.tables, record, focus
        self._users = sorted({("", ""), *users_of_groups(self._tables)})
        numbers = {users: number for number, users in enumerate(self._users)}
        record["users"][1 : 1 + len(self._tables.client_groups)] = list(map(numbers.get, users_of_groups(self._tables)))
        record["nodes"], record["totals"], record["collect_at"] = FIRST_NODE, 1, NODES_BETWEEN_COLLECTIONS
        record["most_share"], record["only_index"] = 1.0, NONE
        record["kept_share"], record["most_kept"] = 1.0, KEPT_ITEMS if focus else KEPT_PER_RUN
        record["slice_s"] = self._tables.model.run.duration_s / SLICES
        self._watched = dict(self._watched_stats(frozenset(focus.watched))) if focus else {}
        if focus:
            self._set_focus(focus)
        elif tracing.thins:
            flows = max(sum(edge.is_root for edge in self._tables.edges), 1)
            record["per_slice"] = min(max(FOLLOWED_PER_RUN / flows, FEWEST_PER_FLOW), FOLLOWED_PER_FLOW) / SLICES
            record["least_share"] = LEAST_SHARE
        elif tracing.from_s == 0.0:  # the kernel follows requests from the start, which a late trace should not pay for
            self._set_focus(PathFocus([(0.0, tracing.to_s)]))
            record["least_share"], record["most_kept"] = 1.0 / tracing.one_in, KEPT_ITEMS  # both use the same hash
        self._merge_steps()
        cluster._named_waits.set_record(record)
        cluster._failure_notes.on_note = cluster._named_waits.note_failure

    def _merge_steps(self) -> None:
        """Tell the kernel which steps of a service have the same row."""
        first_steps: dict[Wait, int] = {}
        same_step = self._record["same_step"]
        for position, step in self._tables.program_steps.items():
            same_step[position] = first_steps.setdefault(step._waits_for(), position) if step else 0

    def _set_focus(self, focus: PathFocus) -> None:
        record, ranges = self._record, len(focus.time_ranges)
        if ranges > TIME_RANGES:
            raise DsimError(f"breakdown: got {ranges:,} separate periods; must be at most {TIME_RANGES:,}")
        record["least_share"], record["time_ranges"] = 1.0, ranges
        record["time_range"][:ranges] = np.reshape(focus.time_ranges, (ranges, 2))
        record["only_index"] = NONE if focus.only_index is None else focus.only_index
        record["stat"]["is_watched"][list(self._watched)] = 1

    def _watched_stats(self, watched: frozenset[Watched]) -> Iterator[tuple[int, frozenset[Watched]]]:
        """Yield the kernel's rows of counters that belong to watched subjects, with these subjects."""
        for stat, (instance, endpoint) in enumerate(self._tables.endpoint_rows):
            service = Endpoint.parse(endpoint).service
            if own := watched & {Service(service), Instance(instance, service)}:
                yield stat, own
        for stat, edge in enumerate(self._tables.edges, len(self._tables.endpoint_rows)):
            if not edge.counts and (own := watched & {Call(CallName.parse(edge.name))}):
                yield stat, own

    def count_unfinished(self) -> None:
        """Charge the work in flight. This must precede the clean-up of processes, which ends their waits."""
        self._cluster._lock_waits.finish()
        self._cluster._named_waits.set_record(None)
        self._tables.now[()] = self._cluster.env.now
        with np.errstate(over="ignore"):
            entry.TRACER.callable(entry.count_unfinished)(self._tables.entry)

    def totals(self, reasons: FailureReasons, *, has_skipped_time: bool) -> PathTotals:
        """A run that has skipped steady periods has other requests than other variants, so it keeps none to pair."""
        labels, rows = Labels(self._cluster, reasons), self._record["total"][1 : self._record["totals"]]
        is_entry = rows["label"] != ITEMS
        groups = rows[~is_entry]
        groups = groups[groups["group"].argsort()]
        entry_labels = rows["label"][is_entry]
        packed, label_numbers = np.unique(entry_labels, return_inverse=True)
        owners = list(zip(groups["stat"].tolist(), groups["users"].tolist(), strict=True))
        numbers = {owner: number for number, owner in enumerate(dict.fromkeys(owners))}
        totals = PathTotals(
            [self._key(*owner) for owner in numbers],
            list(map(labels.read, packed.tolist())),
            np.array([numbers[owner] for owner in owners], np.int64),
            groups["ending"].copy(),
            groups["latency_class"].copy(),
            groups["amount"].copy(),
            groups["samples"].copy(),
            groups["group"].searchsorted(rows["group"][is_entry]),
            label_numbers,
            entry_labels >> ENDING_SHIFT & KIND_MASK != 0,
            rows["amount"][is_entry],
            rows["calls"][is_entry],
        )
        if self._record["kept_share"] > 0.0 and not has_skipped_time:
            totals.followed = self._followed_items(groups["group"], packed)
        if self._focus:
            totals.watched = [self._watched.get(stat, frozenset()) for stat, _ in numbers]
            sources = (self._users[users][0] for _, users in owners)
            totals.slowest = list(zip(groups["longest"].tolist(), sources, groups["index"].tolist(), strict=True))
            totals.paths = list(self._kept_paths(labels))
        return totals

    def _followed_items(self, groups: np.ndarray, labels: np.ndarray) -> FollowedItems:
        """Read the kept items, given the sorted codes of all groups and labels. Single precision halves their size."""
        record, totals = self._record, self._record["total"][: self._record["totals"]]
        items, entries = record["item"][: record["items"]], record["entry"][: record["entries"]]
        return FollowedItems(
            groups.searchsorted(totals["group"]).astype(np.int32)[items["total"]],
            items["index"].copy(),
            items["started"].copy(),
            items["latency"].astype(np.float32),
            (items["weight"] / record["kept_share"]).astype(np.float32),
            items["entries"].copy(),
            labels.searchsorted(totals["label"]).astype(np.int32)[entries["total"]],
            entries["seconds"].astype(np.float32),
            entries["calls"].copy(),
        )

    def _key(self, stat: int, users: int) -> SeriesKey | None:
        """Return the key of a flow's counters, or None for those of a call or a server."""
        row, (source, region) = stat - len(self._tables.endpoint_rows), self._users[users]
        if row < 0 or not (self._tables.edges[row].is_root or self._tables.edges[row].counts):
            return None
        return replace(series_key(self._tables.edges[row], region), source=source, region=region)

    def _kept_paths(self, labels: Labels) -> Iterator[CriticalPath]:
        for kept in self._record["kept_path"][: self._record["kept_paths"]]:
            started_s, ended_s = float(kept["started"]), float(kept["ended"])
            if key := self._key(int(kept["stat"]), int(kept["users"])):
                segments = list(self._segments_backwards(int(kept["node"]), started_s, ended_s, labels))
                yield CriticalPath(key, ENDINGS[kept["ending"]], started_s, ended_s, segments[::-1])

    def _segments_backwards(self, row: int, started_s: float, end_s: float, labels: Labels) -> Iterator[Segment]:
        nodes = self._record["node"]
        while end_s > started_s:
            time_s, label, work_s, work_label, row, *_ = nodes[row].item()
            start_s = min(max(time_s, started_s), end_s)
            split_s = end_s if work_s and start_s + work_s + ROUNDING_S >= end_s else start_s + work_s
            if end_s > split_s:
                yield Segment(split_s, end_s, labels.read(label))
            if split_s > start_s:
                yield Segment(start_s, split_s, labels.read(work_label))
            end_s = start_s
