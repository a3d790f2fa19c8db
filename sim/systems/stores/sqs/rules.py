"""The entry point of SQS for the kernel (`sim.kernel.messaging.queues`), and the code that fills its tables."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from sim.core.compiled.jit import CompilationUnit, i8, kernel, void
from sim.kernel.messaging.deliveries import JOB_BEGINS
from sim.kernel.messaging.queues import BROKERS
from sim.kernel.rpc.calls import start_call
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.events import wake_task
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.tables import STATE
from sim.model.messaging import BrokerRules
from sim.systems.stores.environment import KINDS
from sim.systems.stores.sqs import consumers, messages, tables
from sim.systems.stores.sqs.settings import SqsConsumer, SqsQueue
from sim.systems.stores.sqs.tables import SQS, SQS_QUEUE, queue_state, store_state

ENDLESS = 1_000_000
"""Stands for the number of deliveries of an always-failing message in a queue without a dead-letter queue."""

_MAX_MESSAGE_BYTES = 2**20
_INVALID_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""The limits of `MessageBody` in the API reference of SendMessage."""


@dataclass(frozen=True, slots=True)
class SqsRules(BrokerRules):
    """The queues of one SQS store."""

    queues: Mapping[str, SqsQueue]

    delivers_in_process = True
    assigns_ids = True

    def message_problem(self, queue: str, value: object, value_bytes: int, key_bytes: int) -> str | None:
        if not 0 < value_bytes <= _MAX_MESSAGE_BYTES:
            return f"the message has {value_bytes:,} bytes; must have 1 to {_MAX_MESSAGE_BYTES:,}"
        if isinstance(value, str) and (found := _INVALID_CHARACTER.search(value)):
            return f"the message has the character {found[0]!r}, which SQS does not allow"
        return None

    def last_resorts(self) -> Collection[str]:
        return {queue.dead_letters for queue in self.queues.values() if queue.dead_letters is not None}

    def deliveries(self, queue: str, consumers: Sequence[tuple[int, SqsConsumer]]) -> list[tuple[float, int]]:
        instances, most = sum(count for count, _ in consumers), self.queues[queue].max_receives or ENDLESS
        return [(count / instances, how.most_runs(most)) for count, how in consumers]

    def lower(self, S: Any, row: int, queues: Mapping[str, int], key: Any) -> tuple[int, np.ndarray]:
        """Fill the store's tables, and return the kernel row of its first queue with its own queue records."""
        from sim.engine.tables.devices import (  # reading a scenario needs no engine
            check_table_capacity,
            store_in_arena,
        )

        records = np.zeros(len(queues), SQS_QUEUE)
        records["visibility_timeout"] = [queue.visibility_timeout_s for queue in self.queues.values()]
        records["ignores_old_receipts"] = [queue.old_receipts == "ignore" for queue in self.queues.values()]
        records["hidden_head"] = records["hidden_tail"] = NONE
        own, first, start = np.zeros(1, SQS), min(queues.values()), store_in_arena(S, records.view(np.int64))
        own["row"], own["key"], own["first_queue"], own["queue_count"] = row, key, first, len(queues)
        own["queues"], own["timeouts"] = start, S.arena_used
        check_table_capacity("arena", int(S.arena_used) + tables.MESSAGES)
        S.arena_used += tables.MESSAGES  # reserved without being written, so that unused pages cost no memory
        S.broker[row].own, S.broker[row].rules = store_in_arena(S, own.view(np.int64)), RULES.address(handle_sqs_event)
        for name, queue in self.queues.items():
            dead_letters = NONE if queue.dead_letters is None else queues[queue.dead_letters]
            _lower_queue(S, queues[name], queue.max_receives or NONE, dead_letters)
        return first, S.arena[start : start + records.nbytes // 8].view(SQS_QUEUE)

    def counts(self, own: Any, row: int) -> dict[str, int]:
        first, records = own
        return {name: int(records[row - first][name]) for name in ("expired", "dead_lettered")}


def _lower_queue(S: Any, q: int, max_receives: int, dead_letters: int) -> None:
    """Fill the kernel's rows of a queue and its consumers. At time 0 each running consumer has a long poll open."""
    queue = S.queue[q]
    queue.limit, queue.dead_letters = max_receives, dead_letters
    for end in ("returned", "ready", "idle"):
        queue[f"{end}_head"] = queue[f"{end}_tail"] = NONE
    for c in np.flatnonzero(S.consumer["queue"][: int(S.consumers)] == q):
        consumer = S.consumer[c]
        consumer.room, consumer.subscribed, consumer.listed = consumer.prefetch, consumer.up, consumer.up
        if consumer.up:
            consumers.append_poller(queue, S.consumer, int(c))


@kernel(void, STATE, SQS, i8, i8, i8)
def handle_timer(S, own, kind, row, c):
    """Handle a timer. `row` is a queue or a message, depending on `kind`, and `c` is a consumer."""
    if kind == tables.POLL:
        queue_state(S, own, row).has_poll_timer = 0
        consumers.answer_long_polls(S, own, row)
    elif kind == tables.EXPIRE:
        messages.expire_timeouts(S, own, row)
    elif kind == tables.RETRY_DUE:
        messages.end_delay(S, own, row)
    elif kind == tables.RECEIVED:
        consumers.start_handler(S, own, row, c)
    else:
        consumers.end_delivery(S, own, row, c, kind)


@kernel()
def store_of_queue(S, q):
    return store_state(S, S.queue[q].broker)


RULES = CompilationUnit("sqs")


@RULES.entry(*HOOK)
def handle_sqs_event(address, row, key, value, unused, operation):
    """Dispatch an operation of the kernel for SQS."""
    S = state_at(address)
    if operation == codes.ALARM:
        handle_timer(S, store_state(S, row % BROKERS), value % KINDS, row // BROKERS, value // KINDS)
    elif operation == codes.PUBLISH:
        messages.add_message(S, store_of_queue(S, S.message[row].queue), row)
        wake_task(S, S.message[row].task)
        S.message[row].task = NONE
    elif operation == codes.PUBLISH_ASYNC:
        start_call(S, row)
    elif operation == codes.HANDLED:
        consumers.finish_handler(S, store_of_queue(S, S.message[-2 - S.call[row].ticket].queue), row, value)
    elif operation == JOB_BEGINS:
        consumers.delete_before_job(S, store_of_queue(S, S.consumer[value].queue), row, value)
    elif operation == codes.SIGN_OFF:
        S.consumer[row].subscribed = 0
    elif operation == codes.WATCH:
        consumers.watch_consumer(S, store_of_queue(S, S.consumer[row].queue), row)
    elif operation == codes.DISPATCH:
        consumers.answer_long_polls(S, store_of_queue(S, row), row)
    elif operation == codes.UPDATE_AGES:
        messages.update_queue_gauges(S, store_of_queue(S, row), row)
    return 0
