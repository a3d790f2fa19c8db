"""The machines of one site with their instances, in groups if there are many."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from sim.core.names import NumberedName
from sim.core.units import format_bit_rate
from sim.model import clients_site
from sim.ui.report.picture.faults import declared_targets
from sim.ui.report.picture.parts import CHAR_WIDTH, GAP, PADDING, TILE, Box, Meter, Part, Plain, Subject, shortened

MOST_MACHINES = 20
"""Above this number, machines with the same hardware and services are drawn as one."""
MOST_GROUPS = 36
"""Above this number of such groups, all machines of a site are drawn as one."""
MOST_SINGLED_OUT = 8
"""The targets of faults stay outside the groups, unless there are more of them."""
MOST_TILES, MOST_CLASSES = 6, 3
ASIDE_WIDTH, NARROWEST, WIDEST = 104.0, 176.0, 260.0


class Hosted(NamedTuple):
    instance: str
    service: str
    has_bandwidth: bool


class Inventory:
    """The machines and clients of a model, by site."""

    def __init__(self, model: Plain) -> None:
        self.model = model
        targets = declared_targets(model)
        self._singled_out = targets if len(targets) <= MOST_SINGLED_OUT else set[Subject]()
        self._hosted: dict[str, list[Hosted]] = {node["name"]: [] for node in model["nodes"]}
        for service in model["services"]:
            for one in (*service["instances"], *service["spare"]):
                is_agent = one["name"] == f"{service['name']}-{one['node']}"  # every machine has one
                if one["node"] in self._hosted and (not is_agent or Subject("instance", one["name"]) in targets):
                    has_bandwidth = bool(one.get("bandwidth_bps") or service.get("bandwidth_bps"))
                    self._hosted[one["node"]].append(Hosted(one["name"], service["name"], has_bandwidth))
        self._clients = list(client_sites(model))
        self._nodes_at = {site_of(nodes[0]): nodes for nodes in grouped(model["nodes"], site_of)}
        self._group_key = self._choose_grouping()
        names = [*self._hosted, *(one.instance for hosted in self._hosted.values() for one in hosted)]
        names += (source for _, source in self._clients)
        self.card_width = min(max(CHAR_WIDTH * max(map(len, names), default=0) + ASIDE_WIDTH, NARROWEST), WIDEST)

    def unplaced_clients(self, left: float, bottom: float) -> list[Part]:
        """Return the cards of the clients without a location, in a row above a height."""
        cards = self.cards([None])
        for number, card in enumerate(cards):
            card.move(left + number * (self.card_width + GAP), bottom - card.content_top - GAP)
        return cards

    def cards(self, sites: Sequence[str | None]) -> list[Part]:
        """Return the clients and machines at some sites, each with its size."""
        sources = dict.fromkeys(source for site, source in self._clients if site in sites)
        nodes = [node for site in sites if site for node in self._nodes_at.get(site, ())]
        classes = [list(sources)] if len(sources) > MOST_CLASSES else [[source] for source in sources]
        cards = list(map(self._clients_card, classes))
        return cards + [self._machine(group) for group in grouped(nodes, self._group_key)]

    def _choose_grouping(self) -> Callable[[Plain], Hashable]:
        def similar(node: Plain) -> Hashable:
            services = frozenset(one.service for one in self._hosted[node["name"]])
            return self._own_key(node), node["cores"], node["speed"], NumberedName.parse(node["name"]).group, services

        nodes = self.model["nodes"]
        if len(nodes) <= MOST_MACHINES:
            return lambda node: node["name"]
        return similar if len({(node["zone"], similar(node)) for node in nodes}) <= MOST_GROUPS else self._own_key

    def _own_key(self, node: Plain) -> str:
        """Return the name of a node that must be drawn alone, or else an empty string."""
        instances = (Subject("instance", one.instance) for one in self._hosted[node["name"]])
        return "" if self._singled_out.isdisjoint([Subject("node", node["name"]), *instances]) else str(node["name"])

    def _clients_card(self, sources: Sequence[str]) -> Part:
        title = shortened(
            f"{len(sources):,} classes" if len(sources) > 1 else sources[0], self.card_width - ASIDE_WIDTH
        )
        subjects = tuple(Subject("clients", source) for source in sources)
        card = Part("clients", f"clients of {', '.join(sources)}", title, "clients", subjects)
        card.box = Box(0.0, 0.0, self.card_width, card.content_top)
        return card

    def _machine(self, nodes: Sequence[Plain]) -> Part:
        names = [node["name"] for node in nodes]
        hosted = [one for name in names for one in self._hosted[name]]
        title = shortened(_group_title(names, "machines"), self.card_width - ASIDE_WIDTH + 2 * PADDING)
        name = f"machine {names[0]}" + (f" and {len(names) - 1:,} more" if len(names) > 1 else "")
        subjects = tuple(Subject("node", name) for name in names)
        card = Part("machine", name, title, _hardware(nodes), subjects, tuple(_meters(nodes, hosted)))
        card.zones, card.children = (nodes[0]["zone"],), self._tiles(hosted)
        for row, tile in enumerate(card.children):
            tile.box = Box(4.0, card.content_top + row * TILE, self.card_width - 8.0, TILE - 2.0)
        card.box = Box(0.0, 0.0, self.card_width, card.content_top + TILE * len(card.children) + 2.0)
        return card

    def _tiles(self, hosted: Sequence[Hosted]) -> list[Part]:
        def is_target(one: Hosted) -> bool:
            return Subject("instance", one.instance) in self._singled_out

        groups = [[one] for one in hosted]
        if len(groups) > MOST_TILES:
            groups = grouped(hosted, lambda one: one.instance if is_target(one) else (one.service,))
        if len(groups) > MOST_TILES:
            groups.sort(key=lambda group: not is_target(group[0]))
            groups[MOST_TILES - 1 :] = [[one for group in groups[MOST_TILES - 1 :] for one in group]]
        return [self._tile(group) for group in groups]

    def _tile(self, hosted: Sequence[Hosted]) -> Part:
        instances = [one.instance for one in hosted]
        services = dict.fromkeys(one.service for one in hosted)
        subjects = [Subject("instance", name) for name in instances] + [Subject("service", name) for name in services]
        title = shortened(_group_title(instances, "others"), self.card_width - ASIDE_WIDTH + PADDING)
        return Part("instance", f"instance {instances[0]}", title, subjects=tuple(subjects))


def site_of(node: Plain) -> str:
    return str(node.get("site") or node["zone"])


def client_sites(model: Plain) -> Iterator[tuple[str | None, str]]:
    """Yield each site of each traffic class, which is None if it has no location, with the class's name."""
    for source in model["sources"]:
        suffix = source.get("site_suffix", "")
        sites = [clients_site(region) + suffix for region, _ in source.get("regions", ())] or [source.get("zone")]
        yield from ((site if _is_on_the_network(site, model) else None, source["name"]) for site in sites)


