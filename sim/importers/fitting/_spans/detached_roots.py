"""Find requests that were traced twice, by an HTTP server and by a framework that starts a trace of its own."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.fitting._spans.recording import group_rows
from sim.importers.telemetry.labels import SERVER
from sim.importers.telemetry.spans import NONE, SpanTable

MIN_ROOTS = 20
MIN_ENCLOSED, MAX_BY_CHANCE = 0.9, 0.3
"""The share of a service's root spans that others must enclose, and the most that they may enclose at other times."""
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
    parent, names = spans.parent.copy(), list[str]()
    for _, rows in group_rows(service, among=(spans.column("kind") == SERVER) & ~spans.column("is_probe")):
        above = spans.parent[rows]
        roots, called = rows[above == NONE], rows[(above >= 0) & (service[np.maximum(above, 0)] != service[rows])]
        if min(len(roots), len(called)) < MIN_ROOTS:
            continue
        shift_s = 3.0 * float(np.median(spans.end_s[called] - spans.start_s[called])) + 2.0 * SLACK_S
        outer, by_chance = (_enclosing(spans, route, roots, called, offset_s) for offset_s in (0.0, shift_s))
        if np.mean(by_chance >= 0) <= MAX_BY_CHANCE and _are_pairs(spans, roots, outer):
            parent[roots] = outer
            names.append(spans.labels[spans.label[rows[0]]].service)
    if not names:
        return spans
    note = (
        f"The requests of {listed(truncate_names(names, 3))} seem to be traced twice, once without their trace "
        f"context. {np.sum(parent != spans.parent):,} root spans were attached to the spans that enclose them."
    )
    return replace(spans, parent=parent, notes=[*spans.notes, note])


def _are_pairs(spans: SpanTable, roots: np.ndarray, outer: np.ndarray) -> bool:
    """Return whether nearly every root has its own outer span, and their durations vary together.

    Requests of clients on the same timer also enclose each other, but have independent durations.
    """
    pairs = np.array([roots, outer])[:, outer >= 0]
    if len(np.unique(pairs[1])) < MIN_ENCLOSED * len(roots):
        return False
    logs = np.log(spans.end_s[pairs] - spans.start_s[pairs] + 1e-6)
    return bool(logs.std(axis=1).min() > 0.1 and np.corrcoef(logs)[0, 1] > MIN_CORRELATION)


def _enclosing(
    spans: SpanTable, route: np.ndarray, roots: np.ndarray, called: np.ndarray, shift_s: float
) -> np.ndarray:
    """Return for each root the latest called span of its route, if that encloses it after a shift, or else NONE."""
    found, candidates = np.full(len(roots), NONE), {key: called[part] for key, part in group_rows(route[called])}
    for key, part in group_rows(route[roots]):
        if (rows := candidates.get(key)) is not None:
            rows = rows[np.argsort(spans.start_s[rows], kind="stable")]
            own = roots[part]
            for slack_s in (SLACK_S, 0.0):  # An exact match wins.
                latest = np.searchsorted(spans.start_s[rows], spans.start_s[own] + shift_s + slack_s, "right") - 1
                encloses = (latest >= 0) & (spans.end_s[own] + shift_s <= spans.end_s[rows[latest]] + SLACK_S)
                encloses &= spans.trace[own] != spans.trace[rows[latest]]
                found[part[encloses]] = rows[latest[encloses]]
    return found
