"""The settings of a Maelstrom test, and their validation."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from math import inf
from numbers import Integral, Real
from typing import NoReturn

from sim.core.errors import DsimError
from sim.core.words import listed

CHOICES = {
    "workload": ("echo", "unique-ids", "broadcast", "g-counter", "pn-counter", "lin-kv"),
    "latency_dist": ("constant", "uniform", "exponential"),
    "topology": ("grid", "line", "total", "tree", "tree2", "tree3", "tree4"),
}
MAX_NODES = 1000


@dataclass(frozen=True)
class Settings:
    """The arguments of `sim.maelstrom`."""

    node: str
    workload: str
    args: Sequence[str]
    node_count: int | None
    concurrency: int | str
    rate: float
    time_limit: float
    latency: float
    latency_dist: str
    topology: str
    nemesis: str | None
    nemesis_interval: float
    availability: float | str | None
    log_stderr: bool
    log_net_send: bool
    log_net_recv: bool
    seed: int

    def __post_init__(self) -> None:
        for name, choices in CHOICES.items():
            if getattr(self, name) not in choices:
                self._refuse(name, listed(choices, "or"))
        for name in "rate", "time_limit", "nemesis_interval":
            if not self._is_within(name, Real, 1e-3, inf):
                self._refuse(name, "a number of at least 0.001")
        if not self._is_within("latency", Real, 0, inf):
            self._refuse("latency", "a number of milliseconds of at least 0")
        if not self._is_within("seed", Integral, 0, 2**63):
            self._refuse("seed", "an integer from 0 to 2^63 - 1")
        if self.node_count is not None and not self._is_within("node_count", Integral, 1, MAX_NODES + 1):
            self._refuse("node_count", f"an integer from 1 to {MAX_NODES:,}")
        if self.nemesis not in (None, "partition"):
            self._refuse("nemesis", "partition")
        if not re.fullmatch(r"[1-9]\d{0,3}n?", str(self.concurrency)):
            self._refuse("concurrency", "a number of clients from 1 to 9,999, or a number per node such as 2n")
        if not re.fullmatch(r"total|0|0?\.\d+|1(\.0*)?", str(self.availability or 0)):
            self._refuse("availability", "total, or a number from 0 to 1")

    def _is_within(self, name: str, kind: type, low: float, limit: float) -> bool:
        return isinstance(getattr(self, name), kind) and bool(low <= getattr(self, name) < limit)

    def _refuse(self, name: str, allowed: str) -> NoReturn:
        raise DsimError(f"--{name.replace('_', '-')}: got {getattr(self, name)!r}; must be {allowed}")

    @property
    def node_ids(self) -> list[str]:
        """Maelstrom counts from n0, but without a count it uses Jepsen's n1 to n5."""
        return [f"n{number}" for number in (range(self.node_count) if self.node_count else range(1, 6))]

    @property
    def client_count(self) -> int:
        count, per_node, _ = str(self.concurrency).partition("n")
        return int(count) * (len(self.node_ids) if per_node else 1)

    @property
    def min_availability(self) -> float:
        return 1.0 if self.availability == "total" else float(self.availability or 0.0)
