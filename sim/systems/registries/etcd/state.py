"""etcd's replicated state: keys with revisions, leases and their expiry, and the event history for watches.

Source: etcd 3.4 and 3.5, `server/mvcc` (3.4: `mvcc`) and `server/etcdserver/apply.go`: each write has one revision for
all that it changes; a key's create revision is that of the write which made it, and goes with it. The history
is kept until a process compacts it. Leases: `server/lease/lessor.go` (3.4: `lease/lessor.go`) and where `etcdserver`
calls it. Absent: checkpoints of remaining times (off by default in both versions), and the spreading of the ends of
more than 1000 leases after a change of leaders.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import ceil, inf
from typing import Any, Literal, NamedTuple

NO_LEASE = ""
CHECK_EVERY_S = 0.5
REVOKED_PER_S = 1000
RETRY_AFTER_S = 3.0
"""Delay before an expired lease's uncommitted revocation is proposed again (`expiredLeaseRetryInterval`)."""
_QUOTA_BYTES, _KEY_OVERHEAD_BYTES = 2**31, 256
"""The default size limit of the database, and the estimate for a key's metadata (`storage/quota.go`, 0917288ad5)."""

RenewalOutcome = Literal["renewed", "not found", "not primary", "expired"]


class KeyValue(NamedTuple):
    """The current state of a key. Revisions count writes to the whole store."""

    key: str
    value: str
    lease: str
    create_revision: int


class _Versioned(KeyValue):
    mod_revision: int
    version: int

    def __repr__(self) -> str:
        return repr(KeyValue(*self))


class Compact(NamedTuple):
    """Command that drops the events before a revision."""

    revision: int


class KeyEvent(NamedTuple):
    """A change of a key, as sent to watchers. `before` is None for a creation, `after` for a deletion."""

    revision: int
    key: str
    after: KeyValue | None
    before: KeyValue | None


class GrantLease(NamedTuple):
    """Command that creates a lease of `ttl_s`, raised to the cluster's minimum if necessary."""

    lease: str
    ttl_s: float


class RevokeLease(NamedTuple):
    """Command that revokes an etcd lease and deletes its keys. `is_over` is true if the lease expired, and false if its
    owner revoked it."""

    lease: str
    is_over: bool = False


class PutKey(NamedTuple):
    key: str
    value: str
    lease: str = NO_LEASE


class CreateKey(NamedTuple):
    """Command that puts a key if it does not exist (a transaction on its create revision).

    The result has the key's current value and the oldest key under `prefix`.
    """

    key: str
    value: str
    lease: str
    prefix: str = ""


class DeleteKey(NamedTuple):
    key: str


Command = GrantLease | RevokeLease | PutKey | CreateKey | DeleteKey


class CommandResult(NamedTuple):
    """The result of a command. `error` is `lease not found`, `lease exists`, or empty."""

    revision: int
    error: str = ""
    key_value: KeyValue | None = None
    first: KeyValue | None = None
    """For `CreateKey`, the oldest key under its prefix."""
    deleted: int = 0


