"""The scenario key `network.topology`: networks that are graphs."""

__lazy_modules__ = [
    "sim.model.network.attributes",
    "sim.model.network.graphs",
    "sim.model.network.maps",
    "sim.model.network.other_tools",
    "sim.network",
]

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, NamedTuple

from pydantic import ValidationInfo

from sim.core.distributions import Constant
from sim.core.errors import InputProblem, ScenarioErrors
from sim.core.words import listed
from sim.model import Link
from sim.model.forms import Form, MistakeError, MistakesError, inside, show, suggestion, unknown
from sim.model.forms.base import not_one_kind_message, validate_form
from sim.model.forms.fields import (
    LABEL_SCHEMA,
    BitRate,
    Flag,
    Identifier,
    Text,
    count_field,
    custom_parser_metadata,
    declare_optional,
    require,
    scenario_folder,
)
from sim.model.forms.named_files import resolve_allowed_file
from sim.model.forms.names import read_vertex
from sim.model.forms.schemas import Rules, exactly_one_key_rule, one_key_schema
from sim.model.network.attributes import host_flag, hosts_among, number_pair, place_of
from sim.model.network.geography import ALONG_EDGES, LatencyEstimator, Place
from sim.model.network.graphs import _unread_attributes, as_network, edges_of, ignored_vertex_attributes
from sim.model.network.maps import (
    SPEED,
    distinct_names,
    location_attribute,
    with_labels_as_names,
)
from sim.model.network.other_tools import HOST_BANDWIDTH
from sim.model.network.sites import Site
from sim.network import EDGE_KEYS, GraphError, fat_tree, leaf_spine, read_graph, ring, star
from sim.scenario.sections.geography import Location, Position, read_place
from sim.scenario.sections.links import EdgeForm, LinkForm, LinkKeys, merge_link_layers
from sim.scenario.yaml.reader import parse_yaml_value

if TYPE_CHECKING:
    import networkx as nx

MAX_VERTICES = 2000
MAX_LINKS = 250_000
"""Maximum number of links, counting each direction."""
_SKIPPED = "dsim.skipped"
"""The attribute of a file's graph that says what was left out when it was read."""
MAX_PORTS = 16
"""Maximum number of switch ports in a fat tree, which gives 1,344 vertices."""


class VertexLocation(NamedTuple):
    """The zone, rack, host flag and coordinates of a vertex, if the graph gives them."""

    zone: str | None = None
    rack: str | None = None
    host: bool | None = None
    place: Place | None = None
    pos: tuple[float, float] | None = None
    host_bandwidth_bps: float | None = None


@dataclass(frozen=True)
class Topology:
    """A network graph: the zone and rack of each vertex, the vertices at which machines are placed by default, and the
    links by (sender, receiver)."""

    vertices: dict[str, VertexLocation] = field(default_factory=dict)
    hosts: tuple[str, ...] = ()
    links: dict[tuple[str, str], Link] = field(default_factory=dict)
    ignored: dict[str, str] = field(default_factory=dict)
    """The parts of a file that are misspelt, unusable or not read, each with a sentence about it."""

    def sites(self, locations: Mapping[str, Place]) -> dict[str, Site]:
        """Return the vertices for the model. `locations` take precedence over their own coordinates."""
        hosts, sites = set(self.hosts), {}
        for name, vertex in self.vertices.items():
            sites[name] = Site(vertex.zone, vertex.rack, name in hosts, pos=vertex.pos)
            if place := locations.get(name, vertex.place):
                sites[name] = replace(sites[name], latitude=place.latitude, longitude=place.longitude)
        return sites


