"""The one list of what matters in a run. Headlines, verdicts, causes, fixes and searches all read it."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from statistics import fmean
from typing import Literal

from sim.core.numbers import Kind, format_quantity
from sim.engine.measures import CLAIMED, MEASURES, Measure, MeasureInput, measures_of
from sim.engine.measures._workloads import guarantees
from sim.engine.measures.wording import change_clause, subject
from sim.engine.observed._killed_jobs import KILLED_JOBS, killed_job_share
from sim.engine.observed.backlog_growth import backlog_by_window, consumed_backlogs
from sim.engine.observed.run import Run
from sim.experiment._metrics.replications import Replications
from sim.model.claims import Claim, Expectation

DIAGNOSTICS = frozenset({"amplification", "restarts", "kills", "throttled_share", "pending_s", "drain_time_s"})
"""Measures that explain harm, but are none. They decide a verdict only if nothing else does, or the file asks."""
MEDIANS = ("latency_p50_s", "done_p50_s")
NOTABLE_SHARE, NOTABLE_BACKLOG = 0.005, 20.0
FLOORS: dict[Kind, float] = {"share": 0.0005, "time": 0.001, "count": 0.0, "rate": 0.0}
"""The smallest change that matters, by unit."""


@dataclass(frozen=True)
class Concern:
    """Something that matters, as an amount per run of which less is better."""

    metric: str
    """The name of the measure by which comparisons test it, if there is one."""
    noun: str
    unit: Kind
    of_run: Callable[[Run, MeasureInput], float]
    group: Literal["data", "requests", "delay", "cost"]
    headline: str = ""
    """The format of a clause that reports an amount as harm; empty if no amount is harm in itself."""
    notable: float = 0.0
    """The amount above which it is harm."""
    is_per_class: bool = False
    is_explained: bool = False
    """Whether `Why` explains this amount itself. Failures, backlogs and effects have more specific kinds of harm."""

    @property
    def floor(self) -> float:
        """The smallest change that matters."""
        return self.notable if self.unit == "count" else FLOORS[self.unit]

    def amounts(self, seen: MeasureInput) -> list[float]:
        """Return the amount in each run; nan where it is not measured."""
        return [self.of_run(run, seen) for run in seen.runs]

    def text(self, amount: float) -> str:
        return format_quantity(amount, self.unit, 2)

    def change_text(self, before: float, after: float, whose: str = "") -> str:
        """Return `stale reads fall from 45 % to 0 %`."""
        return change_clause(self.noun + whose, self.text(before), self.text(after), rises=after > before)


def _bad_share(run: Run, seen: MeasureInput) -> float:
    scopes = [run.scope("source", name) for name in seen.names]
    offered = sum(scope.intended_request_count for scope in scopes)
    return 1.0 - sum(scope.cohort.good for scope in scopes) / offered if offered else math.nan


def _unfinished_share(run: Run, seen: MeasureInput) -> float:
    scopes = [run.scope("done", name) for name in seen.names] if run.all_work == "done" else []
    return sum(one.cohort.unfinished for one in scopes) / max(sum(one.cohort.offered for one in scopes), 1)


def _latency_s(q: float, run: Run, seen: MeasureInput) -> float:
    latency = seen.scope(run).latency
    return latency.quantile_s(q) if latency.count else math.nan


def _done_s(q: float, run: Run, seen: MeasureInput) -> float:
    return _latency_s(q, run, seen.all_work) if run.all_work == "done" else math.nan


def _peak_backlog(run: Run, seen: MeasureInput) -> float:
    if run.all_work != "done" or seen.outline is None:
        return 0.0
    peaks = (backlog_by_window(run, seen.outline, name).max(initial=0.0) for name in consumed_backlogs(run))
    return float(max(peaks, default=0.0))


def _message_count(counter: str, run: Run, seen: MeasureInput) -> float:
    return sum(scope.attempts.get(counter, 0) for scope in run.scopes if scope.kind == "queue")


def _measured(
    name: str, group: Literal["data", "requests", "delay", "cost"], headline: str = "", *, why: bool = False
) -> Concern:
    measure = MEASURES[name]

    def amount(run: Run, seen: MeasureInput) -> float:
        return measure.of_run(run, measure.looks_at(seen))

    notable = NOTABLE_SHARE if measure.unit == "share" else 0.0
    return Concern(name, subject(measure.label), measure.unit, amount, group, headline, notable, is_explained=why)


def concerns() -> list[Concern]:
    """Return what matters, the most serious first. A plugin's measure matters too, if less of it is better."""
    twice, reordered = partial(_message_count, "doubled"), partial(_message_count, "out_of_order")
    found = [
        Concern("invariants", "invariant violations", "count", lambda run, _: len(run.violations), "data",
                "invariants are violated {} times per run", is_explained=True),
        *(_measured(one.name, "data", f"{{}} {one.label}") for one in guarantees().values()),
        _measured("lost_writes", "data", "{} acknowledged writes are lost", why=True),
        _measured("lost_effects", "data", "{} effects are lost"),
        _measured("duplicated_effects", "data", "{} effects are duplicated"),
        _measured("partial_effects", "data", "{} requests have only some of their effects"),
        Concern("availability", "failed or late requests", "share", _bad_share, "requests",
                "{} of the requests fail or are late", NOTABLE_SHARE, is_per_class=True),
        _measured("dropped_messages", "data", "{} messages are dropped"),
        _measured("incomplete_share", "requests", "{} of the answers that combine replies are incomplete", why=True),
        _measured("stale_read_share", "data", "{} of the reads are stale", why=True),
        _measured("late_effects", "data", "{} requests have late effects"),
        _measured("disconnected_share", "requests", "{} of the clients are disconnected on average", why=True),
        _measured("tenants_down_share", "requests", "{} of the tenants are not served"),
        Concern(KILLED_JOBS, "killed jobs", "share", lambda run, seen: killed_job_share(run, seen.services), "delay",
                "{} of a consumer's jobs are killed when its instances stop", NOTABLE_SHARE),
        Concern("done_share", "requests with unfinished work", "share", _unfinished_share, "delay",
                "{} of the requests still have work queued at the end", NOTABLE_SHARE),
        Concern("backlog", "the peak backlog", "count", _peak_backlog, "delay", "the backlog reaches {} messages",
                NOTABLE_BACKLOG),
        Concern("doubled", "messages processed twice", "count", twice, "data", "{} messages are processed twice"),
        Concern("out_of_order", "messages out of order", "count", reordered, "data", notable=NOTABLE_BACKLOG),
        Concern("latency_p99_s", "the p99 of successful requests", "time", partial(_latency_s, 0.99), "delay",
                is_per_class=True),
        Concern("done_p99_s", "the p99 until all work is done", "time", partial(_done_s, 0.99), "delay"),
        Concern("latency_p50_s", "the p50 of successful requests", "time", partial(_latency_s, 0.5), "delay",
                is_per_class=True),
        Concern("done_p50_s", "the p50 until all work is done", "time", partial(_done_s, 0.5), "delay"),
        _measured("monthly_cost", "cost"),
        _measured("instance_hours", "cost"),
    ]  # fmt: skip
    known = {concern.metric for concern in found}
    return found + [_measured(one.name, "delay") for one in _plugin_measures() if one.name not in known]


