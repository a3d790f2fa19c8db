"""Add the connection limits of SQL databases, and the cost of reconnecting to them, to a described system.

A pool that keeps few idle connections rarely reconnects at a low load, so a recording does not show that cost.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from sim.accounting.settings import scaled_time
from sim.importers.fitting.assumptions import Assumption
from sim.importers.fitting.cpu.cpu_metrics import entry_for_part
from sim.importers.fitting.from_metrics.entry_points import reachable_parts
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.yaml_text import CommentedValue, without_own_comment
from sim.importers.known import Basis, Fact, SystemFacts, SystemPart, UncertainRange
from sim.importers.manifests.roles.limits import DATABASE_SQL
from sim.importers.manifests.roles.store_settings import LOCKING_STORE_IMAGES
from sim.model.policies.clients import closes_spare_connections
from sim.scenario.analysis.churn import concurrency_distribution, reconnect_share


class SqlServer(NamedTuple):
    """A kind of database: its images, its default limit, and the assumed CPU seconds of a new connection."""

    images: str
    max_connections: int
    accept_cpu_s: float
    connect_cpu_s: float


# A connection to PostgreSQL measured 12 to 19 ms (tests/validation/real/data/gitea). MySQL's costs are assumed.
PROCESS_PER_CONNECTION = SqlServer(LOCKING_STORE_IMAGES, 100, 0.012, 0.002)
THREAD_PER_CONNECTION = SqlServer(r".*(mysql|mariadb|percona).*", 151, 0.0005, 0.0002)
ACCEPT_CPU_RANGE = 1.3, 0.3
"""The pessimistic and the optimistic factor on `accept_cpu_s`."""
MIN_QUERY_CPU_S, MAX_QUERIES = 0.001, 30
"""Without traces, one call stands for all queries of a request, and each of them can reconnect. Their number is not
known: the scenario has one, and these assumed bounds limit the pessimistic corner."""
MAX_RECORDED_SHARE = 0.5
"""The largest share of a measured CPU time that is attributed to reconnecting."""
NEGLIGIBLE_SHARE, ITERATIONS = 0.005, 8
DEFAULT_IDLE, AMPLE_IDLE = 2, 100


@dataclass
class _Pool:
    """The connections of one service to a database."""

    client: SystemPart
    database: str

    @property
    def transport(self) -> Fact | None:
        return self.client.calls[self.database].get("transport")

    @property
    def settings(self) -> dict[str, Any]:
        """The keys of database/sql; empty for any other pool."""
        value = self.transport.value if self.transport else None
        return dict(value.get(DATABASE_SQL, {})) if isinstance(value, dict) else {}

    @property
    def reconnects(self) -> bool:
        return closes_spare_connections(1, self.settings.get("max_idle"), self.settings.get("max_connections"))

    def reconnect_share(self, concurrency: float) -> float:
        """Return the share of calls that connect, if all instances together have this many in flight on average."""
        idle, most = self.settings.get("max_idle", DEFAULT_IDLE), self.settings.get("max_connections")
        return reconnect_share(concurrency_distribution(concurrency / self.client.instance_count), idle, most)

    def question(self, assumed: str) -> Assumption:
        return Assumption(
            0.0,
            f"How many connections to {self.database} does {self.client.name} open, and how many does it keep idle?",
            f"{assumed} Give its configuration file or variables.",
            f"transport: {{{DATABASE_SQL}: {{max_connections: 10, max_idle: 10}}}}",
            ("services", self.client.name, "calls", self.database),
        )

    def add_unknown(self, key: str, pessimistic: Any, optimistic: Any) -> None:
        about = f"how many idle connections {self.client.name} keeps to {self.database}"
        unknown = UncertainRange(pessimistic, optimistic, about, "the settings of its database pool")
        self.client.unknowns[f"calls.{self.database}.{key}"] = unknown


def add_database_connections(
    system: SystemFacts, known: SystemFacts, max_queries: int = MAX_QUERIES
) -> Iterator[Assumption]:
    """Complete the databases of a system whose configured settings are merged, and yield the open questions."""
    for name, configured in known.parts.items():
        if configured.role != "database" or not (server := _sql_server(configured)):
            continue
        pools = [_Pool(part, name) for part in system.parts.values() if name in part.calls]
        churning = [pool for pool in pools if pool.reconnects]
        for pool in churning:
            if pool.transport and pool.transport.basis == Basis.ASSUMED:
                pool.add_unknown(f"transport.{DATABASE_SQL}.max_idle", None, AMPLE_IDLE)
                yield pool.question(
                    f"Its default of {DEFAULT_IDLE} idle ones was assumed, so it reconnects under load."
                )
        if len(pools) == 1 and _is_measured_go_client(pools[0], known):
            _assume_cancellation(system, pools[0].client.name)
        if name not in system.parts:
            if churning and ("stores", name) in system.sections:
                _add_store_cost(system, name, server)
            continue
        database = system.parts[name]
        _add_connection_limit(database, configured, server, pools)
        if churning:
            yield from _add_churn(system, known, server, pools, max_queries)
        elif not database.observed and _busy_cores(known, name):
            yield from _add_possible_churn(database, known, server, [one for one in pools if _may_churn(one, known)])


def _is_measured_go_client(pool: _Pool, known: SystemFacts) -> bool:
    """Return whether a Go program owns the pool, and both the pool's settings and its CPU usage are known."""
    is_go = pool.settings or known.parts.get(pool.client.name, pool.client).server.language == "go"
    return bool(is_go and pool.transport and _busy_cores(known, pool.client.name))


