"""Stream JSON documents from files and standard input, in pieces small enough to hold in memory.

A file may hold one document or many, with or without line breaks, and may be compressed. A document that is too large
to parse at once is yielded in pieces of the same shape: `{"data": [a, b]}` as `{"data": [a]}` and `{"data": [b]}`.
"""

from __future__ import annotations

import codecs
import gzip
import io
import json
import re
import sys
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache
from itertools import chain
from pathlib import Path
from typing import IO, Any

from sim.core.encodings import encoding_of
from sim.core.errors import DsimError

STANDARD_INPUT = "-"
CHUNK = 1 << 22
"""Buffer size in characters. A JSON value longer than this is split into pieces."""
MAX_DEPTH = 12
GZIP, ZSTD, ZIP = b"\x1f\x8b", b"\x28\xb5\x2f\xfd", b"PK\x03\x04"
TRACE_FILE_NAME = re.compile(r"\.(json|jsonl|ndjson|otlp|zst|zstd)(\.|$)", re.IGNORECASE)
"""Matches the names of the files in a folder that are read as traces."""
NEEDED_FIRST = ("resource", "processes")
"""JSON members that identify the source of the spans beside them, and so must come first."""
_SPACE = re.compile(r"[\s\ufeff]*")
_BEGUN = re.compile(r"[\w.+\\-]{0,12}\s*")
"""Matches a truncated word, number or escape at the end of a text."""
_parse = json.JSONDecoder().raw_decode


class TruncatedFileError(DsimError):
    """Raised when a file ends in the middle of a document, for example because it is still being written."""


def first_bytes(file: Path, most: int) -> bytes:
    """Return the first `most` decompressed bytes of a file, without consuming standard input. Raises: DsimError."""
    if str(file) == STANDARD_INPUT:
        return standard_input().peek(most)[:most]
    try:
        with file.open("rb") as raw:
            if not raw.peek(8).startswith((GZIP, ZSTD, ZIP)):
                return raw.read(most)
            return next(_decompress(raw, file), b"")[:most]
    except TruncatedFileError:
        return b""
    except OSError as error:
        raise DsimError(f"{file}: cannot be read ({error.strerror})") from None


def stream_documents(
    file: Path, decode_line: Callable[[str], Any], on_bytes: Callable[[int], None], is_binary: Callable[[bytes], bool]
) -> Iterator[Any]:
    """Yield the JSON documents of a file.

    Args:
        decode_line: decodes a line faster than the general parser, or returns None.
        on_bytes: called with the number of bytes read so far.
        is_binary: if true for the file's first bytes, the only document is an iterator of its decompressed bytes.

    Raises: DsimError; TruncatedFileError after all complete documents.
    """
    with _open_input(file) as raw:
        chunks = _decompress(raw, file)
        first = next(chunks, b"")
        chunks = chain([first], chunks)
        if is_binary(first[:4096]):
            yield _report_progress(chunks, raw, on_bytes)
            return
        text, reported = _JsonStream(_decode_chunks(chunks, file), file), 0
        while text.next_char():
            end = text.text.find("\n", text.at)
            if end > 0 and (document := decode_line(text.text[text.at : end])) is not None:
                found: Iterable[Any] = [document]
                text.at = end
            else:
                found = text.pieces(0)
            for document in found:
                yield document
                if text.filled != reported:
                    reported = text.filled
                    on_bytes(raw.tell() if raw.seekable() else 0)


def _report_progress(
    chunks: Iterator[bytes], raw: io.BufferedReader, on_bytes: Callable[[int], None]
) -> Iterator[bytes]:
    for chunk in chunks:
        yield chunk
        on_bytes(raw.tell() if raw.seekable() else 0)


def whole_lines(file: Path) -> Iterator[str]:
    """Yield the decompressed text of a file in chunks of whole lines, as far as it goes if truncated. Raises:
    DsimError."""
    rest, decoder = "", None
    with _open_input(file) as raw, suppress(TruncatedFileError):
        for chunk in _decompress(raw, file):
            decoder = decoder or codecs.getincrementaldecoder(encoding_of(chunk))(errors="replace")
            text = (rest + decoder.decode(chunk)).replace("\r\n", "\n").replace("\r", "\n")
            whole, end, rest = text.rpartition("\n")
            yield whole + end
    yield rest


def standard_input() -> io.BufferedReader:
    return _buffered_reader(sys.stdin.buffer)


@lru_cache(maxsize=1)
def _buffered_reader(raw: Any) -> io.BufferedReader:
    return io.BufferedReader(raw, 1 << 16)


@contextmanager
def _open_input(file: Path) -> Iterator[io.BufferedReader]:
    if str(file) == STANDARD_INPUT:
        yield standard_input()
    else:
        with file.open("rb") as raw:
            yield raw


