"""Reserve address space for large tables, of which a run touches only a small part."""

from __future__ import annotations

import errno
import gc
import mmap
import platform
import sys
import weakref
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError

_HAS_GENERIC_FLAGS = sys.platform == "linux" and platform.machine() in ("x86_64", "aarch64")
MAP_NORESERVE: int = getattr(mmap, "MAP_NORESERVE", 0x4000 if _HAS_GENERIC_FLAGS else 0)
"""Without this flag, Linux refuses a mapping that exceeds RAM plus swap. Python 3.11 lacks the constant; the value is
that of Linux's `asm-generic/mman.h`."""
_RARE_COLLECTION_OBJECTS = 20_000

ADDRESS_SPACE_GB = 6
"""The address space that one worker needs: the kernel's tables, the traces, the histograms and the libraries."""


def reserve_zeroed(size: int, huge_page_ranges: Iterable[tuple[int, int]] = ()) -> mmap.mmap | memoryview:
    """Return `size` zero bytes, whose pages take memory only once they are touched. Raises: DsimError.

    `huge_page_ranges` gives the offset and length of the parts that should get huge pages; the rest gets small ones.
    """
    for is_retry in (False, True):
        if is_retry:
            gc.collect()  # a cancelled run may hold its tables in a reference cycle
        try:
            return _map_zeroed(size, huge_page_ranges)
        except (MemoryError, OSError) as error:
            if not is_out_of_memory(error):
                raise
    raise DsimError(f"cannot reserve {size / 1e9:.2g} GB of address space for the tables of a run: {memory_advice()}")


def _map_zeroed(size: int, huge_page_ranges: Iterable[tuple[int, int]]) -> mmap.mmap | memoryview:
    if sys.platform == "win32":
        from sim.core._sparse_file import map_sparse_file

        with suppress(OSError):  # without a sparse file, all of the memory is committed
            return map_sparse_file(size)
    if not hasattr(mmap, "MADV_HUGEPAGE"):
        import numpy as np  # `dsim --version` imports this module

        return np.zeros(size, "u1").data
    memory = mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | MAP_NORESERVE)
    with suppress(OSError):  # only a hint, which a kernel without transparent huge pages refuses: madvise(2)
        memory.madvise(mmap.MADV_NOHUGEPAGE)
        for start, length in huge_page_ranges:
            memory.madvise(mmap.MADV_HUGEPAGE, start, length)
    return memory


def is_out_of_memory(error: BaseException) -> bool:
    return isinstance(error, MemoryError) or (isinstance(error, OSError) and error.errno == errno.ENOMEM)


def memory_advice() -> str:
    """Return what to do about a failed allocation, naming the limits that are set on this process."""
    if limits := " and ".join(_memory_limits()):
        return f"{limits}; raise the limit to {ADDRESS_SPACE_GB} GB for each worker, or use fewer --workers"
    return "use fewer --workers or a smaller system, or add memory or swap"


def _memory_limits() -> Iterator[str]:
    with suppress(ImportError):  # Windows and Pyodide have no such limits
        import resource

        for kind, name, flag in (resource.RLIMIT_AS, "address space", "v"), (resource.RLIMIT_DATA, "data size", "d"):
            if (limit := resource.getrlimit(kind)[0]) != resource.RLIM_INFINITY:
                yield f"the {name} is limited to {limit / 1e9:.1f} GB (ulimit -{flag})"
    with suppress(OSError):
        if Path("/proc/sys/vm/overcommit_memory").read_bytes().strip() == b"2":
            yield "the system's commit limit counts untouched memory too (vm.overcommit_memory=2)"


def watch_memory(view: Any) -> weakref.ref[Any]:
    """Return a weak reference to the object that owns the memory of a NumPy array or record."""
    while (base := view.obj if isinstance(view, memoryview) else getattr(view, "base", None)) is not None:
        view = base
    return weakref.ref(view)


def collect_until_freed(memory: weakref.ref[Any]) -> None:
    """Collect garbage while the memory is in use, from the youngest generation on: the oldest takes long to scan."""
    for generation in range(3):
        if memory() is not None:
            gc.collect(generation)


@contextmanager
def rare_garbage_collection() -> Iterator[None]:
    """Collect the youngest generation less often, so that most objects of a run die before they are scanned.

    With Python's default, a run with many control messages promotes enough of them to have all modules scanned too.
    """
    before = gc.get_threshold()
    if not 0 < before[0] < _RARE_COLLECTION_OBJECTS:
        yield
        return
    gc.set_threshold(_RARE_COLLECTION_OBJECTS, *before[1:])
    try:
        yield
    finally:
        if gc.get_threshold()[0] == _RARE_COLLECTION_OBJECTS:  # otherwise, other code has chosen its own meanwhile
            gc.set_threshold(*before)


@contextmanager
def paused_garbage_collection() -> Iterator[None]:
    """Pause the cyclic garbage collector while many lasting objects are built. Its scans take a third of that time."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
