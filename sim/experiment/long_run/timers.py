"""The timers of a model: every duration in its resolved form, whatever part it belongs to."""

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import NamedTuple

from sim.core.distributions import Distribution
from sim.core.parameters import Parameterized
from sim.experiment.running.fingerprint import REGISTERED
from sim.model import BalancerChoice, Component, Model, PluginChoice
from sim.model.steps.hooked import Hooked

NOT_OF_THE_SYSTEM = ("run", "faults", "chaos", "billing", "_claims")
NO_TIMERS = ("_per_s", "at_s", "slo_period_s", "resend_max_s")
"""The endings of fields that hold no timer: rates, points in time, the period of an objective, and the cap on the
backoff of retransmissions, which every call has."""
STARTED_BY_TROUBLE = ("timeout_s", "keep_alive_s", "retention_s", "segment_s", "hint_window_s", "slo_latency_s")
"""The endings of timers that matter only once something has been waiting for that long. Any other timer may already be
running when an outage begins."""
MARGIN, FAILOVER_S = 1.2, 40.0
REPETITIONS = 3.0
"""A timer may have to expire several times before anything happens, like the interval of a health check."""


class Timer(NamedTuple):
    length_s: float
    has_age: bool
    """Whether it may run without any fault, like the TTL of a cache entry, so that an outage meets it at any age."""


def timers_of(model: Model) -> list[Timer]:
    """Return the distinct timers of a model, the shortest first."""
    parts = (getattr(model, part.name) for part in fields(model) if part.name not in NOT_OF_THE_SYSTEM)
    found = sorted({timer for part in parts for timer in _timers_in(part) if 0.0 < timer.length_s < math.inf})
    return list({timer.length_s: timer for timer in found}.values())


def least_reach_s(timers: Iterable[Timer]) -> float:
    """Return the time in which these timers can expire one after the other, and a failover can follow."""
    return MARGIN * sum(timer.length_s for timer in timers) + FAILOVER_S


def full_reach_s(timers: Iterable[Timer]) -> float:
    """Return `least_reach_s` if the longest timer is also repeated."""
    kept = list(timers)
    return least_reach_s(kept) + (REPETITIONS - 1.0) * max((timer.length_s for timer in kept), default=0.0)


def _timers_in(value: object, name: str = "") -> Iterator[Timer]:
    """Yield the timers in a part of a model. The names of its fields end in their units."""
    match value:
        case int() | float():
            if name.endswith("_s") and not name.endswith(NO_TIMERS):
                yield Timer(float(value), not name.endswith(STARTED_BY_TROUBLE))
        case Distribution():
            if not name.endswith(("_sizes", "_bytes")):
                yield Timer(value.mean(), has_age=False)
        case str() | None | Parameterized() | Component(is_disturbance=True):
            return  # arrivals, keys and rollouts are on the timeline, or do not change with an outage
        case PluginChoice(plugin, params) | BalancerChoice(plugin, params) | Hooked(step=plugin, params=params):
            yield from _timers_in(_with_units(plugin, params))
        case Mapping():
            for key, item in value.items():
                yield from _timers_in(item, str(key))
        case tuple() | list():
            for own_name, item in zip(getattr(value, "_fields", [name] * len(value)), value, strict=True):
                yield from _timers_in(item, own_name)
        case _ if is_dataclass(value) and not isinstance(value, type):
            for part in fields(value):
                yield from _timers_in(getattr(value, part.name), part.name)


def _with_units(plugin: str, params: Mapping[str, object]) -> dict[str, object]:
    """Return the parameters of a policy, filter, limit, scaler or step, with `_s` after the names of durations."""
    declared = (getattr(registry.get(plugin), "parameters", {}) for registry in REGISTERED)
    durations = {key for rules in declared for key, rule in rules.items() if rule.kind in ("duration", "delay")}
    return {f"{key}_s" if key in durations else key: value for key, value in params.items()}
