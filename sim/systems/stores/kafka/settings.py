"""Scenario settings for Kafka topics and consumers. Kafka's own property names are accepted as aliases.

Defaults: `ProducerConfig.java`, `ConsumerConfig.java` and `GroupCoordinatorConfig.java` of Kafka 4.0. Kafka's consumer
leaves failures to the application; here it handles them as Spring for Apache Kafka 3.3 does (`DefaultErrorHandler`).
"""

from collections.abc import Iterator, Mapping, MutableMapping
from dataclasses import dataclass
from math import inf
from typing import Any, ClassVar, Literal

from sim.core.errors import InputProblem
from sim.core.parameters import NEVER, SIZE, Settings, choice_setting, required_setting, setting, words
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.tuning import BATCH_SIZE, CONCURRENCY_CAP, INTERVAL, LEASE, Tuning
from sim.model.messaging import Consuming
from sim.systems.registries.form import MAX_SERVERS, check_outlasts_renewal
from sim.systems.stores.kafka import properties

ALL = -1
"""Numeric value of `acks: all`."""
MAX_PARTITIONS = 4096
MAX_RECORDS_AT_ONCE = 10_000
"""Maximum number of records in a batch or a poll."""
_MAX_HELD_RECORDS = 50_000
MAX_RETRIES = 2**31 - 1
DELIVERY_S = 120.0
ASSIGNORS = words("range", "cooperative", "consumer") | {
    "classic": "range",
    "RangeAssignor": "range",
    "cooperative-sticky": "cooperative",
    "CooperativeStickyAssignor": "cooperative",
    "org.apache.kafka.clients.consumer.RangeAssignor": "range",
    "org.apache.kafka.clients.consumer.CooperativeStickyAssignor": "cooperative",
}
_COORDINATOR = "Kafka, GroupCoordinatorConfig"
_CONSUMER_PROTOCOL = {
    "session_timeout": LEASE.within(45.0, 60.0, _COORDINATOR),
    "heartbeat": INTERVAL.within(5.0, 15.0, _COORDINATOR),
}
"""With `group.protocol: consumer`, the broker sets these timers, within `group.consumer.min.session.timeout.ms` and its
siblings. The ranges are their defaults."""


def _duration_setting(meaning: str, default: float | None, *also: str, **rule: Any) -> Any:
    rule.setdefault("above", 0)
    return setting("duration", meaning, default, also=also, **rule)


