"""The same run without its faults and rollouts, which shows what would have been normal."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.model import Fault, Model, Once, Recurring

_IS_ALLOWED = ContextVar("fault_free_runs", default=True)


@contextmanager
def fault_free_runs(*, allowed: bool) -> Iterator[None]:
    """Allow or forbid fault-free runs in a block. A forbidden one has no time windows, and so counts as unknown."""
    token = _IS_ALLOWED.set(allowed)
    try:
        yield
    finally:
        _IS_ALLOWED.reset(token)


def without_disturbances(model: Model) -> Model:
    """Return the model without rollouts and faults, except faults that are part of its normal state: those that end
    during the warm-up, or cover all the measured time."""
    plan = model.run

    def is_normal(fault: Fault) -> bool:
        if not isinstance(when := fault.when, Once) or isinstance(when, Recurring) or when.at_s > plan.warmup_s:
            return False
        return when.for_s is None or not plan.warmup_s < when.at_s + when.for_s < plan.duration_s

    return replace(
        model,
        run=replace(plan, record="none"),
        faults=tuple(filter(is_normal, model.faults)),
        components=tuple(component for component in model.components if not component.is_disturbance),
    )


@dataclass
class FaultFreeRun:
    """One replication of a model without its disturbances. It is simulated when a figure first needs it."""

    model: Model
    replication: int

    @property
    def windows(self) -> Series:
        return self._run.windows if _IS_ALLOWED.get() else Series(np.empty(0), [])

    @property
    def known_run(self) -> Run | None:
        """The whole run, if a figure has needed it already. A test of a cause then need not repeat it."""
        return self._run if "_run" in vars(self) else None

    @cached_property
    def _run(self) -> Run:
        from sim.engine.simulation import simulate

        return simulate(without_disturbances(self.model), self.replication)
