"""Connect the heartbeats of a Raft member's daemon to the kernel's log (`sim.kernel.replication.heartbeats`).

Results must not depend on whether steady heartbeats are skipped. Therefore only an overdue follower's reply reaches the
log, and a commit that a request or a state machine waits for is left to the append that the leader sends at once.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from sim.kernel.state import codes
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine.control.groups import ReplicationGroups

Position = tuple[int, int, float]
"""The epoch, index and byte offset of a log entry."""
LOG_START: Position = codes.NONE, 0, 0.0


class LogHeartbeats:
    def __init__(self, groups: ReplicationGroups, host: str, on_overdue: Callable[[], None]) -> None:
        self._groups, self._host, self._row = groups, host, groups.replica_row(host)
        self._tables, state = groups.env.tables, groups.env.tables.state
        replica = state["replica"][self._row]
        group = state["group"][replica["group"]]
        group["has_daemons"] = 1
        self._first, self._first_peer = int(group["first"]), int(replica["peers"])
        groups.on_overdue[self._row] = on_overdue

    # Stored views would keep the tables' memory after the run, until a garbage collection.
    @property
    def _peers(self) -> Any:
        return self._tables.state["peer"]

    @property
    def _commits(self) -> Any:
        return self._tables.replicas["commit"]

    def is_overdue(self, follower: str) -> bool:
        return bool(self._peers["is_overdue"].item(self._peer_row(follower)))

    def commit_for(self, follower: str) -> Position:
        """Return the leader's commit position, but at most what the follower is known to hold."""
        if self._groups.env.is_in_past:
            return LOG_START
        commit: Position = self._commits.item(self._row)
        match: Position = self._peers["match"].item(self._peer_row(follower))
        return commit if commit[1] <= match[1] else match

    def receive_commit(self, commit: Position) -> None:
        index = commit[1]
        if index > self._commits.item(self._row)[1] and not self._is_awaited(index):
            self._commits[self._row] = commit
            self._tables.replicas["applied"][self._row] = index

    def receive_reply(self, follower: str) -> None:
        if not self._groups.env.is_in_past and self.is_overdue(follower):
            self._groups.notify_member(codes.HEARTBEAT_REPLY, self._host, self._groups.replica_row(follower))

    def _is_awaited(self, index: int) -> bool:
        state = self._tables.state
        replica = state["replica"][self._row]
        if replica["reading"] == codes.CONFIRMED or replica["applied"] < state["group"][replica["group"]]["commanded"]:
            return True
        row, proposals = replica["appended_head"], annex(state)["proposal"]
        while row != codes.NONE and not replica["applied"] < proposals[row]["index"] <= index:
            row = proposals[row]["appended_next"]
        return bool(row != codes.NONE)

    def _peer_row(self, follower: str) -> int:
        return self._first_peer + self._groups.replica_row(follower) - self._first
