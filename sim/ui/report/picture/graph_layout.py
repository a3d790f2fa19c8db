"""The vertices of a topology, with straight links. It has the positions and the groups of the plot of link loads."""

from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from sim.experiment.selection.network_graph import declared_network
from sim.ui.report.networks.load_content import DrawnVertex, load_content
from sim.ui.report.picture.links import LABEL_WIDTH, Direction, directions_of, latency_text, link_part, meter_of
from sim.ui.report.picture.machines import Inventory, grouped, stack
from sim.ui.report.picture.parts import (
    CHAR_WIDTH,
    GAP,
    HEADER,
    PADDING,
    Box,
    MachinePicture,
    Part,
    Plain,
    Subject,
    fit_on_screen,
    picture_of,
    shortened,
)

MOST_LABELLED = 12
"""A topology with more links gets labels only where they happen to fit; with known loads, from twice as many."""
MOST_KINDS_OF_LINKS = 4
LABEL_PLACES = (0.5, 0.35, 0.65, 0.25, 0.75)
STRETCHES = np.geomspace(1 / 6, 6.0, 13)
VERTEX_WIDTH, POINTS_PER_LINE, IDLE_BELOW = 140.0, 100, 0.005


def graph_picture(model: Plain, utilizations: Mapping[Subject, float]) -> MachinePicture:
    content, inventory = load_content(declared_network(model)), Inventory(model)
    vertices = {name: _vertex(one, inventory) for name, one in content.vertices.items()}
    vertex_of = {site: name for name, one in content.vertices.items() for site in one.sites}
    directions = [one for one in directions_of(model) if one.sender != one.receiver]
    by_ends = grouped(directions, lambda one: frozenset((vertex_of[one.sender], vertex_of[one.receiver])))
    between = [group for group in by_ends if vertex_of[group[0].sender] != vertex_of[group[0].receiver]]
    points = np.array([content.positions[name] for name in vertices]) * (1.0, -1.0)
    gap = LABEL_WIDTH + 4 * GAP if len(between) <= (2 if utilizations else 1) * MOST_LABELLED else 8 * GAP
    _spread(list(vertices.values()), points, gap, may_turn=content.on_map is None)
    links = [_link(group, *(vertices[vertex_of[site]] for site in group[0][:2])) for group in between]
    _place_labels(links, list(vertices.values()), utilizations)
    for group in (group for group in by_ends if group not in between):  # a group of vertices has links within it
        vertex = vertices[vertex_of[group[0].sender]]
        vertex.subjects += link_part("", "", group, ()).subjects
    unplaced = inventory.unplaced_clients(*np.min([_box(vertex)[:2] for vertex in vertices.values()], axis=0).tolist())
    captions = _kinds_of_links(directions) if any(link.box is None for link in links) else ()
    return picture_of([*links, *vertices.values(), *unplaced], [*captions, *content.notes[:1]])


def _box(part: Part) -> Box:
    assert part.box is not None
    return part.box


def _vertex(drawn: DrawnVertex, inventory: Inventory) -> Part:
    name, cards = drawn.lines[0], inventory.cards(drawn.sites)
    subjects = tuple(Subject("site", site) for site in drawn.sites)
    vertex = Part("vertex", name, shortened(name, VERTEX_WIDTH - 2 * PADDING), subjects=subjects, children=cards)
    if cards:
        stack(vertex, 1 + len(cards) // 5, inventory.card_width)
    else:
        vertex.box = Box(0.0, 0.0, CHAR_WIDTH * len(vertex.title) + 2 * PADDING + 4.0, HEADER)
    return vertex


def _spread(vertices: Sequence[Part], points: np.ndarray, gap: float, may_turn: bool) -> None:
    """Move the vertices to the points, which are stretched until no boxes overlap, and perhaps turned on their side.
    Of all such arrangements, the smallest of those that fit the screen best is taken."""
    sizes = np.array([_box(vertex)[2:] for vertex in vertices])
    first, second = np.triu_indices(len(vertices), 1)
    best, best_score = points, (0.0, 0.0)
    for turned, gaps in [(points, (GAP, gap / 2.0)), *[(points[:, ::-1] * (-1.0, 1.0), (gap, GAP))] * may_turn]:
        needed = (sizes[first] + sizes[second]) / 2.0 + (gaps if may_turn else (gap, gap / 3.0))
        for stretched in (turned * (stretch, 1.0) for stretch in (STRETCHES if may_turn else [1.0])):
            apart = np.maximum(np.abs(stretched[first] - stretched[second]), 1e-6)
            centres = stretched * (needed / apart).min(axis=1).max(initial=1.0)
            width, height = (centres + sizes / 2.0).max(axis=0) - (centres - sizes / 2.0).min(axis=0)
            if (score := (round(fit_on_screen(width, height), 3), -width * height)) > best_score:
                best, best_score = centres, score
    for vertex, corner in zip(vertices, (best - sizes / 2.0).tolist(), strict=True):
        vertex.move(*corner)


def _link(directions: Sequence[Direction], start: Part, end: Part) -> Part:
    meter = meter_of(directions, "", "Utilization, busier direction")
    link = link_part(f"link {start.name} ↔ {end.name}", "link,", directions, [meter])
    link.path = _box(start).centre, _box(end).centre
    return link


def _place_labels(links: Sequence[Part], vertices: Sequence[Part], utilizations: Mapping[Subject, float]) -> None:
    """Label the busiest links first. A label hides another link only if it has no better place, and its own link is in
    use or one of few. Among many links, those that are known to be idle get no label."""
    loads = {link: max((utilizations.get(gauge, 0.0) for gauge in link.subjects), default=0.0) for link in links}
    taken, are_few = [_box(vertex) for vertex in vertices], len(links) <= MOST_LABELLED
    lines = np.array([np.linspace(link.path[0], link.path[-1], POINTS_PER_LINE) for link in links])
    for link in sorted(links, key=lambda link: (-loads[link], not link.meters))[: 2 * MOST_LABELLED]:
        is_used = loads[link] >= IDLE_BELOW
        if utilizations and link.meters and not (is_used or are_few):
            continue
        (start, end), size = np.array(link.path), np.array([LABEL_WIDTH, link.content_top])
        boxes = (Box(*(start + share * (end - start) - size / 2.0).tolist(), *size.tolist()) for share in LABEL_PLACES)
        free = [box for box in boxes if not any(map(box.overlaps, taken))]
        others = np.delete(lines, links.index(link), axis=0)
        clear = [box for box in free if not (np.abs(others - box.centre) < size / 2.0).all(axis=-1).any()]
        link.box = next(iter(clear or (free if is_used or are_few else [])), None)
        taken += filter(None, [link.box])


def _kinds_of_links(directions: Sequence[Direction]) -> Iterator[str]:
    """Yield a caption for the links without a label."""

    def kind(one: Direction) -> str:
        meter = meter_of([one], "", "")
        return ", ".join([latency_text([one]), *([meter.label] if meter else [])])

    kinds = [kind(group[0]) for group in grouped(directions, kind)]
    yield f"Links: {'; '.join(kinds) if len(kinds) <= MOST_KINDS_OF_LINKS else latency_text(directions)}"
