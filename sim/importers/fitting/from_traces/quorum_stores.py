"""Replace a traced Cassandra, ScyllaDB or DynamoDB with a quorum store that reproduces its recorded latencies.

A client sees an order statistic of the replicas' times: the slowest of the R replicas that a read asks, or the W-th
fastest of the N replicas of a write. The replicas' distributions are the inverse of that. The store has one kind of
read and one kind of write, so a database whose queries differ stays a service, and a note gives the store's keys.
"""

import math
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.importers.fitting.spans.recording import group_rows
from sim.importers.fitting.writing.distributions import fit_distribution, format_duration
from sim.importers.fitting.writing.writer import ServiceSummaryRow
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import Basis, Fact, SystemFacts, SystemPart, UncertainRange
from sim.importers.manifests.roles.store_settings import (
    EVEN_KEYS,
    QUORUM_STORE,
    cluster_size_keys,
    default_quorum_keys,
    is_dynamodb,
    is_quorum_product,
)
from sim.model.forms.scalar import to_inline_yaml
from sim.systems.registries.form import MAX_SERVERS
from sim.systems.roles import PartitionLayout
from sim.systems.stores import STORES

if TYPE_CHECKING:
    from sim.importers.fitting.from_traces.scenario import TraceScenarioBuilder

STORE_CLASS: Any = STORES[QUORUM_STORE]
LEVELS = STORE_CLASS.parameters["read_consistency"].words
"""The store's value for the name of each consistency level."""
VERBS = {
    "read": ("select", "getitem", "batchgetitem", "query", "scan"),
    "write": ("insert", "update", "delete", "batch", "putitem", "updateitem", "deleteitem", "batchwriteitem"),
}
MAX_PER_S = 500.0
"""Highest request rate of a fitted store. Its protocol runs in Python, so more would make every run slow."""
MAX_LATENCY_RATIO = 1.25
"""Largest ratio between the median latencies of two queries that count as one kind of read or write."""
MAX_ERRORS = 0.001
MAX_CONCURRENCY = 8.0
"""Largest mean number of requests in progress at which the store's own limit of 32 causes no wait."""
MAX_CPU_S = 2e-4
"""The assumed CPU time of a request at a replica, unless the request is too fast for it."""
MANAGED_CPU_S, MANAGED_CONCURRENCY = 1e-6, 10_000


def keep_measured_quorum_stores(known: SystemFacts, is_measured: bool) -> None:
    """Keep the quorum stores of a system with metrics, logs or load tests as services, whose times can be fitted."""
    for part in known.parts.values() if is_measured else ():
        if part.store and QUORUM_STORE in part.store.value:
            keys, part.store = cluster_size_keys(part) | part.store.value[QUORUM_STORE], None
            known.notes.append(_kept_as_service_note(part.name, "only traces give the times of its replicas", keys))


def replace_with_quorum_stores(
    draft: TraceScenarioBuilder, known: SystemFacts, is_calibrated: bool
) -> dict[str, ServiceSummaryRow | None]:
    """Replace the services that a quorum store can reproduce, and return the table row of each new store."""
    rows: dict[str, ServiceSummaryRow | None] = {}
    for name, product in draft.recording.stores.items():
        if is_quorum_product(product) and name in draft.described.parts:
            store = _TracedQuorumStore(draft, known.parts.get(name, SystemPart(name, "")), product)
            if obstacle := store.find_obstacle(is_calibrated):
                draft.described.notes.append(_kept_as_service_note(name, obstacle, store.keys))
            else:
                rows[name] = ServiceSummaryRow(name, store.keys["members"], draft.request_rate_per_s(name), "", ())
                store.replace_service()
    return rows


def _kept_as_service_note(name: str, reason: str, keys: dict[str, Any]) -> str:
    return (
        f"{name} is a plain service without quorums, stale reads or hot keys, since {reason}. To simulate those, "
        f"replace it with {name}: {to_inline_yaml({QUORUM_STORE: keys})} under stores, check these values, and call "
        f"{name}.read and {name}.write."
    )


def replica_times_s(observed_s: np.ndarray, needed: int, asked: int) -> np.ndarray:
    """Return a sample of one replica's time, such that the `needed`-th fastest of `asked` independent replicas has the
    observed distribution."""
    shares = (np.arange(size := max(len(observed_s), 200)) + 0.5) / size
    complete = sum(math.comb(asked, k) * shares**k * (1.0 - shares) ** (asked - k) for k in range(needed, asked + 1))
    return np.asarray(np.quantile(observed_s, np.minimum(complete, 1.0)))


