"""Tell the kernel which servers of caches have started empty, in the records of `sim.model.steps.refill`."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from sim.engine.daemons import Daemon
from sim.engine.tables.devices import store_in_arena
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.origin_cache import OriginCache
from sim.model.steps.refill import CURVE, CURVE_POINTS, EMPTY_AT_NS, ONE, Refill, refill_hook_address

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class CacheContents:
    """The contents of each server of the caches. A replica shares those of the primary that it has copied."""

    def __init__(self, cluster: Cluster, refills: Sequence[Refill]) -> None:
        self._cluster, self._tables, self._refills = cluster, cluster.env.tables, refills
        self.is_settled = True
        """Whether no server has started empty. A refill counts reads, so sampling must not skip any."""
        self._table = self._allocate(len(self._tables.instance_row))
        self._caches = {refill.cache: self._add_cache(refill, 1 + number) for number, refill in enumerate(refills)}
        for row in np.flatnonzero(self._tables.steps["hook"] == refill_hook_address()):
            step = self._tables.program_steps[int(row)]
            assert isinstance(step, CachedBlock | OriginCache)
            self._tables.steps["b"][row] = self._caches[step.cache]
        services = dict.fromkeys(refill.cache.service for refill in refills)
        self._servers = [server for service in services for server in cluster.instances_of(service)]
        self._records = [self._allocate(1 + len(refills)) for _ in self._servers]
        for server in self._servers:
            _StartWatcher(cluster, server, self)

    def empty(self, server: str) -> None:
        """Give a server new contents without any entries."""
        if self.is_settled:
            self._write_curves()
        self.is_settled, arena = False, self._tables.state["arena"]
        in_use = {arena[self._slot(other)] for other in self._servers if other != server}
        record = arena[self._slot(server)] = next(record for record in self._records if record not in in_use)
        arena[record : record + 1 + len(self._refills)] = 0
        arena[record + EMPTY_AT_NS] = int(self._cluster.env.now * 1e9)

    def copy(self, primary: str, replica: str) -> None:
        """Let a replica have the contents of its primary."""
        arena = self._tables.state["arena"]
        arena[self._slot(replica)] = arena[self._slot(primary)]

    def _slot(self, server: str) -> int:
        return self._table + self._tables.instance_row[server]

    def _allocate(self, words: int) -> int:
        return store_in_arena(self._tables.state, np.zeros(words, np.int64))

    def _add_cache(self, refill: Refill, counter: int) -> int:
        offset = self._allocate(CURVE + CURVE_POINTS)
        duration_ns = np.ceil((refill.duration_s or 0.0) * 1e9)
        self._tables.state["arena"][offset : offset + CURVE] = self._table, counter, duration_ns, refill.parts
        return offset

    def _write_curves(self) -> None:
        for refill in (refill for refill in self._refills if refill.duration_s is None):
            start = self._caches[refill.cache] + CURVE
            self._tables.state["arena"][start : start + CURVE_POINTS] = np.round(refill.curve() * ONE)


class _StartWatcher(Daemon):
    """Empties the contents of its host whenever that starts after time 0."""

    def __init__(self, cluster: Cluster, host: str, contents: CacheContents) -> None:
        super().__init__(cluster, host, "refill")
        self._contents = contents

    def started(self) -> None:
        if not self.is_old:
            self._contents.empty(self.host)
