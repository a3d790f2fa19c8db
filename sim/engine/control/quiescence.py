"""Skip periodic messages, such as heartbeats, while the simulated system is steady (quiescent).

In a steady system, heartbeats, renewals, probes and gossip change only the time of the last one, so they are skipped
without any events. Before a change that could affect them, `FastForwardTracker.wake_all` schedules their last rounds in
the past, and the ordinary code replays those up to now. The state and the messages in flight are then the same as if
nothing had been skipped.

An outage is steady too, once everyone has noticed it: requests to a dead peer fail in the same way each time.
"""

from collections.abc import Callable, Hashable, Iterable
from typing import Any

from sim.engine.clock import Environment

ENABLED = True
"""Whether steady periodic requests are skipped. Tests set it to False; the results are the same, but take longer."""


class FastForwardTracker:
    """Tracks the periodic requests (heartbeats, renewals, probes) that are being skipped while the system is steady.
    `skipped` has, for each, the function that schedules its replay."""

    def __init__(self, env: Environment, is_traced: Callable[[], bool]) -> None:
        self.env, self._is_traced = env, is_traced
        self.skipped: dict[Any, Callable[[], object]] = {}
        self._dependents: dict[Hashable, list[object]] = {}
        self.wake_count, self.woken_s = 0, -1.0
        """Number of times that the skipping of periodic messages, such as heartbeats, was interrupted, and the time of
        the last interruption."""
        self.listeners: list[Callable[[], object]] = []
        """Callbacks that run when the skipping of periodic messages is interrupted, before the change that interrupts
        it."""

    @property
    def may_skip(self) -> bool:
        """Whether periodic requests may be skipped. They may not while messages are traced, because a trace must
        contain all of them."""
        return ENABLED and not (self.env.is_in_past or self._is_traced())

    def wake_all(self) -> None:
        """Resume all skipped periodic requests. Call this before changing anything that they may depend on."""
        if not self.env.is_in_past:
            self.wake_count += 1
            self.woken_s = self.env.now
            resting, self.skipped, self._dependents = self.skipped, {}, {}
            self.env.replay_past(resting.values())
            for listener in self.listeners:
                listener()

    def wake(self, exchange: Any) -> None:
        """Resume one periodic request, if it is being skipped."""
        if exchange in self.skipped and not self.env.is_in_past:
            self.env.replay_past([self.skipped.pop(exchange)])

    def add_dependent(self, exchange: object, topics: Iterable[Hashable]) -> None:
        """Note that a skipped request depends on some topics: state that can change without `wake_all`."""
        for topic in topics:
            self._dependents.setdefault(topic, []).append(exchange)

    def wake_dependents(self, topic: Hashable) -> None:
        """Resume the skipped requests that depend on a topic. Call this before changing it."""
        if not self.env.is_in_past:
            for exchange in self._dependents.pop(topic, ()):
                self.wake(exchange)


def view_topic(client: str, service: str) -> Hashable:
    """Return the topic for the instances of a service that service discovery has given a client."""
    return "view", client, service


def records_topic(service: str) -> Hashable:
    """Return the topic for what DNS servers answer about a service."""
    return "records", service
