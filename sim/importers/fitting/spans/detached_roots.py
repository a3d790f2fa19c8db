"""Find requests that were traced twice, by an HTTP server and by a framework that starts a trace of its own."""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
from scipy.spatial import KDTree

from sim.core.words import listed, truncate_names
from sim.importers.fitting.spans.recording import group_rows
from sim.importers.telemetry.labels import SERVER
from sim.importers.telemetry.spans import NONE, SpanTable

MIN_ROOTS = 20
MIN_ENCLOSED, MAX_BY_CHANCE = 0.9, 0.2
"""The share of a service's root spans that others must enclose, and the most that may fit as closely by chance."""
CANDIDATES = 8
MIN_CORRELATION = 0.7
SLACK_S = 0.001
"""Some SDKs record the start of a span in whole milliseconds."""


def with_detached_roots_attached(spans: SpanTable) -> SpanTable:
    """Make root server spans the children of server spans that enclose them, with the same process and route.

    This applies to a service only if nearly all its roots have such a span, which concurrency does not explain.
    """
    service = np.unique([label.service for label in spans.labels], return_inverse=True)[1][spans.label]
    routes = [f"{label.instance} {label.method} {label.operation}" for label in spans.labels]
    route = np.unique(routes, return_inverse=True)[1][spans.label]
    parent, names, doubtful = spans.parent.copy(), list[str](), list[str]()
    for _, rows in group_rows(service, among=(spans.column("kind") == SERVER) & ~spans.column("is_probe")):
        above = spans.parent[rows]
        roots, called = rows[above == NONE], rows[(above >= 0) & (service[np.maximum(above, 0)] != service[rows])]
        if min(len(roots), len(called)) < MIN_ROOTS:
            continue
        shift_s = 3.0 * float(np.median(spans.end_s[called] - spans.start_s[called])) + 2.0 * SLACK_S
        (outer, gap_s), (_, chance_gap_s) = (_enclosing(spans, route, roots, called, by_s) for by_s in (0.0, shift_s))
        is_paired = len(np.unique(outer[outer >= 0])) >= MIN_ENCLOSED * len(roots)
        if is_paired and np.mean(chance_gap_s <= np.median(gap_s)) <= MAX_BY_CHANCE:
            name = spans.labels[spans.label[rows[0]]].service
            if _vary_together(spans, roots, outer):
                parent[roots] = outer
                names.append(name)
            else:
                doubtful.append(name)
    return replace(spans, parent=parent, notes=[*spans.notes, *_notes(names, doubtful, np.sum(parent != spans.parent))])


def _notes(attached: list[str], doubtful: list[str], count: int) -> Iterator[str]:
    if attached:
        yield (
            f"The requests of {listed(truncate_names(attached, 3))} seem to be traced twice, once without their trace "
            f"context. {count:,} root spans were attached to the spans that enclose them."
        )
    if doubtful:
        yield (
            f"Nearly every root span of {listed(truncate_names(doubtful, 3))} lies within another of its requests. "
            "Both were counted; if they are the same request, the rate is too high."
        )


def _vary_together(spans: SpanTable, roots: np.ndarray, outer: np.ndarray) -> bool:
    """Return whether the durations of roots and their outer spans are correlated.

    Requests of clients on the same timer also enclose each other, but have independent durations.
    """
    pairs = np.array([roots, outer])[:, outer >= 0]
    logs = np.log(spans.end_s[pairs] - spans.start_s[pairs] + 1e-6)
    return bool(logs.std(axis=1).min() > 0.1 and np.corrcoef(logs)[0, 1] > MIN_CORRELATION)


def _enclosing(
    spans: SpanTable, route: np.ndarray, roots: np.ndarray, called: np.ndarray, shift_s: float
) -> tuple[np.ndarray, np.ndarray]:
    """Return for each root the called span of its route that encloses it most closely after a shift, or else NONE.

    Also return the sum of the gaps at both ends, which is infinite without such a span.
    """
    found, gap_s = np.full(len(roots), NONE), np.full(len(roots), np.inf)
    candidates = {key: called[part] for key, part in group_rows(route[called])}
    for key, part in group_rows(route[roots]):
        if (rows := candidates.get(key)) is not None:
            own = roots[part, None]
            start_s, end_s = spans.start_s[own] + shift_s, spans.end_s[own] + shift_s
            tree = KDTree(np.column_stack([spans.start_s[rows], spans.end_s[rows]]))
            gaps_s, nearest = tree.query(np.hstack([start_s, end_s]), range(1, min(CANDIDATES, len(rows)) + 1), p=1)
            outer = rows[nearest]
            encloses = (spans.start_s[outer] <= start_s + SLACK_S) & (end_s <= spans.end_s[outer] + SLACK_S)
            gaps_s[~encloses | (spans.trace[own] == spans.trace[outer])] = np.inf
            found[part], gap_s[part] = outer[np.arange(len(part)), gaps_s.argmin(axis=1)], gaps_s.min(axis=1)
    return np.where(np.isfinite(gap_s), found, NONE), gap_s
