"""Give the shard maps to the kernel, change them during a run, and log the counts of incomplete answers."""

__lazy_modules__ = ["sim.systems.sharding.inspection"]

import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.compiled.draws import name_hash
from sim.core.compiled.jit import KERNEL
from sim.engine.observed.clients import GATHERED
from sim.engine.tables.devices import store_in_arena
from sim.kernel.rpc import shards as routing
from sim.kernel.state.codes import NONE
from sim.model import Component, Model
from sim.model.steps import hooked
from sim.systems.sharding.inspection import log_keys
from sim.systems.sharding.maps import ShardMap

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.engine.inspection.writer import EventWriter

ROUTER = routing.ROUTER


class LiveMap:
    """A shard map in the kernel's arena."""

    def __init__(self, tables: Any, shard_map: ShardMap) -> None:
        self._tables, self._segments, self._shards = tables, len(shard_map.starts), len(shard_map.shards)
        self.shard_map, self.on_cut_over = shard_map, list[Callable[[], None]]()
        header = np.zeros(routing.HEADER, np.int64)
        header[routing.IS_ORDERED], header[routing.POSITIONS] = shard_map.by == "range", shard_map.positions
        header[routing.SEGMENTS], header[routing.SHARDS] = self._segments, self._shards
        header[routing.DEDICATED] = shard_map.dedicated
        rest = np.zeros(2 * self._segments + 2 * self._shards + len(tables.instance_row), np.int64)
        self.offset = store_in_arena(
            tables.state, np.concatenate([header, shard_map.starts, shard_map.owners[0], rest])
        )
        self._mark_active_shards()
        self.is_resharded = len(shard_map.stages) > 1
        self.shards, rows = shard_map.shards, tables.state["service"]
        for row, service in enumerate(tables.model.services):
            if service.name in self.shards:
                rows["shard_map"][row], rows["shard_number"][row] = self.offset, 1 + self.shards.index(service.name)

    def shard_of(self, key: int) -> str:
        """Return the shard that has a key now."""
        with np.errstate(over="ignore"):  # interpreted hashes overflow
            return self.shards[
                int(KERNEL.callable(routing.find_owner)(self._tables.entry, self.offset, np.uint64(key)))
            ]

    @property
    def owners(self) -> np.ndarray:
        """The ordinal of each segment's shard now."""
        return np.asarray(self._column(routing.OWNER)[: self._segments])

    @property
    def _words(self) -> Any:
        return self._tables.state["arena"][self.offset :]

    def _column(self, column: int) -> Any:
        return self._words[routing.HEADER + column * self._segments :]

    def _mark_active_shards(self) -> None:
        counts = np.bincount(self.owners, minlength=self._shards)
        self._column(routing.SEGMENT_COLUMNS)[: self._shards] = counts > 0

    @property
    def paused_calls(self) -> int:
        """The calls that have waited for a cut-over so far."""
        return int(self._words[routing.PAUSED_CALLS])

    def cut_over(self, segments: np.ndarray, owner: int, until_s: float) -> None:
        """Give segments to another shard. Calls to them wait until `until_s`."""
        self._tables.state["reshards"] = 1
        self._words[routing.VERSION] += 1
        self._words[routing.PAUSED_UNTIL_NS] = int(until_s * 1e9)
        self._column(routing.PREVIOUS_OWNER)[segments] = self._column(routing.OWNER)[segments]
        self._column(routing.OWNER)[segments] = owner
        self._column(routing.MOVED_IN_VERSION)[segments] = self._words[routing.VERSION]
        self._mark_active_shards()
        for notify in self.on_cut_over:
            notify()


class LiveMaps(dict[str, LiveMap]):
    def _inspect(self, writer: EventWriter) -> None:
        def show(live: LiveMap) -> None:
            log_keys(writer, live.shard_map, live.owners)

        for live in self.values():
            live.on_cut_over.append(partial(show, live))
            show(live)


@dataclass(frozen=True)
class ShardRouter(Component):
    """The component of a model that has shards or broadcasts. It runs as a dict of `LiveMap` by name."""

    maps: tuple[ShardMap, ...]
    counts_answers: bool
    """Whether any step accepts an incomplete answer."""
    name: str = ROUTER

    @property
    def _sampling_obstacle(self) -> str:
        if any(len(shard_map.stages) > 1 for shard_map in self.maps):
            return "shards are moved"
        return "incomplete answers are counted" if self.counts_answers else ""

    def start(self, cluster: Cluster) -> None:
        tables = cluster.env.tables
        live = cluster.components[self.name] = LiveMaps({one.name: LiveMap(tables, one) for one in self.maps})
        counters = store_in_arena(tables.state, np.zeros(2 * len(tables.client_groups), np.int64))
        offsets = {int(name_hash(name)): one.offset for name, one in live.items()}
        for row in np.flatnonzero(tables.steps["kind"] == hooked.CONTROL_CODE):
            tables.steps["distribution"][row] = offsets.get(int(tables.steps["salt"][row]), counters)
        _route_traffic(tables, live)
        if self.counts_answers:
            _log_answers(cluster, counters)


def shard_maps(model: Model) -> tuple[ShardMap, ...]:
    """Return the map of each sharded service and store."""
    return next((part.maps for part in model.components if isinstance(part, ShardRouter)), ())


def maps_by_shard(model: Model) -> dict[str, ShardMap]:
    return {shard: shard_map for shard_map in shard_maps(model) for shard in shard_map.shards}


def _route_traffic(tables: Any, live: dict[str, LiveMap]) -> None:
    for row, (_, number) in enumerate(tables.client_groups):
        targets = [(target.shard_of, target.endpoint) for target in tables.model.sources[number].targets]
        if any(name for name, _ in targets):
            routes = [(live[target[0]].offset if target[0] else NONE, targets.index(target)) for target in targets]
            source = tables.state["source"][row]
            source["shard_routes"] = store_in_arena(tables.state, np.array(routes).ravel())
            source["has_shards"] = 1


def _log_answers(cluster: Cluster, offset: int) -> None:
    """Arrange to log each traffic class's counts, for the measured interval and for each that a claim names."""
    tables, snapshots = cluster.env.tables, {}
    plan, sources = tables.model.run, np.array([number for _, number in tables.client_groups])
    spans = dict.fromkeys([(plan.warmup_s, plan.duration_s), *plan.spans])

    def take_snapshot(time_s: float) -> None:
        snapshots[time_s] = tables.state["arena"][offset : offset + 2 * len(sources)].reshape(-1, 2).copy()

    def log() -> None:
        take_snapshot(np.inf)
        for span in spans:
            before, after = (snapshots.get(time_s, snapshots[np.inf]) for time_s in span)
            for number, source in enumerate(tables.model.sources):
                answers, incomplete = (after - before)[sources == number].sum(axis=0).tolist()
                detail = {"span": span, "answers": answers, "incomplete": incomplete}
                cluster.record(ROUTER, GATHERED, source.name, json.dumps(detail))

    for time_s in sorted({time_s for span in spans for time_s in span}):
        cluster.env.call_at(time_s, 0, take_snapshot, time_s)
    cluster.on_run_end.append(log)
