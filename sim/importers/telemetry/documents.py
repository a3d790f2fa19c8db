"""Stream JSON documents from files and standard input, in pieces small enough to hold in memory.

A file may hold one document or many, with or without line breaks, and may be compressed. A document that is too large
to parse at once is yielded in pieces of the same shape: `{"data": [a, b]}` as `{"data": [a]}` and `{"data": [b]}`.
"""

import codecs
import gzip
import io
import json
import math
import re
import sys
import zlib
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache
from itertools import chain
from pathlib import Path
from typing import IO, Any, cast

from sim.core.confinement import check_readable
from sim.core.encodings import encoding_of
from sim.core.errors import DsimError
from sim.importers.formats import TRACE, tool_names
from sim.importers.input_limits import MAX_JSON_DEPTH, TRACES_SIZE, SizeLimit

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
_ANOTHER_LINE = re.compile(r"\n\s*\S")
_NEXT_LINE = re.compile(r"\n(?:(\{.*)|(?=[^\r\n])())")
NEEDED_JSON = f"must be traces ({tool_names(TRACE)})"
_parse = json.JSONDecoder().raw_decode


class TruncatedFileError(DsimError):
    """Raised when a file ends in the middle of a document, for example because it is still being written."""


class MalformedJsonError(DsimError):
    """Raised for JSON that is invalid or exceeds a limit. `reason` completes a sentence that starts with "a line"."""

    def __init__(self, where: str, reason: str, advice: str) -> None:
        super().__init__(f"{where}: {reason}; {advice}")
        self.where, self.reason = where, reason


def first_bytes(file: Path, most: int) -> bytes:
    """Return the first `most` decompressed bytes of a file, without consuming standard input. Raises: DsimError."""
    check_readable(file)
    try:
        source: Any = io.BytesIO(standard_input().peek(most)) if str(file) == STANDARD_INPUT else io.FileIO(file)
        with io.BufferedReader(source) as raw:
            if not (first := raw.peek(8)[:8]).startswith((GZIP, ZSTD, ZIP)) and first[4:] != ZSTD:
                return raw.read(most)
            return next(_decompress(raw, file), b"")[:most]
    except TruncatedFileError:
        return b""
    except OSError as error:
        raise DsimError(f"{file}: cannot be read ({error.strerror})") from None


def stream_documents(
    file: Path,
    decode_line: Callable[[str], Any],
    on_bytes: Callable[[int], None],
    is_binary: Callable[[bytes], bool],
    on_broken_line: Callable[[MalformedJsonError], None] | None = None,
) -> Iterator[Any]:
    """Yield the JSON documents of a file.

    Args:
        decode_line: decodes a line faster than the general parser, or returns None.
        on_bytes: called with the number of bytes read so far.
        is_binary: if true for the file's first bytes, the only document is an iterator of its decompressed bytes.
        on_broken_line: called for each line that is skipped in a file with one document per line. Without it, such a
            line is an error.

    Raises: DsimError; TruncatedFileError after all complete documents.
    """
    with _open_input(file) as raw:
        chunks = _limited_chunks(raw, file, TRACES_SIZE)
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
                text.at, text.is_by_line = end, True
            else:
                found = text.document_pieces(on_broken_line)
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


def unpacked_chunks(file: Path, limit: SizeLimit | None = None) -> Iterator[bytes]:
    """Yield the decompressed bytes of a file. Raises: DsimError; TruncatedFileError after all complete data."""
    try:
        with _open_input(file) as raw:
            yield from _limited_chunks(raw, file, limit) if limit else _decompress(raw, file)
    except OSError as error:
        raise DsimError(f"{file}: cannot be read ({error.strerror})") from None


def _limited_chunks(raw: io.BufferedReader, file: Path, limit: SizeLimit) -> Iterator[bytes]:
    """Yield the decompressed bytes of a file, and reject one that is too large before any of it is parsed.

    A compressed file is unpacked twice for this, which costs little beside parsing. A pipe is measured as it is read.
    """

    def counted_chunks() -> Iterator[bytes]:
        size = 0
        for chunk in _decompress(raw, file):
            limit.check(size := size + len(chunk), file)
            yield chunk

    if str(file) != STANDARD_INPUT and file.is_file():
        limit.check(file.stat().st_size, file)
        if (first := raw.peek(8)[:8]).startswith((GZIP, ZSTD)) or first[4:] == ZSTD:
            with suppress(TruncatedFileError):
                deque(counted_chunks(), maxlen=0)
            raw.seek(0)
    return counted_chunks()


_TEXT_CHUNK = 1 << 19
"""Bytes that are decoded at once. Their copies then stay in the CPU's cache."""


