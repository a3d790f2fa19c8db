"""What a store declares, and what caches and brokers declare besides. All other code knows stores only by this."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Literal, TypeVar

from sim.core.parameters import Parameter
from sim.core.units import format_size
from sim.model import Endpoint, Service
from sim.model.messaging import Consume, Consuming
from sim.model.steps.cached import Cached
from sim.model.steps.step import Step, walk_steps
from sim.systems.registries.form import STORES, Registry

SHORT = 50.0
"""Bytes of a message to or from a cache that carries no answer."""


@dataclass(frozen=True)
class Store(Registry):
    """A server that comes ready-made, and in which no services are registered.

    Its fields are its keys, and the first paragraph of its module is its line in `dsim list stores`. `services` places
    it on nodes, `endpoints` has its servers' steps, and `start` begins the daemons by which it fails over.
    """

    is_registry, is_store = False, True
    traced_as: ClassVar[str] = ""
    """Its `db.system.name` or `messaging.system` in OpenTelemetry. Then only its clients write spans."""
    example: ClassVar[str] = ""
    """As messages suggest it to somebody who lacks a cache, or a broker. One kind of each has it."""
    images: ClassVar[str] = ""
    """The names of its images, without registry and tag, as a regular expression: `dsim fit` finds it by them."""
    tools: ClassVar[str] = ""
    """Likewise, those of its dashboards, which `dsim fit` leaves out."""
    workloads: ClassVar[str] = ""
    """Likewise, the names of workloads that are taken for such a broker, whatever their image."""
    exporter_port: ClassVar[int] = 0
    """The default port of its Prometheus exporter, if that is a process of its own."""
    cpu_counters: ClassVar[tuple[str, ...]] = ()
    """Metrics of that exporter that add up to the CPU time of the server."""
    queue_tag: ClassVar[str] = ""
    """The tag in which Zipkin's instrumentation names the queue or topic of a message."""
    is_single_threaded: ClassVar[bool] = False
    """Whether one server computes on one core, however many it has."""
    usual_call: ClassVar[str] = ""
    """The endpoint that `dsim fit` lets its clients call, where it only knows that they do."""

    @classmethod
    def deployed(cls, instances: int, settings: str) -> dict[str, Any]:
        """Its keys, where a manifest runs so many with these options and variables. They may hold secrets: take only
        numbers and known words."""
        return {}


@dataclass(frozen=True)
class CacheStore(Store):
    """Calls keep their answers in it: `cache: {shared: {in: …}}`. Its commands build on
    `sim.systems.stores.commands`."""

    is_cache = True
    usual_call = "get"
    keeps = "answers"

    @property
    def room_bytes(self) -> float:
        """What the answers in one server take together, at most."""
        raise NotImplementedError

    def commands(self) -> tuple[Sequence[Step], Sequence[Step]]:
        """The steps of `get` and of `set`."""
        raise NotImplementedError

    def answers(self, size_bytes: float) -> float:
        """How many answers of one size it holds, for `explain`."""
        return self.room_bytes / size_bytes

    def largest(self) -> tuple[float, str]:
        """Bytes of the largest answer that it keeps, and the key that raises them."""
        return self.room_bytes, "memory"

    def endpoints(self) -> tuple[Endpoint, ...]:
        get, put = map(tuple, self.commands())
        return Endpoint("get", get, request_bytes=SHORT), Endpoint("set", put, response_bytes=SHORT)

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
    """Its endpoints are queues: steps `publish` to them, and services `consume` them.

    Each endpoint has the step `Enqueue`, and `serving` gives the service a `sim.model.messaging.BrokerRules` with its
    rules.
    """

    has_queues = True
    keeps = "messages"
    consuming: ClassVar[type[Consuming]] = Consume
    """The keys under `consume`. A key that several kinds have means the same in all."""

    @classmethod
    def stand_in(cls, queues: Sequence[str], is_busy: bool) -> dict[str, Any]:
        """What `dsim fit` writes for a broker of which traces tell only the queues. Needed where it has an `example`.

        Args:
            is_busy: so many messages pass that its own work must not count.
        """
        raise NotImplementedError

    def use(self) -> str:
        return f"publish: {self.name}.{self.endpoints()[0].name}"


def names_of(what: Literal["tools", "workloads"]) -> str:
    """Of all kinds, as one regular expression."""
    return "|".join(filter(None, (getattr(kind, what, "") for kind in STORES.values())))


def store_named(name: str) -> type[Store] | None:
    """Return the store that spans, an image or a scenario call by this name."""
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


def consuming_kinds() -> list[type[Consuming]]:
    return [Consume, *(kind.consuming for kind in STORES.values() if issubclass(kind, BrokerStore))]


def consuming_keys() -> dict[str, Parameter]:
    """All that may stand under `consume`, with some kind of broker."""
    return {key: rule for kind in consuming_kinds() for key, rule in kind.parameters.items()} | dict(Consume.parameters)


Role = TypeVar("Role", bound=Store)


def usual(role: type[Role]) -> type[Role]:
    """The kind of cache, or of broker, that is suggested to somebody who has none."""
    return next(kind for kind in STORES.values() if issubclass(kind, role) and kind.example)
