"""Rewrite a scenario file with canonical spellings, keeping its comments, layout and meaning.

The readers record each non-canonical spelling that they accept. The same text may have different meanings in different
places, so a change is kept only if the file still gives the same scenario.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from sim.core.errors import DsimError
from sim.model.forms.spellings import Spellings, record_spellings
from sim.scenario.loader import Scenario, load_text
from sim.scenario.variants.renames import RENAMES
from sim.scenario.yaml.layout import scalar_spans, with_replacements
from sim.scenario.yaml.pasted import clean_pasted_text, strip_typographic_quotes, with_quoted_texts
from sim.scenario.yaml.syntax import NOT_YAML, parse_events


class Respelling(NamedTuple):
    """A replacement of the characters from `start` up to `end` by their canonical spelling."""

    start: int
    end: int
    line: int
    given: str
    usual: str


def canonicalize_spellings(text: str, file: Path) -> tuple[str, list[str]]:
    """Return the text with canonical spellings, and a message for each change. Raises: DsimError for an invalid
    file."""

    def meaning(text: str) -> Any:
        return _comparable_content(load_text(text, str(file), folder=file.parent))

    with record_spellings() as noted:
        meant = meaning(text)
    noted |= {old[-1]: {new: None} for old, new in RENAMES.items()}
    tidy = _format_text(text, str(file))

    def is_same(changes: list[Respelling]) -> bool:
        with suppress(DsimError):
            return bool(meaning(_apply_respellings(tidy, changes)) == meant)
        return False

    candidates = list(_candidate_respellings(tidy, noted))
    kept = [options[0] for options in candidates]
    if kept and not is_same(kept):
        kept = []
        for options in candidates:
            kept += next(([change] for change in options if is_same([*kept, change])), [])
    messages = [f"{file}:{change.line}: {change.given} → {change.usual}" for change in kept]
    if tidy != text.replace("\r\n", "\n"):
        messages.append(f"{file}: normalized spaces and quotes, and removed code fences")
    result = _apply_respellings(tidy, kept)
    return result.replace("\n", "\r\n") if "\r\n" in text else result, messages


def _comparable_content(scenario: Scenario) -> Any:
    claims = [
        (expectation.variant, [replace(claim, text="") for claim in expectation.claims])
        for expectation in scenario.expectations
    ]
    return scenario.name, scenario.texts, scenario.models, claims, len(scenario.play)


def _format_text(text: str, name: str) -> str:
    tidy = clean_pasted_text(text.replace("\r\n", "\n"), name)
    try:
        list(parse_events(tidy))
    except NOT_YAML:
        return with_quoted_texts(tidy)
    return tidy


def _candidate_respellings(text: str, noted: Spellings) -> Iterator[list[Respelling]]:
    """Yield the possible replacements for each word or value that may have a non-canonical spelling."""
    for start, end, event in scalar_spans(text):
        if event.anchor is None and event.start_mark:
            value = (strip_typographic_quotes(event.value) if not event.style else None) or event.value
            usual = noted.get(value) or ([value] if value != event.value else [])
            if usual:
                line = event.start_mark.line + 1
                yield [Respelling(start, end, line, text[start:end], spelling) for spelling in usual]


def _apply_respellings(text: str, changes: list[Respelling]) -> str:
    return with_replacements(text, ((change.start, change.end, change.usual) for change in changes))
