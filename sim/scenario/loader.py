"""Load scenario files: read them, apply variants and overrides, validate and resolve. All errors are reported at
once."""

from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple, Protocol, TypeAlias

from sim.core import renderers
from sim.core.errors import DsimError, ScenarioErrors
from sim.core.listing import HidesInternals
from sim.core.memory import paused_garbage_collection
from sim.core.plugins import load_plugin
from sim.core.shell import quote_argument
from sim.model import Model
from sim.model.forms import unknown
from sim.model.forms.named_files import record_named_files, restrict_files
from sim.model.forms.parameters import as_identifier
from sim.model.forms.spellings import is_recording_spellings
from sim.model.reporting.claims import Expectation
from sim.scenario.calls.jobs import flows_in
from sim.scenario.choices import design_problems
from sim.scenario.findings import Finding
from sim.scenario.gallery import locate_scenario_file, plugins_of
from sim.scenario.notes import Note
from sim.scenario.resolution.corners import (
    Assignment,
    VariantDocument,
    resolve_with_unknown_values,
    unknowns_with_errors,
)
from sim.scenario.resolution.default_duration import longer_default_duration_s, set_default_duration
from sim.scenario.resolution.estimates import route_factor_unknowns
from sim.scenario.resolution.play import PlayControl, read_play, validate_knobs
from sim.scenario.resolution.validation import (
    ValidationResult,
    ineffective_line_notes,
    merge_findings,
    mixed_warmup_problems,
    validate_variant,
)
from sim.scenario.sections.document import EVIDENCE, FILE_ONLY, TEXTS, RecordedForm, ScenarioForm
from sim.scenario.sections.expectations import ClaimContext, read_expectations, with_claims
from sim.scenario.sections.origins import Origins, read_origins
from sim.scenario.variants.dropped_keys import DroppedKeys, dropped_key_notes
from sim.scenario.variants.includes import Document, read_document
from sim.scenario.variants.patch import apply_override, apply_variant, override_texts, read_overrides, read_variants
from sim.scenario.variants.regional_counts import keep_regions, regional_services
from sim.scenario.variants.unknowns import (
    CORNERS,
    Corner,
    Unknown,
    overridden_keys,
    read_unknowns,
    unknowns_still_varying,
)
from sim.scenario.yaml.files import manifest_kind, read_scenario
from sim.scenario.yaml.python_messages import dict_message
from sim.scenario.yaml.python_values import document_text, plain_value
from sim.scenario.yaml.reader import Problem
from sim.scenario.yaml.tree import SourceMark, YamlMapping, copy_tree, section_entry_names, without_keys

Overrides = Iterable[str] | Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class ScenarioSource:
    """The source of a scenario. `name` appears in errors; the files that it names are relative to `folder`."""

    document: Document
    name: str
    folder: Path | None
    is_foreign: bool = False
    """Whether the text comes from an untrusted source, so that neither it nor an override may name a file."""
    _describe: Callable[[SourceMark, str], str] | None = None
    """Words an error, if the text was generated from Python values."""
    readable: frozenset[str] = frozenset()
    """The files that an untrusted text may name nevertheless: the copies in its results folder."""

    def message(self, finding: Finding) -> str:
        if self._describe is None or finding.mark.file:
            return finding.mark.message_prefix(self.name) + finding.text
        return self._describe(finding.mark, finding.text)


class AssignedVariant(NamedTuple):
    """A variant in which some uncertain values (`unknowns`) are set to their pessimistic or optimistic extremes."""

    form: ScenarioForm
    model: Model
    skipped: tuple[Unknown, ...] = ()
    """Uncertain values that were left as in the file, because their pessimistic or optimistic extreme conflicts with
    the variant's changes."""


