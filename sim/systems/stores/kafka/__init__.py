"""`kafka`: brokers that keep topics as replicated logs in partitions, which groups of consumers read at their own pace.

Apache Kafka 3.9 to 4.3 with KRaft, and its Java clients. 3.9 differs in `linger.ms` (KIP-1030) and in how soon a silent
broker is fenced, and has no `consumer` protocol for production. 4.1 adds eligible leader replicas (KIP-966); 4.2 and
4.3 are taken to be the same. Each part names its source. The CPU times of a broker are assumed.

Not modelled: transactions, compaction, compression, quotas, share groups, reading from followers, and reads from disks.
"""

from collections.abc import Iterator, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.distributions import Constant
from sim.core.errors import InputProblem
from sim.core.parameters import required_setting, setting
from sim.core.tuning import LEASE
from sim.model import Endpoint, Service
from sim.model.auxiliaries import AuxiliaryService
from sim.model.steps.cpu import Cpu
from sim.model.steps.enqueue import Enqueue
from sim.systems.base import RegistryScope
from sim.systems.initial_leaders import draw_leading_server, leader_setting, with_pinned_leader
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.roles import BrokerCounter, PartitionLayout
from sim.systems.stores.kafka import properties
from sim.systems.stores.kafka.settings import ALL, DELIVERY_S, Poll, Topic
from sim.systems.stores.placement import PlacedStore
from sim.systems.stores.store import BrokerStore

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

STAND_IN_PARTITIONS = 12
DEDICATED_HOSTS = "hosts of their own"


