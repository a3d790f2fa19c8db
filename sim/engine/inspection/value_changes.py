"""Find the changes, expiries, evictions and losses of keys, by comparing what each server has over time.

A key is compared before and after each of its commands, so their order is exact. In between, each step of the
simulation compares the keys that were used last and a few of the others in turn.
"""

from collections import deque
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from itertools import islice
from math import inf

from sim.engine.inspection.data_uses import DataUse, Key, LeaseKey, Role
from sim.engine.observed.workloads import StoreRead
from sim.engine.processes.commands import Channel, ExpiringData, KeyRange, LeasingData, StoreData
from sim.engine.processes.network import MessageNetwork

RECENT_KEYS, OTHER_KEYS = 6, 2
"""The keys that one step compares."""
MOST_KEYS_OF_RANGE, MOST_CHARACTERS = 200, 200
AddNote = Callable[[float, str, str, DataUse], None]
"""Logs an event with its time, place and text."""


@dataclass
class _Replica:
    value: str | None
    incarnation: int
    texts: list[tuple[float, str | None]]
    """Each value in short, with the time from which the server had it."""
    version: int = 0
    expires_s: float = inf
    is_reported_behind: bool = False


@dataclass(eq=False)
class _History:
    key: Key
    data: StoreData
    server: str
    """The server of its last command."""
    cache: ExpiringData | None
    leases: LeasingData | None
    """Only set for a lease."""
    replicas: dict[str, _Replica] = field(default_factory=dict)
    versions: list[int] = field(default_factory=list)
    """The hashes of its values, in the order in which they first appeared at any server."""
    partners: dict[_History, None] = field(default_factory=dict)
    """The leases with which a key was used, or the keys of a lease. They may end together."""
    is_being_served: bool = False
    is_revoked: bool = False


