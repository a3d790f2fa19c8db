"""The gallery: scenarios that come with dsim. Every command finds them by name, in any folder.

An installed package has them in `gallery`, a checkout in its top-level folder `scenarios`.
"""

import difflib
import os
from functools import cache
from pathlib import Path

from sim.core.confinement import allow_own_folder, check_readable, is_confined
from sim.core.errors import ScenarioErrors
from sim.scenario.yaml.files import STANDARD_INPUT, SUFFIXES, similar_scenario_file

FIRST = "quickstart"


@cache
def gallery_scenarios() -> dict[str, Path]:
    """Return each scenario's file by name: the quickstart first, then the others in alphabetical order."""
    package = Path(__file__).resolve().parents[1]
    shipped, checkout = package / "gallery", package.parent / "scenarios"
    files = (shipped if shipped.is_dir() else checkout).rglob("*.yaml")
    return {file.stem: file for file in sorted(files, key=lambda file: (file.stem != FIRST, file.stem))}


def locate_scenario_file(given: str | Path) -> Path:
    """Resolve a path, with or without its `.yaml`, or the name of a gallery scenario to a file.

    Raises: ScenarioErrors with the nearest name if there is none.
    """
    if is_confined():
        allow_own_folder(gallery_scenarios()[FIRST].parent)
    for path in (str(given) or ".", *(f"{given}{suffix}" for suffix in SUFFIXES)):
        if os.path.exists(path) or path == STANDARD_INPUT:
            return Path(path)
    name = Path(given).stem
    if name in gallery_scenarios() and gallery_scenarios()[name].as_posix().endswith(f"/{Path(given).as_posix()}.yaml"):
        return gallery_scenarios()[name]
    check_readable(given)
    close = similar_scenario_file(Path(given)) or next(
        iter(difflib.get_close_matches(name, gallery_scenarios(), 1)), ""
    )
    advice = f"did you mean {close}? Or" if close else "give the path of a scenario file, or"
    folder = Path(given).parent
    nor = "" if close or folder.is_dir() else f", nor a directory {folder}"
    raise ScenarioErrors([f"{given}: there is no such file{nor}; {advice} choose one that dsim list shows"])


def bundled_or_given(path: Path) -> Path:
    """Return the installed copy of a missing path below `scenarios/`, so that documented examples run anywhere."""
    if path.parts[:1] != ("scenarios",) or len(path.parts) <= 1 or ".." in path.parts or path.exists() or is_confined():
        return path
    bundled = gallery_scenarios()[FIRST].parent.joinpath(*path.parts[1:])
    return bundled if bundled.exists() else path


def plugins_of(file: Path) -> list[Path]:
    """Return the plugin of a gallery scenario: the Python file of the same name beside it, if there is one."""
    if is_confined():
        return []
    plugin = file.resolve().with_suffix(".py")
    return [plugin] if file.resolve() in gallery_scenarios().values() and plugin.exists() else []


def applications_of(file: Path) -> list[Path]:
    """Return the web application that the plugin of a gallery scenario hosts, if there is one."""
    applications = (plugin.with_stem(f"{plugin.stem}_app") for plugin in plugins_of(file))
    return [application for application in applications if application.exists()]
