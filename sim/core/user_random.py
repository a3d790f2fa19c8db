"""Random numbers for a user's Python code."""

from random import Random

from sim.core.compiled.draws import stream_key


def seeded_random(seed: int, replication: int, stream: str) -> Random:
    """Return a generator whose numbers depend only on the seed, the replication and the stream's name."""
    return Random(int(stream_key(seed, replication, stream)))
