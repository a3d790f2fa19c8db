"""How far a replica lags behind its primary.

The replication stream is not simulated message by message. A primary logs the time and size of each write, and a link
logs the changes of its latency, loss and bandwidth. When the link breaks, both logs give the first write that has not
arrived. The stream is ordered, so all later writes are missing too.

Assumptions: each write is one packet, which takes the link's mean latency and is retransmitted as in the transport
`ideal`. Writes queue behind each other for the bandwidth, but not behind other traffic.
"""

from bisect import bisect_right
from math import inf
from statistics import fmean
from typing import NamedTuple

import numpy as np

from sim.core.compiled.addresses import address_in_python
from sim.core.compiled.draws import draw
from sim.engine.control.control_messages import RULES, MessageRoute
from sim.systems.stores.redis.commands import LOGGED_WRITES, WRITE

LATENCY_SAMPLES, LOSS_SAMPLES = 32, 2000
PACKET_BYTES = 100.0
PROBE_BYTES = 1e7
"""If a message of this size, which has thousands of packets, arrives whole, the link counts as free of loss."""
DRAWS_PER_WRITE = 1 << 16
"""Separates the random numbers for the retransmissions of successive writes."""


class WriteLog:
    """The latest writes of a primary, in a ring that compiled commands fill. Positions count all writes from 0."""

    def __init__(self, role: np.void) -> None:
        self._role, self._ring = role, np.zeros(LOGGED_WRITES, WRITE)
        role["log"], role["logged"] = address_in_python(self._ring[0]), 0

    @property
    def end(self) -> int:
        return int(self._role["logged"])

    @property
    def start(self) -> int:
        """The oldest position that is still known. A replica cannot lag further behind."""
        return max(self.end - LOGGED_WRITES, 0)

    def append(self, time_s: float) -> None:
        """Log a write that changes neither the kernel's table nor the offset, such as that of a `lock` step."""
        self._ring[self.end % LOGGED_WRITES] = time_s, PACKET_BYTES, 0, self._role["offset"]
        self._role["logged"] += 1

    def time_s(self, position: int) -> float:
        return float(self._ring["time_s"][position % LOGGED_WRITES])

    def size_bytes(self, position: int) -> float:
        return float(self._ring["bytes"][position % LOGGED_WRITES])

    def first_since(self, time_s: float) -> int:
        """Return the position of the first write at or after a time, or the end."""
        return bisect_right(range(self.end), np.nextafter(time_s, -inf), self.start, key=self.time_s)

    def since(self, time_s: float) -> np.ndarray:
        """Return the rows of the writes at or after a time, in order."""
        return self._ring[np.arange(self.first_since(time_s), self.end) % LOGGED_WRITES]


class LinkQuality(NamedTuple):
    latency_s: float
    loss: float
    seconds_per_byte: float


def measure(route: MessageRoute) -> LinkQuality:
    """Return the present quality of a route that is not cut."""
    latencies_s = [route.sample_latency_s(0.0, number) for number in range(LATENCY_SAMPLES)]  # these are never lost
    if (probe_s := route.sample_latency_s(PROBE_BYTES, 0)) >= 0.0:
        return LinkQuality(fmean(latencies_s), 0.0, (probe_s - latencies_s[0]) / PROBE_BYTES)
    arrived = [number for number in range(LOSS_SAMPLES) if route.sample_latency_s(PACKET_BYTES, number) >= 0.0]
    if not arrived:
        return LinkQuality(0.0, 1.0, 0.0)
    transmission_s = route.sample_latency_s(PACKET_BYTES, arrived[0]) - route.sample_latency_s(0.0, arrived[0])
    return LinkQuality(fmean(latencies_s), 1.0 - len(arrived) / LOSS_SAMPLES, transmission_s / PACKET_BYTES)


class ReplicationLink:
    """The stream from a primary to one replica, from the moment at which the replica has all earlier writes."""

    def __init__(self, writes: WriteLog, route: MessageRoute) -> None:
        self._writes, self._route = writes, route
        self._random_key = np.uint64(route.random_key(PACKET_BYTES))
        self._received = writes.end
        self._transmitted_s = 0.0
        """When the last received write had left the primary."""
        self._qualities: list[LinkQuality] = []
        self._ends_s: list[float] = []
        """Until when each of the qualities has held."""
        self._network_version = -1

    def update(self, now_s: float, network_version: int) -> None:
        """Measure the link again, if a network fault has begun or ended."""
        if network_version != self._network_version:
            self._network_version = network_version
            self._ends_s[-1:] = [now_s, inf] if self._qualities else [inf]
            self._qualities.append(measure(self._route))

    def first_missing_s(self, now_s: float) -> float:
        """Return the time of the oldest write that has not arrived by `now_s`, or infinity if all have."""
        writes = self._writes
        self._received = max(self._received, writes.start)
        while self._received < writes.end:
            written_s = writes.time_s(self._received)
            begin_s = max(written_s, self._transmitted_s)
            quality, end_s = self._quality_at(begin_s)
            transmitted_s = begin_s + writes.size_bytes(self._received) * quality.seconds_per_byte
            if not self._has_arrived(transmitted_s, now_s):
                return written_s
            self._received, self._transmitted_s = self._received + 1, transmitted_s
            if not (quality.loss or quality.seconds_per_byte):  # all writes of this period take the same time
                self._received = max(self._received, writes.first_since(min(end_s, now_s - quality.latency_s)))
        return inf

    def _quality_at(self, time_s: float) -> tuple[LinkQuality, float]:
        period = bisect_right(self._ends_s, time_s)
        return self._qualities[period], self._ends_s[period]

    def _has_arrived(self, sent_s: float, now_s: float) -> bool:
        """Return whether the next write, or one of its retransmissions, has arrived."""
        number, timeout_s = self._received * DRAWS_PER_WRITE, RULES.resend_s
        while sent_s <= now_s:
            quality, _ = self._quality_at(sent_s)
            if not quality.loss or draw(self._random_key, number) >= quality.loss:
                return sent_s + quality.latency_s <= now_s
            number, sent_s = number + 1, sent_s + timeout_s
            timeout_s = min(2.0 * timeout_s, RULES.resend_max_s)
        return False
