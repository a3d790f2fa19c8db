"""The folder of a course, its notebooks, and the links between its parts."""

import json
import re
import shutil
from pathlib import Path

import pytest

import sim
from sim.search.challenges.course_folder import COURSE_FOLDER
from sim.search.challenges.definition import bundled_files
from sim.ui.site.content import read_entries
from sim.ui.site.course import read_units, site_units
from sim.ui.site.course_links import course_links
from sim.ui.site.course_notebook import read_notebook
from sim.ui.site.lesson import BUNDLED
from sim.ui.site.markdown import Prose

UNITS = """units:
  - title: Data
    goal: Place it.
    lessons: [sharding, regions]
    exercises: [slow-server]
    notebooks: [13-caches]
"""


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    folder = shutil.copytree(COURSE_FOLDER, tmp_path / "mine")
    (folder / "units.yaml").write_text(UNITS)
    return folder


def test_the_manual_lists_the_units_and_they_have_every_lesson() -> None:
    manual, units = (COURSE_FOLDER.parent / "docs/guide/course.md").read_text("utf-8"), read_units(COURSE_FOLDER)
    rows = [line for line in manual.splitlines() if re.match(r"\| \d", line)]
    for row, unit in zip(rows, units, strict=True):
        assert row.startswith(f"| {unit.number}. {unit.title} |") and unit.lessons and unit.exercises
        assert re.findall(r"`(.+?)`", row) == [*unit.lessons, *unit.exercises]
        assert re.findall(r"([\w-]+)\.ipynb", row) == list(unit.notebooks)
    assert sorted(name for unit in units for name in unit.lessons) == sorted(BUNDLED)


def test_every_bundled_exercise_explains_its_solution() -> None:
    assert [name for name in bundled_files() if not sim.challenge(name).definition.explanation] == []


def test_a_copy_uses_its_own_files_and_links_them_in_order(copy: Path) -> None:
    for name, title in ("lessons/regions.md", "Across an ocean"), ("challenges/01-slow-server.yaml", "One slow server"):
        (copy / name).write_text((copy / name).read_text("utf-8").replace(title, "Mine"), "utf-8")
    (copy / "notebooks").mkdir()
    (copy / "notebooks/13-caches.ipynb").write_text('{"cells": [{"cell_type": "markdown", "source": "# My notes"}]}')
    (unit,) = site_units([copy])
    notebooks = {name: read_notebook(file, ()) for name, file in unit.notebooks.items()}
    following = course_links([unit], read_entries([copy]), notebooks)["lessons/sharding.json"]["following"]
    assert [(link["title"], link["address"]) for link in following] == [
        ("Mine", "lesson.html?open=regions"),
        ("Mine among six", "challenge.html?open=slow-server"),
        ("My notes", "notebook.html?open=13-caches"),
    ]


@pytest.mark.parametrize(
    "right, wrong, problem",
    [
        ("units:", "weeks:", "only the key units"),
        (UNITS, "units: [a]", "unit 1: got .*must be a mapping"),
        ("goal:", "gaol:", "units.yaml:2: unit 1: .*gaol.*goal"),
        ("Data", "[1]", "title: got .*must be a text"),
        ("regions", "regoins", "lessons: .*regoins.*regions"),
        ("[slow-server]", "slow-server", "must be a list"),
        ("13-caches", "../caches", "notebooks: .*caches"),
    ],
)
def test_a_mistake_in_the_units_is_named(copy: Path, right: str, wrong: str, problem: str) -> None:
    (copy / "units.yaml").write_text(UNITS.replace(right, wrong))
    with pytest.raises(sim.DsimError, match=problem):
        read_units(copy)


def test_a_mistake_in_the_folder_is_named(copy: Path) -> None:
    with pytest.raises(sim.DsimError, match="second course"):
        read_entries([copy, COURSE_FOLDER])
    (copy / "labs/slow-server.yaml").touch()
    with pytest.raises(sim.DsimError, match="has the name slow-server"):
        read_entries([copy])
    (copy / "units.yaml").unlink()
    with pytest.raises(sim.DsimError, match=r"has no units\.yaml"):
        read_entries([copy])


def shown(markdown: str, folder: Path) -> Prose:
    (folder / "a.ipynb").write_text(json.dumps({"cells": [{"cell_type": "markdown", "source": [markdown]}]}))
    return read_notebook(folder / "a.ipynb", ["b"]).text


def test_a_notebook_keeps_solutions_formulas_and_links_to_the_site(tmp_path: Path) -> None:
    details = shown("<details><summary>1</summary>\n\n$a<b$[b](b.ipynb)[c](c.ipynb)\n\n</details>", tmp_path)[0]
    summary, paragraph = (child for child in details["children"] if isinstance(child, dict))
    formula, published, unpublished = paragraph["children"]
    assert (summary["tag"], formula["aria-label"], published["href"]) == ("summary", "a<b", "notebook.html?open=b")
    assert unpublished == {"tag": "span", "children": ["c"]}


@pytest.mark.parametrize(
    "html", ["<script>alert()</script>", "<p onclick=alert()>", "<a href=javascript:alert()>", "<iframe src=alert>"]
)
def test_a_notebook_brings_no_script(html: str, tmp_path: Path) -> None:
    assert "alert" not in json.dumps(shown(html, tmp_path))


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"cells": [1]}', '{"cells": [{"source": 1}]}'])
def test_a_damaged_notebook_is_named(text: str, tmp_path: Path) -> None:
    (tmp_path / "a.ipynb").write_text(text, "utf-8")
    with pytest.raises(sim.DsimError, match=r"a\.ipynb: is not a Jupyter notebook"):
        read_notebook(tmp_path / "a.ipynb", ())