class VertexForm(Form):
    """The zone, rack, role and coordinates of a vertex."""

    shape = "a mapping such as {zone: a, rack: r1}"

    zone: Identifier | None = declare_optional("the zone of the nodes at this vertex", "a")
    rack: Identifier | None = declare_optional("the rack of the nodes at this vertex", "r1")
    host: Flag | None = declare_optional(
        "whether nodes without `at` are placed here", True, left_out="true, unless another vertex has `host: true`"
    )
    host_bandwidth: BitRate | None = declare_optional(
        "the `bandwidth` of each node at this vertex that has none of its own", "1Gbps", left_out="unlimited"
    )
    location: Location | None = declare_optional("a city, or [latitude, longitude] in degrees", "[50.1, 8.7]")
    label: Text | None = declare_optional("its name, if `links` are read as a geographic map", "Frankfurt")
    pos: Position | None = declare_optional("[x, y] in a plot, in any unit", "[0.5, 2]")

    def applied_to(self, vertex: VertexLocation) -> VertexLocation:
        """Return a vertex with these keys. The zone and the rack are replaced together."""
        others = {"host": self.host, "place": self.location, "pos": self.pos, "host_bandwidth_bps": self.host_bandwidth}
        given: dict[str, Any] = {key: value for key, value in others.items() if value is not None}
        if self.zone or self.rack or not given:
            given |= {"zone": self.zone, "rack": self.rack}
        return vertex._replace(**given)


class GeneratedForm(LinkForm):
    """A generated topology, in which all links are alike."""

    generator: ClassVar[Callable[..., nx.Graph]]
    """A function from `sim.model.network.generators`, whose parameters are the keys of the form."""

    def topology(self) -> Topology:
        own = type(self).model_fields.keys() - LinkForm.model_fields.keys()
        graph, link = type(self).generator(**{key: getattr(self, key) for key in own}), merge_link_layers(self)
        pairs = ((s, t) for a, b in graph.edges for s, t in ((a, b), (b, a)))
        vertices = {name: VertexLocation(rack=rack) for name, rack in graph.nodes(data="rack")}
        return Topology(
            vertices, tuple(name for name, host in graph.nodes(data="host") if host), dict.fromkeys(pairs, link)
        )


class StarForm(GeneratedForm):
    shape = "a mapping such as {leaves: 6, latency: 0.1ms}"

    generator = star

    leaves: Annotated[int, *count_field(1, MAX_VERTICES - 1)] = require("the number of vertices around the hub", 6)


class RingForm(GeneratedForm):
    shape = "a mapping such as {vertices: 6, latency: 1ms}"

    generator = ring

    vertices: Annotated[int, *count_field(3, MAX_VERTICES)] = require("the number of vertices", 6)


class FatTreeForm(GeneratedForm):
    shape = "a mapping such as {k: 4, latency: 10us, bandwidth: 10Gbps}"
    rules: ClassVar[Rules] = (*GeneratedForm.rules, {"properties": {"k": {"multipleOf": 2}}})

    generator = fat_tree

    k: Annotated[int, *count_field(2, MAX_PORTS)] = require("the ports of a switch", 4)

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.k % 2:
            yield InputProblem(
                ("k",), f"got {self.k}; must be even: half of a switch's ports are uplinks; write e.g. k: 4"
            )


class LeafSpineForm(GeneratedForm):
    shape = "a mapping such as {spines: 2, leaves: 4, hosts: 4, latency: 10us}"

    generator = leaf_spine

    spines: Annotated[int, *count_field(1, MAX_VERTICES)] = require("the number of spine switches", 2)
    leaves: Annotated[int, *count_field(1, MAX_VERTICES)] = require("the number of leaf switches", 4)
    hosts: Annotated[int, *count_field(1, MAX_VERTICES)] = require("the number of hosts below each leaf", 4)

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        size = self.spines + self.leaves * (1 + self.hosts)
        if size > MAX_VERTICES:
            yield InputProblem((), f"has {size:,} vertices; must have at most {MAX_VERTICES:,}")


def _read_file(value: Any, info: ValidationInfo) -> nx.Graph:
    """Read a graph file, whose path is relative to the file that names it."""
    if not isinstance(value, str) or not value.strip() or not value.isprintable():
        raise MistakeError(f"got {show(value)}; must be the path of a graph file, relative to the scenario file")
    path = resolve_allowed_file(value, scenario_folder(info))
    try:
        graph, skipped = as_network(read_graph(path))
    except GraphError as error:
        raise MistakeError(str(error)) from None
    if not graph.number_of_edges():
        between = " between two vertices" if skipped else ""
        raise MistakeError(f"{value}: has no edges{between}; must have at least one")
    graph.graph[_SKIPPED] = skipped
    return graph


def _read_vertices(value: Any, info: ValidationInfo) -> dict[str, VertexForm]:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping such as {{tokyo: {{zone: a}}}}")
    found: dict[str, VertexForm] = {}
    for name, given in value.items():
        with inside(name):
            found[read_vertex(name)] = validate_form(VertexForm, given, info.context)
    return found


