"""Describe a scenario as plain data and files, and build it again from them.

A scenario of one file is stored as text. One with includes or data files is copied to `inputs/` in the results folder.
Anybody may have written a folder, so the scenario that is built from it can read only those copies.
"""

import os
import re
import shutil
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError
from sim.model.forms.named_files import restrict_files
from sim.scenario.editing.pairing import BEFORE, NOW, ScenarioPair, pair_scenarios
from sim.scenario.loader import Scenario, ScenarioSource, build_scenario
from sim.scenario.variants.includes import read_document
from sim.scenario.variants.patch import read_variants
from sim.scenario.yaml.files import read_scenario

INPUTS = "inputs"
MOST_DATA_BYTES = 100 * 10**6
"""A larger data file is not copied."""

Recipe = dict[str, Any]
Inputs = dict[Path, str | Path]
"""The text or the original of each file to write, by its path in the results folder."""


def describe_scenario(scenario: Scenario, place: Path = Path(INPUTS)) -> tuple[Recipe | None, Inputs]:
    """Return a scenario's recipe, or None if no text describes it, and the files that the recipe needs."""
    if not isinstance(scenario, Scenario) or scenario.file is None:  # `sim.run` takes any object with `resolve`
        return None, {}
    if isinstance(scenario, ScenarioPair):
        return _describe_pair(scenario, place)
    data = scenario.named_files.union(*(other.named_files for other, _ in scenario.derived.values()))
    copies = _Copies(scenario.file.folder or Path(), scenario.files, data, place)
    name = next(iter(scenario.files))
    recipe: Recipe = {
        "overrides": [copies.redirected(override, name) for override in scenario.overrides],
        "variants": [variant for variant in scenario.variants if variant not in scenario.derived],
    }
    for derived, (other, variant) in scenario.derived.items():
        changes = [copies.redirected(override, name) for override in other.overrides[len(scenario.overrides) :]]
        recipe["beside"] = {"overrides": changes, "variant": variant, "name": derived}
    if len(scenario.files) == 1 and not data:
        return recipe | {"name": name, "text": scenario.text}, {}
    inputs: Inputs = {copies.path_of(file): Path(file) for file in data}
    inputs |= {copies.path_of(file): copies.redirected(text, file) for file, text in scenario.files.items()}
    return recipe | {"path": copies.path_of(name).as_posix()}, inputs


def _describe_pair(pair: ScenarioPair, place: Path) -> tuple[Recipe, Inputs]:
    sides: Recipe = {}
    inputs: Inputs = {}
    for name, side in pair.sides.items():
        recipe, files = describe_scenario(side.scenario, place / name)
        sides[name] = {"scenario": recipe, "variant": None if side.is_whole else side.variant}
        inputs |= files
    return {"sides": sides, "notes": pair.comparison_notes}, inputs


class _Copies:
    """The places of the copies of a scenario's files, which keep their positions relative to each other."""

    def __init__(self, home: Path, texts: Iterable[str], data: Iterable[str], place: Path) -> None:
        self._home, self._place = home, place
        self._data = sorted(data, key=len, reverse=True)  # one path may be a part of another
        self._root = os.path.commonpath([self._without_drive(file).parent for file in (*texts, *self._data)])

    def path_of(self, file: str) -> Path:
        return self._place / self._without_drive(file).relative_to(self._root)

    def redirected(self, text: str, file: str) -> str:
        """Return a text of `file` in which the absolute paths of data files lead to their copies."""
        for original in self._data:
            relative = Path(os.path.relpath(self.path_of(original), self.path_of(file).parent)).as_posix()
            for spelling in dict.fromkeys([original, Path(original).as_posix(), original.replace("\\", "\\\\")]):
                text = re.sub(rf"(?<![\w./]){re.escape(spelling)}", relative.replace("\\", r"\\"), text)
        return text

    def _without_drive(self, file: str) -> Path:
        return Path(os.path.splitdrive(os.path.abspath(self._home / file))[1])


def write_inputs(inputs: Inputs, folder: Path) -> None:
    """Write the files of a recipe. A data file that is gone or too large is left out, so a replay will ask for it."""
    for path, content in inputs.items():
        target = folder / path
        target.parent.mkdir(parents=True, exist_ok=True)
        if isinstance(content, str):
            target.write_text(content, "utf-8", newline="")
        elif content.is_file() and content.stat().st_size <= MOST_DATA_BYTES:
            shutil.copyfile(content, target)


def stored_inputs(folder: Path) -> Inputs:
    """Return the inputs in a results folder, whose path must be resolved. Symbolic links are left out."""
    if (folder / INPUTS).is_symlink():
        return {}
    files = (Path(parent, name) for parent, _, names in os.walk(folder / INPUTS) for name in names)
    return {file.relative_to(folder): file for file in files if not file.is_symlink() and file.is_file()}


def build_from_recipe(recipe: Mapping[str, Any], folder: Path, overrides: Sequence[str] = ()) -> Scenario:
    """Build a scenario with further overrides. Raises: DsimError; KeyError and the like for a damaged recipe."""
    readable = frozenset(map(str, stored_inputs(folder).values()))
    with restrict_files(readable):
        if "sides" in recipe:
            before, now = recipe["sides"][BEFORE], recipe["sides"][NOW]
            old, new = (build_from_recipe(side["scenario"], folder, overrides) for side in (before, now))
            pair = pair_scenarios(old, new, now["variant"], before["variant"])
            return replace(pair, comparison_notes=tuple(recipe["notes"]))
        source = _read_source(recipe, folder, readable)
        variants = recipe["variants"]
        has_all = variants is None or set(read_variants(source.document.tree)[0]) <= set(variants)
        changes = (*recipe["overrides"], *overrides)
        scenario = build_scenario(source, changes, None if has_all else variants, tries_play=False)
        return scenario.beside(**recipe["beside"]) if "beside" in recipe else scenario


def _read_source(recipe: Mapping[str, Any], folder: Path, readable: frozenset[str]) -> ScenarioSource:
    if "path" in recipe:
        path = folder / recipe["path"]
        if str(path) not in readable:
            raise DsimError(f"{recipe['path']}: is not among the folder's inputs")
        name, text, home = str(path), read_scenario(path), path.parent
    else:
        name, text, home = recipe["name"], recipe["text"], None
    document = read_document(text, name, home, is_foreign=True, readable=readable)
    return ScenarioSource(document, name, home, is_foreign=True, readable=readable)
