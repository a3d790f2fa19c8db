"""The boxes of nodes that the architecture plot had before it drew the machines with their links."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby

from sim.model import Model, Node
from sim.scenario.analysis import Explanation, words
from sim.ui.report.boxes import FAULTS_SHOWN, DiagramBox, _box_lines, _dedicated_hosts, _fault_label

NAMES_SHOWN = 4
"""Maximum number of instances listed in a node's box."""
CELLS_APART = 8
"""Number of shared nodes above which similar nodes are merged into one box of the architecture diagram."""
BAND, BAND_IN, CELL_IN, CELL_GAP_IN = "#F1F3F4", 0.3, 1.45, 0.13


def shared_node_boxes(model: Model, found: Explanation) -> list[DiagramBox]:
    """Return the boxes of the nodes that services share, ordered by zone; similar ones are merged if there are many."""
    own = _dedicated_hosts(model)
    cells = [_node_box(node, model, found) for node in model.nodes if node.name not in own]
    zones = list(dict.fromkeys(cell.zone for cell in cells))
    cells.sort(key=lambda cell: zones.index(cell.zone))
    return cells if len(cells) <= CELLS_APART else list(_merge_similar(cells, model))


def _node_box(node: Node, model: Model, found: Explanation) -> DiagramBox:
    speed = "" if node.speed == 1.0 else f", speed {words.format_number(node.speed)}"
    cores = f"{words.format_number(node.cores)} core{'s' if node.cores != 1 else ''}{speed}"
    instances = [i.name for service in model.services for i in service.instances if i.node == node.name]
    broken = _box_lines([_fault_label(fault, "") for fault in model.faults if node.name in fault.nodes], FAULTS_SHOWN)
    return DiagramBox(
        node.name,
        (cores, *(_box_lines(instances, NAMES_SHOWN) or ["idle"])),
        found.station(node.name),
        broken,
        node.zone,
    )


def _merge_similar(cells: Sequence[DiagramBox], model: Model) -> Iterator[DiagramBox]:
    """Merge adjacent boxes of nodes that host the same services and have the same utilization."""
    services = {
        node.name: tuple(s.name for s in model.services for i in s.instances if i.node == node.name)
        for node in model.nodes
    }

    def look(box: DiagramBox) -> tuple[object, ...]:
        assert box.bar is not None
        busy = words.format_percentage(box.bar.utilization), box.bar.limits
        return box.zone, box.lines[0], services[box.name], busy, box.broken

    for _, group in groupby(cells, key=look):
        same = list(group)
        if len(same) == 1:
            yield same[0]
            continue
        held = services[same[0].name]
        shown = _box_lines(held, NAMES_SHOWN) or ("idle",)
        name = f"{same[0].name}, {len(same) - 1} more"
        yield replace(same[0], name=name, lines=(f"{len(same)} × {same[0].lines[0]}", *shown), count=len(same))


def group_boxes_by_zone(items: Iterable[DiagramBox]) -> list[tuple[str, list[DiagramBox]]]:
    """Group consecutive boxes by zone."""
    return [(zone, list(group)) for zone, group in groupby(items, key=lambda box: box.zone)]
