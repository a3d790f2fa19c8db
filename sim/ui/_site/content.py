"""The scenarios and challenges of a site, and the results that it shows while the simulator loads."""

from __future__ import annotations

import asyncio
import warnings
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from sim.core.errors import DsimError
from sim.scenario import load
from sim.scenario._builder.system import scenario_file
from sim.scenario._yaml.files import read_scenario
from sim.scenario._yaml.reader import read_tree
from sim.scenario.gallery import gallery_scenarios, locate_scenario_file, plugins_of
from sim.scenario.loader import ScenarioLike
from sim.search.challenges.definition import catalog_files
from sim.ui._gallery_folders import GALLERY_FOLDERS
from sim.ui._site.challenges import challenge_in
from sim.ui._site.worker import first_replies
from sim.ui.page._dispatch import to_json
from sim.ui.page.link import MAX_BYTES, LinkContent

CHALLENGES, SCENARIOS = "Challenges", "Scenarios"


@dataclass(frozen=True, slots=True)
class SiteEntry:
    """A scenario or challenge on the home page. It has no `file` if it needs the installed dsim."""

    name: str
    heading: str
    title: str
    summary: str
    file: LinkContent | None


def read_entries(given: Sequence[ScenarioLike]) -> list[SiteEntry]:
    """Read scenarios and challenges by name or path; by default all that come with dsim. Raises: DsimError."""
    entries = [_read_entry(one) for one in given or (*catalog_files(), *gallery_scenarios().values())]
    names = [entry.name.casefold() for entry in entries]
    for entry in entries:
        if names.count(entry.name.casefold()) > 1:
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
    path = catalog_files().get(str(given)) or locate_scenario_file(given)
    name = str(given) if str(given) in catalog_files() else path.stem
    file = LinkContent(f"{name}.yaml", read_scenario(path), ())
    if challenge := challenge_in(file):
        return SiteEntry(name, CHALLENGES, challenge.definition.title, challenge.definition.topic, file)
    heading = GALLERY_FOLDERS.get(path.parent.name, SCENARIOS) if path in gallery_scenarios().values() else SCENARIOS
    if plugins_of(path):
        return SiteEntry(name, heading, str(read_tree(file.text, name)[0].get("title", name)), "", None)
    scenario = load(path)
    content = None if scenario.named_files else LinkContent.from_scenario(scenario)
    return SiteEntry(name, heading, scenario.title or name, scenario.texts.get("question", ""), content)


def stored_result(file: LinkContent) -> bytes:
    """Return the file with the replies to a page's first requests as JSON. Raises: PageCrash."""
    stored = {"file": asdict(file)}
    try:
        stored["replies"] = asyncio.run(first_replies(file))
    except DsimError as error:  # its other variants, and the rest of the site, may still work
        warnings.warn(f"no result is stored for {error}", stacklevel=1)
    return to_json(stored).encode()
