"""A sample of the attempts that each instance received, by call and flow.

The kernel counts the requests of an instance only in total. This sample says whose they were.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np

from sim.core.names import Endpoint, FlowName
from sim.engine.observed.traces import Traced, sampled_request_mask

FIELDS = ("call", "flow", "instance", "window")
"""The columns of `InstanceCalls.attempts`."""


@dataclass(frozen=True)
class InstanceCalls:
    """The attempts of a uniform sample of requests that reached a service with several instances."""

    calls: list[str]
    flows: list[str]
    """The flows of the requests that caused them."""
    instances: list[str]
    attempts: np.ndarray
    """The positions of each attempt in these lists, and the time window in which it arrived; shape (attempts, 4)."""


def instance_calls(
    traced: Traced, edge_names: Sequence[str], instances: Sequence[str], starts_s: np.ndarray
) -> InstanceCalls:
    """Return the traced attempts that arrived at some instances, given the start of each time window."""
    requests, spans = traced.request_columns, traced._numbered_spans
    one_in = traced.tracing.one_in * 2 ** len(traced.halved_s)
    chosen = set(instances)
    is_kept = sampled_request_mask(requests["index"], one_in)[spans["request"]] & ~np.isnan(spans["arrived_s"])
    is_kept &= np.array([*(name in chosen for name in traced.instances), False])[spans["instance"]]
    sources, endpoints = ["", *traced.sources], ["", *traced.endpoints]  # background work has -1 for both
    source_of_request, edge_of_request = traced._request_sources + 1, traced._call_edges[traced.root_calls] + 1
    flow_of_request = source_of_request.astype(np.int64) * len(endpoints) + edge_of_request

    def flow_name(code: int) -> str:
        source, edge = divmod(code, len(endpoints))
        return str(FlowName(sources[source], (Endpoint.parse(endpoints[edge]),)))

    calls, call = _numbered(spans["edge"][is_kept], edge_names.__getitem__)
    flows, flow = _numbered(flow_of_request[spans["request"][is_kept]], flow_name)
    names, instance = _numbered(spans["instance"][is_kept], traced.instances.__getitem__)
    window = starts_s.searchsorted(spans["arrived_s"][is_kept], "right") - 1
    return InstanceCalls(calls, flows, names, np.column_stack([call, flow, instance, window]).astype(np.int32))


def _numbered(codes: np.ndarray, name_of: Callable[[int], str]) -> tuple[list[str], np.ndarray]:
    """Return the distinct names of some codes in the order of their first use, and the position of each code's name
    among them. Several codes may have the same name."""
    distinct, first_uses, inverse = np.unique(codes, return_index=True, return_inverse=True)
    positions: dict[str, int] = {}
    position_of_distinct = np.zeros(len(distinct), np.int64)
    for number in first_uses.argsort().tolist():
        position_of_distinct[number] = positions.setdefault(name_of(int(distinct[number])), len(positions))
    return list(positions), position_of_distinct[inverse]
