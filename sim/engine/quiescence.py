"""Rest: exchanges that change nothing are left out until something disturbs the system.

Heartbeats, renewals, probes and gossip of an undisturbed system change only the time of the last one. So they *rest*:
they have no events. Before anything changes that could matter to them, `Calm.disturb` ends the rest. It puts their last
rounds into the agenda, in the past, and the ordinary code lives through them up to now. Then all state and all messages
under way are the same as without a rest.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from sim.engine.clock import Environment

ENABLED = True
"""False: nothing rests. The results are the same, and take longer. For tests."""


class Calm:
    """The exchanges that rest. `resting` holds for each the function that puts its last rounds into the agenda."""

    def __init__(self, env: Environment, is_traced: Callable[[], bool]) -> None:
        self.env, self._is_traced = env, is_traced
        self.resting: dict[Any, Callable[[], object]] = {}
        self.disturbed, self.disturbed_s = 0, -1.0
        """How often the system has been disturbed, and when last."""
        self.listeners: list[Callable[[], object]] = []
        """Called at each disturbance, before the change."""

    @property
    def may_rest(self) -> bool:
        """Exchanges may not rest while messages are traced, because a trace has to contain all of them."""
        return ENABLED and not (self.env.is_in_past or self._is_traced())

    def disturb(self) -> None:
        """End all rest. Call this before you change anything that a resting exchange may depend on."""
        if not self.env.is_in_past:
            self.disturbed += 1
            self.disturbed_s = self.env.now
            resting, self.resting = self.resting, {}
            self.env.replay_past(resting.values())
            for listener in self.listeners:
                listener()

    def wake(self, exchange: Any) -> None:
        """End the rest of one exchange, if it rests."""
        if exchange in self.resting and not self.env.is_in_past:
            self.env.replay_past([self.resting.pop(exchange)])
