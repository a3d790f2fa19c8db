"""Large zeroed buffers in WebAssembly, where `mmap` writes every page and memory never returns to the system.

A buffer comes from new memory, whose pages cost nothing until they are written. The next run reuses it, after the
written pages have been cleared.
"""

import ctypes
import gc
import weakref
from collections.abc import Iterable
from typing import Any

from sim.core.compiled.addresses import integers_at
from sim.core.compiled.jit import CompilationUnit, i8, u8, void

PAGE_WORDS = 512
GAP_WORDS = 16 * PAGE_WORDS
"""The used part of a dense range contains fewer consecutive zero words than this."""
MEMORY = CompilationUnit("memory")
_unused: dict[int, list[int]] = {}
"""The addresses of released buffers, by their size in bytes."""


@MEMORY.entry(void, u8, i8, i8)
def clear_written_pages(address, length, gap):
    """Zero those pages of `length` words that are not zero. Stop after `gap` consecutive words that are."""
    words, start, written = integers_at(address, length), 0, 0
    while start < length and start - written < gap:
        end, bits = min(start + PAGE_WORDS, length), 0
        for word in range(start, end):
            bits |= words[word]
        if bits != 0:
            for word in range(start, end):
                words[word] = 0
            written = end
        start = end


def zeroed_buffer(size: int, dense: Iterable[tuple[int, int]] = ()) -> Any:
    """Return a buffer of `size` zero bytes. Raises: MemoryError.

    `dense` has the offset and length of ranges that are filled from their start, so that their rest need not be read.
    All numbers are multiples of 8.
    """
    if _unused.get(size) == []:
        gc.collect()  # a finished run may hold its buffer in a reference cycle
    if unused := _unused.setdefault(size, []):
        _clear(address := unused.pop(), size, dense)
    else:
        address = _grow_memory(size)
    buffer = (ctypes.c_char * size).from_address(address)
    weakref.finalize(buffer, unused.append, address)
    return buffer


def _clear(address: int, size: int, dense: Iterable[tuple[int, int]]) -> None:
    clear, done = MEMORY.callable(clear_written_pages), 0
    for offset, length in [*sorted(dense), (size, 0)]:
        clear(address + done, (offset - done) // 8, size)
        clear(address + offset, length // 8, GAP_WORDS)
        done = offset + length


def _grow_memory(size: int) -> int:
    """Return the address of `size` bytes that were never used, at the start of a page."""
    page, sbrk = 8 * PAGE_WORDS, ctypes.CDLL(None).sbrk
    sbrk.restype = ctypes.c_uint32
    address: int = sbrk(size + page)
    if address == 0xFFFFFFFF:
        raise MemoryError
    return address + -address % page
