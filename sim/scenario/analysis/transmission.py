"""Compute the time that bandwidths and windows add to one message that has its path to itself.

The path is taken to be in steady use, so that it needs no slow start (`sim.kernel.links.windows`).
Fairly shared links and interfaces carry a message at the same time, so the slowest one decides, and each other one adds
the time of a segment. A `first_come` link stores and forwards the whole message.
"""

from typing import NamedTuple

import numpy as np

from sim.model import CallPolicy, Ideal, Tcp
from sim.model.policies.clients import first_window_bytes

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


def transmission_s(path: IdlePath, size_bytes: float, policy: CallPolicy) -> np.ndarray:
    """Return the time of a message apart from its latency. Only the default transport has windows here: those of `tcp`
    depend on what its connection has sent before."""
    call_s_per_byte = 8.0 / policy.bandwidth_bps if policy.bandwidth_bps else 0.0
    sending_s = size_bytes * path.slowest_s_per_byte
    if isinstance(policy.transport, Ideal) and size_bytes > (first_bytes := first_window_bytes(policy.transport)):
        s_per_byte = np.maximum(path.slowest_s_per_byte, call_s_per_byte)
        window_bytes = policy.transport.receive_window_bytes
        rest_s = _windowed_s(path, size_bytes, s_per_byte, first_bytes, window_bytes)
        sending_s = np.maximum(sending_s, rest_s)
    forwarding_s = min(size_bytes, DEFAULTS.segment_bytes) * (path.fair_s_per_byte - path.slowest_s_per_byte)
    shared_s = np.maximum(sending_s + forwarding_s, size_bytes * call_s_per_byte)
    return np.asarray(shared_s + size_bytes * path.first_come_s_per_byte)


def _windowed_s(
    path: IdlePath, size_bytes: float, s_per_byte: np.ndarray, first_bytes: float, window_bytes: float
) -> np.ndarray:
    """Return the duration of the transfer after a message's `first_bytes`. It sends the rest of a window as a burst,
    and then one window per round trip. The window is the receive window, or what the losses of the path allow."""
    with np.errstate(divide="ignore"):
        steady_bytes = np.minimum(window_bytes, DEFAULTS.segment_bytes * np.sqrt(MATHIS_FACTOR / path.loss))
    early_bytes = np.clip(steady_bytes, first_bytes, size_bytes)
    later_s = (size_bytes - early_bytes) * np.maximum(s_per_byte, path.round_trip_s / steady_bytes)
    return np.asarray((early_bytes - first_bytes) * s_per_byte + later_s)
