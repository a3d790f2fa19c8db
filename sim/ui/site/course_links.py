"""The links that lead a student from each lesson, exercise and notebook to the rest of its unit."""

from collections.abc import Mapping, Sequence

from sim.ui.page.serving.session import Line
from sim.ui.site.content import LABS, SiteEntry
from sim.ui.site.course import Unit
from sim.ui.site.course_notebook import Notebook, notebook_address


def unit_entries(unit: Unit, entries: Sequence[SiteEntry]) -> tuple[list[SiteEntry], list[SiteEntry]]:
    """Return the lessons and the exercises of a unit, in its order."""
    lessons = [entry for name in unit.lessons for entry in entries if entry.lesson and entry.name == name]
    exercises = [entry for name in unit.exercises for entry in entries if not entry.lesson and entry.name == name]
    return lessons, exercises


def course_links(
    units: Sequence[Unit], entries: Sequence[SiteEntry], notebooks: Mapping[str, Notebook]
) -> dict[str, Line]:
    """Return the `CourseLinks` of `protocol.ts` by asset. A file that several units list belongs to the first."""
    links: dict[str, Line] = {}
    for unit in reversed(units):
        lessons, exercises = unit_entries(unit, entries)
        back = {"unit": {"kind": f"Unit {unit.number}", "title": unit.title, "address": unit.address}}
        reading = [
            {"kind": "Notebook", "title": notebooks[name].title, "address": notebook_address(name)}
            for name in unit.notebooks
        ]
        for index, lesson in enumerate(lessons):
            links[lesson.asset] = back | {"following": [*map(_link, [*lessons[index + 1 :], *exercises]), *reading]}
        links |= {exercise.asset: back for exercise in exercises}
        links |= {f"notebooks/{name}.json": back for name in unit.notebooks}
    return links


def _link(entry: SiteEntry) -> Line:
    kind = "Lesson" if entry.lesson else "Lab" if entry.heading == LABS else "Challenge"
    return {"kind": kind, "title": entry.title, "address": entry.address}
