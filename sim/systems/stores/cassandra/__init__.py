"""`cassandra`: a partitioned, replicated store without a leader, whose reads and writes wait for quorums.

Any server coordinates a request. It sends a write to all replicas of the key, and a read to as many as the consistency
level needs. Replicas that missed a write get it from hints or from read repair (see `compiled/`). The
defaults are those of Cassandra's `config/Config.java` and `schema/TableParams.java`, except for the consistency levels,
which clients choose. Each region is a datacenter, and each zone a rack. `partition_capacity` adds DynamoDB's limits.

Departures from Cassandra: timestamps are exact, so clock errors lose no write; a replica keeps its data in a crash;
coordinating takes no CPU; there is no dynamic snitch, token-aware driver, anti-entropy repair or compaction; a write
goes to each remote replica directly, not through one forwarder per datacenter.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from sim.core.distributions import Constant, Distribution
from sim.core.errors import InputProblem
from sim.core.parameters import Settings, choice_setting, setting
from sim.core.tuning import CONCURRENCY_CAP, LEASE
from sim.model import BalancerChoice, CallPolicy, Endpoint, Probe, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.model.forms.base import MistakesError
from sim.model.forms.initial_data import data_setting
from sim.model.steps.cpu import Cpu
from sim.model.steps.io import Io
from sim.model.steps.step import Step
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueEndpoints, ValueStore
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.roles import PartitionedOperation, PartitionLayout
from sim.systems.stores.cassandra.consistency import LEVELS, Level, required_responses
from sim.systems.stores.cassandra.keyspace import partition_of
from sim.systems.stores.cassandra.steps import OPERATIONS, Coordinate, Respond
from sim.systems.stores.placement import PlacedStore

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.data.direct import DirectAccess

LEVEL: Mapping[str, Any] = {"at_least": 1, "words": LEVELS, "example": "quorum"}
SPECULATIONS = {"none": "none", "always": "always", "all": "all"}


@dataclass(frozen=True)
class PartitionCapacity(Settings):
    """Token buckets for the requests to one partition. The default rates are DynamoDB's limits of a partition."""

    reads_per_s: float = setting("rate", "reads that a partition accepts", 3000.0, above=0, example="3000/s")
    writes_per_s: float = setting("rate", "writes that a partition accepts", 1000.0, above=0, example="1000/s")
    burst_s: float = setting("duration", "for how long unused capacity is saved up", 1.0, above=0, example="300s")


