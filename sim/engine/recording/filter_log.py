"""Log the first ejection of each server, a balancer's first panic, and the rejections of each circuit breaker.

Filters note these times in their own state, which is read once when the run ends. A client that restarts forgets them.
"""

from collections.abc import Iterator
from typing import Any

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.tables.call_filters import resolve_call_filters
from sim.engine.tables.lowered import CallEdge
from sim.model.filters.breaking import CircuitBreaker
from sim.model.filters.ejection import EjectionFilter

COMPONENT = "filters"
KEYS = {"ejected": ("eject.out_for",), "breaker_open": ("breaker.open_for",)}
"""The keys that act in each event."""


def record_filter_events(cluster: Cluster) -> None:
    """Record one entry for each calling service or traffic class, however many instances it has."""
    times_s: dict[tuple[str, str, str], list[float]] = {}
    for key, time_s in () if cluster.env.skipped_s else _noted_times(cluster):
        if time_s:
            times_s.setdefault(key, []).append(float(time_s))
    callees = {one.name: service.name for service in cluster.env.tables.model.services for one in service.all_instances}
    for (event, subject, client), own in times_s.items():
        timed_by = timer_names(client, *KEYS.get(event, ()), callee=callees.get(subject, subject))
        cluster.record(
            COMPONENT, event, subject, client, max(own) if event == "breaker_last" else min(own), timed_by=timed_by
        )


def _noted_times(cluster: Cluster) -> Iterator[tuple[tuple[str, str, str], float]]:
    tables = cluster.env.tables
    state, services = tables.state, tables.services
    for row, edge in enumerate(tables.edges):
        if not _notes_times(edge):
            continue
        callee = services[edge.service]
        for number, (kind, _) in enumerate(resolve_call_filters(edge.policy, callee.has_canaries)):
            ordinal = state["filter"][state["edge"][row]["filters"] + number]["cell"]
            client_type, server_type = kind.client_type(), kind.server_type()
            for cell in (state["cell"][host["cells"] + ordinal] for host in tables.caller_rows[edge.client].values()):
                if "first_panic" in kind.client_state:
                    (client,) = records(state, cell["client"], 1, client_type)
                    yield ("panic", callee.name, edge.client), client["first_panic"]
                if issubclass(kind, CircuitBreaker) and "first_rejection" in kind.client_state:
                    (client,) = records(state, cell["client"], 1, client_type)
                    yield ("breaker_open", callee.name, edge.client), client["first_rejection"]
                    yield ("breaker_last", callee.name, edge.client), client["last_rejection"]
                elif issubclass(kind, EjectionFilter) and "first_ejection" in kind.server_state:
                    servers = records(state, cell["servers"], cell["server_count"], server_type)
                    for instance, time_s in zip(callee.all_instances, servers["first_ejection"], strict=True):
                        yield ("ejected", instance.name, edge.client), time_s


def records(state: Any, word: int, count: int, dtype: Any) -> Any:
    return state["arena"][word : word + count * dtype.itemsize // 8].view(dtype)


def _notes_times(edge: CallEdge) -> bool:
    return any(edge.policy.filters.get(stage) for stage in ("breaker", "eject", "locality"))
