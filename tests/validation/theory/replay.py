"""The draws of a run, made again from outside: the key tree of `sim.core.compiled.keys`, walked for all requests at
once.

Random numbers are pure functions of their place in that tree, so a test can know what every request had to do. Keys are
uint64 and draws float64 arrays, one a request, in the order of the requests' numbers.
"""

import numpy as np

from sim.core.compiled.draws import name_hash, stream_key
from sim.core.compiled.keys import BALANCE, BRANCH
from sim.core.distributions import Distribution, lower_distributions
from sim.model import Model
from tests.compiled import Floats, Keys, derive_all, sample_all, uniform_all


def requests(model: Model, replication: int, source: str, count: int) -> Keys:
    """Keys of the first requests of an open source; also those of their calls."""
    key = stream_key(model.run.seed, replication, f"source:{source}")
    return derive_all(np.full(count, key, np.uint64), np.arange(count))


def first_attempts(calls: Keys) -> Keys:
    """Keys of the calls' first attempts; also those of the handlers that serve them."""
    return derive_all(calls, 0)


def steps(handlers: Keys, path: str) -> Keys:
    """Keys of a step that each handler takes once, such as "station.main/0"; of a call step, the keys of the calls."""
    visit = np.uint64(0)
    for _ in range(path.count("/parallel/")):
        visit = derive_all(np.array([visit], np.uint64), BRANCH)[0]
    with np.errstate(over="ignore"):
        salt = name_hash(path) + visit
    return derive_all(handlers, salt)


def values(keys: Keys, distribution: Distribution) -> Floats:
    """What was drawn at these places."""
    rows, data, _ = lower_distributions([distribution])
    return sample_all(rows, data, keys)


def picks(attempts: Keys) -> Floats:
    """The uniform numbers that the balancer's picks for these attempts were made with."""
    return uniform_all(derive_all(attempts, BALANCE), 0)
