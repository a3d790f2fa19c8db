"""Stop a grading that takes too much memory. This needs Linux; elsewhere only the limits on sizes and events apply."""

import mmap
from contextlib import suppress
from pathlib import Path

MAX_MEMORY_BYTES = 10**9


def resident_bytes() -> int:
    """Return the resident memory of this process plus that of its largest worker, or 0 if it is unknown."""
    with suppress(OSError):  # there is no /proc, or a process has just ended
        workers = [
            pid for file in Path("/proc/self/task").glob("*/children") for pid in file.read_text("ascii").split()
        ]
        own, *others = (int(Path("/proc", pid, "statm").read_text("ascii").split()[1]) for pid in ("self", *workers))
        return (own + max(others, default=0)) * mmap.PAGESIZE
    return 0


class MemoryWatch:
    """Raises MemoryError when it is called after memory has grown by more than `MAX_MEMORY_BYTES`."""

    def __init__(self) -> None:
        self._before = resident_bytes()

    def __call__(self, progress: object) -> None:
        self._before = self._before or resident_bytes()
        if self._before and resident_bytes() - self._before > MAX_MEMORY_BYTES:
            raise MemoryError
