"""Lint rule: probes share a queue with requests, so a busy instance looks dead and its load moves to the others."""

from collections.abc import Iterator

from sim.core.numbers import format_configured_duration
from sim.core.units import ascii_duration
from sim.model import Goroutines, Service
from sim.model.machines import ContainerProbe
from sim.search.linting.rule import LintFix, LintSuspicion, Urgency, rule
from sim.search.linting.trials import (
    FAULT_AT_S,
    disturbance_trial,
    overloading_slowdown,
    scenario_events_trial,
)
from sim.search.system import LintedSystem

OVERLOAD, OVERLOAD_S, AFTERWARDS_S = 1.1, 60.0, 140.0
CHEAP_S = 0.001
PATIENT_S, PATIENT_FAILURES = 10.0, 6


@rule
def probes(system: LintedSystem) -> Iterator[LintSuspicion]:
    readiness = {
        probe.service: probe.policy.timeout_s
        for probe in system.model.probes
        if "readiness" in probe.name and probe.policy.timeout_s and probe.policy.timeout_s < PATIENT_S
    }
    for service in system.active_services:
        liveness = service.probes.get("liveness")
        if liveness is not None and (liveness.endpoint is None or liveness.timeout_s >= PATIENT_S):
            liveness = None
        is_probed = (liveness or service.name in readiness) and _probes_can_queue(system, service)
        if is_probed and 0.0 < system.utilization(service.name) < 1.0:
            yield _build_suspicion(system, service, liveness, readiness.get(service.name))


def _probes_can_queue(system: LintedSystem, service: Service) -> bool:
    """Return whether probes can queue behind requests: they cannot on a cheap, dedicated endpoint without a worker
    pool."""
    asked = {probe.endpoint for probe in system.model.probes if probe.service == service.name}
    loads = [system.endpoints.get(f"{service.name}.{one.name}") for one in service.endpoints if one.name in asked]
    is_cheap = all(load and load.rate_per_s == 0.0 and load.residence_s < CHEAP_S for load in loads)
    return not (is_cheap and isinstance(service.concurrency, Goroutines) and not service.limits)


def _build_suspicion(
    system: LintedSystem, service: Service, liveness: ContainerProbe | None, ready_s: float | None
) -> LintSuspicion:
    name, key = service.name, f"services.{service.name}.liveness_probe"
    patient = {"timeout": ascii_duration(PATIENT_S), "failures": str(PATIENT_FAILURES)}
    changes = {f"{key}.{name}": value for name, value in patient.items()} if liveness else {}
    ready = f"services.{name}.readiness_probe" if service.readiness else "registry"
    if ready_s:
        own = {f"{ready}.{name}": value for name, value in patient.items()}
        changes |= own if service.readiness else system.component_overrides(ready, **patient)
    slow = overloading_slowdown(system, name, OVERLOAD, OVERLOAD_S)
    waits = format_configured_duration(liveness.timeout_s if liveness else ready_s or 0.0)
    return LintSuspicion(
        name,
        f"The liveness probe restarts {name} when it is only busy"
        if liveness
        else f"The readiness probe takes {name} out of rotation when it is only busy",
        f"The probe waits in the same queue as requests, and gives up after {waits}.",
        system.source_location(key if liveness else ready),
        (
            *scenario_events_trial(system),
            disturbance_trial(
                system,
                slow,
                _urgency_by_utilization(system, name),
                f"{name} is loaded 10 % above its capacity for 1 min",
                FAULT_AT_S + OVERLOAD_S + AFTERWARDS_S,
            ),
        ),
        (
            LintFix(
                f"probes that wait {format_configured_duration(PATIENT_S)} and may fail {PATIENT_FAILURES} times",
                changes,
            ),
        ),
        system.dependent_request_share(name) * system.utilization(name) * (1.0 if liveness else 0.5),
    )


def _urgency_by_utilization(system: LintedSystem, service: str) -> Urgency:
    return Urgency.BUSY if system.utilization(service) >= 0.3 else Urgency.TROUBLE
