"""Reserve address space for large tables, of which a run touches only a small part."""

import errno
import gc
import mmap
import platform
import sys
import weakref
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from sim.core.address_space.limits import MemoryLimitError, is_caused_by_limit, is_limited, memory_advice

if TYPE_CHECKING:
    import numpy as np

_HAS_GENERIC_FLAGS = sys.platform == "linux" and platform.machine() in ("x86_64", "aarch64")
MAP_NORESERVE: int = getattr(mmap, "MAP_NORESERVE", 0)
"""Without this flag, Linux refuses a mapping that exceeds RAM plus swap. Not every platform has it."""
_RARE_COLLECTION_OBJECTS = 20_000
_SMALL_ARRAY_BYTES = 4 << 20
"""The size from which NumPy asks for huge pages."""
_HUGE_PAGE_BYTES = 2 << 20


def reserve_zeroed(size: int, huge_page_ranges: Sequence[tuple[int, int]] = ()) -> mmap.mmap | memoryview:
    """Return `size` zero bytes, whose pages take memory only once they are touched. Raises: DsimError.

    `huge_page_ranges` gives the offset and length of the parts that should get huge pages; the rest gets small ones.
    Under a limit on the address space, the bytes count against it only as far as they are touched.
    """
    if _maps_on_demand():
        from sim.core.address_space.on_demand import reserve_on_demand

        if (memory := reserve_on_demand(size, huge_page_ranges)) is not None:
            return memory
    for is_retry in (False, True):
        if is_retry:
            gc.collect()  # a cancelled run may hold its tables in a reference cycle
        try:
            return _map_zeroed(size, huge_page_ranges)
        except (MemoryError, OSError) as error:
            if not is_out_of_memory(error):
                raise
    problem = f"cannot reserve {size / 1e9:.2g} GB of address space for the tables of a run"
    raise MemoryLimitError(f"{problem}: {memory_advice()}")


def sparse_zeros(count: int, kind: Any, part_starts: Sequence[int] = (0,)) -> np.ndarray:
    """Return `np.zeros(count, kind)` for an array of which a run may touch only a small part. Raises: DsimError.

    The array consists of parts that begin at the ascending indices `part_starts`, and fill up from there. Each begins
    with small pages, so that a few rows do not take a huge page.
    """
    import numpy as np  # `dsim --version` imports this module

    row_bytes = np.dtype(kind).itemsize
    if count * row_bytes < _SMALL_ARRAY_BYTES or sys.platform != "linux":
        return np.zeros(count, kind)
    huge_page_ranges = []
    for first, end in pairwise([*part_starts, count]):
        start = -(-first * row_bytes // _HUGE_PAGE_BYTES) * _HUGE_PAGE_BYTES + _HUGE_PAGE_BYTES
        if (length := end * row_bytes - start) >= _HUGE_PAGE_BYTES:
            huge_page_ranges.append((start, length // _HUGE_PAGE_BYTES * _HUGE_PAGE_BYTES))
    return np.frombuffer(reserve_zeroed(count * row_bytes, huge_page_ranges), kind)


def _maps_on_demand() -> bool:
    return _HAS_GENERIC_FLAGS and sys.maxsize > 2**32 and is_limited()


def _map_zeroed(size: int, huge_page_ranges: Iterable[tuple[int, int]]) -> mmap.mmap | memoryview:
    if sys.platform == "win32":
        from sim.core.sparse_file import map_sparse_file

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
    is_refused = isinstance(error, MemoryError) or (isinstance(error, OSError) and error.errno == errno.ENOMEM)
    return is_refused or is_caused_by_limit(error)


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


def collect_after_run(blocks_before: int) -> None:
    """Free the reference cycles of a run, which began with `blocks_before` from `sys.getallocatedblocks`.

    Young cycles are cheap to free. Those of a long run have reached the oldest generation, which Python would scan only
    several runs later. Python's own rule for that scan keeps its cost linear: the heap must have grown by a quarter.
    """
    gc.collect(1)
    if sys.getallocatedblocks() > 1.25 * blocks_before:
        gc.collect()


def trim_heap() -> None:
    """Return the free pages in glibc's heap to the system. A run's tables cannot reuse them."""
    import ctypes

    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        trim(ctypes.c_size_t(0))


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
