"""Write a site: its HTML files, and a folder of assets that is named by their hash, so that no cache mixes versions."""

import re
import shutil
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from itertools import pairwise
from pathlib import Path

from sim.core.errors import DsimError
from sim.experiment.running.jobs import available_cores
from sim.experiment.running.pool import POLL_S, Report, run_jobs
from sim.scenario.loader import ScenarioLike
from sim.ui.page.bundle import WEB
from sim.ui.page.editing.schema_outline import OUTLINE_FILE, outline_json
from sim.ui.page.serving.dispatch import to_json
from sim.ui.page.serving.session import Line
from sim.ui.site import content, pages, runtime
from sim.ui.site.course import site_units
from sim.ui.site.course_links import course_links
from sim.ui.site.course_notebook import read_notebook

ASSETS = re.compile(r"dsim-[0-9a-f]{12}")
PAGES = ("index.html", "play.html", "lesson.html", "challenge.html")
COURSE_PAGES = ("unit.html", "notebook.html")
MOST_WORKERS = 8
UNUSED_ASSETS = ("index.html", "play.js", "notebook.js", "widget.js", "report.js", "report.css")


def write_site(folder: str | Path, *files: ScenarioLike, progress: Callable[[str], None] = lambda text: None) -> Path:
    """Write a static site that simulates in the browser, and return the path of its home page.

    `files` are a course's folder, and the lessons, challenges and scenarios to list; by default all that come with
    dsim. An earlier site in the folder is replaced. Raises: DsimError.
    """
    folder, entries = Path(folder), content.read_entries(files)
    units = site_units(files)
    page_names = (*PAGES, *COURSE_PAGES) if units else PAGES
    notebook_files = {name: file for unit in units for name, file in unit.notebooks.items()}
    notebooks = {name: read_notebook(file, notebook_files) for name, file in notebook_files.items()}
    outdated = _prepare_folder(folder, page_names)
    with ThreadPoolExecutor(2) as threads:  # a notebook's own thread already runs an event loop
        stages = ["building the runtime"]
        building = threads.submit(runtime.runtime_files, stages.append)

        def report(text: str) -> None:
            if building.done():
                building.result()  # fails early, for example without npm
            progress(text)

        home = threads.submit(content.home_recording).result()
        stored, pictures = _simulate_entries(entries, report, is_default=not files)
        while wait([building], POLL_S).not_done:
            progress(stages[-1])
    stored["home.json"] = {"runs": home}
    assets = building.result()
    assets |= {file.name: file.read_bytes() for file in WEB.iterdir() if file.name not in UNUSED_ASSETS}
    assets[OUTLINE_FILE] = outline_json().encode()
    for lesson, following in pairwise(entry for entry in entries if entry.lesson):
        stored[lesson.asset]["next"] = following.name
    for name, notebook in notebooks.items():
        stored[f"notebooks/{name}.json"] = {"title": notebook.title, "text": notebook.text}
        assets[f"notebooks/{name}.ipynb"] = notebook.content
    for asset, links in course_links(units, entries, notebooks).items():
        stored[asset] |= links
    assets |= {file: to_json(data).encode() for file, data in stored.items()}
    assets["sandbox.html"] = pages.sandbox_page().encode()
    name = f"dsim-{runtime.digest(assets)}"
    guided = (pages.guided_page(name, script) for script in ("lesson", "challenge"))
    html = [pages.home_page(name, entries, pictures, units, notebooks), pages.play_page(name), *guided]
    if units:
        html += [pages.units_page(name, entries, pictures, units, notebooks), pages.notebook_page(name)]
    try:
        runtime.write_files(folder / name, assets)
        runtime.write_files(folder, dict(zip(page_names, map(str.encode, html), strict=True)))
        for page in (folder / name for name in COURSE_PAGES if not units):
            if _is_own_page(page):
                page.unlink()
        for path in outdated - {folder / name}:
            shutil.rmtree(path)
    except OSError as error:
        raise DsimError(f"{folder}: cannot be written: {error.strerror}") from None
    return folder / PAGES[0]


def _simulate_entries(
    entries: list[content.SiteEntry], progress: Callable[[str], None], *, is_default: bool
) -> tuple[dict[str, Line], dict[str, str]]:
    """Return the stored content and the picture of each entry, by its asset."""
    stored: dict[str, Line] = {}
    pictures: dict[str, str] = {}
    playable = [entry for entry in entries if entry.file]

    def take(number: int, result: tuple[Line, str]) -> None:
        stored[playable[number].asset], pictures[playable[number].asset] = result

    def watch(done: int, simulated_s: float = 0.0, events: int = 0) -> None:
        if done < len(playable):
            progress(f"{done + 1} of {len(playable)}: simulating {playable[done].name}")

    # The tests open every bundled variant, so the default site simulates only the baselines that it stores.
    watch(0)
    work = partial(_stored_content, checks_variants=not is_default)
    run_jobs(work, playable, take, min(available_cores(), MOST_WORKERS) if is_default else 1, watch)
    return stored, pictures


def _stored_content(entry: content.SiteEntry, report: Report, *, checks_variants: bool) -> tuple[Line, str]:
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(content.stored_content, entry, checks_variants=checks_variants).result()


def _is_own_page(page: Path) -> bool:
    return page.is_file() and bool(ASSETS.search(page.read_text("utf-8", "replace")))


def _prepare_folder(folder: Path, page_names: Sequence[str]) -> set[Path]:
    """Create the folder, and return the assets of an earlier site there. Raises: DsimError if it has other pages."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        earlier = {path for path in folder.iterdir() if ASSETS.fullmatch(path.name)}
        for page in (folder / name for name in page_names):
            if page.exists() and not _is_own_page(page):
                raise DsimError(f"{page}: exists, and is not from dsim site; choose another folder")
    except OSError as error:
        raise DsimError(
            f"{folder}: cannot be used as a folder: {error.strerror}; write dsim site DIR [FILES]"
        ) from None
    return earlier