@dataclass(frozen=True)
class Scenario(HidesInternals):
    """A validated scenario with its variants. All are resolved, except those that need a plugin that is not loaded."""

    _internal = frozenset({
        "assigned", "at_corner", "beside", "check_unknowns", "comparison_notes", "derived", "documents", "file",
        "forms", "models", "named_files", "origins", "play", "recorded", "records", "unknowns_in", "without_plugin",
    })  # fmt: skip

    name: str
    texts: Mapping[str, str]
    """The file's descriptive texts: whichever of title, description, question, predict and look_at it has."""
    files: Mapping[str, str]
    """The text of the scenario file (first) and of the files that it includes, by path relative to the scenario's
    folder. Overrides are not applied."""
    variants: tuple[str, ...]
    """The names of the variants: the baseline first, the others in the order of the file."""
    forms: Mapping[str, ScenarioForm]
    """The validated document of each variant, before names and defaults are resolved."""
    models: Mapping[str, Model]
    expectations: tuple[Expectation, ...] = ()
    overrides: tuple[str, ...] = ()
    """The overrides that were applied, as `key=value`."""
    play: tuple[PlayControl, ...] = ()
    """The settings that the file offers on the interactive page."""
    notes: tuple[Note, ...] = ()
    """Notes on the lines that have no effect in any variant."""
    without_plugin: Mapping[str, list[str]] = field(default_factory=dict)
    """The variants that need a plugin which is not loaded, each with its error messages."""
    file: ScenarioSource | None = field(default=None, repr=False, compare=False)
    named_files: frozenset[str] = field(default=frozenset(), repr=False, compare=False)
    """The data and topology files that the scenario refers to."""
    unknowns: tuple[Unknown, ...] = ()
    """All uncertain values declared under `unknowns:`, including those that a variant or override fixes. `unknowns_in`
    returns only those that still vary in a variant."""
    origins: Origins = field(default_factory=Origins, repr=False)
    """How the file's values were obtained, by dotted key; `origins.lookup(key)` applies the longest prefix."""
    documents: Mapping[str, VariantDocument] = field(default_factory=dict, repr=False, compare=False)
    """The YAML tree of each variant that has uncertain values, by variant name."""
    comparison_notes: tuple[str, ...] = ()
    """If the variants come from two files: sentences on which variants and run settings were chosen."""
    derived: Mapping[str, tuple[Scenario, str]] = field(default_factory=dict, repr=False, compare=False, kw_only=True)
    """For each variant that the file does not have: the scenario and the variant that it is a copy of."""

    def __repr__(self) -> str:
        return f"<Scenario {self.name}: {', '.join(self.variants)}>"

    def _repr_mimebundle_(self, include: object = None, exclude: object = None) -> Any:
        return renderers.diagram_bundle(self)

    @property
    def recorded(self) -> RecordedForm | None:
        """Return the load at which the system was observed, if the file gives it."""
        return next(iter(self.forms.values())).recorded

    @property
    def title(self) -> str:
        return self.texts.get("title", "")

    @property
    def text(self) -> str:
        """The text of the scenario file, without its includes."""
        return next(iter(self.files.values()))

    @property
    def baseline(self) -> str:
        return self.variants[0]

    @property
    def records(self) -> bool:
        """Whether any variant records individual requests."""
        return any(model.run.record != "none" for model in self.models.values())

    def beside(self, overrides: Overrides, variant: str, name: str) -> Scenario:
        """Return a scenario of two variants: `variant` as it is, and a copy with overrides called `name`.

        Raises: ScenarioErrors.
        """
        other, kept = self.changed(overrides, [variant]), {variant: self.resolve(variant)}
        model = replace(other.models[variant], variant=name)
        forms = {variant: self.forms[variant], name: other.forms[variant]}
        documents = {variant: self.documents.get(variant), name: other.documents.get(variant)}
        return replace(
            self,
            documents={key: document for key, document in documents.items() if document},
            variants=(variant, name),
            forms=forms,
            models={**kept, name: model},
            expectations=(),
            notes=other.notes,
            derived={name: (other, variant)},
        )

    def changed(self, overrides: Overrides, variants: Collection[str] | None = None) -> Scenario:
        """Return the scenario with further overrides, optionally limited to some variants. Raises: ScenarioErrors."""
        assert self.file is not None
        read = {} if self.named_files or is_recording_spellings() else self.forms  # a file may have changed since
        with restrict_files(self.file.readable) if self.file.is_foreign else nullcontext():
            changed = build_scenario(self.file, (*self.overrides, *override_texts(overrides)), variants, read=read)
        if variants is None:
            return changed
        # Some variants alone have no `expect`, since it may name others. Their long runs still answer their claims.
        models = {
            name: replace(one, _claims=self.models.get(name, one)._claims) for name, one in changed.models.items()
        }
        return replace(changed, models=models)

    def resolve(self, variant: str, overrides: Overrides = ()) -> Model:
        """Return the resolved model of a variant, with optional overrides that need to be valid only for it.

        Raises: DsimError for an unknown variant, a missing plugin, or invalid overrides.
        """
        if variant in self.without_plugin:
            raise ScenarioErrors(self.without_plugin[variant])
        if variant not in self.models:
            raise DsimError(f"{self.name}: {unknown('variant', variant, self.variants)}")
        return self.changed(overrides, [variant]).models[variant] if overrides else self.models[variant]

    def unknowns_in(self, variant: str) -> tuple[Unknown, ...]:
        """Return the uncertain values (`unknowns`) that vary in a variant: those that neither the variant nor an
        override sets."""
        return self.documents[variant].unknowns if variant in self.documents else ()

    def corner(
        self, corner: Corner, variants: Iterable[str] | None = None, *, only: Collection[Unknown] | None = None
    ) -> Scenario:
        """Return the scenario with its unknowns at their "pessimistic" or "optimistic" values.

        `variants` selects variants and `only` selects unknowns; the default is all of them.
        The result has no unknowns and cannot be changed further: apply overrides first. Raises ScenarioErrors.
        """
        assigned = {
            variant: self.at_corner(variant, corner)
            if only is None
            else self.assigned(variant, {entry: corner for entry in self.unknowns_in(variant) if entry in only})
            for variant in variants or self.models
        }
        forms = {variant: result.form for variant, result in assigned.items()}
        models = {variant: result.model for variant, result in assigned.items()}
        return replace(self, variants=tuple(models), forms=forms, models=models, unknowns=(), documents={}, file=None)

    def check_unknowns(self, variants: Iterable[str] | None = None) -> None:
        """Validate the given variants (by default all) with all uncertain values pessimistic, and with all optimistic.
        Raises ScenarioErrors for an invalid value."""
        for variant in variants or self.models:
            for corner in CORNERS if self.unknowns_in(variant) else ():
                self.at_corner(variant, corner)

    def at_corner(self, variant: str, corner: Corner) -> AssignedVariant:
        """Return one variant with all its uncertain values set to the extreme `corner`, "pessimistic" or "optimistic".
        Raises ScenarioErrors."""
        if (variant, corner) not in self._corners:
            self._corners[variant, corner] = self.assigned(variant, dict.fromkeys(self.unknowns_in(variant), corner))
        return self._corners[variant, corner]

    @cached_property
    def _corners(self) -> dict[tuple[str, Corner], AssignedVariant]:
        return {}

    def assigned(self, variant: str, values: Assignment) -> AssignedVariant:
        """Return one variant with each uncertain value in `values` set to the given extreme, pessimistic or optimistic.

        Raises: ScenarioErrors for a value that is invalid in the file itself, without variants and overrides.
        """
        model = self.resolve(variant)
        values = {entry: corner for entry, corner in values.items() if entry.value(corner) is not None}
        if not values:
            return AssignedVariant(self.forms[variant], model)
        assert self.file is not None
        judgement = self._validate_tree(self.documents[variant].tree, values, variant)
        if judgement.form and judgement.model and not judgement.findings:
            return AssignedVariant(judgement.form, with_claims(judgement.model, self.expectations))
        culprits = unknowns_with_errors(judgement.findings, values)
        in_file = self._validate_tree(without_keys(self.file.document.tree, *FILE_ONLY), values, variant).findings
        if not culprits or set(in_file) & set(judgement.findings):
            advice = "(with the values under unknowns:; --set unknowns=null ignores them)"
            errors = [self.file.message(finding) for finding in judgement.findings]
            raise ScenarioErrors(errors if culprits else [f"{error} {advice}" for error in errors])
        rest = self.assigned(variant, {entry: corner for entry, corner in values.items() if entry not in culprits})
        return rest._replace(skipped=(*culprits, *rest.skipped))

    def _validate_tree(self, tree: YamlMapping, values: Assignment, variant: str) -> ValidationResult:
        assert self.file is not None
        with restrict_files(self.file.readable) if self.file.is_foreign else nullcontext():
            return resolve_with_unknown_values(tree, values, variant, self.file.folder, self.forms[variant])


