"""Read trace files into one table of spans."""

from __future__ import annotations

import gc
from collections.abc import Callable, Iterable
from pathlib import Path
from types import GeneratorType

from sim.core.errors import DsimError
from sim.importers.telemetry.documents import STANDARD_INPUT, TruncatedFileError, stream_documents
from sim.importers.telemetry.formats import read_document
from sim.importers.telemetry.otlp import decode_message
from sim.importers.telemetry.protobuf import is_protobuf, read_protobuf
from sim.importers.telemetry.spans import SpanCollector, SpanTable

NEEDED = "must be traces as OTLP, in JSON or Protocol Buffers, or the JSON of Jaeger, Zipkin (version 2) or Tempo"
MAX_NAMED_FILES = 3


class NoSpansError(DsimError):
    def __init__(self, files: str) -> None:
        """Create the error. `files` describes what each file contains instead of spans."""
        self.files = files
        super().__init__(f"{files}; {NEEDED}")


def read_spans(locations: Iterable[str | Path], progress: Callable[[float], None] = lambda share: None) -> SpanTable:
    """Read spans from files and `-`, in any mix of formats. Raises: DsimError.

    Files without spans are listed in the notes, provided that other files have some.
    """
    files = list(map(Path, locations))
    sizes = [0 if str(file) == STANDARD_INPUT else file.stat().st_size for file in files]
    collector, notes, without = SpanCollector(), list[str](), list[str]()
    done, total, collects = 0, max(sum(sizes), 1), gc.isenabled()
    gc.disable()  # JSON has no reference cycles, and looking for them takes a third of the time
    try:
        for file, size in zip(files, sizes, strict=True):
            before = len(collector)
            other, truncation = _read(file, collector, lambda count, done=done: progress((done + count) / total))  # type: ignore[misc]
            if len(collector) == before:
                without.append(
                    truncation or f"{file}: {f'has {other}' if other else 'has no spans' if size else 'is empty'}"
                )
            elif truncation:
                notes.append(f"{truncation}; the data before that was read.")
            done += size
    finally:
        if collects:
            gc.enable()
    more = [f"{len(without) - MAX_NAMED_FILES} more files have no spans"] if len(without) > MAX_NAMED_FILES else []
    if not len(collector):
        raise NoSpansError("; ".join(without[:MAX_NAMED_FILES] + more) or "got no files")
    return collector.spans(notes + [f"{text}, and was left out." for text in without[:MAX_NAMED_FILES]] + more)


def _read(file: Path, to: SpanCollector, on_bytes: Callable[[int], None]) -> tuple[str, str]:
    """Read one file. Return a description of any content other than traces, and the reason if it was truncated."""
    other = ""
    try:
        for number, document in enumerate(stream_documents(file, decode_message, on_bytes, is_protobuf), 1):
            if isinstance(document, GeneratorType):
                read_protobuf(document, file, to)
                continue
            try:
                other = read_document(document, to) or other
            except (KeyError, TypeError, ValueError, AttributeError, OverflowError, RecursionError) as error:
                problem = f"a span without {error}" if isinstance(error, KeyError) else f"a malformed span ({error})"
                raise DsimError(f"{file}: its JSON document {number:,} has {problem}; {NEEDED}") from None
    except TruncatedFileError as error:
        return other, str(error)
    return other, ""
