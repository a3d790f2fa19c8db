"""Random models with regional clients, locality preference and standby servers."""

import random
from collections.abc import Iterator
from dataclasses import replace

from sim.engine import Simulation
from sim.model import CallPolicy, Model, PluginChoice
from sim.model.filters.locality import EnvoyPriorityLevels
from tests.validation.reference.hedges import with_policies

LOCALITY = PluginChoice(
    EnvoyPriorityLevels.name, {name: rule.default for name, rule in EnvoyPriorityLevels.parameters.items()}
)


def with_regions(model: Model, seed: int) -> Model:
    """Sources in zones come from two regions. Some nodes are in reserve, and half of the calls go by levels."""
    rng = random.Random(f"swarm regions {seed}")

    def levelled(policy: CallPolicy) -> CallPolicy:
        return replace(policy, filters={**policy.filters, "locality": (LOCALITY,)}) if rng.random() < 0.5 else policy

    nodes = tuple(
        replace(node, region="east" if node.zone == "a" else "west", reserve=rng.random() < 0.3) for node in model.nodes
    )
    sources = tuple(
        source if source.zone is None else replace(source, zone=None, regions=(("east", 0.7), ("west", 0.3)))
        for source in model.sources
    )
    return with_policies(replace(model, nodes=nodes, sources=sources), levelled)


def hear(simulation: Simulation, times: random.Random) -> Iterator[str]:
    """Some client believes that some instances are dead. A sentence if it then uses a reserve beside others."""
    cluster, clients = simulation.cluster, simulation.tables.clients
    client = times.choice([name for name, services in clients.items() if services])
    service = times.choice(list(clients[client]))
    cluster.leave_out(client, service, [i for i in cluster.instances_of(service) if times.random() < 0.5])
    reserve, view = simulation.tables.reserve_instances, set(cluster.view(client, service))
    if view & reserve and view - reserve and service not in simulation.tables.callees_with_locality.get(client, ()):
        yield f"{client} uses {view & reserve}, which are in reserve, beside {view - reserve}"
