"""Validate the document of one variant, and return its form, its model and all its errors.

Unreadable parts are replaced by an example, or removed if there is none, and the rest is validated. So a misspelt key
in one service does not hide an unknown endpoint in another, and removed parts are not reported as missing.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from pydantic import Field, ValidationError

from sim.core.errors import InputProblem, Location
from sim.core.plugins import PLUGIN_OPTION
from sim.core.traffic.keys import assign_label_bits
from sim.core.words import listed
from sim.model import Model
from sim.model.forms import Form, mistakes_in
from sim.model.forms.base import READ
from sim.scenario.findings import Finding, Findings, path_without_variant_prefix
from sim.scenario.notes import Note, describe_location
from sim.scenario.profiles.merging import with_profiles
from sim.scenario.resolution.repeated_errors import without_repeats
from sim.scenario.resolution.resolver import resolve, resolve_with_shards
from sim.scenario.resolution.shards import ShardPlan
from sim.scenario.sections.document import AUTO, ScenarioForm
from sim.scenario.sections.services import ServiceForm
from sim.scenario.sections.traffic import TrafficForm
from sim.scenario.variants.patch import PatchProblems
from sim.scenario.variants.traffic_defaults import with_traffic_defaults
from sim.scenario.yaml.reader import Problem, parse_yaml_value
from sim.scenario.yaml.tree import (
    SourceMark,
    YamlMapping,
    copy_tree,
    edit_tree,
    existing_prefix,
    is_same_source,
    locate_mark,
    value_at,
)

MAX_REPAIR_ROUNDS = 20


class RemainderForm(ScenarioForm):
    """A scenario with its unreadable parts removed, in which nothing is required."""

    scenario: str = "unnamed"
    services: dict[str, ServiceForm] = Field(default_factory=dict)
    traffic: dict[str, TrafficForm] = Field(default_factory=dict)

    def problems(self) -> Iterator[InputProblem]:
        yield from ()


@dataclass(frozen=True)
class ValidationResult:
    """The result of validating a variant: its parsed settings and its model (None if it is invalid), its errors, and
    the settings that have no effect."""

    form: ScenarioForm | None
    model: Model | None
    findings: tuple[Finding, ...]
    idle: Mapping[SourceMark, str] = field(default_factory=dict)
    """The file positions of the settings that have no effect in this variant, each with the reason."""

    @property
    def lacks_plugin(self) -> bool:
        """Whether the only errors are unknown names that a plugin may provide."""
        return bool(self.findings) and all(PLUGIN_OPTION in finding.text for finding in self.findings)

    def with_problems(self, problems: PatchProblems) -> ValidationResult:
        """Return a copy of this result that also has the errors from applying the variant's patch and overrides."""
        found = tuple(Finding(*problem) for problem in problems)
        return replace(self, findings=(*found, *self.findings), idle={**problems.idle, **self.idle})

    def has_effect_at(self, mark: SourceMark) -> bool:
        """Return whether the setting at the source position `mark` has an effect in this variant."""
        if mark in self.idle or self.form is None:
            return False
        return bool(mark.origin) or locate_mark(self.form.given, path_without_variant_prefix(mark)) == mark

    def describe_setting(self, mark: SourceMark) -> str:
        assert self.form is not None
        path = path_without_variant_prefix(mark)
        return describe_location(path, value_at(self.form.given, path))


def validate_variant(
    document: YamlMapping, variant: str, folder: Path | None, like: ScenarioForm | None = None
) -> ValidationResult:
    """Validate and resolve one document. Files that it names are relative to `folder`.

    Services that are unchanged from `like` are not read again.
    """
    document, replaced_defaults = with_traffic_defaults(document)
    document, problems = with_profiles(document)
    problems.idle |= replaced_defaults
    result = _validate_with_profiles(document, variant, folder, like).with_problems(problems)
    # A profile serves many systems, so it is usual that some of its keys have no effect in this one.
    return replace(result, idle={mark: text for mark, text in result.idle.items() if not mark.profile})


def _validate_with_profiles(
    document: YamlMapping, variant: str, folder: Path | None, like: ScenarioForm | None
) -> ValidationResult:
    left_out: dict[SourceMark, str] = {}
    context = {"folder": folder, "labels": _bits_of_labels(document), READ: _reusable_forms(document, like)}
    while True:
        try:
            form = ScenarioForm.model_validate(document, context=context)
            break
        except ValidationError as error:
            errors = tuple(mistakes_in(error))
        if not all(problem.is_idle for problem in errors):
            errors = tuple(problem for problem in errors if not problem.is_idle)
            unreadable = [Finding(locate_mark(document, problem.location), problem.text) for problem in errors]
            return ValidationResult(None, None, (*unreadable, *_validate_remainder(document, errors, context)))
        left_out |= {locate_mark(document, problem.location): problem.text for problem in errors}
        document = copy_tree(document)
        edit_tree(document, {existing_prefix(document, problem.location): None for problem in errors})
    findings = Findings()
    shards = ShardPlan(form, findings)
    model = resolve_with_shards(shards, variant, findings)
    return ValidationResult(shards.form, model, tuple(findings), left_out | findings.ineffective_locations)


def _reusable_forms(document: YamlMapping, like: ScenarioForm | None) -> dict[int, Form]:
    services = document.get("services")
    if (
        like is None
        or not isinstance(services, YamlMapping)
        or _bits_of_labels(like.given) != _bits_of_labels(document)
    ):
        return {}
    common: dict[int, Form] = {}
    for name, form in like.services.items():
        if isinstance(given := services.get(name), YamlMapping):
            common |= {id(given): form} if is_same_source(given, form.given) else _reusable_steps(given, form)
    return common


