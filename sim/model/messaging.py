"""Message queue settings: the interface of brokers, and how services consume from them."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, Literal

from sim.core.names import BacklogName, Endpoint
from sim.core.parameters import NEVER, Settings, choice_setting, setting
from sim.core.timer_names import TimerNames
from sim.core.tuning import CONCURRENCY_CAP
from sim.model.jobs import ItemBatch, JobRetry, retry_setting
from sim.model.nodes.instances import Instance

if TYPE_CHECKING:
    from sim.core.errors import InputProblem

MOST_PREFETCH = 2000
"""Prefetch limit that quorum queues apply to consumers that ask for more, or for no limit."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Consuming(Settings):
    """How a service consumes a queue. Each kind of broker has a subclass with its keys."""

    batch: ItemBatch | None = setting(
        "settings",
        "collect messages, run the handler once for all, and then acknowledge them",
        None,
        of=ItemBatch,
        words=NEVER,
        example="{size: 500, wait: 200ms}",
    )

    @property
    def batch_size(self) -> int:
        return self.batch.size if self.batch else 1

    @property
    def retry_policy(self) -> JobRetry | None:
        """The delayed retries of a failed message, if the broker has them."""
        return None

    @property
    def lanes(self) -> int:
        """The number of independent consumers in an instance. Each collects its own batches."""
        return 1

    @property
    def slots(self) -> int:
        """The number of messages that a consumer can hold for each of `at_once`."""
        return 1

    @property
    def most_batches(self) -> int:
        """The number of batches that a consumer runs at once; 0 if only its workers and its prefetch limit that."""
        return 0

    def most_runs(self, broker_limit: int) -> int:
        """Return how often the handler runs for a message that always fails."""
        if self.retry_policy:
            return self.retry_policy.attempts
        return broker_limit if self.requeues_failures else 1

    @property
    def at_once(self) -> int:
        """Maximum number of messages that one instance processes concurrently."""
        raise NotImplementedError

    @property
    def requeues_failures(self) -> bool:
        """Whether the broker delivers a message again after its handler has failed."""
        return False

    def group_of(self, service: str) -> str:
        """Return a service's consumer group, or an empty string if the broker has no consumer groups."""
        return ""


def failed_setting() -> Any:
    """Declare the key `failed` of a consumer that prefetches."""
    meaning = "what happens to a message whose handler fails; `acknowledge` drops it without a dead letter"
    return choice_setting(meaning, "requeue", "discard", "acknowledge")


@dataclass(frozen=True, slots=True, kw_only=True)
class Prefetching(Consuming):
    """The settings of a consumer that takes single messages from its broker, and acknowledges each one."""

    if TYPE_CHECKING:  # the subclasses declare these keys, each in its own order

        @property
        def prefetch(self) -> int: ...
        @property
        def failed(self) -> str: ...
        @property
        def retry(self) -> JobRetry | None: ...

    prefetch_per_worker: int | None = setting(
        "integer",
        "sets `prefetch` to this many messages for each of the service's workers, unless `prefetch` is given",
        None,
        at_least=0,
        at_most=MOST_PREFETCH,
        words=NEVER,
        example="4",
        also=("prefetch multiplier",),
    )
    ack: Literal["after", "before"] = choice_setting(
        "whether a message is acknowledged after its job, or before it, so that a crash loses the job",
        "after",
        "before",
    )
    on_stop: Literal["finish", "requeue", "requeue_at_exit"] = choice_setting(
        "what a consumer that stops does with the prefetched jobs that it has not begun",
        "finish",
        "requeue",
        "requeue_at_exit",
    )
    stop_timeout_s: float | None = setting(
        "duration",
        "a consumer that stops interrupts its jobs after this time, and requeues them",
        None,
        above=0,
        words=NEVER,
        example="25s",
    )
    _acknowledged: int = 0
    """The number of running jobs that no longer count against `prefetch`, at most."""

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        from sim.core.errors import InputProblem

        if self.batch_size > self.at_once:
            text = f"got {self.batch_size}, but an instance holds at most {self.at_once} messages (prefetch)"
            yield InputProblem(("batch", "size"), f"{text}; must be at most {self.at_once}")
        if self.retry and self.failed == "discard":
            yield InputProblem(("failed",), "got discard, but `retry` repeats a failed message; remove one of them")
        elif self.ack == "before" and not self.retry and given.get("failed", "acknowledge") != "acknowledge":
            text = f"got {self.failed}, but with `ack: before` the broker no longer has a message when its job fails"
            yield InputProblem(("failed",), f"{text}; write ack: after, or repeat the job with `retry`")
        if self.batch and self.stop_timeout_s:
            yield InputProblem(("batch",), "a batch cannot be interrupted; write stop_timeout: none")

    @property
    def retry_policy(self) -> JobRetry | None:
        return self.retry

    @property
    def at_once(self) -> int:
        return min(self.prefetch + self._acknowledged, MOST_PREFETCH)

    @property
    def requeues_failures(self) -> bool:
        return self.retry is not None or (self.failed == "requeue" and self.ack == "after")

    @property
    def acknowledges_failures(self) -> bool:
        """Whether a message that the consumer gives up is dropped, even if its queue has a dead-letter queue."""
        return self.failed == "acknowledge" or (self.ack == "before" and self.retry is None)


