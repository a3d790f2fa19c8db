"""How much work a study may take, and how narrow its intervals should become."""

from __future__ import annotations

import numpy as np

from sim.engine.observed._random_outages import UNSEEN_EVENTS
from sim.experiment._long_run.estimator import Harm
from sim.experiment._long_run.plan import Plan
from sim.model import Model

EASY_WORK, FULL_WORK = 40e6, 1.2e9
"""Within the first, a study tries to be precise. The second is its limit; most studies end far below it."""
COSTLY_WORK, COSTLY_EXCERPTS, COSTLY_LIMIT = 5e6, 15, 250e6
"""A study is costly if a long excerpt takes more than `COSTLY_WORK`. Its limit is then `COSTLY_LIMIT`, or that many
excerpts, and no class needs a much narrower interval than the one with the most downtime."""
JOB_EXCERPTS = 50
"""A long job meets each fault in several ways, so a costly study may simulate this many of its rounds."""
EASY_PRECISION, PRECISION, DECIDING_PRECISION = 0.08, 0.2, 0.04
"""The half-width to reach, relative to the downtime: within `EASY_WORK`, after it, and while the interval includes an
objective."""
NEGLIGIBLE = 0.5e-6
"""If faults make a smaller share of the items bad, a half-width of twice as much is enough."""
CALM_SHARE = 0.75
"""The most of a study's work that the time without faults may need."""
BOUND_PATIENCE = 2.0
"""After this multiple of `EASY_WORK`, a class without any bad item keeps its bound, unless that includes an objective.
Short runs with a rollout, or frequent faults, can make that bound fall many times more slowly than planned."""
RUN_WORK, INSTANCE_WORK = 200e3, 2e3


def setup_work(model: Model) -> float:
    """Return the work of setting up and reading one run."""
    return RUN_WORK + INSTANCE_WORK * sum(len(service.instances) for service in model.services)


class Effort:
    """The limit and the aims of one plan."""

    def __init__(self, plan: Plan) -> None:
        job_work = plan.work_per_s * plan.lengths.job_s
        self._plan, self.is_costly = plan, max(plan.excerpt_work, job_work) > COSTLY_WORK
        costly_limit = max(COSTLY_LIMIT, COSTLY_EXCERPTS * plan.excerpt_work, min(JOB_EXCERPTS * job_work, FULL_WORK))
        self.limit = costly_limit if self.is_costly else FULL_WORK
        # The time without faults has only a bound while no item fails in it, and that falls slowly with the work.
        bound_by_work = UNSEEN_EVENTS / _items_per_work(plan)
        self._least_bound = bound_by_work / (CALM_SHARE * self.limit)
        self._easy_bound = np.maximum(bound_by_work / (EASY_WORK / 2.0), 2.0 * NEGLIGIBLE)
        self._error_budgets = np.full(len(plan.subjects), np.inf)
        for number, subject in enumerate(plan.subjects.all):
            for source in plan.subjects.sources_of(subject) if subject.name and subject.kind == "source" else ():
                self._error_budgets[number] = 1.0 - source.slo_availability if source.slo_availability else np.inf

    def targets(self, harm: Harm, without_faults: np.ndarray, work: float) -> np.ndarray:
        """Return the half-width to reach for each subject after this much work. Only whole traffic classes have one.

        `without_faults` is the part of the bad items that no fault causes.
        """
        is_class, bad = self._plan.subjects.is_class, harm.value[:, 0]
        targets = bad * (EASY_PRECISION if work < EASY_WORK else PRECISION)
        if self.is_costly:
            targets = np.maximum(targets, targets[is_class].max() / 4.0)
        is_reachable = (PRECISION * bad >= self._least_bound) & (bad - without_faults >= NEGLIGIBLE)
        targets = np.where(is_reachable, targets, np.maximum(targets, self._easy_bound))
        if work > BOUND_PATIENCE * EASY_WORK:  # only the time that was not simulated can still exceed this target
            targets = np.where(bad > 0.0, targets, targets + harm.above[:, 0])
        deciding = np.maximum(np.abs(bad - self._error_budgets), DECIDING_PRECISION * bad)
        targets = np.where(deciding >= self._least_bound, np.minimum(targets, deciding), targets)
        # Precision is wasted beside a large term that no simulation narrows, as long as the harm that is known shows.
        irreducible = np.minimum(np.hypot(harm.doubt_above, harm.of_record)[:, 0], 2.0 * bad)
        return np.where(is_class, np.maximum(targets, irreducible / 4.0), np.inf)


def _items_per_work(plan: Plan) -> np.ndarray:
    """Return how many items of each subject a unit of work simulates. A rare job has one round in each excerpt."""
    round_s = plan.excerpts.warmup_s + plan.lengths.job_s + plan.lengths.recovery_s
    round_work = setup_work(plan.model) + plan.work_per_s * round_s
    curves = plan.loads.curves.values()
    covered_s = [one.interval_s / round_work if one.has_rare_rounds else 1.0 / plan.work_per_s for one in curves]
    return np.asarray(np.array([1.0 / plan.work_per_s, *covered_s]) @ plan.subjects.rates_per_s)
