"""Read the claim of a search, and measure how much of its allowance one run uses."""

import math
import operator
from collections.abc import Sequence

from sim.core.errors import DsimError
from sim.core.names import FlowName
from sim.engine.measures import CLAIMED, Measure, MeasureInput
from sim.engine.measures.names import claim_name, is_claim_name
from sim.engine.measures.selected import SelectedMeasure
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.verdicts.judging import ClaimJudgement
from sim.model import Model
from sim.model.forms import MistakeError, unknown
from sim.model.reporting.claims import Claim
from sim.scenario.calls.jobs import flows_in
from sim.scenario.sections.expectations import parse_claims, subject_error

STOPPED = 100.0
"""The ratio of observed to allowed bad requests that is assigned to a run aborted by a simulator limit such as
`run.max_in_flight`, since its backlog would have kept growing."""
HOLDS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
SMALLEST_LIMIT = 1e-9
MAX_EXCESS = STOPPED**2


def read_upper_bounds(text: str, model: Model) -> Sequence[Claim]:
    """Parse claims that each limit how bad a metric of this model may be. Raises: DsimError."""
    claims, sources = parse_single_variant_claims(text), [source.name for source in model.sources]
    for claim in claims:
        if error := subject_error(
            claim.metric, claim.source, sources, model.consumers, flows_in(model), model.regional_users
        ):
            raise DsimError(f"claim: {error}")
        check_searchable(claim.metric)
        if not claim.op.startswith({"more": ">", "less": "<"}.get(CLAIMED[claim.metric].better, "!")):
            raise DsimError(f"claim: got {claim.text}; must limit how bad a metric may be, such as p99 < 300ms")
        if claim.metric == "cost" and not model.billing.has_prices:
            raise DsimError(f"claim: got {claim.text}, but the scenario has no prices:; add them, or use core_hours")
    return claims


def check_searchable(metric: str) -> None:
    """Raises: DsimError for a measure that a search cannot read from single runs."""
    if isinstance(CLAIMED[metric], SelectedMeasure):
        raise DsimError(
            f"got {metric}, which only `expect:` and `dsim check` can judge; search by e.g. p99 or availability"
        )


def read_metric(metric_key: str, sources: Sequence[str], consumers: Sequence[str] = ()) -> tuple[Measure, str | None]:
    """Parse `[source.]metric` into its measure and its traffic class, if it names one. Raises: DsimError."""
    source, name = FlowName.split_measure(metric_key.strip())
    if not is_claim_name(name := claim_name(name)):
        raise DsimError(f"metric: {unknown('metric', name, CLAIMED)}")
    check_searchable(name)
    if error := subject_error(name, source or None, sources, consumers):
        raise DsimError(f"metric: {error}")
    return CLAIMED[name], source or None


def measure_input(
    runs: Sequence[Run], model: Outline, source: str | None = None, span: tuple[float, float] | None = None
) -> MeasureInput:
    """Return the input of measures for one traffic class or all traffic, in the whole run or in one of its spans."""
    names = [source] if source else [entry.name for entry in model.sources]
    return MeasureInput(runs, names, services=model.services, span=span, billing=model.billing, outline=model)


def claim_budget(
    claim: Claim, run: Run, model: Outline, span: tuple[float, float] | None = None
) -> tuple[float, float]:
    """Return the amount and the allowance of a claim in one run. A limit that allows nothing allows very little."""
    measure = CLAIMED[claim.metric]
    limit = max(claim.limit, SMALLEST_LIMIT)
    limit = min(limit, 1.0 - SMALLEST_LIMIT) if measure.unit == "share" else limit
    return measure.excess(run, measure.looks_at(measure_input([run], model, claim.source, span)), limit)


def used_share(amount: float, allowance: float) -> float:
    """Return the share of an allowance that is used, at most `MAX_EXCESS`. An unmeasured amount uses the most."""
    share = amount / allowance if allowance > 0.0 else float(amount > 0.0) * STOPPED
    return MAX_EXCESS if math.isnan(share) else min(share, MAX_EXCESS)


def parse_single_variant_claims(text: str) -> Sequence[Claim]:
    """Parse claims that do not compare variants. Raises: DsimError."""
    try:
        claims = parse_claims(text)
    except MistakeError as error:
        raise DsimError(f"claim: {error.text}") from None
    if any(claim.of for claim in claims):
        raise DsimError(f"claim: got {text!r}, which compares variants; must be about one variant, such as p99 < 300ms")
    return claims


def claim_holds(judged: ClaimJudgement) -> bool:
    """Return whether a claim holds; if it is undecided in the runs, go by the point estimate.

    No further runs test an undecided long-run claim, so that one does not hold.
    """
    if judged.status != "undecided" or judged.is_long_run:
        return judged.status == "holds"
    return bool(HOLDS[judged.claim.op](float(judged.value.value), float(judged.claim.limit)))