@dataclass(frozen=True, slots=True)
class Topic(Settings):
    """Settings of a topic and its producers. None means the store's default."""

    partitions: int = setting(
        "integer", "number of partitions", 1, at_least=1, at_most=MAX_PARTITIONS, also=("num.partitions",)
    )
    replicas: int | None = setting(
        "integer",
        "number of replicas of each partition",
        None,
        at_least=1,
        at_most=MAX_SERVERS,
        example="3",
        left_out="3, or all brokers",
        also=("replication.factor", "default.replication.factor", "replication factor"),
    )
    min_insync: int = setting(
        "integer", "minimum number of in-sync replicas", 1, at_least=1, also=("min.insync.replicas",)
    )
    unclean_election: bool = setting(
        "flag",
        "an out-of-sync replica may become leader if no other can",
        False,
        also=("unclean.leader.election.enable",),
    )
    retention_s: float | None = _duration_setting(
        "minimum time for which a message is retained",
        7 * 86400.0,
        "retention.ms",
        "log.retention.ms",
        "log.retention.minutes",
        "log.retention.hours",
        words=NEVER,
    )
    segment_s: float = _duration_setting(
        "age at which a log segment is rolled", 7 * 86400.0, "segment.ms", "log.roll.ms", "log.roll.hours"
    )
    segment_size_bytes: float = setting(
        "size", "size at which a log segment is rolled", 2.0**30, also=("segment.bytes", "log.segment.bytes"), **SIZE
    )
    size_bytes: float = setting("size", "size of a message", 1000.0, **SIZE)
    acks: int = setting(
        "integer",
        "replicas that must have a message before a publish returns",
        ALL,
        at_least=ALL,
        at_most=1,
        words={"all": ALL},
    )
    idempotent: bool = setting("flag", "a retried batch is not written twice", True, also=("enable.idempotence",))
    partitioner: Literal["key", "sticky"] = choice_setting("how a message's partition is chosen", "key", "sticky")
    linger_s: float | None = _duration_setting(
        "how long a batch waits for more messages",
        None,
        "linger.ms",
        above=None,
        at_least=0,
        example="5ms",
        left_out="`5ms` (3.9: `0s`)",
    )
    batch_bytes: float = setting(
        "size",
        "maximum size of a batch; 0 disables batching",
        16384.0,
        also=("batch.size",),
        at_least=0,
        at_most=SIZE["at_most"],
    )
    in_flight: int = setting(
        "integer",
        "maximum in-flight batches per producer and partition",
        5,
        at_least=1,
        at_most=1000,
        also=("max.in.flight.requests.per.connection",),
    )
    request_timeout_s: float = _duration_setting(
        "time after which a producer retries a batch", 30.0, "request.timeout.ms"
    )
    delivery_timeout_s: float | None = _duration_setting(
        "time after which a producer gives up a batch",
        None,
        "delivery.timeout.ms",
        example="2min",
        left_out="`2min`, or `request_timeout` + `linger` if that is more",
    )
    retries: int = setting(
        "integer",
        "maximum number of retries of a batch",
        MAX_RETRIES,
        at_least=0,
        at_most=MAX_RETRIES,
        example="3",
        left_out="unlimited",
    )
    buffer_bytes: float = setting("size", "memory of a producer for batches", 2.0**25, also=("buffer.memory",), **SIZE)
    max_block_s: float = _duration_setting(
        "how long a `publish` waits for buffer space before it fails", 60.0, "max.block.ms", above=None, at_least=0
    )
    max_message_size_bytes: float = setting(
        "size", "largest record that a process can send", 2.0**20, also=("max.request.size",), **SIZE
    )

    @classmethod
    def adopt(cls, given: MutableMapping[str, Any]) -> Iterator[InputProblem]:
        return properties.translate_kafka_properties(given, properties.TOPIC)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if given.get("idempotent") and self.idempotent and not self.is_idempotent:
            text = "needs acks: all, retries above 0 and in_flight of at most 5, as Kafka demands; remove it"
            yield InputProblem(("idempotent",), text)
        if (self.delivery_timeout_s or inf) < self.request_timeout_s + (self.linger_s or 0.0):
            yield InputProblem(("delivery_timeout",), "must be at least request_timeout + linger, as Kafka demands")
        if self.buffer_bytes < self.batch_room_bytes:
            key = next(key for key in ("buffer", "batch", "size") if key in given)
            yield InputProblem((key,), "buffer must be at least batch and size, or Kafka refuses each message")
        if "retries" in given and self.acks == 0:
            yield InputProblem(("retries",), "with acks: 0 nothing is sent again; remove it", is_idle=True)

    @property
    def is_idempotent(self) -> bool:
        """Whether idempotence is in effect. Conflicting settings disable it silently (KIP-679), except that
        Kafka 4 rejects more than 5 batches in flight."""
        return self.idempotent and self.acks == ALL and self.in_flight <= 5 and self.retries > 0

    @property
    def batch_room_bytes(self) -> float:
        """Bytes of the producer's buffer that one batch occupies."""
        return max(self.batch_bytes, self.size_bytes)

    @property
    def batch_records(self) -> int:
        return min(max(int(self.batch_bytes // self.size_bytes), 1), MAX_RECORDS_AT_ONCE)


@dataclass(frozen=True, slots=True)
class Window(Settings):
    """Tumbling windows in event time, which is the arrival time of the request (`windows.py`)."""

    size_s: float = required_setting("duration", "length of each window", above=0, example="10s")
    grace_s: float = _duration_setting(
        "how far the watermark stays behind the newest message", 0.0, above=None, at_least=0
    )
    idle_s: float | None = _duration_setting(
        "idle time after which a partition no longer holds back the watermark", None, words=NEVER, example="5s"
    )


@dataclass(frozen=True, slots=True)
class Poll(Consuming):
    """Settings with which the instances of a service consume a topic."""

    _product_defaults: ClassVar = {"Kafka": ("session_timeout", "max_poll_interval")}

    group: str | None = setting(
        "name", "its consumer group", None, example="billing", left_out="the service's name", also=("group.id",)
    )
    consumers: int = setting(
        "integer",
        "consumers in each instance",
        1,
        at_least=1,
        at_most=1000,
        also=("concurrency",),
        tuning=CONCURRENCY_CAP,
    )
    assignor: Literal["range", "cooperative", "consumer"] = setting(
        "word",
        "how partitions move between consumers",
        "range",
        words=ASSIGNORS,
        also=("partition.assignment.strategy", "group.protocol"),
    )
    static: bool = setting(
        "flag", "an instance that restarts within its session keeps its partitions", False, also=("group.instance.id",)
    )
    max_poll_records: int = setting(
        "integer",
        "messages that one poll takes",
        500,
        at_least=1,
        at_most=MAX_RECORDS_AT_ONCE,
        also=("max.poll.records",),
        tuning=BATCH_SIZE,
    )
    max_poll_interval_s: float = _duration_setting(
        "maximum time between polls before a consumer loses its partitions", 300.0, "max.poll.interval.ms", tuning=LEASE
    )
    session_timeout_s: float = _duration_setting(
        "time without heartbeats after which a consumer loses its partitions",
        45.0,
        "session.timeout.ms",
        "group.consumer.session.timeout.ms",
        tuning=LEASE.within(6.0, 1800.0, _COORDINATOR),
    )
    heartbeat_s: float | None = _duration_setting(
        "interval between a consumer's heartbeats",
        None,
        "heartbeat.interval.ms",
        "group.consumer.heartbeat.interval.ms",
        example="3s",
        left_out="`3s` (`consumer`: `5s`)",
        tuning=INTERVAL,
    )
    commit: Literal["auto", "after", "before", "manual"] = setting(
        "word",
        "when offsets are committed; `manual`: by a process",
        "auto",
        words=words("auto", "after", "before", "manual") | {"true": "auto", "false": "after"},
        also=("enable.auto.commit",),
    )
    commit_interval_s: float = _duration_setting(
        "interval between commits with `commit: auto`", 5.0, "auto.commit.interval.ms"
    )
    reset: Literal["latest", "earliest"] | None = setting(
        "word",
        "where a consumer resumes if its next message was deleted, or with `commit: manual` before its first commit",
        None,
        example="earliest",
        left_out="`latest`, in a group that has committed before the run",
        words=words("latest", "earliest"),
        also=("auto.offset.reset",),
    )
    failed: Literal["requeue", "discard"] = setting(
        "word",
        "what happens to a message whose handler fails",
        "requeue",
        words=words("requeue", "discard") | {"acknowledge": "discard"},
    )
    retries: int = setting("integer", "retries of a failed message before it is skipped", 9, at_least=0, at_most=10**6)
    window: Window | None = setting(
        "settings",
        "time windows of the stream join over the consumed topics",
        None,
        of=Window,
        example="{size: 10s, grace: 2s}",
    )
    concurrent: int = setting(
        "integer",
        "messages or batches that each consumer handles at once, in any order",
        1,
        at_least=1,
        at_most=MAX_RECORDS_AT_ONCE,
        example="64",
        tuning=CONCURRENCY_CAP,
    )

    @classmethod
    def adopt(cls, given: MutableMapping[str, Any]) -> Iterator[InputProblem]:
        return properties.translate_kafka_properties(given, properties.CONSUMER)

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        for problem in check_outlasts_renewal(
            "session_timeout", self.session_timeout_s, "heartbeat", self.heartbeat_interval_s
        ):
            yield (
                problem if "session_timeout" in given else InputProblem(("heartbeat",), "must be below session_timeout")
            )
        if "commit_interval" in given and self.commit != "auto":
            when = "by the process" if self.commit == "manual" else f"{self.commit} each poll is processed"
            yield InputProblem(
                ("commit_interval",),
                f"offsets are committed {when}; remove it",
                is_idle=True,
            )
        if self.slots > _MAX_HELD_RECORDS:
            text = f"a consumer would hold {self.slots:,} messages; must be at most {_MAX_HELD_RECORDS:,}"
            yield InputProblem(("concurrent",), f"{text}; lower it, or the size of a batch")
        if "retries" in given and self.failed == "discard":
            yield InputProblem(("retries",), "a message that fails is skipped at once; remove retries", is_idle=True)

    def _tuning_of(self, key: str) -> Tuning | None:
        declared = self.parameters[key].tuning
        return _CONSUMER_PROTOCOL.get(key, declared) if self.assignor == "consumer" else declared

    @property
    def heartbeat_interval_s(self) -> float:
        return self.heartbeat_s or (5.0 if self.assignor == "consumer" else 3.0)

    @property
    def max_attempts(self) -> int:
        """Number of attempts for a message that always fails."""
        return 1 if self.failed == "discard" else 1 + self.retries

    @property
    def at_once(self) -> int:
        return self.consumers

    @property
    def lanes(self) -> int:
        return self.consumers

    @property
    def slots(self) -> int:
        """A consumer collects its next batch while the others run."""
        return self.batch.size * (self.concurrent + 1) if self.batch else self.concurrent

    @property
    def most_batches(self) -> int:
        return self.concurrent

    def group_of(self, service: str) -> str:
        return self.group or service


MODEL_FIELDS[Poll] = stored_names("group consumers")
