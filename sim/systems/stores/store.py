"""Base classes of stores, caches and brokers. All other code uses stores only through these interfaces."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Literal

from sim.core.parameters import Parameter
from sim.core.units import format_size
from sim.model import Endpoint, Service
from sim.model.messaging import Consume, Consuming
from sim.model.steps.cached import Cached
from sim.model.steps.step import Step, walk_steps
from sim.systems.base import STORES, System
from sim.systems.roles import BrokerCounter, PartitionedOperation

SHORT_MESSAGE_BYTES = 50.0
"""Size of a cache request or response that carries no value."""


@dataclass(frozen=True)
class Store(System):
    """Base class of built-in servers such as databases, caches and brokers.

    Its fields are its scenario keys, and the first paragraph of its module's docstring is its line in `dsim list
    stores`. `services` places it on nodes, `endpoints` defines its servers' steps, and `start` starts its failover
    daemons.
    """

    is_store = True
    traced_as: ClassVar[str] = ""
    """The store's `db.system.name` or `messaging.system` in OpenTelemetry. If set, only its clients emit spans."""
    example: ClassVar[str] = ""
    """Example configuration that error messages suggest when a scenario needs a cache or a broker but has none. Only
    one kind of cache and one kind of broker set it."""
    images: ClassVar[str] = ""
    """Regular expression for the store's container images, without registry and tag; `dsim fit` detects the store by
    them."""
    tools: ClassVar[str] = ""
    """Regular expression for the images of the store's dashboards, which `dsim fit` ignores."""
    workloads: ClassVar[str] = ""
    """Regular expression for the names of workloads that count as this broker, whatever their image."""
    exporter_port: ClassVar[int] = 0
    """The default port of the store's Prometheus exporter, if that is a process of its own."""
    cpu_counters: ClassVar[tuple[str, ...]] = ()
    """The metrics of the store's Prometheus exporter that add up to the CPU time of the server."""
    queue_tag: ClassVar[str] = ""
    """The tag in which Zipkin's instrumentation names the queue or topic of a message."""
    is_single_threaded: ClassVar[bool] = False
    """Whether a server uses only one core, however many it has."""
    usual_call: ClassVar[str] = ""
    """The endpoint that `dsim fit` assumes for calls whose endpoint is unknown."""

    @classmethod
    def deployed(cls, instances: int, settings: str) -> dict[str, Any]:
        """Return scenario keys for a deployment of `instances` servers with the given options and environment
        variables.

        `settings` may contain secrets: extract only numbers and known words.
        """
        return {}

    def partitioned_operations(self) -> tuple[PartitionedOperation, ...]:
        """Return the limits of the partitions and replicas, so that reports can name them as the bottleneck."""
        return ()

    def _lone_message_wait_s(self, endpoint: str, round_trip_s: float) -> float:
        """Return how long a message waits for its batch and its replicas if its sender has no other in flight, given
        the round-trip time between the store's servers."""
        return 0.0

    def unanalysed_limits(self) -> tuple[str, ...]:
        """Return the limits on throughput that `dsim explain` leaves out, each as a noun phrase."""
        return ()


@dataclass(frozen=True)
class CacheStore(Store):
    """Base class of shared caches (`cache: {shared: {in: …}}`). Commands build on `sim.systems.stores.commands`."""

    is_cache = True
    usual_call = "get"
    keeps = "answers"

    @property
    def room_bytes(self) -> float:
        """Capacity of one server for cached values, in bytes."""
        raise NotImplementedError

    def commands(self) -> tuple[Sequence[Step], Sequence[Step]]:
        """Return the steps of `get` and of `set`."""
        raise NotImplementedError

    def delete_steps(self) -> Sequence[Step]:
        """Return the steps of `delete`, which removes all entries of the request's key; none if it is not supported."""
        return ()

    def answers(self, size_bytes: float) -> float:
        """Return how many values of one size fit into the cache; used by `explain`."""
        return self.room_bytes / size_bytes

    def largest(self) -> tuple[float, str]:
        """Return the maximum size of a value in bytes, and the scenario key that raises it."""
        return self.room_bytes, "memory"

    def endpoints(self) -> tuple[Endpoint, ...]:
        get, put = map(tuple, self.commands())
        delete = Endpoint(
            "delete", tuple(self.delete_steps()), request_bytes=SHORT_MESSAGE_BYTES, response_bytes=SHORT_MESSAGE_BYTES
        )
        return (
            Endpoint("get", get, request_bytes=SHORT_MESSAGE_BYTES),
            Endpoint("set", put, response_bytes=SHORT_MESSAGE_BYTES),
            *([delete] if delete.steps else []),
        )

    def adapt_to_calls(self, servers: Service, called: Collection[str]) -> Service:
        """Leave out the endpoint `delete` unless it is called."""
        kept = (endpoint for endpoint in servers.endpoints if endpoint.name != "delete" or "delete" in called)
        return replace(servers, endpoints=tuple(kept))

    def serving(self, servers: Service) -> Service:
        return replace(super().serving(servers), cache_bytes=self.room_bytes)

    def use(self) -> str:
        return f"calls: {{db: {{cache: {{shared: {{in: {self.name}}}}}}}}}"

    def objections(self, services: Sequence[Service]) -> Iterator[str]:
        steps = [step for service in services for step in walk_steps(service.steps)]
        kept = {step.call.callee for step in steps if isinstance(step, Cached) and step.ask.service == self.name}
        most_bytes, key = self.largest()
        for service in services:
            for endpoint in service.endpoints:
                if (service.name, endpoint.name) in kept and endpoint.response_bytes > most_bytes:
                    answer = f"{service.name}.{endpoint.name}: {format_size(endpoint.response_bytes)}"
                    text = f"got {self.name}, which has no room for an answer of {answer}"
                    yield f"{text}; must be below {format_size(most_bytes)}; raise the {key} of {self.name}"


@dataclass(frozen=True)
class BrokerStore(Store):
    """Base class of message brokers. Its endpoints are queues: steps `publish` to them, and services `consume` them.

    Each endpoint has the step `Enqueue`, and `serving` gives the service a `sim.model.messaging.BrokerRules` with its
    rules.
    """

    has_queues = True
    keeps = "messages"
    consuming: ClassVar[type[Consuming]] = Consume
    """The class that parses a consumer's settings under `consume` for this broker. A key that several kinds of broker
    share has the same meaning in all."""
    is_fitted_from_traces: ClassVar[bool] = False
    """Whether `dsim fit` writes this kind, instead of the default broker, for traces that name only this kind. Its
    consumers must accept the keys of `Consume`."""
    counters: ClassVar[tuple[BrokerCounter, ...]] = ()
    """The counters from `BrokerRules.counts` that the answer prints for each queue, in this order. A name that several
    kinds of broker share has the same meaning in all."""

    @classmethod
    def stand_in(cls, queues: Sequence[str], is_busy: bool) -> dict[str, Any]:
        """Return the entry that `dsim fit` writes if traces show only the queues. Required for kinds with an `example`.

        Args:
            is_busy: whether the message rate is so high that the broker's own work must be left out.
        """
        raise NotImplementedError

    def use(self) -> str:
        return f"publish: {self.name}.{self.endpoints()[0].name}"


def names_of(what: Literal["tools", "workloads"]) -> str:
    """Return one regular expression that matches the `tools` or `workloads` of all kinds of stores."""
    return "|".join(filter(None, (getattr(kind, what, "") for kind in STORES.values())))


def store_named(name: str) -> type[Store] | None:
    """Return the store class with the given name, as it appears in trace spans, a container image or a scenario, or
    None if there is none."""
    kinds = (kind for kind in STORES.values() if issubclass(kind, Store))
    return (
        next(
            (kind for kind in kinds if name in (kind.kind, kind.traced_as) or re.fullmatch(kind.images or "$^", name)),
            None,
        )
        if name
        else None
    )


def is_cache(name: str) -> bool:
    """Return whether this is the name of a kind of cache."""
    return issubclass(store_named(name) or Store, CacheStore)


def broker_counters() -> list[BrokerCounter]:
    """Return the counters that all kinds of broker declare, each name once."""
    kinds = (kind for kind in STORES.values() if issubclass(kind, BrokerStore))
    return list({counter.name: counter for kind in kinds for counter in kind.counters}.values())


def consuming_kinds() -> list[type[Consuming]]:
    return [Consume, *(kind.consuming for kind in STORES.values() if issubclass(kind, BrokerStore))]


def consuming_keys() -> dict[str, Parameter]:
    """Return all keys that any kind of broker allows under `consume`."""
    return {key: rule for kind in consuming_kinds() for key, rule in kind.parameters.items()} | dict(Consume.parameters)


def usual[Role: Store](role: type[Role]) -> type[Role]:
    """Return the default kind of cache or broker, which is suggested when a scenario has none."""
    return next(kind for kind in STORES.values() if issubclass(kind, role) and kind.example)


def broker_for_traces(names: Collection[str]) -> type[BrokerStore]:
    """Return the kind of broker that `dsim fit` writes for traces whose spans name these messaging systems."""
    kind = store_named(next(iter(names))) if len(names) == 1 else None
    return kind if kind and issubclass(kind, BrokerStore) and kind.is_fitted_from_traces else usual(BrokerStore)
