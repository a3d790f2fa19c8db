"""The classes of chunks, and what an item takes of them (`slabs_init` in slabs.c, `do_item_alloc` in items.c)."""

from __future__ import annotations

from sim.core.compiled.jit import kernel

PAGE = float(1 << 20)
SMALLEST_CHUNK, LARGEST_CHUNK = 96, PAGE / 2.0
MOST_CLASSES = 63
ITEM_BYTES = 71.0
"""Beside the answer: a header of 48 bytes, 8 for compare-and-swap, a key of 12 letters, and the ends of both texts."""


def chunk_sizes(growth: float) -> tuple[float, ...]:
    """Bytes, rising: what `memcached -vv` prints."""
    sizes: list[float] = []
    size = SMALLEST_CHUNK
    while size < LARGEST_CHUNK / growth and len(sizes) < MOST_CLASSES - 1:
        size += -size % 8
        sizes.append(float(size))
        size = int(size * growth)
    return *sizes, LARGEST_CHUNK


@kernel()
def class_of(chunks, item_bytes):
    """The first class whose chunks are large enough, or else the last."""
    number = 0
    while chunks[number] < min(item_bytes, LARGEST_CHUNK):
        number += 1
    return number


@kernel()
def taken_bytes(chunks, item_bytes):
    """One chunk. A larger item is a chain of the largest ones, and of a smaller one for the rest."""
    whole = (item_bytes - 1.0) // LARGEST_CHUNK * LARGEST_CHUNK
    return whole + chunks[class_of(chunks, item_bytes - whole)]


@kernel()
def page_bytes(chunk_bytes):
    """What the chunks of one page have together."""
    return PAGE // chunk_bytes * chunk_bytes
