"""Zeroed buffers that count against a limit on the address space only as far as they are touched.

The kernel's tables lie at compiled offsets, and span 4 GB. Here such a buffer is only a range of addresses that nothing
else uses, and the first access to each part of it maps that part (`fault_handler`). So the same machine code runs with
and without a limit, no run is repeated, and a new table needs no rule for its growth.

A signal handler cannot raise an exception. Instead, growth interrupts the kernel, and `check_headroom` then ends the
run while there is still room.
"""

__lazy_modules__ = ["sim.core.address_space.fault_handler"]

import ctypes
import gc
import re
import weakref
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path
from threading import RLock, get_ident

from sim.core.address_space.fault_handler import CHUNK_BYTES, HUGE_PAGES, SMALL_PAGES, FaultHandler
from sim.core.address_space.limits import MemoryLimitError, free_bytes, memory_advice

HEADROOM_BYTES = 100_000_000
"""The address space that must stay free, for what a run touches between two checks."""
_MAX_AREA_BYTES = 1 << 40
_MAPS = Path("/proc/self/maps")


class _Area:
    """The range of addresses from which all buffers are taken."""

    def __init__(self) -> None:
        self._start, size = _find_unused_range()
        self._chunks = bytearray(size // CHUNK_BYTES)
        self.handler = FaultHandler(self._start, self._chunks)
        self.threads: dict[int, int] = {}
        """The thread that has reserved each buffer, by the buffer's first chunk."""
        self.most_threads = 1
        """The most threads that have had buffers at the same time."""

    def reserve(self, states: bytes) -> memoryview | None:
        """Return a buffer whose chunks have these states, or None if the area is full."""
        first = self._chunks.find(bytes(len(states)))
        if first < 0:
            return None
        self.threads[first] = get_ident()
        self.most_threads = max(self.most_threads, len(set(self.threads.copy().values())))
        self._chunks[first : first + len(states)] = states
        buffer = (ctypes.c_char * (len(states) * CHUNK_BYTES)).from_address(self._start + first * CHUNK_BYTES)
        weakref.finalize(buffer, self._release, first, len(states)).atexit = False  # a daemon thread may still use it
        self.handler.install(out_of_memory_message())
        return memoryview(buffer).cast("B")

    def _release(self, first: int, count: int) -> None:
        with _lock:
            address, size = self._start + first * CHUNK_BYTES, count * CHUNK_BYTES
            ctypes.CDLL(None).munmap(ctypes.c_void_p(address), ctypes.c_size_t(size))
            self._chunks[first : first + count] = bytes(count)
            del self.threads[first]
            if not self.threads:
                self.handler.uninstall()


_area: _Area | None = None
_lock = RLock()  # the garbage collector can release a buffer while another one is being reserved


def _find_unused_range() -> tuple[int, int]:
    """Return the start and size of a range in the middle of the widest gap between this process's mappings.

    Linux places each new mapping next to existing ones, and the gap is tens of terabytes wide on x86-64. A process with
    a limit therefore never reaches its middle.
    """
    mappings = re.findall(rb"(?m)^(\w{1,14})-(\w+)", _MAPS.read_bytes())  # longer addresses are the system's own
    edges = [(0, 0), *((int(start, 16), int(end, 16)) for start, end in mappings)]
    gap_size, gap_start = max((start - end, end) for (_, end), (start, _) in pairwise(edges))
    return (gap_start + gap_size // 2) // CHUNK_BYTES * CHUNK_BYTES, min(gap_size // 4, _MAX_AREA_BYTES)


def reserve_on_demand(size: int, huge_page_ranges: Iterable[tuple[int, int]]) -> memoryview | None:
    """Return `size` zero bytes, or None if no range of addresses can be found for them. Raises: MemoryLimitError.

    `huge_page_ranges` gives the offset and length of the parts that should get huge pages.
    """
    global _area
    check_headroom()
    states = bytearray([SMALL_PAGES]) * -(-size // CHUNK_BYTES)
    for start, length in huge_page_ranges:
        whole_chunks = range(-(-start // CHUNK_BYTES), (start + length) // CHUNK_BYTES)
        states[whole_chunks.start : whole_chunks.stop] = [HUGE_PAGES] * len(whole_chunks)
    with _lock:
        if _area is None and _MAPS.exists():
            _area = _Area()
        buffer = _area.reserve(bytes(states)) if _area else None
    return None if buffer is None else buffer[:size]


def check_headroom() -> None:
    """Raise MemoryLimitError if this process is close to a limit on its address space."""
    if free_bytes() < HEADROOM_BYTES:
        gc.collect()  # a cancelled run may hold its tables in a reference cycle
        if free_bytes() < HEADROOM_BYTES:
            raise MemoryLimitError(out_of_memory_message())


def out_of_memory_message() -> str:
    """Return the message for a failed allocation, with advice."""
    return f"there is not enough memory; {memory_advice(_area.most_threads if _area else 1)}"


@contextmanager
def flagging_growth(flag_address: int) -> Iterator[Callable[[], None] | None]:
    """Set the 64-bit integer at an address to 1 whenever this thread makes a buffer grow.

    If any buffer grows on demand, this yields a function to call after the user's code, which may have blocked signals
    or enabled `faulthandler`.
    """
    if _area is None or not _area.threads:
        yield None
        return
    handler = _area.handler
    with _lock:
        handler.install(out_of_memory_message())
    with handler.setting_flag(flag_address):
        try:
            yield handler.reinstall
        finally:
            handler.reinstall()
