"""Concurrency limits observed in traces: the workers of each service and the connection pools of callers."""

from dataclasses import dataclass, field

from sim.importers.fitting.limits.limits import DetectedLimit

MIN_STARTS = 20
"""Minimum number of request starts at a concurrency level for conclusions about that level."""


@dataclass
class ObservedCapacity:
    """The observed concurrency and limits of one instance of a service."""

    instances: int
    most: int
    """Peak number of concurrent requests."""
    mean: float
    workers: int | None = None
    utilization: float = 0.0
    """CPU utilization from all requests, sampled or not; 0 unless the demand was measured or estimated."""
    waits: int = 0
    lag_s: float = 0.0
    """Time for which a worker is held beyond its span. The callers' self time is shorter by the same amount."""
    is_always_full: bool = False
    is_inside: bool = False
    """Whether the time that a request waits for a free worker is included in its trace span."""


@dataclass(frozen=True)
class ObservedPool:
    """The connection pool of one caller instance for its calls to a service."""

    size: int
    waits: int
    mean: float
    is_per_server: bool = False
    """Whether the caller has a separate pool for each instance of the called service."""

    def saturation_factor(self, scale: float) -> float:
        """Return the load multiple at which all connections are in use."""
        return self.size / max(self.mean * scale, 1e-9)


@dataclass
class ObservedLimits:
    """The concurrency limits and connection pools found in a recording."""

    length_s: float
    """Duration of the recording."""
    capacities: dict[str, ObservedCapacity] = field(default_factory=dict)
    pools: dict[tuple[str, str], ObservedPool] = field(default_factory=dict)
    slacks_s: dict[str, float] = field(default_factory=dict)
    """The resolution of each service's clocks."""
    by_endpoint: dict[int, ObservedCapacity] = field(default_factory=dict)
    """The concurrency of each consumer or job that shares a service with other work."""

    def instance_count(self, service: str) -> int:
        return self.capacities[service].instances if service in self.capacities else 1

    def add_pool(self, caller: str, callee: str, limit: DetectedLimit, held_s: float, is_per_server: bool) -> None:
        """Record a connection pool. `held_s` is the total time for which all calls held a connection."""
        count = self.instance_count(caller) * (self.instance_count(callee) if is_per_server else 1)
        self.pools[caller, callee] = ObservedPool(
            limit.size, limit.waits, held_s / self.length_s / count, is_per_server
        )
