"""Lint rule: clients without a bounded pool exhaust a server's connection limit during a short stall."""

import math
from collections import defaultdict
from collections.abc import Iterator

from sim.model import Service, Tcp, Threads
from sim.model.filters.bulkheads import is_bulkhead
from sim.search.disturbances import Disturbance
from sim.search.linting.rule import LintFix, LintSuspicion, Urgency, rule
from sim.search.linting.trials import disturbance_trial
from sim.search.system import LintedCall, LintedSystem

LONGEST_STALL_S, WAITING = 10.0, 10_000


@rule
def unbounded_clients(system: LintedSystem) -> Iterator[LintSuspicion]:
    for name, service in system.services.items():
        served, rate_per_s = service.accepting.max_connections, system.rates_per_s[name]
        edges = [edge for edge in system.calls_to[name] if _opens_on_demand(system, edge)]
        if served and rate_per_s > 0.0 and _max_connections_opened(system, edges) > served:
            stall_s = math.ceil(6.0 * served / rate_per_s) / 2.0
            if stall_s <= LONGEST_STALL_S:
                yield _build_suspicion(system, service, edges, stall_s)


def _opens_on_demand(system: LintedSystem, edge: LintedCall) -> bool:
    """Return whether a service's calls have no limit of connections, and no `limit` other than a bulkhead."""
    tcp, is_own = edge.policy.transport, not edge.is_source and edge.caller in system.form.services
    has_only_bulkheads = all(map(is_bulkhead, edge.policy.filters.get("limit", ())))
    return is_own and has_only_bulkheads and not (isinstance(tcp, Tcp) and tcp.max_connections)


def _max_connections_opened(system: LintedSystem, edges: list[LintedCall]) -> float:
    """Return how many calls all instances of the callers can have in flight, with their workers and bulkheads."""
    each = defaultdict[str, float](float)
    for edge in edges:
        concurrency = system.services[edge.caller].concurrency
        bounds = [limit.params["concurrent"] for limit in edge.policy.filters.get("limit", ())]
        bounds.append(concurrency.workers if isinstance(concurrency, Threads) else math.inf)
        each[edge.caller] = max(each[edge.caller], min(bounds))
    return sum(system.services[caller].most * count for caller, count in each.items())


def _build_suspicion(system: LintedSystem, server: Service, edges: list[LintedCall], stall_s: float) -> LintSuspicion:
    name, served, wanted = server.name, server.accepting.max_connections or 0, _max_connections_opened(system, edges)
    pool_counts = {edge.caller: system.services[edge.caller].most * edge.policy.pool_count for edge in edges}
    each = max(served // sum(pool_counts.values()), 1)
    pools = system.call_policy_overrides(edges, "limit", f"{{fixed: {{concurrent: {each}, queue: {WAITING}}}}}")
    return LintSuspicion(
        name,
        f"An instance of {name} serves {served:,} connections, and its clients may open "
        + (f"{wanted:,.0f}" if wanted < math.inf else "any number"),
        "When it is slow for a moment, clients open more and more, and the instance refuses them.",
        system.source_location(f"{'stores' if name in system.form.stores else 'services'}.{name}"),
        (disturbance_trial(system, Disturbance("stall", name, stall_s), Urgency.TROUBLE),),
        (LintFix(f"a pool of {each} in each client", pools),),
        0.1 * system.dependent_request_share(name),
    )
