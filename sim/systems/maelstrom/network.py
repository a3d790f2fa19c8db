"""Maelstrom's network (`net.clj`), its topologies, and Jepsen's partitions (`nemesis/combined.clj`)."""

import json
import sys
from collections import defaultdict
from collections.abc import Callable, Generator
from heapq import heappop, heappush
from math import ceil, sqrt
from random import Random
from typing import Any

import simpy

from sim.core.errors import DsimError
from sim.core.user_random import seeded_random
from sim.systems.maelstrom.settings import Settings

Json = dict[str, Any]
Steps = Generator[simpy.Event, Any, Any]
MIN_LATENCY_S = 1e-4
"""The shortest delay between servers. Without one, requests would never overlap, and a retry loop would stop time."""
MAX_MESSAGES_PER_S = 60_000
"""The rate that counts as an endless loop, besides 4 messages for each operation and pair of nodes."""


class Network:
    def __init__(self, settings: Settings) -> None:
        self.settings, self.env, self.log_file = settings, simpy.Environment(), sys.stderr
        self.receivers: dict[str, Callable[[Json], object]] = {}
        self.counts = {"servers": 0, "clients": 0}
        self.warnings: dict[str, str] = {}
        """The first warning of each kind."""
        self._cut: set[tuple[str, str]] = set()
        self._queues: dict[str, list[tuple[float, int, Json]]] = defaultdict(list)
        self._receiving: set[str] = set()
        self._max_per_s = MAX_MESSAGES_PER_S + 4 * settings.rate * len(settings.node_ids) ** 2
        self._random, self._second, self._first_id = self.random("network"), 0, 0

    def random(self, stream: str) -> Random:
        return seeded_random(int(self.settings.seed), 0, f"maelstrom:{stream}")

    def after(self, delay_s: float, function: Callable[..., None], *args: Any) -> None:
        self.env.timeout(delay_s).callbacks.append(lambda event: function(*args))

    def log(self, subject: str, text: str) -> None:
        print(f"{self.env.now:10.6f} {subject} {text}", file=self.log_file, flush=True)

    def send(self, source: str, destination: str, body: Json) -> None:
        number, has_client = sum(self.counts.values()), "c" in (source[0], destination[0])
        message = {"id": number, "src": source, "dest": destination, "body": body}
        if self._second != int(self.env.now):
            self._second, self._first_id = int(self.env.now), number
        elif number - self._first_id > self._max_per_s:
            raise DsimError(
                f"more than {self._max_per_s:,.0f} messages in one second, such as {json.dumps(message):.200}; "
                "look for an endless loop of messages"
            )
        self.counts["clients" if has_client else "servers"] += 1
        if self.settings.log_net_send:
            self.log("send", json.dumps(message))
        due_s = self.env.now + (0.0 if has_client else max(self._draw_latency_s(), MIN_LATENCY_S))
        heappush(self._queues[destination], (due_s, number, message))
        self._take_next(destination)

    def _draw_latency_s(self) -> float:
        mean_s = self.settings.latency / 1e3
        if self.settings.latency_dist == "exponential":
            return mean_s * self._random.expovariate(1.0)
        return self._random.uniform(0.0, 2.0 * mean_s) if self.settings.latency_dist == "uniform" else mean_s

    def _take_next(self, destination: str) -> None:
        """As in Maelstrom, a receiver takes the earliest message and waits until it is due. No other overtakes it."""
        queue = self._queues[destination]
        while queue and destination not in self._receiving:
            due_s, _, message = heappop(queue)
            if (message["src"], destination) not in self._cut:
                self._receiving.add(destination)
                self.after(max(due_s - self.env.now, 0.0), self._deliver, message)

    def _deliver(self, message: Json) -> None:
        if self.settings.log_net_recv:
            self.log("recv", json.dumps(message))
        self.receivers[message["dest"]](message)
        self._receiving.remove(message["dest"])
        self._take_next(message["dest"])

    def run_nemesis(self, end_s: float) -> Steps:
        """Alternate between a partition and none, starting with a partition."""
        random, is_partitioned = self.random("nemesis"), False
        while self.env.now < end_s:
            is_partitioned = not is_partitioned
            self._cut = draw_partition(self.settings.node_ids, random) if is_partitioned else set()
            yield self.env.timeout(random.uniform(0.0, 2.0 * self.settings.nemesis_interval))

    def heal(self) -> None:
        self._cut = set()


def draw_partition(names: list[str], random: Random) -> set[tuple[str, str]]:
    """Return the cut (source, destination) pairs that isolate one node, under a third or a half of the nodes, or that
    leave each a different majority on a ring. Above five nodes, Jepsen draws those majorities at random instead."""
    count = len(names)
    order, majority = random.sample(names, count), count // 2 + 1
    isolated = random.choice([1, (count - 1) // 3, count // 2, None])

    def is_cut(source: int, destination: int) -> bool:
        if isolated is None:
            return (source - destination + majority // 2) % count >= majority
        return (source < isolated) != (destination < isolated)

    return {(order[i], order[j]) for i in range(count) for j in range(count) if is_cut(i, j)}


def topology(kind: str, names: list[str]) -> dict[str, list[str]]:
    """Return the neighbors of each node."""
    width = len(names) if kind == "line" else ceil(sqrt(len(names)))

    def are_linked(low: int, high: int) -> bool:
        if kind.startswith("tree"):
            return (high - 1) // int(kind.removeprefix("tree") or 2) == low
        return kind == "total" or high - low == width or (high - low == 1 and high % width > 0)

    return {
        name: [other for j, other in enumerate(names) if i != j and are_linked(min(i, j), max(i, j))]
        for i, name in enumerate(names)
    }
