"""Amplification: how many requests reach services for each request of a user. Retries, hedges and copies add to it.

Where several layers retry, their attempts multiply: three layers with four attempts each may send 64 requests to the
database (Beyer and others, Site Reliability Engineering, 2016, chapter 22). A cache lowers it. Health probes do not
count.
"""

from __future__ import annotations

import math

from sim.measures.measure import Measure, Seen, register
from sim.observed.run import Run
from sim.parameters import Parameter
from sim.statistics import Estimate


@register
class Amplification(Measure):
    name = claim = label = "amplification"
    unit, better, limit = "count", "less", Parameter("number", at_least=0.0)
    shared, whole_run_only = "services do not tell whose requests they get", True

    def of_run(self, run: Run, seen: Seen) -> float:
        sent, reached = (
            sum(of.cohort.offered for of in run.scopes if of.kind == kind) for kind in ("source", "service")
        )
        return reached / sent if sent else math.nan

    def sentence(self, of: Estimate, seen: Seen) -> str:
        return f"{self.text(of)} requests reach services for each request of a user"
