"""Run the long-run method for a model, and turn its study into error budgets."""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.statistics import Estimate
from sim.core.words import listed, quoted
from sim.experiment.long_run.answers import answers_of
from sim.experiment.long_run.attribution import cause_weights, episodes_per_s
from sim.experiment.long_run.budget import MONTH_S, Cause, ErrorBudget, LongRun
from sim.experiment.long_run.effort import error_budget
from sim.experiment.long_run.estimator import Harm, Totals
from sim.experiment.long_run.moves import Moves
from sim.experiment.long_run.periods import Periods
from sim.experiment.long_run.planned_work import schedule_cycle_s
from sim.experiment.long_run.questions import questions_of
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.subjects import BAD, OFFERED
from sim.experiment.long_run.timeline import with_independent_faults
from sim.experiment.running.side_by_side import Runner
from sim.model import Model, Once

NOTABLE_DOUBT = 0.25
"""A term of the interval is named if it exceeds this share of the downtime."""
NO_RECOVERY = "requests still fail long after the repair of {}; the interval allows for 30 days of that"
MOVED = "instances that a fault moves to other nodes stay there; the estimate assumes that they are moved back"


def estimate_long_run(
    model: Model,
    runner: Runner | None = None,
    span_s: tuple[float, float] | None = None,
) -> LongRun:
    """Return the error budgets of a model. The result depends only on the model, its claims and its seed.

    `span_s` limits it to that part of the timeline of the first replication.
    """
    study = Study(model, runner, span_s=span_s)
    found = summarize(study)
    if (moves := Moves(model)).occur_on(study.timeline):
        found = _widened(found, summarize(Study(model, runner, span_s=span_s, moves=moves)), model)
    independent = with_independent_faults(model)
    return replace(found, independent=summarize(Study(independent, runner))) if independent else found


def summarize(study: Study) -> LongRun:
    totals, subjects = study.totals(), study.plan.subjects
    harm, periods, weights = totals.harm_of(), Periods(study, totals), cause_weights(totals)
    causes = {cause: totals.harm_of(own) for cause, own in weights.items()}
    budgets = {}
    for number in np.flatnonzero((totals.offered > 0.0) & ~subjects.is_question).tolist():
        reason = "; ".join(_doubts(study, totals, harm, number))
        bad, failed = (replace(harm.estimate(number, column), reason=reason) for column in range(2))
        senders, run = subjects.senders[number], study.model.run
        objectives = {(source.slo_availability, source.slo_period_s) for source in senders}
        objective, per_s = objectives.pop() if len(objectives) == 1 else (None, None)
        period_s = per_s or (MONTH_S if objective is None else run.duration_s - run.warmup_s)
        shares = _shares_of_causes({cause: own.estimate(number) for cause, own in causes.items()}, bad.value)
        rates_per_s = episodes_per_s(totals, weights, number)
        items_per_s = float(subjects.rates_per_s[:, number].sum() * totals.offered[number])
        budgets[subjects.all[number]] = ErrorBudget(
            availability=Estimate(1.0 - bad.value, 1.0 - bad.high, 1.0 - bad.low, reason),
            errors=failed,
            causes=shares,
            objective=objective,
            period_s=period_s,
            downtime_period_s=per_s or MONTH_S,
            missed_periods=periods.missed_share(number, period_s, objective, harm),
            periods=periods.first_availabilities(number, period_s),
            episodes={cause: rates_per_s[cause] * (per_s or MONTH_S) for cause in shares if rates_per_s.get(cause)},
            items=None if any(source.long_lived for source in senders) else items_per_s * (per_s or MONTH_S),
            without_service=_without_service(totals, number, bad) if subjects.is_closed[number] else None,
        )
    answers = {
        (question.measure, question.reference): replace(found, reason="; ".join(_doubts(study, totals, harm, number)))
        for number, question, found in answers_of(study, totals)
    }
    has_single_work = any(track.fault and type(track.fault.when) is Once for track in study.plan.tracks)
    is_shortened = any(stratum.kind == "long" and stratum.samples for stratum in study.strata.all)
    effort = study.strata.length_s, study.pipeline.simulations, study.plan.lengths.hold_s if is_shortened else 0.0
    return LongRun(budgets, *effort, None, answers, schedule_cycle_s(study.model) if has_single_work else None)