GraphFile = Annotated[Any, *custom_parser_metadata(_read_file, {"type": "string", "minLength": 1})]
_VERTICES = {"type": "object", "propertyNames": LABEL_SCHEMA, "additionalProperties": VertexForm.schema_part()}
VerticesField = Annotated[dict[str, VertexForm], *custom_parser_metadata(_read_vertices, _VERTICES)]


class _EdgeLinks(NamedTuple):
    """Builds the links of a graph. An edge's own latency comes first, then an estimate, and then the default."""

    defaults: LinkKeys
    places: dict[str, Place]
    estimator: LatencyEstimator

    def are_located(self, a: str, b: str) -> bool:
        return a in self.places and b in self.places

    def link(self, a: str, b: str, keys: LinkKeys) -> Link:
        if keys.latency is not None or not self.are_located(a, b):
            return merge_link_layers(self.defaults, keys)
        link = merge_link_layers(self.defaults, keys.model_copy(update={"latency": Constant(0.0)}))
        return self.estimator.estimate(link, self.places[a], self.places[b])


def _read_map(graph: nx.Graph, places: dict[str, Place]) -> nx.Graph:
    """Return a copy of a graph with its labels and link speeds applied, and add its coordinates to `places`."""
    graph = with_labels_as_names(graph)
    for name, data in graph.nodes(data=True):
        if name not in places and (location := location_attribute(data)):
            try:
                places[name] = read_place(location)
            except MistakeError as error:
                raise MistakeError(f"the vertex {show(name)}: {error.text}") from None
    for *_, data in graph.edges(data=True):
        if data.get(SPEED):
            data.setdefault("bandwidth", f"{data[SPEED]}bps")
    return graph