class TextLines:
    """Iterates over the decompressed text of a file in chunks of whole lines, as far as it goes if it is truncated.

    Lines longer than `max_length` characters are skipped as they arrive, and counted in `long_lines`. NUL characters,
    which log rotation leaves behind, are dropped. Raises: DsimError.
    """

    def __init__(self, file: Path, limit: SizeLimit | None = None, max_length: float = math.inf) -> None:
        self.file, self.limit, self.max_length = file, limit, max_length
        self.long_lines, self.is_truncated = 0, False

    def __iter__(self) -> Iterator[str]:
        started, length = list[str](), 0
        """The parts of the line that has not ended yet, and its length, including the parts that were skipped."""
        for text in self._decoded_chunks():
            first, newline, others = text.partition("\n")
            length += len(first)
            started = started if length <= self.max_length else []
            started += [first] if length <= self.max_length else []
            if newline:
                self.long_lines += length > self.max_length
                whole, last_newline, rest = others.rpartition("\n")
                yield "".join([*started, newline, self._without_long_lines(whole), last_newline])
                started, length = [rest], len(rest)
        self.long_lines += length > self.max_length
        yield "".join(started) if length <= self.max_length else ""

    def notes(self, where: str) -> Iterator[str]:
        """Yield sentences on what could not be read. `where` is the file's name in messages."""
        if self.long_lines:
            count = "1 line" if self.long_lines == 1 else f"{self.long_lines:,} lines"
            yield f"Left out: {count} of {where} with more than {self.max_length:,} characters, the limit for a line."
        if self.is_truncated:
            yield f"{where} ends in the middle of its compressed data; the data before that was read."

    def _without_long_lines(self, text: str) -> str:
        """Replace the long lines by empty ones, which keeps the line numbers."""
        if len(text) <= self.max_length:
            return text
        step = max(int(self.max_length) // 2, 1)  # A long line covers at least one whole step.
        if all(text.find("\n", at, at + step) >= 0 for at in range(0, len(text) - step + 1, step)):
            return text
        lines = text.split("\n")
        self.long_lines += sum(len(line) > self.max_length for line in lines)
        return "\n".join(line if len(line) <= self.max_length else "" for line in lines)

    def _decoded_chunks(self) -> Iterator[str]:
        decoder, follows_carriage_return = None, False
        try:
            chunks = unpacked_chunks(self.file, self.limit)
            for chunk in (data[at : at + _TEXT_CHUNK] for data in chunks for at in range(0, len(data), _TEXT_CHUNK)):
                decoder = decoder or codecs.getincrementaldecoder(encoding_of(chunk))(errors="replace")
                text = decoder.decode(chunk)
                if "\0" in text:
                    text = "" if text.count("\0") == len(text) else text.replace("\0", "")
                if text:  # a chunk can end between the two characters of a line break
                    text = text.removeprefix("\n") if follows_carriage_return else text
                    follows_carriage_return = text.endswith("\r")
                yield text.replace("\r\n", "\n").replace("\r", "\n") if "\r" in text else text
        except TruncatedFileError:
            self.is_truncated = True


def standard_input() -> io.BufferedReader:
    return _buffered_reader(sys.stdin.buffer)


@lru_cache(maxsize=1)
def _buffered_reader(raw: Any) -> io.BufferedReader:
    return io.BufferedReader(raw, 1 << 18)  # `first_bytes` needs a whole block of zstd, up to 128 KiB


@contextmanager
def _open_input(file: Path) -> Iterator[io.BufferedReader]:
    check_readable(file)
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
        self._counted = 0, 0
        self.is_by_line = False
        """Whether a whole document was found on one line."""

    def fill_buffer(self, least: int) -> None:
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
            except StopIteration, TruncatedFileError:
                self.is_over = True
        self.text, self.at, self.filled, self._counted = "".join(parts), 0, self.filled + 1, (0, 0)

    def next_char(self) -> str:
        """Skip white space and return the next character, or "" at the end."""
        while True:
            self.fill_buffer(CHUNK)
            self.at = _SPACE.match(self.text, self.at).end()  # type: ignore[union-attr]
            if self.at < len(self.text) or self.is_over:
                return self.text[self.at : self.at + 1]

    def parse_buffered_value(self) -> tuple[Any] | None:
        """Return the next value in a 1-tuple, or None if it is larger than the buffer."""
        first = self.next_char()
        try:
            value, self.at = _parse(self.text, self.at)
        except json.JSONDecodeError as error:
            at_the_end = _BEGUN.fullmatch(self.text, error.pos) or error.msg.startswith("Unterminated")
            if at_the_end and first == '"' and not self.is_over:
                reason = f"has a string of more than {CHUNK >> 20} MiB, the limit for one JSON value"
                raise self._error(self.at, reason, "shorten long attributes in the collector") from None
            if not at_the_end or first not in "{[":
                raise self.syntax_error(error.pos) from None
            if self.is_over:
                raise self.truncation_error() from None
            return None
        except RecursionError:
            reason = f"is nested more than {MAX_JSON_DEPTH} levels deep, the limit for JSON"
            raise self._error(self.at, reason, NEEDED_JSON) from None
        return (value,)

    def document_pieces(self, on_broken_line: Callable[[MalformedJsonError], None] | None) -> Iterator[Any]:
        """Yield the pieces of the next document. In a file with one document per line, skip a broken line."""
        start, filled = self.at, self.filled
        try:
            yield from self.value_pieces(0)
            is_one_line = filled == self.filled and self.text.find("\n", start, self.at) < 0
            self.is_by_line |= is_one_line and self.text[start] in "{["
        except (MalformedJsonError, TruncatedFileError) as error:
            self.at = start if filled == self.filled else self.at
            is_last = self.is_over and not _ANOTHER_LINE.search(self.text, self.at)
            is_cut = isinstance(error, TruncatedFileError)
            if on_broken_line is None or (is_cut and is_last) or not (self.is_by_line or self._is_next_line_whole()):
                raise
            is_limit = isinstance(error, MalformedJsonError) and "limit" in error.reason
            on_broken_line(cast(MalformedJsonError, error) if is_limit else self.syntax_error(self.at))
            self._skip_line()

    def _is_next_line_whole(self) -> bool:
        """Return whether the line after the current one is a JSON object by itself."""
        if not (line := _NEXT_LINE.search(self.text, self.at)):
            return False
        try:
            return bool(json.loads(line[1] or ""))
        except ValueError, RecursionError:
            return False

    def _skip_line(self) -> None:
        while (end := self.text.find("\n", self.at)) < 0 and not self.is_over:
            self.at = len(self.text)
            self.fill_buffer(CHUNK)
        self.at = len(self.text) if end < 0 else end

    def value_pieces(self, depth: int) -> Iterator[Any]:
        if (found := self.parse_buffered_value()) is not None:
            yield found[0]
        else:
            yield from self.split_large_value(depth)

    def split_large_value(self, depth: int) -> Iterator[Any]:
        if depth > MAX_DEPTH:
            reason = f"has a value of more than {CHUNK >> 20} MiB below level {MAX_DEPTH}, the limit for large values"
            raise self._error(self.at, reason, NEEDED_JSON)
        closing, small, was_split = "]" if self.text[self.at] == "[" else "}", dict[str, Any](), False
        self.at += 1
        while (char := self.next_char()) != closing:
            if not char:
                raise self.truncation_error()
            self.at += char == ","
            if closing == "]":
                yield from ([piece] for piece in self.value_pieces(depth + 1))
                continue
            key = self.parse_buffered_value()
            if key is None or not isinstance(key[0], str) or self.next_char() != ":":
                raise self.syntax_error(self.at)
            self.at += 1
            if (value := self.parse_buffered_value()) is None:
                was_split = True
                yield from ({**small, key[0]: piece} for piece in self.split_large_value(depth + 1))
            elif was_split and key[0] in NEEDED_FIRST:
                raise DsimError(f"{self.file}: has {key[0]} after megabytes of spans; export smaller batches or traces")
            else:
                small[key[0]] = value[0]
        self.at += 1
        if closing == "}" and not was_split:
            yield small

    def line_of(self, at: int) -> int:
        """Return the line number of a position. Counting resumes at the last one, so many errors take linear time."""
        known_at, lines = self._counted if self._counted[0] <= at else (0, 0)
        self._counted = at, lines + self.text.count("\n", known_at, at)
        return self.lines_before + self._counted[1] + 1

    def truncation_error(self) -> TruncatedFileError:
        return TruncatedFileError(f"{self.file}: ends in the middle of the JSON of line {self.line_of(self.at):,}")

    def syntax_error(self, at: int) -> MalformedJsonError:
        """Return the error for invalid JSON. It does not quote the text, which may hold a secret."""
        column = at - self.text.rfind("\n", 0, at)
        reason = "is not valid JSON" + (f" at column {column:,}" if column > 1 else "")
        return self._error(at, reason, "give the file as its tool wrote it, without comments or other text")

    def _error(self, at: int, reason: str, advice: str) -> MalformedJsonError:
        return MalformedJsonError(f"{self.file}:{self.line_of(at)}", reason, advice)
