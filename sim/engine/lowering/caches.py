"""Sets up the kernel's tables for caches of call responses."""

__lazy_modules__ = ["sim.model.steps.commands"]

from collections.abc import Mapping, Sequence
from math import inf
from typing import Any

import numpy as np

from sim.core.errors import DsimError
from sim.core.memory import sparse_zeros
from sim.core.traffic import Trace
from sim.engine.tables.call_filters import resolve_call_filters
from sim.engine.tables.devices import check_table_capacity
from sim.engine.tables.lowered import CallEdge
from sim.kernel.rpc.hooked import compiled_hook_addresses
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import set_array
from sim.kernel.state.service_tables import ENTRY
from sim.model import Model, Source
from sim.model.filters.eviction import EVICTIONS
from sim.model.filters.stick import Cookie
from sim.model.steps.commands import ServeCommand

MOST_ENTRIES, MOST_COOKIES = 1 << 26, 1_000_000
"""Maximum entries of all caches together (3 GB when all are used), and maximum number of cookie sessions."""
MOST_PROCESS_KEYS = 200_000
"""The further entries of a store for the values of processes, which can be tiny."""
LEAST_BYTES = 40.0
"""Minimum overhead of an entry in a shared cache, in bytes."""


def allocate_cache_tables(S: Any, edges: Sequence[CallEdge], model: Model) -> tuple[np.ndarray, np.ndarray]:
    """Add the caches to the tables: shared caches, and a local one per process (or client group), endpoint and policy.

    Return the arrays of entries and hash buckets, which the caller must keep alive.
    """
    known: dict[tuple[str, ...], int] = {}
    sources, rows = model.sources, {service.name: row for row, service in enumerate(model.services)}
    entries = 1
    S["edge"]["cache"][: len(edges)] = NONE
    for row, edge in enumerate(edges):
        for use in edge.policy.filters.get("cache", ()):
            owner = edge.client if edge.client in rows else str(edge.caller)
            key = (owner, edge.service, edge.endpoint, edge.policy.table, repr(use))
            if key not in known:
                known[key] = int(S.caches)
                room = use.params["entries"] or _max_entries(use.params["memory"], S.edge[row].response_bytes, sources)
                service = S.service[rows[edge.client]] if edge.client in rows else None
                entries = _add_caches(S, service, use.params, entries, room)
            S.edge[row].cache = known[key]
    stored_bytes: dict[str, list[float]] = {}
    for row, edge in enumerate(edges):
        if edge.endpoint == "set":
            stored_bytes.setdefault(edge.service, []).append(S.edge[row].request_bytes + LEAST_BYTES)
    for service in model.services:
        if service.cache_bytes is not None:
            to = S.service[rows[service.name]]
            to.cache, to.is_cache = S.caches, 1
            room = _max_entries(service.cache_bytes, min(stored_bytes.get(service.name, ()), default=inf), sources)
            if any(isinstance(step, ServeCommand) for step in service.steps):
                room += min(int(service.cache_bytes // LEAST_BYTES), MOST_PROCESS_KEYS)
            entries = _add_caches(S, to, {"entries": 0, "memory": inf, "ttl": 0.0, "evict": "lru"}, entries, room)
    if known:
        S["leader"][:] = NONE
        S["cache"]["reports_ttl"][: S.caches] = S["cache"]["inherits_ttl"][: S.caches].any()
    entries = _add_sessions(S, edges, model, rows, entries)
    first_entries = S["cache"]["first"][: S.caches].tolist()
    arrays = sparse_zeros(entries, ENTRY, first_entries), sparse_zeros(entries, np.int32)
    for name, array in zip(("entries", "buckets"), arrays, strict=True):
        set_array(S, name, array)
    return arrays


def _add_sessions(S: Any, edges: Sequence[CallEdge], model: Model, rows: Mapping[str, int], first: int) -> int:
    """Add the session tables of `stick` filters: one per instance, or one for all instances that see the same cookies.
    Return the index of the next free entry."""
    known = set()
    for row, edge in enumerate(edges):
        for use in edge.policy.filters.get("stick", ()):
            place = [kind.stage for kind, _ in resolve_call_filters(edge.policy)].index("stick")
            cell = int(S.filter[S.edge[row].filters + place].cell)
            if (edge.client, cell) in known:
                continue
            known.add((edge.client, cell))
            service = S.service[rows[edge.client]] if edge.client in rows else None
            if service is None:
                names = [f"source:{model.sources[number].name}" for _, number in model.client_groups]
                hosts = [S.source[group] for group, name in enumerate(names) if name == edge.client]
            else:
                hosts = [S.instance[service.first_instance + number] for number in range(service.instance_count)]
            owner = None if use.name == Cookie.name else service
            room = use.params.get("size", MOST_COOKIES)
            for number, host in enumerate(hosts):
                S.cell[host.cells + cell].table = S.caches + (0 if owner is None else number)
            first = _add_caches(S, owner, {"entries": room, "ttl": use.params["expire"], "evict": "lru"}, first, room)
    return first


def _max_entries(memory_bytes: float, usual_bytes: float, sources: Sequence[Source]) -> int:
    """Return an upper bound on the responses that fit into a cache, given their usual size and the sizes in traces."""
    traces = [source.arrivals for source in sources if isinstance(source.arrivals, Trace)]
    sizes = [trace.sizes_bytes for trace in traces if trace.sizes_bytes is not None]
    most = [min(len(trace_sizes), memory_bytes // max(trace_sizes.min(), 1.0)) for trace_sizes in sizes]
    return int(memory_bytes // usual_bytes + sum(most)) + 1


def _add_caches(S: Any, service: Any, params: Mapping[str, Any], first: int, room: int) -> int:
    """Add a cache with `room` entries for each instance of a service, or one for a traffic class if `service` is None.
    Return the index of the next free entry."""
    count = 1 if service is None else int(service.instance_count)
    check_table_capacity("cache", int(S.caches) + count)
    if first + count * room > MOST_ENTRIES:
        text = f"caches have room for {first - 1 + count * room:,} entries together; must be at most {MOST_ENTRIES:,}"
        raise DsimError(f"{text}; make the caches smaller, or use fewer instances")
    for number in range(count):
        to = S.cache[S.caches]
        to.client = NONE if service is None else service.first_instance + number
        to.first, to.buckets, to.ttl = first + number * room, room, params["ttl"] or inf
        to.inherits_ttl = params.get("inherit_ttl", False)
        to.weighs, to.limit = not params["entries"], params["entries"] or params["memory"]
        for hook, address in compiled_hook_addresses(EVICTIONS[params["evict"]]).items():
            to[hook] = address
        S.caches += 1
    return first + count * room
