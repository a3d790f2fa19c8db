"""Settings of machines and processes: disks, CPU limits, memory, clocks, workers, probes, startup and shutdown."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from sim.core.distributions import Distribution
from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, SIZE, Settings, choice_setting, required_setting, setting
from sim.core.tuning import CONCURRENCY_CAP, FAILURE_THRESHOLD, PROBE_INTERVAL, PROBE_TIMEOUT
from sim.core.units import format_size
from sim.model.regional_copies import PER_REGION

SLACK = 1e-9
"""Rounding tolerance for sums of cores, so that ten requests of 100m fit into one core."""
METRICS_EVERY_S = 15.0
"""Scrape interval of instance metrics: `--metric-resolution` in the released manifests of metrics-server."""


@dataclass(frozen=True, slots=True)
class Disk(Settings):
    """A disk with a single queue.

    A read or write takes `access` plus bytes / `bytes_per_s`, and a flush takes `fsync`. None means no time; if `fsync`
    is None, nothing is flushed. With `iops`, the access times of several operations overlap.
    """

    access: Distribution | None = setting("distribution", "time until an operation begins", None, example="100us")
    fsync: Distribution | None = setting("distribution", "time of a flush", None, example="exponential(2ms)")
    bytes_per_s: float | None = setting(
        "byte_rate", "the transfer rate", None, key="throughput", example="500MB/s", **SIZE
    )
    iops: float | None = setting(
        "number",
        "the maximum operations per second; access times then overlap",
        None,
        at_least=1.0,
        example="3000",
        left_out="one access at a time",
    )

    some_of = ("access", "throughput", "fsync", "iops")


@dataclass(frozen=True, slots=True)
class Cgroup(Settings):
    """A container's CPU request and limit, as Kubernetes sets them in Linux cgroups
    (`sim.kernel.resources.scheduler`)."""

    limit: float | None = setting(
        "cores",
        "an instance's CPU limit: cores that it may use on average in each period",
        None,
        at_least=0.001,
        example="500m",
    )
    request: float | None = setting(
        "cores",
        "the CPU request: the weight on a saturated node, and an autoscaler's 100 % utilization; by default the limit",
        None,
        at_least=0.001,
        example="100m",
    )
    period_s: float = setting(
        "duration", "the period over which the limit is enforced", 0.1, at_least=0.001, at_most=1.0, example="10ms"
    )

    some_of = ("limit", "request")

    @property
    def requested_cores(self) -> float:
        return self.request or self.limit or 1.0

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.limit is None and "period" in given:
            yield InputProblem(("period",), "there is no CPU limit to enforce; remove it", is_idle=True)
        if self.limit is not None and self.requested_cores > self.limit:
            yield InputProblem(
                ("request",), f"got {self.requested_cores:g} cores; must be at most the limit of {self.limit:g}"
            )


@dataclass(frozen=True, slots=True)
class Scheduler(Settings):
    """Time slicing: up to `at_once` CPU bursts run for one slice each, while the others wait in a single queue."""

    slice_s: float = setting(
        "duration",
        "time slice: how long a CPU burst runs before a waiting one preempts it",
        0.003,
        at_least=1e-5,
        example="5ms",
    )
    at_once: int | None = setting(
        "integer",
        "CPU bursts that run in parallel, like GOMAXPROCS; by default one per core",
        None,
        at_least=1,
        at_most=100_000,
        example="4",
        also=("gomaxprocs",),
    )
    tick_s: float = 0.0
    """The period of the timer ticks at which time slices end; with 0 they end exactly on time. Only the default
    scheduler sets it."""


SCHEDULERS = {
    "go@1.25": Scheduler(0.010),
    "go@1.24": Scheduler(0.010),
    "linux@6.6": Scheduler(0.003),
    "cpython@3.13": Scheduler(0.005, 1),
}
"""Time slices of real schedulers. Go: `forcePreemptNS` in runtime/proc.go. Linux: `base_slice_ns` with 8 or more cores,
in kernel/sched/fair.c. CPython: `sys.getswitchinterval()`, with one lock for all threads."""
AWARE_OF_LIMITS = "go@1.25"
"""The Go version whose GOMAXPROCS is the CPU limit rounded up, and at least 2 (runtime/cgroup_linux.go). Older versions
use all cores."""


@dataclass(frozen=True, slots=True)
class Memory(Settings):
    """Memory use of a process, which is killed above its limit. None means that it has no limit of its own."""

    limit_bytes: float | None = setting(
        "size", "the limit above which the process is killed", None, example="512MB", **SIZE
    )
    base_bytes: float = setting("size", "the memory use of an idle process", 0.0, example="200MB", **SIZE)
    task_bytes: float = setting(
        "size", "the memory for each queued or running request", 0.0, key="per_request", example="2MB", **SIZE
    )

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if not self.base_bytes + self.task_bytes:
            text = "the memory use of the process is not given; write e.g. base: 200MB, or per_request: 2MB"
            yield InputProblem((), text, is_idle=True)
        least = self.base_bytes + self.task_bytes
        if self.limit_bytes is not None and self.limit_bytes < least:
            text = f"got {format_size(self.limit_bytes)}, but the process with one request holds {format_size(least)}"
            yield InputProblem(("limit",), f"{text}; must be at least that")


@dataclass(frozen=True, slots=True)
class Clock(Settings):
    """A node's clocks. Both run (1 + `drift`) times as fast as true time, and the wall clock starts `offset_s`
    ahead."""

    drift: float = setting(
        "drift", "how much faster than true time the clock runs", 0.0, at_least=-0.1, at_most=0.1, example="50ppm"
    )
    offset_s: float = setting(
        "duration", "how far ahead the wall clock is at time 0", 0.0, at_least=-1e9, at_most=1e9, example="-20ms"
    )

    some_of = ("drift", "offset")


@dataclass(frozen=True, slots=True)
class SpeedVariation(Settings):
    """Random changes of a machine's speed around its mean."""

    cv: float = setting("number", "standard deviation of the speed ÷ its mean", 0.15, above=0, at_most=1, example="0.2")
    over_s: float = setting("duration", "the correlation time of the speed", 5.0, at_least=0.1, example="10s")


