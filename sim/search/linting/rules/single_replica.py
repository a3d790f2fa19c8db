"""Lint rule: a service or store has a single instance, so all requests that need it fail when that process dies."""

from collections.abc import Iterator
from dataclasses import fields

from sim.core.numbers import format_configured_duration
from sim.model import Directory, Service
from sim.search.disturbances import Disturbance
from sim.search.linting.assumptions import is_assumed
from sim.search.linting.rule import LintFix, LintSuspicion, Urgency, rule
from sim.search.linting.trials import disturbance_trial, prescale_overrides
from sim.search.system import LintedSystem

SERVICE_DOWN_S, STORE_DOWN_S = 30.0, 90.0
"""Seconds for which the stress test takes down a single instance of a service, and of a data store. A store must reload
its data, and its failover takes half a minute."""
TRY_ANOTHER = "{attempts: 2, on: [refused, reset], server: another}"
REPLICATED = {"replicas": 1, "members": 3, "servers": 3}
"""The settings that replicate a store, with the smallest value that survives a crash."""


@rule
def single_replica(system: LintedSystem) -> Iterator[LintSuspicion]:
    growing = prescale_overrides(system, 1.0)
    for service in system.active_services:
        key = f"services.{service.name}.instances"
        if (
            len(service.instances) == 1
            and not is_assumed(system, f"services.{service.name}", "instances")
            and key not in growing
            and service.name not in system.functions
            and service.name not in system.model.billing.providers
        ):
            yield _build_suspicion(system, service, key, SERVICE_DOWN_S, (_second_instance_fix(system, service),))
    for store in system.model.directories:
        if (
            store.name in system.form.stores
            and not _has_assumed_size(system, store)
            and len(store.members) == 1
            and system.calls_to[store.name]
        ):
            cures = tuple(_replication_fixes(system, store))
            yield _build_suspicion(system, system.services[store.name], f"stores.{store.name}", STORE_DOWN_S, cures)


def _has_assumed_size(system: LintedSystem, store: Directory) -> bool:
    """Return whether a store is assumed and has no written size, as a managed service outside the manifests is."""
    key = f"stores.{store.name}"
    origin = system.scenario.origins.lookup(key)
    return bool(origin and origin.basis == "assumed") and system.value_in_file(f"{key}.{store.kind}.members") is None


def _build_suspicion(
    system: LintedSystem, service: Service, key: str, down_s: float, cures: tuple[LintFix, ...]
) -> LintSuspicion:
    name = service.name
    text = f"{name} is down for {format_configured_duration(down_s)}"
    return LintSuspicion(
        name,
        f"{name} has only one instance",
        "While it restarts, nothing takes its place.",
        system.source_location(key),
        (disturbance_trial(system, Disturbance("crash", name, down_s), Urgency.ROUTINE, text),),
        cures,
        system.dependent_request_share(name),
    )


def _second_instance_fix(system: LintedSystem, service: Service) -> LintFix:
    """Return the fix that adds an instance, with retries if no registry keeps callers away from a dead one."""
    key = f"services.{service.name}"
    changes = {f"{key}.instances": "2"}
    if system.form.services[service.name].autoscale is not None:
        changes |= system.component_overrides(f"{key}.autoscale", min=2, max=max(service.most, 2))
    is_registered = any(service.name in directory.services for directory in system.model.directories)
    blind = [edge for edge in system.calls_to[service.name] if not (edge.policy.retry or edge.policy.health)]
    blind = [edge for edge in blind if "hedge" not in edge.policy.filters]
    if is_registered or not blind:
        return LintFix("two instances", changes)
    return LintFix(
        "two instances, and callers that retry on the other",
        changes | system.call_policy_overrides(blind, "retry", TRY_ANOTHER),
    )


def _replication_fixes(system: LintedSystem, store: Directory) -> Iterator[LintFix]:
    settings = system.form.stores[store.name]
    keys = {setting.name for setting in fields(settings) if setting.metadata}
    for key in (key for key in REPLICATED if key in keys):
        yield LintFix(
            f"{key}: {REPLICATED[key]}", system.component_overrides(f"stores.{store.name}", **{key: REPLICATED[key]})
        )