@dataclass(slots=True)
class KeyValueStore:
    """The key-value state machine of one etcd member. It is deterministic: the same log gives the same state and
    results on every member."""

    revision: int = 1
    keys: dict[str, KeyValue] = field(default_factory=dict)
    """All keys, in the order of their create revisions."""
    leases: dict[str, float] = field(default_factory=dict)
    """Granted TTL of each lease, in seconds."""
    attached: dict[str, set[str]] = field(default_factory=dict)
    history: list[KeyEvent] = field(default_factory=list)
    """All events, in order, for watches that start at a past revision."""
    compacted: int = 0
    _size_bytes: int = 0
    """The estimated size of all versions that are not compacted."""
    is_full: bool = False
    """Whether the quota has been reached. That alarm stays until an operator disarms it."""

    def range(self, prefix: str) -> tuple[KeyValue, ...]:
        return tuple(sorted([found for key, found in self.keys.items() if key.startswith(prefix)]))

    def events_since(self, revision: int, prefix: str) -> tuple[KeyEvent, ...]:
        """Return the events from `revision` on for keys with `prefix`."""
        found = []
        for event in reversed(self.history):
            if event.revision < revision:
                break
            if event.key.startswith(prefix):
                found.append(event)
        return tuple(reversed(found))

    def copy(self) -> KeyValueStore:
        return KeyValueStore(
            self.revision,
            dict(self.keys),
            dict(self.leases),
            {lease: set(keys) for lease, keys in self.attached.items()},
            list(self.history),
            self.compacted,
            self._size_bytes,
            self.is_full,
        )

    def apply(self, command: Any) -> CommandResult:
        kind = type(command)  # `match` takes several times as long
        if kind is GrantLease:
            return self._grant_lease(command)
        if kind is RevokeLease:
            return self._revoke_lease(command)
        if kind is CreateKey:
            return self._create(command)
        if kind is DeleteKey:
            return self.delete_keys([command.key])
        if kind is PutKey:
            return self._put(command)
        if kind is Compact:
            return self._compact(command.revision)
        result: CommandResult = command.apply_to(self)  # a transaction of a process
        return result

    def apply_known(self, command: Command, result: CommandResult, events: tuple[KeyEvent, ...]) -> None:
        """Apply a command, given its result and its events at another member. The members then share those objects."""
        self.revision = result.revision
        for event in events:
            self._apply_event(event)
        if result.error:
            return
        if type(command) is GrantLease:
            self.leases[command.lease], self.attached[command.lease] = command.ttl_s, set()
        elif type(command) is RevokeLease:
            del self.leases[command.lease], self.attached[command.lease]

    def _apply_event(self, event: KeyEvent) -> None:
        _, key, after, before = event
        self.history.append(event)
        if before is not None and before.lease in self.attached:
            self.attached[before.lease].discard(key)
        if after is None:
            del self.keys[key]
            return
        self.keys[key] = after
        self._size_bytes += _version_bytes(after)
        self.is_full |= self._size_bytes >= _QUOTA_BYTES
        if after.lease != NO_LEASE:
            self.attached[after.lease].add(key)

    def revision_error(self, revision: int, oldest: int) -> str:
        if revision < oldest:
            return "mvcc: required revision has been compacted"
        return "mvcc: required revision is a future revision" if revision > self.revision else ""

    def _compact(self, revision: int) -> CommandResult:
        if not (error := self.revision_error(revision, self.compacted + 1)):
            self.compacted, self.history = revision, [event for event in self.history if event.revision >= revision]
            kept = {id(one): one for one in (*self.keys.values(), *(event.after for event in self.history)) if one}
            self._size_bytes = sum(map(_version_bytes, kept.values()))
        return CommandResult(self.revision, error)

    def _grant_lease(self, command: GrantLease) -> CommandResult:
        if command.lease in self.leases:
            return CommandResult(self.revision, "lease exists")
        self.leases[command.lease] = command.ttl_s
        self.attached[command.lease] = set()
        return CommandResult(self.revision)

    def _revoke_lease(self, command: RevokeLease) -> CommandResult:
        if command.lease not in self.leases:
            return CommandResult(self.revision, "lease not found")
        del self.leases[command.lease]
        return self.delete_keys(sorted(self.attached.pop(command.lease)))

    def _put(self, command: PutKey) -> CommandResult:
        if command.lease != NO_LEASE and command.lease not in self.leases:
            return CommandResult(self.revision, "lease not found")
        self.revision += 1
        before = self.keys.get(command.key)
        after = _Versioned(*command, self.revision if before is None else before.create_revision)
        after.mod_revision, after.version = self.revision, getattr(before, "version", 0) + 1
        self._apply_event(KeyEvent(self.revision, command.key, after, before))
        return CommandResult(self.revision, "", after)

    def _create(self, command: CreateKey) -> CommandResult:
        found = self.keys.get(command.key)
        if found is None:
            result = self._put(PutKey(command.key, command.value, command.lease))
            if result.error:
                return result
            found = result.key_value
        for key, first in self.keys.items():
            if key.startswith(command.prefix):
                return CommandResult(self.revision, "", found, first)
        raise AssertionError(f"{command.key} is not under {command.prefix}")

    def delete_keys(self, keys: list[str]) -> CommandResult:
        deleted = 0
        for key in keys:
            if key in self.keys:
                deleted += 1
                self._apply_event(KeyEvent(self.revision + 1, key, None, self.keys[key]))
        if deleted:
            self.revision += 1
        return CommandResult(self.revision, deleted=deleted)


