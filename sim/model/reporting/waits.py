"""The activities among which a breakdown divides the time of a request."""

from typing import NamedTuple

COMPUTING = "computing"
CORE = "waiting for a core"
IO = "I/O"
DISK = "waiting for the disk"
NETWORK = "network"
NO_RESPONSE = "waiting for a response that never came"
BACKOFF = "back-off before a retry"
WORKER = "waiting for a worker"
CONNECTION = "waiting for a connection"
LIMIT = "waiting at a limit"
LOCK = "waiting for a lock"
QUEUE = "waiting in a queue"
BATCH = "waiting for a batch"
COLD_START = "waiting for a cold start"
SHARED_RESULT = "waiting for another request's result"
COMMIT = "waiting for a commit or replicas"
STORE = "waiting for a store"
RESOURCE = "waiting for a resource"
CODE = "waiting in code"
PAUSED = "paused"
BACKGROUND = "earlier background work"
OTHER = "other"
"""The time in a step that does not say what it waits for. The pair tests check that there is none."""


class Wait(NamedTuple):
    """What a request does, and where."""

    activity: str
    detail: str = ""
    """The name of the lock, queue or resource, or the caller."""
    place: str = ""
    """A service or a store. If a step leaves it empty, it is the service that runs the step."""

    def __str__(self) -> str:
        place = f"{self.place}: " if self.place else ""
        return f"{place}{self.activity} ({self.detail})" if self.detail else f"{place}{self.activity}"


UNNAMED = Wait(OTHER)
