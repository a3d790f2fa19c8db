"""Build Kafka's compiled tables from a scenario's topics and consumers, and read a run's results from them.

At time 0 all replicas are in sync, the preferred replicas lead, and each group has assigned its partitions.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from math import ceil, inf
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.compiled.addresses import address_in_python
from sim.core.compiled.draws import draw
from sim.core.compiled.wasm import IN_BROWSER
from sim.core.errors import DsimError
from sim.core.memory import reserve_zeroed
from sim.core.timer_names import TimerNames, timer_names
from sim.kernel.messaging.queues import BROKERS
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import ATTEMPTS, NODES
from sim.model.messaging import BrokerRules, Consumption
from sim.systems.stores.kafka import groups, tables
from sim.systems.stores.kafka.controller import BALANCE_S
from sim.systems.stores.kafka.environment import draw_uniform, schedule_event
from sim.systems.stores.kafka.rules import RULES, handle_kafka_event
from sim.systems.stores.kafka.settings import Poll, Topic
from sim.systems.stores.kafka.tables import KAFKA, TABLES

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

SOCKET_BYTES = 128 * 1024
"""Socket buffer size (`send.buffer.bytes`): with `acks: 0`, the most bytes sent but not yet read by the broker."""
_RECORD_OVERHEAD_BYTES = 87
"""What a producer adds to the key and the value of a record of 1 MiB (`estimate_size_in_bytes` in aiokafka 0.15)."""
OFFSETS_REPLICAS = 3
"""Number of replicas of the partition that stores a consumer group's offsets (Kafka's
`offsets.topic.replication.factor`)."""
EVENTS = (
    *("lost_writes", "partition_leader", "out_of_sync", "in_sync"),
    *("rebalancing", "rebalanced", "member_silent", "member_slow", "member_left"),
)
"""Names of Kafka's events in the run's event log, indexed by the codes that start at `tables.LOST`."""
MEMBER_TIMERS = {"member_silent": "consume.session_timeout", "member_slow": "consume.max_poll_interval"}


@dataclass(frozen=True, slots=True)
class ConsumerGroup:
    """A consumer group: the services that share the messages of a topic, each with its settings."""

    topic: str
    name: str
    services: Mapping[str, Poll]


@dataclass(frozen=True, slots=True)
class KafkaRules(BrokerRules):
    queues: Mapping[str, Topic]
    cpu_s: float
    batch_cpu_s: float
    session_timeout_s: float
    replica_lag_s: float
    flush_s: float
    retention_check_s: float
    fence_check_s: float
    has_eligible: bool
    groups: tuple[ConsumerGroup, ...] = ()
    """Consumer groups, ordered so that the groups of one topic are adjacent."""
    zones: tuple[str, ...] = ()

    has_library = True
    spreads_keyless_messages = True

    def message_problem(self, queue: str, value: object, value_bytes: int, key_bytes: int) -> str | None:
        size, topic = _RECORD_OVERHEAD_BYTES + key_bytes + value_bytes, self.queues[queue]
        for name, limit in ("max_message_size", topic.max_message_size_bytes), ("buffer", topic.buffer_bytes):
            if size > limit:
                return f"the record has {size:,} bytes, but the {name} of {queue} is {limit:,.0f}"
        return None

    def in_zones(self, zones: tuple[str, ...]) -> KafkaRules:
        return replace(self, zones=zones)

    def read_by(self, consumers: Sequence[tuple[str, Consumption]]) -> KafkaRules:
        found: list[ConsumerGroup] = []
        for topic in self.queues:
            named: dict[str, dict[str, Poll]] = {}
            for service, one in consumers:
                if one.queue == topic and isinstance(one.how, Poll):
                    named.setdefault(one.how.group_of(service), {})[service] = one.how
            found += [ConsumerGroup(topic, name, services) for name, services in (named or {"": {}}).items()]
        return replace(self, groups=tuple(found))

    def backlogs(self, broker: str) -> list[str]:
        return [f"{broker}.{group.topic}/{group.name}".rstrip("/") for group in self.groups]

    def is_keyed(self, queue: str) -> bool:
        return self.queues[queue].partitioner == "key"

    def most_at_once(self, queue: str) -> float:
        return self.queues[queue].partitions

    def deliveries(self, queue: str, consumers: Sequence[tuple[int, Poll]]) -> list[tuple[float, int]]:
        """Return each consumer's share of its group's messages and its number of attempts. Every group gets all
        messages."""
        counts = [count * how.consumers for count, how in consumers]
        named = [how.group or number for number, (_, how) in enumerate(consumers)]
        group_sizes = [
            sum(count for count, other in zip(counts, named, strict=True) if other == group) for group in named
        ]
        return [(counts[n] / group_sizes[n], how.max_attempts) for n, (_, how) in enumerate(consumers)]

    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> Any:
        from sim.core.compiled.wasm_memory import zeroed_buffer
        from sim.engine.tables.devices import store_in_arena  # reading a scenario needs no engine

        memory = zeroed_buffer(KAFKA.itemsize) if IN_BROWSER else reserve_zeroed(KAFKA.itemsize)
        K = np.frombuffer(memory, KAFKA, 1)[0]  # pages are taken as they are touched
        K.row, K.first_queue, K.key = row, min(queues.values()), key
        K.cpu, K.batch_cpu, K.session = self.cpu_s, self.batch_cpu_s, self.session_timeout_s
        K.replica_lag, K.flush, K.fence_check = self.replica_lag_s, self.flush_s, self.fence_check_s
        K.retention_check, K.has_eligible, K.sending = self.retention_check_s, self.has_eligible, NONE
        S.broker[row].own = store_in_arena(S, np.array([address_in_python(K)], np.int64))
        S.broker[row].rules = RULES.address(handle_kafka_event)
        S.reserve = max(S.reserve, len(self.groups) * max(topic.batch_records for topic in self.queues.values()))
        _TableBuilder(S, K, self).fill_tables()
        return K

    def position(self, own: Any, m: int, instance: int) -> tuple[int, int, tuple[Any, ...]]:
        """Return a record's partition and offset, and the hook and arguments with which an instance commits it."""
        c, offset = int(own.record[m].cursor), int(own.record[m].offset)
        hook, row = RULES.address(handle_kafka_event), c * BROKERS + int(own.row)
        partition = c - int(own.group[own.cursor[c].group].first_cursor)
        return partition, offset, (hook, row, offset + 1, instance, 0.0, tables.COMMIT)

    def _is_committed(self, own: Any, cursor: int, offset: int) -> bool:
        """Return whether a group's committed position in a partition is past an offset."""
        head = own.cursor[cursor].head
        return bool(head == NONE or own.record[head].offset > offset)

    def lag(self, own: Any, row: int) -> int:
        return int(own.group[row - own.first_queue].lag)

    def counts(self, own: Any, row: int) -> dict[str, int]:
        group = own.group[row - own.first_queue]
        counted = {name: int(group[name]) for name in ("out_of_order", "late", "rebalances")}
        first = int(group["first_cursor"])
        cursors = [own.cursor[first + number] for number in range(own.topic[group["topic"]]["partitions"])]
        messages = [int(own.partition[cursor["partition"]]["end"]) for cursor in cursors]
        by_consumer = Counter[int]()
        for cursor, count in zip(cursors, messages, strict=True):
            if cursor["owner"] != NONE:
                by_consumer[int(cursor["owner"])] += count
        if (slots := int(group["most_busy"]) // len(cursors)) > 1:
            counted["consumer_slots"] = slots
        if own.topic[group["topic"]]["sticky"]:
            counted["sticky_partitioner"] = 1
        return counted | {
            "partitions": len(messages),
            "partition_messages": sum(messages),
            "hottest_partition": messages.index(max(messages)),
            "hottest_partition_messages": max(messages),
            "active_consumers": len(by_consumer),
            "busiest_consumer_messages": max(by_consumer.values(), default=0),
        }

    def news(self, own: Any, what: int, subject: int, detail: int, instances: Sequence[str]) -> tuple[str, str, str]:
        if what < tables.REBALANCING:
            topic = own.partition[subject].topic
            name = f"{list(self.queues)[topic]}-{subject - own.topic[topic].first_partition}"
        else:
            name = f"{self.groups[subject].topic}/{self.groups[subject].name}"
        if what in (tables.LOST, tables.REBALANCED):
            return EVENTS[what], name, str(detail)
        return EVENTS[what], name, "" if what == tables.REBALANCING or detail == NONE else instances[detail]

    def timers_of(self, broker: str, event: str, detail: str, *, has_silent_broker: bool) -> TimerNames:
        if event in MEMBER_TIMERS:
            return timer_names(detail, MEMBER_TIMERS[event])
        is_fenced = has_silent_broker and event in ("partition_leader", "out_of_sync")
        return timer_names(broker, "session_timeout") if is_fenced else ()


class LeaderFinder:
    """Finds the current leader for the fault `crash: {leader: …}`."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self._cluster, self._name = cluster, name

    def leader(self) -> str | None:
        """Return the instance that leads the first partition of the first topic, or None."""
        K = self._cluster.env.tables.broker_tables.get(self._name)
        if K is None or not K.replica[K.partition[0].serving].leads:
            return None
        return self._cluster.instances_of(self._name)[int(K.replica[K.partition[0].serving].broker)]

    def replica_set(self) -> list[str]:
        """Return the instances that have a replica of that partition."""
        K, brokers = self._cluster.env.tables.broker_tables[self._name], self._cluster.instances_of(self._name)
        first, count = int(K.partition[0].first_replica), int(K.partition[0].replicas)
        return [brokers[int(K.replica[row].broker)] for row in range(first, first + count)]


def _set_fields(row: Any, **fields: Any) -> None:
    for name, value in fields.items():
        row[name] = value


def _timer_phase(K: Any, event: int) -> float:
    """Return the phase of a cluster-wide timer, between 0 and 1. Other draws of the cluster count from 0 upwards."""
    return draw(K.key, -1 - event)


def _check_table_size(table: str, count: int) -> None:
    if count > TABLES[table][1]:
        most = f"{count:,} rows of its table `{table}`; at most {TABLES[table][1]:,}"
        raise DsimError(f"Kafka needs {most}. Give it fewer partitions, clients or max_poll_records")


def _place_replicas(partition: int, replicas: int, zones: Sequence[str]) -> list[int]:
    """Return the brokers of a partition, its preferred leader first.

    As in `StripedReplicaPlacer` with each broker's zone as its `broker.rack`, an even spread over zones comes first,
    and an even spread over brokers second.
    """
    brokers = len(zones)
    chosen = [partition % brokers]
    others = [(partition + 1 + (partition // brokers + n) % (brokers - 1)) % brokers for n in range(brokers - 1)]
    while len(chosen) < replicas:
        chosen.append(min(others, key=lambda other: sum(zones[other] == zones[broker] for broker in chosen)))
        others.remove(chosen[-1])
    return chosen


class _TableBuilder:
    def __init__(self, S: Any, K: Any, logs: KafkaRules) -> None:
        self.S, self.K, self.logs = S, K, logs
        self.service = int(S.instance[S.broker[K.row].instance].service)
        self.cursors = self.slots = 0
        self.joins: dict[str, int] = {}

    def fill_tables(self) -> None:
        S, K = self.S, self.K
        brokers = S.service[self.service]
        K.brokers, K.first_controller = brokers.instance_count, S.service[self.service + 1].first_instance
        K.controller = K.first_controller
        for b in range(K.brokers):
            _set_fields(K.broker[b], instance=brokers.first_instance + b, in_touch=1)
            schedule_event(S, K, self._random_timer_phases(1)[0] * K.flush, tables.FLUSHING, b, 0)
        schedule_event(S, K, self._random_timer_phases(1)[0] * K.replica_lag / 2.0, tables.CHECKED, 0, 0)
        schedule_event(S, K, K.retention_check * _timer_phase(K, tables.CLEANED), tables.CLEANED, 0, 0)
        schedule_event(S, K, BALANCE_S * _timer_phase(K, tables.BALANCED), tables.BALANCED, 0, 0)
        _check_table_size("topic", len(self.logs.queues) + 1)
        for t, (name, topic) in enumerate(self.logs.queues.items()):
            self._add_topic(t, name, topic)
        K.connections_each = K.partitions
        self._add_producers()
        for g, group in enumerate(self.logs.groups):
            self._add_consumer_group(g, group)

    def _random_timer_phases(self, count: int) -> np.ndarray:
        """Draw the initial phases of `count` periodic timers, between 0 and 1."""
        with np.errstate(over="ignore"):
            return np.array([draw_uniform(self.K) for _ in range(count)])

    def _add_topic(self, t: int, name: str, topic: Topic) -> None:
        own = [g for g, group in enumerate(self.logs.groups) if group.topic == name]
        _set_fields(
            self.K.topic[t],
            first_partition=self.K.partitions,
            partitions=topic.partitions,
            first_group=own[0],
            groups=len(own),
            min_insync=topic.min_insync,
            unclean=topic.unclean_election,
            acks=topic.acks,
            idempotent=topic.is_idempotent,
            sticky=topic.partitioner == "sticky",
            batch_records=topic.batch_records,
            most_flying=topic.in_flight if topic.acks else ceil(SOCKET_BYTES / topic.size_bytes),
            most_batches=min(topic.buffer_bytes // topic.batch_room_bytes, TABLES["batch"][1]),
            retries=topic.retries,
            segment_records=topic.segment_size_bytes // topic.size_bytes,
            segment=topic.segment_s,
            max_block=topic.max_block_s,
            bytes=topic.size_bytes,
            linger=topic.linger_s,
            request_timeout=topic.request_timeout_s,
            delivery_timeout=topic.delivery_timeout_s,
            retention=topic.retention_s or inf,
        )
        for _ in range(topic.partitions):
            self._add_partition(t, topic.replicas or 1)

    def _add_partition(self, t: int, replicas: int) -> int:
        """Add a partition and return its row."""
        K = self.K
        p, first, brokers = int(K.partitions), int(K.replicas), int(K.brokers)
        _check_table_size("partition", p + 1)
        _check_table_size("replica", first + replicas)
        K.partitions, K.replicas = p + 1, first + replicas
        _set_fields(K.partition[p], topic=t, first_replica=first, replicas=replicas, in_sync=replicas)
        _set_fields(K.partition[p], leader=first, serving=first, first=NONE, last=NONE)
        for n, broker in enumerate(_place_replicas(p, replicas, self.logs.zones or ("",) * brokers)):
            _set_fields(K.replica[first + n], partition=p, broker=broker, in_sync=1, leads=n == 0)
        return p

    def _add_producers(self) -> None:
        """Create a producer for each process and each traffic source that calls the brokers."""
        S, K = self.S, self.K
        clients = []
        instances, channel_counts, callees = S.instance[: S.instances], S.service["channel_count"], S.channel["service"]
        columns = (instances[name].tolist() for name in ("service", "channels", "node"))  # records are slow to read
        for row, (service, first, node) in enumerate(zip(*columns, strict=True)):
            if service != NONE and self.service in callees[first : first + channel_counts[service]].tolist():
                clients.append((row, row, node))
        for row in np.flatnonzero(S.source["target_count"]).tolist():
            targets = S.branch["pc"][S.source[row].targets :][: S.source[row].target_count]
            if self.service in S.edge["service"][targets]:
                clients.append((ATTEMPTS + row, NONE, NODES + row))
        _check_table_size("producer", len(clients))
        _check_table_size("connection", len(clients) * K.connections_each)
        K.producers = len(clients)
        for number, (client, row, place) in enumerate(clients):
            K.producer_of[client] = number
            _set_fields(K.producer[number], instance=row, place=place, first=NONE, last=NONE)
            connections = K.connection[number * K.connections_each : (number + 1) * K.connections_each]
            _set_fields(
                connections,
                producer=number,
                partition=np.arange(len(connections)),
                leader=K.partition["leader"][: len(connections)],
            )
            _set_fields(connections, first=NONE, last=NONE, unsent=NONE, served=NONE, first_blocked=NONE)

    def _add_consumer_group(self, g: int, group: ConsumerGroup) -> None:
        S, K = self.S, self.K
        t, q = list(self.logs.queues).index(group.topic), K.first_queue + g
        partitions = K.topic[t].first_partition + np.arange(K.topic[t].partitions)
        coordinator = self._add_partition(len(self.logs.queues), min(OFFSETS_REPLICAS, K.brokers))
        K.groups = g + 1
        _set_fields(S.queue[q], ready_head=NONE, ready_tail=NONE, returned_head=NONE, dead_letters=NONE)
        _set_fields(
            K.group[g], topic=t, coordinator=coordinator, first_cursor=self.cursors, first_member=K.members, join=NONE
        )
        _check_table_size("cursor", self.cursors + len(partitions))
        cursors = range(self.cursors, self.cursors + len(partitions))
        self.cursors = cursors.stop
        _set_fields(K.cursor[cursors.start : cursors.stop], group=g, partition=partitions)
        _set_fields(
            K.cursor[cursors.start : cursors.stop], head=NONE, tail=NONE, position=NONE, owner=NONE, target=NONE
        )
        rows = np.flatnonzero(S.consumer["queue"][: S.consumers] == q)
        edges = S.consumer["edge"][rows]
        for edge, (service, how) in zip(dict.fromkeys(edges), group.services.items(), strict=True):
            K.group[g].assignor = ("range", "cooperative", "consumer").index(how.assignor)
            self._add_window_join(g, service, how)
            for c in rows[edges == edge]:
                self._add_group_members(g, int(c), how)
        K.group[g].members = K.members - K.group[g].first_member
        K.group[g].most_busy = len(partitions) * max((how.slots for how in group.services.values()), default=1)
        groups.assign_partitions(K, g)
        is_new = all(how.commit == "manual" and how.reset for how in group.services.values())
        for c in cursors:
            groups.set_owner(K, c, K.cursor[c].target)
            K.cursor[c].has_no_offset = is_new

    def _add_window_join(self, g: int, service: str, how: Poll) -> None:
        if (window := how.window) is not None:
            self.K.group[g].join = j = self.joins.setdefault(service, len(self.joins))
            _set_fields(self.K.join[j], head=NONE, size=window.size_s, grace=window.grace_s, idle=window.idle_s or inf)

    def _add_group_members(self, g: int, c: int, how: Poll) -> None:
        """Create the group members of one consumer instance."""
        K, consumer = self.K, self.S.consumer[c]
        consumer.first, consumer.last = K.members, K.members + how.consumers - 1
        _check_table_size("member", K.members + how.consumers)
        _check_table_size("polled", self.slots + how.consumers * how.max_poll_records)
        members = K.member[K.members : K.members + how.consumers]
        _set_fields(members, group=g, consumer=c, instance=consumer.instance, first=NONE, last=NONE, call=NONE)
        _set_fields(members, lane=np.arange(len(members)), most_running=how.slots, first_call=NONE, last_call=NONE)
        _set_fields(members, state=tables.IDLE if consumer.up else tables.OFF, heard=consumer.up, listed=consumer.up)
        _set_fields(members, slots=self.slots + how.max_poll_records * np.arange(len(members)))
        _set_fields(members, max_records=how.max_poll_records, max_poll=how.max_poll_interval_s, tries=how.max_attempts)
        _set_fields(members, session=how.session_timeout_s, heartbeat=how.heartbeat_interval_s, static=how.static)
        _set_fields(
            members, commit=("auto", "after", "before", "manual").index(how.commit), skips=how.reset != "earliest"
        )
        _set_fields(
            members,
            commit_interval=how.commit_interval_s,
            beat=-how.heartbeat_interval_s * self._random_timer_phases(len(members)),
        )
        _set_fields(members, commit_due=how.commit_interval_s * self._random_timer_phases(len(members)))
        K.members += how.consumers
        self.slots += how.consumers * how.max_poll_records
