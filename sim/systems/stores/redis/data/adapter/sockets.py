"""The server and the connection on which fakeredis's commands run, without its threads, parser and dispatcher."""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from math import inf
from typing import Any
from zlib import crc32

import redis
from fakeredis import FakeServer
from fakeredis._commands import Signature
from fakeredis._core import Database
from fakeredis._helpers import SimpleError, SimpleString
from fakeredis._socket import FakeSocket

from sim.systems.stores.redis.data.adapter.invocation import invoke
from sim.systems.stores.redis.data.numbers import score_text

INT64_END = 2**63


class Subscribers(dict["Socket", None]):
    """The subscribers of a channel, in the order of their arrival. fakeredis would keep them by their addresses."""

    def add(self, socket: Socket) -> None:
        self[socket] = None

    def discard(self, socket: Socket) -> None:
        self.pop(socket, None)

    remove = discard


class Server(FakeServer):
    def __init__(self, version: str, databases: list[Database]) -> None:
        super().__init__(version=tuple(map(int, version.split("."))))
        self.dbs = dict(enumerate(databases))
        self.subscribers, self.psubscribers = defaultdict(Subscribers), defaultdict(Subscribers)  # type: ignore[arg-type]


class Socket(FakeSocket, ABC):
    """One client. Each command is a method of its name, which a subclass may override."""

    def __init__(self, server: Server, lua_modules: Collection[str]) -> None:
        super().__init__(server, 0, client_class=redis.Redis, lua_modules=set(lua_modules))
        self.block_s: float | None = None
        """Set by a command that would block: for how long at most."""

    @property
    def protocol(self) -> int:
        return self._client_info.protocol_version

    @property
    def reply_protocol(self) -> int:
        """The protocol of the running command. A script's commands have their own."""
        return self._resp_version

    @property
    def database_number(self) -> int:
        return self._db_num

    def database_keys(self) -> list[bytes]:
        return list(iter(self._db))

    def is_refused_to_subscriber(self, command: str) -> bool:
        return bool(self._pubsub) and self.protocol == 2 and command not in self.ACCEPTED_COMMANDS_WHILE_PUBSUB

    def invoke(self, signature: Signature, args: list[bytes]) -> object:
        """Return a command's result, or its error."""
        return invoke(getattr(self, signature.func_name), signature, self._db, args)

    def lua_runtime(self) -> object:
        return super()._get_server_runtime(self._server)

    def end(self) -> None:
        """Forget the client."""
        self.forget_watches()
        self.unsubscribe()
        self.punsubscribe()
        self._server.sockets.remove(self)

    @abstractmethod
    def before_script(self) -> None: ...

    @abstractmethod
    def signature_for_script(self, command: str) -> Signature: ...

    @abstractmethod
    def run_for_script(self, command: str, args: list[bytes]) -> object: ...

    @abstractmethod
    def push_message(self, message: list[Any]) -> None: ...

    @abstractmethod
    def forget_watches(self) -> None: ...

    @abstractmethod
    def own_info_fields(self, section: bytes) -> dict[str, object]: ...

    # Overrides of fakeredis

    def _clear_watches(self) -> None:
        self.forget_watches()

    def _run_command(self, func: object, sig: Signature, args: list[bytes], from_script: bool) -> object:
        return self.run_for_script(sig.name, args)

    def _name_to_func(self, cmd_name: str) -> tuple[Any, Signature]:
        signature = self.signature_for_script(cmd_name)
        return getattr(self, signature.func_name), signature

    def _blocking(
        self, timeout: float | None, func: Callable[[bool], Any], shape: Callable[[Any], Any] | None = None
    ) -> object:
        """Try a blocking command once. The engine runs it again whenever one of its keys has changed."""
        if (result := func(True)) is None:
            self.block_s = timeout or inf
        return shape(result) if shape else result

    def put_push(self, msg: list[Any]) -> None:
        self.push_message(msg)

    def add_key_event(self, *ignored: object) -> None:
        """Keyspace notifications are off, as they are by default in Redis."""

    def add_subkey_event(self, *ignored: object) -> None:
        """Likewise for the fields of hashes."""

    def _get_server_runtime(self, server: FakeServer) -> object:
        self.before_script()
        return super()._get_server_runtime(server)

    def _lua_redis_pcall(self, lua_runtime: Any, expected_globals: set[Any], op: bytes, *args: Any) -> object:
        try:
            return self._lua_redis_call(lua_runtime, expected_globals, op, *args)
        except SimpleError as error:  # fakeredis would give Lua a Python string, which it cannot search
            return lua_runtime.table_from({b"err": error.value.encode()})

    def _convert_lua_result(self, result: Any, nested: bool = True) -> object:
        if isinstance(result, int | float) and not -INT64_END <= result < INT64_END:
            return -INT64_END  # as Redis's cast from a double gives on x86-64
        converted = super()._convert_lua_result(result, nested)
        is_data = isinstance(converted, bytes | int | float | list | dict | SimpleString | SimpleError)
        return converted if is_data else None  # such as `cjson.null`, or a function

    def _encodefloat(self, value: float, humanfriendly: bool) -> bytes:
        return score_text(value)

    def _scan(self, keys: Collection[bytes], cursor: int, *args: bytes, **options: Any) -> list[Any]:
        next_cursor, page = super()._scan(InHashOrder(keys), cursor, *args, **options)
        return [next_cursor, list(map(bytes, page))]

    def _info_fields(self, name: bytes) -> dict[str, Any]:
        return super()._info_fields(name) | self.own_info_fields(name)


class _HashedKey(bytes):
    def __lt__(self, other: bytes) -> bool:
        return (crc32(self), bytes(self)) < (crc32(other), bytes(other))


class InHashOrder(Collection[bytes]):
    """Keys that sort by a hash. fakeredis would scan in alphabetical order, so one page could find a whole prefix."""

    def __init__(self, keys: Collection[bytes]) -> None:
        self._keys = keys

    def __iter__(self) -> Iterator[bytes]:
        return map(_HashedKey, self._keys)

    def __contains__(self, key: object) -> bool:
        return key in self._keys

    def __len__(self) -> int:
        return len(self._keys)
