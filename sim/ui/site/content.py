"""The lessons, challenges and scenarios of a site, and the results that it stores for them."""

import asyncio
import warnings
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path
from urllib.parse import quote

from sim.core.errors import DsimError
from sim.scenario import load
from sim.scenario.builder.system import scenario_file
from sim.scenario.gallery import applications_of, gallery_scenarios, locate_scenario_file, plugins_of
from sim.scenario.loader import ScenarioLike
from sim.scenario.yaml.files import read_scenario
from sim.scenario.yaml.reader import read_tree
from sim.search.challenges.definition import bundled_files
from sim.ui.gallery_folders import GALLERY_FOLDERS
from sim.ui.page.content.structure import build_structure
from sim.ui.page.editing.link import MAX_BYTES, LinkContent
from sim.ui.page.serving.session import Line
from sim.ui.site.challenges import challenge_in
from sim.ui.site.course import UNITS_FILE, is_course, site_units
from sim.ui.site.lesson import BUNDLED, LESSON_SUFFIXES, Lesson, View, read_lesson
from sim.ui.site.lesson_text import checked_steps
from sim.ui.site.recording import record
from sim.ui.site.thumbnail import thumbnail
from sim.ui.site.worker import first_replies

LESSONS, CHALLENGES, LABS, SCENARIOS = "Lessons", "Challenges", "Coding labs", "Scenarios"
COMPILED_PLUGINS = "plugins"
"""The gallery's folder of plugins that need the compiler, which a browser lacks."""
HOME_SCENARIO = Path(__file__).with_name("home.yaml")


@dataclass(frozen=True, slots=True)
class SiteEntry:
    """A card on the home page. It has no `file` if it needs the installed dsim."""

    name: str
    heading: str
    title: str
    summary: str
    file: LinkContent | None
    tags: tuple[str, ...] = ()
    lesson: Lesson | None = None
    code: str = ""
    """The plugin of a gallery scenario, which its page runs after a click."""

    @property
    def page(self) -> str:
        return "lesson" if self.lesson else "challenge" if self.heading in (CHALLENGES, LABS) else "play"

    @property
    def address(self) -> str:
        return f"{self.page}.html?open={quote(self.name)}"

    @property
    def asset(self) -> str:
        return f"{'lessons' if self.lesson else 'stored'}/{self.name}.json"


def read_entries(given: Sequence[ScenarioLike]) -> list[SiteEntry]:
    """Read a course, lessons, challenges and scenarios by name or path; by default all of dsim's. Raises: DsimError."""
    units = site_units(given)
    lessons = {name: file for unit in units for name, file in unit.lessons.items()}
    exercises = {name: file for unit in units for name, file in unit.exercises.items()}
    further_exercises = [name for name in bundled_files() if name not in exercises]
    bundled: list[ScenarioLike] = [*further_exercises, *gallery_scenarios().values()]
    entries = [*map(_lesson_entry, lessons.values()), *(_yaml_entry(name, file) for name, file in exercises.items())]
    entries += [_read_entry(one) for one in given or bundled if not is_course(one)]
    assets = [entry.asset.casefold() for entry in entries]
    for entry in entries:
        if assets.count(entry.asset.casefold()) > 1:
            raise DsimError(f"{entry.name}: two files have this name, which is their address on the site; rename one")
        if given and entry.file is None:
            raise DsimError(f"{entry.name}: needs a plugin or a data file, which a site cannot load; use dsim report")
        if entry.file and len(entry.file.text.encode()) > MAX_BYTES:
            raise DsimError(f"{entry.name}: has more than the {MAX_BYTES:,} bytes that a site opens; use dsim report")
    return entries


def _read_entry(given: ScenarioLike) -> SiteEntry:
    if not isinstance(given, str | Path):
        with scenario_file(given) as written:
            return _read_entry(written)
    if Path(given).suffix.lower() in LESSON_SUFFIXES:
        return _lesson_entry(Path(given))
    if bundled := bundled_files().get(str(given)):
        return _yaml_entry(str(given), bundled)
    if Path(given, "lessons").is_dir():
        raise DsimError(
            f"{given}: has no {UNITS_FILE}, which lists the units of a course; add it, or name single files"
        )
    path = locate_scenario_file(given)
    return _yaml_entry(path.stem, path)


