"""Requests and their responses as messages, from the kernel's traces."""

from collections.abc import Iterator
from math import isnan

import numpy as np

from sim.engine.control.log_entries import Event
from sim.engine.inspection.commits import TOPIC
from sim.engine.inspection.writer import EventWriter
from sim.engine.observed.traces import Traced, Tracing
from sim.engine.simulation import Simulation

LOOK_BACK_S = 30.0
"""The calls of requests that began longer before the window are left out."""
COLUMNS = "caller", "instance", "endpoint", "sent_s", "arrived_s", "ended_s", "back_s", "outcome", "at_server"
NO_RESPONSE = "", "lost", "killed", "cancelled"


def tracing_of(from_s: float, until_s: float) -> Tracing:
    return Tracing(max(from_s - LOOK_BACK_S, 0.0), until_s)


def request_events(simulation: Simulation, writer: EventWriter, *, with_waits: bool = False) -> Iterator[Event]:
    """Yield the messages of the window. The calls of processes and workloads are logged elsewhere, with their data."""
    assert simulation.tracer
    traced = simulation.tracer.finish(simulation.env.now, [])
    spans = traced.span_columns
    if with_waits:
        yield from _waits(traced, writer)
    runtime, hosts = simulation.behaviours.runtime, simulation.cluster.hosts.of
    is_driven = simulation.tables.state["source"]["is_driven"]
    with_data = {source.name for row, source in enumerate(simulation.model.sources) if is_driven[row]}
    with_data |= set(runtime.hosts if runtime else ())
    overlaps = (spans["sent_s"] <= writer.until_s) & ~(spans["back_s"] < writer.from_s)
    for span in zip(*(spans[name][overlaps].tolist() for name in COLUMNS), strict=True):
        caller, server, endpoint, sent_s, arrived_s, ended_s, back_s, outcome, at_server = span
        if not caller or caller.partition("@")[0] in with_data:
            continue
        labels = writer.call_labels.get((caller, server, sent_s)) or writer.response_labels.get(
            (caller, server, ended_s)
        )
        (request, success, failure), topic = (
            (labels.pop(0), TOPIC) if labels else ((endpoint, "ok", "error"), "requests")
        )
        caller, events = caller if caller in hosts else f"source:{caller}", []
        if server:
            arrival_s = None if isnan(arrived_s) or at_server == "lost" else arrived_s
            events.append(Event(sent_s, "message", caller, request, server, arrival_s, topic=topic))
        if server and at_server not in NO_RESPONSE and not back_s < ended_s:
            text, arrival_s = (
                {"ok": success, "error": failure}.get(at_server, at_server),
                back_s if outcome == at_server else None,
            )
            events.append(Event(ended_s, "message", server, text, caller, arrival_s, topic=topic))
        if outcome not in ("", "ok", at_server):
            text = f"stops waiting for {request}" if outcome == "cancelled" else f"{request}: {outcome}"
            events.append(Event(back_s, "state", caller, text, topic=topic))
        yield from (event for event in events if writer.from_s <= event.time_s <= writer.until_s)


def _waits(traced: Traced, writer: EventWriter) -> Iterator[Event]:
    """Yield the periods in which a user waits, a caller waits for a server, and a server queues or serves a call."""
    requests, spans = traced.request_columns, traced.span_columns
    periods = {
        "user": (requests["source"], requests["intended_s"], requests["intended_s"] + requests["latency_s"]),
        "call": (spans["caller"], spans["sent_s"], spans["back_s"]),
        "queued": (spans["instance"], spans["arrived_s"], np.fmin(spans["begun_s"], spans["ended_s"])),
        "served": (spans["instance"], spans["begun_s"], spans["ended_s"]),
    }
    for text, (places, starts_s, ends_s) in periods.items():
        overlaps = (starts_s <= writer.until_s) & ~(ends_s <= np.maximum(starts_s, writer.from_s))
        for row in np.flatnonzero(overlaps & (places != "")):
            place = places[row] if places[row] in writer.cluster.hosts.of else f"source:{places[row]}"
            server, end_s = spans["instance"][row] if text == "call" else None, float(ends_s[row])
            yield Event(float(starts_s[row]), "wait", place, text, server, None if isnan(end_s) else end_s)
