"""Remove the spans of a service mesh whose sidecars all have one service name, and would look like a central proxy."""

import re
from dataclasses import replace

import numpy as np

from sim.importers.fitting.spans.roles import nearest_ancestor
from sim.importers.telemetry.labels import CLIENT, INTERNAL, SERVER, SpanLabel
from sim.importers.telemetry.spans import SpanTable

_PROXY_NAME = re.compile(r"((envoy|istio|linkerd|mesh)[-_]?)?(proxy|sidecar)|envoy|linkerd", re.IGNORECASE)
MAX_HIDDEN_SHARE = 0.05
"""The share of proxied calls in which the spans of a service may simply have been lost."""


def without_shared_sidecars(spans: SpanTable) -> SpanTable:
    """Connect callers directly with the services behind such sidecars.

    A call that reaches no traced service becomes a client span of its caller, unless that has one.
    """
    for name in sorted({label.service for label in spans.labels if _PROXY_NAME.fullmatch(label.service)}):
        spans = _without_proxy(spans, name)
    return spans


def _without_proxy(spans: SpanTable, name: str) -> SpanTable:
    is_proxy = np.array([label.service == name for label in spans.labels])[spans.label]
    above = np.maximum(spans.parent, 0)
    is_below_proxy = (spans.parent >= 0) & is_proxy[above]
    is_first = is_proxy & ~is_below_proxy
    first = np.where(is_first, np.arange(len(spans)), nearest_ancestor(spans.parent, is_first))
    is_answered = np.isin(first, first[is_below_proxy & ~is_proxy])
    is_received = is_proxy & is_below_proxy & _is_received(spans)
    is_relayed = np.isin(first, first[is_received])
    calls = is_first & (spans.parent >= 0)
    if 2 * np.sum(calls & is_answered & is_relayed) <= calls.sum():
        return spans
    hidden = _groups_around_services(spans, first, is_received & calls[first], is_below_proxy & ~is_proxy)
    if len(hidden) > MAX_HIDDEN_SHARE * is_first.sum():
        note = (
            f"The spans of {name} may come from several sidecars. They are modelled as one service, because calls seem "
            "to pass through an untraced service between them. Give each sidecar its own service name."
        )
        return replace(spans, notes=[*spans.notes, note])
    is_client = calls & ~is_answered & (spans.column("kind")[above] != CLIENT)
    is_kept = ~is_proxy | is_client | (~is_answered & ~calls[np.maximum(first, 0)])
    labels = [spans.labels[number] for number in spans.label.tolist()]
    for row in np.flatnonzero(is_client):
        labels[row] = _client_label(labels[row], labels[above[row]])
    note = f"The spans of {name} were taken as sidecars; their time counts as the callers'."
    return replace(_subset(spans, is_kept, labels), notes=[*spans.notes, note])


def _groups_around_services(
    spans: SpanTable, group: np.ndarray, is_received: np.ndarray, is_callee: np.ndarray
) -> np.ndarray:
    """Return the groups of connected proxy spans that make two hops or reach several services."""
    earlier = nearest_ancestor(spans.parent, is_received)
    is_second_hop = is_received & (earlier >= 0) & (group[earlier] == group) & (earlier != spans.parent)
    service = np.unique([label.service for label in spans.labels], return_inverse=True)[1][spans.label]
    groups, callees = np.unique(np.unique([group[is_callee], service[is_callee]], axis=1)[0], return_counts=True)
    return np.union1d(group[is_second_hop], groups[callees > 1])


def _is_received(spans: SpanTable) -> np.ndarray:
    """Return a mask of the server spans below client spans. Without kinds, both sides have the same operation."""
    kind, above = spans.column("kind"), np.maximum(spans.parent, 0)
    operation = np.unique([label.operation for label in spans.labels], return_inverse=True)[1][spans.label]
    is_repeated = (kind == INTERNAL) & (kind[above] == INTERNAL) & (operation == operation[above])
    return np.asarray(((kind == SERVER) & (kind[above] == CLIENT)) | is_repeated)


def _client_label(label: SpanLabel, caller: SpanLabel) -> SpanLabel:
    return label._replace(service=caller.service, instance=caller.instance, kind=CLIENT, is_sidecar=False)


def _subset(spans: SpanTable, is_kept: np.ndarray, labels: list[SpanLabel]) -> SpanTable:
    """Return some of the spans, each below its nearest remaining ancestor. `labels` has one entry for each span."""
    rows = np.flatnonzero(is_kept)
    parent = nearest_ancestor(spans.parent, is_kept)[rows]
    numbers = {label: number for number, label in enumerate(sorted({labels[row] for row in rows}))}
    return replace(
        spans,
        trace=spans.trace[rows],
        parent=np.where(parent >= 0, np.searchsorted(rows, parent), parent),
        start_s=spans.start_s[rows],
        end_s=spans.end_s[rows],
        label=np.array([numbers[labels[row]] for row in rows]),
        labels=list(numbers),
    )
