"""Export simulated requests as OTLP/JSON, with the spans that OpenTelemetry's libraries would write for them.

A server span begins when a worker takes the request. Databases and caches appear only in their clients' spans, and a
broker only in those of producers and consumers. Each traffic source becomes a service with the root spans.
"""

import gzip
import hashlib
import json
import math
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from sim.core.names import Endpoint
from sim.engine.observed.traces import Traced
from sim.importers.telemetry.labels import CLIENT, CONSUMER, PRODUCER, SERVER
from sim.model import Model
from sim.systems.stores import Store

EPOCH_NS = 1_767_225_600 * 10**9
"""The Unix time, in nanoseconds, that exported traces use for simulated time 0: the start of 2026."""
BATCH = 512
"""Number of spans per batch, as in the batch processor's default."""
_dense = json.JSONEncoder(separators=(",", ":")).encode
Span = dict[str, Any]


def encode_otlp(traced: Traced, model: Model, file: Path) -> tuple[bytes, int]:
    """Return the content of an OTLP/JSON file, and its number of spans.

    The file holds one message, or one per line if its name has `.jsonl`. It is compressed if the name ends in `.gz`.
    """
    by_instance: dict[tuple[str, str], list[str]] = defaultdict(list)
    for resource, span in _otlp_spans(traced, model):
        by_instance[resource].append(_dense(span))
    batches, count = [], sum(map(len, by_instance.values()))
    for service, instance in list(by_instance):
        about = _dense({"attributes": _otlp_attributes({"service.name": service, "service.instance.id": instance})})
        spans = by_instance.pop((service, instance))
        for some in (",".join(spans[first : first + BATCH]) for first in range(0, len(spans), BATCH)):
            batches.append(
                f'{{"resource":{about},"scopeSpans":[{{"scope":{{"name":"dsim"}},"spans":[{some}]}}]}}'.encode()
            )
    begin, end = b'{"resourceSpans":[', b"]}\n"
    text = b"".join([begin, (end + begin if ".jsonl" in file.suffixes else b",").join(batches), end])
    return gzip.compress(text, 6, mtime=0) if file.suffix == ".gz" else text, count


def _otlp_attributes(values: dict[str, str]) -> list[dict[str, Any]]:
    return [{"key": key, "value": {"stringValue": value}} for key, value in values.items()]


def _otlp_spans(traced: Traced, model: Model) -> Iterator[tuple[tuple[str, str], Span]]:
    """Yield each span with its service and instance. Spans still open at the end of the run are omitted.

    Attempt n is span 2n + 1 at its client, and 2n + 2 at its server.
    """
    service_of = {instance.name: service.name for service in model.services for instance in service.all_instances}
    stores = {
        directory.name: directory.settings for directory in model.directories if isinstance(directory.settings, Store)
    }
    systems = {name: store.traced_as for name, store in stores.items() if store.traced_as}
    brokers = {name for name in systems if stores[name].has_queues}
    columns = {name: values.tolist() for name, values in traced.span_columns.items()}
    salt, one_in = f"{model.scenario} {model.variant} {model.run.seed}", traced.tracing.one_in
    state = {"traceState": f"ot=th:{2**56 - 2**56 // one_in:014x}".rstrip("0")} if one_in > 1 else {}
    for row, values in enumerate(zip(*columns.values(), strict=True)):
        attempt = dict(zip(columns, values, strict=True))
        trace = hashlib.md5(f"{salt} {attempt['request']}".encode(), usedforsecurity=False).hexdigest()
        (service, endpoint), caller = (
            Endpoint.parse(attempt["endpoint"]),
            service_of.get(attempt["caller"], attempt["caller"]),
        )
        parent = 2 * attempt["parent"] + 2
        about = {"rpc.system": "dsim", "rpc.service": service, "rpc.method": endpoint}
        head = {"traceId": trace, **state, "name": attempt["endpoint"]}
        is_delivery = attempt["parent"] >= 0 and caller in brokers
        if is_delivery:
            about = _queue(systems[caller], columns["endpoint"][attempt["parent"]])
        elif attempt["attempt"] and not math.isnan(attempt["back_s"]):
            client_attributes = about | {"server.address": service}
            if service in brokers:
                client_attributes = _queue(systems[service], attempt["endpoint"])
            elif service in systems:
                client_attributes = {
                    "db.system.name": systems[service],
                    "db.operation.name": endpoint,
                    "peer.service": service,
                }
                client_attributes["server.address"] = attempt["instance"]
            kind = PRODUCER if service in brokers else CLIENT
            sent = _otlp_span(
                2 * row + 1, parent, kind, attempt["sent_s"], attempt["back_s"], attempt["outcome"], client_attributes
            )
            yield (caller, attempt["caller"]), head | sent
        if service not in systems and not math.isnan(attempt["begun_s"] + attempt["ended_s"]):
            above, kind = (parent - 1, CONSUMER) if is_delivery else (2 * row + 1, SERVER)
            served = _otlp_span(
                2 * row + 2, above, kind, attempt["begun_s"], attempt["ended_s"], attempt["at_server"], about
            )
            yield (service, attempt["instance"]), head | served


def _otlp_span(
    number: int, parent: int, kind: int, start_s: float, end_s: float, outcome: str, about: dict[str, str]
) -> Span:
    return {
        "spanId": f"{number:016x}",
        **({"parentSpanId": f"{parent:016x}"} if parent else {}),
        "kind": kind,
        "startTimeUnixNano": str(EPOCH_NS + round(start_s * 1e9)),
        "endTimeUnixNano": str(EPOCH_NS + round(end_s * 1e9)),
        "attributes": _otlp_attributes(about),
        "status": {} if outcome == "ok" else {"code": 2, "message": outcome},
    }


def _queue(system: str, endpoint: str) -> dict[str, str]:
    return {"messaging.system": system, "messaging.destination.name": Endpoint.parse(endpoint).name}