def _add_churn(
    system: SystemFacts, known: SystemFacts, server: SqlServer, pools: list[_Pool], max_queries: int
) -> Iterator[Assumption]:
    """Add the cost of reconnecting, given all pools of one database, and ask for the number of queries."""
    churning, database = [pool for pool in pools if pool.reconnects], system.parts[pools[0].database]
    most = min(_most_queries(database, _busy_cores(known, database.name)), max_queries)
    _add_costs(database, known, server, churning, most)
    if most > 1 and "accept_cpu" in database.unknowns:
        yield Assumption(
            0.0,
            f"How many queries does a request of {churning[0].client.name} send to {database.name}?",
            f"Each can reconnect, which lowers the capacity. One was assumed, and the range allows for {most}. "
            "Give traces, or multiply accept_cpu by their number.",
            f"accept_cpu: {database.keys['accept_cpu'].value}",
            ("services", database.name),
        )


def _sql_server(part: SystemPart) -> SqlServer | None:
    """Return the kind of a SQL database. One that is only known as `db` may be the costlier kind."""
    name = part.product or part.name.lower()
    unnamed = PROCESS_PER_CONNECTION if re.fullmatch(r"(.*[-_])?(db|database)", name) else None
    return next(
        (server for server in (PROCESS_PER_CONNECTION, THREAD_PER_CONNECTION) if re.fullmatch(server.images, name)),
        unnamed,
    )


def _may_churn(pool: _Pool, known: SystemFacts) -> bool:
    """Return whether a client may use database/sql with its defaults. Other runtimes keep their connections, or open
    one for each request, as PHP does; the measured CPU time then includes that."""
    part = known.parts.get(pool.client.name, pool.client)
    is_described = pool.transport or "concurrency" in part.keys
    return part.role == "service" and part.server.language in ("", "go") and not is_described


def _add_connection_limit(database: SystemPart, configured: SystemPart, server: SqlServer, pools: list[_Pool]) -> None:
    limit = configured.max_connections
    if any(pool.transport for pool in pools):
        if not limit and configured.product and any(pool.reconnects for pool in pools):
            limit = Fact(server.max_connections, f"the default of {configured.product}", Basis.ASSUMED)
        if limit:
            database.keys["max_connections"] = limit
    elif limit and "concurrency" not in database.keys:  # each call has a connection of its own
        seen = database.observed.most_at_once if database.observed else 0
        if seen <= limit.value:
            database.keys["concurrency"] = replace(limit, value={"threads": {"workers": limit.value, "queue": 0}})


