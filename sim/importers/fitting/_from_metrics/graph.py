"""Build the call graph from observed or inferred links, for a system without traces."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from sim.core.words import listed, truncate_names
from sim.importers.fitting._from_metrics.entry_points import EntryPoint, find_entry_points, reachable_parts
from sim.importers.fitting._from_metrics.queues import JobQueue, QueuePlan
from sim.importers.known import Basis, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.store_addresses import address_product

MAX_VISITS = 100
"""Maximum number of service visits per user request in a call graph that was inferred, not observed. Beyond this
number, each service is assumed to call one of its callees instead of all."""
MAX_PROCESS_TYPES = 10
"""Maximum number of services with the same program that count as one application."""
PASSIVE = ("database", "broker")


class CallGraph:
    """An acyclic graph of calls and queues. `order` lists the services and stores (parts) topologically, callers first.

    Args:
        entries: the entry points that the user named. They replace all others.
    """

    def __init__(self, known: SystemFacts, entries: Sequence[str] = ()) -> None:
        self.known = known
        self.parts = {name: part for name, part in known.parts.items() if part.role not in ("tool", "load")}
        self.background = self._remove_background_parts()
        """The schedulers and maintenance jobs that were left out of the call graph."""
        self.calls: dict[str, list[ServiceLink]] = defaultdict(list)
        plan = QueuePlan(known, self.parts, self._usable_links())
        self.queues, self.queue_of, self.consumers = plan.queues, plan.queue_of, plan.consumers
        named = [EntryPoint(name, self.parts[name].entry_evidence) for name in entries]
        self.entry_points = named or find_entry_points(known, self.parts, plan.links, self.queue_of)
        self.entries = [entry.name for entry in self.entry_points]
        self.order = self._traverse_from_entry_points(self._without_job_loops(plan.links))
        self.published = defaultdict[tuple[str, str], list[JobQueue]](list)
        """The job queues to which a caller publishes through a broker, keyed by (caller, broker)."""
        for queue in self.queues:
            for name in queue.publishers:
                self.published[name, queue.broker].append(queue)
        self.idle = self._idle_parts()
        """The services and stores that no request and no job reaches."""
        self.is_wide = False
        self.is_wide = sum(self.visits_per_request().values()) > MAX_VISITS * len(self.entries)

    def _remove_background_parts(self) -> list[SystemPart]:
        """Remove the schedulers and maintenance jobs that neither users nor services call, unless nothing else runs."""
        called = {link.callee for link in self.known.links if not link.is_doubtful and link.caller in self.parts}
        found = [
            part
            for part in self.parts.values()
            if part.background and part.role == "service"
            if not (part.routes or part.name in called or (part.is_entry and not part.is_loopback_only))
        ]
        if len(found) == sum(part.role not in PASSIVE for part in self.parts.values()):
            return []
        for part in found:
            del self.parts[part.name]
        return found

    def _usable_links(self) -> list[ServiceLink]:
        """Return the caller-to-callee links that go into the call graph. Inferred links are dropped for a service that
        has observed ones. A doubtful link counts only if it is the sole explanation of its callee's measured
        requests."""
        links = [link for link in self.known.links if link.caller in self.parts and link.callee in self.parts]
        explained = {link.callee for link in links if not link.is_doubtful}
        links = [
            link
            for link in links
            if not link.is_doubtful
            or (
                self.parts[link.callee].routes and link.callee not in explained and not self.parts[link.caller].consumer
            )
        ]
        observed_callers = {link.caller for link in links if link.basis == Basis.OBSERVED}
        links = [
            link
            for link in links
            if link.basis == Basis.OBSERVED
            or (link.caller not in observed_callers and self.parts[link.caller].role not in PASSIVE)
        ]
        splits = [part for part in self.parts.values() if part.role == "split" and part.name not in observed_callers]
        links += [
            ServiceLink(split.name, name, split.origin, Basis.CONFIGURED)
            for split in splits
            for name in split.weights
            if name in self.parts
        ]
        return links + self._links_of_only_application(links)

    def _links_of_only_application(self, links: list[ServiceLink]) -> list[ServiceLink]:
        """Link the stores that nobody is known to call to the application, if the system has only one."""
        services = [part for part in self.parts.values() if part.role == "service"]
        is_one = len({part.program or part.name for part in services}) == 1 and len(services) <= MAX_PROCESS_TYPES
        if not is_one or any(link.load for link in links):
            return []
        used = {address_product(self.parts[link.callee]) or link.callee for link in links}
        stores = [part for part in self.parts.values() if part.role in PASSIVE and not part.routes]
        return [
            ServiceLink(service.name, store.name, "no other application can use it")
            for store in stores
            if (address_product(store) or store.name) not in used
            for service in services
            if (service.name, store.name) not in self.known.denied_calls
        ]

    def _without_job_loops(self, links: list[ServiceLink]) -> list[ServiceLink]:
        """Drop the guessed calls from a background worker to the entry points that publish its jobs. Such a guess
        arises only because the worker shares their environment variables."""
        entries = set(self.entries)
        return [
            link
            for link in links
            if link.basis > Basis.GUESSED
            or not (
                link.caller in self.queue_of
                and link.callee in entries
                and link.callee in self.queue_of[link.caller].publishers
            )
        ]

    def _traverse_from_entry_points(self, links: list[ServiceLink]) -> list[str]:
        """Fill `calls` depth first from the entry points, dropping the edges that close a cycle, also through a queue.
        Return the services and stores in topological order."""
        out: dict[str, list[ServiceLink]] = defaultdict(list)
        for link in (*links, *(ServiceLink(queue.broker, name, "") for name, queue in self.queue_of.items())):
            out[link.caller].append(link)
        done, back, below = dict[str, None](), list[str](), defaultdict[str, list[str]](list)
        brokers = {queue.broker for queue in self.queues}
        for root in (*self.entries, *(queue.broker for queue in self.queues), *self.parts):
            path = {} if root in done else {root: iter(out[root])}
            while path:
                if (call := next(path[name := next(reversed(path))], None)) is None:
                    done[path.popitem()[0]] = None
                elif call.callee in path:
                    back.append(f"{name} → {call.callee}")
                else:
                    below[name].append(call.callee)
                    self.calls[name] += [] if name in brokers else [call]
                    path |= {} if call.callee in done else {call.callee: iter(out[call.callee])}
        if back:
            self.known.notes.append(f"Calls that form a cycle were left out: {listed(truncate_names(back, 4))}.")
        kept = {(link.caller, link.callee) for calls in self.calls.values() for link in calls}
        for queue in self.queues:
            queue.publishers = [name for name in queue.publishers if (name, queue.broker) in kept]
        depth, entries = dict.fromkeys(done, 0), set(self.entries)
        for name in reversed(done):
            depth |= {callee: max(depth[callee], depth[name] + 1) for callee in below[name]}
        return sorted(self.parts, key=lambda name: (depth[name], name not in entries))

    def _idle_parts(self) -> list[str]:
        edges = [(link.caller, link.callee) for calls in self.calls.values() for link in calls]
        entries = set(self.entries)
        for number, queue in enumerate(self.queues):  # Each queue is a vertex of its own, apart from its broker.
            edges += [(name, f"queue {number}") for name in queue.publishers]
            edges += [(queue.broker, f"queue {number}")] if queue.broker in entries else []
            edges += [(f"queue {number}", name) for name in queue.consumers]
        reached = reachable_parts(self.entries, edges)
        return [name for name in self.order if name not in reached]

    def forwards_to_one_callee(self, name: str) -> bool:
        """Return whether the named service forwards each request to only one of its callees, as a proxy does."""
        is_guessed = self.is_wide and all(link.basis < Basis.OBSERVED for link in self.calls[name])
        return self.parts[name].role in ("proxy", "split") or is_guessed

    def visits_per_request(self) -> dict[str, float]:
        """Return how many requests each service receives if one request arrives at each entry point, assuming one call
        per link."""
        found = defaultdict(float, dict.fromkeys((*self.entries, *self.queue_of), 1.0))
        for name in self.order:
            each = found[name] / (max(len(self.calls[name]), 1) if self.forwards_to_one_callee(name) else 1)
            for link in self.calls[name]:
                found[link.callee] += each
        return found
