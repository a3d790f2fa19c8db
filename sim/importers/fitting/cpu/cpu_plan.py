"""The input and the result of the CPU model, for one service."""

from dataclasses import dataclass, field

from sim.importers.fitting.cpu.contention import CpuContentionEstimate
from sim.importers.fitting.cpu.cpu_metrics import MeasuredCpu
from sim.importers.known import Basis, Keys, ServerRuntime, SystemPart, UncertainRange


@dataclass
class ServiceWorkload:
    """A service's requests, as they were recorded. Times are means for one request, with their queueing."""

    part: SystemPart
    server: ServerRuntime
    per_s: float
    replicas: int
    self_s: float
    store_calls_s: float = 0.0
    """Time in calls to databases that write no spans. Part of the wait for the service's own CPU is in it."""
    is_store: bool = False
    is_external: bool = False
    """Whether the service is run by a third party, so that no CPU demand is assumed for it."""
    host: str = ""
    """The machine that its spans name."""
    peak: float = 1.0
    """The highest recorded request rate, as a multiple of the mean rate `per_s`."""
    measured: MeasuredCpu | None = None
    contention: CpuContentionEstimate | None = None
    is_timed: bool = True
    """Whether `self_s` comes from measured latencies."""
    is_aggregate: bool = False
    """Whether the times come from metrics or logs, rather than from traces."""

    @property
    def max_usable_cores(self) -> int | None:
        """The maximum number of cores that one replica's runtime can use, if known and consistent with the measured
        usage."""
        server = self.server
        if not server.is_interpreted and not server.is_event_loop:
            return None
        bound = server.processes.value if server.processes else 1 if server.is_event_loop else None
        busy = self.measured.cpu_s * self.per_s * self.peak / self.replicas if self.measured else 0.0
        return bound if bound and busy < bound else None


@dataclass(frozen=True)
class CoreCount:
    """The cores of one replica or of a shared machine."""

    count: float
    basis: Basis
    why: str
    low: float = 0.0
    high: float = 0.0
    """Upper end of the plausible number of cores. Both `low` and `high` are 0 if the number is certain."""


@dataclass
class CpuPlan:
    """The CPU model of one service."""

    cpu_s: float = 0.0
    """CPU time per request in core-seconds; 0 if the service only waits."""
    basis: Basis = Basis.ASSUMED
    why: str = ""
    share: float = 0.0
    """The assumed CPU share of self time; 0 if `cpu_s` was measured or estimated."""
    self_scale: float = 1.0
    """The share of the recorded self time that is not queueing for a CPU. It does not apply if complete traces showed
    the queueing of each request."""
    calls_scale: float = 1.0
    """The share of the time in database calls that is not queueing."""
    cores: CoreCount = CoreCount(1.0, Basis.ASSUMED, "")
    utilization: float = 0.0
    worst_utilization: float = 0.0
    """The highest utilization that is plausible at the recorded load."""
    keys: Keys = field(default_factory=dict)
    unknowns: dict[str, UncertainRange] = field(default_factory=dict)
    wait_scale: float = 1.0
    """The share of the self time, after `self_scale`, that `cpu_wait` does not account for."""
    saturated_scale: float = 1.0
    """The assumed CPU time per request at saturation, as a multiple of `cpu_s`."""

    @property
    def is_demand_known(self) -> bool:
        """Whether the demand was measured or estimated, so that steps can be written as `cpu`."""
        return self.basis > Basis.ASSUMED and self.cpu_s > 0.0
