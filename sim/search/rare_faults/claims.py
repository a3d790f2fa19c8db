"""Which claims of a search need a long run, and what its runs can say about them without one."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from sim.core.statistics import Estimate
from sim.engine.measures import CLAIMED
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.verdicts.judging import ClaimJudgement
from sim.model import Model
from sim.model.reporting.claims import Claim
from sim.search.objectives import SMALLEST_LIMIT, used_share

TOO_FEW_FAULTS = "the runs see too few of the faults"


def sees_too_few_faults(model: Model, runs: Sequence[Run] = ()) -> bool:
    """Return whether the availability of these runs cannot stand for the model's; without runs, whether it may not."""
    return LongRuns({model.variant: model}).is_needed(model.variant, runs)


def long_run_claims(claims: Iterable[Claim], model: Model, runs: Sequence[Run] = ()) -> list[Claim]:
    """Return the claims that these runs cannot prove; without runs, those that may need a long run."""
    found = list(filter(is_about_long_run, claims))
    return found if found and sees_too_few_faults(model, runs) else []


def is_undisturbed(run: Run, model: Model, outline: Outline) -> bool:
    """Return whether a run had a steady load and no fault. A claim that fails in such runs fails in the long run too.

    Any other run may be far worse than the long run, because it gives one outage or one peak too much weight.
    """
    has_rollouts = any(component.is_disturbance for component in model.components)
    return not (run.faults or has_rollouts or any(source.varies for source in outline.sources))


def unproven(judged: ClaimJudgement) -> ClaimJudgement:
    """Return the judgement of a claim that needs a long run, but has only runs. They cannot show that it holds."""
    return replace(judged, status="undecided", reason=TOO_FEW_FAULTS) if judged.status == "holds" else judged


def long_run_excess(judged: ClaimJudgement) -> Estimate:
    """Return the share of a claim's allowance that its long-run estimate uses, with its interval."""
    limit, found, measure = judged.claim.limit, judged.value, CLAIMED[judged.claim.metric]
    amounts = [(one, limit) for one in (found.value, found.low, found.high)]
    if measure.better == "more":
        goods = found.value, found.high, found.low
        amounts = [(1.0 - good, 1.0 - limit) if measure.unit == "share" else (limit, good) for good in goods]
    value, low, high = (used_share(amount, max(allowance, SMALLEST_LIMIT)) for amount, allowance in amounts)
    return Estimate(value, low, high)