def _busy_cores(known: SystemFacts, name: str) -> float:
    busy = entry_for_part(known.busy_cores, known.parts[name]) if name in known.parts else None
    return float(busy.value) if busy else 0.0


def _most_queries(database: SystemPart, cores: float) -> int:
    if database.observed or not database.per_s > 0.0:
        return 1
    return min(max(round(cores / database.per_s / MIN_QUERY_CPU_S), 1), MAX_QUERIES)


def _recorded_connects_per_s(database: SystemPart, cores: float, pools: list[_Pool], cost_s: float) -> list[float]:
    """Return each pool's rate of new connections in the recording, taking the calls as evenly divided among them."""
    per_s = database.per_s / len(pools) if database.per_s > 0.0 else 0.0
    in_queries = cores
    for _ in range(ITERATIONS):  # the CPU time that is not spent on connecting sets the concurrency of queries
        rates = [per_s * pool.reconnect_share(in_queries / len(pools)) for pool in pools]
        in_queries = (in_queries + cores - min(cost_s * sum(rates), MAX_RECORDED_SHARE * cores)) / 2.0
    return rates


def _bounded_cost_s(cost_s: float, connects_per_s: float, cores: float) -> float:
    """Limit an assumed cost to what the measured CPU usage leaves room for."""
    return min(cost_s, MAX_RECORDED_SHARE * cores / connects_per_s) if cores and connects_per_s else cost_s


def _assume_cancellation(system: SystemFacts, client: str) -> None:
    """Let requests end when their users give up. Gitea and SeaweedFS both recovered from a freeze as if they did."""
    about = f"whether {client} stops working on requests whose users gave up"
    callers = reachable_parts([client], [(to, name) for name, part in system.parts.items() for to in part.calls])
    for name, source in system.traffic.items():
        targets = without_own_comment(source.value["to"])
        if callers.isdisjoint(to.partition(".")[0] for to in ([targets] if isinstance(targets, str) else targets)):
            continue
        cancel = CommentedValue("cancel", "assumed for a Go program", basis=Basis.ASSUMED)
        system.traffic[name] = replace(source, value=source.value | {"on_timeout": cancel})
        system.unknowns["traffic", name, "on_timeout"] = UncertainRange("abandon", None, about, "an overload test")
    # A profile decides what its server does when a caller leaves, and does not pass the users' cancellation on.
    for part in (system.parts[name] for name in callers if name != client and "profile" in system.parts[name].keys):
        for callee in callers.intersection(part.calls):
            part.calls[callee].setdefault("on_timeout", Fact("cancel", "assumed for a Go program", Basis.ASSUMED))


def _add_costs(database: SystemPart, known: SystemFacts, server: SqlServer, pools: list[_Pool], queries: int) -> None:
    """Add the cost of connecting. The pessimistic corner pays it for each of `queries` in a call."""
    cores = _busy_cores(known, database.name)
    rates = _recorded_connects_per_s(database, cores, pools, server.accept_cpu_s)
    cost_s = _take_from_handlers(database, server.accept_cpu_s, sum(rates), cores)
    database.keys["accept_cpu"] = Fact(format_duration(cost_s), "assumed for a new connection", Basis.ASSUMED)
    if any(pool.settings["max_idle"] for pool in pools):  # else the sum of both parts is measured
        most_s = _bounded_cost_s(queries * server.accept_cpu_s, sum(rates), cores)
        database.unknowns["accept_cpu"] = _cost_range(database.name, most_s, cost_s)
    for pool, per_s in zip(pools, rates, strict=True):
        assert pool.transport
        cost_s = _take_from_handlers(pool.client, server.connect_cpu_s, per_s, _busy_cores(known, pool.client.name))
        value = {DATABASE_SQL: pool.settings | {"connect_cpu": format_duration(cost_s)}}
        why = f"{pool.transport.why}; connect_cpu is assumed"
        pool.client.calls[database.name]["transport"] = replace(pool.transport, value=value, why=why)


