"""SWIM check: dead members stay dead (Das, Gupta & Motivala 2002, section 4.2, with memberlist's incarnation order).

For each observer, a member that is dead, has left or is suspected at incarnation i becomes alive again only with an
incarnation above i. An observer's incarnation for a member never decreases, and only the member itself raises it.
"""

from typing import ClassVar

from sim.model.checks.base import Check
from sim.model.checks.events import Event, MembershipState, ObserverRestarted

GONE_STATES = ("dead", "left")


class SwimCheck(Check):
    """Membership check of all gossip pools in a run."""

    name: ClassVar[str] = "swim"

    def __init__(self) -> None:
        super().__init__()
        self._beliefs: dict[tuple[str, str], dict[str, MembershipState]] = {}
        self._own: dict[tuple[str, str], int] = {}

    def observe(self, event: Event) -> None:
        """Check a `MembershipState`, including a member's own, or handle `ObserverRestarted`."""
        if isinstance(event, ObserverRestarted):
            self._beliefs.pop((event.group, event.observer), None)
        elif isinstance(event, MembershipState):
            beliefs = self._beliefs.setdefault((event.group, event.observer), {})
            before = beliefs.get(event.member)
            self._check_own_incarnation(event)
            if event.state == "forgotten":
                beliefs.pop(event.member, None)
                return
            if before is not None:
                self._check_transition(before, event)
            beliefs[event.member] = event

    def _check_own_incarnation(self, event: MembershipState) -> None:
        key = event.group, event.member
        if event.observer == event.member:
            self._own[key] = max(self._own.get(key, 0), event.incarnation)
        elif event.incarnation > self._own.get(key, 0):
            change = f"has {event.member} at incarnation {event.incarnation}"
            self._report(
                event,
                f"{event.observer} {change}; the member's own incarnation number never exceeded "
                f"{self._own.get(key, 0)}",
            )

    def _check_transition(self, before: MembershipState, event: MembershipState) -> None:
        was, now = before.incarnation, event.incarnation
        if event.state == "alive" and before.state in GONE_STATES and now <= was:
            change = f"has {event.member} alive again at incarnation {now}"
            self._report(
                event,
                f"{event.observer} {change}, although it had marked that member {before.state} at incarnation "
                f"{was} since {before.time_s:.6g} s",
            )
        elif event.state == "alive" and before.state == "suspect" and now <= was:
            self._report(
                event,
                f"{event.observer} stops suspecting {event.member} (incarnation {was}) on a refutation with "
                f"incarnation {now}, which is not newer",
            )
        elif event.state == "suspect" and before.state in GONE_STATES and now <= was:
            self._report(
                event,
                f"{event.observer} suspects {event.member} at incarnation {now}, "
                f"although it had marked that member {before.state} at incarnation {was}",
            )
        elif now < was:
            self._report(event, f"{event.observer} goes back from incarnation {was} of {event.member} to {now}")
