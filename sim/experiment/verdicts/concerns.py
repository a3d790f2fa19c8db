"""The one list of what counts as harm in a run. Outcomes, causes and searches read it."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from statistics import fmean
from typing import Literal

from sim.core.names import RegionalUsers
from sim.core.numbers import Kind, format_quantity
from sim.engine.measures import CLAIMED, MEASURES, MeasureInput
from sim.engine.measures.estimator import value_of
from sim.engine.measures.names import is_claim_name
from sim.engine.measures.wording import subject
from sim.engine.measures.workloads import guarantees
from sim.engine.observed.killed_jobs import KILLED_JOBS, killed_job_share
from sim.engine.observed.outline import SourceOutline
from sim.engine.observed.run import Run
from sim.experiment.metrics.replications import Replications
from sim.model.reporting.claims import Claim, Expectation

DIAGNOSTICS = frozenset({"amplification", "restarts", "kills", "throttled_share", "pending_s", "drain_time_s"})
"""Measures that explain harm, but are none. They have a row in the scorecard only if the file asks about them."""
NOTABLE_SHARE = 0.005
Group = Literal["data", "requests", "delay"]


@dataclass(frozen=True)
class Concern:
    """A kind of harm, as an amount per run of which less is better."""

    metric: str
    """The name of the measure by which comparisons test it, if there is one."""
    noun: str
    unit: Kind
    of_run: Callable[[Run, MeasureInput], float]
    group: Group
    headline: str
    """The format of a clause that reports an amount as harm."""
    notable: float = 0.0
    """The amount above which it is harm."""
    is_per_class: bool = False
    is_explained: bool = False
    """Whether `Why` explains this amount itself. Failures, backlogs and effects have more specific kinds of harm."""
    share: Callable[[MeasureInput], float] | None = None

    def amounts(self, seen: MeasureInput) -> list[float]:
        """Return the amount in each run; nan where it is not measured."""
        return [self.of_run(run, seen) for run in seen.runs]

    def amount(self, seen: MeasureInput) -> float:
        """Return the mean amount per run. A share is that of all runs together, as in `select`."""
        return self.share(seen) if self.share else fmean(self.amounts(seen))

    def text(self, amount: float) -> str:
        return format_quantity(amount, self.unit, 2)


def _bad_share(seen: MeasureInput) -> float:
    """Return the share of failed or late requests. Long-lived clients have the concern `disconnected_share` instead."""
    return 0.0 if seen.without_reconnects.long_lived else 1.0 - value_of(MEASURES["availability"], seen)


def _unfinished_share(seen: MeasureInput) -> float:
    names = [name for name in seen.names if name not in seen.long_lived]  # an attempt to connect is no queued work
    scopes = [run.scope("done", name) for run in seen.runs if run.all_work == "done" for name in names]
    return sum(one.cohort.unfinished for one in scopes) / max(sum(one.cohort.offered for one in scopes), 1)


def _repeated_messages(run: Run, seen: MeasureInput) -> float:
    return sum(scope.attempts.get("doubled", 0) for scope in run.scopes if scope.kind == "queue")


def _measured(name: str, group: Group, headline: str, *, why: bool = False) -> Concern:
    measure = MEASURES[name]

    def amount(run: Run, seen: MeasureInput) -> float:
        return measure.of_run(run, measure.looks_at(seen))

    notable = NOTABLE_SHARE if measure.unit == "share" else 0.0
    is_per_class = measure.unit == "share" and not measure.shared
    share = partial(value_of, measure) if measure.unit == "share" else None
    return Concern(
        name, subject(measure.label), measure.unit, amount, group, headline, notable, is_per_class, why, share
    )


def _share(metric: str, noun: str, share: Callable[[MeasureInput], float], group: Group, headline: str) -> Concern:
    def amount(run: Run, seen: MeasureInput) -> float:
        return share(replace(seen, runs=[run]))

    return Concern(metric, noun, "share", amount, group, headline, NOTABLE_SHARE, is_per_class=True, share=share)


def concerns() -> list[Concern]:
    """Return the kinds of harm, the most serious first. `sim.engine.observed.flow_backlogs` judges backlogs."""
    return [
        Concern("invariants", "invariant violations", "count", lambda run, _: len(run.violations), "data",
                "invariants are violated {} times per run", is_explained=True),
        *(_measured(one.name, "data", f"{{}} {one.label}") for one in guarantees().values()),
        _measured("lost_writes", "data", "{} acknowledged writes are lost", why=True),
        _measured("lost_effects", "data", "{} effects are lost"),
        _measured("duplicated_effects", "data", "{} effects are duplicated"),
        _measured("partial_effects", "data", "{} requests have only some of their effects"),
        _share("availability", "failed or late requests", _bad_share, "requests",
               "{} of the requests fail or are late"),
        _measured("dropped_messages", "data", "{} messages are dropped"),
        _measured("incomplete_share", "requests", "{} of the answers that combine replies are incomplete", why=True),
        _measured("stale_read_share", "data", "{} of the reads are stale", why=True),
        _measured("late_effects", "data", "{} requests have late effects"),
        _measured("disconnected_share", "requests", "{} of the clients are disconnected on average", why=True),
        _measured("tenants_down_share", "requests", "{} of the tenants are not served"),
        Concern(KILLED_JOBS, "killed jobs", "share", lambda run, seen: killed_job_share(run, seen.services), "delay",
                "{} of a consumer's jobs are killed when its instances stop", NOTABLE_SHARE),
        _share("done_share", "requests with unfinished work", _unfinished_share, "delay",
               "{} of the requests still have work queued at the end"),
        Concern("doubled", "messages processed twice", "count", _repeated_messages, "data",
                "{} messages are processed twice"),
    ]  # fmt: skip


def is_of_data(metric: str) -> bool:
    """Return whether a measure counts harm to data."""
    return metric in _metrics_of_data(tuple(MEASURES))


@lru_cache(maxsize=1)
def _metrics_of_data(measure_names: tuple[str, ...]) -> frozenset[str]:
    """A scorecard asks for each of its rows. `measure_names` is only the cache's key: plugins can add guarantees."""
    return frozenset(concern.metric for concern in concerns() if concern.group == "data")


