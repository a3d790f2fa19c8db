"""The client of etcd. Requests are ordinary calls; watches use the streams of the model's clientv3."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import Any, NamedTuple

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.processes.client_calls import LeaseHandle, log_at_client, log_keys, log_yield, logged_call, logs_calls
from sim.engine.processes.commands import Command, KeyRange
from sim.engine.processes.host import Life
from sim.engine.processes.messages import CallError
from sim.engine.processes.unsupported import StrictCommands
from sim.systems.data.client import Client, Encodable, StoreConnection, encode, refusal
from sim.systems.registries.etcd import Etcd as EtcdSettings
from sim.systems.registries.etcd.client import WATCH_RETRY_S
from sim.systems.registries.etcd.data import transactions as member
from sim.systems.registries.etcd.data.limits import MAX_TTL_S, NO_KEY, request_problem
from sim.systems.registries.etcd.data.locks import Election, EtcdError, EtcdLock
from sim.systems.registries.etcd.data.server import EtcdData
from sim.systems.registries.etcd.data.transactions import EtcdEntry, Step, Transaction
from sim.systems.registries.etcd.group import PREFIX, EtcdCluster
from sim.systems.registries.etcd.server import LeaseKeepAlive, WriteRequest
from sim.systems.registries.etcd.state import Compact, GrantLease, KeyEvent, PutKey, RevokeLease


class Entries(list[EtcdEntry]):
    """Entries in the order of their keys."""

    revision: int
    """The store's revision at the read. A watch from the next one misses nothing."""


class WatchEvent(NamedTuple):
    """A `put` or a `delete`, whose value is None."""

    type: str
    key: str
    value: str | None
    revision: int


class TransactionResult(NamedTuple):
    succeeded: bool
    results: list[Any]
    revision: int

    def __bool__(self) -> bool:
        return self.succeeded


@dataclass(frozen=True)
@logs_calls
class Lease(StrictCommands, LeaseHandle):
    id: str
    ttl: float
    _client: Etcd = field(repr=False)

    async def refresh(self) -> float:
        """Renew the lease, and return its TTL. Raises: EtcdError if it has expired."""
        if not (await self._client._send("refresh", (self.id,), "put", LeaseKeepAlive(self.id))).ttl_s:
            raise refusal(EtcdError, member.NO_LEASE)
        return self.ttl

    async def revoke(self) -> None:
        """End the lease, which deletes its keys. Raises: EtcdError if it has expired."""
        await self._client._send("revoke", (self.id,), "put", WriteRequest(RevokeLease(self.id)))