class GraphForm(LinkKeys):
    """An arbitrary graph, from a file or a list of links. Link keys beside it are the defaults for its edges."""

    shape = "the path of a graph file, or a mapping such as {links: [{between: [a, b], latency: 1ms}]}"
    alone = "file"
    shorthand = {"type": "string", "minLength": 1}  # noqa: RUF012
    rules = (exactly_one_key_rule("file", "links"), {"properties": {"links": {"minItems": 1}}})

    file: GraphFile | None = declare_optional("GraphML, GML or an edge list", "network.graphml")
    links: list[EdgeForm] | None = declare_optional("the links, instead of a file", "[{between: [a, b], latency: 1ms}]")
    vertices: VerticesField = declare_optional("the zones, racks, hosts and coordinates", "{a: {zone: x}}", {})
    geographic: Flag | None = declare_optional(
        "use the labels, coordinates and link speeds of a map", True, left_out="if an edge would have no latency"
    )

    def problems(self) -> Iterator[InputProblem]:
        if (self.file is None) == (self.links is None):
            choices = "file: for a graph in a file, or links: for one that is written here"
            yield InputProblem(
                (), f"got {'both file and links' if self.file else 'neither file nor links'}; must have {choices}"
            )
        has_map_keys = any(vertex.location or vertex.label for vertex in self.vertices.values())
        if self.geographic is not None and self.file is None and not has_map_keys:
            yield InputProblem(("geographic",), "the graph has no file; remove it", is_idle=True)
        for name in (name for name, vertex in self.vertices.items() if vertex.label and self.file is not None):
            text = "the labels of a graph file come from that file; remove it"
            yield InputProblem(("vertices", name, "label"), text, is_idle=True)
        if self.links == []:
            yield InputProblem(
                ("links",), "got an empty list; must have at least one; write e.g. {between: [a, b], latency: 1ms}"
            )

    def topology(
        self, places: Mapping[str, Place] | None = None, estimator: LatencyEstimator = ALONG_EDGES
    ) -> Topology:
        """Return the topology. An edge between two `places` needs no latency. Raises: MistakesError."""
        edges = _EdgeLinks(self, dict(places or {}), estimator)
        is_map = self._is_map()
        names = self._labels_as_names() if is_map and self.file is None else {}
        for name, form in self.vertices.items() if is_map else ():
            if form.location:
                edges.places.setdefault(names.get(name, name), form.location)
        vertices, links = self._graph_from_links(edges, names) if self.file is None else self._graph_from_file(edges)
        for written, form in self.vertices.items():
            if (name := names.get(written, written)) not in vertices:
                with inside("vertices", written):
                    raise MistakeError(unknown("vertex", name, vertices))
            vertices[name] = form.applied_to(vertices[name])
        if len(links) > MAX_LINKS:
            raise MistakeError(f"has {len(links):,} links, each direction counted; must have at most {MAX_LINKS:,}")
        return Topology(vertices, self._hosts(vertices, names), links, dict(self._ignored_parts(is_map)))

    def _ignored_parts(self, is_map: bool) -> Iterator[tuple[str, str]]:
        if self.file is not None:
            yield from self.file.graph[_SKIPPED].items()
            yield from ignored_vertex_attributes(self.file)
            yield from _unread_attributes(self.file, is_map=is_map)

    def _is_map(self) -> bool:
        """Return whether labels, coordinates and link speeds are used."""
        if self.geographic is not None or self.latency is not None:
            return bool(self.geographic)
        if self.file is None:
            return any(edge.latency is None for edge in self.links or ())
        return any("latency" not in found for *_, found in edges_of(self.file))

    def _labels_as_names(self) -> dict[str, str]:
        """Return the new name of each vertex of `links`."""
        labels = {name: "" for edge in self.links or () for pair in edge.pairs() for name in pair}
        return distinct_names(labels | {name: form.label for name, form in self.vertices.items() if form.label})

    def _hosts(self, vertices: Mapping[str, VertexLocation], names: Mapping[str, str]) -> tuple[str, ...]:
        """Return the hosts: first those that `vertices` marks, in that order. Raises: MistakesError."""
        marked = {names.get(name, name): form.host for name, form in self.vertices.items() if form.host}
        hosts = hosts_among(marked | {name: vertex.host for name, vertex in vertices.items()})
        if not hosts and any(form.host is False for form in self.vertices.values()):
            with inside("vertices"):
                raise MistakeError("every vertex has host: false; write host: true where nodes may be placed")
        return tuple(hosts or vertices)

    def _graph_from_links(
        self, edges: _EdgeLinks, names: Mapping[str, str]
    ) -> tuple[dict[str, VertexLocation], dict[tuple[str, str], Link]]:
        links: dict[tuple[str, str], Link] = {}
        for i, edge in enumerate(self.links or ()):
            with inside("links", i):
                pairs = [(names.get(a, a), names.get(b, b)) for a, b in edge.pairs()]
                if edge.latency is None and self.latency is None and any(v.location for v in self.vertices.values()):
                    _check_located(pairs[0], edges.places)
                link = edges.link(*pairs[0], edge)
                for sender, receiver in pairs:
                    if sender == receiver:
                        raise MistakeError(f"leads from {sender} to itself; remove it")
                    if (sender, receiver) in links:
                        raise MistakeError(
                            f"the link from {sender} to {receiver} was given before; remove one of the two"
                        )
                    links[sender, receiver] = link
        vertices = {name: VertexLocation() for pair in links for name in pair}
        _check_vertex_count(len(vertices))
        return vertices, links

    def _graph_from_file(self, edges: _EdgeLinks) -> tuple[dict[str, VertexLocation], dict[tuple[str, str], Link]]:
        graph = self.file
        links: dict[tuple[str, str], Link] = {}
        assert graph is not None
        with inside("file"):
            _check_vertex_count(len(graph))
            if self._is_map():
                graph = _read_map(graph, edges.places)
            vertices = {name: _vertex_location(name, data) for name, data in graph.nodes(data=True)}
            lacking = [
                f"{a} – {b}"
                for a, b, found in edges_of(graph)
                if "latency" not in found and not edges.are_located(a, b)
            ]
            if lacking and self.latency is None:
                more = f" and of {len(lacking) - 1} more" if len(lacking) > 1 else ""
                text = (
                    f"the latency of the edge {lacking[0]}{more} is missing; give each edge an attribute latency such"
                )
                default = "{file: …, geographic: true, latency: 1ms}" if edges.places else "{file: …, latency: 1ms}"
                unread = dict(_unread_attributes(graph, is_map=True)).get("edge_attributes")
                raise MistakeError(
                    f"{text} as 1ms, or write {default} for those without" + (f"; {unread}" if unread else "")
                )
            for a, b, attributes in edges_of(graph):
                link = self._link_for_edge(edges, a, b, attributes, graph.edges[a, b])
                links |= dict.fromkeys([(a, b)] if graph.is_directed() else [(a, b), (b, a)], link)
        return vertices, links

    def _link_for_edge(
        self, edges: _EdgeLinks, a: str, b: str, known: Mapping[str, Any], attributes: Iterable[str]
    ) -> Link:
        """Return the link for an edge of a graph file. Raises: MistakeError."""
        name = f"{a} – {b}"
        for key in attributes:
            if key not in EDGE_KEYS and (meant := suggestion(key, EDGE_KEYS)):
                raise MistakeError(f"the edge {name} has the unknown attribute {key}{meant}")
        try:
            return edges.link(
                a, b, validate_form(LinkKeys, {key: _attribute_value(given) for key, given in known.items()})
            )
        except MistakesError as error:
            where = ".".join(map(str, error.found[0].location))
            raise MistakeError(f"the edge {name}: {where}: {error.found[0].text}") from None
        except MistakeError as error:
            raise MistakeError(f"the edge {name} {error.text}") from None


