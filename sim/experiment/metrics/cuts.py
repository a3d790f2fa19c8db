"""Which instances a caller cannot reach because of a network fault, and when.

A call needs both directions, so a cut in either one counts. Partitions, a loss of 100 % and links that are down are
cuts; lesser loss and added latency are not. In a routed network, links cut only if no path remains, and the time
that the routes need to converge is left out.

The faults are read from the resolved model as plain data, so results from a folder have their cuts too.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from typing import Any, NamedTuple

from sim.engine.observed.control_plane import Span, merge_spans
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.metrics.replications import Replications
from sim.model import RESOLVERS, client_group_names, clients_site
from sim.systems.failures.roles import TARGETED, ends_with_roles

PlainData = Mapping[str, Any]
Link = tuple[str, str]
"""One direction of a link: the sender's site and the receiver's."""


class _Blockage(NamedTuple):
    """A period in which no message goes from some nodes or client groups to others."""

    span: Span
    senders: frozenset[str]
    receivers: frozenset[str]

    def separates(self, one: str, other: str) -> bool:
        return (one in self.senders and other in self.receivers) or (other in self.senders and one in self.receivers)


class NetworkCuts:
    """The cuts of one run. A caller is an instance, or a client group such as `source:users`."""

    def __init__(self, outline: Outline, model: PlainData, run: Run) -> None:
        self._nodes = {one.name: one.node for service in outline.services for one in service.all_placed_instances}
        self._sites = {**outline.sites, **dict(_client_sites(model))}
        self._network: PlainData = model.get("network") or {}
        self._blockages = list(_blockages(run, model))
        self._link_outages = list(_link_outages(run, model))
        self._known_spans: dict[tuple[str, str], list[Span]] = {}
        self._reachable: dict[tuple[str, frozenset[Link]], set[str]] = {}

    @classmethod
    def of(cls, results: Replications, run: Run) -> NetworkCuts:
        return cls(results.models[run.variant], results.origin.models.get(run.variant, {}), run)

    def spans(self, caller: str, instance: str) -> list[Span]:
        """Return the sorted, disjoint periods in which a caller is cut from an instance, whether or not that is up."""
        ends = self._nodes.get(caller, caller), self._nodes.get(instance, instance)
        if ends not in self._known_spans:
            self._known_spans[ends] = merge_spans(self._spans_between(*ends))
        return self._known_spans[ends]

    def unreachable(self, caller: str, instances: Iterable[str], time_s: float) -> list[str]:
        """Return those of the instances from which a caller is cut at a time."""
        return [name for name in instances if any(start <= time_s < end for start, end in self.spans(caller, name))]

    def _spans_between(self, one: str, other: str) -> Iterator[Span]:
        if one == other:  # messages within a node do not cross the network
            return
        yield from (blockage.span for blockage in self._blockages if blockage.separates(one, other))
        if one in self._sites and other in self._sites:
            here, there = self._sites[one], self._sites[other]
            for span, down in self._link_outages:
                if not (self._has_path(here, there, down) and self._has_path(there, here, down)):
                    yield span

    def _has_path(self, sender: str, receiver: str, down: frozenset[Link]) -> bool:
        if not self._network.get("routed"):
            return (sender, receiver) not in down
        if (sender, down) not in self._reachable:
            links = {(link["from"], link["to"]) for link in self._network["links"]}
            self._reachable[sender, down] = _reachable_sites(sender, links - down)
        return receiver in self._reachable[sender, down]


def _episodes(run: Run, model: PlainData) -> Iterator[tuple[str, PlainData, Span]]:
    """Yield the kind, the fields and the period of each occurrence of a fault."""
    faults = {fields["name"]: (kind, fields) for fault in model.get("faults", ()) for kind, fields in fault.items()}
    for name, start_s, end_s in run.faults:
        if name in faults and start_s < run.end_s:
            yield *faults[name], (start_s, min(end_s, run.end_s))


def _blockages(run: Run, model: PlainData) -> Iterator[_Blockage]:
    nodes_in_role = defaultdict[tuple[float, str], set[str]](set)
    for line in run.logged(TARGETED):
        nodes_in_role[line.time_s, line.detail].add(line.subject)
    for kind, fields, span in _episodes(run, model):
        if kind == "partition" or (kind == "loss" and fields["probability"] == 1.0):
            for direction in fields["ways"]:
                sending, receiving = (
                    {node for role in direction.get(key, ()) for node in nodes_in_role[span[0], role["label"]]}
                    for key in ("sender_roles", "receiver_roles")
                )
                fixed = direction["senders"], direction["receivers"]
                yield _Blockage(span, *ends_with_roles(*fixed, sending, receiving, direction.get("are_apart", False)))


def _link_outages(run: Run, model: PlainData) -> Iterator[tuple[Span, frozenset[Link]]]:
    """Yield each period in which the same links are down, with those links."""
    outages = [(span, fields["pairs"]) for kind, fields, span in _episodes(run, model) if kind == "link_down"]
    for start_s, end_s in pairwise(sorted({edge_s for span, _ in outages for edge_s in span})):
        active = (pairs for span, pairs in outages if span[0] <= start_s < span[1])
        if down := frozenset((sender, receiver) for pairs in active for sender, receiver in pairs):
            yield (start_s, end_s), down


def _client_sites(model: PlainData) -> Iterator[tuple[str, str]]:
    """Yield the name and the site of each client group that is on the network."""
    for source in model.get("sources", ()):
        if source.get("zone"):
            yield client_group_names(source["name"])[0], source["zone"]
        for region, _ in source.get("regions", ()):
            site = clients_site(region) + source.get("site_suffix", "")
            groups = source.get("groups_per_region", RESOLVERS)
            yield from ((name, site) for name in client_group_names(source["name"], region, groups))


def _reachable_sites(start: str, links: Iterable[Link]) -> set[str]:
    neighbours = defaultdict[str, set[str]](set)
    for sender, receiver in links:
        neighbours[sender].add(receiver)
    reached, pending = {start}, [start]
    while pending:
        new = neighbours[pending.pop()] - reached
        reached |= new
        pending += new
    return reached