class _System(Protocol):
    def to_scenario(self) -> Scenario: ...


ScenarioLike: TypeAlias = _System | Scenario | Mapping[str, Any] | str | Path  # noqa: UP040  (released as a union)
"""A `System`, a `Scenario`, a dict with the keys of a scenario file, a path, or the name of a gallery scenario."""


def load(path: ScenarioLike, overrides: Overrides = (), *, plugins: Iterable[str | Path] = ()) -> Scenario:
    """Read a scenario file, a dict, a `System`, or a scenario of the gallery by its name: `load("quickstart")`.

    Args:
        overrides: `key=value` texts, or a mapping of dotted keys to values, applied to every variant:
            {"services.api.instances": 3}. A string is read as YAML. A mapping replaces the old one, and the
            scenario's `notes` name the keys that this drops; the text `key+={…}` merges it, as `--set` does.
        plugins: Python files to load first, with policies and behaviours that the scenario names.
    Raises: ScenarioErrors with one message for each error; PluginError.
    """
    if not isinstance(path, str | Path):
        for plugin in plugins:
            load_plugin(plugin)
        if isinstance(path, Mapping):
            return load_document(path, overrides=overrides)
        return scenario_of(path).changed(overrides) if overrides else scenario_of(path)
    file = locate_scenario_file(path)
    for plugin in (*plugins_of(file), *plugins):
        load_plugin(plugin)
    text = read_scenario(file)
    try:
        return load_text(text, str(file), overrides, folder=file.parent)
    except ScenarioErrors:
        if kind := manifest_kind(text):
            raise ScenarioErrors(
                [f"{file}: is {kind}, not a scenario; dsim fit {quote_argument(file)} converts it"]
            ) from None
        raise


