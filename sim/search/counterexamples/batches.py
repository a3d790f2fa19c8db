"""Run the jobs of a search here, on other cores or on a cluster. The results are the same everywhere."""

import pickle
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from functools import cached_property
from threading import RLock
from types import FunctionType
from typing import NamedTuple
from uuid import uuid4

from sim.core.errors import DsimError
from sim.core.plugins import Plugin, loaded_plugins
from sim.experiment.running.fingerprint import engine_digest
from sim.experiment.running.jobs import WORTH_PROCESSES_S, Workers, available_cores, prepare_worker
from sim.experiment.running.pool import Report, run_jobs
from sim.experiment.running.project import Project
from sim.experiment.running.user_code import PackedCode, code_used_by
from sim.model import Model
from sim.model.steps.process import PROCESSES
from sim.search.counterexamples.coverage import Probes, functions_of, sources_of
from sim.search.counterexamples.plans import Planner, apply_plan, processes_of
from sim.search.counterexamples.trials import Job, Runner, Trial

JOBS_PER_TASK = 4
_PROBING = RLock()
"""The threads of a process share the user's functions."""
_workers: dict[str, _Worker] = {}
"""The worker of the latest search that this process has served."""


def _functions(processes: Sequence[str]) -> list[FunctionType]:
    classes = [PROCESSES[name].user_class for name in processes]
    return functions_of([*classes, *(body for kind in classes for body in kind._prepare_hosted_code())])


class _Setup(NamedTuple):
    token: str
    guarantees: Collection[str]
    spared: Collection[str]
    processes: Sequence[str]
    sources: dict[str, str]
    engine: str = ""
    plugins: tuple[Plugin, ...] = ()
    code: PackedCode | None = None


class _Worker:
    def __init__(self, setup: _Setup) -> None:
        self.probes = Probes(_functions(setup.processes), setup.sources)
        self.runner = Runner(setup.guarantees, setup.spared, self.probes.hits)

    def run(self, base: Model, job: Job) -> Trial:
        with _PROBING, self.probes.installed():
            return self.runner.run(apply_plan(base, job.plan), job.plan, job.schedule)


def _run_task(task: tuple[_Setup, bytes], report: Report) -> list[Trial | None]:
    """Return a trial without the user's values for each job, or None if it has a violation."""
    setup, jobs = task
    with _PROBING:
        if setup.token not in _workers:
            prepare_worker(setup.engine, setup.plugins, setup.code)
            _workers.clear()
            _workers[setup.token] = _Worker(setup)
        trials = [(job, _workers[setup.token].run(base, job)) for base, job in pickle.loads(jobs)]
    return [None if trial.violation() else replace(trial, plan=job.plan, sent=()) for job, trial in trials]


class Batches:
    """Without a number of workers, other processes start once the search has taken a few seconds."""

    def __init__(
        self, planner: Planner, guarantees: Collection[str], spared: Collection[str], workers: Workers
    ) -> None:
        self._planner, self._workers, self._began_s = planner, workers, time.perf_counter()
        names = list(dict.fromkeys(step.process.name for step in processes_of(planner.system.model)))
        self._setup = _Setup(uuid4().hex, guarantees, spared, names, sources_of(_functions(names)))
        self.local = _Worker(self._setup)

    def run_here(self, job: Job) -> Trial:
        return self.local.run(self._planner.base_model(job.plan), job)

    def run(self, jobs: Sequence[Job], watch: Callable[[], None]) -> Iterator[Trial]:
        """Yield the trials in order. In this process, each runs only when it is asked for."""
        trials: list[Trial | None] = [None] * len(jobs)
        if (workers := self._available()) != 1 and len(jobs) > JOBS_PER_TASK:

            def take(number: int, part: list[Trial | None]) -> None:
                trials[number * JOBS_PER_TASK : number * JOBS_PER_TASK + len(part)] = part

            pairs = [(self._planner.base_model(job.plan), job) for job in jobs]
            parts = (pickle.dumps(pairs[at : at + JOBS_PER_TASK]) for at in range(0, len(jobs), JOBS_PER_TASK))
            tasks = [(self._setup, part) for part in parts]
            if isinstance(workers, Executor):
                self._project.run_jobs(_run_task, tasks, take, workers, lambda *_: watch())
            else:
                run_jobs(_run_task, tasks, take, workers, lambda *_: watch())
        for job, trial in zip(jobs, trials, strict=True):
            yield trial or self.run_here(job)

    @cached_property
    def _project(self) -> Project:
        return Project.of([self._planner.system.model])

    def _available(self) -> int | Executor:
        is_worthwhile = time.perf_counter() - self._began_s > WORTH_PROCESSES_S
        workers = self._workers or (available_cores() if is_worthwhile else 1)
        if workers != 1 and not self._setup.engine:
            try:
                packed = PackedCode.pack(code) if (code := code_used_by([self._planner.system.model])) else None
            except DsimError:
                if self._workers:
                    raise
                self._workers = 1
                return 1
            self._setup = self._setup._replace(engine=engine_digest(), plugins=loaded_plugins(), code=packed)
        return workers