class ValueChanges:
    def __init__(self, network: MessageNetwork, add: AddNote) -> None:
        self._network, self._cluster, self._add = network, network.cluster, add
        self._histories: dict[tuple[str, Hashable], _History] = {}
        self._recent, self._others = deque[_History](maxlen=RECENT_KEYS), deque[_History]()
        self._being_served: list[_History] = []
        self._journal_length = 0

    def before_command(self, part: str, host: str, command: str, names: Iterable[Hashable]) -> None:
        """Follow the keys that a server of a store or a shard is about to use."""
        data = self._network.commands.stores[part]
        named: list[_History] = []
        for name in names:
            if isinstance(name, KeyRange):
                covered = deque(filter(name.covers, data.names_at(host)), MOST_KEYS_OF_RANGE)
                known = (key for store, key in reversed(self._histories) if store == part and name.covers(key))
                self.before_command(part, host, command, [*covered, *islice(known, MOST_KEYS_OF_RANGE)])
            elif isinstance(name, LeaseKey) or not isinstance(name, Channel):
                named.append(self._history(part, host, name))
                self._begin_serving(named[-1], host, command)
        for lease in (one for one in named if one.leases):
            for history in (one for one in named if not one.leases):
                history.partners[lease] = lease.partners[history] = None

    def after_command(self) -> None:
        served, self._being_served = self._being_served, []
        for history in served:
            self._compare(history)
            history.is_being_served = False

    def compare_some(self) -> None:
        self.after_command()
        news, self._journal_length = self._cluster.journal[self._journal_length :], len(self._cluster.journal)
        if any(entry.event == "up" for entry in news):  # a restart may lose all keys at once
            self.compare_all()
        for history in dict.fromkeys([*self._recent, *islice(self._others, OTHER_KEYS)]):
            self._compare(history)
        self._others.rotate(-OTHER_KEYS)

    def compare_all(self) -> None:
        for history in self._histories.values():
            self._compare(history)

    def compare_keys(self, part: str, keys: Iterable[Key]) -> None:
        for key in sorted(keys, key=str):
            if history := self._histories.get((part, key.name)):
                self._compare(history)

    def log_check(self, read: StoreRead) -> None:
        """Log the values that a check has read, as far as commands have used their keys."""
        scope = Key(self._network.keys.unsharded_name(read.store), KeyRange(read.table or ""))
        for history in self._histories.values():
            name = history.key.name[1] if isinstance(history.key.name, tuple) else history.key.name
            if not scope.covers(history.key) or (read.keys and repr(name) not in read.keys):
                continue
            hosts = [host for host in history.replicas if not read.servers or host in read.servers]
            known = [(host, *one) for host in hosts for one in history.replicas[host].texts if one[0] <= read.time_s]
            if known:
                host, _, value = max(reversed(known), key=lambda one: (one[1], one[0] == history.server))
                text = f"the check finds {_statement(history.key, value)}"
                for ttl_s in (ttl_s for key, ttl_s in read.ttls_s if key == repr(name)):
                    text += ", which never expires" if ttl_s is None else f", which expires in {ttl_s:.3g} s"
                self._add(read.time_s, host, text, DataUse(Role.CHECKED, {history.key}))

    def _history(self, part: str, host: str, name: Hashable) -> _History:
        if (part, name) not in self._histories:
            data, key = self._network.commands.stores[part], Key(self._network.keys.unsharded_name(part), name)
            cache = data if isinstance(data, ExpiringData) else None
            leases = data if isinstance(name, LeaseKey) and isinstance(data, LeasingData) else None
            history = self._histories[part, name] = _History(key, data, host, cache, leases)
            history.versions.append(hash(_value(history, host)))
            self._others.append(history)
        return self._histories[part, name]

    def _begin_serving(self, history: _History, host: str, command: str) -> None:
        if history.is_being_served:
            return
        self._compare(history)
        history.server, history.is_being_served = host, True
        self._being_served.append(history)
        if history not in self._recent:
            self._recent.append(history)
        replica = history.replicas.get(host)
        if history.leases:
            history.is_revoked |= command == history.leases.revoking_command
        elif replica and hash(replica.value) != history.versions[-1] and not replica.is_reported_behind:
            replica.is_reported_behind = True
            text = f"lacks the latest write: has {_statement(history.key, replica.value)}"
            self._add(self._cluster.env.now, host, text, DataUse(Role.LOSS, {history.key}))

    def _compare(self, history: _History) -> None:
        """Compare a key, and what may have ended with it. A lease comes before its keys."""
        keys = list(islice(reversed(history.partners), RECENT_KEYS)) if history.leases else [history]
        leases = [lease for key in keys for lease in islice(reversed(key.partners), RECENT_KEYS)]
        for one in dict.fromkeys([*leases, history, *keys]):
            self._compare_replicas(one)

    def _compare_replicas(self, history: _History) -> None:
        for host in dict.fromkeys((history.server, *history.data.hosts)):
            machine = self._cluster.hosts.of[host]
            if not machine.up or host not in history.data.hosts:
                continue
            value, replica = _value(history, host), history.replicas.get(host)
            if replica is None:
                texts = [(self._cluster.env.now, _abridged(value))]
                replica = history.replicas[host] = _Replica(value, machine.incarnation, texts)
            elif value != replica.value:
                self._log_change(history, host, value, has_restarted=machine.incarnation != replica.incarnation)
            replica.value, replica.incarnation = value, machine.incarnation
            if history.cache:
                replica.expires_s = inf if value is None else history.cache.expiry_at(host, history.key.name)

    def _log_change(self, history: _History, host: str, value: str | None, *, has_restarted: bool) -> None:
        replica, time_s = history.replicas[host], self._cluster.env.now
        if has_restarted:
            role, text = Role.LOSS, f"after its restart, has {_statement(history.key, value)}"
        elif value is not None:
            role, text = Role.CHANGE, _statement(history.key, value)
        else:
            role, text = self._removal(history, replica)
            time_s = min(time_s, replica.expires_s)
        try:
            replica.version = history.versions.index(hash(value), 0 if has_restarted else replica.version + 1)
            is_news = replica.is_reported_behind or (has_restarted and host == history.server)
        except ValueError:
            replica.version, is_news = len(history.versions), True
            history.versions.append(hash(value))
        replica.is_reported_behind = has_restarted and is_news
        replica.texts.append((time_s, _abridged(value)))
        if not history.leases or (role is Role.LOSS and not has_restarted):
            self._add(time_s, host, text, DataUse(role if is_news else Role.COPY, {history.key}))

    def _removal(self, history: _History, replica: _Replica) -> tuple[Role, str]:
        """Say why a key is gone, as far as that is known."""
        key = history.key
        if history.leases and not history.is_revoked:
            return Role.LOSS, f"{history.leases.lease_noun} {key} expires"
        if replica.expires_s <= self._cluster.env.now:
            return Role.LOSS, f"{key} expires"
        if history.is_being_served or not history.cache:
            return Role.CHANGE, f"{key} is removed"
        may_have_failed_over = len(history.replicas) > 1 and self._cluster.episodes
        if may_have_failed_over or replica is not history.replicas.get(history.server):
            return Role.LOSS, f"{key} is gone"
        return Role.LOSS, f"{key} is evicted"


def _value(history: _History, host: str) -> str | None:
    if history.leases:
        return "granted" if str(history.key) in history.leases.leases_at(host) else None
    value = history.data.value_at(host, history.key.name)
    if isinstance(value, str | bytes) and len(value) > 2 * MOST_CHARACTERS:
        # The hash stands for the middle, which is never shown and would take long to format at each step.
        return f"{value[:MOST_CHARACTERS]!r}{hash(value)}{value[-MOST_CHARACTERS:]!r}"
    return None if value is None else repr(value)


def _abridged(value: str | None) -> str | None:
    if value is None or len(value) <= MOST_CHARACTERS:
        return value
    kept = MOST_CHARACTERS // 3
    return f"{value[:kept]} … {value[-kept:]}"


def _statement(key: Key, value: str | None) -> str:
    return f"no {key}" if value is None else f"{key} = {_abridged(value)}"