def _attribute_value(given: Any) -> Any:
    """Parse an attribute of a graph file, where a mapping is written as text."""
    if not isinstance(given, str) or not given.startswith("{"):
        return given
    try:
        return parse_yaml_value(given, "")[0]
    except ScenarioErrors:
        return given


def _vertex_location(name: str, data: Mapping[str, Any]) -> VertexLocation:
    try:
        read_vertex(name)
        form = validate_form(VertexForm, {key: data[key] for key in ("zone", "rack", HOST_BANDWIDTH) if key in data})
    except MistakesError as error:
        where = ".".join(map(str, error.found[0].location))
        raise MistakeError(f"the vertex {show(name)}: {where}: {error.found[0].text}") from None
    pos = number_pair(data.get("pos"))
    return VertexLocation(form.zone, form.rack, host_flag(data), place_of(data), pos, form.host_bandwidth)


def _check_located(ends: tuple[str, str], places: Mapping[str, Place]) -> None:
    if places and (lacking := [end for end in ends if end not in places]):
        advice = "give it one, or write geographic: true and a default latency, such as 1ms, for such links"
        raise MistakeError(f"has no latency, and {lacking[0]} has no location to estimate one from; {advice}")


def _check_vertex_count(vertices: int) -> None:
    if vertices > MAX_VERTICES:
        raise MistakeError(f"has {vertices:,} vertices; must have at most {MAX_VERTICES:,}")


TOPOLOGIES: dict[str, type[GeneratedForm] | type[GraphForm]] = {
    "star": StarForm,
    "ring": RingForm,
    "fat_tree": FatTreeForm,
    "leaf_spine": LeafSpineForm,
    "graph": GraphForm,
}


def _read_topology(value: Any, info: ValidationInfo) -> GeneratedForm | GraphForm:
    expected = f"one of {listed(TOPOLOGIES, 'or')}, such as {{star: {{leaves: 6, latency: 0.1ms}}}}"
    if isinstance(value, str) and value in TOPOLOGIES:
        raise MistakeError(f"got {value}, without what it needs; write {{{value}: …}}, {TOPOLOGIES[value].shape}")
    if not isinstance(value, Mapping) or len(value) != 1 or not set(value) <= set(TOPOLOGIES):
        names = [value] if isinstance(value, str) else list(value) if isinstance(value, Mapping) else []
        hints = [hint for name in names if (hint := suggestion(str(name), TOPOLOGIES))]
        raise MistakeError(not_one_kind_message(value, expected) + (hints[0] if hints and len(names) == 1 else ""))
    [(name, given)] = value.items()
    with inside(name):
        form = validate_form(TOPOLOGIES[name], given, info.context)
    assert isinstance(form, GeneratedForm | GraphForm)
    return form


_TOPOLOGY = one_key_schema({name: form.schema_part() for name, form in TOPOLOGIES.items()})
TopologyField = Annotated[GeneratedForm | GraphForm, *custom_parser_metadata(_read_topology, _TOPOLOGY)]
