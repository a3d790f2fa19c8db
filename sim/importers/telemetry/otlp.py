"""OTLP/JSON (OTLP 1.7, "JSON Protobuf Encoding"), and Tempo's, which has other names for the same and ids in base64.

Only what is declared here is decoded, which is five times as fast as making objects of all.
"""

from __future__ import annotations

import re
import sys
from array import array
from base64 import b64decode
from itertools import compress
from operator import not_
from typing import Any

import msgspec

from sim.importers.telemetry.labels import CONSUMER, INTERNAL, KINDS, OF_SERVERS, SENDERS, WANTED, instance_of
from sim.importers.telemetry.processes import ASYNC_SCOPES, process_of
from sim.importers.telemetry.spans import Collector

KEYS = ("resourceSpans", "batches", "resource_spans")
NO_ID = "0" * 16
ERROR = (2, "2", "STATUS_CODE_ERROR")


class _Part(msgspec.Struct, rename="camel", gc=False):
    pass


class Value(_Part):
    string_value: str | None = None
    int_value: int | float | str | None = None
    bool_value: bool | None = None
    double_value: float | str | None = None


class Attribute(_Part):
    key: str = ""
    value: Value | None = None


class Status(_Part):
    code: int | float | str | None = None


class Link(_Part):
    trace_id: str = ""
    span_id: str = ""


class Span(_Part):
    trace_id: str
    span_id: str
    parent_span_id: str | None = None
    trace_state: str | None = None
    name: str | None = None
    kind: int | float | str | None = None
    start_time_unix_nano: int | float | str | None = None
    end_time_unix_nano: int | float | str | None = None
    attributes: list[Attribute] | None = None
    status: Status | None = None
    links: list[Link] | None = None


class ScopeName(_Part):
    name: str | None = None


class Scope(_Part):
    scope: ScopeName | None = None
    spans: list[Span] | None = None


class ArrayValue(_Part):
    values: list[Value | None] | None = None


class ResourceValue(Value):
    """Only resources have arrays that are read, so the attributes of spans skip them."""

    array_value: ArrayValue | None = None


class ResourceAttribute(_Part):
    key: str = ""
    value: ResourceValue | None = None


class Resource(_Part):
    attributes: list[ResourceAttribute] | None = None


class Batch(_Part):
    resource: Resource | None = None
    scope_spans: list[Scope] | None = None
    instrumentation_library_spans: list[Scope] | None = None


class Message(_Part):
    resource_spans: list[Batch]


_decode = msgspec.json.Decoder(Message).decode


def message_of(line: str) -> Message | None:
    """None where the line is anything else."""
    try:
        return _decode(line)
    except (msgspec.DecodeError, RecursionError):
        return None


def as_message(document: dict[str, Any]) -> Message:
    """Raises: ValueError."""
    batches = (
        _in_camel_case(document)["resourceSpans"]
        if KEYS[2] in document
        else document.get(KEYS[0], document.get(KEYS[1]))
    )
    try:
        return Message(msgspec.convert(batches or [], list[Batch]))
    except msgspec.ValidationError as error:
        raise ValueError(str(error).partition(" - at ")[0]) from None


def _in_camel_case(value: Any) -> Any:
    if isinstance(value, dict):
        return {re.sub("_(.)", lambda of: of[1].upper(), key): _in_camel_case(item) for key, item in value.items()}
    return list(map(_in_camel_case, value)) if isinstance(value, list) else value


def number_of(text: str | None) -> int:
    """The last 64 bits of an id in hex or in base64; 0: there is none."""
    if not text:
        return 0
    return int.from_bytes(b64decode(text)[-8:]) if text[-1] == "=" else int(text[-16:], 16)


def upper_bits(text: str) -> int:
    """Return the first 64 bits of a trace id in hex or in base64; 0 if it has only 64."""
    return int.from_bytes(b64decode(text)[-16:-8]) if text[-1:] == "=" else int(text[-32:-16] or "0", 16)


def read_message(message: Message, to: Collector) -> None:
    """Raises: ValueError for an id or a time that is none."""
    for batch in message.resource_spans:
        resource = {
            of.key: of.value.string_value or of.value.int_value
            for of in (batch.resource and batch.resource.attributes) or ()
            if of.value
        }
        where = str(resource.get("service.name") or ""), instance_of(resource)
        if where not in to.processes:
            to.processes[where] = process_of(resource | _arrays(batch.resource))
        for scope in batch.scope_spans or batch.instrumentation_library_spans or ():
            if scope.scope and scope.scope.name in ASYNC_SCOPES:
                to.scopes[where] = scope.scope.name
            _read_spans(scope.spans or [], where, to)


def _arrays(resource: Resource | None) -> dict[str, list[str]]:
    """Return the attributes that are arrays of texts, such as `process.command_args`."""
    return {
        item.key: [value.string_value or "" for value in item.value.array_value.values or () if value]
        for item in (resource and resource.attributes) or ()
        if item.value and item.value.array_value
    }


def _ids(spans: list[Span]) -> array[int]:
    """Return the trace id, span id and parent id of each span. Ids in plain hex are converted all at once."""
    texts = [span.trace_id[-16:] + span.span_id + (span.parent_span_id or NO_ID) for span in spans]
    if set(map(len, texts)) == {48} and (text := "".join(texts)).isalnum():
        ids = array("Q", bytes.fromhex(text))
        if sys.byteorder == "little":
            ids.byteswap()
        return ids
    return array(
        "Q", [number_of(text) for span in spans for text in (span.trace_id, span.span_id, span.parent_span_id)]
    )


def _read_spans(spans: list[Span], where: tuple[str, str], to: Collector) -> None:
    ids, numbers, known, (service, instance) = _ids(spans), list[int](), to.known, where
    for span in spans:
        kind = KINDS.get(span.kind, INTERNAL)
        about: tuple[Any, ...] = (
            service,
            instance,
            span.name or "",
            kind,
            span.status is not None and span.status.code in ERROR,
        )
        wanted = WANTED if kind in SENDERS else OF_SERVERS
        for item in span.attributes or ():
            if item.key in wanted and (value := item.value) is not None:
                about += ((item.key, value.string_value or value.int_value or value.double_value or value.bool_value),)
        if span.trace_state:
            about += (("w3c.tracestate", span.trace_state),)
        if (label := known.get(about)) is None:
            label = to.label_number(about)
        if kind == CONSUMER and span.links:
            sender = number_of(span.links[0].trace_id), number_of(span.links[0].span_id)
            to.links.extend((len(to) + len(numbers) // 3, *sender))
        start_ns = int(span.start_time_unix_nano or 0)
        numbers += start_ns // 1000, (int(span.end_time_unix_nano or 0) - start_ns) // 1000, label
    for span, trace_id in compress(zip(spans, ids[::3], strict=True), map(not_, ids[2::3])):
        to.root_ids.extend((trace_id, upper_bits(span.trace_id)))
    to.numbers.fromlist(numbers)
    to.ids.extend(ids)
