"""Connections: client pools, server limits, handshakes, windows, and connections that go stale."""

import math
from collections.abc import Iterator

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource, holding_of, workers_holding
from sim.accounting.registries import change_registry
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    HELD,
    INHERENT,
    LIKELY,
    POSSIBLE,
    SOURCE_OF_LOAD,
    STRUCTURAL,
    Changes,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, with_parameters
from sim.core.units import ascii_duration, format_size
from sim.model import CallPolicy, Ideal, Tcp
from sim.scenario.resolution.discovery import declared_registries

_BACKOFF_CAPS_S = 10.0, 1.0
NOTABLE_CORES = 0.2
"""Connection setup that keeps this many cores busy has the full priority of a source of load."""


def _tcp_edges(account: Account) -> list[tuple[str, list[Edge]]]:
    return account.edges_by_callee(lambda policy: isinstance(policy.transport, Tcp))


def _tcp(edge: Edge) -> Tcp:
    assert isinstance(edge.policy.transport, Tcp)
    return edge.policy.transport


def _pool_size(edge: Edge) -> int:
    """Return `max_connections` as it is written, for one process, or 0 without a limit."""
    return (_tcp(edge).max_connections or 0) // edge.policy.pool_count


def _larger_pools(account: Account, edges: list[Edge], size: int) -> Relaxation:
    small = [edge for edge in edges if _pool_size(edge) < size]
    changes = account.calls.change_parameters(small, "transport", {"max_connections": size})
    return Relaxation(f"{size:,} connections to {edges[0].to.service}", changes)


@mechanism("connection pool", stations=["pool"], keys="call.transport")
def pools(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: getattr(policy.transport, "max_connections", None)):
        busy = {edge.client: account.utilization("pool", f"{edge.client} → {name}") or 0.0 for edge in edges}
        first = max(edges, key=lambda edge: busy[edge.client])
        size, waiting_s = _pool_size(first) or 1, account.waiting_s([name], "line", "way")
        holder, holding = holding_of(account, "pool", f"{first.client} → {name}", "connections")
        twice, relaxation = (_larger_pools(account, edges, larger) for larger in (2 * size, max(4 * size, 8)))
        evidence = max(pressure(busy[first.client]), account.share([name], "line", "way", "silent"), INHERENT)
        yield MeasuredResource(
            (name,),
            [relaxation],
            HELD * evidence,
            "",
            busy[first.client],
            waiting_s,
            holder=holder,
            remedies=[twice],
            text=holding,
        )


@mechanism("connection limit", stations=["connections"], keys="service.max_connections store.max_connections")
def server_limits(account: Account) -> Iterator[Resource]:
    stores = dict(account.stores("max_connections"))
    for name, edges in account.edges_by_callee(lambda policy: True):
        most = account.services[name].accepting.max_connections if name in account.services else None
        refused = account.attempts(edges, "too_many") + (account.outcomes(name, "shed") if name in stores else 0.0)
        if not most or not refused:
            continue
        changes: Changes = {f"services.{name}.max_connections": 4 * most}
        if name in stores:
            key = "pgbouncer.max_client_conn" if getattr(stores[name], "pgbouncer", None) else "max_connections"
            changes = account.change_store(name, {key: 4 * most})
        raised = Relaxation(f"a limit of {4 * most:,} connections at {name}", changes)
        yield MeasuredResource((name,), [raised], HELD * account.significance(refused), rejections=refused)


@mechanism("connection pooler", stations=["connections", "workers"], keys="store.pgbouncer")
def poolers(account: Account) -> Iterator[Resource]:
    for name, store in account.stores("pgbouncer"):
        if pooler := store.pgbouncer:
            size, busy = pooler.default_pool_size, account.workers.get(name, 0.0)
            holder, holding = workers_holding(account, name, "connections")
            larger = max(4 * size, 8)
            keys = {"pgbouncer.default_pool_size": larger} | (
                {"max_connections": larger} if larger > store.max_connections else {}
            )
            evidence = max(pressure(busy), account.share([name], "queue", "line", "way", "silent"), POSSIBLE)
            relaxation = Relaxation(f"a PgBouncer pool of {larger:,}", account.change_store(name, keys))
            waiting_s = account.waiting_s([name], "queue")
            yield MeasuredResource(
                (name,), [relaxation], HELD * evidence, "", busy, waiting_s, holder=holder, text=holding
            )


def _connections(account: Account, edges: list[Edge], counter: str) -> float:
    """Return the connections per run that these calls `opened`, or that were `dropped`."""
    return sum(scope.connections.get(counter, 0) for scope in account.call_scopes(edges)) / len(account.runs)


