"""`run_scenario`: simulate every replication of every variant of a scenario."""

__lazy_modules__ = ["sim.experiment.storage.folder", "sim.experiment.store"]

import time
from collections.abc import Iterator, Sequence
from concurrent.futures import Executor
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from sim.core.unfinished_folders import ScratchFolder
from sim.engine.observed.run import Run
from sim.experiment.results import Results, build_results
from sim.experiment.running.execution import (
    Experiment,
    Report,
    check_plan,
    check_workers,
    resolve_variant_models,
    run_experiments,
)
from sim.experiment.storage.folder import atomic_output_folder
from sim.experiment.store import save_results

if TYPE_CHECKING:
    from sim.scenario import ScenarioLike


def run_scenario(
    scenario: "ScenarioLike",
    *,
    variants: Sequence[str] | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Report | None = None,
    directory: str | Path | None = None,
) -> Results:
    """Run every replication of every variant. Runs that were computed before are read from the run store.

    Args:
        scenario: a scenario, the path of its file, or the name of a gallery scenario.
        variants: the names of the variants to run; by default all.
        replications, seed: override the scenario's own values.
        workers: the number of concurrent replications, which does not affect the results. By default one per core,
            if that is faster.
        executor: an executor that runs the replications instead of this process and its workers.
        progress: called once the input has been validated, and then repeatedly during the runs.
        directory: a new folder to save the results in; it appears only when they are complete.

    Raises: DsimError if the scenario or an argument is invalid.
    """
    from sim.scenario import scenario_of

    replications, seed = check_plan(replications, seed)
    scenario = scenario_of(scenario)
    variants = [variants] if isinstance(variants, str) else variants
    models = resolve_variant_models(scenario, variants, replications, seed)
    records = any(model.run.record != "none" for model in models)
    runners = check_workers(workers, executor, records=records)
    start = time.perf_counter()
    with _output_folder(records, directory) as (folder, scratch):
        ended: list[Experiment] = []
        stored = run_experiments([models], lambda _, experiment: ended.append(experiment), runners, progress, folder)
        results = build_results(scenario, ended[0], time.perf_counter() - start)
        results.scratch, results.stored = scratch, stored
        results._long_runs.workers = runners if isinstance(runners, int) else None
        if folder is not None and scratch is None:
            results._estimate_long_runs(workers=runners)
            save_results(results, folder)
    if directory is not None:
        _move_requests(results.runs, Path(directory))
        results.directory = Path(directory)
    return results


@contextmanager
def _output_folder(
    records: bool, directory: str | Path | None
) -> Iterator[tuple[Path | None, TemporaryDirectory[str] | None]]:
    """Yield the output folder: one that will become `directory`, a temporary one for recorded requests, or None."""
    if directory is not None:
        with atomic_output_folder(Path(directory)) as folder:
            yield folder, None
    elif records:
        scratch = ScratchFolder()
        try:
            yield Path(scratch.name), scratch
        except BaseException:
            scratch.cleanup()
            raise
    else:
        yield None, None


def _move_requests(runs: Sequence[Run], directory: Path) -> None:
    """Update the runs' paths to the final location of their recorded requests."""
    for run in runs:
        if run.requests is not None:
            run.requests = directory / "requests" / run.requests.name
