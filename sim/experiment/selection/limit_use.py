"""The use of locks, pools and the limits of clients and servers in each time window of a run.

A function that takes some instances returns measures with a row for each, unless it says otherwise.
"""

from collections.abc import Sequence

import numpy as np

from sim.core.names import Endpoint
from sim.core.station_kinds import ComputedLimit
from sim.engine.observed.more_windows import LOCK, ROW_LOCKS, is_recorded, recorded, recorded_rows
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.pools import ClientLimit
from sim.engine.observed.unrecorded import Unrecorded
from sim.experiment.selection.activity import Activity, ratio
from sim.experiment.selection.lifetimes import running_count, running_shares
from sim.experiment.selection.logged_locks import LockName
from sim.experiment.selection.resource_use import use_measures
from sim.experiment.selection.waits import attempts_to, mean_wait, requests_at
from sim.experiment.selection.windowed import Measures, Windowed, time_average


def _rows(activity: Activity, kind: str, names: Sequence[str], *columns: str) -> list[np.ndarray]:
    return [recorded_rows(activity.run, kind, names, column) for column in columns]


def _utilization(activity: Activity, label: str, shares: np.ndarray) -> Windowed:
    return time_average(label, "neither", shares, activity.lengths_s)._replace(unit="share")


def _rate_measures(activity: Activity, used_per_s: np.ndarray, capacity_per_s: np.ndarray) -> Measures:
    """Return the measures of a limit on a rate. A burst can take its utilization above 1 for a short time."""
    lengths_s = activity.lengths_s
    used, capacity = used_per_s * lengths_s, capacity_per_s * lengths_s
    return {
        "utilization": Windowed("utilization", "share", "neither", used, capacity, "ratio"),
        "throughput": Windowed("admitted requests", "rate", "more", used, lengths_s, "ratio"),
        "capacity": Windowed("sustained limit", "rate", "neither", capacity, lengths_s, "ratio"),
    }


def lock_use(lock: LockName, service: ServiceOutline | None, places: Sequence[str], activity: Activity) -> Measures:
    """Return the use of a lock at some instances of `service`, or at its store. One without a series was idle."""
    labels = list(map(lock.label_at, places))
    held, waiting, size = _rows(activity, LOCK, labels, "held", "waiting", "size")
    capacity = running_shares(activity, service, places) if service else np.maximum(size, 1.0)
    return use_measures(activity, "locks", held, waiting, capacity, arrivals=_lock_requests(activity, LOCK, labels))


def row_locks_use(lock: LockName, places: Sequence[str], activity: Activity) -> Measures:
    """Return the use of the locks of all rows of a table, at some places together."""
    labels = list(map(lock.label_at, places))
    held, waiting, busiest = _rows(activity, ROW_LOCKS, labels, "held", "waiting", "busiest")
    requests = _lock_requests(activity, ROW_LOCKS, labels)
    arrivals = None if requests is None else requests.sum(axis=0)
    return {
        "utilization": _utilization(activity, "utilization of each window's busiest lock", busiest.max(axis=0)),
        **use_measures(activity, "locks", held.sum(axis=0), waiting.sum(axis=0), None, arrivals=arrivals),
    }


def _lock_requests(activity: Activity, kind: str, labels: Sequence[str]) -> np.ndarray | None:
    """Return the requests for some locks, also for shared holds; None if they were not recorded."""
    if Unrecorded.LOCK_REQUESTS in activity.run.unrecorded:
        return None
    return recorded_rows(activity.run, kind, labels, "uses")


