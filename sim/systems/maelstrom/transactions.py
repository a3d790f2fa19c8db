"""The workloads `txn-rw-register` and `txn-list-append` (`workload/txn_*.clj`, and Elle ccdee6f)."""

import json
from collections.abc import Iterator
from dataclasses import replace
from itertools import accumulate, count
from random import Random
from typing import Any

from sim.systems.maelstrom.clients import Client, Clients
from sim.systems.maelstrom.network import Steps
from sim.systems.maelstrom.settings import Settings
from sim.systems.workloads import anomalies
from sim.systems.workloads.history import Operation, Violation
from sim.systems.workloads.register_anomalies import RegisterDependencies

SHOWN_TRANSACTIONS = 6


class KeyPool:
    """The keys in use, as in Elle's `wr-txns`: each is twice as likely as the next, and is replaced when it is full."""

    def __init__(self, settings: Settings, random: Random) -> None:
        size, self._max_writes, self._random = settings.key_count, settings.max_writes_per_key, random
        self._keys, self._writes, self._unused = list(range(size)), [0] * size, count(size)
        self._weights = list(accumulate(0.5**slot for slot in range(size)))
        self._values = count(1)

    def step(self) -> tuple[int, int | None]:
        """Return a key, and either a unique value to write or None to read."""
        (slot,) = self._random.choices(range(len(self._keys)), cum_weights=self._weights)
        if self._random.random() < 0.5:
            return self._keys[slot], None
        if self._writes[slot] == self._max_writes:
            self._keys[slot], self._writes[slot] = next(self._unused), 0
        self._writes[slot] += 1
        return self._keys[slot], next(self._values)


class TransactionClients(Clients):
    def _prepare(self) -> None:
        self._keys = KeyPool(self._settings, self._random)
        self._has_lists = self._settings.workload == "txn-list-append"

    def _operate(self, client: Client) -> Steps:
        write, length = "append" if self._has_lists else "w", self._random.randint(1, self._settings.max_txn_length)
        drawn = (self._keys.step() for _ in range(length))
        steps = [["r" if value is None else write, key, value] for key, value in drawn]
        operation = yield from self._call(client, "txn", steps)
        if operation.status == "ok" and (problem := self._reply_problem(steps, operation.result)):
            raise client.node.error_at(
                f"answered txn {json.dumps(steps):.200} with {json.dumps(operation.result):.200}; {problem}"
            )

    def _reply_problem(self, steps: list[Any], results: list[Any]) -> str | None:
        if [[kind, key, None if kind == "r" else value] for kind, key, value in results] != steps:
            return "must return the same steps, with the value of each read"
        if self._has_lists and not all(isinstance(value, list | None) for kind, _, value in results if kind == "r"):
            return "a read must return a list or null"
        return None

    def _check(self) -> Iterator[Violation]:
        level, first_cases = self._settings.isolation_level, dict[str, Any]()
        if self._has_lists:
            dependencies: anomalies.Dependencies = anomalies.ListDependencies(list(map(_with_lists, self._history)))
        else:
            dependencies = RegisterDependencies(self._history)
        for name, members in dependencies.anomalies(level):
            first_cases.setdefault(name, members)
        for name, members in first_cases.items():
            weakest, meaning = anomalies.KINDS[name]
            operations = [self._history[t] for t in dict.fromkeys(members)]
            lines = [f"{name} ({meaning}):", *map(_describe, operations[:SHOWN_TRANSACTIONS])]
            if len(operations) > SHOWN_TRANSACTIONS:
                lines.append(f"and {len(operations) - SHOWN_TRANSACTIONS:,} more")
            text = "\n    ".join(lines)
            if name == "internal" and level < anomalies.SNAPSHOT:  # as in Elle's `consistency_model.clj`
                self._network.warnings[name] = f"the consistency model allows this anomaly: {text}"
            elif weakest <= level:
                yield Violation(text, operations)


def _with_lists(operation: Operation) -> Operation:
    """Return a transaction in the form of `sim.workloads.ListAppend`."""
    return replace(operation, result=[value or [] for kind, _, value in operation.result or () if kind == "r"])


def _describe(operation: Operation) -> str:
    steps = json.dumps(operation.result or operation.args[0])
    return f"{operation.called_s:.4f} s, {operation.instance}, {operation.status}: {steps}"
