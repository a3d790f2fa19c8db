"""Name the waits and failures that arise in Python, for the requests whose critical path is followed."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext

import numpy as np

from sim.engine.clock import Environment
from sim.kernel.paths import entry
from sim.kernel.paths.tables import ENDING_SHIFT, SERVICE_SHIFT, SUBJECT_SHIFT
from sim.kernel.state.codes import ERROR, IN_BEHAVIOUR, NONE
from sim.kernel.state.path_codes import NAMED, UNSAMPLED
from sim.model.reasons import Reason
from sim.model.reporting.waits import Wait

Task = tuple[int, int]
"""The row and the generation of a task."""
LABEL_OF_STEP = 0
NOT_FOLLOWED = nullcontext()


class NamedWaits:
    """Without a `record`, which a traced run sets, all methods do nothing."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self.record: np.record | None = None
        self._work: tuple[np.ndarray, np.ndarray] | None = None
        """The columns `work_label` and `work` of the record's nodes, which take long to look up."""
        self.numbers: dict[Wait | Reason, int] = {}
        self._open: dict[Task, list[Wait]] = {}
        """The coroutines of one request can wait for several things at once. The newest wait counts."""

    def set_record(self, record: np.record | None) -> None:
        self.record = record
        self._work = None if record is None else (record["node"]["work_label"], record["node"]["work"])

    def is_followed(self, task: Task) -> bool:
        row, generation = task
        if self.record is None or row == NONE or self.env.tables.tasks is None:
            return False
        columns = self.env.tables.columns
        return bool(
            columns.task_path[row] > UNSAMPLED
            and columns.task_generation[row] == generation
            and columns.task_state[row] == IN_BEHAVIOUR
        )

    def waiting(self, task: Task, wait: Wait) -> AbstractContextManager[None]:
        """Charge the time in a `with` block to a wait, apart from the calls and the CPU work in it."""
        return self._waiting(task, wait) if self.is_followed(task) else NOT_FOLLOWED

    @contextmanager
    def _waiting(self, task: Task, wait: Wait) -> Iterator[None]:
        waits = self._open.setdefault(task, [])
        waits.append(wait)
        self._extend(task, task, wait)
        try:
            yield
        finally:
            waits.remove(wait)
            self._extend(task, task, waits[-1] if waits else None)
            if not waits:
                del self._open[task]

    def continue_after(self, task: Task, awaited: Task) -> None:
        """Let a task take over the path of another one, for whose progress it has waited."""
        if self.is_followed(awaited):
            self._extend(task, awaited, None)

    def charge_part(self, task: Task, wait: Wait, length_s: float) -> None:
        """Charge so many seconds of a task's current wait to another one."""
        if self._work is not None and self.is_followed(task):
            (labels, lengths_s), node = self._work, self.env.tables.columns.task_path[task[0]]
            labels[node], lengths_s[node] = self._label(task[0], wait), length_s

    def note_failure(self, row: int, reason: Reason, is_passed_on: bool) -> None:
        if self.record is not None and self.env.tables.columns.task_path[row] > UNSAMPLED:
            failures = self.record["task_failure"]
            if not (is_passed_on and failures[row]):
                failures[row] = self._label(row, reason) | ERROR << ENDING_SHIFT

    def _extend(self, task: Task, after: Task, wait: Wait | None) -> None:
        if self.is_followed(task):
            label = self._label(task[0], wait) if wait else LABEL_OF_STEP
            entry.TRACER.callable(entry.name_wait)(self.env.tables.entry, task[0], after[0], label, float(self.env.now))

    def _label(self, row: int, subject: Wait | Reason) -> int:
        columns = self.env.tables.columns
        service: int = columns.instance_service[columns.task_instance[row]]
        number = self.numbers.setdefault(subject, len(self.numbers))
        return NAMED | (service + 1) << SERVICE_SHIFT | number << SUBJECT_SHIFT
