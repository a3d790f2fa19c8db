"""Collect the scenarios of a project that have an `expect` section."""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from sim.core.encodings import decode_text
from sim.core.errors import DsimError, ScenarioErrors
from sim.scenario.loader import Overrides, Scenario, load
from sim.scenario.yaml.files import SUFFIXES

_EXPECTS = re.compile(r"^expect\s*:", re.MULTILINE)


def has_expectations(file: Path) -> bool:
    """Return whether a file is YAML with an `expect` section."""
    return file.suffix in SUFFIXES and bool(_EXPECTS.search(decode_text(file.read_bytes())))


def load_scenarios_with_expectations(
    paths: Iterable[Path], overrides: Overrides = (), plugins: Iterable[Path] = ()
) -> dict[str, Scenario]:
    """Load the given files, and all files with an `expect:` in the given folders. Return them by path.

    Raises: ScenarioErrors with the errors of all files; DsimError if a folder has no such scenario.
    """
    found: dict[str, Scenario] = {}
    errors: list[str] = []
    for file in _scenario_files(paths):
        try:
            scenario = load(file, overrides, plugins=plugins)
        except ScenarioErrors as error:
            errors += error.messages
            continue
        if not scenario.expectations:
            errors.append(f"{file}: expects nothing; add e.g. expect: [availability >= 99.5%]")
        found[str(file)] = scenario
    if errors:
        raise ScenarioErrors(errors)
    return found


def _scenario_files(paths: Iterable[Path]) -> Iterator[Path]:
    for path in paths:
        if not path.is_dir():
            yield path
            continue
        inside = sorted(file for file in path.rglob("*") if file.is_file() and has_expectations(file))
        if not inside:
            raise DsimError(f"{path}: no scenario in this folder has an expect:; name a file, or another folder")
        yield from inside
