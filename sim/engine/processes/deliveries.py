"""A queue's message, as the process that consumes it sees it."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from sim.core.errors import DsimError
from sim.engine.processes.client_calls import logs_calls
from sim.engine.processes.messages import CallError, thaw, value_and_key
from sim.engine.processes.network import MessageNetwork
from sim.engine.processes.unsupported import StrictCommands
from sim.engine.tables.lowered import KernelTables
from sim.kernel.messaging import jobs as jobs_module
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex

ACK_POLL_S = 1e-3


@logs_calls
@dataclass(eq=False)
class QueueMessage(StrictCommands):
    """What the handler of a queue gets. Returning acknowledges the message, and a `CallError` rejects it.

    A consumer with `batch` gets a list of these, which succeed or fail together.
    """

    value: Any
    """A copy of what was sent; None if a `publish` step has sent it."""
    key: Any
    id: int | None = None
    """The same for each delivery of a message. The copies of a retried `send` have different ids in SQS, which assigns
    them. In Kafka and RabbitMQ they share one, which stands for an id that the producer sets."""
    attempt: int | None = None
    """The number of this delivery, from 1. It and the next two are None behind a built-in consumer."""
    partition: int | None = None
    """Only in Kafka."""
    offset: int | None = None
    _settle: Callable[[], Awaitable[None]] | None = field(default=None, repr=False)
    _number: int = field(default=0, repr=False)
    """The number under which the network keeps its content."""
    _is_committed: Callable[[], bool] | None = field(default=None, repr=False)

    async def ack(self) -> None:
        """Acknowledge the message now (RabbitMQ), delete it (SQS), or commit the offset after it (Kafka).

        Raises: CallError if Kafka's coordinator cannot be reached, or has given the partition to another consumer.
        In RabbitMQ, if the channel has been closed, which a second acknowledgement does too.
        """
        if self._settle is None:
            raise DsimError("only the instance that has consumed a message can acknowledge it")
        await self._settle()

    commit = ack

    def __getstate__(self) -> dict[str, Any]:
        return vars(self) | {"_settle": None, "_is_committed": None}


def received_message(life: Any, activity: Any) -> QueueMessage | list[QueueMessage] | None:
    """Return the queue's message that a request carries, if any, or the messages of the batch that it handles."""
    network, state = life.network, life.network.env.tables.state
    root = network.root_of(activity.row)
    step, jobs = state["step"][state["task"]["pc"][root]], annex(state)["job"]
    if not (step["hook"] == state["jobs_unit"] != 0 and step["a"] == jobs_module.RUN):
        return _message_of_task(life, activity, activity.row, activity.key)
    batch = []
    while root != NONE:
        key = network.columns.task_key[root]
        batch.append(_message_of_task(life, activity, root, key) or QueueMessage(None, key))
        root = int(jobs["next"][root])
    return batch


