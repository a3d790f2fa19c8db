"""Locks and elections as in `sim.systems.registries.etcd.locks`: the owner of the oldest key under a prefix wins."""

import asyncio
from collections.abc import Sequence
from contextlib import aclosing, suppress
from operator import attrgetter
from typing import TYPE_CHECKING, Self

from sim.core.errors import DsimError
from sim.engine.processes.messages import CallError
from sim.engine.processes.unsupported import StrictCommands
from sim.engine.processes.waits import charged_to
from sim.model.reporting.waits import LOCK, Wait
from sim.systems.data.client import refusal
from sim.systems.registries.etcd.data.transactions import EtcdEntry
from sim.systems.registries.etcd.renewals import SEND_CHECK_S

if TYPE_CHECKING:
    from sim.systems.registries.etcd.data.client import Etcd

_AGE = attrgetter("create_revision")


class EtcdError(CallError):
    """etcd has refused a request, for example because its lease has expired or its revision is compacted."""


class EtcdLock(StrictCommands):
    """Each acquisition has its own lease, which is kept alive. A holder that pauses for too long loses the lock."""

    key: str
    token: int
    """The create revision of `key`, which grows from holder to holder."""

    def __init__(self, client: Etcd, prefix: str, ttl_s: float) -> None:
        self._client, self._prefix, self._ttl_s = client, prefix, ttl_s
        self._is_used = False
        self._renewal: asyncio.Task[None] | None = None

    async def acquire(self, value: str | None = None) -> None:
        """Wait for the lock. Raises: CallError."""
        if self._is_used and not (self._renewal and self._renewal.done()):
            raise DsimError("this lock object is in use; give each task its own")
        self._is_used, self._renewal, life = True, None, self._client._life
        try:
            self._lease = await self._client.lease(self._ttl_s)
            self._renewal, self.key = life.spawn(self._keep_alive), self._prefix + self._lease.id
            put = "put", self.key, life.name if value is None else value, self._lease
            entries = (await self._client.transaction(success=[put, ("get_prefix", self._prefix)])).results[1]
            while predecessor := self._predecessor(entries):
                with charged_to(life.loop, Wait(LOCK, place=self._client._connection.store)):
                    await self._deletion(predecessor.key, entries.revision + 1)
                entries = await self._client.get_prefix(self._prefix)
        except CallError, asyncio.CancelledError:
            if self._stop_renewing():
                life.spawn(self._lease.revoke, lambda result, error: None)
            raise

    async def release(self) -> bool:
        """Return whether etcd has confirmed that the lock was still held. If it does not answer, the lease expires."""
        with suppress(CallError):
            if self._stop_renewing():
                await self._lease.revoke()
                return True
        return False

    async def lost(self) -> None:
        """Wait until the lease has ended, or has not been confirmed for a whole TTL."""
        if self._renewal:
            await asyncio.wait([self._renewal])

    @property
    def is_owner(self) -> tuple[str, str, str, int]:
        """The comparison with which a transaction runs only while the lock is held."""
        return self.key, "create_revision", "==", self.token

    async def __aenter__(self) -> Self:
        await self.acquire()
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.release()

    def _stop_renewing(self) -> bool:
        renewal, self._renewal, self._is_used = self._renewal, None, False
        if renewal:
            renewal.cancel()
        return renewal is not None

    def _predecessor(self, entries: Sequence[EtcdEntry]) -> EtcdEntry | None:
        if (own := next((one for one in entries if one.key == self.key), None)) is None:
            raise refusal(EtcdError, "the session has expired")
        self.token = own.create_revision
        return max((one for one in entries if one.create_revision < self.token), key=_AGE, default=None)

    async def _deletion(self, key: str, revision: int) -> None:
        with suppress(EtcdError):
            async with aclosing(self._client.watch(key, revision)) as events:
                async for event in events:
                    if event.type == "delete":
                        return

    async def _keep_alive(self) -> None:
        with suppress(EtcdError, TimeoutError):
            while True:
                async with asyncio.timeout(self._lease.ttl):
                    await asyncio.sleep(self._lease.ttl / 3.0)
                    while not await self._renew():
                        await asyncio.sleep(SEND_CHECK_S)

    async def _renew(self) -> bool:
        try:
            return bool(await self._lease.refresh())
        except EtcdError:
            raise
        except CallError:
            return False


class Election(EtcdLock):
    campaign, resign = EtcdLock.acquire, EtcdLock.release

    async def leader(self) -> str | None:
        """Return the value of the current leader, which by default is its name, or None."""
        return getattr(min(await self._client.get_prefix(self._prefix), key=_AGE, default=None), "value", None)
