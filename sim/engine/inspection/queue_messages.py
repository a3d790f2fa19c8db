"""Log the path of a published message: to its broker, to each consumer, and to the commit of its offset."""

from collections import defaultdict, deque
from collections.abc import Callable
from typing import NamedTuple

from sim.engine.control.control_messages import MessageRecord
from sim.engine.inspection.data_uses import DataUse, Key, MessageKey, Role
from sim.engine.inspection.value_changes import AddNote
from sim.engine.processes.activity import Activity
from sim.engine.processes.deliveries import QueueMessage, received_message
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError, Message, Then
from sim.engine.processes.network import Invocation, MessageNetwork, Reply


class _Uncommitted(NamedTuple):
    is_committed: Callable[[], bool]
    text: str
    key: Key


class QueueMessages:
    """A broker is one place. Its compiled model reports no transit times, so a message counts as having arrived there
    when it is confirmed or first delivered, and a delivery is logged when its handler starts."""

    def __init__(self, network: MessageNetwork, add: AddNote) -> None:
        self._network, self._env, self._add = network, network.env, add
        self._published: dict[MessageRecord, Key] = {}
        self._uncommitted = defaultdict[tuple[str, str, int | None], deque[_Uncommitted]](deque)
        """By consumer, queue and partition."""
        self._unsettled: dict[Key, str] = {}
        """The consumer that has got each message last, until its handler ends."""
        self.keys_of: dict[Activity, set[Key]] = {}
        """The messages that each handler has got."""

    def on_published(self, message: Message, record: MessageRecord) -> Key:
        key = self._published[record] = Key(record.receiver, MessageKey(str(record.message), len(self._published)))
        if message.then:
            message.then = self._confirming(message.then, record)
        return key

    def _confirming(self, then: Then, request: MessageRecord) -> Then:
        def confirm(result: object, error: CallError | None) -> None:
            if error is None:
                self._arrive(request)
                reply = MessageRecord(self._env.now, request.receiver, request.sender, Reply(True, result))
                reply.request, reply.use = request, request.use
                self._trace(reply)
            then(result, error)

        return confirm

    def on_request(self, life: Life, activity: Activity) -> None:
        """Log the messages that a handler is about to get, if any."""
        received = received_message(life, activity) or []
        for message in received if isinstance(received, list) else [received]:
            sent = self._network.messages.get(message._number)
            if sent and sent.record in self._published:
                activity.record = life.last_request = self._deliver(message, sent.record, life.name)
                self.keys_of.setdefault(activity, set()).add(self._published[sent.record])

    def on_settled(self, activity: Activity) -> None:
        for key in self.keys_of.get(activity, ()):
            self._unsettled.pop(key, None)

    def _deliver(self, message: QueueMessage, request: MessageRecord, consumer: str) -> MessageRecord:
        key, queue = self._published[request], request.message.endpoint
        self._arrive(request)
        fields = {name: getattr(message, name) for name in ("key", "id", "attempt", "partition", "offset")}
        known = {name: value for name, value in fields.items() if value is not None}
        record = MessageRecord(self._env.now, key.store, consumer, Invocation(queue, (message.value,), known))
        record.cause, record.text = request, f"delivers {record.message}"
        if key in self._unsettled and (message.attempt or 0) > 1:
            record.text += f" again; {self._unsettled[key]} has not finished it"
        self._unsettled[key] = consumer
        record.use = DataUse(Role.NOTICE, {key}, request.use.origin, request.use.task)
        self._trace(record)
        if message._is_committed:
            text = f"offset {message.offset} of partition {message.partition} has been committed"
            if not any(one.key == key for one in self._uncommitted[consumer, queue, message.partition]):
                self._uncommitted[consumer, queue, message.partition].append(
                    _Uncommitted(message._is_committed, text, key)
                )
        return record

    def log_commits(self) -> None:
        committed = {}
        for waiting in self._uncommitted.values():
            while waiting and waiting[0].is_committed():
                first = waiting.popleft()
                committed[first.key] = first.text
        for key, text in committed.items():
            self._add(self._env.now, key.store, text, DataUse(Role.CHANGE, {key}))

    def _arrive(self, record: MessageRecord) -> None:
        if record.arrived_s is None:
            record.arrived_s = self._env.now

    def _trace(self, record: MessageRecord) -> None:
        trace = self._network.cluster.messages.trace
        assert trace is not None
        self._arrive(record)
        trace.append(record)
