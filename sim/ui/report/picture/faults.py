"""The parts that each fault affects."""

from collections.abc import Collection, Iterator
from typing import NamedTuple

from sim.core.names import SOURCE
from sim.ui.report.picture.parts import Plain, Subject, link_between

WORDS = {"crash": "down", "outage": "down", "pause": "paused", "partition": "cut", "link_down": "cut"}
"""The word on a fault's target, where that is not the fault's kind."""


class DeclaredFault(NamedTuple):
    """A fault of the model, or one part of a common cause. `name` is that of its episodes in a run."""

    name: str
    cause: str
    kind: str
    fields: Plain

    @property
    def word(self) -> str:
        kind = next(iter(self.fields["part"])) if self.fields.get("part") else self.kind
        return WORDS.get(kind, kind.replace("_", " "))

    @property
    def subject_text(self) -> str:
        kind, target = self.fields["target_kind"], self.fields["target"]
        return str(target) if kind == "several" else f"{kind} {target}"


def declared_faults(model: Plain) -> Iterator[DeclaredFault]:
    for kind, fault in (item for entry in model["faults"] for item in entry.items()):
        parts = [item for entry in fault.get("parts", ()) for item in entry.items()]
        yield from (DeclaredFault(fault["name"], fault["cause"], *part) for part in parts or [(kind, fault)])


def declared_targets(model: Plain, *, with_links: bool = False) -> set[Subject]:
    """Return the nodes and instances that faults single out, or else also their links."""
    kinds = ("node", "instance", "link") if with_links else ("node", "instance")
    faults = (fault for fault in declared_faults(model) if fault.fields["target_kind"] not in ("zone", "region"))
    return {subject for fault in faults for subject in targets_of(fault, model) if subject.kind in kinds}


def targets_of(fault: DeclaredFault, model: Plain) -> Iterator[Subject]:
    """Yield what a fault acts on, as far as that is known before the run."""
    fields = fault.fields
    if "ways" in fields:
        yield from _of_traffic(fields["ways"], model)
    elif "pairs" in fields:
        yield from (link_between(*pair) for pair in fields["pairs"])
    elif fields["target_kind"] in ("node", "instance", "service", "zone", "region"):
        yield Subject(fields["target_kind"], fields["target"])
    if fields["target_kind"] not in ("node", "instance"):
        nodes = {node["name"] for node in model["nodes"]}
        yield from (Subject("node" if host in nodes else "instance", host) for host in fields.get("hosts", ()))


def _of_traffic(ways: Collection[Plain], model: Plain) -> Iterator[Subject]:
    """Yield the links that a network fault covers completely, and the zones or else the nodes of its smallest side."""
    by_site: dict[str, set[str]] = {}
    by_zone: dict[str, set[str]] = {}
    for node in model["nodes"]:
        by_site.setdefault(node.get("site") or node["zone"], set()).add(node["name"])
        by_zone.setdefault(node["zone"], set()).add(node["name"])
    for source in (source for source in model["sources"] if source.get("zone") not in (None, *by_site)):
        by_site.setdefault(source["zone"], set()).add(f"{SOURCE}{source['name']}")
    sides = [(set(way["senders"]), set(way["receivers"])) for way in ways]
    links = [
        link_between(sender, receiver)
        for senders, receivers in sides
        for sender in _within(by_site, senders)
        for receiver in _within(by_site, receivers)
        if sender != receiver and not model["network"].get("routed")
    ]
    yield from links
    smallest = min((side for pair in sides for side in pair), key=len, default=set())
    if links and len(_within(by_site, {name for pair in sides for side in pair for name in side})) < len(by_site):
        return  # other paths remain, so no side is cut off
    zones = _within(by_zone, smallest) if by_zone.keys() - _within(by_zone, smallest) else []
    yield from (Subject("zone", zone) for zone in zones)
    for name in sorted(smallest.difference(*(by_zone[zone] for zone in zones))):
        is_source = name.startswith(SOURCE)
        yield Subject("clients", name.removeprefix(SOURCE).partition("@")[0]) if is_source else Subject("node", name)


def _within(groups: dict[str, set[str]], side: set[str]) -> list[str]:
    return [name for name, members in groups.items() if members <= side]
