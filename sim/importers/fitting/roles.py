"""What each span is in its trace: a handler of a request, a call that a handler makes, or neither.

Libraries nest spans in many ways: a server's span in another one, a client's in a client's, spans of the program
between them. Only the outermost of a handler and the innermost of a call count.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass

import numpy as np

from sim.importers.telemetry.labels import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER
from sim.importers.telemetry.spans import MISSING, NONE, Spans

DEEPEST = 20
"""Doublings of the way up a trace. Spans that are their own ancestors never arrive."""
SLACK_S = 0.005
"""By so much a span may stick out of the call that it is taken to answer."""

ROUNDING_S = 2e-6
"""Times are cut to microseconds."""
PAIRED = 0.8
"""Share of a statement's spans that must come in pairs for the statement to count as traced twice."""


@dataclass(frozen=True)
class Roles:
    """Arrays of shape (spans,); rows of spans, or NONE."""

    kind: np.ndarray
    """Where a service's spans have no kinds, its handlers count as SERVER."""
    is_handler: np.ndarray
    is_call: np.ndarray
    owner: np.ndarray
    """The nearest handler above."""
    via: np.ndarray
    """Of a handler: the call that it answers."""
    is_cut: np.ndarray
    """The way up ends at a parent that is missing."""


def roles_of(spans: Spans, service: np.ndarray) -> Roles:
    """`service`: a number for the service of each span."""
    is_circle = _ancestors(spans.parent, np.zeros(len(spans), bool)) >= 0
    first = _roles(spans, np.where(is_circle, MISSING, spans.parent), service)
    parent = _adopted(spans, first)
    return first if parent is None else _roles(spans, np.where(is_circle, MISSING, parent), service)


