"""Registries: what a scenario may say of each kind, and what the kind adds to the model.

A kind is one class in a file of its own, which registers it: its fields are the keys of the language with their
defaults, its daemons read them. `etcd` is the kind's default version, `etcd@3.4` another.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, NamedTuple, Protocol

from pydantic import ValidationInfo

from sim.core.parameters import Settings
from sim.core.units import format_duration
from sim.model import Balance, CallPolicy, Component, Endpoint, Probe, Service
from sim.model.forms import MistakeError, MistakesError, unknown
from sim.model.forms.base import InputProblem, read_named, resolve_name
from sim.model.forms.fields import read_by
from sim.model.forms.schemas import Schema, any_of, choices_schema, one_key_schema, shared_schema
from sim.model.forms.settings import read_settings, settings_part
from sim.model.forms.spellings import record_spelling
from sim.model.machines import ReadinessProbe
from sim.model.steps.leads import Leads
from sim.model.steps.lock import locks_in

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

REGISTRIES: dict[str, type[Registry]] = {}
"""What may stand under `registry`, by the name of the kind."""
STORES: dict[str, type[Registry]] = {}
"""What may stand under `stores`: the kinds of `sim.systems.stores`, and registries that keep locks."""
MOST_SERVERS = 100
"""Far more than any of these systems is run with; each server talks to all others."""


class RegistryScope(Protocol):
    """What a kind may ask about the scenario while it is resolved (`sim.scenario.registries` answers)."""

    def health_endpoint(self, service: str) -> str:
        """What checks of a registered service ask for: its endpoint `health` if it has one, else `main`, else its
        first."""

    def readiness(self, service: str) -> ReadinessProbe | None:
        """The probe of a registered service, if it has its own."""

    def has_spare(self, service: str) -> bool:
        """Has a registered service instances that an autoscaler starts?"""

    def servers(self, count: int, nodes: Sequence[str] | None, *, role: str = "", key: str = "nodes") -> Service:
        """A service NAME, or NAME-ROLE, of so many instances NAME-1, NAME-2 …, placed on groups of nodes as the
        services of the file are, after them; without `nodes`, which the registry has under a key, each on a host of its
        own. Raises MistakesError."""

    def agents(self, role: str) -> Service:
        """A service NAME-ROLE of one instance, NAME-ROLE-NODE, on each node where registered services or their clients
        run, in the order of the file."""


class Party(NamedTuple):
    """A process that uses a registry: an instance, or the clients at one source."""

    host: str
    service: str | None
    """What it is registered as, if it is."""
    wanted: dict[str, tuple[str, ...]]
    """The instances of each service that it calls."""


@dataclass(frozen=True)
class Registry(Settings, Component):
    """Base of the kinds. All keys may be left out."""

    name: str = ""
    """Its kind, or what it is called under `stores`."""
    version: str = ""
    registered: tuple[str, ...] = ()
    """Services that are found through it; none in a store."""
    hosts: tuple[str, ...] = ()
    """The instances of the first service that it adds: its servers."""
    agents: tuple[str, ...] = ()
    """Those of the second."""
    members: int = 1
    """How many instances the first service has, where the scenario may call it."""

    @property
    def addresses(self) -> tuple[str, ...]:
        """Of the daemons in its servers that are called as it is."""
        return tuple(f"{host}/{self.name}" for host in self.hosts)

    @property
    def balance(self) -> str:
        """The policy by which all calls to it find their server, whatever their own says; empty: theirs holds."""
        return ""

    kind: ClassVar[str]
    is_registry: ClassVar[bool] = True
    """May it stand under `registry`?"""
    is_store: ClassVar[bool] = False
    """May it stand under `stores`?"""
    is_cache: ClassVar[bool] = False
    """Can calls keep their answers in it (`cache: {shared: {in: …}}`)? See `sim.systems.stores.CacheStore`."""
    of_discovery: ClassVar[tuple[str, ...]] = ()
    """Keys that mean nothing in a store, in which nothing is found."""
    has_locks: ClassVar[bool] = False
    """Can steps have locks of it? Then what `start` puts into `cluster.components` has `locks`
    (`sim.systems.registries.locks`)."""
    keeps_alive: ClassVar[bool] = False
    """Does a process keep its locks for as long as it lives, and hear when it has lost one (`Holding.lose`)?"""
    shortest_lease_s: ClassVar[float] = 0.0
    """Below which it refuses the lease of a lock."""
    reads_wall_clocks: ClassVar[bool] = False
    """Do its servers go by the wall clocks of their nodes, so that `clock_jump` strikes them?"""
    checks: ClassVar[tuple[str, ...]] = ()
    """Which of the scenario's `invariants` can be held against it."""
    has_leader: ClassVar[bool] = False
    """Do the instances of the first service that it adds elect a leader, whom faults may strike? Then what `start` puts
    into `cluster.components` has a method `leader()`: the name of an instance, or None while nobody leads."""
    looks_up_names: ClassVar[bool] = False
    """Do clients ask it for addresses, so that `dns_outage` strikes it?"""
    uses_disk: ClassVar[bool] = False
    """Do its servers flush to the disks of their nodes?"""
    keeps: ClassVar[str] = "keys"
    """What its servers keep, for sentences."""
    has_queues: ClassVar[bool] = False
    """Are its endpoints queues, to which steps publish? See `sim.systems.stores.BrokerStore`."""
    finds_its_servers: ClassVar[bool] = False
    """Does its own client library choose the server, and connect to it? Then callers have no say in that."""
    probed_as: ClassVar[str] = ""
    """Words between its name and a service's in the name of a probe."""

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        for kinds, may_stand in ((REGISTRIES, cls.is_registry), (STORES, cls.is_store)):
            if may_stand and hasattr(cls, "kind"):
                kinds[cls.kind] = cls

    @classmethod
    def names(cls) -> tuple[str, ...]:
        """The kind, and each version of it, as a file names them."""
        return (cls.kind, *(f"{cls.kind}@{version}" for version in cls.versions if version))

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        """The processes that it adds to the model: servers, agents. Raises MistakeError or MistakesError."""
        return ()

    def endpoints(self) -> tuple[Endpoint, ...]:
        """What the scenario may call of the first service that it adds, as any other service's."""
        return ()

    def serving(self, servers: Service) -> Service:
        """The first service that it adds, once somebody calls it."""
        return replace(servers, endpoints=self.endpoints())

    def use(self) -> str:
        """What a service writes to use it as a store."""
        if self.has_locks:
            return f"lock: {{store: {self.name}, key: orders, steps: [{{cpu: 5ms}}]}}"
        return f"call: {self.name}"

    def objections(self, services: Sequence[Service]) -> Iterator[str]:
        """Mistakes in how the services of the file use it, a sentence each."""
        for service in services:
            for lock in locks_in(service.steps):
                if lock.store == self.name and lock.lease_s < self.shortest_lease_s:
                    least, asked = format_duration(self.shortest_lease_s), format_duration(lock.lease_s)
                    use = "to elect its leader" if isinstance(lock, Leads) else f"in its lock {lock.key}"
                    text = f"{service.name} asks for a lease of {asked} {use}"
                    yield f"{text}; must be at least {least}, as {self.kind} demands"

    def start(self, cluster: Cluster) -> None:
        """Start the daemons that it has, before time 0."""

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        """The requests that its daemons may send to instances (`Daemon.probe`), with the services that it added."""
        return ()

    def probes_from(
        self, scope: RegistryScope, client: Service, timeout_s: float, endpoint: str | None = None
    ) -> tuple[Probe, ...]:
        """Requests from the instances of one service to those of all that are registered."""
        policy = CallPolicy(Balance("round_robin"), timeout_s)
        return tuple(
            Probe(self.probe_name(name), client.name, name, endpoint or scope.health_endpoint(name), policy)
            for name in self.registered
        )

    def parties(self, cluster: Cluster) -> Iterator[Party]:
        """Processes that are registered in it, or call services that are."""
        members = {service: tuple(cluster.instances_of(service)) for service in self.registered}
        callers = {service: dict.fromkeys(cluster.clients_of(service)) for service in self.registered}
        services = {instance: service for service, names in members.items() for instance in names}
        for host in dict.fromkeys([*services, *(host for names in callers.values() for host in names)]):
            called = {service: members[service] for service, names in callers.items() if host in names}
            yield Party(host, services.get(host), called)

    def probe_name(self, service: str) -> str:
        return f"{self.name}: {self.probed_as}{service}"


