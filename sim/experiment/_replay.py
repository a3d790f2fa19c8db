"""Simulate a finished run again, and refuse if that would give another run."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import zip_longest
from math import isclose

from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.experiment._metrics.replications import Replications
from sim.experiment._running.jobs import ReplicationJob, simulate_job
from sim.experiment._running.user_code import code_version
from sim.experiment._saving.saved_scenario import GIVE_SCENARIO
from sim.experiment._storage.origin import software_versions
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
    plan = results.models[run.variant].run
    if plan.record != "none":  # recording had ruled out sampling
        plan = replace(plan, record="none", sampling="none")
    return replace(scenario.resolve(run.variant), run=plan)


def confirm_saved_run(results: Replications, run: Run, model: Model, action: str) -> None:
    """Simulate a loaded run once in full, before a replay of only a part. Raises: DsimError if it differs."""
    if results._saved is None:
        return
    key, code = (run.variant, run.replication), code_version([model])
    if results._saved.confirmed.get(key) != code:
        again = simulate_job(ReplicationJob(model, run.replication), lambda simulated_s, events: None)
        check_same_run(results, run, again, action)
        results._saved.confirmed[key] = code


def check_same_run(results: Replications, run: Run, again: Run, action: str) -> None:
    """Raise DsimError unless a replay has the counts, latencies and control-plane events of the original run."""
    if difference := next(_differences(run, again), None):
        raise DsimError(
            f"{action}: the replay of {run.variant}, replication {run.replication}, differs from the original run in "
            f"{difference}: {_reason_and_remedy(results, run.variant)}"
        )


def _reason_and_remedy(results: Replications, variant: str) -> str:
    if results._saved is None:
        return "its Python code depends on something that has changed; run the scenario again"
    if results._saved.original is not None:
        reason = "the given scenario is not the one that was run, or this version of dsim simulates it differently"
        return "; ".join(filter(None, [reason, results._saved.difference_text(variant), GIVE_SCENARIO]))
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
