"""The scenario keys of an SQS queue and of its consumers."""

from dataclasses import dataclass
from typing import ClassVar, Literal

from sim.core.parameters import NEVER, Settings, choice_setting, setting
from sim.core.stored_names import MODEL_FIELDS, stored_names
from sim.core.tuning import CONCURRENCY_CAP, LEASE
from sim.model.jobs import JobRetry, retry_setting
from sim.model.messaging import MOST_PREFETCH, Prefetching, failed_setting


@dataclass(frozen=True, slots=True)
class SqsQueue(Settings):
    """The settings of a standard queue."""

    _product_defaults: ClassVar = {"SQS": ("visibility_timeout",)}

    visibility_timeout_s: float = setting(
        "duration", "how long a received message stays hidden", 30.0, at_least=0, at_most=12 * 3600.0, tuning=LEASE
    )
    max_receives: int | None = setting(
        "integer",
        "receives after which a message moves to the dead-letter queue",
        None,
        at_least=1,
        at_most=1000,
        words=NEVER,
        example="5",
        also=("max receive count", "maxReceiveCount"),
    )
    dead_letters: str | None = setting("name", "the dead-letter queue", None, words=NEVER, example="failed")
    old_receipts: Literal["delete", "ignore"] = choice_setting(
        "what a delete does if the message has since been received again", "delete", "ignore"
    )


@dataclass(frozen=True, slots=True)
class SqsConsumer(Prefetching):
    """The settings of a consumer, each instance of which holds up to `prefetch` received messages."""

    prefetch: int = setting(
        "integer",
        "received messages per instance, at most",
        10,
        at_least=1,
        at_most=MOST_PREFETCH,
        example="4",
        tuning=CONCURRENCY_CAP,
    )
    failed: Literal["requeue", "discard", "acknowledge"] = failed_setting()
    retry: JobRetry | None = retry_setting()  # noqa: RUF009


MODEL_FIELDS[SqsConsumer] = stored_names("prefetch")
