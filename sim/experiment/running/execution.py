"""Validate a run plan and execute the replications of its models, with a pilot pass for automatic warm-up."""

from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.experiment.running.jobs import Workers, offset_progress_callback, run_groups
from sim.experiment.running.pool import Watch
from sim.experiment.running.warmup import Warmup, final_plan, find_warmup, pilot_plan
from sim.model import Model

if TYPE_CHECKING:
    from sim.scenario import Scenario


@dataclass(frozen=True, slots=True)
class Progress:
    """The progress of an experiment: `done` of `jobs` runs have finished. `to_simulate_s` excludes the final phase in
    which requests in flight finish."""

    done: int
    jobs: int
    simulated_s: float
    to_simulate_s: float
    events: int
    activity: str = ""
    """What is simulated after the runs, such as the availability over months; "" during the runs."""

    @property
    def completed_share(self) -> float:
        return min(self.simulated_s / self.to_simulate_s, 1.0) if self.to_simulate_s else 1.0


Report = Callable[[Progress], None]


@dataclass(frozen=True, slots=True)
class Experiment:
    """The models of one scenario's variants and their runs. `warmup` is the detected warm-up, if it was automatic."""

    models: Sequence[Model]
    runs: Sequence[Run]
    warmup: Warmup | None


def run_experiments(
    groups: Sequence[Sequence[Model]],
    finish: Callable[[int, Experiment], None],
    workers: Workers,
    progress: Report | None = None,
    folder: Path | None = None,
    first: int = 0,
    on_run: Callable[[Run], None] = lambda run: None,
) -> int:
    """Run the variants of several scenarios together, and return how many runs came from the store.

    Args:
        finish: called with a group's index and its runs as soon as the last of them has finished.
        folder: the folder for recorded requests.
        first: the first replication to run; earlier ones have been run already.
        on_run: as for `run_groups`; it does not receive the pilot runs.
    """
    watch = _progress_callback([model for models in groups for model in models], progress or (lambda reached: None))
    warmups, watch = find_warmups(groups, workers, watch)
    settled = [
        [replace(model, run=final_plan(model.run, warmups[number])) for model in models]
        if number in warmups
        else models
        for number, models in enumerate(groups)
    ]

    def finish_group(number: int, runs: Sequence[Run]) -> None:
        finish(number, Experiment(settled[number], runs, warmups.get(number)))

    return run_groups(settled, finish_group, workers, watch, folder, first, on_run)


def find_warmups(groups: Sequence[Sequence[Model]], workers: Workers, watch: Watch) -> tuple[dict[int, Warmup], Watch]:
    """Detect the warm-up of the groups that have `warmup: auto`, with a pilot pass that counts as progress."""
    asking = [number for number, models in enumerate(groups) if any(model.run.warmup_auto for model in models)]
    found: dict[int, Warmup] = {}
    reached = (0, 0.0, 0)

    def finish(index: int, runs: Sequence[Run]) -> None:
        variants = dict.fromkeys(run.variant for run in runs)
        found[asking[index]] = find_warmup({v: [run for run in runs if run.variant == v] for v in variants})

    def note(done: int, simulated_s: float, events: int) -> None:
        nonlocal reached
        reached = done, simulated_s, events
        watch(*reached)

    pilots = [[replace(model, run=pilot_plan(model.run)) for model in groups[number]] for number in asking]
    run_groups(pilots, finish, workers, note)
    return found, offset_progress_callback(watch, *reached)


def check_plan(replications: int | None, seed: int | None) -> tuple[int | None, int | None]:
    """Return overrides of the replications and the seed as plain integers, if they are valid. Raises: DsimError."""
    from sim.model.forms.fields import LARGEST_SEED  # workers need no language
    from sim.scenario.sections.document import MAX_REPLICATIONS

    check_number("replications", replications, 1, MAX_REPLICATIONS)
    check_number("seed", seed, 0, LARGEST_SEED)
    return None if replications is None else int(replications), None if seed is None else int(seed)


def check_workers(workers: int | None, executor: Executor | None, *, records: bool = False) -> Workers:
    """Return the worker count or the executor to use. Raises: DsimError for an invalid combination."""
    check_number("workers", workers, 1)
    if executor is None:
        return None if workers is None else int(workers)
    if workers is not None:
        raise DsimError(f"workers: got {workers} beside an executor, which has workers of its own; leave one out")
    if records:
        raise DsimError(
            "run.record: requests are recorded to files of this machine, which the workers of a cluster cannot write; "
            "run without --cluster, or set run.record=none"
        )
    return executor


def check_number(name: str, given: int | None, least: int, most: int | None = None) -> None:
    if given is not None and (not hasattr(given, "__float__") or given % 1 != 0 or given < least):
        raise DsimError(f"{name}: got {given}; must be an integer of at least {least}")
    if given is not None and most is not None and given > most:
        raise DsimError(f"{name}: got {given}; must be an integer of at most {most:,}")


def resolve_variant_models(
    scenario: Scenario, variants: Sequence[str] | None, replications: int | None, seed: int | None
) -> list[Model]:
    given = {"replications": replications, "seed": seed}
    changes: dict[str, Any] = {key: value for key, value in given.items() if value is not None}
    models = [scenario.resolve(variant) for variant in dict.fromkeys(variants or scenario.variants)]
    return [replace(model, run=replace(model.run, **changes)) for model in models]


def _progress_callback(models: Sequence[Model], progress: Callable[[Progress], None]) -> Watch:
    """Return a callback that reports `Progress`. With an automatic warm-up, every job runs twice."""
    plans = [plan for model in models for plan in [model.run] * (2 if model.run.warmup_auto else 1)]
    jobs = sum(plan.replications for plan in plans)
    to_simulate_s = sum(plan.replications * plan.duration_s for plan in plans)
    return lambda done, simulated_s, events: progress(Progress(done, jobs, simulated_s, to_simulate_s, events))


def without_recording(scenario: Scenario) -> Scenario:
    """Return the scenario with request recording turned off, for runs that are not saved."""
    plans = {name: replace(model.run, record="none") for name, model in scenario.models.items()}
    return replace(scenario, models={name: replace(m, run=plans[name]) for name, m in scenario.models.items()})
