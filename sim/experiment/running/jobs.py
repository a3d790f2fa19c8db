"""Execute replications: read them from the run store if they were computed before, and simulate them otherwise."""

import os
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, replace
from hashlib import sha256
from pathlib import Path
from threading import Lock

from sim.core.address_space.limits import threads_that_fit
from sim.core.compiled.jit import KERNEL
from sim.core.paths import distinct_stems
from sim.core.plugins import Plugin, load_plugin, loaded_plugins, reload_changed_plugins
from sim.core.project.libraries import library_versions
from sim.engine.fault_free import FaultFreeRun
from sim.engine.observed.run import Run
from sim.experiment.running.cell_progress import shown_in_cell
from sim.experiment.running.fingerprint import code_digest, engine_digest, model_digest
from sim.experiment.running.pool import Report, Take, Watch, run_jobs
from sim.experiment.running.project import Project, check_engine, check_versions
from sim.experiment.running.run_store import open_store
from sim.experiment.running.user_code import PackedCode, UserCode, code_used_by, store_packages
from sim.model import Model

WORTH_PROCESSES_S = 4.0
"""Remaining work, in seconds, above which it pays to start processes (about a second each)."""
Finish = Callable[[int, list[Run]], None]
"""Callback that receives the index of a finished group of jobs and its runs, ordered by model and then by
replication."""
Workers = int | Executor | None
"""The number of concurrent jobs, None to choose automatically, or an executor that runs them."""


@dataclass(frozen=True, slots=True)
class ReplicationJob:
    """One replication of one variant. Recorded requests are written to `requests_path`."""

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
    on_run: Callable[[Run], None] = lambda run: None,
) -> int:
    """Run every replication of every model of all groups, and return how many runs came from the store.

    Args:
        finish: called with a group's runs when the last of them has finished; they are not kept afterwards.
        folder: the folder for recorded requests.
        first: the first replication to run; earlier ones have been run already.
        on_run: called with each run when it has finished. An exception cancels the other runs.
    """
    jobs = [(number, job) for number, models in enumerate(groups) for job in _replication_jobs(models, folder, first)]
    runs: list[dict[int, Run]] = [{} for _ in groups]
    sizes = [sum(model.run.replications - first for model in models) for models in groups]

    def take(index: int, run: Run) -> None:
        group, job = jobs[index]
        run.fault_free = FaultFreeRun(job.model, job.replication) if run.faults else None
        on_run(run)
        runs[group][index] = run
        if len(runs[group]) == sizes[group]:
            finish(group, [run for _, run in sorted(runs[group].items())])
            runs[group].clear()

    with shown_in_cell(watch, [job.model.run.duration_s for _, job in jobs]) as shown:
        return _load_or_simulate_jobs([job for _, job in jobs], take, workers, shown)


def _replication_jobs(models: Sequence[Model], folder: Path | None, first: int) -> list[ReplicationJob]:
    jobs, stems = [], distinct_stems(model.variant for model in models)
    for model in models:
        for replication in range(first, model.run.replications):
            path = None
            if model.run.record != "none":
                assert folder is not None
                path = folder / "requests" / f"{stems[model.variant]}-{replication}.parquet"
                path.parent.mkdir(exist_ok=True)
            jobs.append(ReplicationJob(model, replication, path))
    return jobs


def _load_or_simulate_jobs(jobs: Sequence[ReplicationJob], take: Take[Run], workers: Workers, watch: Watch) -> int:
    store = open_store() if jobs else None
    reload_changed_plugins()
    code = code_used_by({id(job.model): job.model for job in jobs}.values())
    keys = _store_keys(jobs) if store and not code else {}
    left, done, simulated_s, events = [], 0, 0.0, 0
    for number, job in enumerate(jobs):
        run = store.load_run(keys[number]) if store and number in keys else None
        if run is None:
            left.append(number)
            continue
        run.scenario, run.variant = job.model.scenario, job.model.variant
        done, simulated_s, events = done + 1, simulated_s + run.stopped_at_s, events + run.events
        watch(done, simulated_s, events)
        take(number, run)

    def take_new(index: int, run: Run) -> None:
        number = left[index]
        check_versions(library_versions(run._packages), run._library_versions, "a worker")
        if store and number in keys:
            store.save_run(keys[number], run)
        take(number, run)

    if left:
        _simulate(
            [jobs[number] for number in left],
            take_new,
            workers,
            offset_progress_callback(watch, done, simulated_s, events),
            code,
        )
    return done


