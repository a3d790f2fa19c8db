"""Amplification: how many requests reach services for each request of a user. Retries, hedges and copies add to it.

Where several layers retry, their attempts multiply: three layers with four attempts each may send 64 requests to the
database (Beyer and others, Site Reliability Engineering, 2016, chapter 22). A cache lowers it. Health probes do not
count.
"""

import math

from sim.core.parameters import Parameter
from sim.core.statistics import Estimate
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed.more_windows import attempts_per_call
from sim.engine.observed.run import CALLS, Run, Scope

RETRYING = 1.5
"""Attempts per call above which a call counts as retrying."""


def amplification(run: Run) -> float:
    """Return the number of requests that reached services per user request."""
    sent, reached = (
        sum(scope.cohort.offered for scope in run.scopes if scope.kind == kind) for kind in ("source", "service")
    )
    return reached / sent if sent else math.nan


def _is_retrying(run: Run, call: Scope) -> bool:
    may_be = call.attempts.get("started", 0) > RETRYING * call.total.offered  # this also counts the unsent attempts
    return may_be and attempts_per_call(run, call) > RETRYING


def _has_layers_of_retries(run: Run) -> bool:
    """Return whether the calls to several services needed many attempts."""
    calls = (scope for scope in run.scopes if scope.kind in CALLS and _is_retrying(run, scope))
    return len({scope.call.to.service for scope in calls}) > 1


@register
class Amplification(Measure):
    name = claim = label = "amplification"
    unit, better, limit = "count", "less", Parameter("number", at_least=0.0)
    shared, whole_run_only = "services do not count requests by traffic source", True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return amplification(run)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(map(_has_layers_of_retries, seen.runs))

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of)} requests reach services for each request of a user"
