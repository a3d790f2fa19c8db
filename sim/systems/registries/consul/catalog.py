"""The catalog that Consul's servers replicate: nodes, instances with their checks, sessions and locks (Consul 1.17,
`agent/consul/state`). It is a pure state machine; each change carries the index of its log entry."""

from typing import Any, Literal, NamedTuple

Status = Literal["passing", "critical"]
_MAX_TOMBSTONES = 1000


class CatalogInstance(NamedTuple):
    instance: str
    service: str
    node: str
    status: Status


class Register(NamedTuple):
    """Command that registers an instance, or updates its status."""

    entry: CatalogInstance


class Deregister(NamedTuple):
    node: str
    instance: str


class NodeHealth(NamedTuple):
    """Command that sets a node's `serfHealth` check. A status of None removes the node and its instances."""

    node: str
    status: Status | None


class CreateSession(NamedTuple):
    session: str
    node: str
    ttl_s: float
    lock_delay_s: float


class CreateDeletingSession(CreateSession):
    """A session whose keys are deleted when it ends."""


class DestroySession(NamedTuple):
    session: str


class AcquireLock(NamedTuple):
    key: str
    session: str


class ReleaseLock(NamedTuple):
    key: str
    session: str


Command = Register | Deregister | NodeHealth | CreateSession | DestroySession | AcquireLock | ReleaseLock


class LockKey(NamedTuple):
    holder: str | None
    lock_index: int
    """Number of times that the lock was acquired. Consul's documentation tells clients to send it as a fencing
    token."""
    changed: int = 0
    """The Raft index at which this entry last changed."""


_UNUSED_KEY = LockKey(None, 0)


class ReleasedLock(NamedTuple):
    """A lock that was released; `ended` is true if that happened because its session ended."""

    key: str
    session: str
    lock_index: int
    ended: bool