def _message_of_task(life: Any, activity: Any, task: int, key: int) -> QueueMessage | None:
    network, tables = life.network, life.network.env.tables
    number, state = network.columns.task_message[task], tables.state
    sent, found = network.messages.get(number), None
    if sent and sent.is_published and (content := value_and_key(*thaw(sent.arguments))):
        found = QueueMessage(*content, number // 2, _number=number)
    row, is_consumer = _delivered_row(network, task)
    if row == NONE or not (found or is_consumer):
        return found
    record = state["message"][row]
    found = found or QueueMessage(None, key, int(record["kept"]))
    broker = list(tables.broker_tables)[state["queue"]["broker"][record["queue"]]]
    rules, own = tables.broker_rules_and_tables(broker)
    if rules.assigns_ids:  # each attempt of a send has its own random key
        attempt_key = int(record["fresh"])
        found.id = (number // 2 << 32) + attempt_key % 2**32 if number else attempt_key
    if not is_consumer:
        return found

    async def respond() -> None:
        life.respond(activity, None, None)

    found.attempt, found._settle = int(record["deliveries"]), respond
    if hasattr(rules, "position"):
        found.partition, found.offset, arguments = rules.position(own, row, tables.instance_row[life.name])
        found._settle = partial(_commit, life, arguments)
        if network.commands.log:
            found._is_committed = partial(_is_committed, tables, broker, int(own.record[row].cursor), found.offset)
    elif hasattr(rules, "channel_error"):
        found._settle = _ChannelDelivery(network, task, row, respond, rules.channel_error).ack
    return found


def _delivered_row(network: MessageNetwork, task: int) -> tuple[int, bool]:
    """Return the row of the broker's message that has led to a task, or -1, and whether the task is its consumer's."""
    state, is_consumer = network.env.tables.state, True
    while task != NONE and (call := state["task"]["call"][network.root_of(task)]) != NONE:
        if 0 <= (row := -2 - int(state["call"]["ticket"][call])) < len(state["message"]):
            return row, is_consumer
        task, is_consumer = int(state["call"]["task"][call]), False
    return NONE, False


class _ChannelDelivery:
    """A delivery on an AMQP channel. It can be acknowledged once, and only while that channel is open."""

    def __init__(
        self,
        network: MessageNetwork,
        task: int,
        row: int,
        respond: Callable[[], Awaitable[None]],
        channel_error: Callable[[int], tuple[float, ...]],
    ) -> None:
        self._network, self._row, self.respond, self.channel_error = network, row, respond, channel_error
        state, self._is_acknowledged = network.env.tables.state, False
        call = int(state["task"]["call"][network.root_of(task)])
        self._consumer = int(annex(state)["delivery_call"]["consumer"][call])
        # The channel may have been closed while the message waited for a worker.
        self._epoch = int(state["message"]["epoch"][row]) if state["message"]["call"][row] == call else NONE
        self._first_identity = self._identity()

    def _identity(self) -> tuple[int, int]:
        """Return numbers that change when the broker gets the acknowledgement, even if it uses the row again."""
        record = self._network.env.tables.state["message"][self._row]
        return int(record["call"]), int(record["fresh"])

    def _channel(self, field: str) -> int:
        return int(self._network.env.tables.state["consumer"][field][self._consumer])

    async def ack(self) -> None:
        is_repeated, self._is_acknowledged = self._is_acknowledged, True
        await self.respond()
        if self._channel("epoch") != self._epoch and not self._channel("silent"):  # if cut off, it cannot know yet
            raise CallError("the channel is closed, so the broker has taken its messages back")
        if is_repeated:
            while self._channel("epoch") == self._epoch and self._identity() == self._first_identity:
                await asyncio.sleep(ACK_POLL_S)  # the first acknowledgement arrives first
            self._network.commands.soon(self._close_channel)
            raise CallError("PRECONDITION_FAILED - unknown delivery tag: the message is already acknowledged")

    def _close_channel(self) -> None:
        network = self._network
        if self._channel("epoch") == self._epoch:
            network.columns.now[0] = network.env.now
            network.commands.call_hook(network.env.tables.entry, *self.channel_error(self._consumer))


def _is_committed(tables: KernelTables, broker: str, cursor: int, offset: int) -> bool:
    rules, own = tables.broker_rules_and_tables(broker)
    return hasattr(rules, "_is_committed") and bool(rules._is_committed(own, cursor, offset))


async def _commit(life: Any, arguments: tuple[Any, ...]) -> None:
    env, done = life.network.env, life.loop.create_future()

    def commit() -> None:
        life.network.columns.now[0] = env.now
        trip_ns = life.network.commands.call_hook(env.tables.entry, *arguments)
        error = CallError("the commit has failed", is_definite=True) if trip_ns == NONE else None
        life.loop.call_later(max(trip_ns, 1) * 1e-9, life.loop.resolve, done, None, error)

    if not life.loop.is_closed():
        life.network.commands.soon(commit)
    await done
