"""What every etcd member makes of the committed log: keys with revisions, under leases; who hears of changes; and when
leases end.

Source: etcd 3.4 and 3.5, `server/mvcc` (3.4: `mvcc`) and `server/etcdserver/apply.go`: each write has one revision for
all that it changes; a key's create revision is that of the write which made it, and goes with it. Compaction is
absent: the history is kept whole. Leases: `server/lease/lessor.go` (3.4: `lease/lessor.go`) and where `etcdserver`
calls it. Absent: checkpoints of remaining times (off by default in both versions), and the spreading of the ends of
more than 1000 leases after a change of leaders.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import ceil, inf
from typing import Literal, NamedTuple

NO_LEASE = ""
CHECK_EVERY_S = 0.5
REVOKED_PER_S = 1000
RETRY_AFTER_S = 3.0
"""A lease whose end was asked for and has not come is asked for again after so long (`expiredLeaseRetryInterval`)."""

Renewal = Literal["renewed", "not found", "not primary", "expired"]


class KeyValue(NamedTuple):
    """A key as it stands. Revisions count writes of the whole store."""

    key: str
    value: str
    lease: str
    create_revision: int


class Event(NamedTuple):
    """A change that watchers hear of. `before`: what the key was; None where it is new."""

    revision: int
    key: str
    after: KeyValue | None
    before: KeyValue | None


class Grant(NamedTuple):
    """Make a lease of `ttl_s`; at least the members' minimum."""

    lease: str
    ttl_s: float


class Revoke(NamedTuple):
    """End a lease, and delete its keys. `is_over`: the leader found that its time is over; else its owner asks."""

    lease: str
    is_over: bool = False


class Put(NamedTuple):
    key: str
    value: str
    lease: str = NO_LEASE


class Create(NamedTuple):
    """Put a key if there is none (a transaction on its create revision). Either way the answer is what there is, and
    what was created first under `prefix`."""

    key: str
    value: str
    lease: str
    prefix: str = ""


class Delete(NamedTuple):
    key: str


Command = Grant | Revoke | Put | Create | Delete


class Result(NamedTuple):
    """Of a command. `error`: `lease not found`, `lease exists`, or none."""

    revision: int
    error: str = ""
    key_value: KeyValue | None = None
    first: KeyValue | None = None
    """Of `Create`."""
    deleted: int = 0


@dataclass(slots=True)
class Store:
    """The state of one member. The same log gives the same state and the same results everywhere."""

    revision: int = 1
    keys: dict[str, KeyValue] = field(default_factory=dict)
    """In the order of their create revisions."""
    leases: dict[str, float] = field(default_factory=dict)
    """Times to live as granted, in s."""
    attached: dict[str, set[str]] = field(default_factory=dict)
    history: list[Event] = field(default_factory=list)
    """All events, in order: what a watch that begins in the past is told."""

    def range(self, prefix: str) -> tuple[KeyValue, ...]:
        return tuple(sorted([found for key, found in self.keys.items() if key.startswith(prefix)]))

    def since(self, revision: int, prefix: str) -> tuple[Event, ...]:
        """Events from a revision on, of keys that begin so."""
        found = []
        for event in reversed(self.history):
            if event.revision < revision:
                break
            if event.key.startswith(prefix):
                found.append(event)
        return tuple(reversed(found))

    def copy(self) -> Store:
        return Store(
            self.revision,
            dict(self.keys),
            dict(self.leases),
            {lease: set(keys) for lease, keys in self.attached.items()},
            list(self.history),
        )

    def apply(self, command: Command) -> Result:
        match command:
            case Grant():
                return self._grant(command)
            case Revoke():
                return self._revoke(command)
            case Put():
                return self._put(command)
            case Create():
                return self._create(command)
            case Delete():
                return self._delete([command.key])

    def _grant(self, command: Grant) -> Result:
        if command.lease in self.leases:
            return Result(self.revision, "lease exists")
        self.leases[command.lease] = command.ttl_s
        self.attached[command.lease] = set()
        return Result(self.revision)

    def _revoke(self, command: Revoke) -> Result:
        if command.lease not in self.leases:
            return Result(self.revision, "lease not found")
        del self.leases[command.lease]
        return self._delete(sorted(self.attached.pop(command.lease)))

    def _put(self, command: Put) -> Result:
        if command.lease != NO_LEASE and command.lease not in self.leases:
            return Result(self.revision, "lease not found")
        self.revision += 1
        before = self.keys.get(command.key)
        if before is not None:
            self._detach(before)
        after = KeyValue(*command, self.revision if before is None else before.create_revision)
        self.keys[command.key] = after
        if command.lease != NO_LEASE:
            self.attached[command.lease].add(command.key)
        self.history.append(Event(self.revision, command.key, after, before))
        return Result(self.revision, key_value=after)

    def _create(self, command: Create) -> Result:
        found = self.keys.get(command.key)
        if found is None:
            result = self._put(Put(command.key, command.value, command.lease))
            if result.error:
                return result
            found = result.key_value
        first = next(known for key, known in self.keys.items() if key.startswith(command.prefix))
        return Result(self.revision, key_value=found, first=first)

    def _delete(self, keys: list[str]) -> Result:
        gone = [self.keys.pop(key) for key in keys if key in self.keys]
        if gone:
            self.revision += 1
            for before in gone:
                self._detach(before)
            self.history += [Event(self.revision, before.key, None, before) for before in gone]
        return Result(self.revision, deleted=len(gone))

    def _detach(self, key_value: KeyValue) -> None:
        if key_value.lease in self.attached:
            self.attached[key_value.lease].discard(key_value.key)


