"""Decide which services consume a queue, which store holds it, and which services publish to it."""

from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field, replace

from sim.core.names import unique_name
from sim.importers.known import Basis, Fact, QueueConsumer, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.calls.store_addresses import address_product, can_hold_jobs, is_general_database
from sim.importers.products import name_suggests

_IDLE_CLIENT = QueueConsumer(Fact("", "it has the broker's address and no callers", Basis.GUESSED))


@dataclass(eq=False)
class JobQueue:
    """A queue whose consumers compete for its jobs.

    `store` holds the queue in the real system, and is empty if it is not known. `broker` holds it in the scenario: a
    stand-in, if the store is a cache or a database.
    """

    name: str
    broker: str
    store: str
    consumers: list[str] = field(default_factory=list)
    publishers: list[str] = field(default_factory=list)
    closes_cycle: bool = False
    """Whether its consumers' requests lead to its publishers, so that its jobs get a handler that only uses stores."""


@dataclass
class _StoreClients:
    """The services that use a store, grouped by how likely they are to publish jobs to it."""

    everyone: list[str] = field(default_factory=list)
    by_program: defaultdict[str, list[str]] = field(default_factory=lambda: defaultdict(list))
    with_queue_address: list[str] = field(default_factory=list)
    configured: list[str] = field(default_factory=list)


