"""Fencing check: a protected resource must never accept an older holder's write after a newer holder's.

A lease-based lock cannot guarantee exclusion to its holder, but fencing tokens can guarantee it to the resource
(Kleppmann 2016, "How to do distributed locking"). The tokens of accepted writes must never decrease, and each token
must have one holder.
"""

from typing import ClassVar

from sim.model.checks.base import Check
from sim.model.checks.events import Event, GuardedWrite


class FencingCheck(Check):
    """Fencing token check of all protected resources in a run."""

    name: ClassVar[str] = "fencing"

    def __init__(self) -> None:
        super().__init__()
        self._newest: dict[str, GuardedWrite] = {}
        self._holders: dict[tuple[str, int], str] = {}

    def observe(self, event: Event) -> None:
        """Check a `GuardedWrite`. For a rejected write, only the token's holder is checked."""
        if not isinstance(event, GuardedWrite):
            return
        holder = self._holders.setdefault((event.group, event.token), event.holder)
        if holder != event.holder:
            self._report(event, f"{event.holder} writes with fencing token {event.token}, which was issued to {holder}")
        if not event.accepted:
            return
        newest = self._newest.get(event.group)
        if newest is not None and event.token < newest.token:
            self._report(
                event,
                f"a stale write of {event.holder} with token {event.token} is accepted after token {newest.token} of "
                f"{newest.holder} at {newest.time_s:.6g} s",
            )
        else:
            self._newest[event.group] = event