def _reuse(account: Account, name: str, edges: list[Edge]) -> tuple[list[str], Relaxation]:
    """Return the keys that limit the reuse of connections to a service, and the relaxation that lifts them."""
    lifetimes = ("max_connection_age", "max_requests_per_connection")
    tcp = _tcp(max(edges, key=lambda edge: _connections(account, [edge], "opened")))
    limits = {
        "max_idle": (tcp.max_idle is not None, 1000),
        "idle_timeout": ((tcp.idle_timeout_s or math.inf) < min(account.outline.run.duration_s, 60.0), "1h"),
        lifetimes[0]: (tcp.max_connection_age_s, "1h"),
        lifetimes[1]: (tcp.max_requests_per_connection, 1_000_000),
    }
    reuse = {key: value for key, (is_set, value) in limits.items() if is_set}
    closing = [key for key in (*lifetimes, "keep_alive") if key in account.tree.get("services", {}).get(name, {})]
    changes = dict(account.calls.change_parameters(edges if reuse else [], "transport", reuse))
    changes |= {f"services.{name}.{key}": None for key in closing}
    return [*reuse, *closing], Relaxation(f"connections to {name} kept open", changes)


def _setup_cpu_s(account: Account, name: str, edges: list[Edge]) -> dict[str, float]:
    """Return the CPU time of a new connection at each end that spends any."""
    costs = {edge.client: _tcp(edge).connect_cpu_s for edge in edges if edge.section == "services"}
    server_s = account.services[name].accepting.accept_cpu_s if name in account.services else None
    return {service: cost_s for service, cost_s in ({name: server_s} | costs).items() if cost_s}


@mechanism("connection setup", keys="service.max_connection_age service.max_requests_per_connection")
def handshakes(account: Account) -> Iterator[Resource]:
    for name, edges in _tcp_edges(account):
        keys, kept_open = _reuse(account, name, edges)
        if keys and not _setup_cpu_s(account, name, edges) and not account.attempts(edges, "no_port"):
            yield MeasuredResource((name,), [kept_open], LIKELY * max(account.share([name], "way", "line"), POSSIBLE))


@mechanism("connection churn", keys="service.accept_cpu store.accept_cpu")
def churn(account: Account) -> Iterator[Resource]:
    for name, edges in _tcp_edges(account):
        costs, opened = _setup_cpu_s(account, name, edges), _connections(account, edges, "opened")
        keys, kept_open = _reuse(account, name, edges)
        if not (costs and opened and keys):
            continue
        share = min(opened / account.attempts(edges, "started"), 1.0)
        cores = opened * sum(costs.values()) / account.runs[0].end_s
        services = tuple(dict.fromkeys([name, *(edge.client for edge in edges if edge.section == "services")]))
        evidence = max(min(cores / NOTABLE_CORES, 1.0), account.share([name], "way", "line") * share, POSSIBLE)
        yield MeasuredResource(services, [kept_open], SOURCE_OF_LOAD * evidence, contributes=True)


@mechanism("port exhaustion", stations=["ports"])
def local_ports(account: Account) -> Iterator[Resource]:
    for name, all_edges in _tcp_edges(account):
        if edges := [edge for edge in all_edges if account.attempts([edge], "no_port")]:
            failed = account.attempts(edges, "no_port")
            keys, kept_open = _reuse(account, name, edges)
            changes = account.calls.change_parameters(edges, "transport", {"time_wait": "1s", "local_ports": 64512})
            relaxations = [*([kept_open] if keys else []), Relaxation("more ports, reused after 1 s", changes)]
            yield MeasuredResource((name,), relaxations, CONTENDED * account.significance(failed), rejections=failed)


@mechanism("accept queue", keys="service.backlog store.backlog")
def accept_queues(account: Account) -> Iterator[Resource]:
    for name, edges in _tcp_edges(account):
        if (dropped := _connections(account, edges, "dropped")) and name in account.services:
            backlog = account.services[name].accepting.backlog or 0
            larger = max(4 * backlog, 4096)
            changes: Changes = {f"services.{name}.backlog": larger}
            if name in account.form.stores:
                changes = account.change_store(name, {"backlog": larger})
            longer = Relaxation(f"a backlog of {larger:,} at {name}", changes)
            yield MeasuredResource((name,), [longer], CONTENDED * account.significance(dropped))