def scenario_of(given: ScenarioLike) -> Scenario:
    """Return a scenario as it is, or load it. Raises: DsimError."""
    if isinstance(given, str | Path | Mapping):
        return load(given)
    if hasattr(given, "to_scenario"):
        return given.to_scenario()
    if not hasattr(given, "resolve"):
        expected = "must be a scenario, the path of its file, a System, a dict, or the name of a gallery scenario"
        raise DsimError(f"scenario: got {type(given).__name__}; {expected}")
    return given


@paused_garbage_collection()
def load_document(
    document: Mapping[str, Any],
    folder: Path | None = None,
    describe: Callable[[SourceMark, str], str] = dict_message,
    overrides: Overrides = (),
) -> Scenario:
    """Load a scenario from Python values."""
    name = f"{as_identifier(str(document.get('scenario', ''))) or 'scenario'}.yaml"
    text = document_text({"scenario": "scenario"} | plain_value(document))
    file = ScenarioSource(read_document(text, name, folder), name, folder, _describe=describe)
    return build_scenario(file, override_texts(overrides))


def load_text(
    text: str, name: str, overrides: Overrides = (), *, folder: Path | None = None, tries_play: bool = True
) -> Scenario:
    """Load a scenario from YAML text. `name` appears in errors; the files that it names are relative to `folder`.

    With `tries_play`, the ends of the ranges in `play` are validated too; each takes as long as a variant.
    """
    file = ScenarioSource(read_document(text, name, folder), name, folder)
    return build_scenario(file, override_texts(overrides), tries_play=tries_play)


def load_untrusted_text(text: str, name: str, overrides: Overrides = ()) -> Scenario:
    """Load a scenario from untrusted text, which may not refer to any local file. Raises: ScenarioErrors."""
    file = ScenarioSource(read_document(text, name, None, is_foreign=True), name, None, is_foreign=True)
    with restrict_files(frozenset()):
        return build_scenario(file, override_texts(overrides))


