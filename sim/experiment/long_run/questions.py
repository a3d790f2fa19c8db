"""What claims ask of the long run. Most of them limit a share of bad items, each with its own meaning of bad."""

import math
from typing import Literal, NamedTuple

from sim.engine.measures import CLAIMED, Measure
from sim.engine.measures.deliveries import DeliveryMeasure
from sim.engine.measures.families import ShareWithin
from sim.engine.measures.latency import LatencyQuantile, MeanLatency
from sim.experiment.long_run.budget import SHARES, SubjectKind
from sim.model import Model
from sim.model.reporting.claims import Claim

LATE_SHARE = "late_share"
OFFERED_RATE, _, GOODPUT = RATES = "offered_per_s", "throughput_per_s", "goodput_per_s"
AnswerKind = Literal["bad share", "good share", "percentile", "mean", "rate"]


class Question(NamedTuple):
    """The long-run value of one measure. A percentile is the time that all but the `allowed` share of items meet."""

    measure: str
    reference: str
    """The subject as the claim names it."""
    kind: SubjectKind
    answer: AnswerKind
    within_s: float | None
    """A success that takes this long is bad. With None, the limit is `slo.latency`."""
    counts_failures: bool = True
    allowed: float = math.inf
    """The share of bad items that the claim allows."""
    has_limit: bool = False
    """Whether the claim has a limit of its own, and does not compare variants."""

    @property
    def is_about_latency(self) -> bool:
        return self.answer in ("percentile", "mean")


def is_about_long_run(claim: Claim) -> bool:
    """Return whether a claim is judged over months of faults if its variant's runs see too few of them."""
    return question_of(claim) is not None


def questions_of(model: Model) -> tuple[Question, ...]:
    """Return what a model's claims ask. For sweeps, a measure of all traffic is also estimated for each class."""
    objectives = (  # without `slo.availability`, the objective is that the p99 meets `slo.latency`
        Claim("", "p99", "<=", source.slo_latency_s, source=source.name)
        for source in model.sources
        if source.slo_latency_s and source.slo_availability is None
    )
    asked = list(filter(None, map(question_of, (*model._claims, *objectives))))
    named = {(one.measure, one.reference) for one in asked}
    of_classes = (
        one._replace(reference=source.name, has_limit=False)
        for one in asked
        for source in model.sources
        if not one.reference and one.measure not in SHARES and (one.measure, source.name) not in named
    )
    return tuple(dict.fromkeys([*asked, *of_classes]))


def question_of(claim: Claim) -> Question | None:
    """Return what a claim asks, or None if it names a time of the run, or its measure has no long-run value."""
    measure = CLAIMED[claim.metric]
    if claim.after_s is not None or claim.before_s is not None or isinstance(measure, DeliveryMeasure):
        return None
    kind: SubjectKind = "done" if measure.of_all_work else "source"
    asked = Question(measure.name, claim.source or "", kind, "rate", None)
    if measure.name in RATES:
        return asked if measure.name == GOODPUT else asked._replace(within_s=math.inf)
    if isinstance(measure, MeanLatency):
        return asked._replace(answer="mean", within_s=math.inf)
    asked = asked._replace(has_limit=claim.of is None)
    if isinstance(measure, LatencyQuantile):
        asked = asked._replace(answer="percentile", within_s=claim.limit if asked.has_limit else math.inf)
        return asked._replace(counts_failures=measure.counts_failures, allowed=1.0 - measure.q)
    return _about_share(asked, measure, claim.limit)


def _about_share(asked: Question, measure: Measure, limit: float) -> Question | None:
    is_good = measure.better == "more"
    asked = asked._replace(answer="good share" if is_good else "bad share", allowed=1.0 - limit if is_good else limit)
    if isinstance(measure, ShareWithin):
        return asked._replace(within_s=measure.limit_s)
    if measure.claim == LATE_SHARE:
        return asked._replace(counts_failures=False)
    if measure.name not in SHARES:
        return None
    _, counts_late = SHARES[measure.name]
    return asked if counts_late else asked._replace(within_s=math.inf)
