"""Classify each span as a request handler, a call made by a handler, or neither.

Libraries nest spans in many ways: server spans in server spans, client spans in client spans, and application spans
between them. Only the outermost span of a handler and the innermost span of a call count.
"""

from collections import defaultdict
from dataclasses import dataclass

import numpy as np

from sim.importers.telemetry.labels import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER
from sim.importers.telemetry.spans import MISSING, NONE, SpanTable

MAX_DOUBLINGS = 20
"""Maximum number of pointer-doubling steps towards the root of a trace. Spans in a parent cycle never reach it."""
SLACK_S = 0.005
"""Time by which a server span may extend beyond the call that it is matched to."""

ROUNDING_S = 2e-6
"""Tolerance for timestamps that are truncated to microseconds."""
PAIRED = 0.8
"""Share of a statement's spans that must come in pairs for the statement to count as traced twice."""


@dataclass(frozen=True)
class SpanRoles:
    """The role of each span. All arrays have shape (spans,); references to other spans are row indices or NONE."""

    kind: np.ndarray
    """The span kind. If a service's spans have no kinds, its handlers count as SERVER."""
    is_handler: np.ndarray
    is_call: np.ndarray
    owner: np.ndarray
    """The nearest ancestor that is a handler."""
    via: np.ndarray
    """For a handler, the call that it serves."""
    is_cut: np.ndarray
    """Whether the chain of ancestors ends at a missing parent."""


def classify_spans(spans: SpanTable, service: np.ndarray) -> SpanRoles:
    """Return the role of each span. `service` holds each span's service index."""
    is_circle = _ancestor_rows(spans.parent, np.zeros(len(spans), bool)) >= 0
    first = _classify_spans(spans, np.where(is_circle, MISSING, spans.parent), service)
    parent = _reparent_orphan_spans(spans, first)
    return first if parent is None else _classify_spans(spans, np.where(is_circle, MISSING, parent), service)


def nearest_ancestor(parent: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    """Return each span's nearest ancestor in the mask `wanted`, or NONE or MISSING if the chain ends before one."""
    found = _ancestor_rows(parent, wanted)
    return np.where((found >= 0) & ~wanted[_safe_index(found)], MISSING, found)


def _ancestor_rows(parent: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    """Like `nearest_ancestor`, but return an arbitrary row for spans in a parent cycle."""
    found = parent.copy()
    for _ in range(MAX_DOUBLINGS):
        going = np.flatnonzero((found >= 0) & ~wanted[_safe_index(found)])
        if not len(going):
            break
        found[going] = found[found[going]]
    return found


def _safe_index(rows: np.ndarray) -> np.ndarray:
    """Replace NONE and MISSING with 0, so that the rows can be used as indices."""
    return np.asarray(np.maximum(rows, 0))


def _classify_spans(spans: SpanTable, parent: np.ndarray, service: np.ndarray) -> SpanRoles:
    kind, polls = spans.column("kind"), spans.column("is_polling")
    polls &= np.isin(service, service[(kind == CONSUMER) & ~polls]) | (kind == CLIENT)
    is_idle = (
        polls
        | _is_transparent_sidecar(spans, parent, service)
        | spans.column("is_connect")
        | _duplicate_query_span_mask(spans, parent)
    )
    handler_kind = np.where((parent >= 0) & (kind[_safe_index(parent)] == PRODUCER), CONSUMER, SERVER)
    kind = np.where(is_idle, INTERNAL, np.where(_is_unmarked_handler(spans, parent, service), handler_kind, kind))
    above = nearest_ancestor(parent, kind != INTERNAL)
    is_nested = (
        (above >= 0) & (service[_safe_index(above)] == service) & np.isin(kind[_safe_index(above)], (SERVER, CONSUMER))
    )
    is_nested &= (kind == SERVER) | (
        (kind[_safe_index(above)] == CONSUMER) & (spans.end_s <= spans.end_s[_safe_index(above)])
    )
    is_job = (kind == INTERNAL) & (parent == NONE) & ~is_idle
    is_handler = (np.isin(kind, (SERVER, CONSUMER)) & ~is_nested) | is_job
    sends = np.isin(kind, (CLIENT, PRODUCER))
    stop = nearest_ancestor(parent, is_handler | sends)
    below_call = (stop >= 0) & sends[_safe_index(stop)]
    answers = np.bincount(stop[below_call & is_handler], minlength=len(spans))
    inner = np.bincount(stop[below_call & sends], minlength=len(spans))
    is_call = sends & ((answers == 1) | ((answers > 1) & (kind == PRODUCER)) | ((answers == 0) & (inner == 0)))
    is_call &= ~(
        below_call & (answers[_safe_index(stop)] > 0) & (answers == 0)
    )  # a look-up or a handshake within a call
    via = np.where(is_handler & below_call & is_call[_safe_index(stop)], stop, NONE)
    owner = np.maximum(nearest_ancestor(parent, is_handler), NONE)
    return SpanRoles(
        kind, is_handler, is_call, owner, via, nearest_ancestor(parent, np.zeros(len(spans), bool)) == MISSING
    )


def _is_unmarked_handler(spans: SpanTable, parent: np.ndarray, service: np.ndarray) -> np.ndarray:
    """Return a mask of the internal spans at which a request enters a service that records no server spans.

    In a service that marks its client spans, an internal root is a job, and each call must have only one span.
    """
    kind = np.where(spans.column("has_inferred_kind"), INTERNAL, spans.column("kind"))
    has_kinds = np.isin(service, service[np.isin(kind, (SERVER, CLIENT))])
    has_handlers = np.isin(service, service[np.isin(kind, (SERVER, CONSUMER))])
    is_called = (parent >= 0) & (service[_safe_index(parent)] != service)
    answers = np.flatnonzero(is_called & (kind == INTERNAL) & (kind[_safe_index(parent)] == CLIENT))
    is_split = np.isin(service, service[answers[np.bincount(parent[answers])[parent[answers]] > 1]])
    return np.asarray(
        (kind == INTERNAL) & np.where(has_kinds, is_called & ~has_handlers & ~is_split, is_called | (parent < 0))
    )


def _duplicate_query_span_mask(spans: SpanTable, parent: np.ndarray) -> np.ndarray:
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


def _is_transparent_sidecar(spans: SpanTable, parent: np.ndarray, service: np.ndarray) -> np.ndarray:
    """Return a mask of the spans of sidecars whose services are traced themselves. Such a sidecar counts as network."""
    is_sidecar = spans.column("is_sidecar")
    above = parent[(spans.column("kind") == SERVER) & (parent >= 0)]
    passed, seen = (
        np.bincount(service[rows], minlength=service.max() + 1) for rows in (above[is_sidecar[above]], is_sidecar)
    )
    return np.asarray(is_sidecar & (passed > 0.5 * seen)[service])


def _reparent_orphan_spans(spans: SpanTable, roles: SpanRoles) -> np.ndarray | None:
    """Return new parents that attach orphaned handlers to an enclosing call without a server span, or None if there are
    none.

    Such handlers occur where an untraced proxy stands between the caller and the server.
    """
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
