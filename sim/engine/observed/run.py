"""What one replication measured."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Literal

import numpy as np

from sim.core.compiled.histogram import BINS, quantile
from sim.core.names import CallName
from sim.engine.observed.journal import Line
from sim.engine.observed.series import Series

if TYPE_CHECKING:
    import pandas as pd

    from sim.engine.observed.traces import Sample, Traced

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
]
CALLS = ("request", "call")
"""The kinds that are named after a `CallName`: what callers see of a service."""


@dataclass
class Counts:
    """offered = sum(outcomes) + unfinished, always. At a server: ok, error, shed, refused, lost, killed, cancelled."""

    offered: int
    outcomes: dict[str, int]
    unfinished: int
    good: int
    """Of the ok ones, those within the class's SLO latency (all of them where none is declared)."""


@dataclass
class Latency:
    """Latencies of the cohort's ok requests: exact moments, and a histogram for quantiles (its occupied bins)."""

    count: int
    mean_s: float
    variance_s2: float
    min_s: float
    max_s: float
    bins: np.ndarray
    """Numbers of the occupied bins of `sim.core.compiled.histogram`, ascending, int32."""
    bin_counts: np.ndarray
    """Latencies in each of them, int64."""

    @property
    def histogram(self) -> np.ndarray:
        """Counts of all bins, shape (sim.core.compiled.histogram.BINS,), int64."""
        assert len(self.bins) or not self.count, "a brief run has histograms of its traffic only"
        counts = np.zeros(BINS, np.int64)
        counts[self.bins] = self.bin_counts
        return counts

    def quantile_s(self, q: float, failures: int = 0) -> float:
        """The q-quantile in seconds, to within 0.1 %; `failures` more requests rank as infinitely slow."""
        return quantile(self.histogram, q, failures)


@dataclass
class Scope:
    """One thing that is measured.

    kind and name: `source` "users" (a traffic class, all its endpoints); `request` "users → api.main" (one endpoint of
    the mix); `call` "gateway.checkout → cart.read" (calls as the caller sees them, retries included); `endpoint`
    "cart.read", `service` "cart", `instance` "cart-1", `node` "app-1" (tasks as the server sees them, sojourn from the
    request's arrival there to its answer); `span` "users from 70 s to 90 s" (of a source, what ended in this part of
    the run, see `span_name`).
    """

    kind: ScopeKind
    name: str
    cohort: Counts
    total: Counts
    latency: Latency
    throughput_per_s: float
    """ok completions in [warm-up, end] per second, whichever cohort they belong to."""
    goodput_per_s: float
    attempts: dict[str, int] = field(default_factory=dict)
    """Calls, requests and sources only: attempts of the whole run by outcome, with `unfinished` and `started`. Of a
    span the requests that were `sent` in it."""
    cached: dict[str, int] = field(default_factory=dict)
    """The same with a cache only: calls of the cohort that it answered (`hits`), and those that waited for the answer
    to another call (`joined`)."""
    unasked: float = 0.0
    """Closed sources only: requests that users did not send because they waited for ever. They count as not good."""
    causes: dict[str, int] = field(default_factory=dict)
    """Of `attempts`, those that failed because of their connection, by `sim.kernel.state.codes.CAUSES`."""

    @property
    def call(self) -> CallName:
        """Of the kinds in `CALLS`: who calls what."""
        return CallName.read(self.name)

    @property
    def wanted(self) -> int:
        """Requests of the cohort, with those that would have been sent."""
        return self.cohort.offered + round(self.unasked)

    @property
    def not_ok(self) -> int:
        """Requests of the cohort that failed, had no answer when the run ended, or were not sent because of that."""
        return self.wanted - self.cohort.outcomes.get("ok", 0)


def span_name(source: str, span: tuple[float, float]) -> str:
    """The scope of a source in a part of the run, [from, to) in seconds."""
    return f"{source} from {span[0]:.12g} s to {span[1]:.12g} s"


@dataclass
class Gauge:
    """Time averages over [warm-up, end] of an instance, a node or a disk; or of the workers of channels, one kind in an
    instance."""

    kind: Literal["instance", "node", "disk", "queue", "workers", "link"]
    name: str
    """Of a disk: the node's; of workers: `image-1 resizers`."""
    in_system_mean: float
    """Tasks present, waiting or in service; operations, of a disk."""
    queue_mean: float
    """Tasks waiting for a worker (threads), bursts waiting for their turn, operations for the disk."""
    busy_cores_mean: float
    """Of workers: those that do their steps. Others are free, or wait until a channel takes what they send. Of a queue:
    messages that consumers have."""
    utilization: float
    """busy_cores_mean over the cores of the node, over what the instance may use of them, over the workers, or over
    the messages that consumers may have at once; a disk counts as one."""
    throttled_share: float = 0.0
    """Of the time, in which an instance stood still at its CPU limit."""