def _shares_of_causes(causes: dict[Cause, Estimate], total: float) -> dict[Cause, Estimate]:
    """Return the causes with any harm, the largest first. One that seems to prevent harm is noise in the others."""
    harmful = sorted((item for item in causes.items() if item[1].value > 0.0), key=lambda item: -item[1].value)
    scale = total / sum(share.value for _, share in harmful) if harmful else 1.0
    return {cause: Estimate(scale * one.value, scale * one.low, min(scale * one.high, 1.0)) for cause, one in harmful}


def _without_service(totals: Totals, subject: int, bad: Estimate) -> Estimate:
    """Return `ErrorBudget.without_service`: wherever faults make requests bad, the share of the usual good ones that is
    missing."""
    calm, excess = totals.calm[subject], totals.excess[:, :, subject]
    missing = (excess[..., BAD] - excess[..., OFFERED]).clip(0.0) * (excess[..., BAD] > 0.0)
    share = float((calm[BAD] + (totals.shares[..., subject] * missing).sum()) / calm[OFFERED])
    scale = share / bad.value if bad.value else 1.0
    return Estimate(share, scale * bad.low, min(scale * bad.high, 1.0), bad.reason)


def _doubts(study: Study, totals: Totals, harm: Harm, subject: int) -> Iterator[str]:
    """Yield a clause for each notable term of a subject's interval that is not sampling error."""
    least = NOTABLE_DOUBT * harm.value[subject, 0]
    hold = format_configured_duration(round(study.plan.lengths.hold_s))

    def causes(shares: np.ndarray) -> str:
        number = int(shares.argmax())
        samples = totals.strata.all[totals.donors.get(number, number)].samples
        return listed(map(quoted, samples[0].cause.names)) or "a job"

    if (lasting := totals.lasting[:, subject]).sum() > least:
        yield NO_RECOVERY.format(causes(lasting))
    if (unsettled := totals.drift[:, subject] + totals.waiting[:, subject, 0]).sum() > least:
        yield f"after {hold} of {causes(unsettled)}, requests were still waiting or their failure rate could change"
    if (overloaded := totals.overloaded[:, subject, 0]).sum() > least:
        yield f"{causes(overloaded)} can leave the system in lasting overload, and simulating all of it costs too much"
    if (changed := np.abs(totals.timer_harm[:, subject, 0])).sum() > least:
        yield f"a timer changes the harm of {causes(changed)}, but simulating that at full load costs too much"
    if (untested := totals.untested[:, subject]).sum() > max(least, harm.above[subject, 0]):
        yield f"a timer may expire during {causes(untested)}, and simulating that long costs too much"
    if (extrapolated := totals.extrapolated[:, subject, 0]).sum() > least:
        yield f"a backlog grows during {causes(extrapolated)}, and its harm is extrapolated from {hold} of that"
    if (unsimulated := float(harm.unsimulated[subject, 0])) > max(least, harm.above[subject, 0]):
        share = format_quantity(unsimulated, "share", 2)
        yield f"{share} of the requests meet rare combinations of faults that were not simulated"
    is_undecided = harm.low[subject, 0] < error_budget(study.plan, subject) < harm.high[subject, 0]
    if is_undecided and max(harm.above[subject, 0], harm.below[subject, 0]) > least:
        yield "deciding it would take more requests or outages than are affordable to simulate"
    if unfinished := [track.fault.cause for track in study.plan.tracks if track.fault and track.is_unfinished]:
        yield f"{listed(map(quoted, unfinished))} did not end when simulated, and counts only for its first part"


def _widened(found: LongRun, moved: LongRun, model: Model) -> LongRun:
    """Return an estimate whose intervals reach as far towards harm as those of the study with moved instances."""

    def widened(own: Estimate, other: Estimate, *, is_good: bool) -> Estimate:
        wider = replace(own, low=min(own.low, other.low)) if is_good else replace(own, high=max(own.high, other.high))
        is_beyond = other.value < own.low if is_good else other.value > own.high
        return replace(wider, reason="; ".join(filter(None, [own.reason, MOVED]))) if is_beyond else wider

    budgets = {
        subject: replace(
            own,
            availability=widened(own.availability, other.availability, is_good=True),
            errors=widened(own.errors, other.errors, is_good=False),
            missed_periods=widened(own.missed_periods, other.missed_periods, is_good=False),
        )
        for subject, own in found.budgets.items()
        for other in [moved.budgets.get(subject, own)]
    }
    goods = {(one.measure, one.reference) for one in questions_of(model) if one.answer in ("good share", "rate")}
    answers = {
        key: widened(own, moved.answers.get(key, own), is_good=key in goods) for key, own in found.answers.items()
    }
    return replace(found, budgets=budgets, answers=answers, simulations=found.simulations + moved.simulations)
