"""Show in the event log which keys are routed to each shard."""

from typing import TYPE_CHECKING

import numpy as np

from sim.core.words import truncate_names
from sim.engine.control.log_entries import State
from sim.engine.inspection.shard_keys import SEARCHED_KEYS, SHOWN_ITEMS, hashed_keys_state, key_count
from sim.systems.sharding.maps import ShardMap

if TYPE_CHECKING:
    from sim.engine.inspection.writer import EventWriter


def log_keys(writer: EventWriter, shard_map: ShardMap, owners: np.ndarray) -> None:
    """Log each shard's ranges; or, if keys are hashed, its lowest keys and its share of the hashes."""
    count = key_count(writer)
    keys = np.arange(min(count, SEARCHED_KEYS))
    homes = owners[np.where(keys < shard_map.dedicated, keys, shard_map.shared_segments(keys))]
    for ordinal, shard in enumerate(shard_map.shards):
        is_owned, own_keys = owners == ordinal, [str(key) for key in keys[homes == ordinal]]
        share = float(shard_map.sizes[is_owned].sum())
        state: State
        if not share:
            state = {"keys": tuple(own_keys)}
        elif shard_map.by == "range":
            state = {"keys": tuple(truncate_names(_ranges(shard_map, is_owned), SHOWN_ITEMS))}
        else:
            state = hashed_keys_state(own_keys, count, share)
        for host in writer.cluster.instances_of(shard):
            writer.set_state(host, "shards", state)


def _ranges(shard_map: ShardMap, is_owned: np.ndarray) -> list[str]:
    bounds = np.append(shard_map.starts, shard_map.positions)[shard_map.dedicated :]
    edges = np.flatnonzero(np.diff(is_owned[shard_map.dedicated :], prepend=False, append=False))
    return [f"{first}–{end - 1}" for first, end in bounds[edges].reshape(-1, 2).tolist()]
