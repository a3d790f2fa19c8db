"""Track folders that are still being written, and remove those that killed processes left behind.

A writer holds a lock on a file in its folder. The operating system releases the lock however the process ends, so the
next process that writes nearby can tell that the folder is abandoned, and removes it.
"""

import os
import shutil
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from weakref import finalize

if sys.platform != "win32":
    import fcntl

WRITER = ".writer"
"""Name of the lock file."""
PARTIAL = ".partial-"
SCRATCH = "dsim-"
ABANDONED_S = 600
"""Age in seconds at which a partial folder without a lock file counts as abandoned."""
YOUNG_S = 1.0
"""A lock file younger than this many seconds may not be locked yet."""

_held: dict[Path, int] = {}
"""The descriptor of the lock file of each folder that this process is writing."""


def lock_folder(folder: Path) -> None:
    """Mark a folder as being written. On a file system without locks, other processes judge by the folder's age whether
    it is abandoned."""
    marker = folder / WRITER
    descriptor = os.open(marker, os.O_CREAT | os.O_RDWR)
    _held[folder] = descriptor
    if sys.platform != "win32":  # on Windows an open file cannot be removed, which works like a lock
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            marker.unlink()


def unlock_folder(folder: Path) -> None:
    """Release the lock of a folder that is finished or about to be removed."""
    if (descriptor := _held.pop(folder, None)) is not None:
        os.close(descriptor)
        with suppress(OSError):
            (folder / WRITER).unlink()


def remove_unfinished_folders() -> None:
    """Remove the folders that this process was still writing; called when it exits."""
    for folder in list(_held):
        unlock_folder(folder)  # Windows cannot remove an open file
        shutil.rmtree(folder, ignore_errors=True)


def remove_abandoned_folders(new: Path, name: str = "") -> None:
    """Remove the unfinished folders that killed processes left next to the folder `new`. A folder without a lock file
    is removed only if it was meant to become `name`."""
    now_s = new.stat().st_mtime
    for entry in os.scandir(new.parent):
        folder = Path(entry.path)
        is_ours = entry.name.startswith(SCRATCH) or (entry.name.startswith(".") and PARTIAL in entry.name)
        with suppress(OSError):  # another process may remove it too, or another user owns it
            if is_ours and entry.is_dir(follow_symlinks=False) and _is_abandoned(folder, f".{name}{PARTIAL}", now_s):
                shutil.rmtree(folder, ignore_errors=True)


def _is_abandoned(folder: Path, start: str, now_s: float) -> bool:
    marker = folder / WRITER
    if not marker.exists():
        return folder.name.startswith(start) and now_s - folder.stat().st_mtime > ABANDONED_S
    if now_s - marker.stat().st_mtime < YOUNG_S:
        return False
    if sys.platform == "win32":
        marker.unlink()
        return True
    descriptor = os.open(marker, os.O_RDWR)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    finally:
        os.close(descriptor)
    return True


class ScratchFolder(TemporaryDirectory[str]):
    """A temporary folder that a later process removes if this one is killed."""

    def __init__(self) -> None:
        super().__init__(prefix=SCRATCH, ignore_cleanup_errors=True)
        folder = Path(self.name)
        lock_folder(folder)
        remove_abandoned_folders(folder)
        self._release = finalize(self, unlock_folder, folder)

    def cleanup(self) -> None:
        self._release()
        with suppress(OSError):  # on Windows, a file may still be open after an error
            super().cleanup()
        with suppress(OSError):  # if the folder is left, a later process removes it as abandoned
            Path(self.name, WRITER).touch()


def create_partial_folder(target: Path, beside: Path) -> Path:
    """Create and lock a hidden folder in `beside` that will be renamed to `target`."""
    partial = Path(tempfile.mkdtemp(prefix=f".{target.name}{PARTIAL}", dir=beside))
    lock_folder(partial)
    remove_abandoned_folders(partial, target.name)
    return partial
