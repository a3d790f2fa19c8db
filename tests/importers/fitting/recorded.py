"""Spans as plain records that tests can spoil, and the same spans as each tool saves them."""

from __future__ import annotations

import base64
import json
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import dedent
from typing import Any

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
        message = json.loads(traces_of(scenario(text, duration), Path(folder) / "t.json", one_in).read_bytes())
    found = []
    for batch in message["resourceSpans"]:
        where = [of["value"]["stringValue"] for of in batch["resource"]["attributes"]]
        for of in batch["scopeSpans"][0]["spans"]:
            times = (int(of[key]) // 1000 for key in ("startTimeUnixNano", "endTimeUnixNano"))
            about = {item["key"]: item["value"]["stringValue"] for item in of["attributes"]}
            ids = of["traceId"], of["spanId"], of.get("parentSpanId", "")
            found.append(
                Span(*ids, *where, of["name"], of["kind"], *times, bool(of["status"]), about, of.get("traceState", ""))
            )
    return tuple(found)


def without(spans: Iterable[Span], is_hidden: Callable[[Span], bool]) -> list[Span]:
    """As if these had never been written: their children hang on the span above."""
    hidden = {(of.trace, of.id): of.parent for of in spans if is_hidden(of)}

    def parent(of: Span) -> str:
        found = of.parent
        while (of.trace, found) in hidden:
            found = hidden[of.trace, found]
        return found

    return [replace(of, parent=parent(of)) for of in spans if (of.trace, of.id) not in hidden]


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

    def span(of: Span) -> Any:
        found = {"traceId": id_of(of.trace), "spanId": id_of(of.id), "parentSpanId": id_of(of.parent), "name": of.name}
        found |= {"kind": f"SPAN_KIND_{KINDS[of.kind]}" if as_tempo else of.kind, "traceState": of.state}
        found |= {"startTimeUnixNano": str(of.start_us * 1000), "endTimeUnixNano": of.end_us * 1000}
        status = {"code": "STATUS_CODE_ERROR" if as_tempo else 2} if of.failed else {}
        return found | {"attributes": _typed(of.about), "status": status}

    batches = [
        {
            "resource": {"attributes": _typed({"service.name": service, "service.instance.id": instance})},
            "instrumentationLibrarySpans" if as_tempo else "scopeSpans": [{"spans": [span(of) for of in part]}],
        }
        for (service, instance), part in _by(spans, lambda of: (of.service, of.instance)).items()
    ]
    return {"batches" if as_tempo else "resourceSpans": batches}


def jaeger(spans: Iterable[Span]) -> Any:
    def tags(values: dict[str, Any]) -> list[Any]:
        return [{"key": key, "type": type(value).__name__, "value": value} for key, value in values.items()]

    def span(of: Span) -> Any:
        more = (
            {"span.kind": KINDS[of.kind].lower()}
            | ({"error": True} if of.failed else {})
            | {"w3c.tracestate": of.state}
        )
        how = "FOLLOWS_FROM" if of.kind == CONSUMER else "CHILD_OF"
        references = [{"refType": how, "traceID": of.trace, "spanID": of.parent}] * bool(of.parent)
        found = {"traceID": of.trace, "spanID": of.id, "operationName": of.name, "references": references}
        times = {"startTime": of.start_us, "duration": of.end_us - of.start_us}
        return found | times | {"tags": tags(of.about | more), "processID": of.instance}

    def process(of: Span) -> Any:
        return {"serviceName": of.service, "tags": tags({"hostname": of.instance})}

    traces = _by(spans, lambda of: of.trace).items()
    data = [
        {"traceID": t, "spans": [*map(span, of)], "processes": {s.instance: process(s) for s in of}} for t, of in traces
    ]
    return {"data": data, "total": 0, "errors": None}


def zipkin(spans: Iterable[Span]) -> Any:
    """The two sides of a call share an id, as in Brave."""
    spans = list(spans)
    clients = {(of.trace, of.id): of for of in spans if of.kind == CLIENT}
    shared = {(of.trace, of.id): clients[of.trace, of.parent] for of in spans if (of.trace, of.parent) in clients}

    def span(of: Span) -> Any:
        side = shared.get((of.trace, of.id), of)
        parent = shared[of.trace, side.parent].id if (of.trace, side.parent) in shared else side.parent
        tags = {key: str(value) for key, value in of.about.items()} | {
            "host.name": of.instance,
            "w3c.tracestate": of.state,
        }
        found = {
            "traceId": of.trace,
            "id": side.id,
            "name": of.name.lower(),
            "localEndpoint": {"serviceName": of.service},
        }
        found |= {
            "timestamp": of.start_us,
            "duration": of.end_us - of.start_us,
            "tags": tags | ({"error": ""} if of.failed else {}),
        }
        return (
            found | ({"parentId": parent} if parent else {}) | ({"kind": KINDS[of.kind]} if of.kind != INTERNAL else {})
        )

    return [[*map(span, part)] for part in _by(spans, lambda of: of.trace).values()]


def fit(spans: Iterable[Span], **how: Any) -> Fit:
    with TemporaryDirectory() as folder:
        (file := Path(folder) / "t.json").write_text(json.dumps(otlp(spans)))
        return sim.fit(file, **how)


def tree(found: Fit) -> Any:
    import yaml

    return yaml.load(found.text, yaml.CBaseLoader)
