"""The measurements of one replication."""

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

import numpy as np

from sim.core.compiled.histogram import BINS, quantile
from sim.core.names import CallName
from sim.core.timer_names import TimedEvent
from sim.engine.observed import processes
from sim.engine.observed.failure_origins import FailureOrigin
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.path_totals import PathTotals
from sim.engine.observed.period_table import FlowPeriods
from sim.engine.observed.series import HasWindows, Series
from sim.engine.observed.unrecorded import Unrecorded
from sim.model.reasons import Reasons, reasons_from_data

if TYPE_CHECKING:
    import pandas as pd

    from sim.engine.observed.instance_calls import InstanceCalls
    from sim.engine.observed.traces import AttemptSample, Traced

ScopeKind = Literal[
    "source",
    "request",
    "call",
    "endpoint",
    "service",
    "instance",
    "node",
    "disk",
    "link",
    "span",
    "done",
    "queue",
    "workers",
    "delivery",
    "flow",
]
CALLS = ("request", "call")
"""The kinds of measured object that describe a service from its callers' side, and are named by a `CallName`."""


@dataclass
class Counts:
    """Request counts; always offered = sum(outcomes) + unfinished. At a server the outcomes are ok, error, shed,
    refused, lost, killed and cancelled."""

    offered: int
    outcomes: dict[str, int]
    unfinished: int
    good: int
    """Number of successful requests within the class's SLO latency; all of them if none is declared."""


@dataclass
class LatencyStats:
    """Latency statistics of the successful requests that arrived during the measured interval: exact moments, and the
    non-empty bins of a histogram for quantiles."""

    count: int
    mean_s: float
    variance_s2: float
    min_s: float
    max_s: float
    bins: np.ndarray
    """Numbers of the occupied bins of `sim.core.compiled.histogram`, ascending, int32."""
    bin_counts: np.ndarray
    """The count of each occupied bin, int64."""

    @property
    def _is_from_periods(self) -> bool:
        """Whether it was merged from periods, which keep coarser bins and no extremes."""
        return self.count > 0 and bool(np.isnan(self.max_s))

    @property
    def histogram(self) -> np.ndarray:
        """Counts of all bins, shape (sim.core.compiled.histogram.BINS,), int64."""
        assert len(self.bins) or not self.count, (
            "a run in summary form keeps latency histograms only for its traffic sources and calls"
        )
        counts = np.zeros(BINS, np.int64)
        counts[self.bins] = self.bin_counts
        return counts

    def quantile_s(self, q: float, failures: int = 0) -> float:
        """The q-quantile in seconds, to within 0.1 %; `failures` more requests rank as infinitely slow."""
        return quantile(self.histogram, q, failures)


@dataclass
class Scope:
    """The measurements of one traffic class, call, endpoint, service, instance or node.

    Kinds, with examples of names: `source` "users" (a traffic class); `request` "users → api.main" (one endpoint of its
    mix); `call` "gateway.checkout → cart.read" (as the caller sees it, including retries); `endpoint` "cart.read",
    `service` "cart", `instance` "cart-1" and `node` "app-1" (as the server sees it, from arrival to response); `span`
    "users from 70 s to 90 s" (what began in that part of the run); `flow` "jobs.mail → worker.send" (one kind of
    background work, timed from the request that caused it).
    """

    kind: ScopeKind
    name: str
    cohort: Counts
    total: Counts
    latency: LatencyStats
    throughput_per_s: float
    """Successful completions per second between the end of the warm-up and the end of the run, regardless of when the
    requests were sent."""
    goodput_per_s: float
    attempts: dict[str, int] = field(default_factory=dict)
    """For calls, requests and traffic classes: the number of attempts in the whole run by outcome, plus `unfinished`
    and `started`. For a time span of a run: the requests `sent` in it."""
    cached: dict[str, int] = field(default_factory=dict)
    """For calls with a cache: the number of measured calls that were cache `hits`, and that `joined` another call's
    request for the same key."""
    unasked: float = 0.0
    """For a closed-loop traffic class, its endpoints and its work: the number of requests that users did not send
    because they were stuck waiting for a response. They count as unsuccessful."""
    causes: dict[str, int] = field(default_factory=dict)
    """The attempts that failed because of their connection, by cause (`sim.kernel.state.codes.CAUSES`)."""
    connections: dict[str, int] = field(default_factory=dict)
    """For calls over TCP, in the whole run: the connections `opened`, and the handshakes that a full accept queue
    `dropped`."""
    work: dict[str, float] = field(default_factory=dict)
    """For a `request` or a `flow` of jobs: what happened to its measured items besides their outcome. `backlog_s` is
    the longest wait before work began and `wait_total_s` the sum of these waits; the other entries are the counts of
    `Results.flows`. Those that are 0 are left out, except for `backlog_s`."""

    @property
    def call(self) -> CallName:
        """The caller and callee, if these measurements are of a call or a request (the kinds in `CALLS`)."""
        return CallName.parse(self.name)

    @property
    def intended_request_count(self) -> int:
        """Number of measured requests, including those that closed-loop users did not send because they were stuck
        waiting for a response."""
        return self.cohort.offered + round(self.unasked)

    @property
    def unsuccessful_count(self) -> int:
        """Number of measured requests that failed, were unanswered when the run ended, or were never sent because of an
        unanswered request."""
        return self.intended_request_count - self.cohort.outcomes.get("ok", 0)


