"""When an agent sends its state to the servers.

Source: Consul's `agent/ae/ae.go` (`StateSyncer`). One synchronization runs at a time. A partial one sends the changes,
and is not repeated if it fails. A full one compares everything: periodically, and soon after a server joins or a leader
is elected. After a full one has failed, changes wait for its retry.
"""

from collections.abc import Callable
from typing import Literal

from sim.engine.control.timers import Timer
from sim.engine.daemons import Daemon

SYNC_RETRY_S = 15.0
"""Delay before a failed full synchronization is retried; a random stagger of up to the same length is added."""
SERVER_UP_S = 3.0
"""Maximum of the random stagger between a new server or leader and the full synchronization (`serverUpIntv`)."""
Synchronize = Callable[[Callable[[bool], None]], None]
"""Runs a synchronization, and tells its argument whether that has succeeded."""


class AntiEntropy:
    """The schedule of one agent's synchronizations. `stagger_s(duration)` returns a random part of a duration."""

    def __init__(
        self,
        agent: Daemon,
        interval_s: float,
        stagger_s: Callable[[float], float],
        sync_full: Synchronize,
        sync_changes: Synchronize,
    ) -> None:
        self._agent, self._interval_s, self._stagger_s = agent, interval_s, stagger_s
        self._sync_full, self._sync_changes = sync_full, sync_changes
        self._state: Literal["idle", "busy", "retrying"] = "idle"
        self._has_changes = self._is_server_up = self._is_full_due = False
        self._periodic: Timer | None = None
        self._retry: Timer | None = None

    def start(self) -> None:
        """Synchronize now or, in an agent that is older than the run, at a random point of the period."""
        if self._agent.is_old:
            self._plan_full_sync(self._agent.uniform())
        else:
            self._run_full_sync()

    def on_change(self) -> None:
        self._has_changes = True
        self._advance()

    def on_server_up(self) -> None:
        self._is_server_up = True
        self._advance()

    def _plan_full_sync(self, share: float = 1.0) -> None:
        if self._periodic is not None:
            self._periodic.cancel()
        self._is_full_due = False
        wait_s = share * (self._interval_s + self._stagger_s(self._interval_s))
        self._periodic = self._agent.after(wait_s, self._on_full_sync_due)

    def _on_full_sync_due(self) -> None:
        self._is_full_due = True
        self._advance()

    def _advance(self) -> None:
        """Start what is due, unless a synchronization is running."""
        if self._state == "busy":
            return
        if self._is_server_up:
            if self._retry is not None:
                self._retry.cancel()
            self._state, self._is_server_up = "busy", False
            self._agent.after(self._stagger_s(SERVER_UP_S), self._run_full_sync)
        elif self._state == "idle" and self._is_full_due:
            self._run_full_sync()
        elif self._state == "idle" and self._has_changes:
            self._state, self._has_changes = "busy", False
            self._sync_changes(self._on_changes_synced)

    def _run_full_sync(self) -> None:
        self._state = "busy"
        self._plan_full_sync()
        self._sync_full(self._on_fully_synced)

    def _on_changes_synced(self, has_succeeded: bool) -> None:
        self._state = "idle"
        self._advance()

    def _on_fully_synced(self, has_succeeded: bool) -> None:
        self._state = "idle" if has_succeeded else "retrying"
        if not has_succeeded:
            self._retry = self._agent.after(SYNC_RETRY_S + self._stagger_s(SYNC_RETRY_S), self._run_full_sync)
        self._advance()