@logs_calls
class Etcd(Client):
    """A client of an etcd store or registry. Keys and values are strings."""

    _connection: StoreConnection[EtcdSettings]

    def __init__(self, life: Life, store: str) -> None:
        self._connection = StoreConnection(life, store, EtcdSettings, EtcdData)
        self._life, self._settings = life, self._connection.settings

    async def get(self, key: str, *, revision: int | None = None, serializable: bool = False) -> EtcdEntry | None:
        """Return a key's entry, or None. A `serializable` read asks only one member, and may be stale."""
        entry: EtcdEntry | None = await self._read("get", key, revision, serializable)
        return entry

    async def get_prefix(self, prefix: str, *, revision: int | None = None, serializable: bool = False) -> Entries:
        """Return a list of entries, which also has the store's `revision`."""
        entries: Entries = await self._read("get_prefix", prefix, revision, serializable)
        return entries

    async def put(self, key: str, value: Encodable, lease: Lease | str | None = None) -> int:
        """Return the new revision."""
        step = self._step(("put", key, value, lease))
        await self._check("put", (key, value), request_problem(Transaction((), [step])))
        request = _proposal(member.SinglePut(PutKey(step.key, step.value, step.lease)))
        return int((await self._send("put", (key, value), "put", request, step.key)).revision)

    async def delete(self, key: str) -> int:
        """Return the number of deleted keys."""
        return await self._write("delete", (key,))

    async def delete_prefix(self, prefix: str) -> int:
        return await self._write("delete_prefix", (prefix,))

    async def transaction(
        self, compare: Sequence[Any] = (), success: Sequence[Any] = (), failure: Sequence[Any] = ()
    ) -> TransactionResult:
        """Run `success` if all comparisons hold, and else `failure`. Return `succeeded`, `results` and `revision`.

        A comparison is like `("a", "mod_revision", "==", 7)`, and a step like `("put", "a", "1")` or `("get", "a")`.
        """
        request = Transaction([*map(self._comparison, compare)], *([*map(self._step, s)] for s in (success, failure)))
        log_keys(self._connection.store, *request.keys)
        shown, subject = (
            (list(compare), [step[:3] for step in success]),
            next((s.subject for s in request.success), None),
        )
        await self._check("transaction", shown, request_problem(request))
        reply = await self._send("transaction", shown, "put", _proposal(request), subject)
        results = self._results(request.success if reply.succeeded else request.failure, reply)
        return TransactionResult(reply.succeeded, results, reply.revision)

    async def compact(self, revision: int) -> None:
        """Drop the history before a revision."""
        await self._send("compact", (revision,), "put", _proposal(Compact(revision)))

    async def lease(self, ttl: float) -> Lease:
        """Return a lease with `refresh()`, `revoke()`, `id` and `ttl`, which is at least 1.5 election timeouts."""
        if not (isinstance(ttl, int | float) and -inf < ttl < inf):
            raise DsimError(f"lease: got {ttl!r:.40}; must be a number of seconds")
        await self._check("lease", (ttl,), "too large lease TTL" if ttl > MAX_TTL_S else None)
        lease = Lease(self._connection.new_id(), max(ttl, self._settings.minimum_ttl_s), self)
        self._life.network.scheduler.note_lease(lease.ttl)
        await self._send("lease", (ttl,), "put", WriteRequest(GrantLease(lease.id, lease.ttl)))
        return lease

    def watch(self, key: str, start_revision: int | None = None) -> AsyncGenerator[WatchEvent]:
        """Yield each change with its `type`, `key`, `value` and `revision`, by default from the first iteration on.

        Raises: EtcdError if the next revision is compacted.
        """
        if not encode(key):
            raise refusal(EtcdError, NO_KEY)
        return self._watch(self._step(("get", key)), start_revision)

    def watch_prefix(self, prefix: str, start_revision: int | None = None) -> AsyncGenerator[WatchEvent]:
        return self._watch(self._step(("get_prefix", prefix)), start_revision)

    def lock(self, name: str, ttl: float = 60) -> EtcdLock:
        """Return a lock for `async with`, with a fencing `token`. It also excludes `lock` steps with that key."""
        return EtcdLock(self, f"locks/{encode(name)}/", ttl)

    def election(self, name: str, ttl: float = 60) -> Election:
        """Return an election with `campaign(value)`, `resign()`, `leader()` and `lost()`."""
        return Election(self, f"elections/{encode(name)}/", ttl)

    async def _send(
        self, name: str, shown: tuple[object, ...], endpoint: str, content: object, key: str | KeyRange | None = None
    ) -> Any:
        command, timeout_s = Command(name, shown, None, content, key), self._settings.request_timeout_s
        reply = await self._connection.call(self._connection.store, endpoint, command, timeout_s)
        if (error := getattr(reply, "error", "")) not in ("", "lease exists"):  # a retry finds its own lease
            raise refusal(EtcdError, member.NO_LEASE if error == "lease not found" else error)
        return reply

    async def _check(self, name: str, shown: tuple[object, ...], problem: str | None) -> None:
        """If a request has a problem, let a member refuse it, for which that needs no leader. Raises: CallError."""
        if problem:
            await self._send(name, shown, "get_stale", lambda server: member.Result(server.store.revision, problem))

    async def _read(self, name: str, key: str, revision: int | None, is_stale: bool) -> Any:
        read = partial(member.read, step := self._step((name, key)), max(revision or 0, 0))
        await self._check(name, (key,), None if step.key or step.is_prefix else NO_KEY)
        return self._results(
            [step], await self._send(name, (key,), "get_stale" if is_stale else "get", read, step.subject)
        )[0]

    async def _write(self, name: str, args: tuple[object, ...]) -> int:
        step = self._step((name, *args))
        await self._check(name, args, request_problem(Transaction((), [step])))
        return int((await self._send(name, args, "put", _proposal(Transaction((), [step])), step.subject)).results[0])

    def _results(self, steps: Sequence[Step], reply: member.Result) -> list[Any]:
        results = list(reply.results)
        for at, step in enumerate(steps):
            if step.name == "get":
                entries = Entries(one._replace(key=self._shown_key(one.key)) for one in results[at])
                entries.revision = reply.revision
                results[at] = entries if step.is_prefix else next(iter(entries), None)
        return results

    def _key(self, key: object) -> str:
        """The registry keeps its keys without their first slash."""
        text = encode(key)
        return text[1:] if self._settings.registered and text.startswith(f"/{PREFIX}") else text

    def _shown_key(self, key: str) -> str:
        return f"/{key}" if self._settings.registered and key.startswith(PREFIX) else key

    def _step(self, given: object) -> Step:
        match given:
            case ("get" | "get_prefix" | "delete" | "delete_prefix" as name, key):
                return Step(name.removesuffix("_prefix"), self._key(key), name.endswith("_prefix"))
            case ("put", key, value):
                return self._step(("put", key, value, None))
            case ("put", key, value, Lease() | str() | None as lease):
                self._check_registration(self._key(key), value)
                return Step(
                    "put", self._key(key), False, encode(value), lease.id if isinstance(lease, Lease) else lease or ""
                )
        raise DsimError(
            f'got the step {given!r:.60}; must be like ("put", key, value, lease), ("get", key) or ("delete", key)'
        )

    def _check_registration(self, key: str, value: object) -> None:
        root, *names = key.split("/", 2)
        is_listed = root == PREFIX and len(names) == 2 and names[0] in self._settings.registered
        if is_listed and not (value == names[1] and value in self._life.network.cluster.instances_of(names[0])):
            example = f'put(f"/{PREFIX}/{names[0]}/{{self.name}}", self.name)'
            raise DsimError(
                f"callers of {names[0]} read /{key}, so key and value must name an instance, as in {example}"
            )

    def _comparison(self, given: object) -> member.Comparison:
        match given:
            case (key, "value", relation, wanted) if relation in member.RELATIONS:
                return self._key(key), "value", relation, encode(wanted)
            case (key, name, relation, int(wanted)) if name in member.FIELDS and relation in member.RELATIONS:
                return self._key(key), name, relation, wanted
        parts = f"a key; {listed(member.FIELDS, 'or')}; {listed(member.RELATIONS, 'or')}; and a value"
        raise DsimError(f"got the comparison {given!r:.60}; must be a tuple of {parts}")

    async def _watch(self, step: Step, revision: int | None) -> AsyncGenerator[WatchEvent]:
        while not revision:
            try:
                query = self._send("watch", (step.key,), "get_stale", lambda server: server.store.revision + 1)
                revision = await logged_call("watch_start_revision", (step.key,), {}, query)
            except CallError:
                await asyncio.sleep(WATCH_RETRY_S)
        source = f"{'watch_prefix' if step.is_prefix else 'watch'}({self._shown_key(step.key)!r})"
        log_at_client(self._connection.store, f"{source} starts at revision {revision}", step.subject)
        batches, opened = asyncio.Queue[Sequence[KeyEvent]](), list[Callable[[], None]]()

        def start() -> None:
            model: EtcdCluster = self._life.network.cluster.component(self._connection.store)
            client = model.client_at(self._life.name)
            watch = client.watch(step.key, revision, self._connection.callback(batches.put_nowait))
            opened.append(partial(client.unwatch, watch))

        self._connection.soon(start)
        try:
            while events := await batches.get():
                for event in (event for event in events if step.covers(event.key)):
                    kind, value = ("put", event.after.value) if event.after else ("delete", None)
                    change = WatchEvent(kind, self._shown_key(event.key), value, event.revision)
                    yield log_yield(self._connection.store, source, change, event.key)
            log_at_client(self._connection.store, f"{source} fails: its revision is compacted", step.subject)
            raise refusal(EtcdError, "mvcc: required revision has been compacted")
        finally:
            self._connection.soon(lambda: opened.pop()())


def _proposal(command: Any) -> WriteRequest:
    return WriteRequest(command)
