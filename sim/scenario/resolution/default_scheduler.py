"""Give each version of a service that names no scheduler the default for the steps that it can run."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

from sim.model import Model, Service
from sim.model.steps.step import EndpointName
from sim.scenario.resolution.used_endpoints import without_unused_steps
from sim.scenario.sections.processors import has_synchronized_users, with_default_scheduler
from sim.scenario.sections.services import ServiceForm


def with_default_schedulers(
    model: Model,
    written: Sequence[Service],
    forms_of: Callable[[str], Sequence[ServiceForm]],
    used: Collection[EndpointName],
) -> Model:
    """Return the model with the default schedulers.

    `written` are the services of the scenario file, without the endpoints that dsim adds to move data between shards.
    `forms_of` returns the settings of each version of a service.
    """
    nodes = {node.name: node for node in model.nodes}
    has_lockstep = any(has_synchronized_users(source.arrivals) for source in model.sources)
    # A service that never runs keeps all its steps: saved results are explained only while their model is unchanged.
    used_services = {service for service, _ in used}
    running = {one.name: without_unused_steps(one, used) if one.name in used_services else one for one in written}

    def scheduled(service: Service, number: int) -> Service:
        later = service.version and scheduled(service.version, number + 1)
        later_spare = later.spare if later else ()
        own = replace(service, spare=service.spare[: len(service.spare) - len(later_spare)])
        if not forms_of(service.name)[number].scheduler:
            steps = replace(running[service.name].versions[number], version=None).steps
            own = with_default_scheduler(own, steps, nodes, has_lockstep=has_lockstep)
        return replace(own, spare=own.spare + later_spare, version=later)

    return replace(model, services=tuple(scheduled(one, 0) if one.name in running else one for one in model.services))
