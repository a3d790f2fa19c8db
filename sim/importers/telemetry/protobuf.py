"""Read OTLP in binary Protocol Buffers, with OpenTelemetry's own message classes.

A file is one `TracesData` message, which has the same encoding as `ExportTraceServiceRequest`, or a sequence of them as
the Collector's file exporter writes it with `format: proto`: each follows its length in four big-endian bytes.
"""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.importers.telemetry.documents import TruncatedFileError
from sim.importers.telemetry.labels import (
    CONSUMER,
    INTERNAL,
    KINDS,
    READ_ATTRIBUTES,
    SENDERS,
    SERVER_ATTRIBUTES,
    instance_of,
)
from sim.importers.telemetry.processes import ASYNC_SCOPES, process_of
from sim.importers.telemetry.spans import SpanCollector

if TYPE_CHECKING:
    from opentelemetry.proto.common.v1.common_pb2 import AnyValue
    from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, Span

FORMAT = "OTLP in Protocol Buffers"
STATUS_CODE_ERROR = 2
LARGEST_BYTES = 1 << 28
"""The largest plausible length of a message."""
_LENGTH = rb"[\x80-\xff]{0,4}[\x00-\x7f]"
_MESSAGE = re.compile(rb"\n%b[\n\x12]%b[\n\x10\x12]" % (_LENGTH, _LENGTH))
"""The first field of a message, and within it that of a resource or of its spans."""
_CONTROL = re.compile(rb"[\x00-\x08\x0e-\x1f]")


def is_protobuf(head: bytes) -> bool:
    """Return whether unpacked data starts like an OTLP message, with or without its length before it."""
    return _is_framed(head) or bool(_MESSAGE.match(head) and _CONTROL.search(head))


def _is_framed(head: bytes) -> bool:
    return int.from_bytes(head[:4]) <= LARGEST_BYTES and head[:1] != b"\n" and bool(_MESSAGE.match(head, 4))


def read_protobuf(chunks: Iterator[bytes], file: Path, to: SpanCollector) -> None:
    """Add the spans of unpacked data. Raises: DsimError; CutShortError after all complete messages."""
    from google.protobuf.message import DecodeError
    from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, TracesData

    buffer = _StreamBuffer(chunks, file)
    is_framed = _is_framed(buffer.peek(32))
    number = 0
    while buffer.peek(1):
        number += 1
        try:
            if is_framed:
                for batch in TracesData.FromString(buffer.take(int.from_bytes(buffer.take(4)))).resource_spans:
                    _read_batch(batch, to)
            else:
                _read_batch(ResourceSpans.FromString(buffer.take_field()), to)
        except DecodeError, _InvalidError:
            raise DsimError(
                f"{file}: message {number:,} is not a valid message of traces as {FORMAT}; the file is corrupt, or has "
                "metrics or logs; export the traces again"
            ) from None


class _InvalidError(Exception):
    """The data is not a message of traces."""


def _read_batch(batch: ResourceSpans, to: SpanCollector) -> None:
    resource = {item.key: _attribute_value(item.value) for item in batch.resource.attributes}
    where = str(resource.get("service.name") or ""), instance_of(resource)
    if where not in to.processes:
        to.processes[where] = process_of(resource)
    for scope in batch.scope_spans:
        if scope.spans and (len(scope.spans[0].trace_id), len(scope.spans[0].span_id)) != (16, 8):
            raise _InvalidError  # Metrics and logs have the same outer fields.
        if scope.scope.name in ASYNC_SCOPES:
            to.scopes[where] = scope.scope.name
        _read_spans(scope.spans, where, to)


class _StreamBuffer:
    """Reads a byte stream incrementally, so that a large file is never held in memory at once."""

    def __init__(self, chunks: Iterator[bytes], file: Path) -> None:
        self.chunks, self.file, self.data = chunks, file, bytearray()

    def peek(self, size: int) -> bytes:
        while len(self.data) < size and (chunk := next(self.chunks, None)) is not None:
            self.data += chunk
        return bytes(self.data[:size])

    def take(self, size: int) -> bytes:
        if size > LARGEST_BYTES:
            raise _InvalidError
        if len(taken := self.peek(size)) < size:
            raise TruncatedFileError(f"{self.file}: ends in the middle of a message of {FORMAT}")
        del self.data[:size]
        return taken

    def take_field(self) -> bytes:
        """Return the next `resource_spans` of a message: a tag, a length as a varint, and that many bytes."""
        if self.take(1) == b"\n":
            size = 0
            for shift in range(0, 35, 7):
                byte = self.take(1)[0]
                size |= (byte & 0x7F) << shift
                if byte < 0x80:
                    return self.take(size)
        raise _InvalidError


def _attribute_value(value: AnyValue) -> Any:
    if value.HasField("array_value"):
        return [item.string_value for item in value.array_value.values]
    return value.string_value or value.int_value


def _read_spans(spans: Iterable[Span], where: tuple[str, str], to: SpanCollector) -> None:
    for span in spans:
        kind = KINDS.get(span.kind, INTERNAL)
        about: list[Any] = [*where, span.name, kind, span.status.code == STATUS_CODE_ERROR]
        wanted = READ_ATTRIBUTES if kind in SENDERS else SERVER_ATTRIBUTES
        for item in span.attributes:
            if (key := item.key) in wanted:
                value = item.value
                about.append(
                    (key, value.string_value or value.int_value or value.double_value or value.bool_value or None)
                )
        if span.trace_state:
            about.append(("w3c.tracestate", span.trace_state))
        trace, start_ns = span.trace_id, span.start_time_unix_nano
        ids = int.from_bytes(trace[-8:]), int.from_bytes(span.span_id[-8:]), int.from_bytes(span.parent_span_id[-8:])
        to.add(ids, start_ns // 1000, (span.end_time_unix_nano - start_ns) // 1000, tuple(about))
        if not ids[2]:
            to.root_ids.extend((ids[0], int.from_bytes(trace[-16:-8])))
        if kind == CONSUMER and span.links:
            to.link(int.from_bytes(span.links[0].trace_id[-8:]), int.from_bytes(span.links[0].span_id[-8:]))