def span_name(source: str, span: tuple[float, float]) -> str:
    """Return the name under which a traffic class's metrics for the time span [from, to), in seconds, are stored."""
    return f"{source} from {span[0]:.12g} s to {span[1]:.12g} s"


@dataclass
class Gauge:
    """Time averages over [warm-up, end] for an instance, node, disk, queue, link, pool of Go-channel workers, or a
    resource or wait of a process."""

    kind: Literal["instance", "node", "disk", "queue", "workers", "link", "resource", "wait"]
    name: str
    """The name of the resource. A disk has its node's name; workers, resources and waits have one like
    `image-1 resizers`."""
    in_system_mean: float
    """Mean number of tasks waiting or in service; for a disk, operations."""
    queue_mean: float
    """Mean number of tasks waiting for a worker, bursts waiting for a core, or operations waiting for a disk."""
    busy_cores_mean: float
    """Mean busy cores. For workers: those that are neither idle nor blocked on a channel. For a queue: the messages
    that consumers hold. For the resource of a process: the units in use."""
    utilization: float
    """`busy_cores_mean` divided by the capacity: the node's cores, the instance's usable cores, the workers, or the
    consumers' total prefetch; a disk counts as one."""
    throttled_share: float = 0.0
    """The share of time for which an instance was throttled by its CPU limit."""


@dataclass
class Blame:
    """A group of traced requests that failed or were delayed at the same place (`sim.engine.observed.blame`).

    `how` is the reason: they waited in its `queue` or were rejected; its own `work` was slow; it `fails`, is `dead` or
    is `silent`; the network was slow (`way`); or the caller queued them (`line`) or rejected them (`barred`).
    """

    is_bad: bool
    """True if the requests of this group failed or were late; False if they are the slowest of the other requests."""
    how: str
    path: list[str]
    """The traffic class of these requests, followed by the services on their path up to where they lost their time."""
    followed: int
    requests: float
    """Estimated number of requests in the whole run that this group of traced requests represents."""
    first_s: float
    last_s: float
    """The arrival times of the first and the last request of this group, in seconds."""
    spent_s: float
    """The median time, in seconds, that these requests spent where they lost their time."""
    timed_out: float
    turned_away: float
    """The shares of these requests that timed out, and that were shed."""
    held_by: str
    """For requests that waited in a service's queue: the dependency that its workers were mostly blocked on, if any."""
    instances: dict[str, int]
    """The instances at which most of this group's failed or slow requests lost their time, with the number of requests
    at each."""
    harm: str = ""
    """`failed` or `late`; empty for the slowest of the other requests."""
    outcome: str = ""
    """`unavailable` if they found no instance, `shed` if the service rejected them, `silent` if it died without a
    response; otherwise empty."""
    queued_at: str = ""
    """The service on the path at which they found no free worker. The other fields then describe its holders."""
    times_s: list[float] = field(default_factory=list)
    """The arrival time of each followed request."""
    reasons: Reasons = ()
    """Why they failed there. Empty if they only lost time or met a timeout."""

    def __post_init__(self) -> None:
        self.reasons = reasons_from_data(self.reasons)