def minimum_ttl_s(election_ticks: int, tick_s: float) -> float:
    """The shortest lease that is granted: one and a half elections, in whole seconds, rounded up."""
    return float(ceil(round((3 * election_ticks // 2) * tick_s, 9)))


@dataclass(slots=True)
class Lessor:
    """When leases end. Each member has a lessor, but only the leader's, the primary, counts time, by its monotonic
    clock. `ends_s`: the end of each lease; infinite at other members, and while the renewals of the lease rest."""

    minimum_ttl_s: float
    is_primary: bool = False
    ends_s: dict[str, float] = field(default_factory=dict)
    ttls_s: dict[str, float] = field(default_factory=dict)
    rested_s: dict[str, float] = field(default_factory=dict)
    """When a lease whose renewals rest would end without another one. A renewal from before may still arrive."""
    _ask_again_s: dict[str, float] = field(default_factory=dict)

    def granted(self, lease: str, ttl_s: float, now_s: float) -> None:
        self.ttls_s[lease] = max(ttl_s, self.minimum_ttl_s)
        self.ends_s[lease] = now_s + self.ttls_s[lease] if self.is_primary else inf

    def revoked(self, lease: str) -> None:
        for known in (self.ttls_s, self.ends_s, self._ask_again_s):
            known.pop(lease, None)

    def renew(self, lease: str, now_s: float) -> Renewal:
        """A keep-alive. One that has ended stays so: `expired` until its end is committed."""
        if not self.is_primary:
            return "not primary"
        if lease not in self.ttls_s:
            return "not found"
        if self.ends_s[lease] < now_s:
            return "expired"
        known = self.rested_s if lease in self.rested_s else self.ends_s
        known[lease] = now_s + self.ttls_s[lease]
        return "renewed"

    def promote(self, extend_s: float, now_s: float) -> None:
        """This member leads, and has applied all of earlier terms. It does not know when leases were last kept alive,
        so all of them begin anew, and last an election timeout longer."""
        self.is_primary = True
        self._ask_again_s.clear()
        for lease, ttl_s in self.ttls_s.items():
            self.ends_s[lease] = now_s + ttl_s + extend_s

    def demote(self) -> None:
        self.is_primary = False
        self._ask_again_s.clear()
        self.ends_s = dict.fromkeys(self.ends_s, inf)

    @property
    def due_s(self) -> float:
        """Before this time no end is to be asked for."""
        ends = self.ends_s.items() if self.is_primary else ()
        return min((max(end_s, self._ask_again_s.get(lease, 0.0)) for lease, end_s in ends), default=inf)

    def expired(self, now_s: float) -> list[str]:
        """Leases whose end is to be asked for now: those that ended longest ago, as many as one look may take."""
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
