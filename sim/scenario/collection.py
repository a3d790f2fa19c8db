"""The scenarios of a project that say what they expect."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from sim.core.errors import DsimError, ScenarioErrors
from sim.scenario.files import SUFFIXES
from sim.scenario.loader import Overrides, Scenario, load

_EXPECTS = re.compile(r"^expect\s*:", re.MULTILINE)


def expects(file: Path) -> bool:
    """Is it a YAML file with a section `expect`?"""
    return file.suffix in SUFFIXES and bool(_EXPECTS.search(file.read_text(encoding="utf-8", errors="replace")))


def load_expecting(
    paths: Iterable[Path], overrides: Overrides = (), plugins: Iterable[Path] = ()
) -> dict[str, Scenario]:
    """The scenarios by path: files, and all files with an `expect:` in folders.

    Raises: ScenarioErrors with the mistakes of all files; DsimError where nothing is expected.
    """
    found: dict[str, Scenario] = {}
    mistakes: list[str] = []
    for file in _files(paths):
        try:
            scenario = load(file, overrides, plugins=plugins)
        except ScenarioErrors as error:
            mistakes += error.messages
            continue
        if not scenario.expectations:
            mistakes.append(f"{file}: expects nothing; add e.g. expect: [availability >= 99.5%]")
        found[str(file)] = scenario
    if mistakes:
        raise ScenarioErrors(mistakes)
    return found


def _files(paths: Iterable[Path]) -> Iterator[Path]:
    for path in paths:
        if not path.is_dir():
            yield path
            continue
        inside = sorted(file for file in path.rglob("*") if file.is_file() and expects(file))
        if not inside:
            raise DsimError(f"{path}: no scenario in this folder has an expect:; name a file, or another folder")
        yield from inside
