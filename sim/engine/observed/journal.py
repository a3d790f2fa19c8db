"""A line of the control plane's journal. Tables and stored files have its `detail` as a text, which is read here."""

from __future__ import annotations

from typing import NamedTuple

TRUTH = "truth"
"""The component that says what became of instances."""
VIEW = "view"
"""The event that says what a client balances over from then on."""

RESTARTED = "restarted"
"""The event that says that a probe has failed too often; its detail is the kind of probe."""
KILLED = "killed"
"""The event that says that a grace period is over; its detail is how many requests the instance still had."""
MOST_OPEN = "most_open"
"""The event that says, at a run's end, how many connections an instance that has a bound had at most."""

DRAIN, DRAIN_BEGUN, DRAIN_ENDED = "drain", "drain_begun", "drain_ended"
"""The component that empties nodes, and its events about a whole entry of `failures`."""
EVICTION, BLOCKED, UNBLOCKED, FORCED = "eviction", "blocked", "unblocked", "forced"
"""Those about an instance. The detail of `blocked` says why."""
FOR_EVER = ", which blocks the drain for ever unless more are started"
"""How it ends where no wait helps."""
SCHEDULER, PENDING, SCHEDULED = "scheduler", "pending", "scheduled"
"""A pod of a service has no node; its wait ends, as the instance in the detail, or without since it is not wanted."""
NODE_SCALER, NODE_ADDED = "cluster autoscaler", "node_added"


class Line(NamedTuple):
    """docs/reference/registries.md says which components and events there are."""

    time_s: float
    component: str
    event: str
    subject: str
    detail: str

    @property
    def number(self) -> int:
        """Of an event that counts something, such as `lost_writes`: how many."""
        return int(self.detail)

    @property
    def is_of_lock(self) -> bool:
        """Does its detail say a key and a token, such as `jobs 17`?"""
        key, _, token = self.detail.partition(" ")
        return bool(key) and token.isdecimal()

    @property
    def key(self) -> str:
        """Of a line about a lock."""
        return next(iter(self.detail.split()), "").rstrip(",:")

    @property
    def view(self) -> tuple[str, list[str]]:
        """Service and instances of a view's line: `cart: cart-1 cart-2`."""
        service, _, members = self.detail.partition(":")
        return service.strip(), members.split()

    @property
    def decided_by(self) -> str:
        """The server of the registry that the detail names, or else the registry."""
        return self.detail if self.detail.startswith(f"{self.component}-") else self.component
