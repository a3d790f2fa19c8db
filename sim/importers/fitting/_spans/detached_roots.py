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
        if np.mean(outer >= 0) >= MIN_ENCLOSED and np.mean(by_chance >= 0) <= MAX_BY_CHANCE:
            parent[roots] = outer
            names.append(spans.labels[spans.label[rows[0]]].service)
    if not names:
        return spans
    note = (
        f"The requests of {listed(truncate_names(names, 3))} seem to be traced twice, once without their trace "
        f"context. {np.sum(parent != spans.parent):,} root spans were attached to the spans that enclose them."
    )
    return replace(spans, parent=parent, notes=[*spans.notes, note])


def _enclosing(
    spans: SpanTable, route: np.ndarray, roots: np.ndarray, called: np.ndarray, shift_s: float
) -> np.ndarray:
    """Return for each root the latest called span of its route, if that encloses it after a shift, or else NONE."""
    found, candidates = np.full(len(roots), NONE), {key: called[part] for key, part in group_rows(route[called])}
    for key, part in group_rows(route[roots]):
        if (rows := candidates.get(key)) is not None:
            rows = rows[np.argsort(spans.start_s[rows], kind="stable")]
            latest = np.searchsorted(spans.start_s[rows], spans.start_s[roots[part]] + shift_s, "right") - 1
            encloses = (latest >= 0) & (spans.end_s[roots[part]] + shift_s <= spans.end_s[rows[latest]] + SLACK_S)
            found[part] = np.where(encloses, rows[latest], NONE)
    return found
