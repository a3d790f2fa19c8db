"""Divide the use of a link among calls and flows, by the bytes that they have sent."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.core.names import CallName
from sim.engine.observed._link_usage import LinkUser
from sim.experiment.bottleneck._activity import TINY, Activity, proportions

CONTROL_PLANE = "control plane"


class LinkShare(NamedTuple):
    endpoint: str
    flows: Mapping[str, float]
    shares: np.ndarray
    """Its share of the link's bytes in each window."""
    messages: int


def link_shares(activity: Activity, users: Sequence[LinkUser]) -> Iterator[LinkShare]:
    """Yield the share of each user. Its bytes are counted for the whole measured time, and are taken to be spread
    evenly between its first and its last use."""
    starts_s, lengths_s = activity.run.windows.start_s, activity.lengths_s
    amounts = np.zeros((len(users), len(lengths_s)))
    for own, user in zip(amounts, users, strict=True):
        first_s, last_s = user.first_s - TINY, user.last_s + TINY
        overlaps_s = np.maximum(np.minimum(starts_s + lengths_s, last_s) - np.maximum(starts_s, first_s), 0.0)
        own[:] = user.size_bytes * (overlaps_s / (last_s - first_s) + TINY)
    for user, shares in zip(users, proportions(amounts), strict=True):
        yield LinkShare(*_endpoint_and_flows(activity, user), shares, user.messages)


def _endpoint_and_flows(activity: Activity, user: LinkUser) -> tuple[str, Mapping[str, float]]:
    """Return the endpoint that a sender's bytes are charged to, and each flow's share of them."""
    if user.kind == "control plane":
        return "", {CONTROL_PLANE: 1.0}
    if user.kind == "store":
        return user.name, {user.name: 1.0}
    callee = CallName.parse(user.name).to
    calls = next((one for one in activity.calls_to(callee.service) if one.scope.name == user.name), None)
    return str(callee), activity.flows_of_calls(calls) if calls else {user.name: 1.0}
