"""The run store: a cache of finished runs in the user's cache folder.

Each file holds a checksum followed by one serialized run, and no code. Files are written atomically, and the least
recently used are evicted when the store is full. The environment variable DSIM_STORE names another folder, or `off`.
"""

__lazy_modules__ = ["sim.experiment.running.serialization"]

import hashlib
import os
import tempfile
import warnings
from contextlib import suppress
from pathlib import Path

from sim.core.cache import cache_root
from sim.core.compiled.declarations import BOUNDS_CHECKED, INTERPRETED
from sim.core.unfinished_folders import ABANDONED_S
from sim.engine.observed.run import Run
from sim.experiment.running.serialization import pack_run, unpack_run

VARIABLE = "DSIM_STORE"
OFF = "off"
MOST_BYTES = 2 * 10**9
SHARDS = 16
"""Number of subfolders. Each stays below its share of `MOST_BYTES`, so that no write has to scan all runs."""
SCANS_PER_SHARD = 64
"""Mean number of scans for eviction while writes add up to the size limit of one shard. The checksum of a run decides
whether its write is followed by a scan, so processes need no shared counter."""
EVICT_DOWN_TO = 7 / 8
"""Share of its size limit that a shard keeps after a scan. The next scan comes before the rest is used up with a
probability of 1 - exp(-8)."""
PARTIAL = "partial"
CHECKSUM_BYTES = hashlib.sha256().digest_size


def open_store() -> RunStore | None:
    """Return the user's run store, or None if it is off or the kernel is being debugged (NUMBA_DISABLE_JIT,
    NUMBA_BOUNDSCHECK)."""
    setting = os.environ.get(VARIABLE)
    if setting == OFF or INTERPRETED or BOUNDS_CHECKED:
        return None
    with suppress(RuntimeError):  # a user without a home
        return RunStore(Path(setting) if setting else cache_root() / "runs")
    return None


class RunStore:
    """A folder of runs, addressed by hexadecimal keys."""

    def __init__(self, folder: Path, most_bytes: int = MOST_BYTES) -> None:
        self._folder = folder
        self._shard_bytes = most_bytes // SHARDS
        self._writes = False
        self._broken = False

    def load_run(self, key: str) -> Run | None:
        """Return the stored run, or None if it is missing or damaged."""
        path = self._run_path(key)
        try:
            data = path.read_bytes()
            os.utime(path)
        except OSError:
            return None
        content = memoryview(data)[CHECKSUM_BYTES:]
        if hashlib.sha256(content).digest() != data[:CHECKSUM_BYTES]:
            return None
        with suppress(ValueError):
            return unpack_run(content)
        return None

    def save_run(self, key: str, run: Run) -> None:
        """Store a run. If that fails, warn once and store nothing more."""
        if self._broken:
            return
        try:
            self._write(self._run_path(key), pack_run(run))
        except OSError as error:
            self._broken = True
            warnings.warn(
                f"{self._folder}: cannot store runs: {error.strerror}; the results are right, but the next command "
                f"computes them again; free disk space, or set {VARIABLE} to another folder",
                stacklevel=2,
            )

    def _run_path(self, key: str) -> Path:
        return self._folder / key[0] / key[1:]

    def _write(self, path: Path, content: bytes) -> None:
        if len(content) > self._shard_bytes:
            return
        drafts = self._folder / PARTIAL
        checksum = hashlib.sha256(content).digest()
        drafts.mkdir(parents=True, exist_ok=True)
        number, draft = tempfile.mkstemp(dir=drafts)
        if not self._writes:
            self._writes = True
            _remove_abandoned(drafts, os.stat(draft).st_mtime)
        try:
            with open(number, "wb") as file:
                file.write(checksum)
                file.write(content)
            path.parent.mkdir(exist_ok=True)
            os.replace(draft, path)
        except BaseException:
            Path(draft).unlink(missing_ok=True)
            raise
        if int.from_bytes(checksum[:8]) / 2**64 * self._shard_bytes < SCANS_PER_SHARD * len(content):
            self._evict(path.parent)

    def _evict(self, shard: Path) -> None:
        """Delete the least recently used runs until the shard is at `EVICT_DOWN_TO` of its size limit."""
        found = []
        for entry in os.scandir(shard):
            with suppress(FileNotFoundError):  # another process may be evicting too
                found.append((entry.stat().st_mtime, entry.stat().st_size, entry.path))
        excess = sum(size for _, size, _ in found) - EVICT_DOWN_TO * self._shard_bytes
        for _, size, path in sorted(found) if excess > 0 else ():
            if excess > 0:
                Path(path).unlink(missing_ok=True)
                excess -= size


def _remove_abandoned(drafts: Path, now_s: float) -> None:
    """Delete the partial files that killed processes left behind."""
    for draft in drafts.iterdir():
        with suppress(FileNotFoundError):
            if now_s - draft.stat().st_mtime > ABANDONED_S:
                draft.unlink()