def too_short(key: str, lasts_s: float, renewal: str, every_s: float) -> Iterator[InputProblem]:
    """Whatever has to be renewed must last longer than it takes until it is."""
    if lasts_s <= every_s:
        text = f"got {format_duration(lasts_s)}; must be above {renewal}, which is {format_duration(every_s)}"
        yield InputProblem((key,), text)


def read_registry(value: Any, info: ValidationInfo) -> Registry:
    """A kind that says where services are, or a version of it: alone or as a mapping to its keys."""

    def read(name: str, given: Mapping[str, Any]) -> Registry:
        kind = name.partition("@")[0]
        if kind in STORES and kind not in REGISTRIES:
            raise MistakeError(f"got {kind}, which finds no services; write stores: {{mine: {kind}}}")
        return _read(REGISTRIES, "registry", name, given, info)

    return read_named(value, "one kind of registry such as etcd", read)


def read_store(value: Any, info: ValidationInfo) -> Registry:
    """As `read_registry`, of a kind that keeps keys."""

    def read(name: str, given: Mapping[str, Any]) -> Registry:
        registry = _read(STORES, "store", name, given, info)
        if idle := [key for key in given if key in registry.of_discovery]:
            text = "a store only keeps locks; remove it"
            raise MistakesError([InputProblem((key,), text, is_idle=True) for key in idle])
        return registry

    return read_named(value, "one kind of store such as etcd", read)


def _read(
    kinds: Mapping[str, type[Registry]], noun: str, name: str, given: Mapping[str, Any], info: ValidationInfo
) -> Registry:
    kind, at, version = name.partition("@")
    kind = resolve_name(kind, kinds)
    name = kind + at + version
    if kind not in kinds:
        raise MistakeError(unknown(noun, kind, kinds))
    cls = kinds[kind]
    if (
        name not in cls.names()
        and (minor := re.fullmatch(r"(\d+\.\d+)\.(\d+|x)", version))
        and minor[1] in cls.versions
    ):
        record_spelling(name, f"{kind}@{minor[1]}")
        name, version = f"{kind}@{minor[1]}", minor[1]
    if name not in cls.names():
        raise MistakeError(unknown("version", name, cls.names()))
    version = version or next(iter(cls.versions))
    return read_settings(cls, given, (info.context or {}).get("folder"), version, version=version)


def _schema(kinds: Mapping[str, type[Registry]]) -> Schema:
    """A kind or a version of it, alone or with its keys."""
    alone = [name for kind in kinds.values() if not kind.required() for name in kind.names()]
    named = {name: settings_part(kind) for kind in kinds.values() for name in kind.names()}
    return any_of(choices_schema(*alone), one_key_schema(named))


RegistryField = Annotated[Registry, *read_by(read_registry, shared_schema("Registry", lambda: _schema(REGISTRIES)))]
StoreField = Annotated[Registry, *read_by(read_store, shared_schema("Store", lambda: _schema(STORES)))]
