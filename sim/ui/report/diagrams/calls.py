"""The services and calls of a variant's runs, with the root cause highlighted."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

import networkx as nx

from sim.answer.causes.cause import RootCause
from sim.answer.diagnosis import harmed_path
from sim.core.errors import DsimError
from sim.engine.observed.flows import call_flows
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.model.forms import unknown
from sim.ui.report import style
from sim.ui.report.diagrams.boxes import DiagramBox, add_call, collapse_groups, service_key, source_key
from sim.ui.report.diagrams.machines import NoteList
from sim.ui.report.diagrams.topology import LEAST_WIDTH_IN, MARGIN_IN, ArchitectureDiagram
from sim.ui.report.picture.balancers import Balancer
from sim.ui.report.picture.parts import Subject
from sim.ui.report.picture.readings import StillReadings, share_text
from sim.ui.report.tables.causes import known_causes

MOST_SHARES = 5
"""With more instances, a box has only the range of their shares."""
MOST_MARKS = 3


def call_plot(
    results: Results, variant: str, unfold: Sequence[str], readings: StillReadings, balancers: Sequence[Balancer]
) -> style.Picture:
    runs, outline, cause = results.of(variant), results.models[variant], known_causes(results).get(variant)
    boxes = _build_boxes(outline, cause, readings, balancers)
    chain = _cause_path_keys(cause.chain if cause else harmed_path(results, variant), boxes)
    marked = [key for key, box in boxes.items() if box.blame or box.broken]
    wanted = [*chain, *marked, *_expanded_keys(unfold, outline)]
    graph = _simulated_call_graph(runs, boxes)
    if graph.edges:
        graph.remove_nodes_from([key for key in nx.isolates(graph) if key not in wanted and boxes[key].lines])
    boxes, graph = collapse_groups({key: boxes[key] for key in graph}, graph, wanted)
    nx.set_edge_attributes(graph, dict.fromkeys(pairwise(chain), True), "is_chain")
    notes = NoteList(readings, (), LEAST_WIDTH_IN - 2.0 * MARGIN_IN)
    drawing = ArchitectureDiagram(boxes, graph, room_below_in=(0.0, notes.height_in))
    drawing.draw()
    notes.draw(drawing.sheet, MARGIN_IN, drawing.foot + notes.height_in + 0.1)
    drawing.draw_title(results.title, f"variant {variant}; attempts a second, as simulated")
    drawing.draw_footnote(f"{cause.sentence}." if cause else "")
    return drawing.sheet.figure


def _cause_path_keys(chain: Sequence[str], boxes: dict[str, DiagramBox]) -> list[str]:
    """Return the keys of the diagram boxes on the call path to a root cause. The path starts at a queue, or at a
    traffic class, which may have the same name as a service."""
    first = [source_key(name) for name in chain[:1] if source_key(name) in boxes]
    return first + [service_key(name) for name in chain[len(first) :]]


def _expanded_keys(names: Sequence[str], outline: Outline) -> Iterator[str]:
    known = [service.name for service in outline.services]
    for name in [names] if isinstance(names, str) else names:
        if name not in known:
            raise DsimError(f"unfold: {unknown('service', name, known)}")
        yield service_key(name)


def _build_boxes(
    outline: Outline, cause: RootCause | None, readings: StillReadings, balancers: Sequence[Balancer]
) -> dict[str, DiagramBox]:
    boxes = {
        source_key(source.name): DiagramBox(source.name, (), broken=_marks({Subject("clients", source.name)}, readings))
        for source in outline.sources
    }
    for service in outline.services:
        count, places = len(service.instances), service.all_placed_instances
        lines = f"{count:,} instance{'' if count == 1 else 's'}", *_balancing_lines(service, readings, balancers)
        subjects = {Subject("instance", one.name) for one in places} | {Subject("node", one.node) for one in places}
        is_agent = all(one.name == f"{service.name}-{one.node}" for one in places)
        marks = () if is_agent else _marks({Subject("service", service.name), *subjects}, readings)
        box = DiagramBox(service.name, lines, broken=marks)
        if cause and cause.is_confirmed and service.name in cause.culprits:
            box = replace(box, blame="cause")
        boxes[service_key(service.name)] = box
    return boxes


def _balancing_lines(service: ServiceOutline, readings: StillReadings, balancers: Sequence[Balancer]) -> Iterator[str]:
    """Yield the policies of a service's callers, and each instance's share of its calls."""
    if policies := dict.fromkeys(one.policy for one in balancers if one.callee == service.name):
        yield f"by {', '.join(policies)}"
    shares = [readings.shares[name] for name in service.all_instances if name in readings.shares]
    if len(shares) > MOST_SHARES:
        yield f"{share_text(shares)} of calls each"
    elif shares:
        yield f"{' : '.join(f'{100 * share:.0f}' for share in shares)} %"


def _marks(subjects: set[Subject], readings: StillReadings) -> tuple[str, ...]:
    notes = enumerate(readings.notes, 1)
    return tuple(f"{note.word}, note {number}" for number, note in notes if subjects & note.spans.keys())[:MOST_MARKS]


def _simulated_call_graph(runs: Sequence[Run], boxes: dict[str, DiagramBox]) -> nx.DiGraph:
    graph = nx.DiGraph()
    graph.add_nodes_from(boxes)
    length_s = sum(run.end_s for run in runs)
    for flow in (flow for run in runs for flow in call_flows(run)):
        caller = source_key(flow.caller) if flow.by_source else service_key(flow.caller)
        add_call(graph, caller, service_key(flow.callee), flow.tries / length_s)
    return graph
