"""The worker process that simulates for the page. It runs only its newest job, and exits with its parent.

Jobs arrive on standard input and replies leave on standard output; a plugin's prints go to standard error.
"""

import os
import pickle
import signal
import sys
import traceback
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from queue import SimpleQueue
from threading import Thread
from typing import Any, BinaryIO, Literal, NamedTuple

from sim.core.compiled.jit import CompilationUnit, send_progress_to
from sim.core.plugins import Plugin, load_plugin
from sim.core.startup import enable_garbage_collector
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Tracing
from sim.engine.recording.collect import INTERNAL_KINDS
from sim.engine.sampling.eligibility import is_sampled
from sim.engine.tables.histograms import NO_BINS
from sim.experiment.live import follow
from sim.experiment.running.pool import JobCancelled
from sim.experiment.running.user_code import PackedCode
from sim.experiment.selection.breakdown.traced_request import keep_only_messages
from sim.model import Model
from sim.ui.page.content.inside import LogWindow, event_log_json
from sim.ui.page.content.long_run import LongRunTask, estimate_for_page


class WorkerJob(NamedTuple):
    """A job for the worker, cancelled by any newer one.

    `payload` is the pickled (model, replication, tracing or log window or long-run task); an empty one only cancels
    the current run.
    """

    number: int
    plugins: tuple[Plugin, ...] = ()
    payload: bytes = b""
    code: tuple[PackedCode, ...] = ()


class WorkerReply(NamedTuple):
    """A reply to job `number`. Its payload is the windows so far (`part`), the result (`run`), an
    exception (`error`), or a line about the progress, if there is one (`compiling`)."""

    number: int
    kind: Literal["begun", "compiling", "part", "run", "error"]
    payload: Any = None


def simulate_for_page(
    model: Model,
    replication: int,
    tracing: Tracing | None,
    watch: Callable[[Series], None],
    is_wanted: Callable[[], bool],
) -> Run:
    """Simulate one run, keeping only what the page shows. The trace of a single request is kept in full."""
    is_thinned = tracing is not None and tracing.thins
    # A brief run lacks the periods that the tables need. But only it has the messages of a sampled run at their times.
    is_brief = is_thinned and is_sampled(model)
    run = follow(model, watch, replication, is_wanted=is_wanted, tracing=tracing, is_brief=is_brief)
    if is_thinned and keep_only_messages(run):
        for scope in (scope for scope in run.scopes if scope.kind in INTERNAL_KINDS):
            scope.latency = replace(scope.latency, bins=NO_BINS[0], bin_counts=NO_BINS[1])
    return run


class Worker:
    def __init__(self, jobs: BinaryIO, answers: BinaryIO) -> None:
        self.jobs, self._answers = jobs, answers
        self._waiting: SimpleQueue[WorkerJob] = SimpleQueue()
        self._newest = self._present = 0

    def process_jobs(self) -> None:
        CompilationUnit.before_compiling = staticmethod(lambda: self._reply("compiling"))
        send_progress_to(partial(self._reply, "compiling"))
        Thread(target=self._read_jobs, daemon=True).start()
        while True:
            job = self._waiting.get()
            self._present = job.number
            self._reply("begun")
            if job.payload and self._is_job_current():
                self._run_job(job)

    def _read_jobs(self) -> None:
        """Read jobs from the parent process, and exit when it has gone."""
        while True:
            try:
                job: WorkerJob = pickle.load(self.jobs)
            except EOFError, OSError, pickle.UnpicklingError:
                os._exit(0)
            self._newest = job.number
            self._waiting.put(job)

    def _run_job(self, job: WorkerJob) -> None:
        try:
            for path, source in job.plugins:
                load_plugin(path, source)
            for code in job.code:
                code.install()
            model, replication, tracing = pickle.loads(job.payload)
            if isinstance(tracing, LogWindow):
                self._reply("run", event_log_json(model, replication, tracing, self._is_job_current))
            elif isinstance(tracing, LongRunTask):
                self._reply("run", estimate_for_page(model, self._is_job_current))
            else:
                watch = partial(self._reply, "part")
                self._reply("run", simulate_for_page(model, replication, tracing, watch, self._is_job_current))
        except JobCancelled:
            pass
        except Exception as error:
            error.add_note(traceback.format_exc())
            self._reply("error", error)

    def _is_job_current(self) -> bool:
        return self._present == self._newest

    def _reply(self, kind: Any, payload: Any = None) -> None:
        reply = pickle.dumps(WorkerReply(self._present, kind, payload), pickle.HIGHEST_PROTOCOL)
        try:
            self._answers.write(reply)
            self._answers.flush()
        except OSError:  # the parent process has gone
            os._exit(0)


def main() -> None:
    enable_garbage_collector()
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    answers = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    Worker(sys.stdin.buffer, answers).process_jobs()
