"""Read trace files into one table of spans."""

from collections.abc import Callable, Iterable
from pathlib import Path
from types import GeneratorType

from sim.core.errors import DsimError
from sim.core.memory import paused_garbage_collection
from sim.importers.formats import TRACE, tool_names
from sim.importers.telemetry.documents import STANDARD_INPUT, MalformedJsonError, TruncatedFileError, stream_documents
from sim.importers.telemetry.formats import read_document
from sim.importers.telemetry.otlp import decode_message
from sim.importers.telemetry.protobuf import is_protobuf, read_protobuf
from sim.importers.telemetry.redaction import without_credentials
from sim.importers.telemetry.spans import SpanCollector, SpanTable

NEEDED = f"must be traces ({tool_names(TRACE)})"
MAX_NAMED_FILES = 3
MAX_LEADING_BROKEN_LINES = 100
"""Number by which broken lines may outnumber whole ones before a file is rejected without reading the rest."""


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
    done, total = 0, max(sum(sizes), 1)

    def report_bytes(count: int) -> None:
        progress((done + count) / total)

    with paused_garbage_collection():
        for file, size in zip(files, sizes, strict=True):
            before, collector.other_objects = len(collector), 0
            other, truncation = _read_file(file, collector, report_bytes, notes)
            if len(collector) == before:
                without.append(
                    truncation or f"{file}: {f'has {other}' if other else 'has no spans' if size else 'is empty'}"
                )
            elif truncation:
                notes.append(f"{truncation}; the data before that was read.")
            if len(collector) > before and collector.other_objects:
                notes.append(
                    f"JSON objects of {file.name} that are not spans were left out: {collector.other_objects:,}."
                )
            done += size
    more = [f"{len(without) - MAX_NAMED_FILES} more files have no spans"] if len(without) > MAX_NAMED_FILES else []
    if not len(collector):
        raise NoSpansError("; ".join(without[:MAX_NAMED_FILES] + more) or "got no files")
    return collector.spans(notes + [f"{text}, and was left out." for text in without[:MAX_NAMED_FILES]] + more)


def _read_file(file: Path, to: SpanCollector, on_bytes: Callable[[int], None], notes: list[str]) -> tuple[str, str]:
    """Read one file. Return a description of any content other than traces, and the reason if it was truncated.

    Broken lines and malformed documents are skipped and noted. Raises: DsimError if they are the majority.
    """
    other, truncation, whole, broken = "", "", 0, list[MalformedJsonError]()

    def skip(error: MalformedJsonError) -> None:
        broken.append(error)
        if len(broken) > whole + MAX_LEADING_BROKEN_LINES:
            raise broken[0]

    try:
        for document in stream_documents(file, decode_message, on_bytes, is_protobuf, skip):
            if isinstance(document, GeneratorType):
                read_protobuf(document, file, to)
                continue
            try:
                other = read_document(document, to) or other
                whole += 1
            except (KeyError, TypeError, ValueError, AttributeError, OverflowError, RecursionError) as error:
                cause = without_credentials(str(error))
                problem = f"a span without {cause}" if isinstance(error, KeyError) else f"a malformed span ({cause})"
                reason = f"its JSON document {whole + len(broken) + 1:,} has {problem}"
                skip(MalformedJsonError(str(file), reason, NEEDED))
    except TruncatedFileError as error:
        truncation = str(error)
    if broken and len(broken) >= whole:
        raise broken[0]
    if broken:
        count = "1 unreadable line was" if len(broken) == 1 else f"{len(broken):,} unreadable lines were"
        notes.append(f"{count} left out ({broken[0].where}: {broken[0].reason}).")
    return other, truncation