@dataclass
class Blame:
    """Some requests of a run that were followed to the same place (`sim.engine.observed.blame`).

    how: there they waited in a `queue` or were turned away, or its own `work` took long; it `fails` by itself,
    is `dead` or `silent`; the `way` there took long; the caller kept them in `line`, or `barred` them.
    """

    is_bad: bool
    """They failed or were late; else they are the slowest of the others."""
    how: str
    path: list[str]
    """Their class of traffic, then the services that they passed, up to that place."""
    followed: int
    requests: float
    """Of the whole run, for which these stand."""
    first_s: float
    last_s: float
    """When the first and the last of them came."""
    spent_s: float
    """There; their median."""
    timed_out: float
    turned_away: float
    """The shares for which a caller gave up, and that were shed."""
    held_by: str
    """Of a `queue`: the service that its workers mostly wait for, if there is one."""
    instances: dict[str, int]
    """How many of them each had, of those with the most."""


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
    """None, or the sentence that says what overflowed, where and when (results up to there are kept)."""
    stopped_at_s: float
    """Where the simulation ended, drain included."""
    scopes: list[Scope]
    gauges: list[Gauge]
    windows: Series
    """What happened window by window: offered, ok, good (ok within the class's SLO latency), failed (neither ok nor
    cancelled), cancelled, latency_mean_s, p50_s, p99_s (sources only; failures rank as infinitely slow), in_system,
    queue, utilization (instances, nodes and disks only, at the mean); of queues in_system, queue, oldest_s (the age of
    the oldest message that waits)."""
    requests: Path | None
    """Parquet file of recorded requests (record: sample | all): index, source, endpoint, intended_s, latency_s,
    outcome, attempts, instance, key, priority, size_bytes."""
    events: int
    wall_s: float
    faults: list[tuple[str, float, float]] = field(default_factory=list)
    """(name, start_s, end_s) of each fault episode."""
    journal: Sequence[Line] = ()
    """What the control plane did, a line an event, in order."""
    violations: list[str] = field(default_factory=list)
    """What the model's safety checkers found, a sentence each."""
    traced: Traced | None = None
    """Requests with all that they caused, where that was asked for."""
    blame: list[Blame] = field(default_factory=list)
    """Of the runs of experiments."""
    sample: Sample | None = None
    """What the page draws of `traced`, in its place."""

    @property
    def end_s(self) -> float:
        """The end of what was offered: that of the run, or where it stopped."""
        return min(self.duration_s, self.stopped_at_s)

    @property
    def measured_s(self) -> float:
        """Seconds in which a cohort was offered: from the warm-up on."""
        return self.end_s - self.warmup_s

    @cached_property
    def all_work(self) -> ScopeKind:
        """The scopes that count a source's requests until all that they caused is done. Without queues that is when
        they are answered."""
        return "done" if any(scope.kind == "done" for scope in self.scopes) else "source"

    @cached_property
    def series(self) -> pd.DataFrame:
        """The windows as a table: a row a window and thing."""
        return self.windows.frame()

    @cached_property
    def control(self) -> pd.DataFrame:
        """The journal as a table."""
        import pandas as pd

        return pd.DataFrame(self.journal, columns=list(Line._fields))

    @cached_property
    def scope_of(self) -> dict[tuple[str, str], Scope]:
        """The scopes by kind and name."""
        return {(scope.kind, scope.name): scope for scope in reversed(self.scopes)}

    @cached_property
    def gauge_of(self) -> dict[tuple[str, str], Gauge]:
        """The gauges by kind and name."""
        return {(gauge.kind, gauge.name): gauge for gauge in self.gauges}

    def logged(self, event: str, component: str | None = None) -> list[Line]:
        """The journal's lines of one event, of one component or of any."""
        return [line for line in self.journal if line.event == event and component in (None, line.component)]

    def scope(self, kind: ScopeKind, name: str) -> Scope:
        if (kind, name) not in self.scope_of:
            raise KeyError(f"no {kind} called {name!r}; there are {[s.name for s in self.scopes if s.kind == kind]}")
        return self.scope_of[kind, name]


def taken_together(scopes: Sequence[Scope]) -> Scope:
    """Several classes of traffic as if they were one: counts, rates and histograms add up."""
    if len(scopes) == 1:
        return scopes[0]
    return Scope(
        scopes[0].kind,
        "all traffic",
        _counts([scope.cohort for scope in scopes]),
        _counts([scope.total for scope in scopes]),
        _latency([scope.latency for scope in scopes if scope.latency.count]),
        sum(scope.throughput_per_s for scope in scopes),
        sum(scope.goodput_per_s for scope in scopes),
        _sums(scope.attempts for scope in scopes),
        _sums(scope.cached for scope in scopes),
        sum(scope.unasked for scope in scopes),
    )


def _counts(parts: Sequence[Counts]) -> Counts:
    offered, unfinished, good = (sum(getattr(p, name) for p in parts) for name in ("offered", "unfinished", "good"))
    return Counts(offered, _sums(part.outcomes for part in parts), unfinished, good)


def _latency(parts: Sequence[Latency]) -> Latency:
    """The moments of all requests together (Chan, Golub & LeVeque 1983), and the occupied bins of all histograms."""
    if not parts:
        return Latency(0, np.nan, np.nan, np.nan, np.nan, np.empty(0, np.int32), np.empty(0, np.int64))
    counts = np.array([part.count for part in parts])
    means, variances = (np.array([getattr(part, name) for part in parts]) for name in ("mean_s", "variance_s2"))
    total, mean = int(counts.sum()), float(np.average(means, weights=counts))
    within = np.where(counts > 1, (counts - 1) * variances, 0.0)
    squares = float((within + counts * (means - mean) ** 2).sum())
    bins, place = np.unique(np.concatenate([part.bins for part in parts]), return_inverse=True)
    in_bins = np.bincount(place, np.concatenate([part.bin_counts for part in parts]))
    least, most = min(part.min_s for part in parts), max(part.max_s for part in parts)
    variance = squares / (total - 1) if total > 1 else np.nan
    return Latency(total, mean, variance, least, most, bins, in_bins.astype(np.int64))


def _sums(parts: Iterable[dict[str, int]]) -> dict[str, int]:
    total: Counter[str] = Counter()
    for part in parts:
        total.update(part)
    return dict(total)
