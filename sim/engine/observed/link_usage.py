"""Who has sent how many bytes over each link and interface, as the event log of a run holds it."""

import json
from typing import Literal, NamedTuple

from sim.engine.observed.run import Run

COMPONENT, LINK_USAGE = "network", "link_usage"
"""The event, logged at the end of a run, whose detail is a JSON list of rows: a link, and the fields of a
`LinkUser`."""


class LinkUser(NamedTuple):
    """What one user has sent over a link in the measured time."""

    kind: Literal["call", "store", "control plane"]
    name: str
    """The name of the call, which includes the replication of its writes; of a store that no call has written to; or
    empty for daemons."""
    size_bytes: float
    messages: int
    first_s: float
    last_s: float
    """Its first and its last use of the link."""


def link_users(run: Run) -> dict[str, list[LinkUser]]:
    """Return the users of each link that was used, by the name of its gauge."""
    found: dict[str, list[LinkUser]] = {}
    for line in run.logged(LINK_USAGE, COMPONENT):
        for link, *user in json.loads(line.detail):
            found.setdefault(link, []).append(LinkUser(*user))
    return found
