"""A lock in one Redis key, which behaves as `redis.asyncio.lock.Lock` of redis-py 8.2 does, but needs no Lua."""

import asyncio
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from sim.engine.processes.waits import charged_to
from sim.model.reporting.waits import LOCK, Wait
from sim.systems.data.client import refusal
from sim.systems.stores.redis.data.errors import LockError, LockNotOwnedError
from sim.systems.stores.redis.data.python_scripts import Script, ScriptCommands

if TYPE_CHECKING:
    from sim.systems.stores.redis.data.client import Redis


def release_lock(redis: ScriptCommands, keys: list[str], args: list[str]) -> bool:
    return bool(redis.get(keys[0]) == args[0] and redis.delete(keys[0]))


def extend_lock(redis: ScriptCommands, keys: list[str], args: list[str]) -> bool:
    token, more_ms, replaces = args
    if redis.get(keys[0]) != token or (left_ms := redis.pttl(keys[0])) < 0:
        return False
    return bool(redis.pexpire(keys[0], int(more_ms) + (0 if int(replaces) else left_ms)))


@dataclass(eq=False)
class RedisLock:
    _client: Redis
    name: str
    timeout: float | None
    sleep: float
    blocking: bool
    blocking_timeout: float | None
    raise_on_release_error: bool
    _token: str | None = None

    async def __aenter__(self) -> Self:
        if not await self.acquire():
            raise refusal(LockError, "Unable to acquire lock within the time specified")
        return self

    async def __aexit__(self, *exception: object) -> None:
        try:
            await self.release()
        except LockError:
            if self.raise_on_release_error:
                raise

    async def acquire(
        self, blocking: bool | None = None, blocking_timeout: float | None = None, token: str | None = None
    ) -> bool:
        life = self._client._connection.life
        token = token or f"{life.name}:{life.loop.random.getrandbits(64):016x}"
        wait_s = self.blocking_timeout if blocking_timeout is None else blocking_timeout
        until_s = life.loop.time() + (math.inf if wait_s is None else wait_s)
        while not await self._client.set(
            self.name, token, nx=True, px=int(self.timeout * 1000) if self.timeout else None
        ):
            if not (self.blocking if blocking is None else blocking) or life.loop.time() + self.sleep > until_s:
                return False
            with charged_to(life.loop, Wait(LOCK, place=self._client._connection.store)):
                await asyncio.sleep(self.sleep)
        self._token = token
        return True

    async def locked(self) -> bool:
        return await self._client.get(self.name) is not None

    async def owned(self) -> bool:
        return self._token is not None and await self._client.get(self.name) in (self._token, self._token.encode())

    async def release(self) -> None:
        token, self._token = self._token, None
        await self._as_owner("release", release_lock, token)

    async def extend(self, additional_time: float, replace_ttl: bool = False) -> bool:
        if self.timeout is None:
            raise refusal(LockError, "Cannot extend a lock with no timeout")
        await self._as_owner("extend", extend_lock, self._token, int(1000 * additional_time), int(replace_ttl))
        return True

    async def reacquire(self) -> bool:
        return await self.extend(self.timeout or 0.0, replace_ttl=True)

    async def _as_owner(self, verb: str, script: Script, token: str | None, *args: int) -> None:
        if token is None:
            raise refusal(LockError, f"Cannot {verb} an unlocked lock")
        if not await self._client._run_script(script, [self.name], [token, *args]):
            raise refusal(LockNotOwnedError, f"Cannot {verb} a lock that's no longer owned")
