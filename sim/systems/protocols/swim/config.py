"""What a member is told: memberlist's configuration, with its defaults and those of Serf; and how timeouts and
repetitions grow with the size of the group (memberlist 0.5, `util.go`). Logarithms are decimal, but for push-pull's."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from math import ceil, floor, log, log2, log10

PUSH_PULL_SCALE_THRESHOLD = 32


@dataclass(frozen=True, slots=True)
class Config:
    """Times are in seconds. The defaults are `DefaultLANConfig` of memberlist 0.5.

    `reconnect_interval_s`: how often Serf tries a failed member again, so that the halves of a healed partition meet;
    0: never, as memberlist by itself.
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


LAN = Config()
SERF = Config(reconnect_interval_s=30.0)


@cache
def suspicion_timeout_s(mult: int, size: int, probe_interval_s: float) -> float:
    """How long a suspect may at least take to refute: mult · max(1, log₁₀ n) · interval; the scale has three decimals,
    cut off, as in memberlist's arithmetic of whole numbers."""
    scale = max(1.0, log10(max(1.0, size)))
    return mult * floor(scale * 1000) / 1000 * probe_interval_s


@cache
def retransmit_limit(mult: int, size: int) -> int:
    """How often a member passes one broadcast on: mult · ⌈log₁₀(n + 1)⌉."""
    return mult * ceil(log10(size + 1))


@cache
def spread_s(interval_s: float, size: int, threshold: int = PUSH_PULL_SCALE_THRESHOLD) -> float:
    """The time between full exchanges: longer by one interval for each doubling beyond so many members."""
    return interval_s if size <= threshold else (ceil(log2(size) - log2(threshold)) + 1) * interval_s


def suspicion_total_s(confirmations: int, wanted: int, min_s: float, max_s: float) -> float:
    """Lifeguard's timeout since the suspicion began (Dadgar, Phillips, Currey 2018, §IV.B): from the maximum to the
    minimum by the logarithm of the independent confirmations; cut to milliseconds, as memberlist does."""
    if wanted < 1:
        return min_s
    share = log(confirmations + 1) / log(wanted + 1)
    return max(min_s, floor(1000 * (max_s - share * (max_s - min_s))) / 1000)
