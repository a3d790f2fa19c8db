"""The content of the architecture diagram: boxes for traffic classes and services, and the calls between them."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

import networkx as nx

from sim.core.names import Endpoint
from sim.core.units import format_duration
from sim.core.words import truncate_names
from sim.model import EventLoop, Fault, Model, Recorded, Renewal, Service, Threads
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.process import declared_calls_in
from sim.model.steps.step import walk_steps
from sim.scenario.analysis import Explanation, words
from sim.scenario.analysis.explanation import StationLoad
from sim.scenario.analysis.grouping import group_services
from sim.systems.sharding.router import shard_maps

FAULTS_SHOWN = 4
SERVICES_APART = 30
"""Number of services above which the architecture diagram collapses them into groups. The interactive page collapses
sooner, since its groups can be expanded."""


@dataclass(frozen=True)
class DiagramBox:
    """One box of the architecture diagram: a name, detail lines, a utilization bar for its busiest resource, and its
    faults."""

    name: str
    lines: tuple[str, ...]
    bar: StationLoad | None = None
    broken: tuple[str, ...] = ()
    zone: str = ""
    count: int = 1
    blame: str = ""
    """The label that marks this box as the root cause of a run's problem, or "" if it is not."""

    @property
    def is_saturated(self) -> bool:
        return self.bar is not None and self.bar.limits


def source_key(name: str) -> str:
    return f"source {name}"


def service_key(name: str) -> str:
    return f"service {name}"


def diagram_boxes(model: Model, found: Explanation) -> dict[str, DiagramBox]:
    """Return the boxes of traffic classes and services, by key."""
    own = dedicated_hosts(model)
    boxes = {source_key(source.name): _source_box(source.name, model, found) for source in model.sources}
    return boxes | {service_key(service.name): _service_box(service, model, found, own) for service in model.services}


def call_graph(model: Model, found: Explanation) -> nx.DiGraph:
    """Return the call graph. Each edge has `rate_per_s`: attempts at the declared load, or nan for Python
    behaviours."""
    graph = nx.DiGraph()
    graph.add_nodes_from(source_key(source.name) for source in model.sources)
    graph.add_nodes_from(service_key(service.name) for service in model.services)
    for call in found.calls:
        caller, callee = Endpoint.parse(call.caller), Endpoint.parse(call.callee)
        key = service_key(caller.service) if caller.name else source_key(call.caller)
        add_call(graph, key, service_key(callee.service), call.attempts_per_s)
    for service in model.services:
        for step in walk_steps(service.steps):
            if isinstance(step, Behaviour):
                for made in declared_calls_in([step]):
                    add_call(graph, service_key(service.name), service_key(made.service), float("nan"))
    return graph


def stack_shards(
    model: Model, boxes: Mapping[str, DiagramBox], graph: nx.DiGraph
) -> tuple[dict[str, DiagramBox], nx.DiGraph]:
    """Replace the boxes of shards by one stack, with the bar of the busiest. Omit their auxiliary services."""
    shown, key_of = dict(boxes), dict[str, str]()
    for shard_map in shard_maps(model):
        shards = [shown.pop(service_key(shard)) for shard in shard_map.shards]
        busiest = max(shards, key=lambda box: (box.is_saturated, box.bar.utilization if box.bar else 0.0))
        counts = " → ".join(str(stage.count + stage.dedicated) for stage in shard_map.stages)
        lines = f"{counts} shards by {shard_map.by}", busiest.lines[0], f"busiest: {busiest.name}"
        broken = _box_lines((text for box in shards for text in box.broken), FAULTS_SHOWN)
        shown[service_key(shard_map.name)] = DiagramBox(shard_map.name, lines, busiest.bar, broken, count=len(shards))
        key_of |= dict.fromkeys(map(service_key, shard_map.shards), service_key(shard_map.name))
    of_shards = {service_key(one.name) for one in model.auxiliaries.values() if service_key(one.owner) in key_of}
    shown = {key: box for key, box in shown.items() if key not in of_shards or graph.degree(key)}
    stacked = nx.DiGraph()
    stacked.add_nodes_from(shown)
    for caller, callee, rate_per_s in graph.edges(data="rate_per_s"):
        add_call(stacked, key_of.get(caller, caller), key_of.get(callee, callee), rate_per_s)
    return shown, stacked if key_of else graph