@mechanism("TCP window")
def windows(account: Account) -> Iterator[Resource]:
    for name, edges in _tcp_edges(account):
        tcp, endpoints = _tcp(edges[0]), account.services[name].endpoints if name in account.services else ()
        size = max((max(one.request_bytes, one.response_bytes) for one in endpoints), default=0.0)
        if size > min(tcp.receive_window_bytes, tcp.initial_window * tcp.segment_bytes):
            wide = {
                "receive_window": format_size(max(2 * size, tcp.receive_window_bytes), 3),
                "initial_window": math.ceil(size / tcp.segment_bytes),
            }
            whole = Relaxation(
                "a window that holds a whole message", account.calls.change_parameters(edges, "transport", wide)
            )
            receiving = account.calls.change_parameters(edges, "transport", {"receive_window": wide["receive_window"]})
            larger = [Relaxation("a larger receive window", receiving)] if size > tcp.receive_window_bytes else []
            yield MeasuredResource((name,), [*larger, whole], STRUCTURAL * account.share([name], "way", "silent"))
    yield from _ideal_windows(account)


def _ideal_windows(account: Account) -> Iterator[Resource]:
    """Yield the receive windows of the default transport."""

    def window_bytes(policy: CallPolicy) -> float:
        return policy.transport.receive_window_bytes if isinstance(policy.transport, Ideal) else math.inf

    for name, edges in account.edges_by_callee(lambda policy: window_bytes(policy) < math.inf):
        endpoints = account.services[name].endpoints if name in account.services else ()
        size = max((max(one.request_bytes, one.response_bytes) for one in endpoints), default=0.0)
        if limited := [edge for edge in edges if size > window_bytes(edge.policy)]:
            wide, changes = {"receive_window": format_size(2 * size, 3)}, dict[str, object]()
            for edge in limited:
                transport = with_parameters(account.calls.written(edge, "transport") or "ideal", wide)
                changes |= account.calls.change([edge], "transport", transport)
            priority = STRUCTURAL * account.share([name], "way", "silent")
            yield MeasuredResource((name,), [Relaxation("a larger receive window", changes)], priority, f"{name} ideal")


@mechanism("keep-alive race", keys="service.keep_alive")
def idle_races(account: Account) -> Iterator[Resource]:
    for name, edges in _tcp_edges(account):
        if (resets := account.attempts(edges, "closed_idle")) and (
            idle_s := account.services[name].accepting.keep_alive_s
        ):
            changes = account.calls.change_parameters(edges, "transport", {"idle_timeout": ascii_duration(idle_s / 2)})
            earlier = Relaxation("clients that close idle connections first", changes)
            yield MeasuredResource((name,), [earlier], CONTENDED * account.significance(resets), rejections=resets)


@mechanism("half-open connection", "protection")
def dead_connections(account: Account) -> Iterator[Resource]:
    for name, edges in _tcp_edges(account):
        if lost := account.attempts(edges, "dead_end", "given_up"):
            changes = account.calls.change_parameters(
                edges, "transport", {"user_timeout": "1s", "connect_timeout": "1s"}
            )
            closing = Relaxation("a TCP user timeout of 1 s", changes)
            yield MeasuredResource((name,), [closing], CONTENDED * account.significance(lost), rejections=lost)


@mechanism("reconnect back-off")
def _reconnect_backoffs(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: getattr(policy.transport, "reconnect_backoff_s", None)):
        if not account.attempts(edges, "refused"):
            continue
        failed = account.attempts(edges, "backing_off")
        tcp = _tcp(max(edges, key=lambda edge: account.attempts([edge], "backing_off")))
        first_s = tcp.reconnect_backoff_s or 0.0
        longest_s = max(first_s, tcp.max_reconnect_backoff_s)
        relaxations = []
        for cap_s in (cap_s for cap_s in _BACKOFF_CAPS_S if cap_s < longest_s):
            keys = ["max_reconnect_backoff", *(["reconnect_backoff"] if first_s > cap_s else [])]
            changes = account.calls.change_parameters(edges, "transport", dict.fromkeys(keys, ascii_duration(cap_s)))
            relaxations.append(Relaxation(f"a reconnect back-off of at most {cap_s:g} s", changes))
        priority = CONTENDED * max(account.significance(failed), POSSIBLE)
        yield MeasuredResource((name,), relaxations, priority, rejections=failed)


@mechanism("DNS lookups")
def _lookups(account: Account) -> Iterator[Resource]:
    resolving = [one for one in declared_registries(account.form) if one.written and one.settings.looks_up_names]
    uncached = {name: one for one in resolving if getattr(one.settings, "cache", "") != "node" for name in one.services}
    for name, edges in _tcp_edges(account):
        if name not in uncached:
            continue
        if _connections(account, edges, "opened"):
            failed = account.attempts(edges, "slow_lookup", "no_address")
            changes = change_registry(account, uncached[name], {"cache": "node"})
            priority = SOURCE_OF_LOAD * max(
                account.significance(failed), account.share([name], "way", "line"), POSSIBLE
            )
            yield MeasuredResource(
                (name,), [Relaxation("a DNS cache on each node", changes)], priority, rejections=failed
            )
