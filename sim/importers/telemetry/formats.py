"""Which format a document has; and the JSON of Jaeger and Zipkin, span by span.

Sources: the model of Jaeger's UI (`/api/traces`); Zipkin's API v2; OpenTelemetry's mappings of spans to these two.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.importers.telemetry import otlp
from sim.importers.telemetry.labels import (
    CONSUMER,
    INSTANCE,
    INTERNAL,
    KINDS,
    OF_SERVERS,
    SENDERS,
    SERVER,
    WANTED,
    instance_of,
)
from sim.importers.telemetry.otlp import number_of, upper_bits
from sim.importers.telemetry.processes import SCOPE, process_of
from sim.importers.telemetry.spans import Collector

OTHERS = {
    "resourceLogs": "OpenTelemetry logs",
    "resourceMetrics": "OpenTelemetry metrics",
    "binaryAnnotations": "spans of Zipkin's version 1",
    "traces": "a list of traces without their spans, as Tempo's search gives it",
    "context": "what a console exporter prints",
}
"""What people may take for traces, by a key that it has."""
_INSTANCE = frozenset(INSTANCE)
_OF_JAEGER = WANTED | {"span.kind"}


def read_document(document: Any, to: Collector) -> str:
    """Add its spans. Returns what else it is, if it is no traces. Raises: KeyError, TypeError, ValueError or
    AttributeError where it is malformed."""
    if isinstance(document, list):
        return next(filter(None, [read_document(item, to) for item in document]), "")
    if isinstance(document, otlp.Message):
        otlp.read_message(document, to)
    elif not isinstance(document, dict):
        return "JSON without spans"
    elif any(key in document for key in otlp.KEYS):
        otlp.read_message(otlp.as_message(document), to)
    elif "traceID" in document:
        _jaeger(document, to)
    elif "traceId" in document and "id" in document and "binaryAnnotations" not in document:
        _zipkin(document, to)
    elif inner := next((key for key in ("data", "result", "trace") if isinstance(document.get(key), dict | list)), ""):
        return read_document(document[inner], to)
    elif document:
        keys = f"JSON with the keys {', '.join(list(document)[:4])}, perhaps logs"
        return next((what for key, what in OTHERS.items() if key in document), keys)
    return ""


def _jaeger(trace: Mapping[str, Any], to: Collector) -> None:
    """Of a trace, or of a span that names its own process."""
    processes = {key: _process(process, to) for key, process in (trace.get("processes") or {}).items()}
    text, trace_id = None, 0
    for span in [trace] if "spanID" in trace else trace.get("spans") or ():
        if span["traceID"] != text:
            trace_id = number_of(text := span["traceID"])
        tags = {key: tag.get("value") for tag in span.get("tags") or () if (key := tag["key"]) in _OF_JAEGER}
        kind, references = KINDS.get(tags.pop("span.kind", ""), INTERNAL), span.get("references") or []
        first = references[0] if len(references) == 1 and kind != CONSUMER else None
        if first and first.get("refType") == "CHILD_OF" and first["traceID"] == text:  # nearly all: the quick way
            parent, link = number_of(first["spanID"]), None
        else:
            kind, parent, link = _related(span, trace_id, kind)
        process = _process(span["process"], to) if span.get("process") else processes[span["processID"]]
        about = *process, span.get("operationName") or "", kind, False, *tags.items()
        to.add((trace_id, number_of(span["spanID"]), parent), int(span["startTime"]), int(span["duration"]), about)
        if not parent:
            to.root_ids.extend((trace_id, upper_bits(span["traceID"])))
        if kind == SERVER and process not in to.scopes:
            to.scopes[process] = next((str(tag.get("value")) for tag in span["tags"] if tag["key"] in SCOPE), "")
        if link:
            to.link(*link)


def _related(span: Mapping[str, Any], trace_id: int, kind: int) -> tuple[int, int, tuple[int, int] | None]:
    """By a span's references: its kind, its parent, and the trace and span that sent its message."""
    references = [
        (of.get("refType", "CHILD_OF") != "CHILD_OF", number_of(of["traceID"]), number_of(of["spanID"]))
        for of in span.get("references") or ()
    ]
    follows, of_trace, before = min(references, default=(False, trace_id, number_of(span.get("parentSpanID"))))
    if follows and of_trace == trace_id and kind not in SENDERS:
        kind = CONSUMER  # nobody waits for it
    link = next((of[1:] for of in references if of[0] and kind == CONSUMER), None)
    return kind, before if of_trace == trace_id else 0, link


def _process(process: Mapping[str, Any], to: Collector) -> tuple[str, str]:
    """Register a process, and return its service and instance."""
    resource = {tag["key"]: tag.get("value") for tag in process.get("tags") or ()}
    where = process.get("serviceName") or "", instance_of(resource)
    if where not in to.processes:
        to.processes[where] = process_of(resource)
    return where


def _zipkin(span: Mapping[str, Any], to: Collector) -> None:
    """Any tag `error` is a failure, even an empty one."""
    tags, local, remote = span.get("tags") or {}, span.get("localEndpoint") or {}, span.get("remoteEndpoint") or {}
    found = {
        "peer.service": remote.get("serviceName"),
        "net.peer.ip": remote.get("ipv4"),
        "peer.port": remote.get("port"),
    }
    kind = KINDS.get(span.get("kind"), INTERNAL)
    found = found if kind in SENDERS else {}
    found |= {key: tags[key] for key in tags if key in (WANTED if kind in SENDERS else OF_SERVERS)}
    instance = (local.get("ipv4") or local.get("ipv6") or "") if _INSTANCE.isdisjoint(tags) else instance_of(tags)
    failed = tags.get("error", "false") != "false"
    about = (
        local.get("serviceName") or "",
        instance,
        span.get("name") or "",
        kind,
        failed,
    )
    ids = number_of(span["traceId"]), number_of(span["id"]), number_of(span.get("parentId"))
    to.add(ids, int(span.get("timestamp") or 0), int(span.get("duration", -1)), (*about, *found.items()))
    if not ids[2]:
        to.root_ids.extend((ids[0], upper_bits(span["traceId"])))
    if (where := about[:2]) not in to.processes:
        to.processes[where] = process_of(tags)
    if kind == SERVER and where not in to.scopes:
        to.scopes[where] = next((str(tags[key]) for key in SCOPE if key in tags), "")
