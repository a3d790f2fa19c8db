"""Find the endpoints that can run, so that the others do not influence any default."""

from collections.abc import Collection
from dataclasses import replace

from sim.model import Model, Service
from sim.model.steps.effects.reach import handlers_of
from sim.model.steps.process import RunProcess
from sim.model.steps.step import EndpointName, calls_in, walk_steps


def used_endpoints(model: Model, written_services: Collection[str]) -> set[EndpointName]:
    """Return the endpoints that traffic, probes, channel workers, processes or stores can reach.

    `written_services` are those of the scenario file; all others belong to stores and registries, which act by
    themselves. The code of a process is unknown, so every endpoint that it could call counts as used.
    """
    handlers = handlers_of(model.services)
    pending = [(probe.service, probe.endpoint) for probe in model.probes]
    pending += [(service.name, pool.name) for service in model.services for pool in service.workers]
    for source in model.sources:
        pending += [(target.service, target.endpoint) for target in source.targets]
        pending += source.policy.mirrored_to
    for (service, name), steps in handlers.items():
        if service not in written_services or any(isinstance(step, RunProcess) for step in walk_steps(steps)):
            pending.append((service, name))

    used: set[EndpointName] = set()
    while pending:
        if (endpoint := pending.pop()) not in used:
            used.add(endpoint)
            for call in calls_in(handlers.get(endpoint, ())):
                pending += [call.callee, *call.policy.mirrored_to]
    return used


def without_unused_steps(service: Service, used: Collection[EndpointName]) -> Service:
    """Return a service whose unused endpoints do nothing, in all its versions."""
    endpoints = tuple(one if (service.name, one.name) in used else replace(one, steps=()) for one in service.endpoints)
    version = service.version and without_unused_steps(service.version, used)
    return replace(service, endpoints=endpoints, version=version)