def connection_use(kind: str, service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    held, waiting, size = _rows(activity, kind, instances, "held", "waiting", "size")
    capacity, attempts = size * running_shares(activity, service, instances), attempts_to(activity, service, instances)
    measures = use_measures(activity, "connections", held, waiting, capacity, "connections")
    return measures | {"wait": mean_wait("call", waiting, attempts, activity.lengths_s)}


def rate_limit_use(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    assert service.rate_limit_per_s
    offered, lengths_s = requests_at(activity, service, instances), activity.lengths_s
    (rejected,) = _rows(activity, "instance", instances, "rejected")
    if not is_recorded(activity.run, "instance"):  # brief runs have only the failures of the whole service
        arrived, failed = (activity.gauge("service", [service.name], column) for column in ("offered", "failed"))
        rejected = offered * ratio(failed, arrived)
    capacity_per_s = service.rate_limit_per_s * running_shares(activity, service, instances)
    return {
        **_rate_measures(activity, np.maximum(offered - rejected, 0.0) / lengths_s, capacity_per_s),
        "offered": Windowed("arriving requests", "rate", "neither", offered, lengths_s, "ratio"),
    }


def adaptive_limit_use(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
    """Return the use of an adaptive concurrency limit, whose value the journal has at a hundred times."""
    run, rows = activity.run, {name: row for row, name in enumerate(instances)}
    limits = np.zeros((len(rows), len(run.windows)))
    for line in run.logged("limit", "limits"):
        if line.subject in rows:
            own = limits[rows[line.subject]]
            own[(run.windows.start_s >= line.time_s) | (own == 0.0)] = line.number
    present, queued = (activity.gauge("instance", instances, column) for column in ("in_system", "queue"))
    capacity = limits * running_shares(activity, service, instances)
    return use_measures(
        activity, "slots", present, queued, capacity, arrivals=requests_at(activity, service, instances)
    )


def client_limit_use(kind: str, pool: ClientLimit, activity: Activity) -> Measures:
    (columns,), outline = recorded(activity.run, kind, [pool.name]), activity.outline
    servers = running_count(activity, outline.service(pool.service), pool.servers)
    size = np.minimum(columns["size"] + columns["size_per_server"] * servers, columns["largest_size"])
    capacity = size * _running_clients(pool, activity)
    return _client_measures(
        pool, activity, columns["uses" if pool.bound.is_rate else "held"], columns["waiting"], capacity
    )


def estimated_client_limit_use(pool: ClientLimit, activity: Activity) -> Measures:
    """Return the use of a limit without a meter, as in brief runs, from the calls that are subject to it."""
    calls, lengths_s = activity.calls_through(pool), activity.lengths_s
    demands = (one.started / lengths_s if pool.bound.is_rate else one.mean_in_flight for one in calls)
    demand = sum(demands, np.zeros_like(lengths_s))
    # A limit per server counts for those that are called.
    sizes = [activity.run.scope("instance", name).total.offered for name in pool.servers]
    servers = max(round(sum(sizes) / max(*sizes, 1)), 1) if pool.bound.is_per_server else 1
    capacity = pool.bound.most * servers * _running_clients(pool, activity)
    used = np.minimum(demand, capacity)
    measures = _client_measures(pool, activity, used, None if pool.bound.is_rate else demand - used, capacity)
    return {name: one._replace(label=f"{one.label} (estimated)") for name, one in measures.items()}


def _running_clients(pool: ClientLimit, activity: Activity) -> np.ndarray:
    """Return the clients that have a limit. Those in other regions may call another copy of the service."""
    if pool.scopes == "request":
        return np.full_like(activity.lengths_s, pool.clients)
    client = activity.outline.service(pool.client)
    calling_share = min(pool.clients / max(client.max_running_instances + len(client.new), 1), 1.0)
    return np.asarray(calling_share * running_count(activity, client, client.all_instances))


def _client_measures(
    pool: ClientLimit, activity: Activity, used: np.ndarray, waiting: np.ndarray | None, capacity: np.ndarray
) -> Measures:
    calls = sum((one.started for one in activity.calls_through(pool)), np.zeros_like(activity.lengths_s))
    if waiting is None:
        offered = Windowed("arriving calls", "rate", "neither", calls, activity.lengths_s, "ratio")
        return _rate_measures(activity, used, capacity) | {"offered": offered}
    measures = use_measures(activity, "slots", used, waiting, capacity, "calls", calls)
    if pool.bound.is_rate:
        return _rate_measures(activity, used, capacity) | {name: measures[name] for name in ("waiting", "wait")}
    return measures


def computed_use(limit: ComputedLimit, activity: Activity) -> Measures:
    """Return the measured requests for a limit, and the utilization that follows from their computed demand."""
    lengths_s, offered = activity.lengths_s, np.zeros_like(activity.lengths_s)
    for endpoint in map(Endpoint.parse, limit.endpoints):
        for calls in activity.calls_to(endpoint.service):
            if calls.name.to == endpoint:
                offered += calls.attempts_per_call * calls.started
    shares = np.minimum(offered / lengths_s * limit.utilization / limit.rate_per_s, 1.0)
    return {
        "utilization": _utilization(activity, "utilization (computed)", shares),
        "offered": Windowed("requests that need it", "rate", "neither", offered, lengths_s, "ratio"),
    }
