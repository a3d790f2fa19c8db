"""Keep compressed data in memory up to a limit, and the rest in a temporary file."""

import os
import tempfile
import zlib
from contextlib import suppress
from threading import Lock
from typing import IO, NamedTuple
from weakref import finalize

MOST_BYTES_IN_MEMORY = 16 * 2**20


class _Extent(NamedTuple):
    offset: int
    length: int


class Spool:
    """An append-only list of byte strings. Its file has no name, so even a killed process leaves nothing behind."""

    def __init__(self, compressed: tuple[bytes, ...] = ()) -> None:
        self._entries: list[bytes | _Extent] = []
        self._file: IO[bytes] | None = None
        self._lock = Lock()
        self.bytes_in_memory = 0
        for content in compressed:
            self._keep(content)

    def __reduce__(self) -> tuple[type[Spool], tuple[tuple[bytes, ...]]]:
        return Spool, (tuple(map(self._compressed, self._entries)),)

    def append(self, content: bytes) -> int:
        """Add an entry, and return its number."""
        self._keep(zlib.compress(content, zlib.Z_BEST_SPEED))
        return len(self._entries) - 1

    def read(self, number: int) -> bytes:
        return zlib.decompress(self._compressed(self._entries[number]))

    def _keep(self, content: bytes) -> None:
        extent = self._write(content) if self.bytes_in_memory + len(content) > MOST_BYTES_IN_MEMORY else None
        self._entries.append(extent or content)
        if extent is None:
            self.bytes_in_memory += len(content)

    def _write(self, content: bytes) -> _Extent | None:
        """Append to the file. Return None if the disk is full or read-only, which must not end a long computation."""
        with self._lock, suppress(OSError):
            if self._file is None:
                self._file = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115 (it lives as long as the spool)
                finalize(self, self._file.close)
            offset = self._file.seek(0, os.SEEK_END)
            if self._file.write(content) == len(content):
                return _Extent(offset, len(content))
        return None

    def _compressed(self, entry: bytes | _Extent) -> bytes:
        if isinstance(entry, bytes):
            return entry
        assert self._file is not None
        with self._lock:
            self._file.seek(entry.offset)
            return self._file.read(entry.length)
