"""The services through which the users of regions enter a system."""

from sim.model.services import Service
from sim.model.steps.step import calls_in
from sim.model.system import Model


def calls_from_the_edge(model: Model) -> list[tuple[Service, str]]:
    """Return each service that runs next to the users, with each service that it calls."""
    at_edge = {node.name for node in model.nodes if node.is_edge}
    callers = (one for one in model.services if one.instances and one.instances[0].node in at_edge)
    return [(one, callee) for one in callers for callee in dict.fromkeys(call.service for call in calls_in(one.steps))]


def regional_entries(model: Model) -> set[str]:
    """Return the services that regional users call, or the edge on their behalf."""
    called = {target.service for source in model.sources if source.regions for target in source.targets}
    return called | {callee for _, callee in calls_from_the_edge(model)}
