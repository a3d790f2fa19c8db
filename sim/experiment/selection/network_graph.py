"""The network of a variant with its simulated loads, for networkx.

It is built from the model's plain data, which saved results have too.
"""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import networkx as nx
import numpy as np

from sim.core.errors import DsimError
from sim.core.names import fault_of_episode
from sim.engine.observed.run import Run
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.activity import Activity, activities
from sim.experiment.selection.periods import SLACK_S, Timing
from sim.model import clients_site

Plain = Mapping[str, Any]
Pair = tuple[str, str]

SITE, INTERFACE = "site", "interface"
"""The kinds of vertices."""
LOADS = {"utilization": "utilization", "in_system_mean": "in_system", "queue_mean": "queue"}
"""The fields of a link's gauge, with their columns in the time series."""
_OUTGOING = re.compile(r"((?:node|instance) .+) → network")
_INCOMING = re.compile(r"network → ((?:node|instance) .+)")


class _Measured(NamedTuple):
    """The link gauges of one run, in the order of `LOADS`, and the time ranges that they cover; shape (ranges,)."""

    run: Run
    means: dict[str, np.ndarray]
    starts_s: np.ndarray
    ends_s: np.ndarray

    @property
    def length_s(self) -> float:
        return float((self.ends_s - self.starts_s).sum())


def loaded_network(results: Replications, variant: str | None, timing: Timing | None = None) -> nx.DiGraph:
    """Implement `Results.network_graph`, or `Selection.network_graph` for the periods of `timing`."""
    runs = results.of(results.variants[0] if variant is None else variant)
    model = results.origin.models.get(runs[0].variant, {})
    if "network" not in model:
        raise DsimError(f"{results.title}: these results do not describe their network; run the scenario again")
    graph, gauges = declared_network(model), [gauge.name for gauge in runs[0].gauges if gauge.kind == "link"]
    gauge_of = {(a, b): " → ".join(link.get("shared_as") or (a, b)) for a, b, link in graph.edges(data=True)}
    of_links = set(gauge_of.values())
    gauge_of |= _add_interfaces(graph, model, [name for name in gauges if name not in of_links])
    if not graph.number_of_edges():
        raise DsimError(f"{model['scenario']}: has no network; add network: {{across_zones: {{latency: 1ms}}}}")
    measured = [_in_periods(one, gauges, timing) for one in activities(runs, results.models[runs[0].variant])]
    _add_loads(graph, model, gauge_of, [one for one in measured if one.length_s > 0.0])
    return graph


def declared_network(model: Plain) -> nx.DiGraph:
    """Return the sites and links of a model that is given as plain data. All loads are nan."""
    network = model["network"]
    is_routed, sites = network.get("routed", False), network.get("sites", {})
    graph = nx.DiGraph(scenario=model["scenario"], variant=model["variant"], routed=is_routed)
    clients = list(_client_sites(model))
    ends = (link[end] for link in network["links"] for end in ("from", "to"))
    for name in dict.fromkeys([*sites, *ends, *map(_site_of, model["nodes"]), *(site for site, _ in clients)]):
        graph.add_node(name, kind=SITE, host=False, nodes=(), sources=())
        graph.nodes[name].update({key: value for key, value in sites.get(name, {}).items() if value is not None})
    for node in model["nodes"]:
        vertex = graph.nodes[_site_of(node)]
        vertex["nodes"] += (node["name"],)
        vertex["host"] |= _site_of(node) not in sites
        for key in filter(node.get, ("zone", "rack", "region")):
            vertex.setdefault(key, node[key])
    for site, source in clients:
        graph.nodes[site]["sources"] += (source,)
    for zone in filter(None, (source.get("zone") for source in model["sources"] if not is_routed)):
        graph.nodes[zone].setdefault("zone", zone)
    for _, vertex in graph.nodes(data=True):
        if "pos" in vertex or "latitude" in vertex:
            vertex["pos"] = tuple(vertex.get("pos") or (vertex["longitude"], vertex["latitude"]))
    graph.add_edges_from((link["from"], link["to"], _link_attributes(link)) for link in network["links"])
    return graph


def _site_of(node: Plain) -> str:
    return str(node.get("site") or node["zone"])


def _client_sites(model: Plain) -> Iterator[Pair]:
    for source in model["sources"]:
        suffix = source.get("site_suffix", "")
        sites = [clients_site(region) + suffix for region, _ in source.get("regions", ())] or [source.get("zone")]
        yield from ((site, source["name"]) for site in sites if site is not None)


