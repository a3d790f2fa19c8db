"""Reserve address space for large tables, of which a run touches only a small part."""

from __future__ import annotations

import mmap
import platform
import sys
from collections.abc import Iterable
from contextlib import suppress

import numpy as np

_HAS_GENERIC_FLAGS = sys.platform == "linux" and platform.machine() in ("x86_64", "aarch64")
MAP_NORESERVE: int = getattr(mmap, "MAP_NORESERVE", 0x4000 if _HAS_GENERIC_FLAGS else 0)
"""Without this flag, Linux refuses a mapping that exceeds RAM plus swap. Python 3.11 lacks the constant; the value is
that of Linux's `asm-generic/mman.h`."""


def reserve_zeroed(size: int, huge_page_ranges: Iterable[tuple[int, int]] = ()) -> mmap.mmap | memoryview:
    """Return `size` zero bytes, whose pages take memory only once they are touched. Raises: MemoryError.

    `huge_page_ranges` gives the offset and length of the parts that should get huge pages; the rest gets small ones.
    """
    if not hasattr(mmap, "MADV_HUGEPAGE"):
        return np.zeros(size, "u1").data
    memory = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | MAP_NORESERVE)
    with suppress(OSError):  # only a hint, which a kernel without transparent huge pages refuses: madvise(2)
        memory.madvise(mmap.MADV_NOHUGEPAGE)
        for start, length in huge_page_ranges:
            memory.madvise(mmap.MADV_HUGEPAGE, start, length)
    return memory
