"""The long-run estimates of an experiment's variants. Each is computed when it is first needed."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.core.errors import DsimError
from sim.engine.observed.run import Run
from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.questions import Question, questions_of
from sim.experiment.running.fingerprint import code_digest, model_digest
from sim.experiment.running.jobs import Workers
from sim.experiment.running.user_code import code_used_by, code_version
from sim.model import Model, Once
from sim.systems.rollouts import Rollout

MOST_REMEMBERED = 64
_remembered: dict[tuple[str, tuple[Question, ...]], LongRun] = {}
"""The latest estimates by their model's digest and questions. Checks ask again whenever they add runs."""


@dataclass
class LongRuns:
    """The estimates that belong to some results. Those of a folder are known from the start, and have no models."""

    models: Mapping[str, Model] = field(default_factory=dict)
    known: dict[str, LongRun | None] = field(default_factory=dict)
    """By variant; None if its runs need none."""
    workers: int | None = None
    code: object = None
    """The version of the user's code with which the runs were simulated."""

    def of(self, variant: str, runs: Sequence[Run]) -> LongRun | None:
        """Return a variant's estimate, or None if its runs see enough of its faults or its model is unknown."""
        self.estimate({variant: runs})
        return self.known.get(variant)

    def estimate(
        self,
        runs: Mapping[str, Sequence[Run]],
        progress: Callable[[str], None] = lambda text: None,
        workers: Workers = None,
    ) -> None:
        """Simulate the missing estimates of these variants side by side.

        Raises: DsimError if the user's code has changed since the runs.
        """
        if missing := [name for name in runs if name not in self.known and self.is_needed(name, runs[name])]:
            if self.code not in (None, code_version(list(self.models.values()))):
                raise DsimError("availability: the Python code of this scenario has changed; run the scenario again")
            found = long_runs_of_models([self.models[name] for name in missing], workers or self.workers, progress)
            self.known.update(zip(missing, found, strict=True))

    def is_needed(self, variant: str, runs: Sequence[Run]) -> bool:
        """Return whether a variant has an estimate, or would get one. This simulates no requests."""
        if variant in self.known or (model := self.models.get(variant)) is None:
            return self.known.get(variant) is not None
        recurs = any(type(fault.when) is not Once for fault in model.faults)
        recurs = recurs or any(isinstance(one, Rollout) and one.repeat_s for one in model.components)
        if recurs or model.long_run == "always" or any(source.slo_period_s for source in model.sources):
            from sim.experiment.long_run.need import needs_long_run  # most scenarios need none of these modules

            if needs_long_run(model, runs):
                return True
        self.known[variant] = None
        return False


def long_run_of_model(
    model: Model, workers: Workers = None, progress: Callable[[str], None] = lambda text: None
) -> LongRun:
    """Return the error budgets of a model, whether or not its runs would need them."""
    return long_runs_of_models([model], workers, progress)[0]


def long_runs_of_models(models: Sequence[Model], workers: Workers, progress: Callable[[str], None]) -> list[LongRun]:
    """Return the error budgets of several models. Equal models are estimated once."""
    from sim.experiment.long_run.summary import estimate_long_run
    from sim.experiment.running.side_by_side import run_side_by_side

    if code_digest() is None or code_used_by(models):
        return run_side_by_side(estimate_long_run, models, workers, progress)
    keys = [
        (model_digest(replace(model, run=replace(model.run, spans=(), record="none"))), questions_of(model))
        for model in models
    ]
    if missing := {key: model for key, model in zip(keys, models, strict=True) if key not in _remembered}:
        found = run_side_by_side(estimate_long_run, list(missing.values()), workers, progress)
        _remembered.update(zip(missing, found, strict=True))
    long_runs = [_remembered[key] for key in keys]
    for key in list(_remembered)[:-MOST_REMEMBERED]:
        del _remembered[key]
    return long_runs
