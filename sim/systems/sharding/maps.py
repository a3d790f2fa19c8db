"""Assign keys to shards, before and after each resharding.

A key has a position: itself with `range`, otherwise its hash. The positions are cut into segments, each of which has
one owner at a time. Keys that ever have a dedicated shard are the first segments. The hash is the same in all runs, so
that a fault can name the hot shard, and the static analysis knows each shard's load.
"""

import math
from dataclasses import dataclass
from functools import cached_property, lru_cache
from itertools import count, islice

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.names import ShardName
from sim.core.traffic import Keys
from sim.kernel.rpc.shards import KEY_SALT
from sim.model.forms.sharding import Sharding

BUCKETS = 4096
"""The entries of a directory. The other schemes have at least as many segments, so that chunks can be small."""
RING_POSITIONS = 1 << 32
MAX_HASHED_KEYS = 1 << 14
"""A run of more equally likely keys than this is assumed to hash evenly."""


@dataclass(frozen=True)
class ShardMap:
    """The shards of one service or store. `stages` has its settings at the start and after each resharding, and
    `key_space` is the number of keys that `range` divides."""

    name: str
    stages: tuple[Sharding, ...]
    key_space: int = RING_POSITIONS

    @property
    def by(self) -> str:
        return self.stages[0].by

    @cached_property
    def dedicated(self) -> int:
        return max(stage.dedicated for stage in self.stages)

    @cached_property
    def members(self) -> list[tuple[list[int], list[int]]]:
        """The ordinals of the shared and of the dedicated shards in each stage."""
        unused, found = count(), []
        shared: list[int] = []
        dedicated: list[int] = []
        for stage in self.stages:
            shared += islice(unused, max(stage.count - len(shared), 0))
            dedicated += islice(unused, max(stage.dedicated - len(dedicated), 0))
            found.append((shared[: stage.count], dedicated[: stage.dedicated]))
        return found

    @cached_property
    def shards(self) -> tuple[str, ...]:
        """The names of all shards, including those that are empty until a resharding."""
        total = max(stage.count for stage in self.stages) + self.dedicated
        return tuple(str(ShardName(self.name, number)) for number in range(1, total + 1))

    @cached_property
    def positions(self) -> int:
        period = math.lcm(*(stage.count for stage in self.stages))
        sizes = {"directory": BUCKETS, "ring": RING_POSITIONS, "range": self.key_space}
        return sizes.get(self.by, period * math.ceil(BUCKETS / period))

    @cached_property
    def starts(self) -> np.ndarray:
        """The first position of each segment, ascending; negative for dedicated keys."""
        cuts = [self._even_cuts(self.positions if self.by == "modulo" else BUCKETS)]
        for shared, _ in self.members if self.by in ("ring", "range") else ():
            cuts.append(self._ring_points(shared) if self.by == "ring" else self._even_cuts(len(shared)))
        return np.unique(np.concatenate([np.arange(-self.dedicated, 0), *cuts]))

    @cached_property
    def sizes(self) -> np.ndarray:
        """Each segment's share of the key space; 0 for dedicated keys."""
        return np.asarray(np.diff(np.maximum(self.starts, 0), append=self.positions) / self.positions)

    @cached_property
    def owners(self) -> list[np.ndarray]:
        """The ordinal of each segment's shard, in each stage."""
        found, current = [], None
        homes = self.shared_segments(np.arange(self.dedicated)) - self.dedicated
        for shared, dedicated in self.members:
            current = self._assign(shared, current)
            found.append(np.concatenate([dedicated, current[homes[len(dedicated) :]], current]).astype(np.int64))
        return found

    def _even_cuts(self, parts: int) -> np.ndarray:
        whole, rest = divmod(self.positions, parts)
        return np.asarray(np.arange(parts) * whole + np.arange(parts) * rest // parts)

    def _ring_points(self, shards: list[int]) -> np.ndarray:
        labels = (np.array(shards)[:, None] + 1 << 32) + np.arange(self.stages[0].points)
        return self._hashed(labels.ravel())

    def _hashed(self, keys: np.ndarray) -> np.ndarray:
        return np.asarray(derive(KEY_SALT, keys.astype(np.uint64)) % np.uint64(self.positions), np.int64)

    def shared_segments(self, keys: np.ndarray) -> np.ndarray:
        return np.searchsorted(self.starts, keys if self.by == "range" else self._hashed(keys), "right") - 1

    def _assign(self, shards: list[int], before: np.ndarray | None) -> np.ndarray:
        """Return the owners of the shared segments, given those of the previous stage."""
        starts, ordinals = self.starts[self.dedicated :], np.array(shards)
        if self.by == "modulo":
            return np.asarray(ordinals[starts % len(shards)])
        if self.by == "ring":
            order = np.argsort(points := self._ring_points(shards), kind="stable")
            successors = order[np.searchsorted(points[order], starts, "right") % len(points)]
            return np.asarray(ordinals[successors // self.stages[0].points])
        ranges = np.searchsorted(self._even_cuts(len(shards)), starts, "right") - 1
        if before is None:
            return np.asarray(ordinals[ranges])
        return _resplit(before, ranges, shards) if self.by == "range" else _rebalanced(before, shards)

    def data_shares(self, stage: int = 0) -> np.ndarray:
        """Return each shard's share of the key space."""
        return np.bincount(self.owners[stage], self.sizes, len(self.shards))

    def shares_by_range(self, ranges: np.ndarray) -> np.ndarray:
        """Return the share of the keys in each row of `Keys.ranges` that each shard has at first: (rows, shards)."""
        return _shares_by_range(self, ranges[:, 1:].tobytes())

    def count_keys(self, runs: np.ndarray) -> np.ndarray:
        """Return how many keys of each run (first key, length) each shard has at first."""
        found, owners, total = np.zeros((len(runs), len(self.shards))), self.owners[0], len(self.shards)
        for row, (first, size) in zip(found, runs, strict=True):
            low, end = max(int(first), self.dedicated), int(first + size)
            np.add.at(row, owners[int(first) : min(end, self.dedicated)], 1.0)
            if end - low <= MAX_HASHED_KEYS:
                row += np.bincount(owners[self.shared_segments(np.arange(low, end))], minlength=total)
            elif self.by == "range":
                row += np.bincount(owners, np.diff(np.clip(self.starts, low, end), append=end), total)
            else:
                row += (end - low) * self.data_shares()
        return found


@lru_cache(maxsize=8)
def _shares_by_range(shard_map: ShardMap, packed_runs: bytes) -> np.ndarray:
    runs = np.frombuffer(packed_runs).reshape(-1, 2)
    return np.asarray(shard_map.count_keys(runs) / runs[:, 1:])


@lru_cache(maxsize=64)
def request_shares(shard_map: ShardMap, keys: Keys | None) -> np.ndarray:
    """Return each shard's share of the requests at the start of a run. Do not change the result."""
    if keys is None:
        return shard_map.data_shares()
    ranges = keys.ranges()
    return np.asarray((ranges[:, :1] * shard_map.shares_by_range(ranges)).sum(axis=0))


def _rebalanced(before: np.ndarray, shards: list[int]) -> np.ndarray:
    """Give each shard equally many buckets, moving as few as possible."""
    quotas = [len(part) for part in np.array_split(before, len(shards))]
    owners = np.full_like(before, -1)
    for shard, quota in zip(shards, quotas, strict=True):
        owners[np.flatnonzero(before == shard)[:quota]] = shard
    for shard, quota in zip(shards, quotas, strict=True):
        owners[np.flatnonzero(owners < 0)[: quota - np.count_nonzero(owners == shard)]] = shard
    return owners


def _resplit(before: np.ndarray, ranges: np.ndarray, shards: list[int]) -> np.ndarray:
    """Give each shard one of the new ranges: if possible the one of which it has the most already."""
    owners = np.full(len(shards), -1)
    for shard in shards:
        overlaps = np.bincount(ranges[before == shard], minlength=len(shards))
        owners[np.argmax(np.where(owners < 0, overlaps, -1))] = shard
    return np.asarray(owners[ranges])
