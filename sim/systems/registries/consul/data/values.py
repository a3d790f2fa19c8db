"""Values in a Consul server's catalog (`agent/consul/state/kvs.go`, commit 00827ca55c).

Departure: tombstones are dropped by their number, not by their age.
"""

from collections.abc import Collection
from math import inf
from typing import NamedTuple

from sim.model.forms.initial_data import initial_values
from sim.systems.data.client import Refused, check_initial
from sim.systems.data.initial import initial_bytes
from sim.systems.registries.consul.calls import RpcFailed
from sim.systems.registries.consul.catalog import AcquireLock, Catalog, CreateDeletingSession
from sim.systems.registries.consul.data.limits import entry_problem
from sim.systems.registries.consul.server import SESSION_TTL_MULTIPLIER, ConsulServer
from sim.systems.registries.member_data import MemberData

INVALID_SESSION = "invalid session"


class ConsulEntry(NamedTuple):
    """A key of Consul. `session` is the id of its holder or None. `lock_index` counts its acquisitions since the last
    plain or `cas` write."""

    key: str
    value: str
    create_index: int
    modify_index: int
    lock_index: int
    session: str | None


def read_key(key: str, catalog: Catalog) -> tuple[int, ConsulEntry | None]:
    if (held := catalog.keys.get(key)) is None:
        return catalog.keys_index, None
    value, created = catalog.values.get(key, ("", held.changed))
    return held.changed, ConsulEntry(key, value, created, held.changed, held.lock_index, held.holder)


def read_prefix(prefix: str, catalog: Catalog) -> tuple[int, list[ConsulEntry]]:
    found = [read_key(key, catalog) for key in sorted(catalog.keys) if key.startswith(prefix)]
    deleted = next((index for key, index in reversed(catalog.tombstones.items()) if key.startswith(prefix)), 0)
    changed = max([deleted, *(index for index, _ in found)])
    index = max(changed, catalog.reaped_index) if prefix and changed else catalog.keys_index
    return index, [entry for _, entry in found if entry]


def read_service(service: str, catalog: Catalog) -> tuple[int, list[str]]:
    return catalog.last_change_index(service), list(catalog.healthy_instances(service))


def _set_value(catalog: Catalog, key: str, value: str, keeps_lock_index: bool) -> None:
    """Only an acquisition and a release keep the lock index. A write that changes nothing keeps the modify index."""
    held, (old, created) = catalog.lock_key(key), catalog.values.get(key, (None, catalog.index))
    lock_index = held.lock_index if keeps_lock_index else 0
    if (old, held.lock_index) != (value, lock_index):
        catalog.values[key] = value, created
        catalog.set_key(key, held.holder, lock_index)


class Put(NamedTuple):
    key: str
    value: str
    cas: int | None = None
    release: str | None = None

    def apply_to(self, catalog: Catalog) -> bool:
        if self.cas not in (None, catalog.lock_key(self.key).changed):
            return False
        if self.release and not catalog.release_lock(self.key, self.release):
            return False
        _set_value(catalog, self.key, self.value, keeps_lock_index=bool(self.release))
        return True


class Acquire(AcquireLock):
    """The leader refuses it during a lock delay, as it does its base class."""

    value: str

    def apply_to(self, catalog: Catalog) -> bool | Refused:
        if self.session not in catalog.sessions:
            return Refused(INVALID_SESSION)
        if catalog.acquire(self.key, self.session) is None:
            return False
        _set_value(catalog, self.key, self.value, keeps_lock_index=True)
        return True


class Delete(NamedTuple):
    key: str
    cas: int | None = None
    is_prefix: bool = False

    def apply_to(self, catalog: Catalog) -> bool:
        if self.key in catalog.keys and self.cas not in (None, catalog.keys[self.key].changed):
            return False
        for key in [key for key in catalog.keys if key.startswith(self.key)] if self.is_prefix else [self.key]:
            catalog.delete_key(key, self.key)
        return True


class ConsulData(MemberData[ConsulServer]):
    lease_noun, revoking_command = "session", "destroy"

    def leases_at(self, host: str) -> Collection[str]:
        return self.server(host).catalog.sessions

    def _containers(self, server: ConsulServer) -> object:
        return server.catalog, server.member.log.committed, server.member.log.checkpoint

    def _failure(self, result: object) -> str | None:
        return result.why if isinstance(result, RpcFailed) else None

    def load(self) -> None:
        for catalog in (self.server(host).catalog for host in self._settings.hosts):
            catalog.index = max(catalog.index, 1)  # 0 would mean that a key is missing
            for key, value in initial_values(self._settings.data or {}).items():
                check_initial(self._name, key, entry_problem(key, value))
                Put(key, value).apply_to(catalog)
            self._memory.note_write(initial_bytes(self._settings))

    def names_at(self, host: str) -> dict[str, tuple[str, int]]:
        return self.server(host).catalog.values

    def value_at(self, host: str, name: str) -> str | None:
        return self.names_at(host).get(name, (None, 0))[0]

    def lease_end_at(self, host: str, name: str) -> float:
        """A key expires with a session that deletes its keys. Only the leader times it; another server would start
        anew when it is elected."""
        server = self.server(host)
        session = server.catalog.sessions.get(server.catalog.keys[name].holder or "")
        if not (isinstance(session, CreateDeletingSession) and session.ttl_s):
            return inf
        timer = server.sessions.get(session.session)
        return timer.due_s if timer else server.now + SESSION_TTL_MULTIPLIER * session.ttl_s
