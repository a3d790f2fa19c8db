"""How much work a study may take, and how narrow its intervals should become."""

from collections.abc import Sequence

import numpy as np

from sim.engine.observed.random_outages import UNSEEN_EVENTS
from sim.experiment.long_run.estimator import Harm
from sim.experiment.long_run.plan import Plan
from sim.experiment.long_run.quiet_classes import quiet_class
from sim.model import Model, Source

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
FAR_FROM_OBJECTIVE = 0.02
"""After `EASY_WORK`, a half-width of this share of an objective's error budget is enough."""
CALM_SHARE = 0.75
"""The most of a study's work that the time without faults may need."""
QUIET_RATE_PER_S, QUIET_WORK = 0.01, 200e6
"""A class with a lower rate gets this much work to decide its objective. If it needs more, it stays undecided."""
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
        quiet = (quiet_class(plan, number) for number in range(len(plan.subjects)))
        speed_ups = np.array([one.speed_up if one else 1.0 for one in quiet])
        is_quiet = plan.subjects.rates_per_s.sum(axis=0) < QUIET_RATE_PER_S
        calm_work = np.where(is_quiet, min(QUIET_WORK, self.limit), CALM_SHARE * self.limit)
        self._least_bound = bound_by_work / calm_work
        self._least_deciding_bound = self._least_bound / speed_ups
        self._easy_bound = np.maximum(bound_by_work / (EASY_WORK / 2.0), 2.0 * NEGLIGIBLE)
        self._negligible = FAR_FROM_OBJECTIVE * np.array(list(map(_least_objective_budget, plan.subjects.senders)))
        self._error_budgets = np.array([error_budget(plan, number) for number in range(len(plan.subjects))])

    def targets(self, harm: Harm, without_faults: np.ndarray, work: float) -> np.ndarray:
        """Return the half-width to reach for each subject after this much work.

        Whole traffic classes have one, and a claim has one until it is decided.
        `without_faults` is the part of the bad items that no fault causes.
        """
        is_class, bad = self._plan.subjects.is_class, harm.value[:, 0]
        targets = bad * (EASY_PRECISION if work < EASY_WORK else PRECISION)
        if self.is_costly:
            targets = np.maximum(targets, targets[is_class].max() / 4.0)
        is_reachable = (PRECISION * bad >= self._least_bound) & (bad - without_faults >= NEGLIGIBLE)
        targets = np.where(is_reachable, targets, np.maximum(targets, self._easy_bound))
        if work > EASY_WORK:
            targets = np.maximum(targets, self._negligible)
        if work > BOUND_PATIENCE * EASY_WORK:  # only the time that was not simulated can still exceed this target
            targets = np.where(bad > 0.0, targets, targets + harm.above[:, 0])
        targets = np.where(is_class, targets, np.inf)
        deciding = np.maximum(np.abs(bad - self._error_budgets), DECIDING_PRECISION * bad)
        targets = np.where(deciding >= self._least_deciding_bound, np.minimum(targets, deciding), targets)
        # Precision is wasted beside a large term that no simulation narrows, as long as the harm that is known shows.
        irreducible = np.minimum(np.hypot(harm.doubt_above, harm.of_record)[:, 0], 2.0 * bad)
        return np.asarray(np.maximum(targets, irreducible / 4.0))


def _least_objective_budget(senders: Sequence[Source]) -> float:
    """Return the smallest error budget of some traffic classes; 0 if one has no objective."""
    return min((1.0 - (source.slo_availability or 1.0) for source in senders), default=0.0)


def error_budget(plan: Plan, number: int) -> float:
    """Return the share of bad items that a claim or the objective of a class allows; inf without one."""
    subjects = plan.subjects
    if question := subjects.questions.get(number):
        return question.allowed if question.has_limit else np.inf
    is_one_class = subjects.is_class[number] and subjects.all[number].name and subjects.all[number].kind == "source"
    objective = subjects.senders[number][0].slo_availability if is_one_class else None
    return 1.0 - objective if objective else np.inf


def _items_per_work(plan: Plan) -> np.ndarray:
    """Return how many items of each subject a unit of work simulates. A rare job has one round in each excerpt."""
    round_s = plan.excerpts.warmup_s + plan.lengths.job_s + plan.lengths.recovery_s
    round_work = setup_work(plan.model) + plan.work_per_s * round_s
    curves = plan.loads.curves.values()
    covered_s = [one.interval_s / round_work if one.has_rare_rounds else 1.0 / plan.work_per_s for one in curves]
    return np.asarray(np.array([1.0 / plan.work_per_s, *covered_s]) @ plan.subjects.rates_per_s)