def _decompress(raw: io.BufferedReader, file: Path) -> Iterator[bytes]:
    """Yield the decompressed bytes of a file. The compression is detected from the content, not the name."""
    first = raw.peek(8)[:8]
    if first.startswith(ZIP):
        raise DsimError(f"{file}: is a zip archive; unpack it, and give the folder")
    try:
        if first.startswith(GZIP):
            unpacked = gzip.GzipFile(fileobj=raw)
            yield from iter(lambda: unpacked.read1(CHUNK), b"")
        elif first.startswith(ZSTD):
            yield from _decompress_zstd(raw)
        elif first[4:] == ZSTD:  # the collector's file exporter: each message on its own, behind its size
            while size := int.from_bytes(raw.read(4)):
                yield from _decompress_zstd(io.BytesIO(raw.read(size)))
        else:
            yield from iter(lambda: raw.read(CHUNK), b"")
    except (EOFError, OSError, zlib.error) as error:
        if isinstance(error, EOFError) or "truncated" in str(error).lower():
            raise TruncatedFileError(f"{file}: ends in the middle of its compressed data") from None
        raise DsimError(f"{file}: cannot be unpacked ({error}); copy it again") from None


def _decompress_zstd(raw: IO[bytes]) -> Iterator[bytes]:
    import pyarrow as pa

    class Unclosed(io.RawIOBase):
        def read(self, size: int = -1) -> bytes:
            return raw.read(size)

        def readable(self) -> bool:
            return True

    unpacked = pa.CompressedInputStream(pa.PythonFile(Unclosed(), mode="r"), "zstd")
    yield from iter(lambda: unpacked.read(CHUNK // 64), b"")


def _decode_chunks(chunks: Iterator[bytes], file: Path) -> Iterator[str]:
    decoder = None
    for chunk in chunks:
        if decoder is None:
            decoder = codecs.getincrementaldecoder(encoding_of(chunk))(errors="replace")
            if re.search(r"[\x00-\x08\x0e-\x1a]", start := decoder.decode(chunk[:200])):
                raise DsimError(f"{file}: is binary, but not OTLP in Protocol Buffers; export traces as OTLP or JSON")
            yield start
            chunk = chunk[200:]
        yield decoder.decode(chunk)


class _JsonStream:
    """Parses JSON values from a long text through a sliding buffer."""

    def __init__(self, chunks: Iterator[str], file: Path) -> None:
        self.chunks, self.file = chunks, file
        self.text, self.at, self.lines_before = "", 0, 0
        self.is_over, self.filled = False, 0

    def fill(self, least: int) -> None:
        """Read until at least `least` characters are buffered, or the text ends."""
        if self.is_over or len(self.text) - self.at >= least:
            return
        self.lines_before += self.text.count("\n", 0, self.at)
        parts = [self.text[self.at :]]
        size = len(parts[0])
        while size < least + CHUNK and not self.is_over:
            try:
                parts.append(next(self.chunks))
                size += len(parts[-1])
            except (StopIteration, TruncatedFileError):
                self.is_over = True
        self.text, self.at, self.filled = "".join(parts), 0, self.filled + 1

    def next_char(self) -> str:
        """Skip white space and return the next character, or "" at the end."""
        while True:
            self.fill(CHUNK)
            self.at = _SPACE.match(self.text, self.at).end()  # type: ignore[union-attr]
            if self.at < len(self.text) or self.is_over:
                return self.text[self.at : self.at + 1]

    def whole(self) -> tuple[Any] | None:
        """Return the next value in a 1-tuple, or None if it is larger than the buffer."""
        first = self.next_char()
        try:
            value, self.at = _parse(self.text, self.at)
        except json.JSONDecodeError as error:
            at_the_end = _BEGUN.fullmatch(self.text, error.pos) or error.msg.startswith("Unterminated")
            if not at_the_end or first not in "{[":
                raise self.syntax_error(error.pos) from None
            if self.is_over:
                raise self.truncation_error() from None
            return None
        except RecursionError:
            raise self.syntax_error(self.at) from None
        return (value,)

    def pieces(self, depth: int) -> Iterator[Any]:
        if (found := self.whole()) is not None:
            yield found[0]
        else:
            yield from self.split(depth)

    def split(self, depth: int) -> Iterator[Any]:
        if depth > MAX_DEPTH:
            raise self.syntax_error(self.at)
        closing, small, was_split = "]" if self.text[self.at] == "[" else "}", dict[str, Any](), False
        self.at += 1
        while (char := self.next_char()) != closing:
            if not char:
                raise self.truncation_error()
            self.at += char == ","
            if closing == "]":
                yield from ([piece] for piece in self.pieces(depth + 1))
                continue
            key = self.whole()
            if key is None or not isinstance(key[0], str) or self.next_char() != ":":
                raise self.syntax_error(self.at)
            self.at += 1
            if (value := self.whole()) is None:
                was_split = True
                yield from ({**small, key[0]: piece} for piece in self.split(depth + 1))
            elif was_split and key[0] in NEEDED_FIRST:
                raise DsimError(f"{self.file}: has {key[0]} after megabytes of spans; export smaller batches or traces")
            else:
                small[key[0]] = value[0]
        self.at += 1
        if closing == "}" and not was_split:
            yield small

    def line_of(self, at: int) -> int:
        return self.lines_before + self.text.count("\n", 0, at) + 1

    def truncation_error(self) -> TruncatedFileError:
        return TruncatedFileError(f"{self.file}: ends in the middle of the JSON of line {self.line_of(self.at):,}")

    def syntax_error(self, at: int) -> DsimError:
        shown = self.text[at : at + 50].partition("\n")[0]
        return DsimError(
            f"{self.file}:{self.line_of(at)}: got {shown!r}, which is not valid JSON; must be traces as OTLP/JSON, or "
            "the JSON of Jaeger, Zipkin or Tempo"
        )
