"""Invariants of client-side queues and bulkheads between any two events."""

from collections import Counter
from collections.abc import Iterator

from sim.kernel.state.codes import NONE, RETRY
from sim.kernel.state.events import KIND_MASK
from sim.kernel.state.tables import annex
from sim.model import RETRIED, PluginChoice
from sim.model.filters.bulkheads import FixedBulkhead
from tests.validation.swarm.snapshot import Rows, Snapshot, chain, doubly_linked

CONCURRENT = list(FixedBulkhead.client_fields()).index("concurrent")
LIMITS = {
    "fixed": {"concurrent": 2, "queue": 3, "wait": 0.05},
    "resilience4j@2.4": {"concurrent": 1, "wait": 0.02},
    "resilience4j_rate@2.4": {"calls": 2, "period": 0.01, "wait": 0.03},
    "envoy": {"connections": 2, "streams": 1, "pending": 2, "requests": 9, "retries": 1},
    "haproxy": {"maxconn": 3, "minconn": 1, "fullconn": 9, "wait": 0.0},
    "adaptive_throttle": {"k": 2.0, "window": 0.1, "on": RETRIED},
}
"""Limits that often act."""


def limit_of(seed: int) -> tuple[PluginChoice, ...]:
    """One of them."""
    name = [*LIMITS][seed % len(LIMITS)]
    return (PluginChoice(name, LIMITS[name]),)


def line_of(t: Snapshot, call: int) -> int:
    """The cell that has the line of a call; -1: its edge has none."""
    client, line = t.call.client[call], t.edge.client_queue[t.call.edge[call]]
    cells = t.state["source"]["cells"][t.call.source[call]] if client == NONE else t.instance.cells[client]
    return NONE if line == NONE else int(cells + line)


def lines(t: Snapshot) -> Iterator[str]:
    """Each call that waits stands in its client's line, once."""
    place, listed = Rows(annex(t.state)["waiter"], t.call.count), list[int]()
    for cell in {line_of(t, call) for call in t.call.where(t.is_call)} - {NONE}:
        line = t.state["cell"][cell]
        rows = chain(place.after, int(line["first"]), t.call.count)
        listed += rows
        yield from doubly_linked(f"line {cell}", rows, place.before, int(line["last"]))
        if len(rows) != line["waiting"] or any(line_of(t, row) != cell for row in rows):
            yield f"line {cell}: has {rows}, and says that {line['waiting']} wait"
    if sorted(listed) != t.call.where(lambda row: place.since[row] > 0.0):
        yield f"calls {sorted(listed)} stand in lines, and not all others that wait"


def bulkheads(t: Snapshot) -> Iterator[str]:
    """What is under way is counted. A bulkhead never has more than it allows, and no place stays free beside a line."""
    out, fixed = Counter[int](), set[int]()
    for call in t.call.where(t.is_call):
        cell = line_of(t, call)
        out[cell] += len(t.attempts(call))
        if t.tables.edges[t.call.edge[call]].policy.filters.get("limit", limit_of(1))[0].name == "fixed":
            fixed.add(cell)
    del out[NONE]
    asked = {slot for order, slot in zip(t.ready.order, t.ready.slot, strict=True) if order & KIND_MASK == RETRY}
    later = {slot for order, slot in zip(t.heap.order, t.heap.slot, strict=True) if order & KIND_MASK == RETRY}
    for cell, count in out.items():
        line, first = t.state["cell"][cell], int(t.state["cell"][cell]["first"])
        most = t.state["arena"][int(line["client"]) + CONCURRENT] if cell in fixed else count
        if not count == line["out"] <= most:
            yield f"line {cell}: counts {line['out']} attempts, of {most}, and there are {count}"
        if first == NONE or first in asked | {*t.held.slot}:
            continue
        if count < most or (count == 0 and first not in later):
            yield f"line {cell}: has a free place, and call {first} waits"


CHECKS = (lines, bulkheads)
