"""Compute the time that bandwidths and windows add to one message on an idle path, as `sim.kernel._links` does.

Fairly shared links and interfaces carry a message at the same time, so the slowest one decides, and each other one adds
the time of a segment. A `first_come` link stores and forwards the whole message.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from sim.model import CallPolicy, Ideal, Tcp

DEFAULTS = Tcp()
MATHIS_FACTOR = 1.5
"""On a lossy path, a window is sqrt(1.5 / loss) segments (Mathis, Semke, Mahdavi & Ott, CCR 27(3), 1997)."""


class IdlePath(NamedTuple):
    """The paths between some senders and receivers. All arrays have shape (senders, receivers)."""

    first_come_s_per_byte: np.ndarray
    fair_s_per_byte: np.ndarray
    """Summed over the fairly shared links and interfaces."""
    slowest_s_per_byte: np.ndarray
    """That of the slowest of them; 0 without any."""
    round_trip_s: np.ndarray
    loss: np.ndarray


def first_window_bytes(policy: CallPolicy) -> float:
    """Return the size of the part of a message that is sent at once."""
    window_bytes = policy.transport.receive_window_bytes if isinstance(policy.transport, Ideal) else None
    return min(DEFAULTS.initial_window * DEFAULTS.segment_bytes, window_bytes or np.inf)


def transmission_s(path: IdlePath, size_bytes: float, policy: CallPolicy) -> np.ndarray:
    """Return the time of a message apart from its latency. Only the default transport has windows here: those of `tcp`
    depend on what its connection has sent before."""
    call_s_per_byte = 8.0 / policy.bandwidth_bps if policy.bandwidth_bps else 0.0
    sending_s = size_bytes * path.slowest_s_per_byte
    if isinstance(policy.transport, Ideal) and size_bytes > (first_bytes := first_window_bytes(policy)):
        s_per_byte = np.maximum(path.slowest_s_per_byte, call_s_per_byte)
        window_bytes = policy.transport.receive_window_bytes
        rest_s = _windowed_s(path, size_bytes - first_bytes, s_per_byte, first_bytes, window_bytes)
        sending_s = np.where((s_per_byte > 0.0) | (window_bytes is not None), np.maximum(sending_s, rest_s), sending_s)
    forwarding_s = min(size_bytes, DEFAULTS.segment_bytes) * (path.fair_s_per_byte - path.slowest_s_per_byte)
    shared_s = np.maximum(sending_s + forwarding_s, size_bytes * call_s_per_byte)
    return np.asarray(shared_s + size_bytes * path.first_come_s_per_byte)


def _windowed_s(
    path: IdlePath, size_bytes: float, s_per_byte: np.ndarray, first_bytes: float, window_bytes: float | None
) -> np.ndarray:
    """Return the duration of a transfer that sends one window per round trip. The window starts at `first_bytes`, and
    doubles until it fills the path or the receive window, or until a loss is expected."""
    window_bytes, round_trip_s = window_bytes or DEFAULTS.receive_window_bytes, path.round_trip_s
    with np.errstate(divide="ignore", invalid="ignore", over="ignore"):
        useful_bytes = np.fmin(window_bytes, round_trip_s / s_per_byte)
        rounds_to_fill = np.ceil(np.log2(np.maximum(useful_bytes / first_bytes, 1.0)))
        rounds_to_loss = np.ceil(np.log2(DEFAULTS.segment_bytes / path.loss / first_bytes + 1.0))
        steady_bytes = np.minimum(window_bytes, DEFAULTS.segment_bytes * np.sqrt(MATHIS_FACTOR / path.loss))
    growing_rounds = np.minimum(rounds_to_fill, rounds_to_loss)
    rounds = np.minimum(growing_rounds, np.floor(np.log2(size_bytes / first_bytes + 1.0)))
    left_bytes = size_bytes - first_bytes * (2.0**rounds - 1.0)
    last_window_bytes = np.where(rounds < growing_rounds, first_bytes * 2.0**rounds, steady_bytes)
    return np.asarray(rounds * round_trip_s + left_bytes * np.maximum(s_per_byte, round_trip_s / last_window_bytes))
