"""Run the long-run method for a model, and turn its study into error budgets."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.statistics import Estimate
from sim.core.words import listed, quoted
from sim.experiment._long_run.attribution import cause_weights
from sim.experiment._long_run.budget import MONTH_S, Cause, ErrorBudget, LongRun
from sim.experiment._long_run.estimator import Harm, Totals
from sim.experiment._long_run.periods import Periods, missed_share
from sim.experiment._long_run.study import Progress, Study
from sim.experiment._long_run.timeline import with_independent_faults
from sim.experiment._running.jobs import Workers
from sim.model import Model

NOTABLE_DOUBT = 0.25
"""A term of the interval is named if it exceeds this share of the downtime."""
NO_RECOVERY = "requests still fail long after the repair of {}; the interval allows for 30 days of that"


def estimate_long_run(model: Model, workers: Workers = None, progress: Progress = lambda text: None) -> LongRun:
    """Return the error budgets of a model. The result depends only on the model and its seed."""
    found = summarize(Study(model, workers, progress))
    independent = with_independent_faults(model)
    return replace(found, independent=summarize(Study(independent, workers, progress))) if independent else found


def summarize(study: Study) -> LongRun:
    totals, subjects = study.totals(), study.plan.subjects
    harm, periods = totals.harm_of(), Periods(study, totals)
    causes = {cause: totals.harm_of(weights) for cause, weights in cause_weights(totals).items()}
    budgets = {}
    for number in np.flatnonzero(totals.offered > 0.0).tolist():
        reason = "; ".join(_doubts(study, totals, harm, number))
        bad, failed = (replace(_estimate(harm, number, column), reason=reason) for column in range(2))
        sources = subjects.sources_of(subjects.all[number])
        objectives = {(source.slo_availability, source.slo_period_s) for source in sources}
        objective, per_s = objectives.pop() if len(objectives) == 1 else (None, None)
        run = study.model.run
        period_s = per_s or (MONTH_S if objective is None else run.duration_s - run.warmup_s)
        bad_shares, first_shares = periods.bad_shares(number, period_s), periods.first_bad_shares(number, period_s)
        budgets[subjects.all[number]] = ErrorBudget(
            availability=Estimate(1.0 - bad.value, 1.0 - bad.high, 1.0 - bad.low, reason),
            errors=failed,
            causes=_shares_of_causes({cause: _estimate(own, number, 0) for cause, own in causes.items()}, bad.value),
            objective=objective,
            period_s=period_s,
            downtime_period_s=per_s or MONTH_S,
            missed_periods=missed_share(bad_shares, objective, bad, is_exact=study.is_exact),
            periods=tuple((1.0 - first_shares).round(9).tolist()),
        )
    return LongRun(budgets, study.strata.length_s, study.simulations, study.plan.lengths.hold_s)


def _estimate(harm: Harm, subject: int, column: int) -> Estimate:
    value, low, high = (float(shares[subject, column]) for shares in (harm.value, harm.low, harm.high))
    return Estimate(value, low, high)


def _shares_of_causes(causes: dict[Cause, Estimate], total: float) -> dict[Cause, Estimate]:
    """Return the causes with any harm, the largest first. One that seems to prevent harm is noise in the others."""
    harmful = sorted((item for item in causes.items() if item[1].value > 0.0), key=lambda item: -item[1].value)
    scale = total / sum(share.value for _, share in harmful) if harmful else 1.0
    return {cause: Estimate(scale * one.value, scale * one.low, min(scale * one.high, 1.0)) for cause, one in harmful}


def _doubts(study: Study, totals: Totals, harm: Harm, subject: int) -> Iterator[str]:
    """Yield a clause for each notable term of a subject's interval that is not sampling error."""
    least = NOTABLE_DOUBT * harm.value[subject, 0]
    hold = format_configured_duration(round(study.plan.lengths.hold_s))

    def causes(shares: np.ndarray) -> str:
        samples = totals.strata.all[int(shares.argmax())].samples
        return listed(map(quoted, samples[0].cause.names)) or "a job"

    if (lasting := totals.lasting[:, subject]).sum() > least:
        yield NO_RECOVERY.format(causes(lasting))
    if (unsettled := totals.unsettled[:, subject]).sum() > least:
        yield f"after {hold} of {causes(unsettled)}, requests were still waiting or their failure rate could change"
    if (extrapolated := totals.extrapolated[:, subject, 0]).sum() > least:
        yield f"a backlog grows during {causes(extrapolated)}, and its harm is extrapolated from {hold} of that"
    if (unsimulated := float(harm.unsimulated[subject, 0])) > max(least, harm.above[subject, 0]):
        share = format_quantity(unsimulated, "share", 2)
        yield f"{share} of the requests meet rare combinations of faults that were not simulated"