def collapse_groups(
    boxes: Mapping[str, DiagramBox], graph: nx.DiGraph, wanted: Iterable[str]
) -> tuple[dict[str, DiagramBox], nx.DiGraph]:
    """Collapse each group of a large system into one box, as on the page. The boxes with the `wanted` keys stay."""
    sources = [key for key, box in boxes.items() if key == source_key(box.name)]
    if len(boxes) - len(sources) <= SERVICES_APART:
        return dict(boxes), graph
    folding = group_services(sources, [key for key in boxes if key not in sources], graph.edges)
    opened = folding.groups_to_expand(wanted)
    shown, key_of = {}, {}
    for key, box in boxes.items():
        number = folding.collapsed_group_of(key, opened)
        group = None if number is None else folding.groups[number]
        key_of[key] = group.first if group else key
        if key_of[key] == key:
            shown[key] = DiagramBox(box.name, (f"+{group.size - 1:,} more",), count=group.size) if group else box
    small = nx.DiGraph()
    small.add_nodes_from(shown)
    for caller, callee, rate_per_s in graph.edges(data="rate_per_s"):
        if key_of[caller] != key_of[callee] or shown[key_of[caller]].count == 1:
            add_call(small, key_of[caller], key_of[callee], rate_per_s)
    return shown, small


def add_call(graph: nx.DiGraph, caller: str, callee: str, rate_per_s: float) -> None:
    """Add a call rate to the edge between two boxes, creating the edge if needed."""
    known = graph.get_edge_data(caller, callee, {"rate_per_s": 0.0})["rate_per_s"]
    graph.add_edge(caller, callee, rate_per_s=known + rate_per_s)


def dedicated_hosts(model: Model) -> dict[str, str]:
    """Return the dedicated hosts of services without `nodes`, mapped to their service."""
    return {
        instance.node: service.name
        for service in model.services
        for number, instance in enumerate(service.instances, 1)
        if instance.node == f"{service.name}-host-{number}"
    }


def _source_box(name: str, model: Model, found: Explanation) -> DiagramBox:
    source = found.source(name)
    noun = "user" if source.users == 1 else "users"
    load = f"{source.users:,} {noun}" if source.users is not None else words.format_rate(source.rate_per_s)
    arrivals = (
        "closed, at most " + words.format_rate(source.rate_per_s) if source.users is not None else source.arrivals
    )
    clients = next(s for s in model.sources if s.name == name)
    places = [f"from zone {clients.zone}"] if clients.zone is not None else []
    places += [f"{100 * share:.3g} % from {region}" for region, share in clients.regions]
    return DiagramBox(name, (load, arrivals, *places))


def _service_box(service: Service, model: Model, found: Explanation, own: dict[str, str]) -> DiagramBox:
    names = {instance.name for instance in service.instances}
    hosts = {instance.node for instance in service.instances if own.get(instance.node) == service.name}
    mine = [s for s in found.stations if s.name in (hosts if s.kind == "node" else names)]
    bar = max(mine, key=lambda station: (station.limits, station.utilization), default=None)
    targets = [(f, n) for f in model.faults for n in _fault_targets(f, names, hosts)]
    several = f"{len(service.instances):,} × " if len(service.instances) > 1 else ""
    lines = (several + _format_concurrency(service), _placement_text(service, hosts))
    return DiagramBox(service.name, lines, bar, _box_lines([_fault_label(*target) for target in targets], FAULTS_SHOWN))


def _fault_targets(fault: Fault, names: set[str], hosts: set[str]) -> Iterator[str]:
    yield from (name for name in fault.instances if name in names)
    yield from (name for name in fault.nodes if name in hosts)


def _format_concurrency(service: Service) -> str:
    match service.concurrency:
        case Threads(workers=workers, queue=queue):
            bound = "" if queue is None else f", queue {queue:,}"
            is_limited = any(limit.name == "fixed" for limit in service.limits)
            return f"{workers:,} {'at once' if is_limited else 'threads' if workers > 1 else 'thread'}{bound}"
        case EventLoop():
            return "event loops" if len(service.instances) > 1 else "event loop"
        case _:
            return "goroutines"


def _placement_text(service: Service, hosts: set[str]) -> str:
    if hosts:
        return "a host of its own" if len(hosts) == 1 else f"{len(hosts):,} hosts of its own"
    nodes = list(dict.fromkeys(instance.node for instance in service.instances))
    return f"on {words.compact_name_list(nodes)}"


def _box_lines(texts: Iterable[str], most: int) -> tuple[str, ...]:
    """Return the distinct texts, truncated to the `most` lines that fit in a box."""
    unique = tuple(dict.fromkeys(texts))
    shown = truncate_names(unique, most - 1, least_hidden=2)
    return (*shown[:-1], f"and {shown[-1]}") if len(unique) > most else unique


def _fault_label(fault: Fault, name: str) -> str:
    """Return a fault's label with its start time; a box has no room for its duration."""
    if isinstance(fault.when, Recorded):
        return f"{name} {fault.condition} as recorded".strip()
    start = "random" if isinstance(fault.when, Renewal) else format_duration(fault.when.at_s)
    return f"{name} {fault.condition} at {start}".strip()