@dataclass(frozen=True, slots=True)
class CoreContention(Settings):
    """CPU time that the threads of an instance lose to each other: Amdahl's law for throughput."""

    each: float = setting(
        "number", "the share of CPU time that each further core adds", 0.05, at_least=0, at_most=1, example="0.1"
    )
    above: float = setting("number", "the cores for which the `cpu` steps are written", 1.0, at_least=1, example="2")
    single_core: float = setting(
        "number", "the factor on the `cpu` steps with at most one usable core", 1.0, above=0, at_most=1, example="0.9"
    )

    def factor(self, cores: float) -> float:
        """Return the factor on the CPU time of an instance that can use this many cores."""
        if cores <= 1.0:
            return self.single_core
        return max((1.0 + self.each * (cores - 1.0)) / (1.0 + self.each * (self.above - 1.0)), 1.0)


@dataclass(frozen=True, slots=True)
class WarmUp(Settings):
    """CPU bursts run at `speed` times their full speed until `for_s` has passed and `requests` have been served."""

    for_s: Distribution | None = setting(
        "distribution", "the duration of the warm-up, with or without requests", None, above=0, example="30s"
    )
    speed: float = setting("number", "share of the full speed during the warm-up", 1.0, above=0, below=1, example="0.3")
    requests: int | None = setting(
        "integer",
        "how many requests an instance must serve to be warm",
        None,
        at_least=1,
        at_most=10**12,
        example="5000",
    )

    some_of = ("for", "requests")

    @classmethod
    def required(cls) -> list[str]:
        return ["speed"]


@dataclass(frozen=True, slots=True)
class Start(Settings):
    """How an instance starts: it is unavailable while it boots, and slow while it warms up. All are warm at time 0."""

    boot: Distribution | None = setting(
        "distribution", "the time from the start until an instance accepts requests", None, above=0, example="5s"
    )
    warm_up: WarmUp | None = setting("settings", "how slow it is at first", None, of=WarmUp)
    boot_cpu: Distribution | None = setting(
        "distribution", "CPU time needed to boot; booting still takes at least `boot`", None, above=0, example="20s"
    )
    boot_threads: int = setting("integer", "threads that share `boot_cpu`", 1, at_least=1, at_most=100_000, example="4")

    some_of = ("boot", "warm_up", "boot_cpu")

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.boot_cpu is None and "boot_threads" in given:
            yield InputProblem(("boot_threads",), "the boot uses no CPU; remove it, or add boot_cpu: 20s", is_idle=True)

    def shortest_boot_s(self, cores: float) -> float:
        """Return the mean boot time in seconds of an instance with `cores` cores on an otherwise idle node."""
        computing_s = self.boot_cpu.mean() / min(self.boot_threads, cores) if self.boot_cpu else 0.0
        return max(self.boot.mean() if self.boot else 0.0, computing_s)


@dataclass(frozen=True, slots=True)
class Stop(Settings):
    """Graceful shutdown of an instance, as for a Kubernetes pod (`sim.engine.lifecycle.stops`)."""

    _product_defaults: ClassVar = {"Kubernetes": ("grace",)}

    pre_stop_s: float = setting("duration", "a sleep before SIGTERM", 0.0, at_least=0, example="5s")
    on_sigterm: str = choice_setting("what the process does after SIGTERM and its `drain`", "finish", "exit", "ignore")
    grace_s: float = setting(
        "duration",
        "the time from the start of the shutdown to SIGKILL, which comes at least 2 s after SIGTERM",
        30.0,
        at_least=0,
        also=("grace period", "termination grace period", "termination grace period seconds"),
    )


