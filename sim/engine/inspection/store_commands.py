"""Log the commands of stores with their keys, and with the arguments and results that the user's code saw."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine, Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from contextvars import ContextVar
from copy import deepcopy
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from sim.engine.control.control_messages import MessageRecord
from sim.engine.inspection.call_texts import call_text, outcome_text
from sim.engine.inspection.data_uses import DataUse, Key, LeaseKey, Role
from sim.engine.inspection.queue_messages import QueueMessages
from sim.engine.inspection.value_changes import AddNote, ValueChanges
from sim.engine.processes.activity import Activity
from sim.engine.processes.client_calls import LeaseHandle
from sim.engine.processes.deliveries import QueueMessage
from sim.engine.processes.event_loop import ACTIVITY
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError, Message, Then
from sim.engine.processes.network import MessageNetwork, Reply
from sim.kernel.state.codes import NONE

TRANSACTION_END = "the transaction has ended"
UNSEEN_REPLY = "reply"
"""The text of a reply that no client has turned into a result."""


@dataclass(eq=False)
class _ClientCall:
    text: str
    client: str
    use: DataUse
    leases: list[LeaseKey]
    messages: list[Message] = field(default_factory=list)


_CALL = ContextVar[_ClientCall | None]("client call", default=None)


def _leases_in(value: object, depth: int = 3) -> list[LeaseKey]:
    """Return the leases among a call's arguments, or among those of its steps."""
    if isinstance(value, list | tuple) and depth:
        return [lease for item in value for lease in _leases_in(item, depth - 1)]
    return [LeaseKey(value.id)] if isinstance(value, LeaseHandle) else []


