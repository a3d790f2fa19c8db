"""What a claim asks of a run, as an amount that must stay below what is allowed.

`p99 < 300ms` allows 1 % of the requests to take longer or to fail; `availability >= 99.9%` allows 0.1 % to be bad. Such
shares are known far better than the quantiles themselves, and change smoothly with the load.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from sim.analysis import words
from sim.claims import Claim
from sim.engine.run import Run
from sim.errors import DsimError
from sim.experiment.measures import QUANTILES, done_scope, not_ok
from sim.experiment.together import taken_together
from sim.experiment.windows import windows_of
from sim.forms import MistakeError, unknown
from sim.numbers import declared_time
from sim.scenario.expectations import parse_claims
from sim.statistics.quantiles import count_below
from sim.words import listed

STOPPED = 100.0
"""The excess of a run that stopped at a limit: it would have gone on to grow."""
GROWTH = 0.01
"""Of the requests; where more than this share only lengthens the queues, the system does not keep up."""
RATES = ("throughput", "goodput", "offered")
SHARES = {"availability": ">", "errors": "<", "done": ">"}
"""What a high load breaks, with the side on which they are good; latencies have to be short."""
EXAMPLE = "write e.g. 'p99 < 300ms and availability >= 99.9%'"


@dataclass(frozen=True, slots=True)
class Goal:
    """One claim about these sources, taken together."""

    claim: Claim
    sources: tuple[str, ...]

    @property
    def metric(self) -> str:
        """With its source, where it is about one: `shoppers.p99`."""
        return f"{self.claim.source}.{self.claim.metric}" if self.claim.source else self.claim.metric

    @property
    def is_latency(self) -> bool:
        return self.claim.metric not in SHARES

    def write(self, value: float) -> str:
        """A value of the metric, with its unit; of availability, as many digits as what is missing to 100 % needs."""
        if self.is_latency:
            return declared_time(value)
        if self.claim.metric == "errors" or not value < 1.0:
            return words.percentage(value)
        return f"{100.0 * value:.{max(0, 2 - math.floor(math.log10(100.0 * (1.0 - value))))}f} %"

    def measure(self, run: Run) -> tuple[float, float]:
        """(amount, of): the claim holds where their quotient, over all replications, is below 1."""
        of_all_work = self.claim.is_about_all_work
        scopes = [done_scope(run, name) if of_all_work else run.scope("source", name) for name in self.sources]
        scope = taken_together(scopes)
        offered, failed, limit = float(scope.wanted), float(not_ok(scope)), self.claim.limit
        if run.stopped is not None:
            return STOPPED * max(offered, 1.0), max(offered, 1.0)
        if self.claim.metric == "mean":
            count = float(scope.latency.count)
            return (scope.latency.mean_s / limit * count if count else 0.0), count
        if self.claim.measure == "availability":
            return (offered - scope.cohort.good) / (1.0 - limit), offered
        if self.claim.metric == "errors":
            return failed / limit, offered
        name, _, ok_only = self.claim.measure.partition("_")
        slow = scope.latency.count - count_below(scope.latency.histogram, limit)
        failed = 0.0 if ok_only else failed
        return (slow + failed) / (1.0 - QUANTILES[name]), scope.latency.count + failed


@dataclass(frozen=True, slots=True)
class KeepsUp:
    """What every claim implies of open traffic: the queues do not grow for as long as the run lasts."""

    source: str

    def measure(self, run: Run) -> tuple[float, float]:
        windows = windows_of(run, done_scope(run, self.source).kind, self.source)
        came, went = (float(of[windows.measured].sum()) for of in (windows.offered, windows.ended + windows.cancelled))
        return max(came - went, 0.0) / GROWTH, came


def read_goals(text: str, sources: Sequence[str], variants: Collection[str]) -> tuple[Goal, ...]:
    """Of a claim as `expect:` has it, in a variant with these sources. Raises: DsimError."""
    try:
        claims = parse_claims(text)
        for claim in claims:
            _check(claim, sources, variants)
    except MistakeError as error:
        raise DsimError(f"the claim {text!r}: {error.text}") from error
    return tuple(Goal(claim, (claim.source,) if claim.source else tuple(sources)) for claim in claims)


def _check(claim: Claim, sources: Sequence[str], variants: Collection[str]) -> None:
    source, good = claim.source, SHARES.get(claim.metric, "<")
    if source in variants and source not in sources:
        raise MistakeError(f"{source} is a variant, not a class of traffic; leave it out and add --variant {source}")
    if source is not None and source not in sources:
        raise MistakeError(unknown("source", source, sources))
    if claim.of is not None:
        raise MistakeError(f"{claim.text} compares two variants, whose loads would both change; {EXAMPLE}")
    if claim.metric in RATES:
        raise MistakeError(f"{claim.text} is about a rate, which is what capacity looks for; {EXAMPLE}")
    if claim.metric not in (*SHARES, "mean") and claim.measure.partition("_")[0] not in QUANTILES:
        asked = listed([*SHARES, "mean", *QUANTILES], "or")
        raise MistakeError(
            f"{claim.text} is about {claim.metric}, which sets no highest load; ask for {asked}; {EXAMPLE}"
        )
    if not claim.op.startswith(good):
        raise MistakeError(f"{claim.text} holds at high loads, so there is no highest one; {EXAMPLE}")
    if claim.limit == (1.0 if good == ">" else 0.0):
        raise MistakeError(f"{claim.text} allows no exception at all, which no simulation can show; {EXAMPLE}")