def _link_attributes(link: Plain) -> dict[str, Any]:
    return {
        "latency_s": _mean_s(link, "latency"),
        "jitter_s": _mean_s(link, "jitter"),
        "loss": link.get("loss", 0.0),
        "bandwidth_bps": link.get("bandwidth_bps") or math.inf,
        **dict.fromkeys(("carried_bps", *LOADS), math.nan),
        **({"shared_as": tuple(link["shared_as"])} if link.get("shared_as") else {}),
        **({"trunk": tuple(link["trunk"]), "trunk_utilization": math.nan} if link.get("trunk") else {}),
    }


def _mean_s(link: Plain, delay: str) -> float:
    """Return the mean of a link's latency or jitter. A description has None for an infinite mean."""
    mean_s = link.get(f"{delay}_mean_s", 0.0)
    return math.inf if mean_s is None else float(mean_s)


def _add_interfaces(graph: nx.DiGraph, model: Plain, gauges: Sequence[str]) -> dict[Pair, str]:
    """Attach a vertex such as `node app-1` to its site for each measured interface. Return the new edges' gauges."""
    nodes = {node["name"]: node for node in model["nodes"]}
    owners = {f"node {name}": (node, node.get("bandwidth_bps")) for name, node in nodes.items()}
    for service in model["services"]:
        for instance in (one for one in (*service["instances"], *service["spare"]) if one["node"] in nodes):
            bandwidth_bps = instance.get("bandwidth_bps") or service.get("bandwidth_bps")
            owners[f"instance {instance['name']}"] = nodes[instance["node"]], bandwidth_bps
    gauge_of = {}
    for gauge in gauges:
        if (match := _OUTGOING.fullmatch(gauge) or _INCOMING.fullmatch(gauge)) and match[1] in owners:
            name, (node, bandwidth_bps) = match[1], owners[match[1]]
            site = _site_of(node)
            graph.add_node(name, kind=INTERFACE, site=site, zone=node["zone"], host=False, nodes=(), sources=())
            ends = (name, site) if match.re is _OUTGOING else (site, name)
            graph.add_edge(*ends, **_link_attributes({"bandwidth_bps": bandwidth_bps or math.nan}))
            gauge_of[ends] = gauge
    return gauge_of


def _in_periods(activity: Activity, gauges: Sequence[str], timing: Timing | None) -> _Measured:
    run, chosen = activity.run, activity.is_measured.copy()
    starts_s = run.windows.start_s
    if timing and timing.conditions:
        chosen[chosen] = timing.mask(np.append(starts_s[chosen], run.end_s), run.replication, run.variant)
    chosen_s = activity.lengths_s * chosen
    means = np.array([activity.gauge("link", gauges, column) for column in LOADS.values()]) @ chosen_s
    by_link = dict(zip(gauges, means.T / (chosen_s.sum() or 1.0), strict=True))
    return _Measured(run, by_link, starts_s[chosen], np.append(starts_s[1:], run.end_s)[chosen])


def _add_loads(graph: nx.DiGraph, model: Plain, gauge_of: Mapping[Pair, str], measured: Sequence[_Measured]) -> None:
    """Set the loads of the edges that have a gauge. Every measured second of every run counts the same."""
    if not measured:
        return
    lengths_s = np.array([one.length_s for one in measured])
    weights = lengths_s / lengths_s.sum()
    slowed = {gauge_of.get(pair) for pair in _slowed_links(model, measured)}
    for ends, gauge in gauge_of.items():
        if all(gauge in one.means for one in measured):
            link = graph.edges[ends]
            link.update(zip(LOADS, (weights @ [one.means[gauge] for one in measured]).tolist(), strict=True))
            link["carried_bps"] = math.nan if gauge in slowed else link["utilization"] * link["bandwidth_bps"]
    for *_, link in graph.edges(data=True):
        if "trunk" in link:
            means = weights @ [one.means[" → ".join(link["trunk"])] for one in measured]
            link["trunk_utilization"] = dict(zip(LOADS, means.tolist(), strict=True))["utilization"]
    graph.graph["from_s"] = min(float(one.starts_s[0]) for one in measured)
    graph.graph["to_s"] = max(float(one.ends_s[-1]) for one in measured)


def _slowed_links(model: Plain, measured: Sequence[_Measured]) -> Iterator[Pair]:
    """Yield the links whose bandwidth a fault changed in the measured time. Their utilization does not give bits."""
    active = {
        spelling
        for one in measured
        for name, start_s, end_s in one.run.faults
        if np.any((one.starts_s < end_s - SLACK_S) & (one.ends_s > start_s + SLACK_S))
        for spelling in (name, fault_of_episode(name))
    }
    for fault in (fields for entry in model["faults"] for fields in entry.values()):
        parts = [fields for entry in fault.get("parts", ()) for fields in entry.values()]  # of a common cause
        for part in parts or [fault]:
            if fault["name"] in active and part.get("bandwidth_factor", 1.0) != 1.0:
                yield from map(tuple, part["pairs"])
