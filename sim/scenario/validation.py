"""One variant's document held against the language: its forms, its model, and all of its mistakes.

What cannot be read is replaced by an example, or taken out where there is none, and the rest is judged. So a misspelt
key in one service does not hide an unknown endpoint in another, and what was taken out is not told as missing.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from pydantic import Field, ValidationError

from sim.core.plugins import PLUGIN_OPTION
from sim.core.traffic.keys import bits_of_labels
from sim.core.words import listed
from sim.model import Model
from sim.model.forms import Form, mistakes_in
from sim.model.forms.base import READ, InputProblem, Location
from sim.scenario.document import AUTO, ScenarioForm
from sim.scenario.findings import Finding, Findings, in_document
from sim.scenario.notes import Note, describe_location
from sim.scenario.patch import PatchProblems
from sim.scenario.reader import Problem, parse
from sim.scenario.resolver import resolve
from sim.scenario.services import ServiceForm
from sim.scenario.traffic import TrafficForm
from sim.scenario.tree import Map, Mark, copy_tree, edit, existing, is_copy, locate, value_at

MOST_ROUNDS = 20


class RemainderForm(ScenarioForm):
    """What is left of a scenario when the unreadable is gone; nothing is required."""

    scenario: str = "unnamed"
    services: dict[str, ServiceForm] = Field(default_factory=dict)
    traffic: dict[str, TrafficForm] = Field(default_factory=dict)

    def problems(self) -> Iterator[InputProblem]:
        yield from ()


@dataclass(frozen=True)
class Judgement:
    form: ScenarioForm | None
    model: Model | None
    findings: tuple[Finding, ...]
    idle: Mapping[Mark, str] = field(default_factory=dict)
    """Places that change nothing here, with a sentence each."""

    @property
    def lacks_plugin(self) -> bool:
        """Is nothing else wrong but that names of a plugin are unknown?"""
        return bool(self.findings) and all(PLUGIN_OPTION in finding.text for finding in self.findings)

    def with_problems(self, problems: PatchProblems) -> Judgement:
        """Those of the patches that made the document."""
        found = tuple(Finding(*problem) for problem in problems)
        return replace(self, findings=(*found, *self.findings), idle={**problems.idle, **self.idle})

    def uses(self, mark: Mark) -> bool:
        """Does what was written there change something in this variant?"""
        if mark in self.idle or self.form is None:
            return False
        return bool(mark.origin) or locate(self.form.given, in_document(mark)) == mark

    def described(self, mark: Mark) -> str:
        assert self.form is not None
        path = in_document(mark)
        return describe_location(path, value_at(self.form.given, path))


def judge(document: Map, variant: str, folder: Path | None, like: ScenarioForm | None = None) -> Judgement:
    """Read and resolve one document; files that it names are relative to `folder`. Services that it has in common with
    `like` are not read again."""
    context = {"folder": folder, "labels": _bits_of_labels(document), READ: _in_common(document, like)}
    left_out: dict[Mark, str] = {}
    while True:
        try:
            form = ScenarioForm.model_validate(document, context=context)
            break
        except ValidationError as error:
            mistakes = tuple(mistakes_in(error))
        if not all(mistake.is_idle for mistake in mistakes):
            mistakes = tuple(mistake for mistake in mistakes if not mistake.is_idle)
            unreadable = [Finding(locate(document, mistake.location), mistake.text) for mistake in mistakes]
            return Judgement(None, None, (*unreadable, *_judge_remainder(document, mistakes, context)))
        left_out |= {locate(document, mistake.location): mistake.text for mistake in mistakes}
        document = copy_tree(document)
        edit(document, {existing(document, mistake.location): None for mistake in mistakes})
    findings = Findings()
    model = resolve(form, variant, findings)
    return Judgement(form, model, tuple(findings), left_out | findings.idle)


def _in_common(document: Map, like: ScenarioForm | None) -> dict[int, Form]:
    services = document.get("services")
    if like is None or not isinstance(services, Map) or _bits_of_labels(like.given) != _bits_of_labels(document):
        return {}
    common: dict[int, Form] = {}
    for name, form in like.services.items():
        if isinstance(given := services.get(name), Map):
            common |= {id(given): form} if is_copy(given, form.given) else _steps_in_common(given, form)
    return common


def _steps_in_common(service: Map, like: ServiceForm) -> dict[int, Form]:
    """Return the forms of the unchanged steps of a changed service, by the id of their mapping."""
    lists = [(service.get("steps"), like.steps or ())]
    for name, parts in (like.endpoints or {}).items():
        endpoint = value_at(service, ("endpoints", name))
        lists.append((endpoint.get("steps") if isinstance(endpoint, Map) else endpoint, parts.steps))
    return {
        id(given): form
        for steps, forms in lists
        if isinstance(steps, list)
        for given, form in zip(steps, forms, strict=False)
        if isinstance(given, Map) and is_copy(given, form.given)
    }


def _bits_of_labels(document: Mapping[str, Any]) -> dict[str, int]:
    """Of all labels of requests, which parameters of hooks may name anywhere in the document."""
    traffic = document.get("traffic")
    classes = traffic.values() if isinstance(traffic, Map) else ()
    given = [of.get("labels") for of in classes if isinstance(of, Map)]
    names = [name for labels in given for name in (labels if isinstance(labels, list) else [labels])]
    return bits_of_labels(name for name in names if isinstance(name, str))


def notes_of(judgements: Mapping[str, Judgement], file: str, *, are_all: bool) -> tuple[Note, ...]:
    """What changes nothing in any variant that has it. To be asked where nothing is wrong.

    `are_all`: these are all variants of the file. Otherwise its lines may matter in the others.
    """
    reasons: dict[Mark, str] = {}
    for judgement in judgements.values():
        reasons = {**judgement.idle, **reasons}
    notes = []
    for mark, text in sorted(reasons.items(), key=lambda item: (item[0].origin, item[0].file, item[0].line)):
        is_own = bool(mark.origin) or mark.path[:1] == ("variants",)
        if (are_all or is_own) and not any(judgement.uses(mark) for judgement in judgements.values()):
            having = tuple(variant for variant, judgement in judgements.items() if mark in judgement.idle)
            reason, _, advice = text.partition("; ")
            what, place = judgements[having[0]].described(mark), mark.text(file)
            everywhere = len(having) == len(judgements) and mark.path[:1] != ("variants",)
            notes.append(
                Note(what, reason, advice or "remove it", place, () if everywhere else having, bool(mark.origin))
            )
    return tuple(notes)


def mixed_warmups(judgements: Mapping[str, Judgement]) -> list[Problem]:
    """`warmup: auto` in some variants only: there is one cut for all of them."""
    runs = {variant: judgement.form.run for variant, judgement in judgements.items() if judgement.form}
    auto = [variant for variant, run in runs.items() if run.warmup == AUTO]
    if not auto or len(auto) == len(runs):
        return []
    mark = locate(runs[auto[0]].given, ("warmup",))
    text = f"got auto in variant{'s' if len(auto) > 1 else ''} {listed(auto)} only; must be auto in all or in none"
    return [(mark, f"{text}, since all variants share one warm-up")]


def gather(problems: Iterable[Problem], by_variant: Mapping[str, Iterable[Finding]]) -> list[Finding]:
    """Each mistake once, in the order of the lines, with the variants that have it where not all do."""
    variants_of: dict[Finding, list[str]] = {Finding(*problem): list(by_variant) for problem in problems}
    for variant, findings in by_variant.items():
        for finding in dict.fromkeys(findings):
            variants_of.setdefault(finding, []).append(variant)
    result = []
    for finding, variants in variants_of.items():
        everywhere = len(set(variants)) == len(by_variant) or finding.mark.path[:1] == ("variants",)
        note = "" if everywhere else f" (in variant{'s' if len(variants) > 1 else ''} {listed(variants)})"
        result.append(Finding(finding.mark, finding.text + note))
    return sorted(result, key=lambda finding: (finding.mark.origin, finding.mark.file, finding.mark.line))


def _judge_remainder(
    document: Map, mistakes: Iterable[InputProblem], context: Mapping[str, Any]
) -> tuple[Finding, ...]:
    """What is wrong besides: references and combinations in what can be read."""
    rest = copy_tree(document)
    removed: list[Location] = []
    for _ in range(MOST_ROUNDS):
        changes = _repairs(rest, mistakes)
        edit(rest, changes)
        removed += changes
        try:
            form = RemainderForm.model_validate(rest, context=context)
        except ValidationError as error:
            mistakes = tuple(mistakes_in(error))
            continue
        findings = Findings(removed)
        resolve(form, "", findings)
        return tuple(findings)
    return ()


def _repairs(tree: Map, mistakes: Iterable[InputProblem]) -> dict[Location, Any]:
    """What to put where: an example instead of a wrong value, or nothing; the outermost places only."""
    changes: dict[Location, Any] = {}
    for mistake in mistakes:
        place = existing(tree, mistake.location)
        if mistake.remedy:
            inside_mapping = isinstance(value_at(tree, mistake.location[:-1]), Map)
            place = mistake.location if inside_mapping else place
            changes[place] = parse(mistake.remedy, "remedy", path=place)[0]
        elif place:
            changes[place] = None
    return {path: value for path, value in changes.items() if not any(path[:n] in changes for n in range(1, len(path)))}
