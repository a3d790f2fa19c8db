"""The scenario file that a page shows. It is read again when somebody saves it. A file with a mistake changes nothing
but the sentence about it: the page goes on with what the file last said."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from threading import Lock

from sim.core.errors import DsimError
from sim.core.plugins import load_plugin
from sim.scenario import Scenario, load_text
from sim.scenario.files import read_scenario
from sim.scenario.gallery import gallery, locate, plugins_of

AGAIN_S = 2.0
"""A file with a mistake is read again after this time: the mistake may stand in an included file that is new, and only
files that were read without a mistake are watched."""
DATA = re.compile(r"[^\s\"'(){}\[\],]+\.(?:csv|txt|tsv|tab|dat|parquet|pq)\b", re.IGNORECASE)
"""A file of numbers that a scenario names."""
Stamps = dict[str, tuple[int, int, int] | None]
"""What changes when somebody saves a file, by the file's name; None for one that is not there."""


class Opened:
    """`version` counts how often there was something new to say about the file."""

    def __init__(self, file: str | Path, changes: Sequence[str] = (), plugins: Sequence[Path] = ()) -> None:
        """Raises: DsimError for a file that cannot be read, or has a mistake."""
        self.path = locate(file)
        self.changes, self.error, self.version = tuple(changes), "", 0
        for plugin in (*plugins_of(self.path), *plugins):
            load_plugin(plugin)
        self._reading = Lock()
        before = self._look([self.path.name])
        self.scenario = self._load()
        self._read = self._seen = self._look(_files(self.scenario)) | before
        self._read_s = time.monotonic()

    @property
    def is_of_gallery(self) -> bool:
        """It was asked for by its name and belongs to dsim, so nothing is saved into it."""
        return self.path in gallery().values()

    @property
    def name(self) -> str:
        """As `dsim play` takes it."""
        return self.path.stem if self.is_of_gallery else str(self.path)

    def was_saved(self) -> bool:
        """Is there something new to read? To be asked again and again: a file that still changes has to settle."""
        before, self._seen = self._seen, self._look(self._read)
        is_due = bool(self.error) and time.monotonic() - self._read_s > AGAIN_S
        return before == self._seen and (is_due or self._seen != self._read)

    def read(self) -> None:
        """Read the file anew, and count `version` on if that changes anything. Threads may do so at the same time."""
        with self._reading:
            self._read_anew()

    def _read_anew(self) -> None:
        error, scenario, before = self.error, self.scenario, self._look(self._read)
        try:
            found, self.error = self._load(), ""
            if (found.files, found.models) != (scenario.files, scenario.models):
                self.scenario = found
        except DsimError as mistake:
            self.error = str(mistake)
        self._read = self._seen = self._look(_files(self.scenario)) | before
        self._read_s = time.monotonic()
        self.version += self.error != error or self.scenario is not scenario

    def _load(self) -> Scenario:
        if not self.path.exists():
            raise DsimError(f"{self.path}: was deleted or renamed; the page goes on when it is there again")
        return load_text(read_scenario(self.path), str(self.path), self.changes, folder=self.path.parent)

    def _look(self, names: Iterable[str]) -> Stamps:
        return {name: _stamp(self.path.parent / name) for name in names}


def _files(scenario: Scenario) -> Iterator[str]:
    """All that were read, by their paths relative to the scenario's folder."""
    for name, text in scenario.files.items():
        yield name
        yield from (str(Path(name).parent / data) for data in DATA.findall(text))


def _stamp(file: Path) -> tuple[int, int, int] | None:
    try:
        found = os.stat(file)
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino
