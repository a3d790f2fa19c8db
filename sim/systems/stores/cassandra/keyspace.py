"""The locations of servers, and the partitions of keys."""

from typing import NamedTuple

from sim.core.compiled.draws import draw


class Location(NamedTuple):
    """The region (datacenter) and the zone (rack) of a server."""

    region: str
    zone: str


def partition_of(key: int, partitions: int) -> int:
    """Return the partition into which a key is hashed."""
    return int(draw(key, 0) * partitions)
