"""The kinds of resource (station) that limit throughput, shared by `select` and `dsim explain`."""

from collections.abc import Callable
from typing import Any, NamedTuple


class ResourceKind(NamedTuple):
    """The labels and properties of one kind of station."""

    noun: str
    """The name of such a station in a sentence: `the rate limit of api-1`."""
    capacity: str
    """What its capacity counts, as the table of `dsim explain` shows it."""
    is_rate: bool = False
    """Whether its capacity is in calls per second. Otherwise it is a number of slots, such as cores or workers."""
    is_held: bool = False
    """Whether a request keeps its slot while it waits for other stations, so that their queues can fill this one."""
    measured_as: str = ""
    """The kind under which a run reports it, if that differs."""
    preposition: str = "of"


STATION_KINDS: dict[str, ResourceKind] = {
    "cpu": ResourceKind("CPU", "cores"),
    "instance": ResourceKind("cores", "share of cores", measured_as="cpu"),
    "event loop": ResourceKind("event loop", "event loop", measured_as="cpu"),
    "node": ResourceKind("cores", "cores"),
    "workers": ResourceKind("workers", "workers", is_held=True),
    "disk": ResourceKind("disk", "disk"),
    "link": ResourceKind("bandwidth", "bandwidth"),
    "queue": ResourceKind("prefetch", "prefetch", is_held=True),
    "rate limit": ResourceKind("rate limit", "requests a second", is_rate=True),
    "pool": ResourceKind("pool", "calls at once", is_held=True),
    "lock": ResourceKind("lock", "lock", is_held=True, preposition="on"),
    "partition": ResourceKind("partition limit", "requests a second per partition", is_rate=True),
    "connections": ResourceKind("connection limit", "connections", is_held=True),
    "concurrency limit": ResourceKind("concurrency limit", "requests at once", is_held=True),
    "ports": ResourceKind("local port range", "new connections a second", is_rate=True),
    "batch": ResourceKind("batch processing", "batches at once"),
}
PROCESS_RESOURCE = "resource"
"""The kind of a resource that a process has named. Only a run shows it, so `dsim explain` has no such stations."""
INSTANCE_CAPACITIES: dict[str, Callable[[Any], float | None]] = {}
"""The further kinds that `@mechanism(capacity=…)` registers, each with its function of a `sim.model.Service`."""


def resource_kind(kind: str) -> ResourceKind:
    """Return the labels and properties of a kind. One that a plugin did not register is labelled with its name."""
    if kind in INSTANCE_CAPACITIES:
        return ResourceKind(kind, f"requests a second ({kind})", is_rate=True)
    return STATION_KINDS.get(kind, ResourceKind(kind, kind, is_held=kind == PROCESS_RESOURCE))


def lock_label(key: str, owner: str, *, is_row: bool = False) -> str:
    """Return the name of a lock in the static analysis."""
    return f"the hottest row of {key} at {owner}" if is_row else f"{key} at {owner}"


class ComputedLimit(NamedTuple):
    """A station whose demand follows from the scenario's settings, for use where a run does not measure it."""

    kind: str
    name: str
    members: tuple[str, ...]
    endpoints: tuple[str, ...]
    """The endpoints whose requests use the station, as `service.endpoint`."""
    utilization: float
    """The utilization at `rate_per_s`; above 1 if the station is overloaded."""
    rate_per_s: float
    """The declared rate of requests to `endpoints`."""
    skew: str = ""
    """Why this station saturates before its peers: `the hottest key gets 40 % of the requests`."""
