"""The client of memcached."""

from typing import Any

import numpy as np

from sim.core.errors import DsimError
from sim.engine.processes.client_calls import logs_calls
from sim.engine.processes.commands import Command
from sim.engine.processes.host import Life
from sim.engine.processes.keys import key_number
from sim.systems.data.client import Client, Encodable, StoreConnection, accepted, encode
from sim.systems.stores.memcached import Memcached as MemcachedSettings
from sim.systems.stores.memcached.data.server import MemcachedData


@logs_calls
class Memcached(Client):
    """A client of a memcached store. Values are strings."""

    _connection: StoreConnection[MemcachedSettings]

    def __init__(self, life: Life, store: str) -> None:
        self._connection = StoreConnection(life, store, MemcachedSettings, MemcachedData)

    async def get(self, key: str) -> str | None:
        value: str | None = await self._send("get", "get", key)
        return value

    async def set(self, key: str, value: Encodable, exptime: float = 0) -> bool:
        """Store a value, and return False if it is too large. Raises: CallError for an invalid key or time.

        `exptime` is in whole seconds; 0 means forever, and more than 30 days is a Unix time.
        """
        return bool(await self._send("set", "set", key, encode(value), _seconds(exptime)))

    put = set

    async def add(self, key: str, value: Encodable, exptime: float = 0) -> bool:
        """Store a value unless the key exists, and return whether it was stored."""
        return bool(await self._send("add", "set", key, encode(value), _seconds(exptime)))

    async def delete(self, key: str) -> bool:
        """Return whether the key existed."""
        return bool(await self._send("delete", "delete", key))

    async def _send(self, command: str, endpoint: str, key: str, *args: str | float) -> Any:
        args, number = (name := encode(key), *args), key_number(name) or 0
        part = self._connection.part_with(number)
        return accepted(await self._connection.call(part, endpoint, Command(command, args, number, args, name)))


def _seconds(exptime: float | None) -> float:
    if not isinstance(exptime or 0, (int, float, np.number)):
        raise DsimError(f"got the exptime {exptime!r:.40}; must be a number of seconds")
    return exptime or 0
