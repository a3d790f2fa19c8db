"""Express a claim as a budget: an amount per run that must stay below an allowance.

`p99 < 300ms` allows 1 % of the requests to be slower or to fail; `availability >= 99.9%` allows 0.1 % to be bad. Such
shares are estimated far more precisely than the quantiles themselves, and change smoothly with the load.
"""

import math
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.core.errors import DsimError
from sim.core.names import FlowName, RegionalUsers
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.words import listed
from sim.engine.measures import CLAIMED, MeasureInput
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.model.forms import MistakeError
from sim.model.reporting.claims import Claim
from sim.scenario.analysis import words
from sim.scenario.sections.expectations import parse_claims, subject_error
from sim.search.objectives import STOPPED

EXAMPLE = "write e.g. 'p99 < 300ms and availability >= 99.9%'"


@dataclass(frozen=True, slots=True)
class CapacityGoal:
    """One condition that a capacity search must meet, such as `p99 < 300ms`, for the given traffic classes together."""

    claim: Claim
    sources: tuple[str, ...]

    @property
    def metric(self) -> str:
        """Return the metric's name, with its traffic class if the claim names one: `shoppers.p99`."""
        return f"{self.claim.source}.{self.claim.metric}" if self.claim.source else self.claim.metric

    @property
    def is_latency(self) -> bool:
        return CLAIMED[self.claim.metric].unit == "time"

    def is_missed_by(self, value: float) -> bool:
        """Return whether a value of the metric lies beyond the claim's limit. An unknown value (nan) does not."""
        return value > self.claim.limit if self.claim.op.startswith("<") else value < self.claim.limit

    def format_value(self, value: float) -> str:
        """Format a value of the metric with its unit. Availability gets enough digits to show its distance from 100
        %."""
        measure = CLAIMED[self.claim.metric]
        if measure.unit != "share":
            return format_configured_duration(value) if self.is_latency else format_quantity(value, measure.unit)
        if measure.better == "less" or not value < 1.0:
            return words.format_percentage(value)
        return f"{100.0 * value:.{max(0, 2 - math.floor(math.log10(100.0 * (1.0 - value))))}f} %"

    def amount_and_allowance(self, run: Run, outline: Outline | None = None) -> tuple[float, float]:
        """Return a run's observed amount, such as its slow requests, and the amount that the claim allows. The claim
        holds if the ratio of their sums over all replications is below 1."""
        measure = CLAIMED[self.claim.metric]
        seen = measure.looks_at(MeasureInput([run], self.sources, outline=outline))
        if run.stopped is not None:
            offered = max(float(seen.scope(run).intended_request_count), 1.0)
            return STOPPED * offered, offered
        return measure.excess(run, seen, self.claim.limit)


def read_goals(
    text: str,
    sources: Sequence[str],
    variants: Collection[str],
    consumers: Sequence[str] = (),
    flows: Collection[FlowName] = (),
    regional: Collection[RegionalUsers] = (),
) -> tuple[CapacityGoal, ...]:
    """Parse a claim in the syntax of `expect:`, for a variant with these traffic classes. Raises: DsimError."""
    try:
        claims = parse_claims(text)
        for claim in claims:
            _check_searchable(claim, sources, variants, consumers, flows, regional)
    except MistakeError as error:
        raise DsimError(f"the claim {text!r}: {error.text}") from error
    return tuple(CapacityGoal(claim, (claim.source,) if claim.source else tuple(sources)) for claim in claims)


def _check_searchable(
    claim: Claim,
    sources: Sequence[str],
    variants: Collection[str],
    consumers: Sequence[str],
    flows: Collection[FlowName],
    regional: Collection[RegionalUsers],
) -> None:
    source, measure = claim.source, CLAIMED[claim.metric]
    good = ">" if measure.better == "more" else "<"
    if source in variants and source not in (*sources, *consumers):
        raise MistakeError(f"{source} is a variant, not a class of traffic; leave it out and add --variant {source}")
    if error := subject_error(claim.metric, source, sources, consumers, flows, regional):
        raise MistakeError(error)
    if claim.of is not None:
        raise MistakeError(f"{claim.text} compares two variants, whose loads would both change; {EXAMPLE}")
    if measure.unit == "rate" and not measure.limits_load:
        raise MistakeError(
            f"{claim.text} is about a rate, but the rate is the result of the capacity search; {EXAMPLE}"
        )
    if not measure.limits_load:
        limiting = sorted(
            CLAIMED.values(),
            key=lambda candidate: (candidate.table == "extra", candidate.unit != "share", candidate.place),
        )
        asked = listed([candidate.claim for candidate in limiting if candidate.limits_load], "or")
        raise MistakeError(
            f"{claim.text} is about {claim.metric}, which does not limit the load; ask for {asked}; {EXAMPLE}"
        )
    if not claim.op.startswith(good):
        raise MistakeError(f"{claim.text} holds at high loads, so it sets no maximum load; {EXAMPLE}")
    if claim.limit == (1.0 if good == ">" and measure.unit == "share" else 0.0):
        raise MistakeError(f"{claim.text} allows not a single bad request, which no simulation can prove; {EXAMPLE}")
