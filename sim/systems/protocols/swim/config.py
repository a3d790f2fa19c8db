"""SWIM settings with the defaults of memberlist and Serf, and how timeouts and retransmissions scale with group size.

Source: memberlist 0.5, `util.go`. Logarithms are base 10, except for the push-pull interval.
"""

from dataclasses import dataclass
from functools import cache
from math import ceil, floor, log, log2, log10

PUSH_PULL_SCALE_THRESHOLD = 32


@dataclass(frozen=True, slots=True)
class SwimConfig:
    """Settings of the SWIM protocol, with times in seconds. The defaults are `DefaultLANConfig` of memberlist 0.5.

    `reconnect_interval_s` is the interval at which Serf retries a failed member, so that the two sides of a healed
    partition find each other. 0 means never, as in plain memberlist.
    """

    probe_interval_s: float = 1.0
    probe_timeout_s: float = 0.5
    indirect_checks: int = 3
    suspicion_mult: int = 4
    suspicion_max_timeout_mult: int = 6
    awareness_max_multiplier: int = 8
    retransmit_mult: int = 4
    gossip_interval_s: float = 0.2
    gossip_nodes: int = 3
    gossip_to_the_dead_s: float = 30.0
    push_pull_interval_s: float = 30.0
    udp_buffer_bytes: int = 1400
    reconnect_interval_s: float = 0.0


LAN = SwimConfig()
SERF = SwimConfig(reconnect_interval_s=30.0)
"""The default settings of Serf, which Consul uses."""


@cache
def suspicion_timeout_s(mult: int, size: int, probe_interval_s: float) -> float:
    """Return the minimum suspicion timeout: mult · max(1, log₁₀ n) · interval.

    The scale is truncated to three decimals, as in memberlist's integer arithmetic.
    """
    scale = max(1.0, log10(max(1.0, size)))
    return mult * floor(scale * 1000) / 1000 * probe_interval_s


@cache
def retransmit_limit(mult: int, size: int) -> int:
    """Return how many times a member retransmits a broadcast: mult · ⌈log₁₀(n + 1)⌉."""
    return mult * ceil(log10(size + 1))


@cache
def scaled_interval_s(interval_s: float, size: int, threshold: int = PUSH_PULL_SCALE_THRESHOLD) -> float:
    """Return the push-pull interval, which grows by `interval_s` for each doubling of the group beyond `threshold`."""
    return interval_s if size <= threshold else (ceil(log2(size) - log2(threshold)) + 1) * interval_s


def suspicion_total_s(confirmations: int, wanted: int, min_s: float, max_s: float) -> float:
    """Return Lifeguard's suspicion timeout, measured from the start of the suspicion.

    The timeout falls from `max_s` to `min_s` with the logarithm of the number of independent confirmations (Dadgar,
    Phillips, Currey 2018, §IV.B). It is truncated to milliseconds, as in memberlist.
    """
    if wanted < 1:
        return min_s
    share = log(confirmations + 1) / log(wanted + 1)
    return max(min_s, floor(1000 * (max_s - share * (max_s - min_s))) / 1000)
