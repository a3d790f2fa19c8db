"""How long a model may take to react to a change, judged by its settings."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping

from sim.engine.observed.outline import build_outline
from sim.model import Model
from sim.scenario._resolution.plan import WARMUP_SHARE
from sim.scenario.description import describe_model
from sim.scenario.resolved import model_to_plain_data

SHORTEST_PHASE_S = 30.0
SLOW_REACTION_S = 400.0
"""The time that a control plane gets. Kubernetes replaces the pods of a dead node after about 340 s."""
TIMER_MARGIN = 3.0
"""Timers may run one after the other."""
NO_TIMERS = ("_per_s", "resend_max_s")
"""Rates, and the cap on the backoff of retransmissions, which every call has."""
TIMER_SECTIONS, NO_TIMER_SECTIONS = ("components", "probes", "policy"), ("transport", "topics", "queues")
"""The parts of a model whose timers end the harm of a fault, such as a lease, and those that only say how long
connections and data are kept."""
SLOW_TIMER_MARGIN, FAILOVER_S = 1.2, 40.0
LONGEST_TIMER_S = 3600.0
"""Longer timers are for housekeeping, such as the time for which Cassandra keeps hints."""
RUN_UP_S, RUN_UP_MARGIN = 750.0, 0.2
"""A system with an autoscaler or a cache is not ready for its peak when it starts. It gets this time to grow into the
load, and a share of that to settle."""
SHORTEST_WARMUP_S, LONGEST_WARMUP_S = 5.0, 1800.0


class Reaction:
    """The times, in seconds, that follow from a model's settings."""

    def __init__(self, model: Model, *, load_varies: bool) -> None:
        plain, run = model_to_plain_data(model), model.run
        outline = build_outline(describe_model(model))
        self.patience_s = outline.patience_s
        has_memory = any(service.memory or service.cache_bytes for service in model.services)
        has_slow_state = bool(model.components or outline.caches or has_memory)
        policies = [source["policy"] for source in plain["sources"]]
        longest_s = math.inf if has_slow_state else max(_durations_s([plain["services"], policies]), default=0.0)
        self.settle_s = min(SHORTEST_PHASE_S + TIMER_MARGIN * longest_s, SLOW_REACTION_S)
        """The least time for which an outage should be simulated."""
        is_default = math.isclose(run.warmup_s, WARMUP_SHARE * run.duration_s) and not has_slow_state
        self.warmup_s = max(min(run.warmup_s, self.settle_s if is_default else LONGEST_WARMUP_S), SHORTEST_WARMUP_S)
        adapts = bool(outline.caches) or any(service.spare for service in model.services)
        self.run_up_s = RUN_UP_S if load_varies and adapts else 0.0
        """The first part of the warm-up, in which the load rises to that of the excerpt's time."""
        self.warmup_s = max(self.warmup_s, self.run_up_s * (1.0 + RUN_UP_MARGIN))
        timers_s = (timer_s for timer_s in _timers_s(plain) if timer_s <= LONGEST_TIMER_S)
        slowest_s = SLOW_TIMER_MARGIN * max(timers_s, default=0.0) + FAILOVER_S
        self.slow_timer_s = slowest_s if slowest_s > SLOW_REACTION_S else 0.0
        """If a timer is unusually long, the time after which it has surely expired; otherwise 0."""
        self.settle_s = max(self.settle_s, self.slow_timer_s)


def _timers_s(plain: object, *, is_timer: bool = False) -> Iterator[float]:
    """Yield the durations in the `TIMER_SECTIONS` of a plain-data model."""
    if isinstance(plain, Mapping):
        for name, value in plain.items():
            if isinstance(value, float):
                yield from _durations_s({name: value}) if is_timer else ()
            elif name not in NO_TIMER_SECTIONS:
                yield from _timers_s(value, is_timer=is_timer or name in TIMER_SECTIONS)
    elif isinstance(plain, list):
        for item in plain:
            yield from _timers_s(item, is_timer=is_timer)


def _durations_s(plain: object) -> Iterator[float]:
    """Yield the finite durations in a part of a plain-data model, whose names end in their unit."""
    if isinstance(plain, Mapping):
        for name, value in plain.items():
            if isinstance(value, float) and name.endswith("_s") and not name.endswith(NO_TIMERS):
                yield value if math.isfinite(value) else 0.0
            else:
                yield from _durations_s(value)
    elif isinstance(plain, list):
        for item in plain:
            yield from _durations_s(item)