@dataclass(frozen=True, slots=True)
class Consume(Prefetching):
    """Consumer settings: each instance holds up to `prefetch` unacknowledged messages.

    If a handler fails, its message is put back into the queue (`requeue`), rejected (`discard`) or acknowledged.
    """

    prefetch: int = setting(
        "integer",
        "unacknowledged messages per instance, at most",
        MOST_PREFETCH,
        at_least=1,
        at_most=MOST_PREFETCH,
        example="20",
        tuning=CONCURRENCY_CAP,
    )
    failed: Literal["requeue", "discard", "acknowledge"] = failed_setting()
    retry: JobRetry | None = retry_setting()  # noqa: RUF009
    queue_order: Literal["independent", "strict"] = choice_setting(
        "`strict`: the queues with this value share one `prefetch`, and the first that is listed is emptied first",
        "independent",
        "strict",
    )


@dataclass(frozen=True, slots=True)
class Consumption:
    """One queue that a service consumes, with its endpoint that handles the messages."""

    broker: str
    queue: str
    endpoint: str
    how: Consuming
    shard_of: str = ""
    """The sharded service, if the consumer is a shard. It then has its own backlog, with the messages of its keys."""
    share: float = 1.0
    """That shard's share of the keys."""
    jobs: tuple[tuple[str, str], ...] = ()
    """The kinds of job that publishers name for this queue, in alphabetical order, each with its endpoint here."""
    region: str = ""
    """The region of the broker, if it is a copy that only the service's instances in that region consume."""
    _instances: tuple[str, ...] = ()
    """These instances, including spares."""

    def consumers_among(self, instances: Sequence[Instance]) -> list[Instance]:
        """Return those of a service's instances that consume the queue."""
        names = set(self._instances)
        return [instance for instance in instances if not self.region or instance.name in names]

    @property
    def endpoints(self) -> tuple[str, ...]:
        """The endpoint for each kind of job, by its ordinal. The first handles the messages that name none."""
        return self.endpoint, *(endpoint for _, endpoint in self.jobs)

    def backlog(self, service: str) -> str:
        """Return the name of the backlog of messages that wait for `service`."""
        group = self.how.group_of(service) or (service if self.shard_of else "")
        return str(BacklogName(Endpoint(self.broker, self.queue), group))