class SampledPeriod(NamedTuple):
    """A steady period [start, end) of which one second in `weight` was simulated, and counted `weight` times."""

    start_s: float
    end_s: float
    weight: int


class HandlerTime(NamedTuple):
    """The total time of the traced requests that an endpoint served, without their waits for a worker."""

    endpoint: str
    requests: int
    self_s: float
    """The time in which they had no call in flight."""
    in_calls_s: float
    calls_s: float
    """The sum of their calls' durations, which exceeds `in_calls_s` if calls overlap."""
    uneven_calls: Sequence[tuple[str, str, float]] = ()
    """For calls that some traffic classes make more often than others, as after a cache: the called endpoint, a class,
    and its attempts per request, relative to those of all classes."""


@dataclass
class Run:
    """Metrics of one replication of one variant."""

    scenario: str
    variant: str
    replication: int
    seed: int
    warmup_s: float
    duration_s: float
    stopped: str | None
    """The reason why the run stopped early, or None. Results up to that time are kept."""
    stopped_at_s: float
    """The simulated time at which the run ended, including the final phase in which requests in flight finish."""
    scopes: list[Scope]
    gauges: list[Gauge]
    windows: Series
    """The time series: offered, ok, good (ok within the SLO latency), failed (neither ok nor cancelled), cancelled,
    latency_mean_s; p50_s and p99_s for sources, where failures rank as infinitely slow; mean in_system, queue and
    utilization for instances, nodes and disks; in_system, queue and oldest_s (age of the oldest message) for queues.
    With several sources, each also has all_p50_s and all_p99_s, the quantiles of all traffic together."""
    requests: Path | None
    """Parquet file of recorded requests (record: sample | all): index, source, endpoint, intended_s, latency_s,
    outcome, attempts, instance, key, priority, size_bytes."""
    events: int
    wall_s: float
    faults: list[tuple[str, float, float]] = field(default_factory=list)
    """The (name, start_s, end_s) of each occurrence of a fault."""
    journal: Sequence[JournalEntry] = ()
    """The control plane's events, in time order."""
    violations: list[str] = field(default_factory=list)
    """The violations that the safety checkers found, one sentence each."""
    traced: "Traced | None" = None
    """The traced requests, if tracing was requested."""
    blame: list[Blame] = field(default_factory=list)
    """Where failed and slow requests lost their time; only in the runs of experiments."""
    sample: "AttemptSample | None" = None
    """The reduced sample of traced call attempts that the web page draws. Only runs made for the page (brief runs) have
    it, in place of `traced`."""
    sampled: Sequence[SampledPeriod] = ()
    """The periods that were sampled (`run.sampling`); all other time was simulated in full."""
    fault_free: HasWindows | None = field(default=None, compare=False, repr=False)
    """The same run without its faults and rollouts; reading its `windows` may simulate it."""
    control_events: int = field(default=0, compare=False, repr=False)
    """The number of events that the control plane scheduled in Python; 0 in saved results."""
    failure_origins: Sequence[FailureOrigin] = field(default=(), repr=False)
    """The reasons for which the attempts of each call failed."""
    _timed_events: Sequence[TimedEvent] = field(default=(), compare=False, repr=False, kw_only=True)
    """The timers and limits that made the events of the journal happen."""
    _handler_times: Sequence[HandlerTime] = field(default=(), compare=False, repr=False, kw_only=True)
    """How the traced requests spent their time in each endpoint; only in the runs of experiments."""
    _flow_periods: FlowPeriods | None = field(default=None, compare=False, repr=False, kw_only=True)
    """The flows by period, traffic class and region; None in brief runs."""
    _path_totals: PathTotals | None = field(default=None, compare=False, repr=False, kw_only=True)
    """Where a sample of each flow spent its time; None without tracing."""
    _packages: Sequence[str] = field(default=(), compare=False, repr=False, kw_only=True)
    """The top-level modules that hosted applications have imported."""
    _library_versions: dict[str, str] = field(default_factory=dict, compare=False, repr=False, kw_only=True)
    """The versions of the libraries among them, in the process that has simulated the run."""
    _more_windows: Series | None = field(default=None, compare=False, repr=False, kw_only=True)
    """Further series over the same windows, which are in no released table; None in brief runs."""
    _capacities: dict[str, dict[str, float]] = field(default_factory=dict, compare=False, repr=False, kw_only=True)
    """The capacity of each gauge, by its kind and its name."""
    _instance_calls: "InstanceCalls | None" = field(default=None, compare=False, repr=False, kw_only=True)
    """Whose requests each instance received; None without tracing, and in sampled runs."""
    unrecorded: frozenset[Unrecorded] = field(default=frozenset(), compare=False, repr=False, kw_only=True)
    """The measurements that the folder of a loaded run lacks. Their fields are empty or None."""

    def recorded(self, name: str) -> processes.Recorded:
        """Return the `count`, `sum`, `mean`, `min`, `p50`, `p95`, `p99` and `max` of the values that processes gave
        `self.record` under a name in the measured interval."""
        lines = (line for line in self.journal if line[1:4] == (processes.COMPONENT, processes.RECORDED, name))
        return processes.RECORDED_VALUES.read(next((json.loads(line.detail) for line in lines), {}))

    def __repr__(self) -> str:
        cohorts = [scope.cohort for scope in self.scopes if scope.kind == "source"]
        good, offered = sum(one.good for one in cohorts), sum(one.offered for one in cohorts)
        outcome = self.stopped or f"{good:,} of {offered:,} requests succeeded in time"
        return f"<Run of {self.scenario}, {self.variant}, replication {self.replication}: {outcome}>"

    def without_faults(self) -> Run | None:
        """Return this run with the time series that it would have had without its faults and rollouts; None if they are
        unknown or end at another time."""
        if self.fault_free is None or len(self.fault_free.windows) != len(self.windows):
            return None
        return replace(self, windows=self.fault_free.windows, faults=[], fault_free=None, _flow_periods=None)

    @property
    def highest_weight(self) -> int:
        """The most requests that one simulated request stands for; 1 unless the run was sampled."""
        return max((period.weight for period in self.sampled), default=1)

    @property
    def end_s(self) -> float:
        """The time at which the measurement ended: the run's duration, or the time of an early stop."""
        return min(self.duration_s, self.stopped_at_s)

    @property
    def measured_s(self) -> float:
        """The length of the measured interval in seconds."""
        return self.end_s - self.warmup_s

    @cached_property
    def all_work(self) -> ScopeKind:
        """The kind of measurement that follows a traffic class's requests until all their asynchronous work is done;
        `source` if there is no background work."""
        return "done" if any(scope.kind == "done" for scope in self.scopes) else "source"

    @cached_property
    def _journal_by_subject(self) -> dict[str, list[JournalEntry]]:
        found: dict[str, list[JournalEntry]] = {}
        for line in self.journal:
            found.setdefault(line.subject, []).append(line)
        return found

    @cached_property
    def series(self) -> pd.DataFrame:
        """The time series as a table, with one row per time window and measured object."""
        return self.windows.frame()

    @cached_property
    def control(self) -> pd.DataFrame:
        """The journal of control-plane events, as a data frame."""
        import pandas as pd

        return pd.DataFrame(self.journal, columns=list(JournalEntry._fields))

    @cached_property
    def scope_of(self) -> dict[tuple[str, str], Scope]:
        """The measurements of each traffic class, call, endpoint, service, instance and node, indexed by (kind,
        name)."""
        return {(scope.kind, scope.name): scope for scope in reversed(self.scopes)}

    @cached_property
    def _calls_to(self) -> dict[str, list[Scope]]:
        """The measurements of the calls and requests (the kinds in `CALLS`) to each service."""
        return _grouped((scope.call.to.service, scope) for scope in self.scopes if scope.kind in CALLS)

    @cached_property
    def _calls_from(self) -> dict[str, list[Scope]]:
        """The measurements of the calls of each service, and of the requests of each traffic class."""
        return _grouped((scope.call.caller.client, scope) for scope in self.scopes if scope.kind in CALLS)

    @cached_property
    def _callers(self) -> frozenset[str]:
        """The names of the endpoints and queues that make calls."""
        return frozenset(str(scope.call.caller) for scope in self.scopes if scope.kind == "call")

    @cached_property
    def _handler_time_of(self) -> dict[str, HandlerTime]:
        return {one.endpoint: one for one in self._handler_times}

    @cached_property
    def gauge_of(self) -> dict[tuple[str, str], Gauge]:
        """The gauges (time averages) of this run, indexed by (kind, name)."""
        return {(gauge.kind, gauge.name): gauge for gauge in self.gauges}

    @cached_property
    def _capacity_of(self) -> dict[tuple[str, str], float]:
        """The capacity of each gauge by (kind, name). One that is not recorded follows from its use."""
        found = {(kind, name): size for kind, sizes in self._capacities.items() for name, size in sizes.items()}
        for key, gauge in self.gauge_of.items():
            if key not in found and gauge.utilization > 0.0:
                found[key] = gauge.busy_cores_mean / gauge.utilization
        return found

    def logged(self, event: str, component: str | None = None) -> list[JournalEntry]:
        """Return the logged control-plane events of one type, optionally of one component only."""
        return [line for line in self._journal_by_event().get(event, ()) if component in (None, line.component)]

    @cached_property
    def _journal_index(self) -> tuple[Sequence[JournalEntry], int, dict[str, list[JournalEntry]]]:
        """The journal that was indexed, its length at that time, and its lines by type of event."""
        return self.journal, len(self.journal), _grouped((line.event, line) for line in self.journal)

    def _journal_by_event(self) -> dict[str, list[JournalEntry]]:
        """Return the journal by type of event. The index is renewed if the journal was replaced or has grown."""
        journal, length, _ = self._journal_index
        if journal is not self.journal or length != len(journal):
            del self._journal_index
        return self._journal_index[2]

    def scope(self, kind: ScopeKind, name: str) -> Scope:
        if (kind, name) not in self.scope_of:
            raise KeyError(f"no {kind} called {name!r}; there are {[s.name for s in self.scopes if s.kind == kind]}")
        return self.scope_of[kind, name]


