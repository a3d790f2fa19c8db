"""Build the call graph from observed or inferred links, for a system without traces."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from graphlib import TopologicalSorter

from sim.core.words import listed, truncate_names
from sim.importers.fitting.from_metrics.entry_points import EntryPoint, find_entry_points, reachable_parts
from sim.importers.fitting.from_metrics.queues import JobQueue, QueuePlan
from sim.importers.known import Basis, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.calls.store_addresses import address_product, can_hold_jobs
from sim.importers.products import name_suggests

MAX_VISITS = 100
"""Maximum number of service visits per user request in a call graph that was inferred, not observed. Beyond this
number, each service is assumed to call one of its callees instead of all."""
MAX_PROCESS_TYPES = 10
"""Maximum number of services with the same program that count as one application."""
PASSIVE = ("database", "broker")


def _vertex(queue: JobQueue) -> str:
    """Return a queue's name in the graph. It stands between publishers and consumers, so that edges stay few."""
    return f"queue {queue.name}"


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
        self.callbacks: list[ServiceLink] = []
        """The calls that would close a cycle. They go to an endpoint that only uses its service's stores."""
        plan = QueuePlan(known, self.parts, self._usable_links())
        if routes := self._default_routes(plan):
            plan.links += routes
            known.notes.append(f"No routes of {routes[0].caller} were found, so its calls may be wrong or missing.")
        self.queues, self.queue_of, self.consumers = plan.queues, plan.queue_of, plan.consumers
        self.workers = self.queue_of.keys() - plan.serving
        """The consumers that serve no requests."""
        named = [EntryPoint(name, self.parts[name].entry_evidence) for name in entries]
        self.entry_points = named or find_entry_points(known, self.parts, plan.links, self.queue_of, self.workers)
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
        requests or CPU usage, or of where a proxy sent its measured requests."""
        links = [link for link in self.known.links if link.caller in self.parts and link.callee in self.parts]
        measured = {name for name, part in self.parts.items() if part.routes or name in self.known.busy_cores}
        proxies = {name for name in measured if self.parts[name].role == "proxy"}
        proxies -= {link.caller for link in links if not link.is_doubtful}
        measured |= {
            link.callee for link in links if link.caller in proxies and self.parts[link.callee].role == "service"
        }
        explained = {link.callee for link in links if not link.is_doubtful}
        links = [
            link
            for link in links
            if not link.is_doubtful
            or (link.is_for_browsers and link.callee not in explained and not self.parts[link.callee].is_entry)
            or (link.callee in measured and link.callee not in explained and not self.parts[link.caller].consumer)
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
        links += self._links_to_only_broker(links)
        return links + self._links_of_only_application(links)

    def _links_to_only_broker(self, links: list[ServiceLink]) -> list[ServiceLink]:
        """Link the services that name topics but no store for them to the broker, if the system has only one."""
        brokers = [name for name, part in self.parts.items() if part.role == "broker"]
        linked = {
            link.caller
            for link in links
            if link.callee in brokers or link.load or can_hold_jobs(self.parts[link.callee])
        }
        return [
            ServiceLink(name, brokers[0], "it names a topic or a queue")
            for name, part in self.parts.items()
            if len(brokers) == 1 and name not in linked and (name, brokers[0]) not in self.known.denied_calls
            if part.messaging.topics or part.messaging.inputs or part.messaging.outputs
            if not part.messaging.has_no_client
        ]

    def _links_of_only_application(self, links: list[ServiceLink]) -> list[ServiceLink]:
        """Link the stores that nobody is known to call to the application, if the system has only one.

        Its workers belong to it. A user interface that runs another program does not.
        """
        services = [part for part in self.parts.values() if part.role == "service"]
        servers = [part for part in services if not part.consumer] or services
        backends = [part for part in servers if not name_suggests(part.name, "user_interfaces")] or servers
        programs = {part.program or part.name for part in backends}
        services = [part for part in services if part.consumer or (part.program or part.name) in programs]
        is_one = len(programs) == 1 and len(services) <= MAX_PROCESS_TYPES
        if not is_one or any(link.load for link in links):
            return []
        used = {address_product(self.parts[link.callee]) or link.callee for link in links}
        stores = [part for part in self.parts.values() if part.role in PASSIVE and not (part.routes or part.background)]
        return [
            ServiceLink(service.name, store.name, "no other application can use it")
            for store in stores
            if (address_product(store) or store.name) not in used
            for service in services
            if (service.name, store.name) not in self.known.denied_calls
        ]

    def _default_routes(self, plan: QueuePlan) -> list[ServiceLink]:
        """Link the only gateway, if its routes are not known, to the servers that nothing else reaches."""
        gateways = [part.name for part in self.parts.values() if part.is_gateway]
        gateways = gateways or [
            name for name, part in self.parts.items() if name_suggests(part.product, "api_gateways")
        ]
        gateways = [name for name in gateways if self.parts[name].is_entry] or gateways
        if len(gateways) != 1 or any(
            link.caller == gateways[0] and self.parts[link.callee].role not in PASSIVE
            for link in plan.links
            if not name_suggests(link.callee, "identity_providers")
        ):
            return []
        reached = {link.callee for link in plan.links if not link.is_in_code} | (plan.queue_of.keys() - plan.serving)
        if gateways[0] in plan.queue_of:  # It exchanges messages with the other consumers.
            reached |= plan.queue_of.keys()
        reached |= {
            gateways[0],
            *(link.caller for link in plan.links if link.callee == gateways[0] and not link.is_in_code),
        }
        return [
            ServiceLink(gateways[0], name, "no other service calls it, and the gateway's routes are not known")
            for name, part in self.parts.items()
            if part.role == "service" and name not in reached
            if not part.is_entry or (part.has_only_port and self.parts[gateways[0]].is_entry and not part.routes)
            if not name_suggests(name, "user_interfaces") and (gateways[0], name) not in self.known.denied_calls
        ]

    def _can_call_back(self, link: ServiceLink) -> bool:
        caller, callee = self.parts[link.caller], self.parts[link.callee]
        return (
            all(part.role == "service" and not part.routes for part in (caller, callee))
            and not caller.is_gateway
            and not (callee.is_gateway and link.why.endswith("its code"))  # often the public URL, for links
            and not link.load
        )

    def _without_job_loops(self, links: list[ServiceLink]) -> list[ServiceLink]:
        """Drop the guessed calls from a background worker to the entry points that publish its jobs. Such a guess
        arises only because the worker shares their environment variables."""
        entries = set(self.entries)
        return [
            link
            for link in links
            if link.basis > Basis.GUESSED
            or link.is_in_code
            or not (
                link.caller in self.workers
                and link.callee in entries
                and link.callee in self.queue_of[link.caller].publishers
            )
        ]

    def _traverse_from_entry_points(self, links: list[ServiceLink]) -> list[str]:
        """Fill `calls`, dropping the calls and messages that close a cycle. Return the services and stores in
        topological order."""
        cycles = self._add_acyclic_calls(links)
        below = {name: {link.callee for link in self.calls[name]} for name in self.parts}
        cycles += self._add_acyclic_messages(below)
        if cycles:
            self.known.notes.append(f"Calls that form a cycle were left out: {listed(truncate_names(cycles, 4))}.")
        used = {(name, queue.broker) for queue in self.queues for name in queue.publishers}
        brokers = {queue.broker for queue in self.queues}
        for name, calls in self.calls.items():
            calls[:] = [link for link in calls if link.callee not in brokers or (name, link.callee) in used]
        depth, entries = dict.fromkeys(below, 0), set(self.entries)
        for name in reversed(list(TopologicalSorter(below).static_order())):
            depth |= {callee: max(depth[callee], depth[name] + 1) for callee in below[name]}
        return sorted(self.parts, key=lambda name: (depth[name], name not in entries))

    def _add_acyclic_calls(self, links: list[ServiceLink]) -> list[str]:
        """Fill `calls` depth first from the entry points, also through the queues of workers. Return those left out."""
        out, fed = defaultdict[str, list[ServiceLink]](list), defaultdict[str, list[str]](list)
        brokers = {queue.broker for queue in self.queues}
        for link in links:
            out[link.caller] += [] if link.caller in brokers else [link]
        for queue in self.queues:
            fed[_vertex(queue)] = [worker for worker in queue.consumers if worker in self.workers]
            for name in queue.publishers:
                fed[name].append(_vertex(queue))

        def successors(name: str) -> Iterator[ServiceLink | str]:
            return iter([*out[name], *fed[name]])

        done, cycles = set[str](), list[str]()
        for root in (*self.entries, *self.queue_of, *self.parts):
            path = {} if root in done else {root: successors(root)}
            while path:
                if (step := next(path[name := next(reversed(path))], None)) is None:
                    done.add(path.popitem()[0])
                    continue
                callee = step if isinstance(step, str) else step.callee
                if isinstance(step, ServiceLink) and callee in path and self._can_call_back(step):
                    self.callbacks.append(step)
                elif isinstance(step, ServiceLink) and callee in path:
                    cycles.append(f"{name} → {callee}")
                elif isinstance(step, ServiceLink):
                    self.calls[name].append(step)
                if callee not in done and callee not in path:
                    path[callee] = successors(callee)
        return cycles

    def _add_acyclic_messages(self, below: dict[str, set[str]]) -> list[str]:
        """Add an edge from each publisher to its consumers, unless their work leads back to it. Return those left out.

        The queues that users' requests feed come first, so that the replies of a saga close its cycle.
        """

        def downstream(roots: Sequence[str]) -> set[str]:
            found, new = set[str](), set(roots)
            while new:
                found |= new
                new = set[str]().union(*(below[name] for name in new)) - found
            return found

        cycles, pending, reached = (
            list[str](),
            sorted(self.queues, key=lambda queue: queue.name not in self.workers),
            downstream(self.entries),
        )
        while pending:
            pending.remove(
                queue := next((one for one in pending if not reached.isdisjoint(one.publishers)), pending[0])
            )
            for link in [link for name in queue.consumers for link in self.calls[name]]:
                if link.callee in queue.publishers and self._can_call_back(link) and self._has_other_load(link):
                    self.calls[link.caller].remove(link)
                    below[link.caller].discard(link.callee)
                    self.callbacks.append(link)
            after = downstream(queue.consumers)
            if not after.isdisjoint(queue.publishers) and self.workers.isdisjoint(queue.consumers):
                queue.closes_cycle = True
                continue
            cycles += [f"{name} → {queue.broker}.{queue.name}" for name in queue.publishers if name in after]
            queue.publishers = [name for name in queue.publishers if name not in after]
            below[_vertex(queue)] = set(queue.consumers)
            for name in queue.publishers:
                below[name].add(_vertex(queue))
            reached |= after
        for queue in self.queues:  # For display, a broker precedes its consumers where it can.
            if queue.broker not in downstream(queue.consumers):
                below[queue.broker].update(queue.consumers)
        return cycles

    def _has_other_load(self, link: ServiceLink) -> bool:
        return link.callee in self.entries or any(
            other.callee == link.callee and other is not link for calls in self.calls.values() for other in calls
        )

    def _idle_parts(self) -> list[str]:
        edges = [(link.caller, link.callee) for calls in self.calls.values() for link in calls]
        entries = set(self.entries)
        for number, queue in enumerate(self.queues):  # Each queue is a vertex of its own, apart from its broker.
            edges += [(name, f"queue {number}") for name in queue.publishers]
            edges += [(queue.broker, f"queue {number}")] if queue.broker in entries else []
            edges += [(f"queue {number}", name) for name in queue.consumers]
        reached = reachable_parts(self.entries, edges)
        return [name for name in self.order if name not in reached]

    def request_endpoint(self, name: str) -> str:
        """Return the endpoint for a service's requests. Messages always go to `main`."""
        return "request" if name in self.queue_of and self.queue_of[name].closes_cycle else "main"

    def forwards_to_one_callee(self, name: str) -> bool:
        """Return whether the named service forwards each request to only one of its callees, as a proxy does."""
        is_router = self.parts[name].is_gateway and all(link.basis < Basis.OBSERVED for link in self.calls[name])
        is_guessed = self.is_wide and all(link.basis < Basis.OBSERVED for link in self.calls[name])
        return self.parts[name].role in ("proxy", "split") or is_router or is_guessed

    def alternative_callees(self, name: str) -> set[str]:
        """Return the callees of which each request reaches only one. A gateway also calls its databases."""
        callees = {link.callee for link in self.calls[name]} if self.forwards_to_one_callee(name) else set()
        backends = {callee for callee in callees if self.parts[callee].role != "database"}
        return backends if backends and self.parts[name].is_gateway else callees

    def visits_per_request(self) -> dict[str, float]:
        """Return how many requests each service receives if one request arrives at each entry point, assuming one call
        per link."""
        found = defaultdict(float, dict.fromkeys((*self.entries, *self.queue_of), 1.0))
        for name in self.order:
            visits, alternatives = found[name], self.alternative_callees(name)
            for link in self.calls[name]:
                found[link.callee] += visits / (len(alternatives) if link.callee in alternatives else 1)
        return found