def harms(seen: MeasureInput) -> list[tuple[Concern, float]]:
    """Return each concern of which the runs have a notable amount, with its mean per run, the most serious first."""
    means = ((concern, concern.amount(seen)) for concern in concerns())
    return [(concern, amount) for concern, amount in means if amount > concern.notable]


def objective_claim(source: SourceOutline) -> Claim | None:
    """Return the availability objective of a traffic class as a claim, or None if it has none."""
    if (target := source.slo_availability) is None:
        return None
    text = f"{source.name}.availability >= {100 * target:.10g}%"
    return Claim(text, "availability", ">=", target, source=source.name)


def objectives(results: Replications, variant: str, expectations: Iterable[Expectation] = ()) -> Sequence[Claim]:
    """Return a variant's availability objectives, and the claims under `expect` that limit how bad it may be."""
    outline = results.models[variant]
    classes = {source.name for source in outline.sources}
    claims = [
        claim
        for expectation in (*results.origin.expectations, *expectations)
        for claim in expectation.claims
        if expectation.variant in (None, variant) and claim.of is None and is_claim_name(claim.metric)
        if claim.op[0] == {"more": ">", "less": "<"}.get(CLAIMED[claim.metric].better)
        if outline.run.span(claim.after_s, claim.before_s) in (None, *outline.run.spans)
        if claim.source in (None, *(part.name for part in outline.services))
        or RegionalUsers.parse(str(claim.source)).source in classes  # a traffic class, or its users in one region
    ]
    claims += filter(None, map(objective_claim, outline.sources))
    return list({(claim.text, claim.after_s, claim.before_s): claim for claim in claims}.values())