class QueuePlan:
    """The queues of a system. `links` are the given links without those that only lead a consumer to its queue, and
    with one from each publisher to its broker. Stand-in brokers are added to `parts` and to `known`."""

    def __init__(self, known: SystemFacts, parts: dict[str, SystemPart], links: Sequence[ServiceLink]) -> None:
        self.known, self.parts = known, parts
        self._out, self._into = defaultdict[str, list[ServiceLink]](list), defaultdict[str, list[ServiceLink]](list)
        for link in links:
            self._out[link.caller].append(link)
            self._into[link.callee].append(link)
        self._job_stores = [part for part in parts.values() if part.role == "broker" or can_hold_jobs(part)]
        self.consumers = {name: consumer for name, part in parts.items() if (consumer := self._consumer(part))}
        self.serving = set[str]()
        """The consumers that also serve requests."""
        self._add_subscribers()
        self._add_idle_broker_clients()
        self._programs = defaultdict[str, list[str]](list)
        for name, part in parts.items():
            if part.role == "service" and name not in self.consumers:
                self._programs[part.program or name].append(name)
        self.queue_of = self._assign_queues()
        self.queues = list(dict.fromkeys(self.queue_of.values()))
        self.links = [link for link in links if self._is_call(link)]
        self._add_shared_databases()
        self._add_publishers()

    def _consumer(self, part: SystemPart) -> QueueConsumer | None:
        """Return a part's consumer settings, unless they rest on its name and other evidence shows a server."""
        consumer, callers = part.consumer, self._into[part.name]
        if not consumer or part.role != "service" or any(link.basis == Basis.OBSERVED for link in callers):
            return None
        if consumer.program.basis >= Basis.CONFIGURED:
            return consumer
        callees = [self.parts[link.callee] for link in self._out[part.name]]
        stores = [callee for callee in callees if callee.role in ("database", "broker")]
        has_queue = any(store.role == "broker" or can_hold_jobs(store) for store in stores)
        is_server = part.is_entry and not (part.has_only_port and part.messaging.has_routes is False and stores)
        if part.routes or (is_server and not has_queue) or (callees and not stores):
            return None
        if consumer.program.basis == Basis.ASSUMED:
            return None if callers or part.listens or not (stores or self._job_stores) else consumer
        is_called = any(self.parts[link.caller].listens or self._into[link.caller] for link in callers)
        return None if is_called or (callers and not has_queue) else consumer

    def _add_subscribers(self) -> None:
        """Count a broker's client as a consumer if it has a consumer group or an input topic, or by its name."""
        for broker in [part for part in self.parts.values() if part.role == "broker"]:
            clients = [self.parts[link.caller] for link in self._into[broker.name] if link.basis < Basis.OBSERVED]
            # A setting in a file that all clients share does not tell them apart.
            sharing = Counter(part.messaging.consumer_evidence for part in clients)
            gateways = [part for part in clients if part.is_gateway and len(self._out[part.name]) == 1]
            named = [part.name for part in clients if name_suggests(part.name, "subscribers")]
            for part in clients:
                why = part.messaging.consumer_evidence if sharing[part.messaging.consumer_evidence] == 1 else ""
                if (
                    not why
                    and part.name in named
                    and len(named) < len(clients)
                    and not any(
                        name in self.consumers and name != part.name and self.parts[name].consumer for name in named
                    )
                ):
                    why = "its name suggests a consumer"
                if not why and gateways and not part.is_gateway and not self._into[part.name]:
                    why = "the gateway reaches it only through the broker"
                if why and part.role == "service" and part.name not in self.consumers and not part.routes:
                    self.consumers[part.name] = QueueConsumer(Fact("", why, Basis.GUESSED), broker=broker.name)
                    if (
                        (
                            part.is_entry
                            and not ((gateways or part.messaging.has_routes is False) and part.has_only_port)
                        )
                        or part.messaging.has_routes
                        or self._into[part.name]
                        or (part.listens and part.messaging.is_producer and part.messaging.has_routes is None)
                    ):
                        self.serving.add(part.name)

    def _inputs(self, name: str) -> frozenset[str]:
        messaging = self.parts[name].messaging
        return messaging.inputs or messaging.topics

    def _outputs(self, name: str) -> frozenset[str]:
        """Return the topics to which a service may publish. A consumer's only topic is its input."""
        messaging = self.parts[name].messaging
        is_input = name in self.consumers and not messaging.inputs and len(messaging.topics) == 1
        return messaging.outputs or (frozenset() if is_input else messaging.topics - messaging.inputs)

    def _may_publish(self, name: str) -> bool:
        """Return whether a consumer may also publish to its own broker."""
        messaging = self.parts[name].messaging
        if messaging.never_publishes:
            return False
        is_application = name in self.serving and not self._inputs(name)
        return messaging.is_producer or (
            not name_suggests(name, "subscribers") and (is_application or bool(self._outputs(name)))
        )

    def _add_idle_broker_clients(self) -> None:
        """Count a broker's client that nobody calls as a consumer, if other clients can publish."""
        awaited = {link.callee for link in self.known.links if link.is_doubtful and link.caller in self.parts}
        has_unknown_routes = any(
            part.is_gateway and all(self.parts[link.callee].role != "service" for link in self._out[name])
            for name, part in self.parts.items()
        )
        for broker in [part for part in self.parts.values() if part.role == "broker"]:
            clients = [self.parts[link.caller] for link in self._into[broker.name] if link.basis < Basis.OBSERVED]
            clients = [part for part in clients if part.name not in self.consumers and part.role == "service"]
            idle = [
                part.name
                for part in clients
                if not (
                    self._into[part.name]
                    or part.is_entry
                    or part.routes
                    or part.messaging.is_producer
                    or name_suggests(part.name, "publishers")
                    or part.is_gateway
                    or (part.listens and (has_unknown_routes or part.name in awaited))
                )
            ]
            is_pipeline = all(map(self._inputs, idle)) and any(
                link.caller in self.consumers for link in self._into[broker.name]
            )
            if (
                len(idle) < len(clients)
                or is_pipeline
                or any(link.caller in self.serving for link in self._into[broker.name])
            ):
                self.consumers |= dict.fromkeys(idle, replace(_IDLE_CLIENT, broker=broker.name))

    def _siblings(self, name: str) -> list[str]:
        """Return the services other than consumers that run the same program as this one."""
        return self._programs.get(self.parts[name].program, [])

    def _queue_store(self, name: str) -> SystemPart | None:
        """Return the store that holds a consumer's queue: among its own stores, else its siblings', else the only one
        in the system that can. A database holds the queue only if nothing else does."""
        consumer = self.consumers[name]
        if consumer.broker in self.parts:
            return self.parts[consumer.broker]
        own = [link for link in self._out[name] if self.parts[link.callee].role in ("database", "broker")]
        shared = [link for sibling in self._siblings(name)[:5] for link in self._out[sibling]]
        everywhere = self._job_stores if len(self._job_stores) == 1 and (consumer.program.value or not own) else []
        stores = [*self._ranked_stores(own), *self._ranked_stores(shared), *everywhere]
        databases = [store for store in stores if is_general_database(store)]
        if consumer.keeps_jobs_in == "database":
            return next(iter(databases), None)
        if consumer.keeps_jobs_in:
            return next((store for store in stores if address_product(store) == consumer.keeps_jobs_in), None)
        brokers = [store for store in stores if store.role == "broker" or can_hold_jobs(store)]
        return next(iter(brokers or databases), None)

    def _ranked_stores(self, links: Iterable[ServiceLink]) -> list[SystemPart]:
        def rank(link: ServiceLink) -> tuple[bool, ...]:
            return not link.holds_jobs, self.parts[link.callee].role != "broker", "cache" in link.callee

        stores = (self.parts[link.callee] for link in sorted(links, key=rank))
        return [store for store in stores if store.role in ("database", "broker")]

    def _assign_queues(self) -> dict[str, JobQueue]:
        """Give each consumer a queue. Workers of one known program with the same queue names share one."""
        queues, brokers, found = dict[object, JobQueue](), dict[str, str](), dict[str, JobQueue]()
        for name, consumer in self.consumers.items():
            store = self._queue_store(name)
            store_name = store.name if store else ""
            if store_name not in brokers:
                brokers[store_name] = store.name if store and store.role == "broker" else self._add_stand_in(store)
            program = self.parts[name].program if consumer.program.value else name
            key = store_name, program or name, consumer.program.value, consumer.queues
            messaging = self.parts[name].messaging
            found[name] = queues.setdefault(
                (store_name, messaging.group, self._inputs(name)) if messaging.group and self._inputs(name) else key,
                JobQueue(name, brokers[store_name], store_name),
            )
            found[name].consumers.append(name)
        return found

    def _add_stand_in(self, store: SystemPart | None) -> str:
        name = unique_name(f"{store.name}-queue" if store else "queue", self.known.parts)
        origin = (
            f"stands for the job queues in {store.name}" if store else "stands for a broker that the files do not name"
        )
        self.parts[name] = self.known.parts[name] = SystemPart(name, origin, "broker")
        return name

    def _is_call(self, link: ServiceLink) -> bool:
        """Return whether a link stays a call. A worker also uses the database that holds its queue for its jobs."""
        if link.callee in self.queue_of:
            return link.callee in self.serving
        queue, callee = self.queue_of.get(link.caller), self.parts[link.callee]
        return (
            not queue
            or link.callee != queue.store
            or is_general_database(callee)
            or (callee.role == "broker" and self._may_publish(link.caller))
        )

    def _add_publishers(self) -> None:
        """Link the publishers of each queue to its broker, and to the store that really holds it."""
        linked = {(link.caller, link.callee): link for link in self.links}
        clients = {store: self._clients(store, linked) for store in {queue.store for queue in self.queues}}
        only_application = next(iter(self._programs.values())) if len(self._programs) == 1 else []
        likely = {queue: self._likely_publishers(queue, clients[queue.store]) for queue in self.queues}
        placed = {(name, queue.store) for queue in self.queues for name in (*likely[queue], *queue.consumers)}
        for queue in self.queues:
            # A topic that matches no queue may be an exchange or a routing key, so it says nothing.
            unmatched = [name for name in clients[queue.store].everyone if (name, queue.store) not in placed]
            names = likely[queue] + (unmatched if queue.broker == queue.store else []) or (
                [] if queue.name in self.serving or self.parts[queue.broker].has_outside_jobs else only_application
            )
            queue.publishers = [name for name in names if (name, queue.store) not in self.known.denied_calls]
            for name in queue.publishers:
                guess = ServiceLink(name, queue.store, f"{queue.name} runs its jobs")
                link = linked.setdefault((name, queue.store), guess) if queue.store else guess
                linked.setdefault((name, queue.broker), ServiceLink(name, queue.broker, link.why, link.basis))
        self.links = list(linked.values())

    def _clients(self, store: str, linked: Container[tuple[str, str]]) -> _StoreClients:
        clients = _StoreClients()
        for link in self._into[store]:
            caller = self.parts[link.caller]
            is_other_worker = caller.name in self.queue_of and self.parts[store].role != "broker"
            if (
                (caller.role == "service" or link.basis == Basis.CONFIGURED)
                and (caller.name, store) in linked
                and not is_other_worker
            ):
                clients.everyone.append(caller.name)
                clients.by_program[caller.program].append(caller.name)
                clients.configured += [caller.name] if link.basis > Basis.GUESSED else []
                clients.with_queue_address += [caller.name] if link.holds_jobs else []
        return clients

    def _likely_publishers(self, queue: JobQueue, clients: _StoreClients) -> list[str]:
        """Return the clients of a broker that name the consumer's topic, or else all. Of the clients of a cache or a
        database, prefer those that run the worker's program, then those with the address of a queue.
        Without clients, the worker's own program publishes."""
        siblings, program = self._siblings(queue.name), self.parts[queue.name].program
        if queue.broker == queue.store:
            others, topics = (
                [name for name in clients.everyone if name not in queue.consumers],
                self._inputs(queue.name),
            )
            # Services that list the same several topics share their settings, which says nothing about a pipeline.
            others = [
                name
                for name in others
                if name not in self.consumers
                or name in self.serving
                or not topics
                or self.parts[name].messaging.topics != topics
            ]
            if queue.name in self.serving and len(self.queues) == 1 and self.parts[queue.name].messaging.is_producer:
                others.append(queue.name)  # Nothing else consumes what it publishes.
            matching = [name for name in others if topics & self._outputs(name)]
            return matching or [name for name in others if not (topics and self._outputs(name))] or others or siblings
        likely = (clients.by_program[program] if program else []) or clients.with_queue_address or siblings
        return list(dict.fromkeys([*clients.configured, *likely])) or clients.everyone

    def _add_shared_databases(self) -> None:
        """Give a worker without a known database those of the service that runs the same program."""
        for name in self.consumers:
            own, siblings = self._database_links(name), self._siblings(name)[:1]
            self.links += [
                ServiceLink(name, link.callee, f"it runs the jobs of {link.caller}")
                for link in (self._database_links(siblings[0]) if siblings and not own else ())
                if (name, link.callee) not in self.known.denied_calls
            ]

    def _database_links(self, name: str) -> list[ServiceLink]:
        return [link for link in self._out[name] if is_general_database(self.parts[link.callee])]