def _yaml_entry(name: str, path: Path) -> SiteEntry:
    file = LinkContent(f"{name}.yaml", read_scenario(path), ())
    if challenge := challenge_in(file):
        task = challenge.definition
        return SiteEntry(name, LABS if task.code else CHALLENGES, task.title, "", file, (task.difficulty, task.topic))
    heading = GALLERY_FOLDERS.get(path.parent.name, SCENARIOS) if path in gallery_scenarios().values() else SCENARIOS
    if plugins := plugins_of(path):
        tree, code = read_tree(file.text, name)[0], plugins[0].read_text("utf-8")
        title = str(tree.get("title", name))
        if path.parent.name == COMPILED_PLUGINS or applications_of(path):
            return SiteEntry(name, heading, title, "", None)
        return SiteEntry(name, heading, title, str(tree.get("question", "")), file, ("Python",), code=code)
    scenario = load(path)
    content = None if scenario.named_files else LinkContent.from_scenario(scenario)
    return SiteEntry(name, heading, scenario.title or name, scenario.texts.get("question", ""), content)


def _lesson_entry(path: Path) -> SiteEntry:
    lesson = read_lesson(path if path.exists() else BUNDLED.get(str(path.with_suffix("")), path))
    steps = f"{len(lesson.steps)} step{'s' if len(lesson.steps) > 1 else ''}"
    file = LinkContent.from_scenario(lesson.scenario)
    return SiteEntry(
        path.stem, LESSONS, lesson.title, lesson.summary, file, (path.stem.replace("-", " "), steps), lesson
    )


def stored_content(entry: SiteEntry, *, checks_variants: bool = True) -> tuple[Line, str]:
    """Return what an entry's page loads, and the picture of its card. Raises: DsimError or PageCrash."""
    assert entry.file
    if entry.code:
        example = {"title": entry.title, "question": entry.summary, "code": entry.code}
        return {"file": asdict(entry.file), "example": example}, ""
    if lesson := entry.lesson:
        return _stored_lesson(lesson)
    try:
        replies = asyncio.run(first_replies(entry.file, checks_variants=checks_variants))
    except DsimError as error:  # its other variants, and the rest of the site, may still work
        warnings.warn(f"no result is stored for {error}", stacklevel=1)
        return {"file": asdict(entry.file)}, ""
    if challenge := challenge_in(entry.file):
        replies = {"start": replies["start"]}  # its results follow the prediction
        picture = thumbnail(build_structure(challenge.definition.start.model).to_dict())
    else:
        picture = thumbnail(replies["structure"], replies["ask"])
    return {"file": asdict(entry.file), "replies": replies}, picture


def _stored_lesson(lesson: Lesson) -> tuple[Line, str]:
    steps = checked_steps(lesson)
    scenarios = {id(step.scenario): step.scenario for step in lesson.steps}
    views = [(id(step.scenario), step.view) if step.has_picture else None for step in lesson.steps]
    for step, line in zip(lesson.steps, steps, strict=True):
        for position in line["slider"]["positions"] if step.slider else ():
            if (view := (id(step.scenario), View(**position["view"]))) not in views:
                views.append(view)
            position["run"] = views.index(view)
    runs: list[Line | None] = [None] * len(views)
    for key, scenario in scenarios.items():
        own = {index: view[1] for index, view in enumerate(views) if view and view[0] == key}
        for index, run in zip(own, asyncio.run(record(scenario, list(own.values()))), strict=True):
            runs[index] = run
    typical = [run for step, run in zip(lesson.steps, runs, strict=False) if run and step.scenario is lesson.scenario]
    shown = typical[2 * len(typical) // 3] if typical else None
    picture = thumbnail(shown["structure"], shown["ask"]) if shown else ""
    return {"title": lesson.title, "steps": steps, "runs": runs}, picture


@cache
def home_recording() -> list[Line]:
    """Return the runs of the system on the home page."""
    scenario = load(HOME_SCENARIO)
    return asyncio.run(record(scenario, [View(name, 0.0, 0.0, 1.0, []) for name in scenario.variants]))