class Catalog:
    """Consul's replicated state: nodes, instances, sessions and locks.

    A lock delay starts at `now_s`, by the clock of the server that applies the session's end. Only the leader checks
    it, before proposing an Acquire (`kvs_endpoint.go`), so that replicas do not diverge.
    """

    def __init__(self) -> None:
        self.index = 0
        self.nodes: dict[str, Status] = {}
        self.entries: dict[str, CatalogInstance] = {}
        self.sessions: dict[str, CreateSession] = {}
        self.keys: dict[str, LockKey] = {}
        self.freed: list[ReleasedLock] = []
        """Locks released by the last command."""
        self._holders: dict[str, str] = {}
        """The session of each key that is held."""
        self._delayed_s: dict[str, float] = {}
        self._changed: dict[str, int] = {}
        self.values: dict[str, tuple[str, int]] = {}
        """The value and the create index of each key that a process has written."""
        self.keys_index = 1
        """The index of the last change of any key."""
        self.tombstones: dict[str, int] = {}
        """The index at which each key or prefix was deleted, oldest first."""
        self.reaped_index = 0
        """The index of the newest tombstone that has been dropped."""
        self._on_node: dict[str, dict[str, CatalogInstance]] = {}

    def apply(self, index: int, command: Command, now_s: float) -> Any:
        """Apply a command to Consul's catalog. For a lock acquisition, return the lock index, or None if it failed; for
        other commands, return whether anything changed."""
        self.index, self.freed = index, []
        if apply_to := getattr(command, "apply_to", None):  # a write of a process
            return apply_to(self)
        match command:
            case AcquireLock():
                return self.acquire(command.key, command.session)
            case ReleaseLock():
                return self.release_lock(command.key, command.session)
            case CreateSession():
                if self.nodes.get(command.node) == "critical":
                    return False
                self.sessions[command.session] = command
                return True
            case DestroySession():
                return self._destroy_session(command.session, now_s)
            case Register(entry):
                return self._put_entry(entry)
            case Deregister(_, instance):
                return self._remove_instance(instance)
            case NodeHealth(node, status):
                return self._set_health(node, status, now_s)

    def has_changed_at(self, index: int) -> bool:
        """Return whether the log entry `index`, the last one applied, has changed a key or a service."""
        return self.keys_index == index or index in self._changed.values()

    def healthy_instances(self, service: str) -> tuple[str, ...]:
        """Return the passing instances of a service on nodes that are not critical, sorted by name."""
        return tuple(
            entry.instance
            for entry in self.entries.values()
            if entry.service == service and entry.status == "passing" and self.nodes.get(entry.node) != "critical"
        )

    def last_change_index(self, service: str) -> int:
        """Return the index of a service's last change, at least 1. Blocking queries wait for it to increase."""
        return max(1, self._changed.get(service, 0))

    def entries_on_node(self, node: str) -> dict[str, CatalogInstance]:
        return dict(self._on_node.get(node, {}))

    def _put_entry(self, entry: CatalogInstance) -> bool:
        if self.entries.get(entry.instance) == entry:
            return False
        self.entries[entry.instance] = self._on_node.setdefault(entry.node, {})[entry.instance] = entry
        self.entries = dict(sorted(self.entries.items()))
        self._changed[entry.service] = self.index
        return True

    def _remove_instance(self, instance: str) -> bool:
        entry = self.entries.pop(instance, None)
        if entry is not None:
            del self._on_node[entry.node][instance]
            self._changed[entry.service] = self.index
        return entry is not None

    def _set_health(self, node: str, status: Status | None, now_s: float) -> bool:
        if self.nodes.get(node) == status:
            return False
        for entry in self.entries_on_node(node).values():
            self._changed[entry.service] = self.index
            if status is None:
                self._remove_instance(entry.instance)
        if status is None:
            self.nodes.pop(node, None)
        else:
            self.nodes[node] = status
        if status != "passing":
            for session in [name for name, created in self.sessions.items() if created.node == node]:
                self._destroy_session(session, now_s)
        return True

    def _destroy_session(self, session: str, now_s: float) -> bool:
        """Destroy a session. Its locks are freed but blocked for the lock delay, since the holder may not know yet."""
        created = self.sessions.pop(session, None)
        if created is None:
            return False
        if session not in self._holders.values():
            return True
        for key in [key for key, held in self.keys.items() if held.holder == session]:
            self._free_key(key, ended=True)
            self._delayed_s[key] = now_s + created.lock_delay_s
            if isinstance(created, CreateDeletingSession):
                self.delete_key(key)
        return True

    def set_key(self, key: str, holder: str | None, lock_index: int) -> LockKey:
        self.keys[key], self.keys_index = LockKey(holder, lock_index, self.index), self.index
        if holder is None:
            self._holders.pop(key, None)
        else:
            self._holders[key] = holder
        return self.keys[key]

    def delete_key(self, key: str, prefix: str | None = None) -> None:
        """Delete a key. The keys that are deleted by their prefix share one tombstone."""
        self.values.pop(key, None)
        self._holders.pop(key, None)
        if self.keys.pop(key, None):
            tombstone = key if prefix is None else prefix
            self.tombstones.pop(tombstone, None)
            self.tombstones[tombstone] = self.keys_index = self.index
            if len(self.tombstones) > _MAX_TOMBSTONES:
                self.reaped_index = self.tombstones.pop(next(iter(self.tombstones)))

    def release_lock(self, key: str, session: str) -> bool:
        if self.lock_key(key).holder != session:
            return False
        self._free_key(key, ended=False)
        return True

    def _free_key(self, key: str, ended: bool) -> None:
        held = self.keys[key]
        assert held.holder is not None
        self.freed.append(ReleasedLock(key, held.holder, held.lock_index, ended))
        self.set_key(key, None, held.lock_index)

    def lock_key(self, key: str) -> LockKey:
        return self.keys.get(key, _UNUSED_KEY)

    def is_in_lock_delay(self, key: str, now_s: float) -> bool:
        """Return whether a free lock is still blocked by its lock delay."""
        return self.lock_key(key).holder is None and now_s < self._delayed_s.get(key, 0.0)

    def acquire(self, key: str, session: str) -> int | None:
        held = self.lock_key(key)
        if session not in self.sessions or held.holder not in (None, session):
            return None
        if held.holder is None:
            held = self.set_key(key, session, held.lock_index + 1)
        return held.lock_index
