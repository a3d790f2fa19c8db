"""Detect the format of a trace document, and read the JSON of Jaeger and Zipkin.

Sources: the model of Jaeger's UI (`/api/traces`); Zipkin's API v2; OpenTelemetry's mappings of spans to these two.
"""

from collections.abc import Mapping
from typing import Any

from sim.importers.formats import TRACE, detectors_and_readers
from sim.importers.telemetry import otlp
from sim.importers.telemetry.labels import (
    CONSUMER,
    INSTANCE,
    INTERNAL,
    KINDS,
    READ_ATTRIBUTES,
    SENDERS,
    SERVER,
    SERVER_ATTRIBUTES,
    instance_of,
)
from sim.importers.telemetry.otlp import id_number, upper_bits
from sim.importers.telemetry.processes import SCOPE, process_of
from sim.importers.telemetry.spans import SpanCollector

OTHER_FORMATS = {
    "resourceLogs": "OpenTelemetry logs",
    "resourceMetrics": "OpenTelemetry metrics",
    "binaryAnnotations": "spans of Zipkin's version 1",
    "traces": "a list of traces without their spans, as Tempo's search gives it",
    "context": "what a console exporter prints",
}
"""Formats that are easily mistaken for traces, by a key that identifies each."""
_INSTANCE = frozenset(INSTANCE)
_JAEGER_TAGS = READ_ATTRIBUTES | {"span.kind"}


def read_document(document: Any, to: SpanCollector) -> str:
    """Add a document's spans to a collector. Return a description of the document if it is not a trace, else "".

    Raises: KeyError, TypeError, ValueError or AttributeError if it is malformed.
    """
    if isinstance(document, list):
        return next(filter(None, [read_document(item, to) for item in document]), "")
    if isinstance(document, otlp.OtlpMessage):
        otlp.read_message(document, to)
    elif not isinstance(document, dict):
        return "JSON without spans"
    elif read := next((read for matches, read in detectors_and_readers(TRACE) if matches(document)), None):
        read(document, to)
    elif inner := _wrapper_key(document):
        return read_document(document[inner], to)
    elif document:
        to.other_objects += 1
        keys = f"JSON with the keys {', '.join(list(document)[:4])}, perhaps logs"
        return next((description for key, description in OTHER_FORMATS.items() if key in document), keys)
    return ""


def _wrapper_key(document: Mapping[str, Any]) -> str:
    return next((key for key in ("data", "result", "trace") if isinstance(document.get(key), dict | list)), "")


def _is_otlp(document: Mapping[str, Any]) -> bool:
    return not document.keys().isdisjoint(otlp.KEYS)


def _is_jaeger(document: Mapping[str, Any]) -> bool:
    return "traceID" in document and ("spans" in document or not _wrapper_key(document))


def _is_zipkin(document: Mapping[str, Any]) -> bool:
    return "traceId" in document and "id" in document and "binaryAnnotations" not in document


def _read_otlp(document: dict[str, Any], to: SpanCollector) -> None:
    otlp.read_message(otlp.as_message(document), to)


def _read_jaeger(trace: Mapping[str, Any], to: SpanCollector) -> None:
    """Read a Jaeger trace, or a single span that carries its own process."""
    processes = {key: _register_process(process, to) for key, process in (trace.get("processes") or {}).items()}
    text, trace_id = None, 0
    for span in [trace] if "spanID" in trace else trace.get("spans") or ():
        if span["traceID"] != text:
            trace_id = id_number(text := span["traceID"])
        tags = {key: tag.get("value") for tag in span.get("tags") or () if (key := tag["key"]) in _JAEGER_TAGS}
        kind, references = KINDS.get(tags.pop("span.kind", ""), INTERNAL), span.get("references") or []
        first = references[0] if len(references) == 1 and kind != CONSUMER else None
        if first and first.get("refType") == "CHILD_OF" and first["traceID"] == text:  # nearly all: the quick way
            parent, link = id_number(first["spanID"]), None
        else:
            kind, parent, link = _resolve_references(span, trace_id, kind)
        process = _register_process(span["process"], to) if span.get("process") else processes[span["processID"]]
        about = *process, span.get("operationName") or "", kind, False, *tags.items()
        to.add((trace_id, id_number(span["spanID"]), parent), int(span["startTime"]), int(span["duration"]), about)
        if not parent:
            to.root_ids.extend((trace_id, upper_bits(span["traceID"])))
        if kind == SERVER and process not in to.scopes:
            to.scopes[process] = next((str(tag.get("value")) for tag in span["tags"] if tag["key"] in SCOPE), "")
        if link:
            to.link(*link)


def _resolve_references(span: Mapping[str, Any], trace_id: int, kind: int) -> tuple[int, int, tuple[int, int] | None]:
    """Return a span's kind, its parent, and the trace and span that sent its message, from its references."""
    references = [
        (
            reference.get("refType", "CHILD_OF") != "CHILD_OF",
            id_number(reference["traceID"]),
            id_number(reference["spanID"]),
        )
        for reference in span.get("references") or ()
    ]
    follows, referenced_trace, before = min(references, default=(False, trace_id, id_number(span.get("parentSpanID"))))
    if follows and referenced_trace == trace_id and kind not in SENDERS:
        kind = CONSUMER  # nobody waits for it
    link = next((reference[1:] for reference in references if reference[0] and kind == CONSUMER), None)
    return kind, before if referenced_trace == trace_id else 0, link


def _register_process(process: Mapping[str, Any], to: SpanCollector) -> tuple[str, str]:
    """Register a process, and return its service and instance."""
    resource = {tag["key"]: tag.get("value") for tag in process.get("tags") or ()}
    where = process.get("serviceName") or "", instance_of(resource)
    if where not in to.processes:
        to.processes[where] = process_of(resource)
    return where


def _read_zipkin(span: Mapping[str, Any], to: SpanCollector) -> None:
    """Read a Zipkin span. Any `error` tag marks a failure, even an empty one."""
    tags, local, remote = span.get("tags") or {}, span.get("localEndpoint") or {}, span.get("remoteEndpoint") or {}
    found = {
        "peer.service": remote.get("serviceName"),
        "net.peer.ip": remote.get("ipv4"),
        "peer.port": remote.get("port"),
    }
    kind = KINDS.get(span.get("kind"), INTERNAL)
    found = found if kind in SENDERS else {}
    found |= {key: tags[key] for key in tags if key in (READ_ATTRIBUTES if kind in SENDERS else SERVER_ATTRIBUTES)}
    instance = (local.get("ipv4") or local.get("ipv6") or "") if _INSTANCE.isdisjoint(tags) else instance_of(tags)
    failed = tags.get("error", "false") != "false"
    about = (
        local.get("serviceName") or "",
        instance,
        span.get("name") or "",
        kind,
        failed,
    )
    ids = id_number(span["traceId"]), id_number(span["id"]), id_number(span.get("parentId"))
    to.add(ids, int(span.get("timestamp") or 0), int(span.get("duration", -1)), (*about, *found.items()))
    if not ids[2]:
        to.root_ids.extend((ids[0], upper_bits(span["traceId"])))
    if (where := about[:2]) not in to.processes:
        to.processes[where] = process_of(tags)
    if kind == SERVER and where not in to.scopes:
        to.scopes[where] = next((str(tags[key]) for key in SCOPE if key in tags), "")