class CommandInspector:
    """The `CommandLog` of a run. A detailed log has the values as fields of each server's state instead of as events,
    and shows a queue's message as going straight to its consumer."""

    def __init__(
        self,
        network: MessageNetwork,
        add: AddNote,
        origin_of: Callable[[MessageRecord], tuple[str, float]],
        *,
        is_detailed: bool,
    ) -> None:
        self._network, self._env, self._add, self._origin_of = network, network.env, add, origin_of
        self.is_detailed = is_detailed
        self.values, self._queues = ValueChanges(network, add), QueueMessages(network, add)
        services = self._env.tables.model.services
        self._parts = {one.name: service.name for service in services for one in service.all_instances}
        self._origins: dict[Activity, tuple[str, float]] = {}
        self._transactions: dict[Hashable, int] = {}
        self._transaction_keys = defaultdict[int, set[Key]](set)
        self._tasks: dict[tuple[object, int], int] = {}
        self._reply_texts: dict[Message, str] = {}
        self._silent_calls: dict[_ClientCall, None] = {}
        """The calls of the current turn that have sent no command."""
        network.commands.log = network.scheduler.command_log = self
        network.scheduler.after_turn.append(self._log_silent_calls)
        vars(self._env)["run_kernel"] = partial(self._run_kernel, self._env.run_kernel)

    def _run_kernel(self, run: Callable[[float], bool], horizon_s: float) -> bool:
        self.values.compare_some()
        self._queues.log_commits()
        return run(horizon_s)

    def _keys(self, place: str, names: Iterable[Hashable]) -> set[Key]:
        """`place` is a store, a shard or a server."""
        store = self._network.keys.unsharded_name(self._parts.get(place, place))
        return {Key(store, name) for name in names if name is not None}

    def _running_use(self, role: Role, keys: Iterable[Key] = ()) -> DataUse:
        """Return a use that belongs to the running code."""
        loop = self._network.scheduler.current
        task = self._tasks.setdefault((loop, hash(asyncio.current_task(loop))), len(self._tasks)) if loop else None
        activity = ACTIVITY.get(None)
        return DataUse(role, set(keys), self._origins.get(activity) if activity else None, task)

    @property
    def _client(self) -> str:
        loop = self._network.scheduler.current
        return loop.host.name if loop else ""

    # Clients

    async def follow_call[Result](
        self,
        owner: object,
        name: str,
        args: Sequence[object],
        kwargs: Mapping[str, object],
        coroutine: Coroutine[Any, Any, Result],
    ) -> Result:
        if _CALL.get():
            return await coroutine
        leases = _leases_in([owner, *args, *kwargs.values()])
        text = call_text(name, (owner.id, *args) if isinstance(owner, LeaseHandle) else args, kwargs)
        keys = self._queues.keys_of.get(ACTIVITY.get(), ()) if isinstance(owner, QueueMessage) else ()
        call = _ClientCall(text, self._client, self._running_use(Role.NOTICE, keys), leases)
        self._silent_calls[call], token = None, _CALL.set(call)
        try:
            result = await coroutine
        except CallError as error:
            self._end_call(call, error)
            raise
        else:
            self._end_call(call, result)
            return result
        finally:
            self._silent_calls.pop(call, None)
            with suppress(ValueError):  # the tasks of a crashed process are closed in another context
                _CALL.reset(token)

    def _end_call(self, call: _ClientCall, outcome: object) -> None:
        if len(call.messages) == 1:
            self._show_outcome(call.messages[0], outcome)
        elif self._client == call.client:
            self._add(self._env.now, call.client, f"{call.text} {outcome_text(outcome)}", call.use)

    def _show_outcome(self, message: Message, outcome: object) -> None:
        for *_, reply in message.responses:
            if reply is None or reply.arrived_s is None:
                continue
            reply.text = outcome_text(outcome)
            if isinstance(outcome, LeaseHandle):  # it refers to the whole simulation
                reply.message = Reply(True, outcome.id)
                self.touch(message, reply.sender, [LeaseKey(outcome.id)])
            elif isinstance(outcome, CallError):
                reply.message = Reply(False, outcome.detail)
            else:
                reply.message = Reply(True, deepcopy(outcome))

    def _log_silent_calls(self, instance: str) -> None:
        """Log the start of calls that wait without a command, such as a blocking query through an agent."""
        for call in self._silent_calls:
            self._add(self._env.now, call.client, f"calls {call.text}", call.use)
        self._silent_calls.clear()

    def add_call_keys(self, store: str, keys: Iterable[Hashable]) -> None:
        if call := _CALL.get():
            call.use.keys |= self._keys(store, keys)

    def note_at_client(self, store: str, text: str, keys: Iterable[Hashable]) -> None:
        self._add(self._env.now, self._client, text, self._running_use(Role.NOTICE, self._keys(store, keys)))

    def on_sent(self, message: Message) -> None:
        record, command, call = message.record, message.command, _CALL.get()
        if record is None or not (command or message.is_published):
            return
        use = record.use = self._running_use(Role.COMMAND)
        if call:
            self._silent_calls.pop(call, None)
        if message.is_published and not self.is_detailed:
            use.keys.add(self._queues.on_published(message, record))
        if command:
            record.text, use.is_setup = command.label, command.is_setup
            use.keys |= self._keys(record.receiver, [command.subject])
        if command and command.transaction is not None:
            is_first = command.transaction not in self._transactions
            use.transaction = self._transactions.setdefault(command.transaction, len(self._transactions))
            if is_first:
                self._reply_texts[message] = TRANSACTION_END
                return
        if call:
            record.text = call.text
            use.keys |= call.use.keys | self._keys(record.receiver, call.leases)
            call.messages.append(message)
            use.is_converted = True
        elif use.task is None and message.then:  # a workload that runs directly on a store
            use.origin, use.is_converted = (record.sender, record.sent_s), True
            message.then = partial(self._end_operation, message, message.then)

    def _end_operation(self, message: Message, then: Then, reply: object, error: CallError | None) -> None:
        then(reply, error)
        if message.operation and message.operation.status == "ok":
            self._show_outcome(message, message.operation.result)

    # Handlers

    def on_request(self, life: Life, activity: Activity) -> None:
        if activity.message is None and activity.row != NONE and self._network.broker_edges:
            self._queues.on_request(life, activity)
        if record := getattr(activity, "record", None):
            self._origins[activity] = (record.use and record.use.origin) or self._origin_of(record)

    def on_handled(self, activity: Activity, error: CallError | None) -> None:
        self._queues.on_settled(activity)
        is_acknowledging = _CALL.get() is not None
        if (keys := self._queues.keys_of.get(activity)) and not is_acknowledging:
            text = f"the handler {outcome_text(error)}" if error else "the handler returns"
            self._add(self._env.now, self._client, text, self._running_use(Role.NOTICE, keys))

    # Servers

    def on_served(self, message: Message, host: str) -> None:
        self.values.after_command()
        if self.is_detailed or not (message.record and (use := message.record.use)):
            return
        keys = use.keys
        if use.transaction is not None:  # its commit changes the keys of its earlier commands
            self._transaction_keys[use.transaction] |= keys
            keys = keys or self._transaction_keys[use.transaction]
        names = [key.name for key in sorted(keys, key=str)]
        self.values.before_command(self._parts[host], host, message.command.name, names)

    def touch(self, message: Message, host: str, keys: Iterable[Hashable]) -> None:
        if message.record and message.record.use:
            names = list(keys)
            message.record.use.keys |= self._keys(host, names)
            if not self.is_detailed:
                self.values.before_command(self._parts[host], host, message.command.name, names)

    def show_result(self, message: Message, value: object) -> None:
        self._reply_texts[message] = outcome_text(value)

    def on_reply(self, message: Message, reply: MessageRecord) -> None:
        if message.record and (use := message.record.use):
            self.values.compare_keys(self._parts[reply.sender], use.keys)
            default = UNSEEN_REPLY if use.is_converted and reply.message.is_ok else ""
            reply.use, reply.text = use, self._reply_texts.pop(message, default)

    def on_traced(self, record: MessageRecord) -> None:
        """Link a daemon's message to keys if it has `_pushed_keys`, as the events of a watch do."""
        if (names := getattr(record.message, "_pushed_keys", None)) is not None:
            host = record.sender.partition("/")[0]
            record.use = DataUse(Role.NOTICE, self._keys(host, names))
            self.values.compare_keys(self._parts.get(host, host), record.use.keys)

    def push(self, host: str, client: str, text: str, keys: Iterable[Hashable]) -> Callable[[], None]:
        record = self._network.cluster.messages.record_message(host, client, text)
        assert record is not None
        record.use = DataUse(Role.NOTICE, self._keys(host, keys))

        def arrive() -> None:
            record.arrived_s = self._env.now

        return arrive

    def note(self, host: str, text: str, keys: Iterable[Hashable]) -> None:
        self._add(self._env.now, host, text, DataUse(Role.NOTICE, self._keys(host, keys)))
