"""Slab classes and the memory that an item occupies (`slabs_init` in slabs.c, `do_item_alloc` in items.c)."""

from sim.core.compiled.jit import kernel

PAGE = float(1 << 20)
SMALLEST_CHUNK, LARGEST_CHUNK = 96, PAGE / 2.0
MAX_SLAB_CLASSES = 63
ITEM_BYTES = 71.0
"""Overhead per item: a 48-byte header, 8 bytes for compare-and-swap, a 12-character key, and the terminators."""


def chunk_sizes(growth: float) -> tuple[float, ...]:
    """Return the chunk size of each slab class in bytes, ascending, as `memcached -vv` prints them."""
    sizes: list[float] = []
    size = SMALLEST_CHUNK
    while size < LARGEST_CHUNK / growth and len(sizes) < MAX_SLAB_CLASSES - 1:
        size += -size % 8
        sizes.append(float(size))
        size = int(size * growth)
    return *sizes, LARGEST_CHUNK


@kernel()
def slab_class_of(chunks, item_bytes):
    """Return the first slab class whose chunks are large enough, or else the last."""
    number = 0
    while chunks[number] < min(item_bytes, LARGEST_CHUNK):
        number += 1
    return number


@kernel()
def allocated_bytes(chunks, item_bytes):
    """Return the bytes that an item occupies: one chunk, or a chain of the largest chunks plus one for the rest."""
    whole = (item_bytes - 1.0) // LARGEST_CHUNK * LARGEST_CHUNK
    return whole + chunks[slab_class_of(chunks, item_bytes - whole)]


@kernel()
def page_bytes(chunk_bytes):
    """Return the total size of the chunks that fit into one page."""
    return PAGE // chunk_bytes * chunk_bytes
