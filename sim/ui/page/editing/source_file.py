"""Watch the scenario file that a page shows, and reload it when it is saved.

If the file becomes invalid, the page shows the error and continues with the last valid version.
"""

import os
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from threading import Lock

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.plugins import load_plugin
from sim.scenario import Scenario, load_text
from sim.scenario.gallery import gallery_scenarios, locate_scenario_file, plugins_of
from sim.scenario.yaml.files import read_scenario

RETRY_S = 2.0
"""Seconds after which an invalid file is read again. The error may be in a newly included file, and only files from the
last valid version are watched."""
DATA = re.compile(r"[^\s\"'(){}\[\],]+\.(?:csv|txt|tsv|tab|dat|md|markdown|parquet|pq)\b", re.IGNORECASE)
"""Matches the name of a data file in a scenario."""
Stamps = dict[str, tuple[int, int, int] | None]
"""Modification time, size and inode by file name; None for a missing file."""


class WatchedFile:
    """A scenario file that is reloaded on change. `version` counts the changes of its content or of its error."""

    def __init__(
        self,
        file: str | Path,
        changes: Sequence[str] = (),
        plugins: Sequence[Path] = (),
        *,
        variant: str | None = None,
    ) -> None:
        """Load the file. If the changes are valid only for `variant`, the other variants are left out.

        Raises: DsimError if it is unreadable or invalid.
        """
        self._variant = variant
        self.path = locate_scenario_file(file)
        self.changes, self.error, self.version = tuple(changes), "", 0
        for plugin in (*plugins_of(self.path), *plugins):
            load_plugin(plugin)
        self._reading = Lock()
        before = self._file_signatures([self.path.name])
        self.scenario = self._load()
        self._read = self.seen = self._file_signatures(_referenced_files(self.scenario)) | before
        self._read_s = time.monotonic()

    @property
    def is_in_gallery(self) -> bool:
        """Return whether the file belongs to dsim's gallery, so that nothing may be saved into it."""
        return self.path in gallery_scenarios().values()

    @property
    def name(self) -> str:
        """Return the name or path that `dsim play` accepts for this file."""
        return self.path.stem if self.is_in_gallery else str(self.path)

    def was_saved(self) -> bool:
        """Return whether the scenario file has a new version to read. Call this repeatedly: a change is reported only
        once the file has stopped changing."""
        before, self.seen = self.seen, self._file_signatures(self._read)
        is_due = bool(self.error) and time.monotonic() - self._read_s > RETRY_S
        return before == self.seen and (is_due or self.seen != self._read)

    def read(self) -> None:
        """Reload the file, and increment `version` if anything changed. This is thread-safe."""
        with self._reading:
            self._read_anew()

    def _read_anew(self) -> None:
        error, scenario, before = self.error, self.scenario, self._file_signatures(self._read)
        try:
            found, self.error = self._load(), ""
            if (found.files, found.models) != (scenario.files, scenario.models):
                self.scenario = found
        except DsimError as problem:
            self.error = str(problem)
        self._read = self.seen = self._file_signatures(_referenced_files(self.scenario)) | before
        self._read_s = time.monotonic()
        self.version += self.error != error or self.scenario is not scenario

    def _load(self) -> Scenario:
        if not self.path.exists():
            raise DsimError(f"{self.path}: was deleted or renamed; the page continues when it is back")
        load = partial(load_text, read_scenario(self.path), str(self.path), folder=self.path.parent)
        try:
            return load(self.changes)
        except ScenarioErrors:
            if not (self._variant and self.changes):
                raise
            plain = load()
            return plain.changed(self.changes, [plain.resolve(self._variant).variant])

    def _file_signatures(self, names: Iterable[str]) -> Stamps:
        return {name: _file_signature(self.path.parent / name) for name in names}


def _referenced_files(scenario: Scenario) -> Iterator[str]:
    """Yield the paths of all files that the scenario reads, relative to its folder."""
    for name, text in scenario.files.items():
        yield name
        yield from (str(Path(name).parent / data) for data in DATA.findall(text))


def _file_signature(file: Path) -> tuple[int, int, int] | None:
    try:
        found = os.stat(file)
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino
