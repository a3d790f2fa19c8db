"""Build the model of a trial: one variant of a scenario, with changes, on given random numbers."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.engine.observed.outline import Outline, build_outline
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.description import describe_model
from sim.scenario.variants.unknowns import Corner


def trial_model(
    scenario: Scenario,
    variant: str,
    changes: Mapping[str, str] | Sequence[str] = (),
    corner: Corner | None = None,
    **plan: Any,
) -> Model:
    """Return a variant with `changes` (as for `--set`), its unknowns in a `corner`, and `plan` as for `with_plan`.

    Trials with the same seed get the same requests. Raises: ScenarioErrors if the changes are invalid.
    """
    changed = scenario.changed(changes, [variant]) if changes else scenario
    return with_plan(changed.at_corner(variant, corner).model if corner else changed.resolve(variant), **plan)


def with_plan(model: Model, **plan: Any) -> Model:
    """Return the model without recording, and with these fields of its `RunPlan`, such as `seed` and `replications`.
    None keeps a field as it is, and `warmup_s` replaces an automatic warm-up."""
    given = {name: value for name, value in plan.items() if value is not None}
    is_automatic = model.run.warmup_auto and "warmup_s" not in given
    return replace(model, run=replace(model.run, record="none", warmup_auto=is_automatic, **given))


def outline_of(model: Model) -> Outline:
    """Return the outline that measures need to read the model's runs."""
    return build_outline(describe_model(model))