class BrokerRules(ABC):
    """Interface of a message broker: its queues, each of which is also an endpoint, and its delivery rules.

    The kernel owns the tables and tracks each request until its messages are handled (`sim.kernel.messaging.queues`).
    Compiled code in the broker's own package decides when a message is confirmed, who receives it, and what a crash
    loses.
    """

    __slots__ = ()
    queues: Mapping[str, Any]
    """Settings of each queue, by name."""
    has_library: ClassVar[bool] = False
    """Whether the broker model includes the client library, and so carries messages all the way from publisher to
    consumer (`sim.kernel.messaging.queues`)."""

    delivers_in_process: ClassVar[bool] = False
    """Whether the broker's rules carry messages to consumers, and so see the end of every handler."""
    spreads_keyless_messages: ClassVar[bool] = False
    """Whether a value that a process sends without a key goes to any partition, whatever the key of its request."""
    assigns_ids: ClassVar[bool] = False
    """Whether each accepted copy of a message gets its own id."""

    def message_problem(self, queue: str, value: object, value_bytes: int, key_bytes: int) -> str | None:
        """Return why the broker or its client library refuses the message of a process, or None."""
        return None

    def in_zones(self, zones: tuple[str, ...]) -> BrokerRules:
        """Return these rules for brokers in the given zones, one for each instance."""
        return self

    def split_queue(self, queue: str, shards: Sequence[str]) -> BrokerRules:
        """Return these rules with a queue for each shard of a consumer, for a broker without consumer groups."""
        parts, queues = [f"{queue}/{shard}" for shard in shards], dict[str, Any]()
        for name, settings in self.queues.items():
            queues |= dict.fromkeys(parts if name == queue else [name], settings)
        return replace(self, queues=queues)  # type: ignore[type-var]

    def read_by(self, consumers: Sequence[tuple[str, Consumption]]) -> BrokerRules:
        """Return a copy of the broker's delivery rules configured for its consumers, given as (service, consumption)
        pairs."""
        return self

    def backlogs(self, broker: str) -> list[str]:
        """Return the names of the backlogs, one per queue or per consumer group. Each gets a row in the kernel's
        queues."""
        return [f"{broker}.{queue}" for queue in self.queues]

    def is_keyed(self, queue: str) -> bool:
        """Return whether all messages with the same key go to one consumer of a group."""
        return False

    def most_at_once(self, queue: str) -> float:
        """Return how many consumers of one group can process a queue concurrently."""
        return float("inf")

    def last_resorts(self) -> Collection[str]:
        """Return the queues that the broker fills itself and that need no consumer, such as dead-letter queues."""
        return ()

    @abstractmethod
    def deliveries(self, queue: str, consumers: Sequence[tuple[int, Any]]) -> list[tuple[float, int]]:
        """Return each consumer's share of the messages and its maximum deliveries of a failing message, for `explain`.

        `consumers` holds the number of instances and the settings of each service that consumes the queue.
        """

    @abstractmethod
    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> Any:
        """Set `rules` and `own` in the broker's kernel row, and complete the rows of its `queues` and their consumers.

        `key` is its random key. Return any tables of its own: the run keeps them and passes them to the methods below
        as `own`.
        """

    def lag(self, own: Any, row: int) -> int | None:
        """Return the consumer lag that an autoscaler sees for the queue at index `row`, or None to use the number of
        unhandled messages."""
        return None

    def counts(self, own: Any, row: int) -> dict[str, int]:
        """Return the broker's extra counters for a queue row. The answer prints those that its store declares.

        For a partitioned queue, also return how its messages are spread over partitions and consumers at the end of the
        run.
        """
        return {}

    def news(self, own: Any, what: int, subject: int, detail: int, instances: Sequence[str]) -> tuple[str, str, str]:
        """Decode a broker event from the kernel (SIGNAL_NEWS) into the event name, subject and detail for the event
        log. `instances` holds all instance names by index."""
        raise NotImplementedError

    def timers_of(self, broker: str, event: str, detail: str, *, has_silent_broker: bool) -> TimerNames:
        """Return the timers that made an event of `news` happen."""
        return ()
