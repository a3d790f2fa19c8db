"""Note the reason of each failure that arises in Python: in a lock, a transaction, a store or the user's code.

Noting changes no result. Compiled code notes nothing; `recording.failure_reasons` finds its reasons afterwards.
"""

import json
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from traceback import walk_tb

from sim.core.user_files import is_user_file
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state.codes import NONE
from sim.model.reasons import MOST_TEXTS, Reason

LONGEST_TEXT = 80
"""The number of characters of an exception's text that are kept."""


class FailureNotes:
    """The failures of one run that Python code has raised. Their reasons are kept without their texts."""

    def __init__(self, tables: KernelTables) -> None:
        self._tables = tables
        self.mark_of: Callable[[int], int] = lambda task: 0
        """Returns the trace id of a task, or 0 if it is not traced."""
        self.on_note: Callable[[int, Reason, bool], None] = lambda task, reason, is_passed_on: None
        """Passes a failure on to the critical path of its request."""
        self.counts = Counter[tuple[int, Reason, bool]]()
        """The measured attempts that failed while their caller waited, by edge, reason and `is_passed_on`."""
        self.traced: dict[int, tuple[Reason, bool]] = {}
        """The reason and `is_passed_on` of each traced attempt, by its trace id."""
        self.ruled_out = set[tuple[str, str]]()
        """The (service, kind of reason) pairs that a store's own counters show not to have occurred."""
        self.queue_reasons: dict[str, Reason] = {}
        """What a full queue means at the stores whose workers and queue stand for something else."""
        self._texts: dict[Reason, list[str]] = {}

    def note(self, task: int, reason: Reason, *, is_passed_on: bool = False) -> None:
        """Note that a task fails. `is_passed_on` means that one of its calls or nested steps has failed first."""
        self.on_note(task, reason, is_passed_on)
        mark = self.mark_of(task)
        if mark and not (is_passed_on and mark in self.traced):
            self.traced[mark] = reason, is_passed_on
        tasks = self._tables.tasks
        while task != NONE and tasks["edge"].item(task) == NONE:  # a branch belongs to the attempt of its parent
            task = tasks["parent"].item(task)
        if task != NONE and tasks["measured"].item(task) and tasks["call"].item(task) != NONE:
            self.counts[tasks["edge"].item(task), reason, is_passed_on] += 1

    def note_exception(self, task: int, error: BaseException) -> None:
        """Note that the user's code has let an exception end a request."""
        while isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        name = "TimeoutError" if isinstance(error, TimeoutError) else type(error).__name__
        reason = Reason("exception", name + user_line(error))
        self._keep_text(reason, error)
        self.note(task, reason, is_passed_on=getattr(error, "_is_passed_on", False))

    def note_refusal(self, task: int, error: Exception) -> None:
        """Note that a store's server has refused the command of a process."""
        reason = Reason("command_refused", store=self._tables.edges[self._tables.tasks["edge"].item(task)].service)
        self._keep_text(reason, error)
        self.note(task, reason)

    def with_texts(self, reason: Reason) -> Reason:
        return reason._replace(texts=tuple(self._texts.get(reason, ())))

    def _keep_text(self, reason: Reason, error: BaseException) -> None:
        texts = self._texts.setdefault(reason, [])
        if len(texts) < MOST_TEXTS and (text := _text_of(error)) and text not in texts:
            texts.append(text)


def user_line(error: BaseException) -> str:
    """Return ` at shop.py:12` for the innermost line of the user's code that an exception passed, or ""."""
    lines = [(_user_file_name(frame.f_code.co_filename), line) for frame, line in walk_tb(error.__traceback__)]
    return next((f" at {name}:{line}" for name, line in reversed(lines) if name), "")


@lru_cache(maxsize=1024)
def _user_file_name(path: str) -> str:
    return Path(path).name if is_user_file(path) else ""


def _text_of(error: BaseException) -> str:
    """Return the value that an exception carries as one short line, without addresses or control characters."""
    value = getattr(error, "detail", next(iter(error.args), None))
    text = value if isinstance(value, str) else ""
    if value is not None and not text:
        with suppress(TypeError, ValueError, RecursionError):
            text = json.dumps(value, ensure_ascii=False, default=lambda other: type(other).__name__)
    text = " ".join("".join(one if one.isprintable() else " " for one in text[: 2 * LONGEST_TEXT]).split())
    return text if len(text) <= LONGEST_TEXT else text[: LONGEST_TEXT - 1] + "…"
