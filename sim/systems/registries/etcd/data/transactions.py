"""Reads and transactions on an etcd member's keys, with the results and errors of etcd 3.4."""

import operator
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from sim.engine.processes.commands import KeyRange
from sim.systems.registries.etcd.server import EtcdServer
from sim.systems.registries.etcd.state import KeyValue, KeyValueStore, PutKey

FIELDS = "value", "version", "create_revision", "mod_revision"
RELATIONS = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}
NO_LEASE = "requested lease not found"
NO_SPACE = "mvcc: database space exceeded"
Comparison = tuple[str, str, str, str | int]
"""A key, one of `FIELDS`, one of `RELATIONS`, and the value to compare with."""


class EtcdEntry(NamedTuple):
    """A key of etcd. `version` counts its puts since it was created, and `lease` is a lease's id or None."""

    key: str
    value: str
    create_revision: int
    mod_revision: int
    version: int
    lease: str | None


def entry_of(stored: Any) -> EtcdEntry:
    return EtcdEntry(
        stored.key, stored.value, stored.create_revision, stored.mod_revision, stored.version, stored.lease or None
    )


class Step(NamedTuple):
    """`get`, `put` or `delete`."""

    name: str
    key: str
    is_prefix: bool = False
    value: str = ""
    lease: str = ""

    @property
    def subject(self) -> str | KeyRange:
        return KeyRange(self.key) if self.is_prefix else self.key

    def covers(self, key: str) -> bool:
        return key.startswith(self.key) if self.is_prefix else key == self.key

    def keys_in(self, keys: Iterable[str]) -> list[str]:
        return sorted(filter(self.covers, keys)) if self.is_prefix else [self.key] * (self.key in keys)


class Result(NamedTuple):
    revision: int
    error: str = ""
    succeeded: bool = True
    results: Sequence[Any] = ()

    def __repr__(self) -> str:
        values = [{one.key: one.value for one in found} for found in self.results if isinstance(found, list)]
        texts = *map(str, values), *([] if self.succeeded else ["comparison failed"]), f"revision {self.revision}"
        return self.error or ", ".join(texts)


def read(step: Step, revision: int | None, server: EtcdServer) -> Result:
    store = server.store
    if revision and (error := store.revision_error(revision, store.compacted)):
        return Result(store.revision, error)
    found: dict[str, Any] = {key: store.keys[key] for key in step.keys_in(store.keys)}
    for event in reversed(store.events_since(revision + 1, step.key) if revision else ()):
        found[event.key] = event.before
    return Result(store.revision, results=[[entry_of(found[key]) for key in step.keys_in(found) if found[key]]])


def has_duplicate(steps: Sequence[Step]) -> bool:
    writes = [step for step in steps if step.name != "get"]
    return any(sum(other.covers(put.key) for other in writes) > 1 for put in writes if put.name == "put")


class Transaction(NamedTuple):
    compare: Sequence[Comparison]
    success: Sequence[Step]
    failure: Sequence[Step] = ()

    @property
    def keys(self) -> list[str | KeyRange]:
        return [*(key for key, *_ in self.compare), *(step.subject for step in (*self.success, *self.failure))]

    def apply_to(self, store: KeyValueStore) -> Result:
        if store.is_full and any(step.name == "put" for step in (*self.success, *self.failure)):
            return Result(store.revision, NO_SPACE)
        holds = all(
            _holds(store.keys.get(key), field, relation, wanted) for key, field, relation, wanted in self.compare
        )
        steps, before, results = self.success if holds else self.failure, store.revision, list[Any]()
        if any(step.lease and step.lease not in store.leases for step in steps):
            return Result(before, NO_LEASE)
        events = len(store.history)
        for step in steps:
            store.revision, keys = before, step.keys_in(store.keys)  # all writes share one revision
            if step.name == "put":
                results.append(store.apply(PutKey(step.key, step.value, step.lease)).revision)
            elif step.name == "delete":
                results.append(store.delete_keys(keys).deleted)
            else:
                results.append([entry_of(store.keys[key]) for key in keys])
        store.revision = before + (len(store.history) > events)
        return Result(store.revision, "", holds, results)


class SinglePut(NamedTuple):
    """The most frequent transaction, without the cost of the general one at each member."""

    command: PutKey

    def apply_to(self, store: KeyValueStore) -> Result:
        return Result(store.revision, NO_SPACE) if store.is_full else Result(*store._put(self.command)[:2])


def _holds(stored: KeyValue | None, field: str, relation: str, wanted: str | int) -> bool:
    return (stored is not None or field != "value") and RELATIONS[relation](getattr(stored, field, 0), wanted)
