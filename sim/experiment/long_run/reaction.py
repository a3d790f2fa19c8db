"""How long a model may take to start, and to react to a change, judged by its settings."""

import math

from sim.engine.observed.outline import build_outline
from sim.experiment.long_run.planned_work import is_normal_state, is_permanent
from sim.experiment.long_run.timers import REPETITIONS, timers_of
from sim.model import Model, Once
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.description import describe_model
from sim.scenario.resolution.plan import WARMUP_SHARE

SHORTEST_PHASE_S = 30.0
SLOW_REACTION_S = 400.0
"""The time that a control plane gets. Kubernetes replaces the pods of a dead node after about 340 s."""
RUN_UP_S, RUN_UP_MARGIN = 750.0, 0.2
"""A system with an autoscaler or a cache is not ready for its peak when it starts. It gets this time to grow into the
load, and a share of that to settle."""
SHORTEST_WARMUP_S, LONGEST_WARMUP_S = 5.0, 1800.0


class Reaction:
    """The times, in seconds, that follow from a model's settings."""

    def __init__(self, model: Model, *, load_varies: bool) -> None:
        run, outline = model.run, build_outline(describe_model(model))
        self.timers, self.patience_s = timers_of(model), outline.patience_s
        policies = (policy for *_, policy in iter_calls_with_policies(model.services, model.sources))
        self.has_retries = any(policy.retry and policy.retry.attempts > 1 for policy in policies)
        has_memory = any(service.memory or service.cache_bytes for service in model.services)
        has_slow_state = bool(model.components or outline.caches or has_memory)
        longest_s = math.inf if has_slow_state else max((timer.length_s for timer in self.timers), default=0.0)
        self.settle_s = min(SHORTEST_PHASE_S + REPETITIONS * longest_s, SLOW_REACTION_S)
        """The least time for which an outage should be simulated."""
        is_default = math.isclose(run.warmup_s, WARMUP_SHARE * run.duration_s) and not has_slow_state
        self.warmup_s = max(min(run.warmup_s, self.settle_s if is_default else LONGEST_WARMUP_S), SHORTEST_WARMUP_S)
        self.normal_from_s = min(_last_change_s(model), LONGEST_WARMUP_S)
        """The time by which the faults of the normal state have begun or ended; -inf without any."""
        self.warmup_s = max(self.warmup_s, self.normal_from_s + self.settle_s)
        self.has_caches = bool(outline.caches)
        self.adapts = self.has_caches or any(service.spare for service in model.services)
        """Whether the system needs `RUN_UP_S` to follow a rising load."""
        self.run_up_s = RUN_UP_S if load_varies and self.adapts else 0.0
        """The first part of the warm-up, in which the load rises to that of the excerpt's time."""
        self.warmup_s = max(self.warmup_s, self.run_up_s * (1.0 + RUN_UP_MARGIN))


def _last_change_s(model: Model) -> float:
    """Return when the last fault of the normal state begins or ends. The reaction to that must not count as normal."""
    times_s = [-math.inf]
    for fault in model.faults:
        if isinstance(when := fault.when, Once) and is_normal_state(fault, model):
            times_s.append(when.at_s if is_permanent(when, model) else when.at_s + (when.for_s or 0.0))
    return max(times_s)