@dataclass(frozen=True, slots=True)
class DisruptionBudget(Settings):
    """A Kubernetes PodDisruptionBudget. An integer is a number of instances, and a float is a share of them."""

    min_available: int | float | None = setting("pods", "instances that have to stay ready", None, example="2")
    max_unavailable: int | float | None = setting("pods", "instances that may be missing", None, example="25%")

    some_of = ("min_available", "max_unavailable")

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.min_available is not None and self.max_unavailable is not None:
            yield InputProblem((), "got min_available and max_unavailable; must be only one of them; remove the other")

    def min_ready_instances(self, pods: int) -> int:
        """Return how many of `pods` instances must be ready.

        Both kinds of share are rounded up (`getExpectedPodCount` in `pkg/controller/disruption` of Kubernetes 1.35).
        """
        given = self.min_available if self.max_unavailable is None else self.max_unavailable
        count = given if isinstance(given, int) else math.ceil(round((given or 0.0) * pods, 9))
        return count if self.max_unavailable is None else max(pods - count, 0)


@dataclass(frozen=True, slots=True)
class Growth(Settings):
    """Autoscaling settings of a node group (`sim.systems.scaling.nodes`)."""

    max: int = required_setting("integer", "the maximum number of nodes", at_least=1, at_most=100_000, example="8")
    provision: Distribution = required_setting(
        "distribution", "the time from requesting a node until it accepts instances", above=0, example="3min"
    )
    scan_s: float = setting("duration", "the interval between scans", 10.0, at_least=0.1, also=("scan interval",))
    unneeded_s: float = setting(
        "duration",
        "how long an added node must be empty before it is removed",
        600.0,
        above=0,
        also=("scale down unneeded time",),
    )
    per: str | None = setting(
        "word",
        "`region`: each region grows by itself, up to `max` nodes",
        None,
        words=PER_REGION,
        example="region",
        left_out="`max` counts all regions",
    )


@dataclass(frozen=True, slots=True)
class ContainerProbe(Settings):
    """A liveness or startup probe of a kubelet (`sim.systems.registries.kubernetes.probes`)."""

    _product_defaults: ClassVar = {"Kubernetes": ("period", "timeout", "failures")}

    period_s: float = setting("duration", "the interval between probes", 10.0, at_least=0.01, also=("period seconds",))
    timeout_s: float = setting(
        "duration",
        "the probe's timeout: how long it waits for an answer",
        1.0,
        above=0,
        also=("timeout seconds",),
        tuning=PROBE_TIMEOUT,
    )
    failures: int = setting(
        "integer",
        "failures in a row that restart the instance",
        3,
        at_least=1,
        also=("failure threshold",),
        tuning=FAILURE_THRESHOLD,
    )
    initial_delay_s: float = setting(
        "duration", "the delay from a start to the first probe", 0.0, at_least=0, also=("initial delay seconds",)
    )
    endpoint: str | None = setting(
        "name",
        "the endpoint to probe",
        "",
        words=NEVER,
        example="health",
        left_out="`health`, else no steps",
    )


@dataclass(frozen=True, slots=True)
class ReadinessProbe(Settings):
    """A service's readiness probe, for `registry: kubernetes` (`sim.systems.registries.kubernetes.node`)."""

    period_s: float = setting(
        "duration", "the interval between probes", 10.0, at_least=0.01, also=("period seconds",), tuning=PROBE_INTERVAL
    )
    timeout_s: float = setting(
        "duration",
        "the probe's timeout: how long it waits for an answer",
        1.0,
        above=0,
        also=("timeout seconds",),
        tuning=PROBE_TIMEOUT,
    )
    failures: int = setting(
        "integer",
        "failures in a row that make the instance unready",
        3,
        at_least=1,
        also=("failure threshold",),
        tuning=FAILURE_THRESHOLD,
    )
    successes: int = setting(
        "integer", "successes in a row that make the instance ready", 1, at_least=1, also=("success threshold",)
    )
    initial_delay_s: float = setting(
        "duration", "the delay from a start to the first probe", 0.0, at_least=0, also=("initial delay seconds",)
    )
    endpoint: str | None = setting(
        "name",
        "the endpoint to probe",
        "",
        words=NEVER,
        example="health",
        left_out="`health`, else no steps",
    )


UNPROBED = ReadinessProbe(period_s=math.inf, endpoint=None)
"""Readiness settings of a pod without a probe, which is ready as soon as its process is up."""


@dataclass(frozen=True, slots=True)
class Threads(Settings):
    """A thread pool: each request holds a worker for its whole handler."""

    workers: int = required_setting(
        "integer", "how many requests are served at once", at_least=1, example="64", tuning=CONCURRENCY_CAP
    )
    queue: int | None = setting(
        "integer", "how many requests may wait; unlimited if omitted", None, at_least=0, example="128"
    )


@dataclass(frozen=True, slots=True)
class EventLoop:
    """Execution model of a single-threaded event loop: CPU bursts run one at a time on one core, in the order in which
    they became ready, while waits overlap."""


@dataclass(frozen=True, slots=True)
class LimitedLoop(Threads, EventLoop):
    """An event loop with a limit on concurrent requests, such as a Node.js server with `limit: fixed`."""


@dataclass(frozen=True, slots=True)
class Goroutines:
    """Execution model of goroutines: any number of tasks share the instance's cores, and a waiting task uses no
    resources."""


Concurrency = Threads | EventLoop | Goroutines