class _TracedQuorumStore:
    """One traced database, and the quorum store that may replace it. `configured` is what manifests say about it."""

    def __init__(self, draft: TraceScenarioBuilder, configured: SystemPart, product: str) -> None:
        self.draft, self.name, self.recording = draft, configured.name, draft.recording
        self.operations = {
            number: _read_or_write(self.recording.endpoints[number].shown)
            for number in draft.endpoints[self.name]
            if number in draft.handlers.visits_of
        }
        """`read`, `write` or "" for each endpoint."""
        self.keys: dict[str, Any] = cluster_size_keys(configured) | default_quorum_keys(product)
        self.is_managed = is_dynamodb(product)
        """Whether the provider adds servers as needed, so that only the limits of partitions count."""
        self.is_size_configured = bool(configured.program) and not self.is_managed
        self.cores = configured.cpu_limit if self.is_size_configured else None
        if not self.is_size_configured and not self.is_managed:
            hosts = {self.recording.addresses[at].partition("/")[0] for at in self._called_addresses()}
            self.keys["members"] = min(max(self.keys["members"], len(hosts)), MAX_SERVERS)
        self.levels = {operation: Counter[str]() for operation in VERBS}
        """The number of reads and of writes with each consistency level."""
        for (service, shown), counts in self.recording.consistency_levels.items():
            if service == self.name and (operation := _read_or_write(shown)):
                for level, count in counts.items():
                    self.levels[operation][
                        level or ("one" if is_dynamodb(product) and operation == "read" else "")
                    ] += count
        for operation, counts in self.levels.items():
            del counts[""]
            if usual := [level for level, _ in counts.most_common() if level in LEVELS]:
                self.keys[f"{operation}_consistency"] = usual[0]
        if self.is_managed and self.keys["read_consistency"] != "one":
            self.keys["partition_capacity"] = {}  # A consistent read takes a whole unit.

    def _visits(self, operation: str | None = None) -> np.ndarray:
        numbers = [number for number, found in self.operations.items() if operation in (None, found)]
        return np.flatnonzero(np.isin(self.recording.visits.endpoint, numbers))

    def _called_addresses(self) -> list[int]:
        return [at for at in np.unique(self.recording.visits.instance[self._visits()]).tolist() if at >= 0]

    def _needed_responses(self, operation: str) -> int:
        levels = {key: LEVELS[self.keys[key]] for key in ("read_consistency", "write_consistency")}
        store = STORE_CLASS(name=self.name, replication_factor=self.keys["replication_factor"], **levels)
        layout: PartitionLayout = store.partition_layouts()[self.name]
        return layout.read_quorum if operation == "read" else layout.write_quorum

    def _network_s(self, operation: str) -> float:
        """Return the simulated round trips of a request: to the coordinator, and usually from there to a replica."""
        is_local = self._needed_responses(operation) == 1 and self.keys["members"] == self.keys["replication_factor"]
        return self.draft.handlers.round_trip_s * (1 if is_local else 2)

    def find_obstacle(self, is_calibrated: bool) -> str:
        """Return why the store would not reproduce the recording, or "" if it would."""
        draft, visits, rows = self.draft, self.recording.visits, self._visits()
        capacity, plan = draft.waiting.capacities.get(self.name), draft.cpu.plans.get(self.name)
        per_s, callers = draft.request_rate_per_s(self.name), draft.described.parts.values()
        if is_calibrated:
            return "the store is too slow to simulate for a calibration against several loads"
        if not self.operations or not all(self.operations.values()):
            return "not all of its queries are plain reads or writes"
        if visits.failed[rows].mean() > MAX_ERRORS:
            return "the store would not reproduce its recorded failures"
        if (capacity and capacity.workers) or (plan and plan.is_demand_known):
            return "its measured capacity would be lost"
        if per_s > MAX_PER_S or per_s * visits.duration_s[rows].mean() > MAX_CONCURRENCY:
            return "its load is too high for a fitted store"
        if any(callee.startswith(f"{self.name}.") for part in callers for callee in part.calls):
            return "its queries have different timeouts or retries"
        if self._needed_responses("read") > 1 and self._is_read_after_write():
            return "requests read after they write, and the traces do not show whether they use the same key"
        return next(filter(None, map(self._operation_obstacle, sorted(set(self.operations.values())))), "")

    def _operation_obstacle(self, operation: str) -> str:
        visits, rows, levels = self.recording.visits, self._visits(operation), self.levels[operation]
        length_s = visits.duration_s[rows]
        if len(levels) > 1:
            return f"its {operation}s use several consistency levels"
        if levels.keys() - LEVELS.keys() or self._needed_responses(operation) > self.keys["replication_factor"]:
            return f"the store cannot have the consistency level of its {operation}s"
        medians_s = [np.median(length_s[part]) for _, part in group_rows(visits.endpoint[rows])]
        if max(medians_s) > MAX_LATENCY_RATIO * min(medians_s):
            return f"its {operation}s differ in latency"
        if np.quantile(length_s, 0.1) < 1.25 * self._network_s(operation):
            return f"its {operation}s are faster than the network between the services"
        return ""

    def _is_read_after_write(self) -> bool:
        attempts = self.recording.attempts
        reads, writes = (np.isin(attempts.served, self._visits(operation)) for operation in VERBS)
        first_write_s = np.full(len(self.recording.visits), np.inf)
        np.minimum.at(first_write_s, attempts.visit[writes], attempts.start_s[writes])
        return bool((attempts.start_s[reads] > first_write_s[attempts.visit[reads]]).any())

    def replace_service(self) -> None:
        """Put the store in the place of the service, and send all calls to it."""
        system, name = self.draft.described, self.name
        del system.parts[name]
        system.sections["stores", name] = Fact(
            {QUORUM_STORE: CommentedValue(self._store_keys(), is_block=True)}, "writes no spans", Basis.ASSUMED, True
        )
        targets = {
            str(self.recording.endpoints[number]): f"{name}.{self.operations.get(number, 'read')}"
            for number in self.draft.endpoints[name]
        }
        for part in system.parts.values():
            part.calls.get(name, {}).pop("balance", None)
            for handler in part.handlers.values():
                handler.steps = _with_call_targets(handler.steps, targets)
                handler.callees = tuple(callee for callee in handler.callees if callee not in targets)
        sliders = system.sections[("play",)].value
        for key in [key for key in sliders if key.startswith(f"services.{name}.")]:
            del sliders[key]
        self.draft.assumptions[:] = [other for other in self.draft.assumptions if other.path != ("services", name)]
        system.notes.append(
            f"{name} is a {QUORUM_STORE} store with an assumed replication_factor of "
            f"{self.keys['replication_factor']}, and {EVEN_KEYS}."
        )

    def _store_keys(self) -> dict[str, Any]:
        keys: dict[str, Any] = {key: CommentedValue(value, "assumed") for key, value in self.keys.items()}
        if self.is_size_configured and self.keys["members"] < MAX_SERVERS:
            keys["members"] = CommentedValue(self.keys["members"], "from the manifests", basis=Basis.CONFIGURED)
        for operation in sorted(set(self.operations.values())):
            if self.levels[operation]:
                key = f"{operation}_consistency"
                keys[key] = CommentedValue(self.keys[key], "in the spans", basis=Basis.OBSERVED)
            keys |= self._replica_work_keys(operation)
        if self.is_managed:
            keys["concurrency"] = CommentedValue(MANAGED_CONCURRENCY, "assumed: only partitions limit the load")
        elif self.cores:
            nodes = {"count": self.keys["members"], "cores": self.cores.value}
            self.draft.described.sections["nodes", self.name] = replace(self.cores, value=nodes)
            keys["nodes"] = self.name
        return keys | {"speculative_retry": CommentedValue("none", "the recorded times include its effect")}

    def _replica_work_keys(self, operation: str) -> dict[str, CommentedValue]:
        """Return the CPU time and the wait of a replica, and add the range of the CPU time to the unknowns."""
        observed_s = self.recording.visits.duration_s[self._visits(operation)] - self._network_s(operation)
        needed = self._needed_responses(operation)
        asked = needed if operation == "read" else self.keys["replication_factor"]
        sample_s = replica_times_s(np.maximum(observed_s, 1e-5), needed, asked)
        cpu_s = min(MANAGED_CPU_S if self.is_managed else MAX_CPU_S, 0.2 * float(np.quantile(sample_s, 0.1)))
        if not self.is_managed:
            self.draft.described.unknowns["stores", self.name, QUORUM_STORE, f"{operation}_cpu"] = UncertainRange(
                format_duration(min(5.0 * cpu_s, 0.3 / self.draft.request_rate_per_s(self.name)), 2),
                format_duration(max(cpu_s / (5.0 if self.cores else 40.0), MANAGED_CPU_S), 2),
                f"how much CPU a {operation} takes in {self.name}" + ("" if self.cores else ", for each of its cores"),
                "its CPU metric",
            )
        why = f"one replica's time, derived from {len(observed_s):,} calls"
        return {
            f"{operation}_cpu": CommentedValue(format_duration(cpu_s, 2), "assumed"),
            f"{operation}_io": CommentedValue(fit_distribution(sample_s - cpu_s), why, basis=Basis.GUESSED),
        }


def _read_or_write(operation: str) -> str:
    verb = operation.lower().partition(" ")[0]
    return next((name for name, verbs in VERBS.items() if verb in verbs), "")


def _with_call_targets(value: Any, targets: dict[str, str]) -> Any:
    """Return steps in which each call to a key of `targets` goes to its value."""
    if isinstance(value, CommentedValue):
        return replace(value, value=_with_call_targets(value.value, targets))
    if isinstance(value, dict):
        return {
            key: targets.get(item, item) if key == "call" else _with_call_targets(item, targets)
            for key, item in value.items()
        }
    return [_with_call_targets(item, targets) for item in value] if isinstance(value, list) else value
