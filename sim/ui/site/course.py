"""Read a course: a folder with lessons, challenges and labs, and a file that arranges them in units."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.core.errors import DsimError, ScenarioErrors
from sim.model.forms import show, unknown
from sim.scenario.loader import ScenarioLike
from sim.scenario.yaml.files import read_scenario
from sim.scenario.yaml.reader import read_tree
from sim.scenario.yaml.tree import locate_mark
from sim.search.challenges.course_folder import COURSE_FOLDER, NOTEBOOK_FOLDER, exercise_files, exercise_name

UNITS_FILE = "units.yaml"
UNIT_KEYS = ("title", "goal", "lessons", "exercises", "notebooks")
Files = Mapping[str, Path]
"""Files by the name under which a site shows them."""


@dataclass(frozen=True, slots=True)
class Unit:
    number: int
    title: str
    goal: str
    lessons: Files
    exercises: Files
    notebooks: Files

    @property
    def heading(self) -> str:
        return f"Unit {self.number}: {self.title}"

    @property
    def address(self) -> str:
        return f"unit.html?open={self.number}"


def is_course(given: ScenarioLike) -> bool:
    return isinstance(given, str | Path) and Path(given, UNITS_FILE).is_file()


def site_units(given: Sequence[ScenarioLike]) -> list[Unit]:
    """Return the units of the course among a site's files; without files, those of dsim. Raises: DsimError."""
    folders = [Path(str(one)) for one in given if is_course(one)] if given else [COURSE_FOLDER]
    if len(folders) > 1:
        raise DsimError(f"{folders[1]}: is a second course, and a site has only one; build a site for each")
    return read_units(folders[0]) if folders else []


def read_units(folder: Path) -> list[Unit]:
    """Read the units of a course, and find their files. Raises: DsimError."""
    file = folder / UNITS_FILE
    tree, problems = read_tree(read_scenario(file), str(file))
    if problems:
        raise ScenarioErrors([mark.message_prefix(str(file)) + text for mark, text in problems])
    if list(tree) != ["units"] or not isinstance(tree["units"], list) or not tree["units"]:
        raise DsimError(f"{file}: must have only the key units, with a list of at least one unit")
    available, units = _available_files(folder), []
    for index, fields in enumerate(tree["units"]):
        try:
            units.append(_read_unit(index + 1, fields, available))
        except DsimError as error:
            raise DsimError(f"{file}:{locate_mark(tree, ['units', index]).line}: unit {index + 1}: {error}") from None
    return units


def _available_files(folder: Path) -> dict[str, Files]:
    """Return the files that each key of a unit can name. The course's own notebooks replace those of dsim."""
    exercises: dict[str, Path] = {}
    for file in (*exercise_files(folder / "challenges"), *exercise_files(folder / "labs")):
        if (other := exercises.setdefault(exercise_name(file), file)) != file:
            raise DsimError(f"{file}: has the name {exercise_name(file)}, and so has {other}; rename one")
    notebooks = [*sorted(NOTEBOOK_FOLDER.glob("*.ipynb")), *sorted(folder.glob("notebooks/*.ipynb"))]
    return {
        "lessons": {file.stem: file for file in sorted(folder.glob("lessons/*.md"))},
        "exercises": exercises,
        "notebooks": {file.stem: file for file in notebooks},
    }


def _read_unit(number: int, fields: object, available: Mapping[str, Files]) -> Unit:
    if not isinstance(fields, Mapping):
        raise DsimError(f"got {show(fields)}; must be a mapping with the keys {', '.join(UNIT_KEYS)}")
    if wrong := [key for key in fields if key not in UNIT_KEYS]:
        raise DsimError(unknown("key", wrong[0], UNIT_KEYS))
    for key in ("title", "goal"):
        if not isinstance(text := fields.get(key), str) or not text.strip():
            raise DsimError(f"{key}: {'is missing' if text is None else f'got {show(text)}'}; must be a text")
    files = {key: _named_files(key, fields.get(key, []), known) for key, known in available.items()}
    return Unit(number, fields["title"], fields["goal"], **files)


def _named_files(key: str, names: object, known: Files) -> Files:
    if not isinstance(names, list):
        raise DsimError(f"{key}: got {show(names)}; must be a list of names")
    if missing := [name for name in map(str, names) if name not in known]:
        raise DsimError(f"{key}: {unknown(key.removesuffix('s'), missing[0], known)}")
    return {name: known[name] for name in map(str, names)}
