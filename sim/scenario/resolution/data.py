"""Prepare the stores that hold data for the commands of processes."""

__lazy_modules__ = ["sim.engine.processes.store_memory", "sim.model.steps.commands", "sim.systems.data.initial"]

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from sim.engine.processes.store_memory import describe_excess
from sim.model import Directory, Endpoint, Service
from sim.model.steps.commands import APPENDED, CONFIRMED, ServeCommand
from sim.model.steps.cpu import Cpu
from sim.model.steps.replicate import Replicate
from sim.model.steps.step import Step
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.systems.base import System
from sim.systems.data.initial import InitialData, initial_bytes

UNREAD = "only processes and workloads read values; remove it"


def _has_code(form: ScenarioForm) -> bool:
    return any(one.process for one in form.services.values()) or any(one.workload for one in form.traffic.values())


def _data_keys(store: Any) -> list[str]:
    return [key for key in ("tables", "data") if getattr(store, "_holds_data", False) and getattr(store, key, None)]


def initial_data(form: ScenarioForm, directories: Sequence[Directory]) -> tuple[InitialData, ...]:
    stores = tuple(one.name for one in directories if "data" in _data_keys(one.settings))
    return (InitialData(stores),) if stores and _has_code(form) else ()


def with_command_steps(
    form: ScenarioForm, services: Sequence[Service], directories: Sequence[Directory], findings: Findings
) -> tuple[Service, ...]:
    has_code = _has_code(form)
    for name, store in form.stores.items():
        for key in _data_keys(store):
            location = "stores", name, *form.given["stores"][name], key
            findings.record_setting_effect(form, location, has_code, UNREAD)
    for key in _data_keys(form.registry):
        findings.record_setting_effect(form, ("registry", *form.given["registry"], key), has_code, UNREAD)
    if has_code:
        _check_memory(form, findings)
    stores: dict[str, Any] = {one.name: one.settings for one in directories if has_code}
    return tuple(_prepared(one, stores[one.name]) if one.name in stores else one for one in services)


def _check_memory(form: ScenarioForm, findings: Findings) -> None:
    """Refuse initial data beyond the limit before any of it is created: a short range can stand for gigabytes."""
    declared = [*form.stores.items(), ("the registry", form.registry)]
    # The shards of a store have the same settings object, and divide its keys among them.
    distinct = {id(store): (name, store) for name, store in reversed(declared) if store and _data_keys(store)}
    sizes = {name: initial_bytes(store) for name, store in distinct.values()}
    if excess := describe_excess(sizes):
        largest = max(sizes, key=sizes.__getitem__)
        location = ("stores", largest) if largest in form.stores else ("registry",)
        findings.add(form, location, f"the initial data takes about {excess}; declare fewer or smaller values")


def _prepared(servers: Service, store: System) -> Service:
    if servers.broker or not store._holds_data:
        return servers
    public = {TRANSACTION_ENDPOINT, *(endpoint.name for endpoint in store.endpoints())}
    endpoints = (
        replace(one, steps=(*one.steps, ServeCommand()) if one.name in store._reads_last else tuple(_steps(one)))
        if one.name in public
        else one
        for one in servers.endpoints
    )
    return replace(servers, endpoints=tuple(endpoints))


def _steps(endpoint: Endpoint) -> Iterator[Step]:
    """Yield an endpoint's steps. A command is served after its CPU work, and learns of its place in the log."""
    work = int(any(isinstance(step, Cpu) for step in endpoint.steps[:1]))
    yield from (*endpoint.steps[:work], ServeCommand())
    for step in endpoint.steps[work:]:
        yield from (ServeCommand(APPENDED), step, ServeCommand(CONFIRMED)) if isinstance(step, Replicate) else (step,)