def _reusable_steps(service: YamlMapping, like: ServiceForm) -> dict[int, Form]:
    """Return the already validated steps that an edited service still contains, by the `id` of their YAML mapping, so
    that they need not be validated again."""
    lists = [(service.get("steps"), like.steps or ())]
    for name, parts in (like.endpoints or {}).items():
        endpoint = value_at(service, ("endpoints", name))
        lists.append((endpoint.get("steps") if isinstance(endpoint, YamlMapping) else endpoint, parts.steps))
    return {
        id(given): form
        for steps, forms in lists
        if isinstance(steps, list)
        for given, form in zip(steps, forms, strict=False)
        if isinstance(given, YamlMapping) and is_same_source(given, form.given)
    }


def _bits_of_labels(document: Mapping[str, Any]) -> dict[str, int]:
    """Assign a bit to each request label, and return the bits by label. Parameters of balancers, filters and limits may
    name labels anywhere in the document."""
    traffic = document.get("traffic")
    classes = traffic.values() if isinstance(traffic, YamlMapping) else ()
    given = [source.get("labels") for source in classes if isinstance(source, YamlMapping)]
    names = [name for labels in given for name in (labels if isinstance(labels, list) else [labels])]
    return assign_label_bits(name for name in names if isinstance(name, str))


def ineffective_line_notes(judgements: Mapping[str, ValidationResult], file: str, *, are_all: bool) -> tuple[Note, ...]:
    """Return a note for each line that has no effect in any variant that contains it. The variants must be valid.

    `are_all` is whether these are all variants of the file. If not, its lines may matter in the others.
    """
    reasons: dict[SourceMark, str] = {}
    for judgement in judgements.values():
        reasons = {**judgement.idle, **reasons}
    notes = []
    for mark, text in sorted(reasons.items(), key=lambda item: (item[0].origin, item[0].file, item[0].line)):
        is_own = bool(mark.origin) or mark.path[:1] == ("variants",)
        if (are_all or is_own) and not any(judgement.has_effect_at(mark) for judgement in judgements.values()):
            having = tuple(variant for variant, judgement in judgements.items() if mark in judgement.idle)
            reason, _, advice = text.partition("; ")
            what, place = judgements[having[0]].describe_setting(mark), mark.message_prefix(file)
            everywhere = len(having) == len(judgements) and mark.path[:1] != ("variants",)
            notes.append(
                Note(what, reason, advice or "remove it", place, () if everywhere else having, bool(mark.origin))
            )
    return tuple(notes)


def mixed_warmup_problems(judgements: Mapping[str, ValidationResult]) -> list[Problem]:
    """Return an error if only some variants have `warmup: auto`, since all share one warm-up."""
    runs = {variant: judgement.form.run for variant, judgement in judgements.items() if judgement.form}
    auto = [variant for variant, run in runs.items() if run.warmup == AUTO]
    if not auto or len(auto) == len(runs):
        return []
    mark = locate_mark(runs[auto[0]].given, ("warmup",))
    text = f"got auto in variant{'s' if len(auto) > 1 else ''} {listed(auto)} only; must be auto in all or in none"
    return [(mark, f"{text}, since all variants share one warm-up")]


def merge_findings(problems: Iterable[Problem], by_variant: Mapping[str, Iterable[Finding]]) -> list[Finding]:
    """Return each error once, in line order, naming the variants that have it unless all do."""
    variants_of: dict[Finding, list[str]] = {Finding(*problem): list(by_variant) for problem in problems}
    for variant, findings in by_variant.items():
        for finding in dict.fromkeys(findings):
            variants_of.setdefault(finding, []).append(variant)
    result = []
    for finding, variants in variants_of.items():
        everywhere = len(set(variants)) == len(by_variant) or finding.mark.path[:1] == ("variants",)
        note = "" if everywhere else f" (in variant{'s' if len(variants) > 1 else ''} {listed(variants)})"
        result.append(Finding(finding.mark, finding.text + note))
    result.sort(key=lambda finding: (finding.mark.origin, finding.mark.file, finding.mark.line))
    return without_repeats(result)


def _validate_remainder(
    document: YamlMapping, errors: Iterable[InputProblem], context: Mapping[str, Any]
) -> tuple[Finding, ...]:
    """Validate the part of a scenario that could be parsed, and return its further errors, such as unknown references
    and conflicting keys."""
    rest = copy_tree(document)
    removed: list[Location] = []
    for _ in range(MAX_REPAIR_ROUNDS):
        changes = _repair_edits(rest, errors)
        edit_tree(rest, changes)
        removed += changes
        try:
            form = RemainderForm.model_validate(rest, context=context)
        except ValidationError as error:
            errors = tuple(mistakes_in(error))
            continue
        findings = Findings(removed)
        resolve(form, "", findings)
        return tuple(findings)
    return ()


def _repair_edits(tree: YamlMapping, errors: Iterable[InputProblem]) -> dict[Location, Any]:
    """Return the edits that let validation continue past errors: each invalid value is replaced with an example, or
    removed. Errors nested inside an edited value are skipped."""
    changes: dict[Location, Any] = {}
    for problem in errors:
        path = existing_prefix(tree, problem.location)
        if problem.remedy:
            inside_mapping = isinstance(value_at(tree, problem.location[:-1]), YamlMapping)
            path = problem.location if inside_mapping else path
            changes[path] = parse_yaml_value(problem.remedy, "remedy", path=path)[0]
        elif path:
            changes[path] = None
    return {path: value for path, value in changes.items() if not any(path[:n] in changes for n in range(1, len(path)))}
