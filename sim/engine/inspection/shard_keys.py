"""The fields that show the keys of a shard."""

from typing import TYPE_CHECKING

from sim.engine.control.log_entries import State

if TYPE_CHECKING:
    from sim.engine.inspection.writer import EventWriter

SHOWN_ITEMS, SEARCHED_KEYS = 3, 1000


def key_count(writer: EventWriter) -> int:
    """Return the size of the largest key space of the traffic, or 0 if it has no keys."""
    ranges = (source.keys.ranges() for source in writer.tables.model.sources if source.keys)
    return max((int(rows[:, 1:].sum(axis=1).max()) for rows in ranges), default=0)


def hashed_keys_state(own_keys: list[str], count: int, share: float) -> State:
    """Return the fields of a shard, given its keys among the first `SEARCHED_KEYS` of `count` keys."""
    more = ["…"] if len(own_keys) > SHOWN_ITEMS or count > SEARCHED_KEYS else []
    listed = (*own_keys[:SHOWN_ITEMS], *more) if count else None
    return {"keys": listed, "share of hashes": f"{100 * share:.3g} %"}
