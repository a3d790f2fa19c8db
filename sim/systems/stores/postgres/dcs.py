"""The distributed configuration store (DCS): who has the primary's lock, and which replicas may take it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.engine.timers import Timer

NAME = "dcs"


@dataclass(frozen=True, slots=True)
class State:
    """What is written there. `term` counts the times that the lock was taken. `last_bytes` is how far the primary's log
    went when it last renewed it; `latest` is who had it last. Of the `voters`, one may be promoted that knows `votes`
    others not to be ahead."""

    leader: str | None
    latest: str
    term: int = 1
    last_bytes: float = 0.0
    voters: frozenset[str] = frozenset()
    votes: int = 0


class Renew(NamedTuple):
    """The primary keeps its lock; None: it reads only."""

    term: int
    last_bytes: float


class Acquire(NamedTuple):
    """Take the lock, if nobody else has it."""


class Vote(NamedTuple):
    """Who may follow the primary of a term."""

    term: int
    voters: frozenset[str]
    votes: int


class Dcs(Daemon):
    """It keeps all on its disk, and tells every Patroni when the lock is free or taken (a watch)."""

    def __init__(self, cluster: Cluster, host: str, ttl_s: float, watchers: tuple[str, ...], state: State) -> None:
        super().__init__(cluster, host, NAME)
        self.ttl_s, self.watchers = ttl_s, watchers
        self.kept["state"] = state
        self._lease: Timer | None = None

    @property
    def state(self) -> State:
        state: State = self.kept["state"]
        return state

    def started(self) -> None:
        """Leases begin anew."""
        self._extend()

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        host, state = sender.partition("/")[0], self.state
        match message:
            case Renew(term, last_bytes) if (host, term) == (state.leader, state.term):
                self.kept["state"] = replace(state, last_bytes=last_bytes)
                self._extend()
            case Acquire() if state.leader in (None, host):
                self.kept["state"] = replace(state, leader=host, latest=host, term=state.term + 1)
                self._extend()
                self._tell()
            case Vote(term, voters, votes) if (host, term) == (state.leader, state.term):
                self.kept["state"] = replace(state, voters=voters, votes=votes)
        reply(self.state)

    def _extend(self) -> None:
        if self._lease is not None:
            self._lease.cancel()
        self._lease = self.after(self.ttl_s, self._expire)

    def _expire(self) -> None:
        if self.state.leader is not None:
            self.kept["state"] = replace(self.state, leader=None)
            self._tell()

    def _tell(self) -> None:
        for watcher in self.watchers:
            self.tell(watcher, self.state)
