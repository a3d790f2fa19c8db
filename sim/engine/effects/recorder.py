"""Keep the effect log of one run, drive recovery, and log the verdicts at the end."""

import json
import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Literal

import numpy as np

from sim.core.compiled.addresses import address_in_python, addresses_of, release_addresses
from sim.core.errors import DsimError
from sim.engine.effects.processes import mark_unfinished, narrow_possible_effects
from sim.engine.effects.timelines import Timeline
from sim.engine.observed import effects as observed
from sim.engine.observed import processes
from sim.kernel.effects import entry
from sim.kernel.effects.log import SPARE_ENTRIES
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

RECOVERY_EVERY_S = 1.0
"""The interval at which processes look for relays, sagas and two-phase commits that nobody runs."""
FIRST_ENTRIES, MAX_ENTRIES, GROWTH = 1 << 20, 1 << 26, 4
_spare_logs: dict[int, np.ndarray] = {}
"""A finished run's log, by its length. Reusing it saves the page faults, which cost a third as much as filling it."""


class EffectRecorder:
    """The effect log of one run. Its pages take memory only once they are written."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._env, self._tables = cluster, cluster.env, cluster.env.tables
        self._control = entry.EFFECTS_UNIT.callable(entry.control_effects)
        self._tables.state["effects_unit"] = entry.EFFECTS_UNIT.address(entry.handle_effect_operation)
        self._tables.state["effects"]["length"] = 1
        self.log = np.zeros(0, fx.LOG_ENTRY)
        self.waiting_rows: list[tuple[np.ndarray, np.ndarray]] = []
        """After the run: the flow's edge and the time of the oldest waiting row of each outbox."""
        self._allocate(FIRST_ENTRIES)
        if annex(self._tables.state)["effect_block"]["restart"].any():
            self._env.call_later(0.0, self._recover)
        cluster.on_run_end.append(self._log_verdicts)

    def control(self, operation: int, row: int = 0, value: int = 0, array: int = 0) -> int:
        self._tables.now[()] = self._env.now
        return int(self._control(self._tables.entry, operation, row, value, array))

    def flush_buffer(self) -> None:
        """Enlarge the log if it is nearly full."""
        length = int(self._tables.state["effects"]["length"])
        if length >= min(len(self.log), MAX_ENTRIES - SPARE_ENTRIES):
            raise DsimError(
                f"effects: the log is full after {self._env.now:.6g} s, with {length:,} requests, effects and commits; "
                "shorten run.duration or lower the load"
            )
        if self._tables.state["effect_log_full"]:
            self._allocate(GROWTH * len(self.log))

    def has_unfinished_work(self) -> bool:
        """Return whether a measured request can still cause or undo an effect, or has a row waiting in an outbox."""
        has_open_effects = self.control(entry.COUNT_UNFINISHED) or self._unfinished_in_code()
        return bool(has_open_effects or self._oldest_waiting_rows("handled"))

    def _unfinished_in_code(self) -> set[tuple[int, int]]:
        runtime = self._cluster.components.get("processes")
        return runtime.unfinished_requests() if runtime else set()

    def begin_transaction(self, task: int, block: int) -> int:
        """Begin the transaction of a `lock` step, and return its log entry."""
        self.flush_buffer()
        return self.control(entry.BEGIN_LOCKED, task, block)

    def end_transaction(self, e: int, release: Callable[[], object], *, commits: bool) -> bool:
        """End that transaction, and return whether it succeeded. `release` is called when its locks are free: at once,
        or when the decision of a two-phase commit arrives."""
        task, state = int(self.log["task"][e]), fx.ABORTED
        if self._tables.tasks["generation"][task] == self.log["generation"][e]:
            state = self.control(entry.END_LOCKED, task, commits)
        if state == fx.PREPARED:
            self.log["next"][e] = 1 + self._env.await_kernel_signal(lambda outcome: release())
        else:
            release()
        return state != fx.ABORTED

    def _allocate(self, capacity: int) -> None:
        spare = _spare_logs.pop(capacity, None)
        old, self.log = self.log, np.zeros(capacity, fx.LOG_ENTRY) if spare is None else spare
        self.log[: len(old)].view(np.uint8)[:] = old.view(np.uint8)
        release_addresses(old)
        header = self._tables.state["effects"]
        header["address"], header["capacity"] = address_in_python(self.log), capacity
        self._tables.state["effect_log_full"] = 0

    def _recover(self) -> None:
        self.control(entry.RECOVER)
        self._env.call_later(RECOVERY_EVERY_S, self._recover)

    def _oldest_waiting_rows(self, progress: Literal["started", "handled"]) -> list[int]:
        """Return the log entry of each outbox's oldest measured row that its relay has not yet started, or handled."""
        log, blocks, rows = self.log, annex(self._tables.state)["effect_block"], []
        for relay in blocks[blocks["last"] != blocks[progress]]:
            row = log[relay[progress]]["next"] if relay[progress] else relay["first"]
            while row and not log[row]["owner"] % 2:
                row = log[row]["next"]
            if row:
                rows.append(int(row))
        return rows

    def _count_waiting_rows(self, log: np.ndarray) -> None:
        """Count the wait so far of the oldest measured row of each outbox on which its relay has not started."""
        state = self._tables.state
        flows = annex(state)["flow"]
        for row in self._oldest_waiting_rows("started"):
            flow = flows[flows[log[row]["position"]]["counted_at"]]
            flow["wait_max"] = max(flow["wait_max"], state["now"] - log[row]["time"])
            self.waiting_rows.append((flows["counted_at"][log["position"][[row]]], log["time"][[row]]))

    def _log_verdicts(self) -> None:
        model, state = self._tables.model, self._tables.state
        assert model.effects is not None
        verdicts = np.zeros(int(state["effects"]["requests"]), fx.VERDICT)
        times_s, log = np.empty(len(verdicts)), self.log[: int(state["effects"]["length"])]
        self._count_waiting_rows(log)
        mark_unfinished(log, self._unfinished_in_code())
        for name in narrow_possible_effects(self._tables, log) if "processes" in self._cluster.components else ():
            advice = "Record it with self.effect or a step, or remove it from the rules"
            self._cluster.record(processes.COMPONENT, processes.WARNING, f"no request had the effect {name}", advice)
        with addresses_of(verdicts, times_s) as (verdicts_address, times_address):
            violations = verdicts[: self.control(entry.CHECK_REQUESTS, value=times_address, array=verdicts_address)]
        self._log_counts(log, violations, times_s)
        for name, totals in zip(model.effects.names, annex(state)["effect_totals"], strict=False):
            counts = observed.EffectTotals(*(int(totals[key]) for key in observed.EffectTotals._fields))
            self._record(observed.TOTALS, name, observed.EFFECT_TOTALS.write(counts))
        if len(violations):
            self._record(observed.TIMELINE, *Timeline(self._tables, log, self.control).of(violations[0]))
        release_addresses(self.log)
        if len(self.log) == FIRST_ENTRIES:
            _spare_logs[FIRST_ENTRIES] = self.log
        del self.log

    def _log_counts(self, log: np.ndarray, violations: np.ndarray, times_s: np.ndarray) -> None:
        """Log the counts of all traffic and of each class, in the measured interval and in each span."""
        run, sources = self._tables.model.run, self._tables.model.sources
        whole, *spans = dict.fromkeys([(run.warmup_s, run.duration_s), *run.spans])
        self._record(
            observed.COUNTS, observed.ALL_TRAFFIC, observed.EFFECT_COUNTS.write(_count(*whole, violations, times_s))
        )
        if not spans and len(sources) == 1:
            return
        entries = 1 + np.flatnonzero(log["kind"][1:] == fx.REQUEST)
        started_s, violating = log["time"][entries], np.searchsorted(entries, violations["entry"])
        in_span = {span: (started_s >= span[0]) & (started_s < span[1]) for span in spans}
        parts = [(observed.ALL_TRAFFIC, span, chosen) for span, chosen in in_span.items()]
        if len(sources) > 1:
            numbers = np.array([number for _, number in self._tables.client_groups])[log["owner"][entries] // 2 - 1]
            for number, source in enumerate(sources):
                own = numbers == number
                parts += [(source.name, whole, own), *((source.name, span, own & in_span[span]) for span in spans)]
        for subject, span, chosen in parts:
            counts = _count(*span, violations.compress(chosen[violating]), times_s.compress(chosen))
            self._record(observed.COUNTS, subject, observed.EFFECT_COUNTS.write(counts))

    def _record(self, event: str, subject: str, detail: object) -> None:
        self._cluster.record(observed.COMPONENT, event, subject, json.dumps(detail))


def _p99(values: np.ndarray) -> float:
    """Return the 99th percentile. Only the tail is partitioned, above a threshold that a sample gives."""
    from_top, sample = len(values) - math.ceil(0.99 * len(values)) + 1, np.sort(values[::100])
    tail = values.compress(values >= sample[int(0.97 * len(sample))])
    return float(np.partition(tail if len(tail) >= from_top else values, -from_top)[-from_top])


def _count(from_s: float, to_s: float, bad: np.ndarray, times_s: np.ndarray) -> observed.EffectCounts:
    sums = {key: int(bad[key].sum()) for key in ("duplicated", "lost", "partial", "late", "pending")}
    offending_s = bad["started"].tolist() or [0.0]
    requests, finite_s = len(times_s), times_s
    if not np.isfinite(times_s).all():
        times_s, finite_s = times_s[~np.isnan(times_s)], times_s[times_s < np.inf]
    return observed.EffectCounts(
        from_s,
        to_s,
        requests,
        len(bad),
        **sums,
        consistent_mean_s=float(finite_s.mean()) if len(finite_s) else math.nan,
        consistent_p99_s=_p99(times_s) if len(times_s) else math.nan,
        first_violation_s=offending_s[0],
        last_violation_s=offending_s[-1],
    )
