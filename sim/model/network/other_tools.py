"""Translate the graphs of other tools into dsim's attributes, and name what is left over.

`packet_loss` and the bandwidths of hosts are those of Shadow's "Network Graph Specification" (commit 668218e1, and its
later names with `host_`). Shadow also requires an edge from each vertex to itself.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from sim.core.units import MEASURES, UnitError
from sim.core.words import listed
from sim.model.network.attributes import first_of

if TYPE_CHECKING:
    import networkx as nx

HOST_BANDWIDTH = "host_bandwidth"
SELF_LOOPS = "self-loops"
_LOSSES = ("packet_loss", "packetloss")
_HOST_BANDWIDTHS = ("host_bandwidth_up", "host_bandwidth_down", "bandwidth_up", "bandwidth_down")
_BITS = re.compile(r"\s*([0-9]+(?:\.[0-9]+)?)\s*(?:([kmgt])(i?))?bits?\s*", re.IGNORECASE)
_DESCRIPTIVE = frozenset(
    (
        "id",
        "key",
        "name",
        "label",
        "description",
        "color",
        "size",
        "shape",
        "graphics",
        "labelgraphics",
        "x",
        "y",
        "pos",
    )
)
"""Attributes that only identify or draw something, in lower case."""
_NETWORK_PROPERTY = re.compile(r"loss|drop|delay|rtt|bandwidth|^bw$|speed$|rate$|queue|mtu", re.IGNORECASE)
_MOST_NAMED = 12

Skipped = dict[str, str]
"""A sentence about each part of a graph that is not simulated as it is written, by a name for that part."""


def translated(graph: nx.Graph) -> tuple[nx.Graph, Skipped]:
    """Return a copy of a graph without self-loops, in which dsim's attributes replace those that mean the same."""
    import networkx as nx

    graph, skipped = graph.copy(), {}
    if looped := [str(vertex) for vertex in nx.nodes_with_selfloops(graph)]:
        graph.remove_edges_from(list(nx.selfloop_edges(graph)))
        text = f"the edge from a vertex to itself is not read at {first_of('vertex', looped)}"
        skipped[SELF_LOOPS] = f"{text}: messages within a vertex cross no link"
    for *_, attributes in graph.edges(data=True):
        _translate_edge(attributes)
    if asymmetric := [str(name) for name, attributes in graph.nodes(data=True) if _translate_vertex(attributes)]:
        text = f"host_bandwidth_up and host_bandwidth_down differ at {first_of('vertex', asymmetric)}"
        skipped[HOST_BANDWIDTH] = f"{text}, and its nodes have the lower one in both directions"
    return graph, skipped


def _translate_edge(attributes: dict[str, object]) -> None:
    for name in _LOSSES:
        if name in attributes and "loss" not in attributes:
            attributes["loss"] = _as_percentage(attributes.pop(name))
    if "latency" not in attributes and has_time_unit(attributes.get("delay")):
        attributes["latency"] = attributes.pop("delay")
    if _BITS.fullmatch(str(attributes.get("bandwidth"))):
        attributes["bandwidth"] = f"{_rate_bps(attributes['bandwidth'])!r}bps"


def _as_percentage(fraction: object) -> object:
    """Return 0.2 as `20%`. Anything else is passed on, so that the scenario reads it or reports it."""
    try:
        return f"{100.0 * float(str(fraction)):.15g}%"
    except ValueError:
        return fraction


def _translate_vertex(attributes: dict[str, object]) -> bool:
    """Give a vertex the lower of its hosts' bandwidths, and return whether it has two different ones."""
    rates_bps = {name: rate for name in _HOST_BANDWIDTHS if (rate := _rate_bps(attributes.get(name)))}
    if not rates_bps or HOST_BANDWIDTH in attributes:
        return False
    for name in rates_bps:
        del attributes[name]
    attributes[HOST_BANDWIDTH] = f"{min(rates_bps.values())!r}bps"
    return len(rates_bps) == 1 or len(set(rates_bps.values())) > 1


def _rate_bps(value: object) -> float | None:
    """Return a bandwidth such as `10 Mbit` or `10Mbps`, or None. A number without a unit could mean anything."""
    if found := _BITS.fullmatch(str(value)):
        power = "kmgt".index(found[2].lower()) + 1 if found[2] else 0
        return float(found[1]) * (1024.0 if found[3] else 1000.0) ** power
    return _with_unit(value, "bit_rate")


def has_time_unit(value: object) -> bool:
    """Return whether a value is a duration such as `5ms`, and not a bare number."""
    return _with_unit(value, "duration") is not None


def _with_unit(value: object, kind: str) -> float | None:
    if not isinstance(value, str) or not value.strip()[-1:].isalpha():
        return None
    try:
        return MEASURES[kind].parse(value)
    except UnitError:
        return None


def unread_attributes(
    noun: str, items: Iterable[Mapping[object, object]], handled: Collection[str], *, only_network: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield one sentence that names the attributes of some edges or vertices that are not `handled`, if there are any.

    With `only_network`, it names just those that look like properties of a network.
    """
    known = {*_DESCRIPTIVE, *(name.lower() for name in handled)}
    names = [
        name
        for name in dict.fromkeys(str(name) for attributes in items for name in attributes)
        if name.lower() not in known and (not only_network or _NETWORK_PROPERTY.search(name))
    ]
    if names:
        shown = names[:_MOST_NAMED] + ([f"{len(names) - _MOST_NAMED:,} more"] if len(names) > _MOST_NAMED else [])
        yield (
            f"{noun}_attributes",
            f"the {noun} attributes {listed(shown)} are not read"
            if len(names) > 1
            else f"the {noun} attribute {listed(shown)} is not read",
        )
