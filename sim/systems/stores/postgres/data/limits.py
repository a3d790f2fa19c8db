"""The keys and rows that PostgreSQL refuses whatever the types of their columns, as measured on PostgreSQL 15."""

import zlib
from collections.abc import Iterable

from sim.systems.stores.postgres.data.errors import CharacterNotInRepertoire, ProgramLimitExceeded
from sim.systems.stores.postgres.data.rows import Row

MAX_INDEXED_BYTES = 2692
"""The longest text in an entry of a B-tree, after compression."""
BEST_COMPRESSION = 87
"""The factor by which PostgreSQL compresses one repeated letter."""


def check_row(key: object, row: Row) -> None:
    """Check a row and its key, or an entry of a unique index. Raises: DatabaseError."""
    check_texts((key, row))
    parts = key if isinstance(key, tuple) else (key,)
    if sum(_indexed_bytes(part) for part in parts if isinstance(part, str | bytes)) > MAX_INDEXED_BYTES:
        raise ProgramLimitExceeded(f"the key {key!r:.40} exceeds the {MAX_INDEXED_BYTES} bytes of an index row")


def check_texts(values: Iterable[object]) -> None:
    """Refuse NUL characters, also inside arrays and JSON. Raises: DatabaseError."""
    pending, visited = list(values), set[int]()
    while pending:
        value = pending.pop()
        if isinstance(value, str) and "\0" in value:
            raise CharacterNotInRepertoire(f"the text {value!r:.40} contains a NUL character")
        if isinstance(value, (dict, list, tuple)) and id(value) not in visited:
            visited.add(id(value))
            pending += value.values() if isinstance(value, dict) else value


def _indexed_bytes(value: str | bytes) -> float:
    """Estimate the compressed size. Deflate with fixed codes stands in for PostgreSQL's own method."""
    data = value.encode(errors="replace") if isinstance(value, str) else value
    if len(data) <= MAX_INDEXED_BYTES:
        return len(data)
    compressor = zlib.compressobj(strategy=zlib.Z_FIXED)
    return max(len(compressor.compress(data) + compressor.flush()), len(data) / BEST_COMPRESSION)
