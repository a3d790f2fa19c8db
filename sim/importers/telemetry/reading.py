"""From files of traces to one table of spans."""

from __future__ import annotations

import gc
from collections.abc import Callable, Iterable
from pathlib import Path
from types import GeneratorType

from sim.core.errors import DsimError
from sim.importers.telemetry.documents import STANDARD_INPUT, CutShortError, documents
from sim.importers.telemetry.formats import read_document
from sim.importers.telemetry.otlp import message_of
from sim.importers.telemetry.protobuf import is_protobuf, read_protobuf
from sim.importers.telemetry.spans import Collector, Spans

NEEDED = "must be traces as OTLP, in JSON or Protocol Buffers, or the JSON of Jaeger, Zipkin (version 2) or Tempo"
MOST_NAMED = 3


class NoSpansError(DsimError):
    def __init__(self, files: str) -> None:
        """`files` says what each has instead."""
        self.files = files
        super().__init__(f"{files}; {NEEDED}")


def read_spans(places: Iterable[str | Path], progress: Callable[[float], None] = lambda share: None) -> Spans:
    """Of files and `-`, in any mix of formats. Files without spans are named in the notes, if others have
    some. Raises: DsimError."""
    files = list(map(Path, places))
    sizes = [0 if str(file) == STANDARD_INPUT else file.stat().st_size for file in files]
    collector, notes, without = Collector(), list[str](), list[str]()
    done, total, collects = 0, max(sum(sizes), 1), gc.isenabled()
    gc.disable()  # JSON has no circles, and looking for them takes a third of the time
    try:
        for file, size in zip(files, sizes, strict=True):
            before = len(collector)
            other, trouble = _read(file, collector, lambda count, done=done: progress((done + count) / total))  # type: ignore[misc]
            if len(collector) == before:
                without.append(
                    trouble or f"{file}: {f'has {other}' if other else 'has no spans' if size else 'is empty'}"
                )
            elif trouble:
                notes.append(f"{trouble}; what stands before that was read.")
            done += size
    finally:
        if collects:
            gc.enable()
    more = [f"{len(without) - MOST_NAMED} more files have no spans"] * (len(without) > MOST_NAMED)
    if not len(collector):
        raise NoSpansError("; ".join(without[:MOST_NAMED] + more) or "got no files")
    return collector.spans(notes + [f"{text}, and was left out." for text in without[:MOST_NAMED]] + more)


def _read(file: Path, to: Collector, on_bytes: Callable[[int], None]) -> tuple[str, str]:
    """What the file has besides traces, and why it ended early."""
    other = ""
    try:
        for number, document in enumerate(documents(file, message_of, on_bytes, is_protobuf), 1):
            if isinstance(document, GeneratorType):
                read_protobuf(document, file, to)
                continue
            try:
                other = read_document(document, to) or other
            except (KeyError, TypeError, ValueError, AttributeError, OverflowError, RecursionError) as error:
                what = f"a span without {error}" if isinstance(error, KeyError) else f"a malformed span ({error})"
                raise DsimError(f"{file}: its JSON number {number:,} has {what}; {NEEDED}") from None
    except CutShortError as error:
        return other, str(error)
    return other, ""