@dataclass(frozen=True)
class Cassandra(PlacedStore, ValueStore):
    """A cluster in which each key has several replicas, all of which accept reads and writes."""

    kind = "cassandra"
    _value_endpoints = ValueEndpoints(write="write", reads=("read",))
    _reads_last = ("read",)
    keeps = "rows"
    is_partitioned = True
    _sampling_obstacle = "the stale reads and errors of Cassandra are counted"

    servers: int = setting("integer", "servers that hold data", 3, key="members", at_least=1, at_most=MAX_SERVERS)
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that its servers run on", None)
    replication_factor: int = setting("integer", "replicas of each key in each region (N)", 3, at_least=1)
    read_consistency: Level = setting("integer", "replicas that must answer a read (R)", "quorum", **LEVEL)
    write_consistency: Level = setting("integer", "replicas that must confirm a write (W)", "quorum", **LEVEL)
    read_cpu: Distribution = setting("distribution", "CPU work of a read at a replica", Constant(2e-4), example="1ms")
    write_cpu: Distribution = setting("distribution", "CPU work of a write at a replica", Constant(1e-4), example="1ms")
    read_io: Distribution | None = setting("distribution", "a replica's wait before a read", None, example="2ms")
    write_io: Distribution | None = setting("distribution", "a replica's wait before a write", None, example="2ms")
    concurrency: int = setting(
        "integer", "reads, and writes, that a replica works on at once", 32, at_least=1, tuning=CONCURRENCY_CAP
    )
    read_timeout_s: float = setting("duration", "how long a coordinator waits for a read", 5.0, above=0)
    write_timeout_s: float = setting("duration", "how long a coordinator waits for a write", 2.0, above=0)
    speculative_retry: float | str = setting(
        "delay", "when a read asks one more replica", -0.99, words=SPECULATIONS, example="p99"
    )
    read_repair: str = choice_setting("whether a read updates the outdated replicas that it finds", "blocking", "none")
    hint_window_s: float = setting(
        "duration", "for how long writes are kept for a replica that is down", 3 * 3600.0, above=0, words={"none": 0.0}
    )
    down_after_s: float = setting(
        "duration", "silence after which a server counts as down", 18.0, at_least=2.0, tuning=LEASE.within(3.0)
    )
    partitions: int = setting("integer", "ranges into which keys are hashed", 1024, at_least=1, at_most=100_000)
    partition_capacity: PartitionCapacity | None = setting(
        "settings", "rates above which a partition throttles", None, of=PartitionCapacity, example="{writes: 1000/s}"
    )
    coordinators: int | None = setting(
        "integer", "servers without data that take all calls", None, at_least=1, at_most=MAX_SERVERS, example="2"
    )
    coordinator_nodes: tuple[str, ...] | None = setting(
        "names", "groups of nodes that the coordinators run on", None, needs="coordinators"
    )
    data: Mapping[str, Any] | None = data_setting("table_values")

    def __post_init__(self) -> None:
        object.__setattr__(self, "members", self.coordinators or self.servers)

    @property
    def data_hosts(self) -> tuple[str, ...]:
        """The servers that hold data. `hosts` are the servers that coordinate."""
        return self.agents or self.hosts

    def partition_layouts(self) -> Mapping[str, PartitionLayout]:
        """Return the layout of the store's only table, for one region. The capacity is the lower of the two rates."""
        factor, capacity = self.replication_factor, self.partition_capacity
        writes, reads = (
            required_responses(one, factor, factor) for one in (self.write_consistency, self.read_consistency)
        )
        rate_per_s = min(capacity.reads_per_s, capacity.writes_per_s) if capacity else None
        return {self.name: PartitionLayout(self.partitions, factor, writes, reads, rate_per_s)}

    def partitioned_operations(self) -> tuple[PartitionedOperation, ...]:
        layout, capacity = self.partition_layouts()[self.name], self.partition_capacity
        rates = {"read": capacity.reads_per_s, "write": capacity.writes_per_s} if capacity else {}
        return tuple(
            PartitionedOperation(
                one,
                replace(layout, capacity_per_s=rates.get(one)),
                partial(partition_of, partitions=self.partitions),
                self.servers,
                self.replicas_asked(one),
                self._replica_work(one),
                self.concurrency,
            )
            for one in OPERATIONS
        )

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if self.replication_factor > self.servers:
            key = "replication_factor" if "replication_factor" in given else "members"
            text = f"{self.replication_factor} replicas of each key need as many servers, but members is {self.servers}"
            yield InputProblem((key,), f"{text}; raise members, or write replication_factor: {self.servers}")

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "data"),) if self.coordinators else ()

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        """Return the servers; with `coordinators`, these first and then the data servers NAME-data."""
        data = scope.servers(self.servers, self.nodes, role="data" if self.coordinators else "")
        work = tuple(Endpoint(f"replica_{one}", (*self._replica_work(one), Respond())) for one in OPERATIONS)
        data = replace(data, endpoints=work)
        services: tuple[Service, ...] = (data,)
        if self.coordinators:
            services = scope.servers(self.coordinators, self.coordinator_nodes, key="coordinator_nodes"), data
        coordinating, holding = (
            Counter(scope.region_of(instance.node) for instance in service.instances) for service in (services[0], data)
        )
        if problems := list(self._placement_problems(coordinating, holding)):
            raise MistakesError(problems)
        return services

    def _placement_problems(self, coordinating: Counter[str], holding: Counter[str]) -> Iterator[InputProblem]:
        """Yield the settings that no request could meet, given the coordinators and data servers of each region."""
        factor, total = self.replication_factor, self.replication_factor * len(holding)
        region, fewest = holding.most_common()[-1]
        if fewest < factor:
            text = f"each region keeps {factor} replicas of a key, but {region or 'the rest'} has only {fewest} of the"
            more = f"members: {total} or more" if holding.total() < total else "more members, more nodes there"
            advice = f"write {more}, or replication_factor: {fewest}"
            yield InputProblem((), f"{text} servers; {advice}")
        for key, level in (("read_consistency", self.read_consistency), ("write_consistency", self.write_consistency)):
            if required_responses(level, factor, total) > total:
                yield InputProblem((key,), f"got {level}; must be at most {total}, the number of replicas of a key")
            elif str(level).startswith("local_") and not coordinating.keys() <= holding.keys():
                text = f"got {level}, but a coordinator is in a region without data; move it with coordinator_nodes"
                yield InputProblem((key,), text)

    def _replica_work(self, operation: str) -> tuple[Step, ...]:
        cpu, io = (self.read_cpu, self.read_io) if operation == "read" else (self.write_cpu, self.write_io)
        return (Cpu(cpu),) if io is None else (Cpu(cpu), Io(io))

    def replicas_asked(self, operation: str) -> int:
        """Return how many replicas work on a `read` or a `write`, in a store with one region."""
        factor = self.replication_factor
        asked = {"read": min(required_responses(self.read_consistency, factor, factor), factor), "write": factor}
        if self.speculative_retry in ("always", "all"):
            asked["read"] = min(asked["read"] + (1 if self.speculative_retry == "always" else factor), factor)
        return asked[operation]

    def endpoints(self) -> tuple[Endpoint, ...]:
        return tuple(
            Endpoint(
                one,
                (
                    Coordinate(
                        self.name, one, self._replica_work(one), 0 if self.coordinators else self.replicas_asked(one)
                    ),
                ),
            )
            for one in OPERATIONS
        )

    def serving(self, servers: Service) -> Service:
        return replace(servers, endpoints=(*self.endpoints(), *servers.endpoints))

    def use(self) -> str:
        return f"call: {self.name}.read"

    def probes(self, scope: RegistryScope, services: tuple[Service, ...]) -> tuple[Probe, ...]:
        """Return the requests by which a replica runs its work in the kernel, where it competes for the CPU."""
        data, policy = services[-1].name, CallPolicy(BalancerChoice("round_robin"))
        return tuple(Probe(self.probe_name(one), data, data, f"replica_{one}", policy) for one in OPERATIONS)

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        from sim.systems.stores.cassandra.data.access import CassandraAccess

        return CassandraAccess

    def start(self, cluster: Cluster) -> None:
        from sim.systems.stores.cassandra.compiled.deployment import CompiledDeployment

        cluster.components[self.name] = CompiledDeployment(cluster, self)