def _grouped[Value](pairs: Iterable[tuple[str, Value]]) -> dict[str, list[Value]]:
    groups: dict[str, list[Value]] = {}
    for key, value in pairs:
        groups.setdefault(key, []).append(value)
    return groups


def combine_scopes(scopes: Sequence[Scope]) -> Scope:
    """Combine the measurements of several traffic classes by adding their counts, rates and histograms."""
    if len(scopes) == 1:
        return scopes[0]
    return Scope(
        scopes[0].kind if scopes else "source",
        "all traffic",
        sum_counts([scope.cohort for scope in scopes]),
        sum_counts([scope.total for scope in scopes]),
        pool_latencies([scope.latency for scope in scopes if scope.latency.count]),
        sum(scope.throughput_per_s for scope in scopes),
        sum(scope.goodput_per_s for scope in scopes),
        _sum_counters(scope.attempts for scope in scopes),
        _sum_counters(scope.cached for scope in scopes),
        sum(scope.unasked for scope in scopes),
    )


def sum_counts(parts: Sequence[Counts]) -> Counts:
    offered, unfinished, good = (sum(getattr(p, name) for p in parts) for name in ("offered", "unfinished", "good"))
    return Counts(offered, _sum_counters(part.outcomes for part in parts), unfinished, good)


