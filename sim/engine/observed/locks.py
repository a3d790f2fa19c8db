"""The contention for database locks and mutexes, as the event log of a run holds it."""

import json
from collections.abc import Sequence
from typing import NamedTuple

from sim.core.stored_names import StoredRecord, stored_names

LOCK_CONTENTION = "lock_contention"
"""The event, logged when the measured interval ends, whose detail is a `LockContention` as JSON. Its component is the
database or the service, and its subject the instance."""


class LockContention(NamedTuple):
    """The use of one lock in the measured interval of one run."""

    lock: str
    held_share: float
    """The share of the time in which the lock was held exclusively."""
    waited_s: float
    """The sum of all waits."""
    waits: int
    timeouts: int
    deadlocks: int
    conflicts: int
    """Optimistic transactions that found the row changed."""
    longest_wait_s: float
    longest_waiter: str
    """The endpoint that waited longest, preferring waits for the exclusive lock. `blocker` held the lock then."""
    blocker: str
    waited_for_exclusive: bool
    holders: Sequence[str] = ()
    """The endpoints that held the lock exclusively."""
    granted_share: float = 1.0
    """The share of the requests for the exclusive lock that got it, instead of giving up or still waiting."""
    held_shares: Sequence[float] = ()
    waiting: Sequence[float] = ()
    """The `held_share` and the mean number of waiting requests in equal parts of the interval; empty without faults."""
    by_endpoint: Sequence[tuple[str, float, float, int]] = ()
    """Each endpoint with the seconds for which it held the lock exclusively and waited for it, and its requests."""
    key: str = ""
    """The name of the mutex or the table."""

    def to_json(self) -> str:
        return json.dumps(_LOCK_CONTENTION.write(self), ensure_ascii=False)

    @classmethod
    def from_json(cls, text: str) -> LockContention:
        return _LOCK_CONTENTION.from_json(text)


_LOCK_CONTENTION = StoredRecord(
    LockContention,
    stored_names(
        "lock held_share waited_s waits timeouts deadlocks conflicts longest_wait_s longest_waiter blocker "
        "waited_for_exclusive holders granted_share held_shares waiting by_endpoint key"
    ),
)


def wait_rank(wait_s: float, *, is_exclusive: bool) -> float:
    """Return the key by which the wait to report is chosen. Readers that queue behind a waiting writer wait about as
    long as it does, and then its wait is the cause. If they wait much longer, the cause is its hold."""
    return 2.0 * wait_s if is_exclusive else wait_s
