"""The settings of long-lived connections."""

from typing import NamedTuple


class LongLived(NamedTuple):
    """How clients reconnect. The n-th wait is min(max_s, initial_s·factor^(n-1)) times a draw from `jitter_range`."""

    initial_s: float
    factor: float
    max_s: float
    jitter_range: tuple[float, float]
    heartbeat_s: float
    close_over_s: float
    upstreams: tuple[str, ...] = ()
    """The services that a connection passes through after the first one, ending with its backend."""