def pool_latencies(parts: Sequence[LatencyStats]) -> LatencyStats:
    """Merge latency statistics: combine their moments (Chan, Golub & LeVeque 1983) and the non-empty bins of their
    histograms."""
    if not parts:
        return LatencyStats(0, np.nan, np.nan, np.nan, np.nan, np.empty(0, np.int32), np.empty(0, np.int64))
    counts = np.array([part.count for part in parts])
    means, variances = (np.array([getattr(part, name) for part in parts]) for name in ("mean_s", "variance_s2"))
    total, mean = int(counts.sum()), float(np.average(means, weights=counts))
    within = np.where(counts > 1, (counts - 1) * variances, 0.0)
    squares = float((within + counts * (means - mean) ** 2).sum())
    bins, place = np.unique(np.concatenate([part.bins for part in parts]), return_inverse=True)
    in_bins = np.bincount(place, np.concatenate([part.bin_counts for part in parts]))
    least, most = min(part.min_s for part in parts), max(part.max_s for part in parts)
    variance = squares / (total - 1) if total > 1 else np.nan
    return LatencyStats(total, mean, variance, least, most, bins, in_bins.astype(np.int64))


def _sum_counters(parts: Iterable[dict[str, int]]) -> dict[str, int]:
    total: Counter[str] = Counter()
    for part in parts:
        total.update(part)
    return dict(total)
