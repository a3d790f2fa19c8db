"""Each module is public, released or marked as internal, and the project itself uses no old name."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from importlib import import_module

from sim.core.moved import MOVED_CLASSES, current_path
from tests.compatibility.interface import is_internal, released_entries
from tests.tidy.sources import modules, name_of, project_files
from tools.reference.api import PLUGIN_API

IMPORT = re.compile(r"from (sim[\w.]*) import (\([^)]*\)|[\w, ]+)")
DOTTED = re.compile(r"sim(?<![\w./-]sim)(?:\.\w+)+")
ABOUT_OLD_NAMES = (
    "tests/compatibility/",
    "tests/tidy/test_boundary.py",
    "sim/core/moved.",
    "CHANGELOG.md",
    "tests/tiers/costs.json",
)
OLDER_THAN_THE_RULE = {"sim._legacy.cassandra._view", "sim.engine._tables._bandwidths"}


def unmarked(paths: Iterable[str]) -> list[str]:
    known = {*released_entries(), "sim.build", *PLUGIN_API}
    return [path for path in paths if path not in known and not is_internal(path)]


def marked_twice(paths: Iterable[str]) -> list[str]:
    """Return the modules that have a leading underscore although their package is private."""
    parts = (path.rpartition(".") for path in paths)
    return [f"{package}.{name}" for package, _, name in parts if is_internal(package) and re.match(r"_[a-z]", name)]


def old_names_in(text: str) -> Iterator[str]:
    imported = {
        f"{module}.{name}"
        for module, names in IMPORT.findall(text)
        for name in re.findall(r"\w+", re.sub(r" as \w+", "", names))
    }
    for path in sorted({*imported, *DOTTED.findall(text)}):
        is_old = path in MOVED_CLASSES or any(current_path(part) != part for part in (path, path.rpartition(".")[0]))
        if is_old and not path.startswith(("sim.report", "sim.network")) and not _is_current_attribute(path):
            yield path


def _is_current_attribute(path: str) -> bool:
    """A function can have the name of a module that moved, and an old name can be in use again."""
    module, _, name = path.rpartition(".")
    attributes = vars(import_module(module)) if module in modules() else {}
    return name in attributes and not hasattr(attributes[name], "__spec__")


def test_a_new_module_is_public_or_marked_as_internal() -> None:
    advice = (
        'move it into a private package, or list it in tools/reference/api.py; see "Underscores" in CONTRIBUTING.md'
    )
    assert unmarked(modules()) == [], advice
    assert unmarked(["sim.engine.extra", "sim.engine._extra", "sim._extra.part"]) == ["sim.engine.extra"]


def test_a_new_module_in_a_private_package_has_a_plain_name() -> None:
    assert set(marked_twice(modules())) <= OLDER_THAN_THE_RULE, "remove the underscore: its package is already private"
    assert marked_twice(["sim.engine._extra", "sim._extra.part", "sim._extra._part"]) == ["sim._extra._part"]


def test_the_project_uses_no_old_name() -> None:
    files = [path for path in project_files() if not name_of(path).startswith(ABOUT_OLD_NAMES)]
    hits = [f"{name_of(path)}: {name}" for path in files for name in old_names_in(path.read_text("utf-8"))]
    assert not hits, "\n".join(hits)
    example = "import sim.units\nfrom sim.model.steps.step import Failing, Step"
    assert list(old_names_in(example)) == ["sim.model.steps.step.Failing", "sim.units"]


def test_importers_open_files_only_where_the_confinement_is_checked() -> None:
    """`products` reads a file of dsim, and `credentials` one that the environment names."""
    opens = re.compile(r"\.read_bytes\(|\.read_text\(|\.open\(\"r|[ (]open\(")
    importers = [path for module, path in modules().items() if module.startswith("sim.importers")]
    assert {path.stem for path in importers if opens.search(path.read_text("utf-8"))} == {
        "documents",
        "products",
        "credentials",
    }
