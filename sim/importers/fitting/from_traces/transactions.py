"""Turn the traced SQL transactions that lock rows into `lock` steps.

The database stays a service with its recorded query times. A separate store holds only the locks. Traces do not show
which rows are locked, so the scenario assumes that transactions rarely meet, and asks.
"""

from collections.abc import Container, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from sim.core.names import unique_name
from sim.core.words import listed, truncate_names
from sim.importers.fitting.assumptions import Assumption, insert_by_load
from sim.importers.fitting.writing.names import to_valid_identifier
from sim.importers.fitting.writing.yaml_text import CommentedValue, without_comments, without_own_comment
from sim.importers.known import Basis, Fact, SystemFacts
from sim.importers.manifests.roles.store_settings import LOCKING_STORE
from sim.importers.telemetry.labels import LOCKING_READ
from sim.systems.stores.store import store_named

if TYPE_CHECKING:
    from sim.importers.fitting.from_traces.scenario import TraceScenarioBuilder

ASSUMED_ROWS = 100_000
MAX_PER_S = 500.0
"""Highest rate of transactions that are simulated. They run in Python, so more would make every run slow."""
BEGINS, ENDS, ROW_WRITES = ("begin", "start"), ("commit", "rollback"), ("update", "delete")


def add_transactions(draft: TraceScenarioBuilder, known: SystemFacts, is_calibrated: bool) -> None:
    """Wrap the steps during which a request holds a row lock, unless the scenario will be calibrated."""
    databases = (_DatabaseLocks(draft, known, name) for name in draft.recording.stores)
    modelled = {locks.database for locks in databases if locks.add_lock_steps(is_calibrated)}
    note_unused_lock_timeouts(known, modelled)


def note_unused_lock_timeouts(known: SystemFacts, modelled: Container[str] = ()) -> None:
    """Say of each database with a `lock_timeout` and without `lock` steps that the setting has no effect."""
    for part in known.parts.values():
        if part.lock_timeout and part.name not in modelled:
            known.notes.append(
                f"The lock_timeout of {part.name} has no effect, since the scenario has no transaction. To add one, "
                f"write lock: {{store: STORE, key: TABLE, wait: {part.lock_timeout.value}, steps: […]}} with a "
                f"{LOCKING_STORE} store."
            )


def called_endpoints(steps: Any) -> Iterator[str]:
    """Yield the target of each `call` in steps without comments, at any depth."""
    if isinstance(steps, dict) and "call" in steps:
        yield steps["call"]
    for item in steps.values() if isinstance(steps, dict) else steps if isinstance(steps, list) else ():
        yield from called_endpoints(item)


