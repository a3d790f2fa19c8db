"""Combine two versions of a scenario into one scenario with two variants, which get the same requests."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from sim.core.units import format_duration
from sim.core.words import listed, truncate_names
from sim.model import Model, RunPlan
from sim.scenario.editing.changes import ComparedVariant, KeyChange, diff_documents
from sim.scenario.loader import AssignedVariant, Scenario
from sim.scenario.resolution.corners import Assignment
from sim.scenario.resolution.plan import WARMUP_SHARE

BEFORE, NOW = "before", "now"


@dataclass(frozen=True)
class ScenarioPair(Scenario):
    """A scenario whose variant `before` comes from an old file, and whose variant `now` comes from a new one."""

    sides: Mapping[str, ComparedVariant] = field(default_factory=dict, repr=False, compare=False)
    key_changes: tuple[KeyChange, ...] = ()
    """The settings that differ between the two files."""

    @property
    def has_equal_models(self) -> bool:
        """Whether both files describe the same system, traffic, faults and prices."""
        before, now = self.models[BEFORE], self.models[NOW]
        return replace(before, variant=NOW, scenario=now.scenario) == now

    def assigned(self, variant: str, values: Assignment) -> AssignedVariant:
        """Return one variant with its unknowns assigned, resolved in the folder of its own file."""
        if not values:
            return super().assigned(variant, values)
        side = self.sides[variant]
        found = side.scenario.assigned(side.variant, values)
        return found._replace(model=replace(found.model, variant=variant))


def pair_scenarios(
    old: Scenario, new: Scenario, variant: str | None = None, baseline: str | None = None
) -> ScenarioPair:
    """Return one variant of each scenario, both with the seed, replications and run times of the new scenario.

    Args:
        variant: the variant of `new`; by default its baseline.
        baseline: the variant of `old`; by default `variant` if `old` has it, and otherwise the baseline of `old`.

    Raises: DsimError for an unknown variant, or if `old` is invalid with the run settings of `new`.
    """
    old_variant = baseline or (variant if variant is not None and variant in old.variants else old.baseline)
    is_whole = variant is None and baseline is None
    given = {
        BEFORE: ComparedVariant(old, old_variant, is_whole),
        NOW: ComparedVariant(new, variant or new.baseline, is_whole),
    }
    common = _run_settings(_common_plan(given[BEFORE].model.run, given[NOW].model.run))
    sides = {name: _with_run_settings(side, common) for name, side in given.items()}
    documents = {name: side.scenario.documents.get(side.variant) for name, side in sides.items()}
    return ScenarioPair(
        name=new.name,
        texts=new.texts,
        files=new.files,
        variants=(BEFORE, NOW),
        forms={name: side.form for name, side in sides.items()},
        models={name: _renamed_model(side.model, name, given[NOW].model.run) for name, side in sides.items()},
        overrides=new.overrides,
        notes=tuple(
            replace(note, variants=()) for note in new.notes if not note.variants or given[NOW].variant in note.variants
        ),
        file=new.file,
        derived={name: (side.scenario, side.variant) for name, side in sides.items()},
        named_files=old.named_files | new.named_files,
        unknowns=tuple(dict.fromkeys((*new.unknowns, *old.unknowns))),
        origins=new.origins,
        documents={name: document for name, document in documents.items() if document},
        sides=sides,
        key_changes=tuple(diff_documents(given[BEFORE].tree, given[NOW].tree)),
        comparison_notes=(*_variant_notes(given[BEFORE], given[NOW]), *_run_notes(given, common)),
    )


def _renamed_model(model: Model, variant: str, new: RunPlan) -> Model:
    """Return the model under another variant name, judged by the measure of the new plan and without claims."""
    plan = replace(model.run, spans=(), judged_by=new.judged_by, judged_as=new.judged_as)
    return replace(model, variant=variant, run=plan)


def _common_plan(old: RunPlan, new: RunPlan) -> RunPlan:
    """Return the new plan. Its warm-up stays automatic only if the old one is too, since faults rule that out."""
    if new.warmup_auto and not old.warmup_auto:
        warmup_s = old.warmup_s if old.warmup_s < new.duration_s else WARMUP_SHARE * new.duration_s
        return replace(new, warmup_auto=False, warmup_s=warmup_s)
    return new


def _run_settings(plan: RunPlan) -> dict[str, str]:
    """Return the settings under `run:` that decide which requests are sent and measured, as YAML values."""
    return {
        "seed": str(plan.seed),
        "replications": str(plan.replications),
        "duration": format_duration(plan.duration_s),
        "warmup": "auto" if plan.warmup_auto else format_duration(plan.warmup_s),
        "window": format_duration(plan.window_s),
        "drain": format_duration(plan.drain_s),
    }


def _with_run_settings(side: ComparedVariant, settings: Mapping[str, str]) -> ComparedVariant:
    if _run_settings(side.model.run) == settings:
        return side
    overrides = {f"run.{key}": value for key, value in settings.items()}
    return replace(side, scenario=side.scenario.changed(overrides, [side.variant]))


def _run_notes(sides: Mapping[str, ComparedVariant], common: Mapping[str, str]) -> Iterator[str]:
    for name, age in ((BEFORE, "old"), (NOW, "new")):
        own = _run_settings(sides[name].model.run)
        if changed := [
            f"run.{key} {value} instead of {own[key]}" for key, value in common.items() if value != own[key]
        ]:
            yield f"So that both files get the same requests, the {age} file is read with {listed(changed)}."


def _variant_notes(old: ComparedVariant, new: ComparedVariant) -> Iterator[str]:
    others = [name for name in new.scenario.variants if name != new.variant]
    if others or len(old.scenario.variants) > 1:
        yield f"This compares the variant {old.variant} of the old file with the variant {new.variant} of the new file."
    if others:
        yield f"Not compared: {listed(truncate_names(others, 5))}. Choose a variant with --variant."
