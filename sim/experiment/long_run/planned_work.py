"""Scheduled faults and rollouts in the long run: how often they occur, and for how long."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.core.names import fault_of_episode
from sim.experiment.long_run.budget import MONTH_S
from sim.model import Fault, Model, Once, Recurring, Undo
from sim.systems.rollouts import Rollout
from sim.systems.sharding.resharding import Resharding

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True, slots=True)
class Change(Fault):
    """A rollout with those that follow it, or the reshardings of a service, as a fault that an excerpt can inject.

    It can occur only once in a run, because each version of a service has its own instances.
    """

    steps: tuple[Rollout | Resharding, ...]
    first_s: float
    """The time of the first step in the scenario's own run."""

    condition, _ends_by_itself = "changed", True

    @property
    def episodes(self) -> list[str]:
        """The names under which a run records its steps."""
        named = (step.stages if isinstance(step, Resharding) else [step] for step in self.steps)
        return [one.name for own in named for one in own]

    def start(self, cluster: Cluster) -> Undo:
        for step in self.steps:
            step.moved_by(cluster.env.now - self.first_s).start(cluster)
        return lambda: None


def changes_of(model: Model) -> Iterator[Change]:
    """Yield the rollouts and reshardings of a model."""
    for steps in _rollout_chains(model):
        first = steps[0]
        when = Recurring(first.at_s, repeat_s=first.repeat_s) if first.repeat_s else Once(first.at_s)
        yield Change(first.name, fault_of_episode(first.name), "service", first.service, when, tuple(steps), first.at_s)
    for one in (one for one in model.components if isinstance(one, Resharding) and one.stages):
        stage = one.stages[0]
        yield Change(stage.name, stage.name, "service", one.shard_map.name, Once(stage.at_s), (one,), stage.at_s)


def _rollout_chains(model: Model) -> list[list[Rollout]]:
    """Return the first release of each entry. One that undoes or follows another within the run stays with that."""
    chains: list[list[Rollout]] = []
    firsts = (one for one in model.components if isinstance(one, Rollout) and not one.is_repetition)
    for rollout in sorted(firsts, key=lambda one: one.at_s):
        is_close = bool(rollout.equal_versions) or rollout.at_s < model.run.duration_s
        alike = [one for one in chains if (one[0].service, one[0].repeat_s) == (rollout.service, rollout.repeat_s)]
        if alike and is_close:
            alike[-1].append(rollout)
        else:
            chains.append([rollout])
    return chains


def objective_period_s(model: Model) -> float:
    """Return the longest period of an objective, and at least the measured time."""
    periods_s = (source.slo_period_s or 0.0 for source in model.sources)
    return max(model.run.duration_s - model.run.warmup_s, *periods_s, 0.0)


def schedule_cycle_s(model: Model) -> float:
    """Return the time in which scheduled work without `repeat` occurs once: `objective_period_s`, or 30 days if no
    objective has a period and the run is too short for the schedules."""
    run, period_s = model.run, objective_period_s(model)
    schedules = (one.when for one in (*model.faults, *changes_of(model)) if not is_normal_state(one, model))
    ends_s = (
        when.repeat_s if isinstance(when, Recurring) else when.at_s + (when.for_s or 0.0)
        for when in schedules
        if isinstance(when, Once)
    )
    is_too_short = period_s <= run.duration_s - run.warmup_s and any(end_s > run.duration_s for end_s in ends_s)
    return max(period_s, MONTH_S) if is_too_short else period_s


def is_normal_state(fault: Fault, model: Model) -> bool:
    """Return whether a fault describes the system instead of an event: it ends in the warm-up, or begins there and
    lasts for all the time that the scenario is about."""
    when, run = fault.when, model.run
    if not isinstance(when, Once) or isinstance(when, Recurring) or fault._ends_by_itself or when.at_s > run.warmup_s:
        return False
    return when.for_s is None or not run.warmup_s < when.at_s + when.for_s < run.warmup_s + objective_period_s(model)


def is_permanent(when: Once, model: Model) -> bool:
    """Return whether a fault of the normal state lasts, instead of ending in the warm-up."""
    return when.for_s is None or when.at_s + when.for_s >= model.run.duration_s


def schedule_start_s(model: Model) -> float:
    """Return the time at which the first cycle of the schedules begins."""
    has_longer_cycle = schedule_cycle_s(model) > model.run.duration_s - model.run.warmup_s
    return 0.0 if has_longer_cycle else model.run.warmup_s