@dataclass(frozen=True, kw_only=True)
class Kafka(PlacedStore, BrokerStore):
    kind = "kafka"
    _product_defaults: ClassVar = {"Kafka": ("session_timeout", "replica_lag")}
    _holds_data = True
    versions: ClassVar = {
        "4.0": {},
        **{version: {"has_eligible": True} for version in ("4.1", "4.2", "4.3")},
        "3.9": {"linger_s": 0.0, "fence_check_share": 0.0},
    }
    traced_as = "kafka"
    queue_tag = "kafka.topic"
    images = r"(cp-|kafka-)?kafka(-native)?|cp-server"
    tools, workloads = "kafka-ui|kafdrop|akhq", "(.*-)?kafka"
    has_leader = finds_its_servers = uses_disk = is_partitioned = True
    consuming = Poll
    counters = (
        BrokerCounter("late", "too late for their window", is_given_up=True),
        BrokerCounter("out_of_order", "out of order"),
        BrokerCounter("rebalances", "rebalances", "rebalance"),
    )

    nodes: tuple[str, ...] | None = setting(
        "names", "groups of nodes that its brokers run on", None, left_out=DEDICATED_HOSTS
    )
    brokers: int = setting("integer", "how many brokers it has", 3, at_least=1, at_most=MAX_SERVERS)
    topics: Mapping[str, Topic] = required_setting("named", "its topics", of=Topic, example="{orders: {partitions: 6}}")
    controller_nodes: tuple[str, ...] | None = setting(
        "names", "where its three controllers run", None, left_out=DEDICATED_HOSTS
    )
    cpu_s: float = setting("duration", "CPU time of each message at each replica", 2e-6, above=0, example="2us")
    batch_cpu_s: float = setting(
        "duration", "CPU time of each batch at each replica", 30e-6, at_least=0, example="30us"
    )
    session_timeout_s: float = setting(
        "duration",
        "time without heartbeats after which a broker loses its partitions",
        9.0,
        above=0,
        also=("broker.session.timeout.ms",),
        tuning=LEASE.within(6.0),
    )
    replica_lag_s: float = setting(
        "duration",
        "a replica that is behind for this long counts as out of sync",
        30.0,
        at_least=0.01,
        also=("replica.lag.time.max.ms",),
        tuning=LEASE,
    )
    flush_s: float = setting(
        "duration", "how often a host writes its page cache to the disk", 30.0, at_least=0.01, also=("flush.ms",)
    )
    retention_check_s: float = setting(
        "duration",
        "how often brokers look for segments to delete",
        300.0,
        at_least=0.01,
        also=("log.retention.check.interval.ms",),
    )
    has_eligible: bool = False
    linger_s: float = 0.005
    fence_check_share: float = 1 / 8
    active_controller: str | None = leader_setting("control-1", "is the active controller")

    def __post_init__(self) -> None:
        object.__setattr__(self, "members", self.brokers)

    @classmethod
    def adopt(cls, given: MutableMapping[str, Any]) -> Iterator[InputProblem]:
        return properties.translate_kafka_properties(given, properties.BROKER)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        for name, topic in self.topics.items():
            replicas = self._apply_topic_defaults(topic).replicas or 0
            if replicas > self.brokers:
                text = f"got {replicas}; must be at most brokers, which is {self.brokers}"
                yield InputProblem(("topics", name, "replicas"), text)
            elif topic.min_insync > replicas:
                text = f"got {topic.min_insync}; must be at most replicas, which is {replicas}"
                yield InputProblem(("topics", name, "min_insync"), text)
            if self.version != "3.9" and topic.in_flight > 5 and replace(topic, in_flight=5).is_idempotent:
                text = "an idempotent producer of Kafka 4 does not start with more than 5; add idempotent: false"
                yield InputProblem(("topics", name, "in_flight"), text, is_idle=True)

    def _apply_topic_defaults(self, topic: Topic) -> Topic:
        linger_s = self.linger_s if topic.linger_s is None else topic.linger_s
        delivery_s = topic.delivery_timeout_s or max(DELIVERY_S, topic.request_timeout_s + linger_s)
        replicas = topic.replicas or min(3, self.brokers)
        return replace(topic, replicas=replicas, linger_s=linger_s, delivery_timeout_s=delivery_s)

    def _lone_message_wait_s(self, endpoint: str, round_trip_s: float) -> float:
        if endpoint not in self.topics:
            return 0.0
        topic = self._apply_topic_defaults(self.topics[endpoint])
        linger_s = (topic.linger_s or 0.0) if topic.batch_records > 1 else 0.0
        return linger_s + (round_trip_s if topic.acks == ALL and (topic.replicas or 0) > 1 else 0.0)

    def unanalysed_limits(self) -> tuple[str, ...]:
        return ("the producers' in_flight and buffer",)

    def partition_layouts(self) -> Mapping[str, PartitionLayout]:
        """Return the layout of each topic. With `acks: all`, a write needs at least `min_insync` replicas."""
        return {
            name: PartitionLayout(
                topic.partitions,
                self._apply_topic_defaults(topic).replicas or 0,
                topic.min_insync if topic.acks == ALL else topic.acks,
            )
            for name, topic in self.topics.items()
        }

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        return (AuxiliaryService(self.name, "controller"),)

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        brokers = scope.servers(self.brokers, self.nodes)
        controllers = scope.servers(3, self.controller_nodes, role="controller", key="controller_nodes")
        return brokers, with_pinned_leader(controllers, self.active_controller, "active_controller")

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return one endpoint per Kafka topic, with two steps. The broker responds at the first step; the second only
        tells `dsim explain` the CPU cost."""
        found = []
        for name, topic in self.topics.items():
            replicas = self._apply_topic_defaults(topic).replicas or 0
            work_s = replicas * (self.cpu_s + self.batch_cpu_s / topic.batch_records)
            note = "batches are assumed to be full, and brokers equally loaded; waiting times are not counted"
            steps = Enqueue(uncounted=note, copies=replicas), Cpu(Constant(work_s))
            found.append(Endpoint(name, steps, topic.size_bytes))
        return tuple(found)

    def serving(self, servers: Service) -> Service:
        from sim.systems.stores.kafka.lowering import KafkaRules

        topics = {name: self._apply_topic_defaults(topic) for name, topic in self.topics.items()}
        times = self.cpu_s, self.batch_cpu_s, self.session_timeout_s, self.replica_lag_s, self.flush_s
        checks = self.retention_check_s, self.fence_check_share * self.session_timeout_s
        return replace(super().serving(servers), broker=KafkaRules(topics, *times, *checks, self.has_eligible))

    def objections(self, services: Sequence[Service]) -> Iterator[str]:
        assignors: dict[str, str] = {}
        for service in services:
            own = [(one, one.how) for one in service.consumes if one.broker == self.name and isinstance(one.how, Poll)]
            if len({how.window for _, how in own} - {None}) > 1:
                yield f"{service.name} joins its topics in different windows; use the same window"
            for one, how in own:
                if assignors.setdefault(one.backlog(service.name), how.assignor) != how.assignor:
                    yield f"the group {how.group_of(service.name)} has different assignors; use the same one"
                if how.assignor == "consumer" and self.version == "3.9":
                    yield f"{service.name} has assignor: consumer, which needs Kafka 4.0; write {self.kind}@4.0"

    def start(self, cluster: Cluster) -> None:
        from sim.systems.stores.kafka.lowering import LeaderFinder

        cluster.components[self.name] = LeaderFinder(cluster, self.name)
        tables = cluster.env.tables
        if (K := tables.broker_tables.get(self.name)) is not None:
            K.controller = tables.instance_row[draw_leading_server(cluster, self, service=f"{self.name}-controller")]

    @classmethod
    def stand_in(cls, queues: Sequence[str], is_busy: bool) -> dict[str, Any]:
        return {cls.kind: {"topics": {queue: {"partitions": STAND_IN_PARTITIONS} for queue in queues}}}
