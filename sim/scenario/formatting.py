"""The usual spelling in a scenario file. Comments and layout stay, and so does what the file means.

The readers note what they read in another spelling. A text may stand in several places with several meanings, so a
change is kept only if the file then gives the same scenario.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from yaml import ScalarEvent

from sim.core.errors import DsimError
from sim.model.forms.spellings import Spellings, noting_spellings
from sim.scenario.loader import Scenario, load_text
from sim.scenario.pasted import cleaned, unquoted, with_quoted_texts
from sim.scenario.renames import RENAMES
from sim.scenario.syntax import NOT_YAML, events


class Change(NamedTuple):
    """Of the characters from `start` up to `end`."""

    start: int
    end: int
    line: int
    given: str
    usual: str


def formatted(text: str, file: Path) -> tuple[str, list[str]]:
    """The text in the usual spelling, and a sentence for each change. Raises: DsimError for a file with mistakes."""

    def meaning(text: str) -> Any:
        return _meaning(load_text(text, str(file), folder=file.parent))

    with noting_spellings() as noted:
        meant = meaning(text)
    noted |= {old[-1]: {new: None} for old, new in RENAMES.items()}
    tidy = _tidy(text, str(file))

    def is_same(changes: list[Change]) -> bool:
        with suppress(DsimError):
            return bool(meaning(_changed(tidy, changes)) == meant)
        return False

    ways = list(_ways(tidy, noted))
    kept = [way[0] for way in ways]
    if not is_same(kept):
        kept = []
        for way in ways:
            kept += next(([change] for change in way if is_same([*kept, change])), [])
    told = [f"{file}:{change.line}: {change.given} → {change.usual}" for change in kept]
    told += [f"{file}: plain spaces and quotes, and no fence"] * (tidy != text.replace("\r\n", "\n"))
    result = _changed(tidy, kept)
    return result.replace("\n", "\r\n") if "\r\n" in text else result, told


def _meaning(scenario: Scenario) -> Any:
    claims = [(of.variant, [replace(claim, text="") for claim in of.claims]) for of in scenario.expectations]
    return scenario.name, scenario.texts, scenario.models, claims, len(scenario.play)


def _tidy(text: str, name: str) -> str:
    tidy = cleaned(text.replace("\r\n", "\n"), name)
    try:
        list(events(tidy))
    except NOT_YAML:
        return with_quoted_texts(tidy)
    return tidy


def _ways(text: str, noted: Spellings) -> Iterator[list[Change]]:
    """For each word or value that may have another spelling, what it may become."""
    for event in events(text):
        if isinstance(event, ScalarEvent) and event.anchor is None and event.start_mark and event.end_mark:
            start, end = event.start_mark.index, event.end_mark.index
            value = (unquoted(event.value) if not event.style else None) or event.value
            usual = noted.get(value) or ([value] if value != event.value else [])
            if usual:
                yield [Change(start, end, event.start_mark.line + 1, text[start:end], of) for of in usual]


def _changed(text: str, changes: list[Change]) -> str:
    for change in reversed(changes):
        text = text[: change.start] + change.usual + text[change.end :]
    return text
