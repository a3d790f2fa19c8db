"""The process that simulates for the page. It does the newest job that it was given, and ends with who started it.

Jobs come through standard input, answers leave through standard output; what a plugin prints goes to standard error.
"""

from __future__ import annotations

import os
import pickle
import signal
import sys
import traceback
from collections.abc import Callable
from functools import partial
from queue import SimpleQueue
from threading import Thread
from typing import Any, BinaryIO, Literal, NamedTuple

from sim.core.compiled.jit import Unit
from sim.core.plugins import Plugin, load_plugin
from sim.core.startup import tune_collector
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Tracing
from sim.experiment.live import follow
from sim.experiment.pool import Cancelled
from sim.model import Model


class Job(NamedTuple):
    """Any newer job cancels it. `what`: the pickled arguments of `follow` but for its functions; nothing ends a run."""

    number: int
    plugins: tuple[Plugin, ...] = ()
    what: bytes = b""


class Answer(NamedTuple):
    """To the job of a number. `part` comes with windows, `run` with a Run, `error` with an exception."""

    number: int
    kind: Literal["begun", "compiling", "part", "run", "error"]
    what: Any = None


def simulated(
    model: Model,
    replication: int,
    tracing: Tracing | None,
    watch: Callable[[Series], None],
    is_wanted: Callable[[], bool],
) -> Run:
    """With no more than the page shows; the way of one request needs all of its trace."""
    is_brief = tracing is not None and tracing.thins
    return follow(model, watch, replication, is_wanted=is_wanted, tracing=tracing, is_brief=is_brief)


class Worker:
    def __init__(self, jobs: BinaryIO, answers: BinaryIO) -> None:
        self._jobs, self._answers = jobs, answers
        self._waiting: SimpleQueue[Job] = SimpleQueue()
        self._newest = self._present = 0

    def work(self) -> None:
        Unit.before_compiling = staticmethod(lambda: self._say("compiling"))
        Thread(target=self._listen, daemon=True).start()
        while True:
            job = self._waiting.get()
            self._present = job.number
            self._say("begun")
            if job.what and self._is_wanted():
                self._do(job)

    def _listen(self) -> None:
        """Without who started it, nobody wants what this process does."""
        while True:
            try:
                job: Job = pickle.load(self._jobs)
            except (EOFError, OSError, pickle.UnpicklingError):
                os._exit(0)
            self._newest = job.number
            self._waiting.put(job)

    def _do(self, job: Job) -> None:
        try:
            for path, source in job.plugins:
                load_plugin(path, source)
            model, replication, tracing = pickle.loads(job.what)
            watch = partial(self._say, "part")
            self._say("run", simulated(model, replication, tracing, watch, self._is_wanted))
        except Cancelled:
            pass
        except Exception as error:
            error.add_note(traceback.format_exc())
            self._say("error", error)

    def _is_wanted(self) -> bool:
        return self._present == self._newest

    def _say(self, kind: Any, what: Any = None) -> None:
        self._answers.write(pickle.dumps(Answer(self._present, kind, what), pickle.HIGHEST_PROTOCOL))
        self._answers.flush()


def main() -> None:
    tune_collector()
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    answers = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    Worker(sys.stdin.buffer, answers).work()
