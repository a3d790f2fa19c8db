"""The demand on mutexes, database locks and distributed locks: how long each request holds them exclusively."""

from collections.abc import Iterator

import numpy as np

from sim.core.station_kinds import lock_label
from sim.core.traffic import Trace
from sim.model.steps.by_region import callers_region
from sim.model.steps.lock import Lock
from sim.model.steps.mutex import Mutex
from sim.model.steps.step import EndpointName, Step
from sim.model.steps.transaction import Transaction
from sim.scenario.analysis.demand import ModelFlows, StationDemand


def mutex_demands(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the demand on each mutex of a service's busiest instance."""
    for endpoint, step, executions in flows.executions(Mutex):
        if step.is_exclusive:
            held_s = flows.times.mean_steps_duration_s(endpoint[0], step.steps)
            demand = executions * flows.at_busiest_instance(endpoint) * held_s
            yield StationDemand("lock", lock_label(step.key, endpoint[0]), 1.0, demand)


def _hottest_row_share(flows: ModelFlows, endpoint: EndpointName, step: Step, rows: int | None) -> np.ndarray:
    """Return, for each source, the share of a step's executions that lock the most frequent row."""
    if rows:
        return np.array(1.0 / rows)
    has_keys = [source.has_keys or isinstance(source.arrivals, Trace) for source in flows.model.sources]
    return np.where(has_keys, flows.key_shares_at(endpoint, step).max(axis=1), 1.0)


def _region_of(flows: ModelFlows, service: str, step: Lock | Transaction) -> str:
    return callers_region(next(one for one in flows.model.services if one.name == service), step)


def database_lock_demands(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the demand on the hottest row of each table. An exclusive lock of the table holds that row too, and so
    does an optimistic transaction, since only one of those that overlap can commit."""
    uses = [use for use in flows.executions(Transaction) if use[1].mode != "shared"]
    with_rows = {(step.store, step.table) for _, step, _ in uses if step.mode != "exclusive"}
    for endpoint, step, executions in uses:
        share = _hottest_row_share(flows, endpoint, step, 1 if step.mode == "exclusive" else step.rows)
        name = lock_label(step.table, step.store, is_row=(step.store, step.table) in with_rows)
        held_s = flows.times.mean_steps_duration_s(endpoint[0], step.steps, region=_region_of(flows, endpoint[0], step))
        unmeasured = (endpoint,) if step.mode == "optimistic" else ()
        yield StationDemand("lock", name, 1.0, executions * share * held_s, unmeasured)


def distributed_lock_demands(flows: ModelFlows) -> Iterator[StationDemand]:
    """Yield the demand on each lock of a store, or on that of the hottest key. A handover takes at least a round trip
    to the store and a commit."""
    for (service, endpoint), step, executions in flows.executions(Lock):
        region = _region_of(flows, service, step)
        held_s = flows.times.mean_steps_duration_s(service, step.steps, region=region)
        if step.store in flows.times.locations:
            round_trips_s = flows.times.round_trips_s(service, step.store)[flows.times.callers_in(service, region)]
            held_s += float(round_trips_s.mean()) + flows.times.commit_s(step.store)
        share = _hottest_row_share(flows, (service, endpoint), step, step._rows if step.is_per_key else 1)
        yield StationDemand(
            "lock", lock_label(step.key, step.store), 1.0, executions * share * held_s, ((service, endpoint),)
        )
