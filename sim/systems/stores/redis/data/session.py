"""One client at a Redis server: its database, protocol, transaction and subscriptions, and the commands that it runs.

fakeredis implements the commands. This module replaces what there depends on threads, on the order of Python's sets,
or on a single server with unlimited memory.
"""

from collections.abc import Callable
from functools import partial
from math import inf
from random import Random
from typing import Any

from sim.systems.stores.redis.data import lua
from sim.systems.stores.redis.data.adapter.names import (
    BAD_COMMAND_IN_PUBSUB_MSG,
    COMMAND_IN_SCRIPT_MSG,
    Int,
    NoResponse,
    Signature,
    SimpleError,
    SimpleString,
)
from sim.systems.stores.redis.data.adapter.sockets import Server, Socket
from sim.systems.stores.redis.data.commands import CommandKind, Operation, command_kind
from sim.systems.stores.redis.data.corrections import CORRECTIONS, corrected_error
from sim.systems.stores.redis.data.keyspace import DatabaseView, Keyspace, key_name
from sim.systems.stores.redis.data.replies import ErrorReply, PushReply, Reply, in_resp2, reply_of
from sim.systems.stores.redis.data.values import Entry

DATABASES = 16
PLAIN_TYPES = frozenset({bytes, int, type(None), SimpleString})
"""The results that are the same in both protocols."""
TRANSACTION_COMMANDS = frozenset({"discard", "exec", "multi", "watch"})
"""The commands that run at once between MULTI and EXEC."""


class SharedState(Server):
    """What the sessions of one server share. `Engine` extends it to a running primary."""

    def __init__(self, keyspace: Keyspace, version: str, random: Random) -> None:
        super().__init__(version, [DatabaseView(keyspace, number) for number in range(DATABASES)])
        self.keyspace, self.random = keyspace, random
        self.watchers: dict[str, dict[Session, None]] = {}
        self.lua: lua.Interpreter | None = None

    def refusal(self, kind: CommandKind, args: list[bytes]) -> str | None:
        """Return the error with which the server refuses a command in its present state, if any."""
        return None

    def note_write(self, database: int, name: str, args: list[bytes], result: object) -> None:
        """Called after each command that has changed the data, also inside a script or a transaction."""

    def acknowledging_replicas(self, written_s: float) -> int:
        return 0

    def info_fields(self, section: bytes) -> dict[str, object]:
        """Return what INFO says besides, or instead of, the fields that fakeredis knows."""
        return {}