def _is_on_the_network(site: str | None, model: Plain) -> bool:
    """Return False for a site that a graph neither has nor links to: that of the clients without a vertex."""
    network = model["network"]
    if not network.get("routed") or site in network.get("sites", ()):
        return True
    return any(site in (link["from"], link["to"]) for link in network["links"])


def grouped[Item](items: Iterable[Item], key: Callable[[Item], Hashable]) -> list[list[Item]]:
    groups: dict[Hashable, list[Item]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return list(groups.values())


def _group_title(names: Sequence[str], plural: str) -> str:
    """Return `app-1`, `6 × app`, or `6 machines` if the names have nothing in common."""
    stems = {NumberedName.parse(name).group or name for name in names}
    if len(names) <= 1:
        return names[0]
    return f"{len(names):,} {plural}" if len(stems) > 1 else f"{len(names):,} × {stems.pop()}"


def _hardware(nodes: Sequence[Plain]) -> str:
    kinds = {(node["cores"], node["speed"]) for node in nodes}
    cores, speed = kinds.pop()
    if kinds:
        return ""
    return f"{cores:g} core{'' if cores == 1 else 's'}" + ("" if speed == 1.0 else f" at {speed:g}×")


def _meters(nodes: Sequence[Plain], hosted: Sequence[Hosted]) -> Iterator[Meter]:
    busiest = ", busiest machine" if len(nodes) > 1 else ""
    yield Meter("CPU", f"CPU{busiest}", tuple(Subject("node", node["name"]) for node in nodes))
    if disks := tuple(Subject("disk", node["name"]) for node in nodes if node.get("disk")):
        yield Meter("disk", f"Disk{busiest}", disks)
    rates = {node["name"]: node["bandwidth_bps"] for node in nodes if node.get("bandwidth_bps")}
    owners = [f"node {name}" for name in rates] + [f"instance {one.instance}" for one in hosted if one.has_bandwidth]
    if gauges := [name for owner in owners for name in (f"{owner} → network", f"network → {owner}")]:
        is_uniform = len(set(rates.values())) == 1 and len(rates) == len(owners)
        label = format_bit_rate(next(iter(rates.values())), 3) if is_uniform else "network"
        yield Meter(label, f"Network interface{busiest}", tuple(Subject("link", name) for name in gauges))


def stack(place: Part, columns: int, card_width: float) -> None:
    """Arrange a place's children in columns, each in the shortest one, and give the place its size."""
    bottoms = [place.content_top + 2.0] * max(min(columns, len(place.children)), 1)
    for child in place.children:
        assert child.box is not None
        column = bottoms.index(min(bottoms))
        child.move(PADDING + column * (card_width + GAP) - child.box.x, bottoms[column] - child.box.y)
        bottoms[column] += child.box.height + GAP
    place.box = Box(0.0, 0.0, len(bottoms) * (card_width + GAP) - GAP + 2.0 * PADDING, max(bottoms))
