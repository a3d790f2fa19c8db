"""Replications of models: read from the store where they were computed before, simulated where not."""

from __future__ import annotations

import os
import platform
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from threading import Lock

from sim.core.errors import DsimError
from sim.core.plugins import Plugin, load_plugin, loaded_plugins
from sim.engine.observed.run import Run
from sim.experiment.fingerprint import code_digest, engine_digest, model_digest
from sim.experiment.pool import Report, Take, Watch, run_jobs
from sim.experiment.run_store import open_store
from sim.model import Model

WORTH_PROCESSES_S = 4.0
"""Remaining work from which starting processes (about a second each) pays."""
Finish = Callable[[int, list[Run]], None]
"""Called with the number of a group and its runs, in the order of its models and their replications."""
Workers = int | Executor | None
"""Jobs at a time, None where that is for us to choose; or the executor that does them."""


@dataclass(frozen=True, slots=True)
class Job:
    """One replication of one variant. `requests_path` is where recorded requests go."""

    model: Model
    replication: int
    requests_path: Path | None = None


def run_groups(
    groups: Sequence[Sequence[Model]],
    finish: Finish,
    workers: Workers = None,
    watch: Watch = lambda done, simulated_s, events: None,
    folder: Path | None = None,
    first: int = 0,
) -> int:
    """Run every replication of every model, all groups at once; returns how many runs were stored before.

    Args:
        finish: is handed a group's runs when the last of them has ended, and nobody keeps them after.
        folder: where recorded requests are written.
        first: the replications before it have been run.
    """
    jobs = [(number, job) for number, models in enumerate(groups) for job in _jobs(models, folder, first)]
    runs: list[dict[int, Run]] = [{} for _ in groups]
    sizes = [sum(model.run.replications - first for model in models) for models in groups]

    def take(place: int, run: Run) -> None:
        group = jobs[place][0]
        runs[group][place] = run
        if len(runs[group]) == sizes[group]:
            finish(group, [run for _, run in sorted(runs[group].items())])
            runs[group].clear()

    return _run_or_read([job for _, job in jobs], take, workers, watch)


def _jobs(models: Sequence[Model], folder: Path | None, first: int) -> list[Job]:
    jobs = []
    for model in models:
        for replication in range(first, model.run.replications):
            path = None
            if model.run.record != "none":
                assert folder is not None
                path = folder / "requests" / f"{model.variant}-{replication}.parquet"
                path.parent.mkdir(exist_ok=True)
            jobs.append(Job(model, replication, path))
    return jobs


def _run_or_read(jobs: Sequence[Job], take: Take[Run], workers: Workers, watch: Watch) -> int:
    store = open_store()
    keys = _keys(jobs) if store else {}
    left, done, simulated_s, events = [], 0, 0.0, 0
    for number, job in enumerate(jobs):
        run = store.find(keys[number]) if store and number in keys else None
        if run is None:
            left.append(number)
            continue
        run.scenario, run.variant = job.model.scenario, job.model.variant
        done, simulated_s, events = done + 1, simulated_s + run.stopped_at_s, events + run.events
        watch(done, simulated_s, events)
        take(number, run)

    def take_new(place: int, run: Run) -> None:
        number = left[place]
        if store and number in keys:
            store.keep(keys[number], run)
        take(number, run)

    if left:
        _simulate([jobs[number] for number in left], take_new, workers, counting_on(watch, done, simulated_s, events))
    return done


def _keys(jobs: Sequence[Job]) -> dict[int, str]:
    """Of each job that may be stored: one that records requests is always simulated."""
    code = code_digest()
    if code is None:
        return {}
    digests = {id(job.model): model_digest(job.model) for job in jobs if job.requests_path is None}
    return {
        number: sha256(f"{code} {digests[id(job.model)]} {job.replication}".encode()).hexdigest()
        for number, job in enumerate(jobs)
        if job.requests_path is None
    }


def counting_on(watch: Watch, done: int, simulated_s: float, events: int) -> Watch:
    """From jobs that have ended before."""
    return lambda jobs, seconds, number: watch(done + jobs, simulated_s + seconds, events + number)


def _simulate(jobs: Sequence[Job], take: Take[Run], workers: Workers, watch: Watch) -> None:
    """In threads where the compiled kernel does the work; registries, stores and plugins run much Python."""
    _compile(watch)
    if isinstance(workers, Executor):
        far = [FarJob(job, engine_digest(), loaded_plugins()) for job in jobs]
        run_jobs(simulate_far, far, take, workers, watch)
    elif not loaded_plugins() and not any(job.model.components for job in jobs):
        run_jobs(simulate_job, jobs, take, workers or cores(), watch, "threads")
    elif workers is not None:
        run_jobs(simulate_job, jobs, take, workers, watch)
    else:
        first: list[Run] = []
        run_jobs(simulate_job, jobs[:1], lambda _, run: first.append(run), 1, watch)
        run = first.pop()
        pays = run.wall_s * (len(jobs) - 1) > WORTH_PROCESSES_S
        watch = counting_on(watch, 1, run.stopped_at_s, run.events)
        take(0, run)
        run_jobs(simulate_job, jobs[1:], lambda number, run: take(number + 1, run), cores() if pays else 1, watch)


def cores() -> int:
    """Those that this process may use."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def _compile(watch: Watch) -> None:
    """Compile the kernel here, so that several workers do not do it at once. A sign of progress before and after."""
    from sim.engine import prepare

    watch(0, 0.0, 0)
    prepare()
    watch(0, 0.0, 0)


def simulate_job(job: Job, report: Report) -> Run:
    """Runs in the workers; they import the engine when they need it."""
    from sim.engine import simulate
    from sim.engine.observed.blame import sample_of

    sample = sample_of(job.model)
    run = simulate(job.model, job.replication, requests_path=job.requests_path, progress=report, tracing=sample)
    run.traced = None
    report(run.stopped_at_s, run.events)
    return run


@dataclass(frozen=True, slots=True)
class FarJob:
    """A job for a process that somebody else started, with the digest of the engine that is to do it."""

    job: Job
    engine: str
    plugins: tuple[Plugin, ...]


_preparing = Lock()


def simulate_far(far: FarJob, report: Report) -> Run:
    """Raises: DsimError where this process has another engine, or other plugins."""
    from sim.engine import prepare

    if engine_digest() != far.engine:
        raise DsimError(
            f"a worker on {platform.node()} has another version of dsim, of Python or of a package, and would compute "
            "other numbers; install the same ones there as here, and start the worker again"
        )
    with _preparing:  # a worker may have several threads
        for path, source in far.plugins:
            load_plugin(path, source)
        prepare()
    return simulate_job(far.job, report)