def _store_keys(jobs: Sequence[ReplicationJob]) -> dict[int, str]:
    """Return the store key of each job that may be stored. A job that records requests is always simulated."""
    code = code_digest()
    if code is None:
        return {}
    models = {id(job.model): job.model for job in jobs if job.requests_path is None}
    digests = {key: (model_digest(model), library_versions(store_packages(model))) for key, model in models.items()}
    return {
        number: sha256(f"{code} {digests[id(job.model)]} {job.replication}".encode()).hexdigest()
        for number, job in enumerate(jobs)
        if job.requests_path is None
    }


def offset_progress_callback(watch: Watch, done: int, simulated_s: float, events: int) -> Watch:
    """Return a progress callback that adds the totals of the jobs that finished earlier."""
    return lambda jobs, seconds, number: watch(done + jobs, simulated_s + seconds, events + number)


def _simulate(jobs: Sequence[ReplicationJob], take: Take[Run], workers: Workers, watch: Watch, code: UserCode) -> None:
    """Simulate the jobs: in threads if the compiled kernel does the work, in processes if much Python code runs.

    A program's or notebook's own `code` stays in this thread unless workers are asked for, so that it can be debugged.
    """
    _precompile_kernel(jobs, workers if isinstance(workers, int) else available_cores(), watch)
    if code and workers in (None, 1):
        run_jobs(simulate_job, jobs, take, 1, watch)
    elif code or isinstance(workers, Executor):
        packed = PackedCode.pack(code) if code else None
        remote = [RemoteJob(job, engine_digest(), loaded_plugins(), packed) for job in jobs]
        if isinstance(workers, Executor):
            project = Project.of({id(job.model): job.model for job in jobs}.values())
            project.run_jobs(simulate_remote, remote, take, workers, watch)
        else:
            run_jobs(simulate_remote, remote, take, workers or 1, watch)
    elif not loaded_plugins() and not any(job.model.components for job in jobs):
        run_jobs(simulate_job, jobs, take, workers or threads_that_fit(available_cores()), watch, "threads")
    elif workers is not None:
        run_jobs(simulate_job, jobs, take, workers, watch)
    else:
        first: list[Run] = []
        run_jobs(simulate_job, jobs[:1], lambda _, run: first.append(run), 1, watch)
        run = first.pop()
        pays = run.wall_s * (len(jobs) - 1) > WORTH_PROCESSES_S
        watch = offset_progress_callback(watch, 1, run.stopped_at_s, run.events)
        take(0, run)
        run_jobs(
            simulate_job, jobs[1:], lambda number, run: take(number + 1, run), available_cores() if pays else 1, watch
        )


def available_cores() -> int:
    """Return the number of CPU cores that this process may use."""
    if sys.platform == "emscripten":  # it has no threads
        return 1
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


def _precompile_kernel(jobs: Sequence[ReplicationJob], cores: int, watch: Watch) -> None:
    """Compile the kernel here, so that several workers do not do it at once. Progress is reported before and after."""
    from sim.engine import prepare

    watch(0, 0.0, 0)
    if cores > 1 and KERNEL.needs_compiling:
        from sim.experiment.running.parallel_compile import compiling_other_units

        with compiling_other_units(list({id(job.model): job.model for job in jobs}.values()), cores):
            prepare()
    prepare()
    watch(0, 0.0, 0)


def simulate_job(job: ReplicationJob, report: Report) -> Run:
    """Simulate one job. This runs in the workers, which import the engine lazily."""
    from sim.engine import simulate
    from sim.engine.observed.blame import default_tracing
    from sim.engine.sampling.eligibility import is_sampled

    sample = default_tracing(job.model)
    if is_sampled(job.model):  # about an eighth of the requests is simulated
        sample = replace(sample, one_in=max(sample.one_in // 8, 1))
    run = simulate(job.model, job.replication, requests_path=job.requests_path, progress=report, tracing=sample)
    run.traced = None
    report(run.stopped_at_s, run.events)
    return run


@dataclass(frozen=True, slots=True)
class RemoteJob:
    """A job for an externally started worker, with the digest of the engine that it requires."""

    job: ReplicationJob
    engine: str
    plugins: tuple[Plugin, ...]
    code: PackedCode | None = None


_preparing = Lock()


def prepare_worker(engine: str, plugins: Sequence[Plugin], code: PackedCode | None) -> None:
    """Load the user's code on a remote worker. Raises: DsimError if this process has a different engine or plugins."""
    from sim.engine import prepare

    check_engine(engine)
    with _preparing:  # a worker may have several threads
        for path, source in plugins:
            load_plugin(path, source)
        if code:
            code.install()
        prepare()


def simulate_remote(remote: RemoteJob, report: Report) -> Run:
    prepare_worker(remote.engine, remote.plugins, remote.code)
    return simulate_job(remote.job, report)
