"""Read OTLP/JSON (OTLP 1.7, "JSON Protobuf Encoding"), and Tempo's variant with other key names and base64 ids.

Only the fields declared here are decoded, which is five times as fast as decoding everything.
"""

import re
import sys
from array import array
from base64 import b64decode
from hashlib import blake2b
from itertools import compress
from operator import not_
from typing import Any

import msgspec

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

KEYS = ("resourceSpans", "batches", "resource_spans")
NO_ID = "0" * 16
ERROR = (2, "2", "STATUS_CODE_ERROR")


class _OtlpStruct(msgspec.Struct, rename="camel", gc=False):
    pass


class OtlpValue(_OtlpStruct):
    string_value: str | None = None
    int_value: int | float | str | None = None
    bool_value: bool | None = None
    double_value: float | str | None = None


class Attribute(_OtlpStruct):
    key: str = ""
    value: OtlpValue | None = None


class OtlpStatus(_OtlpStruct):
    code: int | float | str | None = None


class OtlpLink(_OtlpStruct):
    trace_id: str = ""
    span_id: str = ""


class Span(_OtlpStruct):
    trace_id: str
    span_id: str
    parent_span_id: str | None = None
    trace_state: str | None = None
    name: str | None = None
    kind: int | float | str | None = None
    start_time_unix_nano: int | float | str | None = None
    end_time_unix_nano: int | float | str | None = None
    attributes: list[Attribute] | None = None
    status: OtlpStatus | None = None
    links: list[OtlpLink] | None = None


class ScopeName(_OtlpStruct):
    name: str | None = None


class OtlpScopeSpans(_OtlpStruct):
    scope: ScopeName | None = None
    spans: list[Span] | None = None


class ArrayValue(_OtlpStruct):
    values: list[OtlpValue | None] | None = None


class ResourceValue(OtlpValue):
    """Only resources have arrays that are read, so the attributes of spans skip them."""

    array_value: ArrayValue | None = None


class ResourceAttribute(_OtlpStruct):
    key: str = ""
    value: ResourceValue | None = None


class Resource(_OtlpStruct):
    attributes: list[ResourceAttribute] | None = None


class OtlpResourceSpans(_OtlpStruct):
    resource: Resource | None = None
    scope_spans: list[OtlpScopeSpans] | None = None
    instrumentation_library_spans: list[OtlpScopeSpans] | None = None


class OtlpMessage(_OtlpStruct):
    resource_spans: list[OtlpResourceSpans]


_decode = msgspec.json.Decoder(OtlpMessage).decode


def decode_message(line: str) -> OtlpMessage | None:
    """Decode a line as an OTLP message, or return None if it is anything else."""
    try:
        return _decode(line)
    except msgspec.DecodeError, RecursionError:
        return None


def as_message(document: dict[str, Any]) -> OtlpMessage:
    """Convert a parsed JSON document to an OTLP message. Raises: ValueError."""
    batches = (
        _in_camel_case(document)["resourceSpans"]
        if KEYS[2] in document
        else document.get(KEYS[0], document.get(KEYS[1]))
    )
    try:
        return OtlpMessage(msgspec.convert(batches or [], list[OtlpResourceSpans]))
    except msgspec.ValidationError as error:
        raise ValueError(str(error).partition(" - at ")[0]) from None


def _in_camel_case(value: Any) -> Any:
    if isinstance(value, dict):
        return {
            re.sub("_(.)", lambda match: match[1].upper(), key): _in_camel_case(item) for key, item in value.items()
        }
    return list(map(_in_camel_case, value)) if isinstance(value, list) else value


def id_number(text: str | None) -> int:
    """Return the last 64 bits of an id in hex or base64, or 0 if there is none. Other text is hashed."""
    if not text:
        return 0
    try:
        return int.from_bytes(b64decode(text)[-8:]) if text[-1] == "=" else int("0" + text[-16:], 16)
    except ValueError:  # Anonymized and converted traces have ids such as UUIDs or `span-1`.
        return int.from_bytes(blake2b(text.encode(), digest_size=8).digest())


def upper_bits(text: str) -> int:
    """Return the first 64 bits of a trace id in hex or in base64; 0 if it has only 64."""
    try:
        return int.from_bytes(b64decode(text)[-16:-8]) if text[-1:] == "=" else int("0" + text[-32:-16], 16)
    except ValueError:
        return 0


def read_message(message: OtlpMessage, to: SpanCollector) -> None:
    """Add a message's spans to a collector. Raises: ValueError for an invalid time."""
    for batch in message.resource_spans:
        resource = {
            attribute.key: attribute.value.string_value or attribute.value.int_value
            for attribute in (batch.resource and batch.resource.attributes) or ()
            if attribute.value
        }
        where = str(resource.get("service.name") or ""), instance_of(resource)
        if where not in to.processes:
            to.processes[where] = process_of(resource | _array_attributes(batch.resource))
        for scope in batch.scope_spans or batch.instrumentation_library_spans or ():
            if scope.scope and scope.scope.name in ASYNC_SCOPES:
                to.scopes[where] = scope.scope.name
            _read_spans(scope.spans or [], where, to)


def _array_attributes(resource: Resource | None) -> dict[str, list[str]]:
    """Return the attributes that are arrays of texts, such as `process.command_args`."""
    return {
        item.key: [value.string_value or "" for value in item.value.array_value.values or () if value]
        for item in (resource and resource.attributes) or ()
        if item.value and item.value.array_value
    }


def _parse_span_ids(spans: list[Span]) -> array[int]:
    """Return the trace id, span id and parent id of each span. Ids in plain hex are converted all at once."""
    texts = [span.trace_id[-16:] + span.span_id + (span.parent_span_id or NO_ID) for span in spans]
    if set(map(len, texts)) == {48} and (text := "".join(texts)).isalnum():
        ids = array("Q", bytes.fromhex(text))
        if sys.byteorder == "little":
            ids.byteswap()
        return ids
    return array(
        "Q", [id_number(text) for span in spans for text in (span.trace_id, span.span_id, span.parent_span_id)]
    )


def _read_spans(spans: list[Span], where: tuple[str, str], to: SpanCollector) -> None:
    ids, numbers, known, (service, instance) = _parse_span_ids(spans), list[int](), to.known, where
    for span in spans:
        kind = KINDS.get(span.kind, INTERNAL)
        about: tuple[Any, ...] = (
            service,
            instance,
            span.name or "",
            kind,
            span.status is not None and span.status.code in ERROR,
        )
        wanted = READ_ATTRIBUTES if kind in SENDERS else SERVER_ATTRIBUTES
        for item in span.attributes or ():
            if item.key in wanted and (value := item.value) is not None:
                about += ((item.key, value.string_value or value.int_value or value.double_value or value.bool_value),)
        if span.trace_state:
            about += (("w3c.tracestate", span.trace_state),)
        if (label := known.get(about)) is None:
            label = to.label_number(about)
        if kind == CONSUMER and span.links:
            sender = id_number(span.links[0].trace_id), id_number(span.links[0].span_id)
            to.links.extend((len(to) + len(numbers) // 3, *sender))
        start_ns = int(span.start_time_unix_nano or 0)
        numbers += start_ns // 1000, (int(span.end_time_unix_nano or 0) - start_ns) // 1000, label
    for span, trace_id in compress(zip(spans, ids[::3], strict=True), map(not_, ids[2::3])):
        to.root_ids.extend((trace_id, upper_bits(span.trace_id)))
    to.numbers.fromlist(numbers)
    to.ids.extend(ids)
