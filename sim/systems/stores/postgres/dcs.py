"""Patroni's distributed configuration store (DCS), with the leader lock, the members and the failover candidates."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.control.log_entries import Countdown, State
from sim.engine.daemons import Daemon, RpcResult

NAME = "dcs"
ROUNDING_S = 1e-6
PEER_TIMEOUT_S = 1.0
"""How long a member waits for the others: etcd's election timeout."""


@dataclass(frozen=True, slots=True)
class DcsState:
    """The contents of the DCS.

    `term` counts acquisitions of the leader lock. `last_bytes` is the primary's WAL position at its last renewal;
    `latest` is the most recent lock holder. One of the `voters` may be promoted if it knows that `votes` others are not
    ahead of it. `members` are the servers whose Patroni has renewed its member key within `ttl`.
    """

    leader: str | None
    latest: str
    term: int = 1
    last_bytes: float = 0.0
    voters: frozenset[str] = frozenset()
    votes: int = 0
    members: frozenset[str] = frozenset()


class RenewLeaderLock(NamedTuple):
    """Request to renew the sender's member key, and the leader lock if it holds that."""

    term: int
    last_bytes: float


class AcquireLeaderLock(NamedTuple):
    """Request to take the leader lock, unless another server holds it or it has been taken since the sender saw `term`.

    The comparison makes a delayed or repeated request harmless, as the conditional write of a real DCS does.
    """

    term: int


class SetFailoverCandidates(NamedTuple):
    """Request that a primary sends to Patroni's configuration store to set which replicas may be promoted after it in
    the given term."""

    term: int
    voters: frozenset[str]
    votes: int


class Leave(NamedTuple):
    """Message of a Patroni that shuts down: it gives up its member key, and the leader lock if it holds that."""

    term: int


class StatusChanged(NamedTuple):
    """Notification that the primary has written a new WAL position to the key `/status`, or that a replica leaves."""


class DcsData:
    """What the members of the DCS have agreed on. It is durable, and a member uses it only with a majority."""

    def __init__(self, state: DcsState, ttl_s: float, watchers: tuple[str, ...]) -> None:
        self.state, self.ttl_s, self.watchers = state, ttl_s, watchers
        self.before_change: Callable[[], None] = lambda: None
        self.restart_leases(0.0)

    def fast_forward(self, now_s: float, last_bytes: float) -> None:
        """Account for skipped renewals of all keys, of which the primary's last one reported `last_bytes`."""
        self.state = replace(self.state, last_bytes=last_bytes)
        self.restart_leases(now_s)

    def restart_leases(self, now_s: float) -> None:
        """Give every lease its whole time again, as etcd does when it has a new leader."""
        self.lock_until_s = now_s + self.ttl_s
        self.member_until_s = dict.fromkeys(self.state.members, self.lock_until_s)


class Dcs(Daemon):
    """A member of Patroni's distributed configuration store (DCS). It acts when a majority of the members has answered.

    It notifies every Patroni process when the leader lock is released or taken, and the replicas when the primary
    reports progress, as a watch does (`KVCache._process_event` in dcs/etcd3.py).
    """

    def __init__(self, cluster: Cluster, host: str, members: Sequence[str], data: DcsData) -> None:
        super().__init__(cluster, host, NAME)
        self._peers, self._data = [f"{member}/{NAME}" for member in members if member != host], data

    @property
    def state(self) -> DcsState:
        return self._data.state

    def started(self) -> None:
        if not self._peers:
            self._data.restart_leases(self.now)
        self._check_lock()

    def _visible_state(self) -> State:
        holder = self.state.leader
        return {"leader lock": Countdown(self._data.lock_until_s, holder) if holder else "free"}

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        if sender in self._peers:
            reply(True)
        else:
            self._with_majority(lambda: reply(self._apply(sender, message)))

    def received(self, sender: str, message: Any) -> None:
        self._with_majority(lambda: self._apply(sender, message))

    def _with_majority(self, act: Callable[[], object]) -> None:
        """Act when enough other members have answered, or never."""
        missing = (len(self._peers) + 1) // 2

        def count_answer(answer: RpcResult | None) -> None:
            nonlocal missing
            missing -= answer is not None and answer.outcome == "ok"
            if missing == 0 and (answer is None or answer.outcome == "ok"):
                self._data.before_change()
                if self.state.leader is not None and self.now > self._data.lock_until_s + 2.0 * PEER_TIMEOUT_S:
                    self._data.restart_leases(self.now)  # there was no majority that could let the lock expire
                act()

        count_answer(None)
        for peer in self._peers:
            self.ask(peer, "ping", count_answer, PEER_TIMEOUT_S)

    def _apply(self, sender: str, message: Any) -> DcsState:
        host, data = sender.partition("/")[0], self._data
        data.member_until_s[host] = -inf if isinstance(message, Leave) else self.now + data.ttl_s
        expired_by_s = self.now - ROUNDING_S  # a key outlives a request that arrives just at its deadline
        members = frozenset(member for member, until_s in data.member_until_s.items() if until_s > expired_by_s)
        state = data.state = replace(data.state, members=members)
        match message:
            case RenewLeaderLock(term, last_bytes) if (host, term) == (state.leader, state.term):
                data.state, data.lock_until_s = replace(state, last_bytes=last_bytes), self.now + data.ttl_s
                for watcher in data.watchers if last_bytes != state.last_bytes else ():
                    if watcher != sender:
                        self.tell(watcher, StatusChanged())
            case AcquireLeaderLock(term) if term == state.term and state.leader in (None, host):
                data.state = replace(state, leader=host, latest=host, term=state.term + 1)
                data.lock_until_s = self.now + data.ttl_s
                self._notify_watchers()
            case SetFailoverCandidates(term, voters, votes) if (host, term) == (state.leader, state.term):
                data.state = replace(state, voters=voters, votes=votes)
            case Leave(term) if (host, term) == (state.leader, state.term):
                self.release_lock()
            case Leave() if state.leader not in (None, host):
                self.tell(f"{state.leader}/{sender.partition('/')[2]}", StatusChanged())
        return data.state

    def _check_lock(self) -> None:
        """Let the lock expire if its time is over, and come back when it next can be."""
        if self.state.leader is None:
            self._lock_check = self.after(self._data.ttl_s, self._check_lock)
        elif self._data.lock_until_s - self.now <= ROUNDING_S:
            self._with_majority(self._expire_if_due)
            self._lock_check = self.after(PEER_TIMEOUT_S, self._check_lock)
        else:
            self._lock_check = self._set_timer(self._data.lock_until_s, self._check_lock, ())

    def stop_lock_checks(self) -> None:
        if self.is_up:
            self._lock_check.cancel()

    def resume_lock_checks(self, since_s: float) -> None:
        self._lock_check = self._set_timer(since_s, self._check_lock, ())

    def _expire_if_due(self) -> None:
        if self.state.leader is not None and self._data.lock_until_s <= self.now + ROUNDING_S:
            self.release_lock()

    def release_lock(self) -> None:
        self._data.state = replace(self.state, leader=None)
        self._notify_watchers()

    def _notify_watchers(self) -> None:
        for watcher in self._data.watchers:
            self.tell(watcher, self.state)