class _DatabaseLocks:
    """The row locks of one traced database."""

    def __init__(self, draft: TraceScenarioBuilder, known: SystemFacts, database: str) -> None:
        self.draft, self.system, self.database = draft, draft.described, database
        self.timeout = known.parts[database].lock_timeout if database in known.parts else None
        self.store = unique_name(f"{database}-locks", self.system.parts)
        self.numbers = {str(e): number for number, e in enumerate(draft.recording.endpoints) if e.service == database}
        self.operations = {name: draft.recording.endpoints[number].shown for name, number in self.numbers.items()}
        self.tables: dict[str, str] = {}
        """The table of each endpoint whose statement begins a `lock` step."""

    def add_lock_steps(self, is_calibrated: bool) -> bool:
        """Add the `lock` steps with their store, or else a note. Return whether any step was added."""
        changed = {}
        for part in self.system.parts.values():
            for name, handler in part.handlers.items():
                if (steps := self._with_locks(handler.steps)) != handler.steps:
                    changed[part.name, name] = steps
        reads = [name for name, operation in self.operations.items() if LOCKING_READ in operation]
        obstacle = self._obstacle(is_calibrated) if changed else ""
        omitted = {self._table_of(name) for name in ([*reads, *self.tables] if obstacle else {*reads} - {*self.tables})}
        if omitted:
            self.system.notes.append(
                f"The row locks on {listed(truncate_names(sorted(omitted), 3))} in {self.database} were left out, "
                f"since {obstacle or 'the traces do not show for how long they are held'}. To simulate contention, "
                f"write lock: {{store: STORE, key: {min(omitted)}, rows: 100, steps: […]}} with a "
                f"{LOCKING_STORE} store."
            )
        if obstacle or not changed:
            return False
        for (service, name), steps in changed.items():
            self.system.parts[service].handlers[name].steps = steps
            self.system.parts[service].handlers[name].is_block = True
        self._add_store()
        self._ask_for_rows(*next(iter(changed)))
        return True

    def _obstacle(self, is_calibrated: bool) -> str:
        kind = store_named(self.draft.recording.stores[self.database])
        if not (kind and kind.has_transactions):
            return f"only the locks of {LOCKING_STORE} are modelled"
        if is_calibrated:
            return "they are too slow to simulate for a calibration against several loads"
        count = sum(len(self.draft.handlers.visits_of.get(self.numbers[name], ())) for name in self.tables)
        is_busy = count * self.draft.traffic.scale / self.draft.traffic.length_s > MAX_PER_S
        return f"more than {MAX_PER_S:.0f} transactions a second are slow to simulate" if is_busy else ""

    def _add_store(self) -> None:
        why = f"holds only the locks of {self.database}; no network, since the recorded queries include it"
        self.system.sections["nodes", self.store] = Fact({"zones": ["locks"]}, "", Basis.ASSUMED)
        keys = {"nodes": self.store, "replicas": 0, "max_connections": 10_000}
        self.system.sections["stores", self.store] = Fact({LOCKING_STORE: keys}, why, Basis.ASSUMED)

    def _ask_for_rows(self, service: str, endpoint: str) -> None:
        tables = listed(truncate_names(sorted(set(self.tables.values())), 3))
        assumed = (
            f"Traces do not show it. {ASSUMED_ROWS:,} equally likely rows were assumed, so transactions hardly wait "
            "for each other, and recorded waits count as query time. The saturation range ignores locks."
        )
        question = f"How many rows of {tables} do the transactions compete for?"
        path = "services", service, "endpoints", endpoint
        insert_by_load(self.draft.assumptions, Assumption(0.0, question, assumed, "rows: 10", path))

    def _with_locks(self, value: Any) -> Any:
        """Return steps, or a part of a step, with each locked sequence wrapped in a `lock` step."""
        if isinstance(value, CommentedValue):
            return replace(value, value=self._with_locks(value.value))
        if isinstance(value, dict):
            return {
                key: self._branches_with_locks(item) if key in ("parallel", "of") else self._with_locks(item)
                for key, item in value.items()
            }
        if not isinstance(value, list):
            return value
        found, position = [], 0
        while position < len(value):
            length = self._locked_length(value[position:])
            locked = value[position : position + length]
            found.append(self._lock_step(locked) if locked else self._with_locks(value[position]))
            position += max(length, 1)
        return found

    def _branches_with_locks(self, branches: Any) -> Any:
        """Return the branches of a `parallel` step with their locks. A list of branches is not a sequence of steps."""
        if isinstance(branches, CommentedValue):
            return replace(branches, value=self._branches_with_locks(branches.value))
        return [*map(self._with_locks, branches)] if isinstance(branches, list) else self._with_locks(branches)

    def _locked_length(self, steps: list[Any]) -> int:
        """Return for how many of these steps the row lock of the first one is held; 0 if it takes none or nothing
        follows. Many drivers do not trace COMMIT: a locking read then lasts until the request's last write."""
        first = without_own_comment(steps[0])
        operation = self.operations.get(first.get("call", ""), "") if isinstance(first, dict) else ""
        if LOCKING_READ not in operation and not (_verb(operation) in ROW_WRITES and " " in operation):
            return 0
        last_write = 0
        for length, step in enumerate(steps[1:], 2):
            verbs = {_verb(self.operations.get(name, "")) for name in called_endpoints(without_comments(step))}
            if verbs.intersection(BEGINS):
                break
            if verbs.intersection(ENDS):
                return length
            last_write = length if verbs.intersection((*ROW_WRITES, "insert")) else last_write
        return last_write if LOCKING_READ in operation else 0

    def _table_of(self, endpoint: str) -> str:
        return to_valid_identifier(self.operations[endpoint].split()[1])

    def _lock_step(self, steps: list[Any]) -> CommentedValue:
        first, *others = called_endpoints(without_comments(steps))
        self.tables[first] = self._table_of(first)
        keys: dict[str, Any] = {"store": self.store, "key": self.tables[first]}
        keys["rows"] = CommentedValue(ASSUMED_ROWS, "assumed")
        if self.timeout:
            keys["wait"] = CommentedValue(self.timeout.value, self.timeout.why)
        has_end = any(_verb(self.operations.get(name, "")) in ENDS for name in others)
        why = "held until the commit" if has_end else "no COMMIT was traced: assumed to be held until the last write"
        return CommentedValue({"lock": CommentedValue(keys | {"steps": steps}, why, is_block=True)})


def _verb(operation: str) -> str:
    return operation.partition(" ")[0].rstrip(";")