def _plugin_measures() -> Iterator[Measure]:
    for measure in measures_of("extra"):
        is_own = not type(measure).__module__.startswith("sim.engine.")
        if is_own and measure.better == "less" and type(measure).of_run is not Measure.of_run:
            yield measure


def harms(seen: MeasureInput) -> list[tuple[Concern, float]]:
    """Return each concern of which the runs have a notable amount, with its mean per run, the most serious first."""
    means = ((concern, fmean(concern.amounts(seen))) for concern in concerns() if concern.headline)
    return [(concern, amount) for concern, amount in means if amount > concern.notable]


def objectives(results: Replications, variant: str, expectations: Iterable[Expectation] = ()) -> Sequence[Claim]:
    """Return a variant's availability objectives, and the claims under `expect` that limit how bad it may be."""
    outline = results.models[variant]
    claims = [
        claim
        for expectation in (*results.origin.expectations, *expectations)
        for claim in expectation.claims
        if expectation.variant in (None, variant) and claim.of is None and claim.metric in CLAIMED
        if claim.op[0] == {"more": ">", "less": "<"}.get(CLAIMED[claim.metric].better)
        if outline.run.span(claim.after_s, claim.before_s) in (None, *outline.run.spans)
        if claim.source in (None, *(part.name for part in outline.sources), *(part.name for part in outline.services))
    ]
    for source in outline.sources:
        if (target := source.slo_availability) is not None:
            text = f"{source.name}.availability >= {100 * target:.10g}%"
            claims.append(Claim(text, "availability", ">=", target, source=source.name))
    return list({(claim.text, claim.after_s, claim.before_s): claim for claim in claims}.values())
