"""An entry in a run's log of control-plane events (the journal), with accessors that parse its `detail` text."""

from typing import NamedTuple

TRUTH = "truth"
"""The component name of the logged events that record the true state of instances, as opposed to what clients
believe."""
VIEW = "view"
"""The name of the logged event that records a change to a client's list of servers for a service (its view)."""

RESTARTED = "restarted"
"""The event for a restart after failed probes; its detail is the kind of probe."""
KILLED = "killed"
"""The event for a kill after the grace period; its detail is the number of requests still in flight."""
MEMORY_FULL, CACHE_FULL = "memory_full", "cache_full"
"""The events for the first eviction at a store's server, and for an instance whose local cache was found to be full.
The detail of the latter is the service whose responses it caches."""
MOST_OPEN = "most_open"
"""The name of the event, logged at the end of a run, that holds the peak number of open connections of an instance with
a connection limit."""

DRAIN, DRAIN_BEGUN, DRAIN_ENDED = "drain", "drain_begun", "drain_ended"
"""Names in the event log: the component that drains nodes, and its events for the start and end of a whole drain (one
entry of `failures`)."""
EVICTION, BLOCKED, UNBLOCKED, FORCED = "eviction", "blocked", "unblocked", "forced"
"""Names of the events that a node drain logs for one instance. The detail of `blocked` is the reason."""
FOR_EVER = ", which blocks the drain for ever unless more are started"
"""The suffix that is added to the reason for a blocked node drain when waiting cannot help."""
STALLED = "stalled"
"""The event that follows such a `blocked`."""
SCHEDULER, PENDING, SCHEDULED = "scheduler", "pending", "scheduled"
"""Names in the event log for the pod scheduler and its events. The detail of `scheduled` is the instance, or empty if
the pod is no longer needed."""
AUTOSCALER, DESIRED = "autoscaler", "desired"
"""The event for a change in the instances that a service's autoscaler asks for, which its detail counts."""
NODE_SCALER, NODE_ADDED, NODE_REMOVED = "cluster autoscaler", "node_added", "node_removed"


class JournalEntry(NamedTuple):
    """One control-plane event. docs/guide/registries.md lists the components and events."""

    time_s: float
    component: str
    event: str
    subject: str
    detail: str

    @property
    def series(self) -> tuple[str, str, str]:
        """What the entry shares with its repetitions. A client has a series of views for each service."""
        return self.component, self.event, f"{self.subject} {self.view[0]}" if self.event == VIEW else self.subject

    @property
    def number(self) -> int:
        """The count in the detail of an event such as `lost_writes`."""
        return int(self.detail)

    @property
    def is_lock_event(self) -> bool:
        """Whether the detail is a lock's key and token, such as `jobs 17`."""
        key, _, token = self.detail.partition(" ")
        return bool(key) and token.isdecimal()

    @property
    def key(self) -> str:
        """The name of the distributed lock that this logged event is about."""
        return next(iter(self.detail.split()), "").rstrip(",:")

    @property
    def view(self) -> tuple[str, list[str]]:
        """Parse a logged change to a client's list of servers, such as `cart: cart-1 cart-2`, into the service and its
        instances."""
        service, _, members = self.detail.partition(":")
        return service.strip(), members.split()

    @property
    def decided_by(self) -> str:
        """Return the registry server that this entry's `detail` names, or else the name of the registry itself."""
        return self.detail if self.detail.startswith(f"{self.component}-") else self.component
