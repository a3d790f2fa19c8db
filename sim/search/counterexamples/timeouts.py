"""The times that a scenario declares: the timeouts of its stores, and the durations among its processes' parameters.

A timeout is a setting that is declared with `tuning=LEASE` (`sim.core.tuning`), so a new store needs no entry here.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import NamedTuple

from sim.core.parameters import Settings
from sim.core.tuning import INTERVAL, LEASE
from sim.model import Model
from sim.model.jobs import JobRetry
from sim.model.steps.process import PROCESSES
from sim.search.counterexamples.plans import processes_of
from sim.search.system import LintedSystem
from sim.systems.base import System
from sim.systems.sharding.router import maps_by_shard

LONGEST_TIMER_S = 600.0
"""The search does not wait for longer timers and expiries of the user's code, such as that of an idempotency key."""
BRIEF_OUTAGE = 0.25
"""The share of a failover's timeout for which a server can be away without causing one."""


class StoreTimeout(NamedTuple):
    length_s: float
    """The longest time from the start of a silence until the store has reacted to it."""
    is_for_failover: bool
    """Whether it watches only the store's own servers, and no clients."""
    store: str


def longest_awaited_s(lengths_s: Iterable[float]) -> float:
    """Return the longest of some timers or expiries for which the search waits, or 0."""
    return max((length_s for length_s in lengths_s if length_s <= LONGEST_TIMER_S), default=0.0)


def stores_of(model: Model) -> list[System]:
    """Return the stores and the registry."""
    return [directory.settings for directory in model.directories if isinstance(directory.settings, System)]


def store_timeouts(model: Model) -> list[StoreTimeout]:
    """Return the timeouts of the stores, their queues and their consumers, from the shortest on."""
    found = set()
    for directory in model.directories:
        store = directory.settings
        if not isinstance(store, System):
            continue
        watches_clients = store.has_queues or bool(directory.services)
        if watches_clients or len(directory.members) > 1:  # a single server has no failover
            unused = *store._unused_timers, *(() if directory.services else store.of_discovery)
            for length_s in _timeouts_s(store, unused):
                found.add(StoreTimeout(length_s, not watches_clients, store.name))
    for service in model.services:
        for consumption in service.consumes:
            found |= {StoreTimeout(length_s, False, consumption.broker) for length_s in _timeouts_s(consumption.how)}
    return sorted(found)


def outage_limits_s(system: LintedSystem) -> dict[str, float]:
    """Return the longest outage for each store with an asynchronous replica that the scenario does not mention.

    Its failover loses confirmed writes, whatever the application does. That finding would hide all others.
    """
    limits_s, timeouts = {}, store_timeouts(system.model)
    maps = maps_by_shard(system.model)
    for store in stores_of(system.model):
        group = maps.get(store.name, store).name
        entries = (system.value_in_file(f"stores.{name}") for name in (store.name, group))
        written = {
            key for entry in entries if isinstance(entry, Mapping) for keys in entry.values() for key in keys or ()
        }
        lengths_s = [timeout.length_s for timeout in timeouts if timeout.store == store.name]
        if lengths_s and store._replication_keys and written.isdisjoint(store._replication_keys):
            limits_s[store.name] = BRIEF_OUTAGE * min(lengths_s)
    return limits_s


def _timeouts_s(settings: Settings, unused: Collection[str] = ()) -> Iterator[float]:
    """Yield each lease of some settings and of those inside them, plus the intervals that delay its detection."""
    leases_s, intervals_s = [], []
    for key, rule in settings.parameters.items():
        value, tuning = getattr(settings, rule.attribute or key, None), settings._tuning_of(key)
        if not value or key in unused:
            continue
        if tuning and tuning.kind == LEASE.kind:
            leases_s.append(value * tuning.periods)
        elif tuning and tuning.kind == INTERVAL.kind:
            intervals_s.append(value)
        elif isinstance(value, JobRetry):
            yield _longest_backoff_s(value)
        else:
            for part in value.values() if isinstance(value, Mapping) else [value]:
                if isinstance(part, Settings):
                    yield from _timeouts_s(part)
    yield from (lease_s + sum(intervals_s) for lease_s in leases_s)


def _longest_backoff_s(retry: JobRetry) -> float:
    """Return the delay before the last attempt of a failed message."""
    backoff = retry.backoff
    delay_s = backoff.initial_s
    for _ in range(retry.attempts - 2):
        delay_s = max(delay_s, min(delay_s * backoff.factor, backoff.max_s))
    if backoff.power:
        delay_s = max(delay_s, min(delay_s + (retry.attempts - 2) ** backoff.power, backoff.max_s))
    return delay_s + backoff.spread_s * (retry.attempts - 1)


def process_durations_s(model: Model) -> list[float]:
    """Return the values of the processes' parameters that are durations."""
    return [
        step.process.params.get(key, rule.default)
        for step in processes_of(model)
        for key, rule in PROCESSES[step.process.name].parameters.items()
        if rule.kind == "duration"
    ]
