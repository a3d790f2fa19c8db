"""Who has sent how many bytes over each link and interface, as the event log of a run holds it."""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Literal, NamedTuple

from sim.engine.observed.run import Run

COMPONENT, LINK_USAGE = "network", "link_usage"
"""The event, logged at the end of a run, whose subject is a link's gauge and whose detail lists its `LinkUser`s."""


class LinkUser(NamedTuple):
    """What one user has sent over a link in the measured time."""

    kind: Literal["call", "store", "control plane"]
    name: str
    """The name of the call, or of the store whose servers or clients have sent the bytes; empty for daemons."""
    size_bytes: float
    messages: int
    first_s: float
    last_s: float
    """Its first and its last use of the link."""


def users_to_json(users: Iterable[LinkUser]) -> str:
    return json.dumps(list(users), ensure_ascii=False)


def users_from_json(text: str) -> list[LinkUser]:
    return [LinkUser(*user) for user in json.loads(text)]


def logged_link_users(run: Run) -> dict[str, str]:
    """Return the users of each link that was used, as JSON. Results of dsim 0.6.0 have none."""
    return {line.subject: line.detail for line in run.logged(LINK_USAGE, COMPONENT)}