def _version_bytes(version: KeyValue) -> int:
    return _KEY_OVERHEAD_BYTES + len(version.key) + len(version.value)


def minimum_ttl_s(election_ticks: int, tick_s: float) -> float:
    """Return the minimum lease TTL: 1.5 election timeouts, rounded up to whole seconds."""
    return float(ceil(round((3 * election_ticks // 2) * tick_s, 9)))


@dataclass(slots=True)
class Lessor:
    """Tracks lease expiry. Each member has a lessor, but only the leader's (the primary) expires leases.

    `ends_s` is each lease's expiry by the leader's monotonic clock; it is infinite on other members, and while the
    lease's renewals are skipped.
    """

    minimum_ttl_s: float
    is_primary: bool = False
    ends_s: dict[str, float] = field(default_factory=dict)
    ttls_s: dict[str, float] = field(default_factory=dict)
    suspended_ends_s: dict[str, float] = field(default_factory=dict)
    """Expiry time of each lease whose renewals the simulator is skipping while the system is idle. A renewal that is
    already in flight may still update that time."""
    _ask_again_s: dict[str, float] = field(default_factory=dict)

    def on_lease_granted(self, lease: str, ttl_s: float, now_s: float) -> None:
        self.ttls_s[lease] = max(ttl_s, self.minimum_ttl_s)
        self.ends_s[lease] = now_s + self.ttls_s[lease] if self.is_primary else inf

    def on_lease_revoked(self, lease: str) -> None:
        self.ttls_s.pop(lease, None)
        self.ends_s.pop(lease, None)
        self._ask_again_s.pop(lease, None)

    def renew(self, lease: str, now_s: float) -> RenewalOutcome:
        """Renew a lease. An expired lease cannot be renewed, and reports `expired_leases` until its revocation is
        committed."""
        if not self.is_primary:
            return "not primary"
        if lease not in self.ttls_s:
            return "not found"
        if self.ends_s[lease] < now_s:
            return "expired"
        known = self.suspended_ends_s if lease in self.suspended_ends_s else self.ends_s
        known[lease] = now_s + self.ttls_s[lease]
        return "renewed"

    def promote(self, extend_s: float, now_s: float) -> None:
        """Take over lease expiry as the new etcd leader. The last renewal times are unknown, so every lease gets its
        full TTL again, plus `extend_s`."""
        self.is_primary = True
        self._ask_again_s.clear()
        for lease, ttl_s in self.ttls_s.items():
            self.ends_s[lease] = now_s + ttl_s + extend_s

    def demote(self) -> None:
        self.is_primary = False
        self._ask_again_s.clear()
        self.ends_s = dict.fromkeys(self.ends_s, inf)

    @property
    def next_expiry_s(self) -> float:
        """Earliest time at which a revocation may have to be proposed."""
        ends = self.ends_s.items() if self.is_primary else ()
        return min((max(end_s, self._ask_again_s.get(lease, 0.0)) for lease, end_s in ends), default=inf)

    def expired_leases(self, now_s: float) -> list[str]:
        """Return the expired leases to revoke now, oldest first, up to the rate limit of one check."""
        if not self.is_primary:
            return []
        over = [
            (end_s, lease)
            for lease, end_s in self.ends_s.items()
            if end_s <= now_s and self._ask_again_s.get(lease, 0.0) <= now_s
        ]
        chosen = [lease for _, lease in sorted(over)[: int(REVOKED_PER_S * CHECK_EVERY_S)]]
        for lease in chosen:
            self._ask_again_s[lease] = now_s + RETRY_AFTER_S
        return chosen

    def restore(self, leases: Mapping[str, float]) -> None:
        self.ttls_s = {lease: max(ttl_s, self.minimum_ttl_s) for lease, ttl_s in leases.items()}
        self.ends_s = dict.fromkeys(self.ttls_s, inf)
        self._ask_again_s.clear()