def _take_from_handlers(part: SystemPart, cost_s: float, connects_per_s: float, cores: float) -> float:
    """Return the cost of a connection, and subtract from the handlers what the measured CPU time includes of it."""
    cost_s = _bounded_cost_s(cost_s, connects_per_s, cores)
    if cores and (share := cost_s * connects_per_s / cores) > NEGLIGIBLE_SHARE:
        part.remarks.append(f"an estimated {100 * share:.0f} % of its measured CPU time opens connections")
        for handler in part.handlers.values():
            handler.steps = scale_steps(handler.steps, round(float(1.0 - share), 2))
    return cost_s


def _cost_range(name: str, cost_s: float, single_s: float | None = None) -> UncertainRange:
    """Return the range of a call's cost, from that of many small queries to that of a single large one."""
    most, least = ACCEPT_CPU_RANGE
    high, low = format_duration(most * cost_s), format_duration(least * (single_s or cost_s))
    return UncertainRange(
        high, low, f"the CPU time of a new connection to {name}", "a load test that reaches saturation"
    )


def _add_store_cost(system: SystemFacts, name: str, server: SqlServer) -> None:
    store = system.sections["stores", name]
    ((kind, keys),) = store.value.items()
    value = {kind: {**keys, "accept_cpu": format_duration(server.accept_cpu_s)}}
    system.sections["stores", name] = replace(store, value=value, why=f"{store.why}; accept_cpu is assumed")
    system.unknowns["stores", name, kind, "accept_cpu"] = _cost_range(name, server.accept_cpu_s)


def _add_possible_churn(
    database: SystemPart, known: SystemFacts, server: SqlServer, pools: list[_Pool]
) -> Iterator[Assumption]:
    """Let only the pessimistic corner reconnect, for clients of which nothing is known."""
    if not pools:
        return
    cores = _busy_cores(known, database.name)
    cost_s = _most_queries(database, cores) * server.accept_cpu_s
    per_s = sum(_recorded_connects_per_s(database, cores, pools, cost_s))
    cost_s = _bounded_cost_s(cost_s, per_s, cores)
    # The handlers keep their measured CPU time, so the corner adds only the connections beyond the recorded ones.
    recorded_share = per_s / database.per_s if per_s else 0.0
    cost = format_duration(cost_s * max(1.0 - (DEFAULT_IDLE + 1) * recorded_share, NEGLIGIBLE_SHARE))
    database.unknowns["accept_cpu"] = replace(_cost_range(database.name, cost_s), pessimistic=cost, optimistic=None)
    for pool in pools:
        pool.add_unknown("transport", DATABASE_SQL, None)
        yield pool.question(
            f"It was assumed to keep all; if it does not, also give {database.name} accept_cpu: {cost}."
        )


def scale_steps(steps: Any, factor: float) -> Any:
    """Return steps in scenario syntax, with their CPU times multiplied by a factor."""
    if isinstance(steps, CommentedValue):
        return replace(steps, value=scale_steps(steps.value, factor))
    if isinstance(steps, dict):
        return {
            key: _scaled(without_own_comment(value), factor) if key == "cpu" else scale_steps(value, factor)
            for key, value in steps.items()
        }
    return [scale_steps(step, factor) for step in steps] if isinstance(steps, list) else steps


def _scaled(time: Any, factor: float) -> Any:
    if isinstance(time, dict) and "scaled" in time:
        return scaled_time(time["scaled"]["of"], round(factor * time["scaled"]["times"], 4))
    return scaled_time(time, factor)
