"""Build lint trials as scenario overrides, so that `dsim run --set` can reproduce each one."""

import math
from functools import lru_cache

from sim.core.numbers import format_quantity
from sim.core.traffic import Closed
from sim.core.traffic.simple import Renewal, SteadyArrivals
from sim.core.units import ascii_duration, plain_number
from sim.search.disturbances import Disturbance
from sim.search.linting.figures import AVAILABILITY, TrialMetric
from sim.search.linting.rule import Changes, LintTrial, Urgency
from sim.search.system import LintedSystem
from sim.search.work import is_large_system

LENGTH_S, WARMUP_S, FAULT_AT_S = 150.0, 15.0, 40.0
OVERLOAD_LENGTH_S = 60.0
"""The length of a trial that keeps a resource overloaded from its start, so that the harm shows early."""
BUSY_DAY_FACTOR = 5.0
"""The multiple of the current load that a busy day may bring."""
STEADY = (SteadyArrivals, Renewal, Closed)
_SHORT_LENGTH_S, _SHORT_WARMUP_S, _SHORT_FAULT_AT_S, _AFTERMATH_S = 30.0, 5.0, 10.0, 15.0
"""The timeline of a large system's trials. It sees as many requests in seconds as a small one does in minutes."""


def _is_large(system: LintedSystem) -> bool:
    return is_large_system(sum(system.rates_per_s.values()))


@lru_cache(maxsize=4)
def baseline_changes(system: LintedSystem, length_s: float = LENGTH_S) -> dict[str, str]:
    """Return overrides for a short run at the mean load, without the file's faults and releases. The returned
    dictionary is shared between callers."""
    changes = {"run.duration": ascii_duration(length_s)}
    if system.form.run.warmup is not None or length_s > LENGTH_S:
        changes["run.warmup"] = ascii_duration(WARMUP_S)
    if _is_large(system):
        length_s = _SHORT_LENGTH_S if length_s in (LENGTH_S, OVERLOAD_LENGTH_S) else length_s
        changes = {"run.duration": ascii_duration(length_s), "run.warmup": ascii_duration(_SHORT_WARMUP_S)}
    if (system.form.run.window or 0.0) > WARMUP_S:
        changes["run.window"] = "null"
    changes |= system.without_faults()
    for source in system.model.sources:
        rate_per_s = system.loads.rates_per_s[source.name] / system.form.run.load
        if not isinstance(source.arrivals, STEADY) and rate_per_s > 0.0:
            changes[f"traffic.{source.name}.arrivals"] = f"poisson({plain_number(rate_per_s)}/s)"
    return changes | prescale_overrides(system, 1.0) | _recording_off_override(system)


def _recording_off_override(system: LintedSystem) -> dict[str, str]:
    return {} if system.model.run.record == "none" else {"run.record": "none"}


@lru_cache(maxsize=4)
def prescale_overrides(system: LintedSystem, factor: float) -> dict[str, str]:
    """Return overrides that start autoscaled services with enough instances; a trial is too short for autoscaling."""
    return {
        f"services.{service.name}.instances": str(needed)
        for service in system.autoscaled_services
        if service.name not in system.functions
        and (needed := min(math.ceil(service.most * factor * system.utilization(service.name) / 0.7), service.most))
        > len(service.instances)
    }


@lru_cache(maxsize=1)
def has_timed_events(system: LintedSystem) -> bool:
    """Return whether the scenario has faults, releases or time-varying traffic."""
    is_steady = all(isinstance(source.arrivals, STEADY) for source in system.model.sources)
    return bool(system.without_faults()) or not is_steady


def unmodified_scenario_trial(
    system: LintedSystem, figure: TrialMetric = AVAILABILITY, *, lasting: bool = False
) -> LintTrial:
    """Return the trial that runs the scenario unmodified."""
    return LintTrial("", _recording_off_override(system), Urgency.NOW, figure, lasting=lasting)


def scenario_events_trial(system: LintedSystem, *, lasting: bool = False) -> tuple[LintTrial, ...]:
    """Return the unmodified scenario as a trial if it has faults, releases or time-varying traffic."""
    return (unmodified_scenario_trial(system, lasting=lasting),) if has_timed_events(system) else ()


def load_factor_overrides(system: LintedSystem, factor: float) -> dict[str, str]:
    """Return overrides that multiply the scenario's load by `factor`."""
    return {"run.load": f"{plain_number(100.0 * factor * system.form.run.load)}%"} | prescale_overrides(system, factor)


def describe_load(system: LintedSystem, factor: float) -> str:
    """Return a clause such as `users send 59/s (2.9 times the load)`."""
    rate = format_quantity(factor * system.rate_per_s, "rate", 2)
    return f"users send {rate} ({format_quantity(factor, digits=2)} times the load)"


def busy_day_trial(system: LintedSystem, factor: float, figure: TrialMetric = AVAILABILITY) -> LintTrial:
    """Return the trial that multiplies the scenario's mean load by `factor`, without faults."""
    changes = baseline_changes(system, OVERLOAD_LENGTH_S) | load_factor_overrides(system, factor)
    return LintTrial(describe_load(system, factor), changes, Urgency.BUSY, figure)


def fault_changes(system: LintedSystem, spec: str, for_s: float, length_s: float = LENGTH_S) -> Changes:
    """Return overrides that inject a fault for `for_s` seconds. `spec` is the fault without its timing: `crash:
    api-1`."""
    at_s = FAULT_AT_S
    if _is_large(system) and length_s == LENGTH_S:
        at_s, length_s = (
            _SHORT_FAULT_AT_S,
            _SHORT_FAULT_AT_S + (for_s if for_s < LENGTH_S else _AFTERMATH_S) + _AFTERMATH_S,
        )
    entry = f"{{trial: {{at: {ascii_duration(at_s)}, {spec}, for: {ascii_duration(for_s)}}}}}"
    return baseline_changes(system, length_s) | {"run.duration": ascii_duration(length_s), "failures": entry}


def disturbance_trial(
    system: LintedSystem, disturbance: Disturbance, when: Urgency, text: str = "", length_s: float = LENGTH_S
) -> LintTrial:
    """Return the trial that injects a disturbance. `text` replaces the disturbance's own description."""
    changes = fault_changes(system, disturbance.fault_spec(system), disturbance.for_s, length_s)
    return LintTrial(text or disturbance.describe(system), changes, when, disturbance=disturbance)


def overloading_slowdown(system: LintedSystem, service: str, to: float, for_s: float) -> Disturbance:
    """Return the disturbance that slows a service until its offered load is `to` times its capacity."""
    definition = system.services[service]
    running = int(prescale_overrides(system, 1.0).get(f"services.{service}.instances", len(definition.instances)))
    factor = min(system.utilization(service) * definition.most / running / to, 0.95)
    return Disturbance("slowdown", service, for_s, 1.0 / float(plain_number(max(factor, 0.001), 2)))