def nearest(parent: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    """The nearest ancestor that is wanted; NONE or MISSING where the way ends before."""
    found = _ancestors(parent, wanted)
    return np.where((found >= 0) & ~wanted[_row(found)], MISSING, found)


def _ancestors(parent: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    """The same, but any row where the way goes round in a circle."""
    found = parent.copy()
    for _ in range(DEEPEST):
        going = np.flatnonzero((found >= 0) & ~wanted[_row(found)])
        if not len(going):
            break
        found[going] = found[found[going]]
    return found


def _row(rows: np.ndarray) -> np.ndarray:
    """Any row instead of NONE and MISSING."""
    return np.asarray(np.maximum(rows, 0))


def _roles(spans: Spans, parent: np.ndarray, service: np.ndarray) -> Roles:
    kind, polls = spans.column("kind"), spans.column("is_polling")
    polls &= np.isin(service, service[(kind == CONSUMER) & ~polls]) | (kind == CLIENT)
    is_idle = polls | _is_passed_on(spans, parent, service) | spans.column("is_connect") | _is_duplicate(spans, parent)
    has_kinds = np.isin(service, service[np.isin(kind, (SERVER, CLIENT))])
    enters = (parent < 0) | (service[_row(parent)] != service)
    kind = np.where(is_idle, INTERNAL, np.where((kind == INTERNAL) & ~has_kinds & enters, SERVER, kind))
    above = nearest(parent, kind != INTERNAL)
    is_nested = (above >= 0) & (service[_row(above)] == service) & np.isin(kind[_row(above)], (SERVER, CONSUMER))
    is_nested &= (kind == SERVER) | ((kind[_row(above)] == CONSUMER) & (spans.end_s <= spans.end_s[_row(above)]))
    is_job = (kind == INTERNAL) & (parent == NONE) & ~is_idle
    is_handler = (np.isin(kind, (SERVER, CONSUMER)) & ~is_nested) | is_job
    sends = np.isin(kind, (CLIENT, PRODUCER))
    stop = nearest(parent, is_handler | sends)
    below_call = (stop >= 0) & sends[_row(stop)]
    answers = np.bincount(stop[below_call & is_handler], minlength=len(spans))
    inner = np.bincount(stop[below_call & sends], minlength=len(spans))
    is_call = sends & ((answers == 1) | ((answers > 1) & (kind == PRODUCER)) | ((answers == 0) & (inner == 0)))
    is_call &= ~(below_call & (answers[_row(stop)] > 0) & (answers == 0))  # a look-up or a handshake within a call
    via = np.where(is_handler & below_call & is_call[_row(stop)], stop, NONE)
    owner = np.maximum(nearest(parent, is_handler), NONE)
    return Roles(kind, is_handler, is_call, owner, via, nearest(parent, np.zeros(len(spans), bool)) == MISSING)


def _is_duplicate(spans: Spans, parent: np.ndarray) -> np.ndarray:
    """Mark the outer span of each query that both an ORM and its driver traced, as siblings.

    SQLAlchemy's span encloses that of psycopg2 without being its parent. Two concurrent queries may look the same, so
    the spans of a statement count as duplicates only if nearly all of them come in such pairs.
    """
    found = np.zeros(len(spans), bool)
    shapes = np.array([label.shape if label.kind == CLIENT and label.store else 0 for label in spans.labels])
    rows = np.flatnonzero((shapes > 0)[spans.label] & (parent >= 0))
    if len(rows) < 2:
        return found
    rows = rows[np.argsort(parent[rows], kind="stable")]
    statement = np.unique(shapes, return_inverse=True)[1][spans.label[rows]]
    start_s, end_s = spans.start_s[rows], spans.end_s[rows]
    overlaps = (np.diff(parent[rows]) == 0) & (start_s[1:] < end_s[:-1] - ROUNDING_S)
    is_alone = ~np.append(False, overlaps[:-1]) & ~np.append(overlaps[1:], False)
    is_outer = overlaps & is_alone & (np.diff(statement) == 0) & (end_s[1:] <= end_s[:-1] + ROUNDING_S)
    is_outer = np.append(is_outer, False)
    is_doubled = 2 * np.bincount(statement, is_outer) >= PAIRED * np.bincount(statement)
    found[rows[is_outer & is_doubled[statement]]] = True
    return found


def _is_passed_on(spans: Spans, parent: np.ndarray, service: np.ndarray) -> np.ndarray:
    """Spans of sidecars whose services write spans themselves. Such a sidecar is a part of the network."""
    is_sidecar = spans.column("is_sidecar")
    above = parent[(spans.column("kind") == SERVER) & (parent >= 0)]
    passed, seen = (
        np.bincount(service[of], minlength=service.max() + 1) for of in (above[is_sidecar[above]], is_sidecar)
    )
    return np.asarray(is_sidecar & (passed > 0.5 * seen)[service])


def _adopted(spans: Spans, roles: Roles) -> np.ndarray | None:
    """Parents, where handlers whose parent is missing lie within a call of their trace that has no answer: between
    the two stood a proxy whose spans are not there. None where there is no such handler."""
    orphans = np.flatnonzero(roles.is_handler & (spans.parent == MISSING) & (roles.kind == SERVER))
    is_open = roles.is_call & (roles.kind == CLIENT) & (spans.column("store") == "")
    is_open[roles.via[roles.via >= 0]] = False
    open_calls: dict[int, list[int]] = defaultdict(list)
    for row in np.flatnonzero(is_open & np.isin(spans.trace, spans.trace[orphans])).tolist():
        open_calls[int(spans.trace[row])].append(row)
    parent, start_s, end_s = spans.parent.copy(), spans.start_s, spans.end_s
    for row in orphans.tolist() if open_calls else ():
        calls = open_calls.get(int(spans.trace[row]), [])
        around = [
            call
            for call in calls
            if start_s[call] - SLACK_S <= start_s[row]
            and end_s[row] <= end_s[call] + SLACK_S
            and end_s[call] - start_s[call] > end_s[row] - start_s[row]
        ]
        if around:
            parent[row] = min(around, key=lambda call: end_s[call] - start_s[call])
            calls.remove(parent[row])
    return parent if (parent != spans.parent).any() else None