@paused_garbage_collection()
def build_scenario(
    file: ScenarioSource,
    given: tuple[str, ...],
    only: Collection[str] | None = None,
    *,
    tries_play: bool = True,
    read: Mapping[str, ScenarioForm] | None = None,
) -> Scenario:
    """Build a `Scenario` by resolving each variant of a file with the overrides. `read` holds previously validated
    variants, whose services are reused."""
    document, name, folder = file.document, file.name, file.folder

    def as_messages(findings: Iterable[Finding]) -> list[str]:
        return [file.message(finding) for finding in findings]

    evidence, changes, wrong_evidence = apply_evidence_overrides(document.tree, read_overrides(given))
    patches, problems = read_variants(document.tree)
    all_patches = list(patches.values())
    are_all = only is None or set(patches) <= set(only)
    patches = {variant: patch for variant, patch in patches.items() if are_all or variant in (only or ())}
    base = without_keys(document.tree, *FILE_ONLY)
    duration_s = longer_default_duration_s(base, all_patches)
    judged: dict[str, ValidationResult] = {}
    known: dict[str, ClaimContext] = {}
    documents: dict[str, YamlMapping] = {}
    dropped: dict[str, DroppedKeys] = {}
    named_files, like = set[str](), None
    for variant, patch in patches.items():
        tree, patch_problems = apply_variant(base, patch)
        patch_problems.idle |= document.problems.idle
        documents[variant] = tree
        keep_regions(regional_services(base), tree)
        regional = regional_services(tree)
        for key, value, mark in changes:
            patch_problems.add(apply_override(tree, key, value, mark))
        keep_regions(regional, tree)
        if duration_s is not None:
            set_default_duration(tree, duration_s)
        dropped[variant] = patch_problems.dropped
        with record_named_files(named_files):
            judgement = validate_variant(tree, variant, folder, (read or {}).get(variant, like))
        judged[variant] = judgement.with_problems(patch_problems)
        model, like = judgement.model, like or judgement.form
        known[variant] = ClaimContext(
            section_entry_names(tree, "traffic"),
            *((model.run, model.consumers, flows_in(model), model.regional_users) if model else (None, None, None)),
        )
    claims = document.tree if only is None else without_keys(document.tree, "expect")  # they may name other variants
    expectations, wrong_claims = read_expectations(claims, name, known, explored=bool(changes))
    play, wrong_knobs = read_play(document.tree)
    unknowns, wrong_unknowns = read_unknowns(evidence, [base, *all_patches, *documents.values()])
    origins, wrong_origins = read_origins(evidence)
    problems = [*document.problems, *problems, *wrong_claims, *wrong_knobs, *mixed_warmup_problems(judged)]
    problems += [*wrong_evidence, *wrong_unknowns, *wrong_origins]
    problems += design_problems(list(documents.values()), checks_names=are_all and not changes)
    without_plugin = {v: as_messages(judgement.findings) for v, judgement in judged.items() if judgement.lacks_plugin}
    if len(without_plugin) == len(judged):
        without_plugin = {}
    found = merge_findings(problems, {v: () if v in without_plugin else j.findings for v, j in judged.items()})
    if tries_play and not found and not changes and only is None:
        found = merge_findings(
            validate_knobs(play, documents, lambda tree: validate_variant(tree, "", folder, like)), {"": ()}
        )
    if found:
        raise ScenarioErrors(as_messages(found))
    forms = {variant: judgement.form for variant, judgement in judged.items() if judgement.form}
    models = {v: with_claims(judgement.model, expectations) for v, judgement in judged.items() if judgement.model}
    first = next(iter(forms.values()))
    texts = {key: getattr(first, key) for key in TEXTS if getattr(first, key)}
    has_several_titles = any(form.title != first.title for form in forms.values())
    if has_several_titles and base.get("title"):  # the first variant's own title does not describe the others
        texts["title"] = str(base["title"])
    varying = {v: unknowns_still_varying(unknowns, patches[v], overridden_keys(changes), documents[v]) for v in models}
    implied = {v: route_factor_unknowns(forms[v], models[v], unknowns) for v in models}
    varying = {v: (*entries, *implied[v]) for v, entries in varying.items()}
    unknowns += tuple(dict.fromkeys(entry for entries in implied.values() for entry in entries))
    return Scenario(
        name=first.scenario,
        texts=texts,
        files=document.files,
        variants=tuple(patches),
        forms=forms,
        models=models,
        expectations=expectations,
        overrides=given,
        play=play,
        notes=(
            *document.renamed,
            *dropped_key_notes(dropped, name),
            *(() if without_plugin else ineffective_line_notes(judged, name, are_all=are_all)),
        ),
        without_plugin=without_plugin,
        file=file,
        named_files=frozenset(named_files),
        unknowns=unknowns,
        origins=origins,
        documents={v: VariantDocument(documents[v], entries) for v, entries in varying.items() if entries},
    )


Change = tuple[str, Any, SourceMark]


def apply_evidence_overrides(
    tree: YamlMapping, changes: Iterable[Change]
) -> tuple[YamlMapping, list[Change], list[Problem]]:
    """Apply the overrides that target the sections `unknowns` and `origins`. Return those sections, the remaining
    overrides, and any errors."""
    sections = without_keys(tree, *(key for key in tree if key not in EVIDENCE))
    remaining: list[Change] = []
    problems: list[Problem] = []
    for key, value, mark in changes:
        name, _, entry = key.partition(".")
        if name not in EVIDENCE:
            remaining.append((key, value, mark))
            continue
        sections = copy_tree(sections)
        if entry and name not in sections:
            sections.put(name, YamlMapping(mark), mark)
        section = sections.get(name)
        is_new = (
            entry and isinstance(section, YamlMapping) and not any(f"{entry}.".startswith(f"{old}.") for old in section)
        )
        if is_new and value is not None:
            sections[name].put(entry, value, mark)  # the dots belong to the new entry's name
        else:
            problems += apply_override(sections, key, value, mark)
    return sections, remaining, problems
