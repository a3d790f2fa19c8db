"""Read AWS X-Ray traces: the output of `aws xray batch-get-traces`, the console's raw data, and single segments.

Sources: "AWS X-Ray segment documents" in the developer guide, and the examples of the AWS CLI. A segment is a server
span, and a subsegment in the namespace `aws` or `remote` is a client span. An inferred segment repeats a subsegment.
"""

import json
import math
import re
from collections.abc import Mapping
from typing import Any

from sim.importers.products import PRODUCTS
from sim.importers.telemetry.labels import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER
from sim.importers.telemetry.otlp import id_number
from sim.importers.telemetry.processes import process_of
from sim.importers.telemetry.spans import SpanCollector

Segment = Mapping[str, Any]


def is_xray(document: Segment) -> bool:
    return (
        "Traces" in document
        or "Segments" in document
        or "Document" in document
        or document.keys() >= {"trace_id", "id", "start_time"}
    )


def read_xray(document: Segment, to: SpanCollector) -> None:
    """Add the spans of a list of traces, a trace or a segment."""
    if "Traces" in document:
        for trace in document["Traces"]:
            read_xray(trace, to)
        return
    bodies = (entry.get("Document", entry) for entry in document.get("Segments", [document]))
    segments = _merge_lambda_segments([json.loads(body) if isinstance(body, str) else body for body in bodies])
    by_id = {segment["id"]: segment for segment in segments}
    inferred = {segment["id"]: segment.get("parent_id") for segment in segments if segment.get("inferred")}
    for segment in segments:
        if not segment.get("inferred"):
            owner = by_id.get(segment.get("parent_id"), segment) if segment.get("type") == "subsegment" else segment
            trace_id = id_number(segment["trace_id"].replace("-", "")[-32:])
            parent = segment.get("parent_id")
            _add_span(segment, owner, trace_id, id_number(inferred.get(parent, parent)), to)


def _merge_lambda_segments(segments: list[Segment]) -> list[Segment]:
    """Replace each segment of the Lambda service by those of its function, which exclude the cold start.

    An asynchronous invocation has a `Dwell Time` in Lambda's queue, and a subsegment for each attempt.
    """
    services = {
        span["id"]: segment
        for segment in segments
        if segment.get("origin") == "AWS::Lambda"
        for span in (segment, *(segment.get("subsegments") or ()))
    }
    merged, replaced = [], set()
    for segment in map(_without_overhead, segments):
        if segment.get("origin") == "AWS::Lambda::Function" and (service := services.get(segment.get("parent_id"))):
            replaced.add(service["id"])
            segment = {
                **segment,
                "parent_id": service.get("parent_id"),
                "end_time": min(segment.get("end_time") or 0.0, service.get("end_time") or math.inf, key=float),
                "is_async": _has_subsegment(service, "Dwell Time"),
                "error": segment.get("error") or service.get("error"),
            }
        merged.append(segment)
    return [segment for segment in merged if segment["id"] not in replaced]


def _without_overhead(segment: Segment) -> Segment:
    """End a function's segment where its `Overhead` begins: the caller has the response by then."""
    if segment.get("origin") != "AWS::Lambda::Function" or not _has_subsegment(segment, "Overhead"):
        return segment
    overhead = next(child for child in segment["subsegments"] if child.get("name") == "Overhead")
    others = [child for child in segment["subsegments"] if child is not overhead]
    return {**segment, "end_time": overhead["start_time"], "subsegments": others}


def _has_subsegment(segment: Segment, *names: str) -> bool:
    return any(child.get("name") in names for child in segment.get("subsegments") or ())


def _add_span(segment: Segment, owner: Segment, trace_id: int, parent: int, to: SpanCollector) -> None:
    """Add a segment or subsegment with those below it. `owner` is the segment of the service that recorded it."""
    kind, attributes = INTERNAL, _http_attributes(segment)
    if segment is owner and segment.get("type") != "subsegment":
        kind = CONSUMER if segment.get("is_async") or _has_subsegment(segment, "Dwell Time") else SERVER
        attributes["faas.coldstart"] = segment.get("origin") == "AWS::Lambda::Function" and _has_subsegment(
            segment, "Initialization", "Init"
        )
        attributes["faas.trigger"] = "other" if str(segment.get("origin")).startswith("AWS::Lambda") else None
    elif segment.get("namespace") in ("aws", "remote") or segment.get("sql"):
        attributes |= _callee_attributes(segment)
        kind = PRODUCER if "messaging.system" in attributes else CLIENT
    # `error` marks a 4xx response, but also an exception in a function that Lambda reports with status 200.
    failed = bool(
        segment.get("fault")
        or segment.get("throttle")
        or (segment.get("error") and not 400 <= int(attributes["http.status_code"] or 0) < 500)
    )
    if failed:
        del attributes["http.status_code"]
    host = owner.get("aws") or {}
    instance = (host.get("ecs") or {}).get("container") or (host.get("ec2") or {}).get("instance_id") or ""
    name = (segment.get("aws") or {}).get("operation") or segment["name"]
    start_us, end_us = (round(float(segment.get(key) or 0.0) * 1e6) for key in ("start_time", "end_time"))
    about = owner["name"], instance, name, kind, failed, *(pair for pair in attributes.items() if pair[1])
    to.add((trace_id, own := id_number(segment["id"]), parent), start_us, end_us - start_us, about)
    if (owner["name"], instance) not in to.processes:
        to.processes[owner["name"], instance] = process_of({})
    for child in segment.get("subsegments") or ():
        _add_span(child, owner, trace_id, own, to)


def _http_attributes(segment: Segment) -> dict[str, Any]:
    request, response = ((segment.get("http") or {}).get(key) or {} for key in ("request", "response"))
    return {f"http.{key}": request.get(key) for key in ("method", "url", "user_agent")} | {
        "http.status_code": response.get("status")
    }


def _callee_attributes(segment: Segment) -> dict[str, Any]:
    aws, name = segment.get("aws") or {}, re.sub(r"^amazon|v2$", "", segment["name"].lower())
    if sql := segment.get("sql"):
        return {
            "db.system": str(sql.get("database_type") or "sql").lower(),
            "db.statement": sql.get("sanitized_query"),
            "server.address": segment["name"],
        }
    if name == "dynamodb":
        return {
            "db.system": name,
            "db.operation": aws.get("operation"),
            "db.collection.name": aws.get("table_name"),
            "aws.dynamodb.consistent_read": aws.get("consistent_read"),
        }
    if name in PRODUCTS["aws"]["brokers"] and str(aws.get("operation")).startswith(("Send", "Publish")):
        queue = re.split("[:/]", aws.get("queue_url") or aws.get("topic_arn") or name)[-1]
        return {"messaging.system": f"aws_{name}", "messaging.destination.name": queue}
    return {"peer.service": str(aws.get("function_name") or "").rpartition("function:")[2] or segment["name"]}
