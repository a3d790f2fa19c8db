"""Let network faults reach the clients of traffic classes without `from`, which otherwise cross no network.

This concerns the faults with an open end, which stands for all nodes and clients. Those that name a role, a service or
an instance reach such clients. The others must keep their seeded results, and get a warning instead.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from sim.core.distributions import Constant
from sim.core.names import unique_name
from sim.core.words import listed
from sim.model import Fault, Link, Model, Network, Service, Source
from sim.scenario._sections.document import ScenarioForm
from sim.scenario.findings import Findings
from sim.scenario.notes import Caveat
from sim.systems.failures import FaultForm
from sim.systems.failures.impairment import Impairment, ImpairmentForm
from sim.systems.failures.partition import PartitionForm
from sim.systems.failures.system import Group, LeaderName

_SITE = "clients"


def with_reachable_clients(
    form: ScenarioForm, sources: Sequence[Source], network: Network, node_sites: Collection[str]
) -> tuple[tuple[Source, ...], Network]:
    """Return the sources and the network, with a site for clients without one if a fault has to reach them.

    Its links take no time, so that only faults affect these clients. In a graph, they would be shortcuts between nodes.
    """
    if network.routed or all(one.sites for one in sources) or not any(map(_reaches_all, form.failures.values())):
        return tuple(sources), network
    site = unique_name(_SITE, {*node_sites, *(name for one in sources for name in one.sites)})
    pairs = (pair for other in sorted(node_sites) for pair in ((site, other), (other, site)))
    links = dict(network.links) | dict.fromkeys(pairs, Link(Constant(0.0)))
    return tuple(one if one.sites else replace(one, zone=site) for one in sources), replace(network, links=links)


def check_unreached_clients(
    form: ScenarioForm, faults: Sequence[Fault], services: Sequence[Service], sources: Sequence[Source], found: Findings
) -> None:
    """Refuse a fault that has to reach clients which have no vertex in a graph."""
    for failure, missed in _missed_clients(form, faults, services, sources).items():
        if _reaches_all(form.failures[failure]):
            text = f"must also affect the clients of {listed(missed)}, but they are at no vertex of the graph"
            found.add(form, ("failures", failure), f"{text}; add from: {{vertex: …}} in traffic", ("traffic",))


def unreached_client_caveats(form: ScenarioForm, model: Model) -> Iterator[Caveat]:
    """Yield a warning for each fault whose open end leaves out clients that it would affect if they had a `from`."""
    place = "vertex" if model.network.routed else "zone"
    for failure, missed in _missed_clients(form, model.faults, model.services, model.sources).items():
        text = f"“{failure}” does not affect the traffic of {listed(missed)}, which has no from and crosses no network"
        yield Caveat(text, "", f"To include it, write from: {{{place}: …}} in traffic")


def _group_facing_everyone(failure: FaultForm) -> Group | None:
    """Return the named end of a fault whose other end is open. It is empty if both are open, and None if neither is."""
    if isinstance(failure, PartitionForm) and isinstance(failure.partition, LeaderName):
        return (failure.partition,)
    if isinstance(failure, ImpairmentForm) and failure.between is None and not (failure.from_ and failure.to):
        return failure.from_ or failure.to or ()
    return None


def _reaches_all(failure: FaultForm) -> bool:
    group = _group_facing_everyone(failure) or ()
    return any(isinstance(name, LeaderName) or name.kind in ("service", "instance") for name in group)


def _missed_clients(
    form: ScenarioForm, faults: Iterable[Fault], services: Sequence[Service], sources: Sequence[Source]
) -> dict[str, list[str]]:
    """Return, for each failure with an open end, the traffic classes without a site that call its other end."""
    missed = {}
    for fault in faults:
        failure = form.failures.get(fault.cause)
        if not isinstance(fault, Impairment) or failure is None or _group_facing_everyone(failure) is None:
            continue
        node_of = {instance.name: instance.node for service in services for instance in service.all_instances}
        nodes = {node_of[member] for role in fault.roles for member in role.members}
        if isinstance(failure, ImpairmentForm):
            nodes.update(fault.ways[0].senders if failure.from_ else fault.ways[0].receivers)
        affected = {one.name for one in services if any(instance.node in nodes for instance in one.all_instances)}
        if names := [one.name for one in sources if not one.sites and affected & {to.service for to in one.targets}]:
            missed[fault.cause] = names
    return missed
