"""The messages and logs of the kernel's replica groups: Raft's entries, and a database's write-ahead log."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from sim.engine.control.log_entries import LogTail, State
from sim.kernel.state import observations as observed
from sim.kernel.state.codes import NONE, REJECTED
from sim.model import ReplicatedLog

if TYPE_CHECKING:
    from sim.engine.inspection.writer import EventWriter

SHOWN_ENTRIES = 4
COMMIT_INDEX = "committed up to"


class LogInspector:
    def __init__(self, writer: EventWriter) -> None:
        self._writer, self._tables = writer, writer.tables
        services = enumerate(writer.tables.model.services)
        self._services = {int(self._tables.state["service"][row]["group"]): one for row, one in services if one.log}
        self.seen: dict[int, tuple[bytes, bool]] = {}
        writer.handlers[observed.LOG_SENT].append(self._sent)
        writer.handlers[observed.LOG_DELIVERED].append(self._delivered)
        writer.handlers[observed.LOG_CHANGED].append(self._read_group)
        writer.host_readers.append(self._read_host)
        for group in self._services:
            self._read_group(group, 0)
        groups = writer.cluster.groups
        vars(groups)["handle_signal"] = partial(self._handle_signal, groups.handle_signal)

    def _handle_signal(self, handle: Callable[..., None], kind: int, replica: int, *details: int) -> None:
        """A member applies entries and learns of terms on a signal of the kernel, without a timer of its host."""
        handle(kind, replica, *details)
        self._writer.mark_changed(self._host(replica))

    def _host(self, replica: int) -> str:
        return self._writer.instances[int(self._tables.state["replica"][replica]["instance"])]

    def _sent(self, row: int, _: int) -> None:
        message = self._tables.state["peer_message"][row]
        service = self._services[int(self._tables.state["replica"][message.sender].group)]
        text = ", ".join(_parts(message, is_raft=isinstance(service.log, ReplicatedLog))) or "progress"
        if isinstance(service.log, ReplicatedLog) and (
            message.append or message.ack or message.heartbeat or message.echo
        ):
            text += f", term {message.term}"
        self._writer.send(row, self._host(message.sender), self._host(message.receiver), f"{service.name}.log", text)

    def _delivered(self, row: int, receiver: int) -> None:
        if self._writer.cluster.is_up(self._host(receiver)):
            self._writer.deliver(row)

    def _read_group(self, row: int, _: int) -> None:
        if row in self._services and self._writer.is_open:
            group = self._tables.state["group"][row]
            for member in range(group.first, group.first + group.count):
                self._read_member(member)

    def _read_host(self, name: str) -> None:
        """A crash and a daemon's heartbeat change a log without an event of its group."""
        if (groups := self._writer.cluster.groups).has_member(name):
            self._read_member(groups.replica_row(name))

    def _read_member(self, member: int) -> None:
        replica, host = self._tables.state["replica"][member], self._host(member)
        service, is_up = self._services[int(replica["group"])], self._writer.cluster.is_up(host)
        if self.seen.get(member) != (content := (replica.tobytes(), is_up)):
            self.seen[member] = content
            if isinstance(service.log, ReplicatedLog):
                state = self._raft_state(replica, replica["last" if is_up else "stable"])
            else:
                state = _database_state(replica)
            self._writer.set_state(host, f"{service.name}.log", state)
            self._writer.mark_changed(host)  # it may have applied entries

    def _raft_state(self, replica: Any, end: Any) -> State:
        last, segments = int(end["index"]), list[tuple[int, int]]()
        while end["epoch"] != NONE:
            epoch = self._tables.state["epoch"][end["epoch"]]
            segments.insert(0, (int(end["index"]), int(epoch["term"])))
            end = epoch["origin"]
        tail = LogTail(
            f"{index}:{next(term for until, term in segments if index <= until)}"
            for index in range(max(last - SHOWN_ENTRIES, 0) + 1, last + 1)
        )
        tail.segments = tuple(segments)
        return {"log (index:term)": tail, COMMIT_INDEX: min(int(replica["commit"]["index"]), last)}


def _database_state(replica: Any) -> State:
    return {"role": "primary" if replica.leading else "standby", "writes on disk": int(replica["stable"]["index"])}


def _parts(message: Any, *, is_raft: bool) -> Iterator[str]:
    """Describe a message, into which the kernel may have merged several of the same moment."""
    first, last = message["previous"]["index"] + 1, message["last"]["index"]
    if message.append and last >= first:
        yield f"append {last}" if first == last else f"append {first}–{last}"
        if is_raft:
            yield f"commit {message['commit']['index']}"
    elif message.append and is_raft:
        yield f"commit up to {message['commit']['index']}"
    if message.ack:
        yield "rejected" if message.ack == REJECTED else f"stored up to {message['acked']['index']}"
    if is_raft:
        texts = {"heartbeat": "still leader?", "echo": "still leader", "ask": "read index?", "answer": "read index"}
        yield from (text for field, text in texts.items() if message[field])
        if message.forwarded != NONE:
            yield "forwarded write"
