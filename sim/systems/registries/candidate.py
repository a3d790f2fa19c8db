"""A candidate in a leader election: an instance that leads while it believes that it holds its service's lock.

Source: etcd's `client/v3/concurrency` 3.5, election.go and session.go. `Campaign` creates a key under a session and
waits until it is the first, as the package's mutex does, so here it takes the store's lock. When its session ends
(`Session.Done`), the leader steps down and campaigns again; `Resign` gives up leadership. Campaigns start with the
process. etcd leaves retrying a failed campaign to the application; here it is retried after 1 s.

The processes that run at time 0 stand for older ones. The drawn leader among them campaigns first, and the standbys
queue behind it in a random order. All their sessions are renewed with random phases.
"""

from typing import Protocol

import simpy

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.systems.registries.locks import HeldLock, Locks, Steps

RETRY_S = 1.0
QUEUEING_S = 0.1
"""The standbys of time 0 start their campaigns at random times within this many seconds, which orders their queue."""


class ElectionSettings(Protocol):
    """The fields of `sim.systems.registries.election.Election`."""

    @property
    def name(self) -> str: ...

    @property
    def service(self) -> str: ...

    @property
    def store(self) -> str: ...

    @property
    def lease_s(self) -> float: ...


class ElectionCandidate(Daemon):
    """Campaigns for leadership. `holding` is its lock while it believes that it leads, and None on standby."""

    def __init__(self, cluster: Cluster, host: str, election: ElectionSettings) -> None:
        super().__init__(cluster, host, election.name)
        self._election = election
        self.holding: HeldLock | None = None
        self._campaign: simpy.Process | None = None
        self._is_stopping = False
        self._leaving: Steps | None = None
        self._renewal_phase = 0.0
        self._is_held_back = False
        self._standbys: list[ElectionCandidate] = []
        """The candidates that wait for the end of this one's first campaign."""

    def queue_behind(self, leader: ElectionCandidate) -> None:
        """Delay the campaign of time 0 until that of `leader` has ended, but by at most one lease."""
        self._is_held_back = True
        leader._standbys.append(self)

    def started(self) -> None:
        self._is_stopping = False
        self._renewal_phase = self.uniform() if self.is_old else 0.0
        self._is_held_back &= self.is_old
        if self._is_held_back:
            self.after(self._election.lease_s, self._join_queue)
        else:
            self.after(0.0, self._start_campaign)

    def _join_queue(self) -> None:
        if self._is_held_back:
            self._is_held_back = False
            self.after(QUEUEING_S * self.uniform(), self._start_campaign)

    def _release_standbys(self) -> None:
        while self._standbys:
            self._standbys.pop()._join_queue()

    def crashed(self) -> None:
        self.holding = None
        self._resign()
        if self._leaving is not None:
            self._leaving.close()

    def stopping(self) -> None:
        """Resign, or leave the lock's queue, because the process is shutting down."""
        self._is_stopping = True
        self._resign()
        if self.holding is not None:
            holding, self.holding = self.holding, None
            self._record_election_event("stepped_down", holding)
            self._leaving = holding.released()
            if (sent := next(self._leaving, None)) is not None:  # at once: the process may end in this moment
                self.cluster.env.process(_resume_steps(self._leaving, sent))

    def _start_campaign(self) -> None:
        if not self._is_stopping:
            self._campaign = self.cluster.env.process(self._run_campaign())

    def _run_campaign(self) -> Steps:
        election = self._election
        locks: Locks = self.cluster.component(election.store).locks
        phase, self._renewal_phase = self._renewal_phase, 0.0
        try:
            holding = yield from locks.campaign(self.host, election.service, election.lease_s, phase)
        except simpy.Interrupt:
            return
        self._release_standbys()
        if holding is None:
            self.after(RETRY_S, self._start_campaign)
        else:
            self._become_leader(holding)

    def _become_leader(self, holding: HeldLock) -> None:
        self.holding = holding
        self._record_election_event("elected", holding)
        holding.when_lost(self.on_leadership_lost)

    def on_leadership_lost(self) -> None:
        if self.holding is not None:
            holding, self.holding = self.holding, None
            self._record_election_event("lost", holding)
            holding.abandon()
            self._start_campaign()

    def _resign(self) -> None:
        self._release_standbys()
        if self._campaign is not None and self._campaign.is_alive:
            self._campaign.interrupt()

    def _record_election_event(self, event: str, holding: HeldLock) -> None:
        service = self._election.service
        # Consul's client gives up on an error, long before its lease could have ended.
        fault_s = max((start_s for _, start_s, _ in self.cluster.episodes), default=self.now)
        has_waited = self.now - fault_s >= self._election.lease_s / 2.0
        timed_by = timer_names(service, "leader_elected.lease") if has_waited else ()
        self.cluster.record(service, event, self.host, f"token {holding.order}", timed_by=timed_by)


def _resume_steps(steps: Steps, awaited: simpy.Event) -> Steps:
    """Run the rest of a generator that is already waiting for `awaited`."""
    while True:
        answer = yield awaited
        try:
            awaited = steps.send(answer)
        except StopIteration:
            return
