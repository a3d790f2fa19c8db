"""Decide where users enter a system of which no traces exist."""

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from sim.importers.fitting.from_metrics.queues import JobQueue
from sim.importers.known import Basis, ServiceLink, SystemFacts, SystemPart
from sim.importers.products import name_suggests

_FRONT_NAMES = ("user_interfaces", "applications")


@dataclass(frozen=True)
class EntryPoint:
    """A service that receives requests from users. `evidence` is a location such as `compose.yaml:7 ports`, or the
    reason for a guess."""

    name: str
    evidence: str
    is_guess: bool = False


def find_entry_points(
    known: SystemFacts,
    parts: Mapping[str, SystemPart],
    links: Sequence[ServiceLink],
    consumers: Mapping[str, JobQueue],
    workers: Container[str],
) -> list[EntryPoint]:
    """Return the published services, the targets of load generators, and the origins of measured requests. Only if
    there are none is an entry point guessed.

    A published service that others also call has users of its own, unless its port is on the loopback interface, it is
    behind a gateway, or measurements tell where its requests come from. `workers` are the consumers that serve no
    requests.
    """
    active = {
        name: part
        for name, part in parts.items()
        if part.role not in ("database", "broker") and name not in workers and not part.is_pooler
    }
    called, is_measured = {link.callee for link in links}, any(part.routes for part in parts.values())
    found = {
        name: EntryPoint(name, part.entry_evidence or part.origin)
        for name, part in active.items()
        if part.is_entry and not (name in called and (is_measured or part.is_loopback_only))
    }
    for name in _behind_gateways(parts, links, found, consumers):
        del found[name]
    for name in found if len(found) > 1 else ():
        found[name] = replace(found[name], is_guess=_may_be_debug_port(parts[name]))
    for link in known.links:
        if known.parts[link.caller].role == "load" and link.callee in active and link.callee not in called:
            found.setdefault(link.callee, EntryPoint(link.callee, f"the target of {link.caller}"))
    found |= {entry.name: entry for entry in _measured_origins(active, links, found, consumers)}
    if not found:
        found = {
            name: EntryPoint(name, "the files publish no port", True) for name in _likely_entries(known, active, called)
        }
    for name in (
        []
        if is_measured
        else [
            link.caller
            for link in links
            if link.callee in active and (link.callee not in found or active[link.callee].has_only_port)
        ]
    ):
        if name in active and active[name].is_gateway and name not in called:
            found.setdefault(name, EntryPoint(name, "it is a gateway that no service calls", True))
    if found:
        fed = [name for name, part in parts.items() if part.has_outside_jobs and name not in called]
        return [*found.values(), *(EntryPoint(name, "its jobs come from outside these files", True) for name in fed)]
    brokers = dict.fromkeys(queue.broker for queue in consumers.values())
    jobs = [EntryPoint(name, "its jobs come from outside these files", True) for name in brokers]
    return jobs or [EntryPoint(name, "the files have only stores", True) for name in parts]


def _may_be_debug_port(part: SystemPart) -> bool:
    """Return whether only a published port suggests that a service has users. Among several, that proves little."""
    is_front = part.role == "proxy" or part.is_gateway or name_suggests(part.name, "user_interfaces")
    return part.has_only_port and not is_front and not part.routes


def _behind_gateways(
    parts: Mapping[str, SystemPart], links: Sequence[ServiceLink], entries: Iterable[str], consumers: Container[str]
) -> list[str]:
    """Return the entry points that have only a published port, and get their work through a gateway or its queues."""
    edges, behind = [(link.caller, link.callee) for link in links], set[str]()
    for name in sorted(entries, key=lambda name: name_suggests(name, "user_interfaces")):
        if name not in behind and (parts[name].role == "proxy" or parts[name].is_gateway):
            behind |= reachable_parts([name], edges) - {name}
    has_routes = any(parts[name].role == "service" for name in behind)
    return [
        name
        for name in entries
        if parts[name].has_only_port
        and (name in behind or (has_routes and name in consumers and not parts[name].is_gateway))
    ]


def reachable_parts(roots: Iterable[str], edges: Iterable[tuple[str, str]]) -> set[str]:
    """Return the roots and all parts to which the edges lead from them."""
    out = defaultdict[str, list[str]](list)
    for start, end in edges:
        out[start].append(end)
    found = set(pending := list(roots))
    while pending:
        new = set(out.pop(pending.pop(), ())) - found
        found |= new
        pending += new
    return found


def _measured_origins(
    active: Mapping[str, SystemPart], links: Sequence[ServiceLink], entries: Iterable[str], consumers: Container[str]
) -> list[EntryPoint]:
    """Return the services at which measured requests must start, because no known entry point leads to them."""
    edges = [(link.caller, link.callee) for link in links]
    measured = {name for name, part in active.items() if part.routes}
    measured |= {link.caller for link in links if link.basis == Basis.OBSERVED and link.caller in active}
    reached = reachable_parts([*entries, *(caller for caller, _ in edges if caller in consumers)], edges)
    above = reachable_parts(measured - reached, [(callee, caller) for caller, callee in edges])
    called = {callee for _, callee in edges}
    roots = [name for name in active if name in above and name not in called]
    reached |= reachable_parts(roots, edges)
    for name in active:  # What remains is called only from within a cycle.
        if name in measured and name not in reached:
            roots.append(name)
            reached |= reachable_parts([name], edges)
    return [EntryPoint(name, "it has no known caller", name not in measured) for name in roots]


def _likely_entries(known: SystemFacts, active: Mapping[str, SystemPart], called: set[str]) -> list[str]:
    """Return the likeliest entry points among the services that nobody calls or waits for: gateways and user
    interfaces, else applications, else servers, else all of them."""
    awaited = {link.callee for link in known.links if link.caller in active}
    uncalled = [name for name in active if name not in called]
    names = [name for name in uncalled if name not in awaited] or uncalled or list(active)[:1]
    callers = {link.caller for link in known.links}
    gateways = {
        name for name in names if name in callers and (active[name].role == "proxy" or name_suggests(name, "gateways"))
    }
    tiers = (
        [name for name in names if name in gateways or (gateways and name_suggests(name, "user_interfaces"))],
        [
            name
            for name in names
            if active[name].role == "proxy" or any(name_suggests(name, key) for key in _FRONT_NAMES)
        ],
        [name for name in names if active[name].listens],
    )
    chosen = next(filter(None, tiers), names)
    callers = {link.caller for link in known.links if not link.is_doubtful}
    if all(name not in callers and name_suggests(name, "user_interfaces") for name in chosen):
        # A user interface that calls nothing leaves the work to back ends, which the browser calls.
        needed = {link.callee for link in known.links if link.caller in chosen}
        servers = (name for name in uncalled if active[name].listens or name in needed)
        return [*chosen, *(name for name in servers if name in callers and not active[name].is_internal)]
    return chosen
