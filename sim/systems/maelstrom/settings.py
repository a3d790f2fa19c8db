"""The settings of a Maelstrom test, and their validation."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import inf
from numbers import Integral, Real
from typing import NoReturn

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.systems.maelstrom.workloads import PROTOCOLS
from sim.systems.workloads import anomalies

CHOICES = {
    "workload": tuple(PROTOCOLS),
    "latency_dist": ("constant", "uniform", "exponential"),
    "topology": ("grid", "line", "total", "tree", "tree2", "tree3", "tree4"),
}
CONSISTENCY_MODELS = {
    "read-uncommitted": anomalies.READ_UNCOMMITTED,
    "read-committed": anomalies.READ_COMMITTED,
    "snapshot-isolation": anomalies.SNAPSHOT,
    "repeatable-read": anomalies.SERIALIZABLE,  # Adya's level, which differs from serializable only for predicates
    "serializable": anomalies.SERIALIZABLE,
    "strict-serializable": anomalies.STRICT,
    "strong-serializable": anomalies.STRICT,
}
WORKLOAD_FLAGS = {
    "consistency_models": ("strict-serializable", ("txn",)),
    "key_count": (10, ("txn", "kafka")),
    "max_txn_length": (4, ("txn",)),
    "max_writes_per_key": (16, ("txn", "kafka")),
}
"""The default of each flag that only some workloads use, and how the names of those workloads start."""
MAX_NODES, MAX_COUNT = 1000, 1_000_000
GO_BUILD = "GOOS=wasip1 GOARCH=wasm go build -o node.wasm"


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
    consistency_models: str | Sequence[str]
    key_count: int
    max_txn_length: int
    max_writes_per_key: int
    log_stderr: bool
    log_net_send: bool
    log_net_recv: bool
    seed: int
    test_count: int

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
        for name in "key_count", "max_txn_length", "max_writes_per_key", "test_count":
            if not self._is_within(name, Integral, 1, MAX_COUNT + 1):
                self._refuse(name, f"an integer from 1 to {MAX_COUNT:,}")
        if not set(self._model_names) <= CONSISTENCY_MODELS.keys():
            self._refuse("consistency_models", f"one or more of {', '.join(CONSISTENCY_MODELS)}")

    def warnings(self) -> Iterator[str]:
        for name, (default, prefixes) in WORKLOAD_FLAGS.items():
            if getattr(self, name) != default and not self.workload.startswith(prefixes):
                yield f"--{name.replace('_', '-')} has no effect on the workload {self.workload}"
        for word in self.args:
            if str(word).startswith(("–", "—")):
                yield f"{word} starts with a typographic dash, so it was passed to the node; a flag starts with --"

    def _is_within(self, name: str, kind: type, low: float, limit: float) -> bool:
        return isinstance(getattr(self, name), kind) and bool(low <= getattr(self, name) < limit)

    def _refuse(self, name: str, allowed: str) -> NoReturn:
        raise DsimError(f"--{name.replace('_', '-')}: got {getattr(self, name)!r}; must be {allowed}")

    @property
    def _model_names(self) -> list[str]:
        models = self.consistency_models
        text = ",".join(map(str, models)) if isinstance(models, list | tuple) else str(models)
        return [name.strip() for name in text.split(",")]

    @property
    def isolation_level(self) -> int:
        return max(CONSISTENCY_MODELS[name] for name in self._model_names)

    @property
    def is_webassembly(self) -> bool:
        with open(self.node, "rb") as file:
            return file.read(4) == b"\0asm"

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
