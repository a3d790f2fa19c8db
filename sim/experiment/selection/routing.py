"""Narrow the division of a service's resource among flows to some of its instances, at some times.

A hot key sends one flow to one instance, so the service's division says little about that instance. The run's sample
of attempts gives the share of each flow that went there, and the measured totals bound what the sample leaves open.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.experiment.selection.activity import TINY, Activity

STANDARD_ERRORS = 2.0
ENOUGH_ATTEMPTS = 30
"""A flow with this many sampled attempts, none of which went to the chosen instances, is taken not to use them."""


class Stream(NamedTuple):
    """The calls from one caller to one endpoint that belong to one flow."""

    call: str
    flow: str
    held: float
    """The units that they held at all instances."""


class Routing(NamedTuple):
    """Arrays have an entry for each stream."""

    request_shares: np.ndarray
    """The share of its requests that went to the chosen instances."""
    held: np.ndarray
    """The units that it held there."""
    uncertainty: np.ndarray
    """The width of the plausible range of `held`."""


def route(
    activity: Activity, streams: Sequence[Stream], peers: Mapping[str, np.ndarray], chosen_held: float
) -> Routing:
    """Return the part of each stream at the chosen instances, which held `chosen_held` units in total.

    `peers` has all instances that the streams reach, each with a mask of the windows in which it is chosen.
    """
    held = np.array([one.held for one in streams])
    hits, attempts = _sampled_attempts(activity, streams, peers)
    even_share = min(chosen_held / max(held.sum(), TINY), 1.0)
    shares = np.where(attempts > 0, hits / np.maximum(attempts, 1), even_share)
    low, high = (held * bound for bound in _wilson_interval(shares, attempts))
    estimate = held * shares
    if not low.sum() <= chosen_held <= high.sum():  # a request costs more or less there, as on a slow instance
        low, estimate, high = (each * chosen_held / max(estimate.sum(), TINY) for each in (low, estimate, high))
    low, high = np.maximum(low, chosen_held - (high.sum() - high)), np.minimum(high, chosen_held - (low.sum() - low))
    # What the sample does not explain belongs to the streams of which it knows least.
    missing = chosen_held - estimate.sum()
    room = np.maximum(high - estimate if missing > 0.0 else estimate - low, 0.0) ** 2
    room *= (hits > 0) | (attempts < ENOUGH_ATTEMPTS)
    estimate = np.maximum(estimate + missing * room / max(room.sum(), TINY**2), 0.0)
    return Routing(shares, estimate, np.maximum(high - low, 0.0))


def _wilson_interval(shares: np.ndarray, trials: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the plausible range of each share; from 0 to 1 without trials."""
    z_squared = STANDARD_ERRORS**2
    centre = (shares * trials + z_squared / 2.0) / (trials + z_squared)
    half = STANDARD_ERRORS * np.sqrt(shares * (1.0 - shares) * trials + z_squared / 4.0) / (trials + z_squared)
    return centre - half, centre + half


def _sampled_attempts(
    activity: Activity, streams: Sequence[Stream], peers: Mapping[str, np.ndarray]
) -> tuple[np.ndarray, np.ndarray]:
    """Return each stream's sampled attempts in the activity's period: at the chosen instances, and at all peers."""
    hits, attempts = np.zeros((2, len(streams)))
    if (sample := activity.run._instance_calls) is None or not len(sample.attempts):
        return hits, attempts
    call, flow, instance, window = sample.attempts.T
    never = np.zeros(len(activity.weights), bool)
    is_peer = np.array([name in peers for name in sample.instances])
    is_counted = is_peer[instance] & (activity.weights[window] > 0.0)
    is_hit = np.array([peers.get(name, never) for name in sample.instances])[instance, window]
    for number, stream in enumerate(streams):
        if stream.call in sample.calls:
            is_own = is_counted & (call == sample.calls.index(stream.call))
            if stream.flow in sample.flows:  # the sample knows a job only by its call
                is_own &= flow == sample.flows.index(stream.flow)
            hits[number], attempts[number] = np.count_nonzero(is_own & is_hit), np.count_nonzero(is_own)
    return hits, attempts
