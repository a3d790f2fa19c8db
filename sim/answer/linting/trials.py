"""What rules do to a system, as changes of its file. So `dsim run --set` can repeat every trial."""

from __future__ import annotations

import math
from collections.abc import Iterable
from functools import lru_cache

from sim.answer.linting.figures import AVAILABILITY, Figure
from sim.answer.linting.rule import Changes, Trial, When
from sim.answer.linting.system import System
from sim.core.traffic import Closed
from sim.core.traffic.simple import Renewal, Steady
from sim.core.units import ascii_duration, plain_number

LENGTH_S, WARMUP_S, STRIKES_AT_S = 150.0, 15.0, 40.0
NEAR = 5.0
"""Times today's load that a busy day may bring."""
STEADY = (Steady, Renewal, Closed)


@lru_cache(maxsize=4)
def calm(system: System, length_s: float = LENGTH_S) -> dict[str, str]:
    """A short run at the mean load, without the file's own faults and releases. Callers share the result."""
    changes = {"run.duration": ascii_duration(length_s)}
    if system.form.run.warmup is not None or length_s > LENGTH_S:
        changes["run.warmup"] = ascii_duration(WARMUP_S)
    if (system.form.run.window or 0.0) > WARMUP_S:
        changes["run.window"] = "null"
    changes |= {key: "null" for key in ("failures", "chaos", "rollouts") if getattr(system.form, key)}
    for source in system.model.sources:
        rate_per_s = system.loads.rates_per_s[source.name] / system.form.run.load
        if not isinstance(source.arrivals, STEADY) and rate_per_s > 0.0:
            changes[f"traffic.{source.name}.arrivals"] = f"poisson({plain_number(rate_per_s)}/s)"
    return changes | scaled_up(system, 1.0) | _unrecorded(system)


def _unrecorded(system: System) -> dict[str, str]:
    return {} if system.model.run.record == "none" else {"run.record": "none"}


@lru_cache(maxsize=4)
def scaled_up(system: System, factor: float) -> dict[str, str]:
    """A trial is too short to wait for autoscalers: services begin with the instances that so much load needs."""
    return {
        f"services.{service.name}.instances": str(needed)
        for service in system.autoscaled
        if (needed := min(math.ceil(service.most * factor * system.utilization(service.name) / 0.7), service.most))
        > len(service.instances)
    }


@lru_cache(maxsize=1)
def has_story(system: System) -> bool:
    """Does the file have faults, releases, or traffic that changes?"""
    form = system.form
    is_steady = all(isinstance(source.arrivals, STEADY) for source in system.model.sources)
    return bool(form.failures or form.chaos or form.rollouts) or not is_steady


def as_written(system: System, figure: Figure = AVAILABILITY, *, lasting: bool = False) -> Trial:
    return Trial("", _unrecorded(system), When.NOW, figure, lasting=lasting)


def its_story(system: System, *, lasting: bool = False) -> tuple[Trial, ...]:
    """The file as it is, if something happens in it."""
    return (as_written(system, lasting=lasting),) if has_story(system) else ()


def at_load(system: System, factor: float) -> dict[str, str]:
    """So many times the file's load."""
    return {"run.load": f"{plain_number(100.0 * factor * system.form.run.load)}%"} | scaled_up(system, factor)


def fault(system: System, what: str, for_s: float, length_s: float = LENGTH_S) -> Changes:
    """`what` is a fault without its time: `crash: api-1`."""
    entry = f"{{trial: {{at: {ascii_duration(STRIKES_AT_S)}, {what}, for: {ascii_duration(for_s)}}}}}"
    return calm(system, length_s) | {"failures": entry}


def instances(names: Iterable[str]) -> str:
    """As the target of a fault; a node may have the same name."""
    targets = [f"{{instance: {name}}}" for name in names]
    return targets[0] if len(targets) == 1 else f"[{', '.join(targets)}]"


def slowed(system: System, service: str, to: float) -> str:
    """The fault that gives a service so many times the work that it can do."""
    of = system.services[service]
    running = int(scaled_up(system, 1.0).get(f"services.{service}.instances", len(of.instances)))
    factor = min(system.utilization(service) * of.most / running / to, 0.95)
    return f"slow: {service}, factor: {plain_number(max(factor, 0.001), 2)}"
