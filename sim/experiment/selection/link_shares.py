"""Divide the use of a link among calls and flows, by the bytes that they have sent.

Runs count the bytes and messages of each user only for the whole measured time. Those of a call are spread over the
windows as its calls are, and all others evenly between their first and their last use.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.core.names import CallName
from sim.engine.observed.link_usage import LinkUser
from sim.experiment.selection.activity import TINY, Activity, CallSeries, proportions
from sim.experiment.selection.service_load import spread_over_stays

CONTROL_PLANE = "control plane"


class LinkShare(NamedTuple):
    endpoint: str
    flows: Mapping[str, float]
    shares: np.ndarray
    """Its share of the link's bytes in each window."""
    messages: np.ndarray


def link_shares(activity: Activity, users: Sequence[LinkUser], busy: np.ndarray) -> Iterator[LinkShare]:
    """Yield the share of each user of a link, given the link's utilization."""
    if not users:
        return
    sent = np.array([_sending_times(activity, user) for user in users])
    present = sent.copy()
    for own, user in zip(present, users, strict=True):
        if calls := _calls_of(activity, user):
            own[:] = (calls.mean_in_flight + TINY) * _time_in_use_s(activity, user)
    sizes = np.array([[user.size_bytes] for user in users])
    amounts = spread_over_stays(sizes * sent, present, busy * activity.lengths_s)
    for user, shares, times in zip(users, proportions(amounts + TINY * sizes), sent, strict=True):
        yield LinkShare(*_endpoint_and_flows(activity, user), shares, user.messages * times)


def link_messages(activity: Activity, link: str) -> np.ndarray | None:
    """Return the messages that were sent over a link in each window; None for results without such counts."""
    if not activity.link_users:
        return None
    users = activity.link_users.get(link, [])
    return sum((user.messages * _sending_times(activity, user) for user in users), np.zeros_like(activity.lengths_s))


def _time_in_use_s(activity: Activity, user: LinkUser) -> np.ndarray:
    """Return the time of each window that lies between a user's first and its last use of the link."""
    starts_s = activity.run.windows.start_s
    from_s, to_s = np.maximum(starts_s, user.first_s - TINY), np.minimum(starts_s + activity.lengths_s, user.last_s)
    return np.asarray(np.maximum(to_s - from_s, 0.0))


def _sending_times(activity: Activity, user: LinkUser) -> np.ndarray:
    """Return the share of a user's messages that it sent in each window."""
    in_use_s, calls = _time_in_use_s(activity, user), _calls_of(activity, user)
    started = calls.started * (in_use_s > 0.0) * activity.is_measured if calls else 0.0
    return proportions(started + TINY * in_use_s)


def _calls_of(activity: Activity, user: LinkUser) -> CallSeries | None:
    if user.kind != "call":
        return None
    calls = activity.calls_to(CallName.parse(user.name).to.service)
    return next((one for one in calls if one.scope.name == user.name), None)


def _endpoint_and_flows(activity: Activity, user: LinkUser) -> tuple[str, Mapping[str, float]]:
    """Return the endpoint that a sender's bytes are charged to, and each flow's share of them."""
    if user.kind == "control plane":
        return "", {CONTROL_PLANE: 1.0}
    if user.kind == "store":
        return user.name, {user.name: 1.0}
    calls = _calls_of(activity, user)
    return str(CallName.parse(user.name).to), activity.flows_of_calls(calls) if calls else {user.name: 1.0}