class Session(Socket):
    def __init__(self, server: SharedState) -> None:
        super().__init__(server, lua.NEEDED_MODULES)
        self._shared = server
        self.output: list[Reply] = []
        """The replies and messages that have not been sent yet."""
        self.on_message: Callable[[], None] = lambda: None
        """Called when `output` gets something other than a reply."""
        self.written_s = -inf
        """The time of its last write, for which WAIT waits."""
        self._queued: list[Operation] | None = None
        self._watched: dict[str, bool] = {}
        """Whether each watched key existed then."""
        self.has_watched_key_changed = self._has_queueing_failed = False

    @property
    def keyspace(self) -> Keyspace:
        return self._shared.keyspace

    def name_of(self, key: bytes) -> str:
        return key_name(self.database_number, key)

    def entry(self, key: bytes) -> Entry | None:
        """Return a key's entry, if it has one. That does not count as a use."""
        keyspace, name = self._shared.keyspace, self.name_of(key)
        return keyspace.entries.get(name) if keyspace.exists(name) else None

    def execute(self, operation: Operation) -> None:
        """Run or queue an operation, and add its reply to `output`. One that would block replies as at its timeout."""
        self.block_s = None
        if self._queued is not None or operation.kind.name in TRANSACTION_COMMANDS:
            self.output.append(self._execute_in_transaction(operation))
        elif self.is_refused_to_subscriber(operation.name):
            self.output.append(ErrorReply(BAD_COMMAND_IN_PUBSUB_MSG))
        elif operation.function:
            self.output.append(self.call(operation))
        elif type(result := self._run(operation.kind, operation.args)) is not NoResponse:  # SUBSCRIBE sends messages
            self.output.append(reply_of(result))

    def call(self, operation: Operation) -> Reply:
        """Run an operation without blocking, as a transaction or a script does."""
        reply = operation.function(self) if operation.function else reply_of(self._run(operation.kind, operation.args))
        self.block_s = None
        return reply

    def _run(self, kind: CommandKind, args: list[bytes]) -> object:
        """Run one command, and return its result or its error as fakeredis does."""
        server, signature, changed = self._shared, kind.signature, self._shared.keyspace.changed
        if error := kind.arity_error(args) or server.refusal(kind, args):
            return SimpleError(error)
        changed_before = len(changed)
        if correction := CORRECTIONS.get(kind.name):
            try:
                result = correction(self, args, partial(self.invoke, signature))
            except SimpleError as raised:
                result = raised
        else:
            result = self.invoke(signature, args)
        if kind.is_write and (len(changed) > changed_before or _may_have_changed_group(kind, result)):
            self.written_s = server.keyspace.now_s
            server.note_write(self.database_number, kind.name, args, result)
            for name in changed[changed_before:] if server.watchers else ():
                for watcher in server.watchers.get(name, ()):
                    watcher.has_watched_key_changed = True
        if type(result) in PLAIN_TYPES:
            return result
        if isinstance(result, SimpleError):
            return corrected_error(result, kind.name)
        return in_resp2(result) if self.reply_protocol == 2 else result

    def interpreter(self) -> lua.Interpreter:
        self._shared.lua = self._shared.lua or lua.Interpreter(self.lua_runtime(), self._shared.random)
        return self._shared.lua

    # Transactions

    def _execute_in_transaction(self, operation: Operation) -> Reply:
        name = operation.kind.name
        if self._queued is None:
            if name == "multi":
                self._queued, self._has_queueing_failed = [], False
            elif name == "watch":
                if error := self._queueing_error(operation):
                    return ErrorReply(error)
                self._watch(operation.args)
            else:
                return ErrorReply(f"ERR {name.upper()} without MULTI")
            return "OK"
        if name == "multi":
            return ErrorReply("ERR MULTI calls can not be nested")
        if name == "watch":
            return ErrorReply("ERR WATCH inside MULTI is not allowed")
        if name in ("exec", "discard"):
            queued, self._queued = self._queued, None
            reply = self._commit(queued) if name == "exec" else "OK"
            self.forget_watches()
            return reply
        if error := self._queueing_error(operation):
            self._has_queueing_failed = True
            return ErrorReply(error)
        self._queued.append(operation)
        return "QUEUED"

    def _queueing_error(self, operation: Operation) -> str | None:
        if operation.function:
            return None
        return operation.kind.arity_error(operation.args) or self._shared.refusal(operation.kind, operation.args)

    def _commit(self, queued: list[Operation]) -> Reply:
        if self._has_queueing_failed:
            return ErrorReply("EXECABORT Transaction discarded because of previous errors.")
        exists = self._shared.keyspace.exists
        if self.has_watched_key_changed or any(exists(name) != existed for name, existed in self._watched.items()):
            return None
        return [self.call(operation) for operation in queued]

    def _watch(self, keys: list[bytes]) -> None:
        for name in map(self.name_of, keys):
            self._watched.setdefault(name, self._shared.keyspace.find(name) is not None)
            self._shared.watchers.setdefault(name, {})[self] = None

    def forget_watches(self) -> None:
        watchers = self._shared.watchers
        for name in self._watched:
            del watchers[name][self]
            if not watchers[name]:
                del watchers[name]
        self._watched, self.has_watched_key_changed = {}, False

    # What fakeredis's commands call

    def before_script(self) -> None:
        self.interpreter().before_script()

    def signature_for_script(self, command: str) -> Signature:
        return command_kind(command).signature

    def run_for_script(self, command: str, args: list[bytes]) -> object:
        if not command_kind(command).is_allowed_in_script:
            return SimpleError(COMMAND_IN_SCRIPT_MSG)
        result, self.block_s = self._run(command_kind(command), args), None
        return result

    def push_message(self, message: list[Any]) -> None:
        self.output.append(PushReply(list(message)) if self.protocol == 3 else list(message))
        self.on_message()

    def own_info_fields(self, section: bytes) -> dict[str, object]:
        return self._shared.info_fields(section)

    # Commands that replace those of fakeredis

    def randomkey(self) -> bytes | None:
        keys = self.database_keys()
        return self._shared.random.choice(keys) if keys else None

    def wait(self, *args: bytes) -> int:
        replicas, timeout_ms = map(Int.decode, args)
        if timeout_ms < 0:
            raise SimpleError("ERR timeout is negative")
        if (count := self._shared.acknowledging_replicas(self.written_s)) < replicas:
            self.block_s = timeout_ms / 1000 or inf
        return count


def _may_have_changed_group(kind: CommandKind, result: object) -> bool:
    """Commands on the consumer groups of a stream are replicated, but do not count as changes of the key."""
    if not kind.name.startswith("x") or isinstance(result, SimpleError):
        return False
    return bool(result) or kind.name != "xreadgroup"  # an idle consumer polls all the time
