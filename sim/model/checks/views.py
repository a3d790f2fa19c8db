"""Safety check of service discovery: a client may only balance over instances that were registered at some time.

Views need not be fresh: an instance that is gone may stay in a view for as long as the registry allows.
"""

from typing import ClassVar

from sim.model.checks.base import Check
from sim.model.checks.events import Event, InstanceRegistered, PublishedView


class ViewsCheck(Check):
    """Checks that every client's list of servers for every service holds only instances that were registered at some
    time."""

    name: ClassVar[str] = "views"

    def __init__(self) -> None:
        super().__init__()
        self._known: dict[str, set[str]] = {}

    def observe(self, event: Event) -> None:
        """Record an `InstanceRegistered` event, or check a `PublishedView`."""
        if isinstance(event, InstanceRegistered):
            self._known.setdefault(event.service, set()).add(event.instance)
        elif isinstance(event, PublishedView):
            known = self._known.get(event.service, set())
            whose = f"the view that {event.client} has of {event.service}"
            strangers = [member for member in event.members if member not in known]
            if strangers:
                self._report(event, f"{whose} lists the instances {', '.join(strangers)}, which were never registered")
            twice = sorted({member for member in event.members if list(event.members).count(member) > 1})
            if twice:
                self._report(event, f"{whose} holds {', '.join(twice)} more than once")
