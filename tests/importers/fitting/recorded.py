"""Spans as plain records that tests can corrupt, and the same spans in each tool's format."""

import base64
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import dedent
from typing import Any

from pydantic_core import from_json, to_json

import sim
from sim.importers.fitting.fit import Fit
from tests.importers.fitting.systems import traces_of

KINDS = ["", "INTERNAL", "SERVER", "CLIENT", "PRODUCER", "CONSUMER"]
INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)
START_US = 1_767_225_600_000_000


@dataclass(frozen=True)
class Span:
    trace: str
    id: str
    parent: str
    service: str
    instance: str
    name: str
    kind: int
    start_us: int
    end_us: int
    failed: bool = False
    about: dict[str, Any] = field(default_factory=dict)
    state: str = ""

    def moved(self, by_us: int) -> Span:
        return replace(self, start_us=self.start_us + by_us, end_us=self.end_us + by_us)


def scenario(text: str, duration: str = "60s") -> sim.Scenario:
    return sim.load_text(f"scenario: s\nrun: {{duration: {duration}, warmup: 2s}}\n{dedent(text)}", "s.yaml")


@cache
def simulated(text: str, duration: str = "60s", one_in: int = 1) -> tuple[Span, ...]:
    with TemporaryDirectory() as folder:
        message = from_json(traces_of(scenario(text, duration), Path(folder) / "t.json", one_in).read_bytes())
    found = []
    for batch in message["resourceSpans"]:
        where = [attribute["value"]["stringValue"] for attribute in batch["resource"]["attributes"]]
        for raw in batch["scopeSpans"][0]["spans"]:
            times = (int(raw[key]) // 1000 for key in ("startTimeUnixNano", "endTimeUnixNano"))
            about = {item["key"]: item["value"]["stringValue"] for item in raw["attributes"]}
            ids = raw["traceId"], raw["spanId"], raw.get("parentSpanId", "")
            found.append(
                Span(
                    *ids,
                    *where,
                    raw["name"],
                    raw["kind"],
                    *times,
                    bool(raw["status"]),
                    about,
                    raw.get("traceState", ""),
                )
            )
    return tuple(found)


def without(spans: Iterable[Span], is_hidden: Callable[[Span], bool]) -> list[Span]:
    """As if these had never been written: their children hang on the span above."""
    hidden = {(record.trace, record.id): record.parent for record in spans if is_hidden(record)}

    def parent(record: Span) -> str:
        found = record.parent
        while (record.trace, found) in hidden:
            found = hidden[record.trace, found]
        return found

    return [replace(record, parent=parent(record)) for record in spans if (record.trace, record.id) not in hidden]


def _by(spans: Iterable[Span], key: Callable[[Span], Any]) -> dict[Any, list[Span]]:
    found = defaultdict(list)
    for span in spans:
        found[key(span)].append(span)
    return found


def _typed(values: dict[str, Any]) -> list[Any]:
    return [
        {"key": k, "value": {"intValue": str(v)} if isinstance(v, int) else {"stringValue": v}}
        for k, v in values.items()
    ]


def otlp(spans: Iterable[Span], as_tempo: bool = False) -> Any:
    def id_of(text: str) -> str:
        return base64.b64encode(bytes.fromhex(text)).decode() if as_tempo else text.upper()

    def span(record: Span) -> Any:
        found = {
            "traceId": id_of(record.trace),
            "spanId": id_of(record.id),
            "parentSpanId": id_of(record.parent),
            "name": record.name,
        }
        found |= {"kind": f"SPAN_KIND_{KINDS[record.kind]}" if as_tempo else record.kind, "traceState": record.state}
        found |= {"startTimeUnixNano": str(record.start_us * 1000), "endTimeUnixNano": record.end_us * 1000}
        status = {"code": "STATUS_CODE_ERROR" if as_tempo else 2} if record.failed else {}
        return found | {"attributes": _typed(record.about), "status": status}

    batches = [
        {
            "resource": {"attributes": _typed({"service.name": service, "service.instance.id": instance})},
            "instrumentationLibrarySpans" if as_tempo else "scopeSpans": [{"spans": [span(record) for record in part]}],
        }
        for (service, instance), part in _by(spans, lambda record: (record.service, record.instance)).items()
    ]
    return {"batches" if as_tempo else "resourceSpans": batches}


def jaeger(spans: Iterable[Span]) -> Any:
    def tags(values: dict[str, Any]) -> list[Any]:
        return [{"key": key, "type": type(value).__name__, "value": value} for key, value in values.items()]

    def span(record: Span) -> Any:
        more = (
            {"span.kind": KINDS[record.kind].lower()}
            | ({"error": True} if record.failed else {})
            | {"w3c.tracestate": record.state}
        )
        how = "FOLLOWS_FROM" if record.kind == CONSUMER else "CHILD_OF"
        references = [{"refType": how, "traceID": record.trace, "spanID": record.parent}] if record.parent else []
        found = {"traceID": record.trace, "spanID": record.id, "operationName": record.name, "references": references}
        times = {"startTime": record.start_us, "duration": record.end_us - record.start_us}
        return found | times | {"tags": tags(record.about | more), "processID": record.instance}

    def process(record: Span) -> Any:
        return {"serviceName": record.service, "tags": tags({"hostname": record.instance})}

    traces = _by(spans, lambda record: record.trace).items()
    data = [
        {"traceID": t, "spans": [*map(span, records)], "processes": {s.instance: process(s) for s in records}}
        for t, records in traces
    ]
    return {"data": data, "total": 0, "errors": None}


def zipkin(spans: Iterable[Span]) -> Any:
    """The two sides of a call share an id, as in Brave."""
    spans = list(spans)
    clients = {(record.trace, record.id): record for record in spans if record.kind == CLIENT}
    shared = {
        (record.trace, record.id): clients[record.trace, record.parent]
        for record in spans
        if (record.trace, record.parent) in clients
    }

    def span(record: Span) -> Any:
        side = shared.get((record.trace, record.id), record)
        parent = shared[record.trace, side.parent].id if (record.trace, side.parent) in shared else side.parent
        tags = {key: str(value) for key, value in record.about.items()} | {
            "host.name": record.instance,
            "w3c.tracestate": record.state,
        }
        found = {
            "traceId": record.trace,
            "id": side.id,
            "name": record.name.lower(),
            "localEndpoint": {"serviceName": record.service},
        }
        found |= {
            "timestamp": record.start_us,
            "duration": record.end_us - record.start_us,
            "tags": tags | ({"error": ""} if record.failed else {}),
        }
        return (
            found
            | ({"parentId": parent} if parent else {})
            | ({"kind": KINDS[record.kind]} if record.kind != INTERNAL else {})
        )

    return [[*map(span, part)] for part in _by(spans, lambda record: record.trace).values()]


def fit(spans: Iterable[Span], **how: Any) -> Fit:
    with TemporaryDirectory() as folder:
        (file := Path(folder) / "t.json").write_bytes(to_json(otlp(spans)))
        return sim.fit(file, **how)


def tree(found: Fit) -> Any:
    import yaml

    return yaml.load(found.text, yaml.CBaseLoader)
