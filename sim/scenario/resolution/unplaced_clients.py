"""Let network faults reach the clients of traffic classes without `from`, which otherwise cross no network.

This concerns the faults that name such clients, and those with an open end, which stands for all nodes and clients.
"""

__lazy_modules__ = ["sim.systems.failures.impairment", "sim.systems.failures.partition"]

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from sim.core.distributions import Constant
from sim.core.names import unique_name
from sim.model import Link, Network, Source
from sim.scenario.sections.document import ScenarioForm
from sim.systems.failures import FAULT_FORMS, FaultForm
from sim.systems.failures.impairment import ImpairmentForm
from sim.systems.failures.partition import OneWayForm, PartitionForm
from sim.systems.failures.system import Group, GroupName, LeaderName

_SITE = "clients"


def with_reachable_clients(
    form: ScenarioForm, sources: Sequence[Source], network: Network, node_sites: Collection[str]
) -> tuple[tuple[Source, ...], Network]:
    """Return the sources and the network, with a site for clients without one if a fault has to reach them.

    Messages to and from that site take no time, so that only faults affect these clients. In a graph it has no links,
    which would be shortcuts between nodes.
    """
    unplaced = {source.name for source in sources if not source.sites}
    if not unplaced or not _has_fault_that_reaches(form, unplaced):
        return tuple(sources), network
    taken = {*node_sites, *(name for one in sources for name in one.sites), *(s for p in network.links for s in p)}
    site = unique_name(_SITE, taken)
    pairs = [] if network.routed else [pair for other in sorted(node_sites) for pair in ((site, other), (other, site))]
    links = dict(network.links) | dict.fromkeys(pairs, Link(Constant(0.0)))
    moved = tuple(replace(source, zone=site) if source.name in unplaced else source for source in sources)
    return moved, replace(network, links=links, outside_site=site)


def _has_fault_that_reaches(form: ScenarioForm, sources: Collection[str]) -> bool:
    """Return whether a declared fault, or one that `chaos` may draw, can affect the clients of one of `sources`."""
    drawn_kinds = form.chaos.mix.weights if form.chaos else ()
    if any(issubclass(FAULT_FORMS[kind], ImpairmentForm) for kind in drawn_kinds):
        return True
    groups = {GroupName("source", name) for name in sources}
    ends = (end for failure in form.failures.values() for end in _ends_of(failure))
    return any(end is None or not groups.isdisjoint(end) for end in ends)


def _ends_of(failure: FaultForm) -> Iterator[Group | None]:
    """Yield the groups between which a fault affects messages. None stands for an open end."""
    if isinstance(failure, ImpairmentForm):
        yield from failure.between or (failure.from_, failure.to)
    elif isinstance(failure, PartitionForm):
        if isinstance(failure.partition, LeaderName):
            yield None
        elif isinstance(failure.partition, OneWayForm):
            yield from (failure.partition.from_, failure.partition.to)
        else:
            yield from failure.partition
