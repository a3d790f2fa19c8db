"""The store of runs: a run that was computed once is read from the user's cache folder from then on.

A file is a run behind the checksum of its bytes, and holds no code. It appears whole or not at all; the runs that were
used least recently go when there are too many. The environment variable DSIM_STORE names another folder, or `off`.
"""

from __future__ import annotations

import hashlib
import os
import tempfile
import warnings
from contextlib import suppress
from pathlib import Path

from sim.core.cache import cache_root
from sim.core.compiled.declarations import CHECKED, INTERPRETED
from sim.engine.observed.run import Run
from sim.experiment.serialization import packed, unpacked
from sim.experiment.unfinished import ABANDONED_S

VARIABLE = "DSIM_STORE"
OFF = "off"
MOST_BYTES = 2 * 10**9
SHELVES = 16
"""Folders of the store. Each is kept below its share of MOST_BYTES, so that no write looks through all runs."""
PARTIAL = "partial"
CHECKSUM_BYTES = hashlib.sha256().digest_size


def open_store() -> RunStore | None:
    """The user's store; None where it is switched off, and where code runs that is being examined (NUMBA_DISABLE_JIT,
    NUMBA_BOUNDSCHECK)."""
    place = os.environ.get(VARIABLE)
    if place == OFF or INTERPRETED or CHECKED:
        return None
    with suppress(RuntimeError):  # a user without a home
        return RunStore(Path(place) if place else cache_root() / "runs")
    return None


class RunStore:
    """Runs by their key, a text of hexadecimal digits."""

    def __init__(self, folder: Path, most_bytes: int = MOST_BYTES) -> None:
        self._folder = folder
        self._shelf_bytes = most_bytes // SHELVES
        self._writes = False
        self._broken = False

    def find(self, key: str) -> Run | None:
        """None where there is none, or it is damaged."""
        path = self._path(key)
        try:
            data = path.read_bytes()
            os.utime(path)
        except OSError:
            return None
        content = memoryview(data)[CHECKSUM_BYTES:]
        if hashlib.sha256(content).digest() != data[:CHECKSUM_BYTES]:
            return None
        with suppress(ValueError):
            return unpacked(content)
        return None

    def keep(self, key: str, run: Run) -> None:
        """Where that fails, says so and keeps no more."""
        if self._broken:
            return
        try:
            self._write(self._path(key), packed(run))
        except OSError as error:
            self._broken = True
            warnings.warn(
                f"{self._folder}: cannot store runs: {error.strerror}; the results are right, but the next command "
                f"computes them again; make room, or set {VARIABLE} to another folder",
                stacklevel=2,
            )

    def _path(self, key: str) -> Path:
        return self._folder / key[0] / key[1:]

    def _write(self, path: Path, content: bytes) -> None:
        if len(content) > self._shelf_bytes:
            return
        drafts = self._folder / PARTIAL
        drafts.mkdir(parents=True, exist_ok=True)
        number, draft = tempfile.mkstemp(dir=drafts)
        if not self._writes:
            self._writes = True
            _sweep(drafts, os.stat(draft).st_mtime)
        try:
            with open(number, "wb") as file:
                file.write(hashlib.sha256(content).digest())
                file.write(content)
            path.parent.mkdir(exist_ok=True)
            os.replace(draft, path)
        except BaseException:
            Path(draft).unlink(missing_ok=True)
            raise
        self._make_room(path.parent)

    def _make_room(self, shelf: Path) -> None:
        """Remove what was used least recently."""
        found = []
        for entry in os.scandir(shelf):
            with suppress(FileNotFoundError):  # another process makes room too
                found.append((entry.stat().st_mtime, entry.stat().st_size, entry.path))
        excess = sum(size for _, size, _ in found) - self._shelf_bytes
        for _, size, path in sorted(found) if excess > 0 else ():
            if excess > 0:
                Path(path).unlink(missing_ok=True)
                excess -= size


def _sweep(drafts: Path, now_s: float) -> None:
    """Remove what killed processes have left."""
    for draft in drafts.iterdir():
        with suppress(FileNotFoundError):
            if now_s - draft.stat().st_mtime > ABANDONED_S:
                draft.unlink()
