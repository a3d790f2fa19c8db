"""Simulate a finished run again, and refuse if that would give another run."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import zip_longest
from math import isclose

from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.experiment.metrics.replications import Replications
from sim.experiment.running.jobs import ReplicationJob, simulate_job
from sim.experiment.running.origin import software_versions
from sim.experiment.running.user_code import code_version
from sim.experiment.storage.saved_scenario import GIVE_SCENARIO
from sim.model import Model

TOLERANCE = 1e-9
"""The relative difference up to which times are equal; their last bits depend on the CPU."""


def replay_model(results: Replications, run: Run, action: str) -> Model:
    """Return the model of a run, with the seed and the warm-up that it had. Raises: DsimError, naming `action`."""
    scenario = results._fresh_scenario or (results._saved.scenario_to_replay() if results._saved else None)
    if scenario is None:
        raise DsimError(f"{action}: no scenario describes these results; run the scenario again")
    if results._code not in (None, code_version(map(scenario.resolve, results.variants))):
        raise DsimError(f"{action}: the Python code of this scenario has changed since these runs; run it again")
    if run.sampled:
        raise DsimError(f"{action}: this run has skipped steady periods; run it with run.sampling: none")
    return with_original_plan(results, scenario.resolve(run.variant))


def with_original_plan(results: Replications, model: Model) -> Model:
    """Return a variant's model with the seed and the warm-up of its runs, and without recording."""
    plan = results.models[model.variant].run
    if plan.record != "none":  # recording had ruled out sampling
        plan = replace(plan, record="none", sampling="none")
    return replace(model, run=plan)


def confirm_saved_run(results: Replications, run: Run, model: Model, action: str) -> None:
    """Simulate a loaded run once in full, before a replay of only a part. Raises: DsimError if it differs."""
    if results._saved is None:
        return
    key, code = (run.variant, run.replication), code_version([model])
    if results._saved.confirmed.get(key) != code:
        check_model_gives_run(results, run, model, action)
        results._saved.confirmed[key] = code


def check_model_gives_run(results: Replications, run: Run, model: Model, action: str) -> None:
    """Simulate a run again in full with a model. Raises: DsimError if its code, its data or its numbers differ."""
    if results._saved is not None:
        try:
            results._saved.check_inputs(run.variant, model)
        except DsimError as error:
            raise DsimError(f"{action}: {error}") from error
    again = simulate_job(ReplicationJob(model, run.replication), lambda simulated_s, events: None)
    check_same_run(results, run, again, action)


def check_same_run(results: Replications, run: Run, again: Run, action: str) -> None:
    """Raise DsimError unless a replay has the counts, latencies and control-plane events of the original run."""
    if not (difference := next(_differences(run, again), None)):
        return
    symptom = (
        f"the replay of {run.variant}, replication {run.replication}, differs from the original run in {difference}"
    )
    if results._saved is None or results._saved.original is None:
        raise DsimError(f"{action}: {symptom}: {_reason_and_remedy(results)}")
    if path := results._saved.differences.get(run.variant):
        cause = f"the given scenario differs from the one that was run, at {path}"
    else:
        cause = "the given scenario is not the one that was run, or this version of dsim simulates it differently"
    raise DsimError(f"{action}: {cause}; {GIVE_SCENARIO}. As a result, {symptom}")


def _reason_and_remedy(results: Replications) -> str:
    if results._saved is None:
        return "its Python code depends on something that has changed; run the scenario again"
    then = results.origin.versions
    changed = [f"{name} {then[name]}" for name, now in software_versions().items() if then.get(name, now) != now]
    remedy = f"install {', '.join(changed)}" if changed else "use the same dsim and Python code as then"
    return (
        "this version of dsim simulates the scenario differently from the version that saved it. The saved numbers "
        f"are still shown as they were; to replay them, {remedy}, or run the scenario again"
    )


def _differences(run: Run, again: Run) -> Iterator[str]:
    for (kind, name), scope in run.scope_of.items():
        other = again.scope_of.get((kind, name))
        if other is None or (scope.cohort, scope.total) != (other.cohort, other.total):
            yield f"the counts of the {kind} {name}"
        elif scope.latency.count and not isclose(scope.latency.mean_s, other.latency.mean_s, rel_tol=TOLERANCE):
            yield f"the latency of the {kind} {name}"
    for old, new in zip_longest(run.journal, again.journal):
        if not (old and new and old[1:] == new[1:] and isclose(old.time_s, new.time_s, rel_tol=TOLERANCE)):
            yield f"the control plane's events at {(old or new).time_s:g} s"
