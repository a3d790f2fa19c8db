"""Traces as real SDKs and libraries write them: processes, routes, queries, samplers, retries and messages."""

import json
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from sim.importers.fitting.from_traces.gathering import build_recording
from sim.importers.fitting.limits.policies import infer_policies
from sim.importers.fitting.spans.recording import Recording
from sim.importers.fitting.spans.sampling import sampled_share
from sim.importers.telemetry.labels import CLIENT, CONSUMER, PRODUCER, SERVER, route_template
from sim.importers.telemetry.patterns import statement_shape
from sim.importers.telemetry.processes import process_of
from sim.importers.telemetry.reading import read_spans
from sim.importers.telemetry.spans import SpanTable
from tests.importers.fitting.recorded import START_US, Span, jaeger, otlp, zipkin

POSTGRES = {"db.system": "postgresql"}
BY_KEY = POSTGRES | {"db.statement": "SELECT * FROM pages WHERE id = 7"}
SEARCH = POSTGRES | {"db.statement": "SELECT * FROM pages WHERE body @@ to_tsquery('hunter2')"}


def request(number: int, length_ms: float = 100.0, **about: Any) -> Span:
    start_us = START_US + number * 1_000_000
    trace = f"{number + 7:016x}{number + 1:016x}"
    return Span(
        trace, "1".zfill(16), "", "web", "a", "GET", SERVER, start_us, start_us + int(1e3 * length_ms), False, about
    )


def child(parent: Span, start_ms: float, end_ms: float, about: dict[str, Any], **changes: Any) -> Span:
    start_us, end_us = (parent.start_us + int(1e3 * time_ms) for time_ms in (start_ms, end_ms))
    span = replace(parent, id=f"{start_us + end_us:016x}", parent=parent.id, name="query", kind=CLIENT, about=about)
    return replace(span, start_us=start_us, end_us=end_us, **changes)


def read(document: Any, folder: Path) -> SpanTable:
    (file := folder / "traces.json").write_text(json.dumps(document))
    return read_spans([file])


def calls(recording: Recording) -> Counter[str]:
    return Counter(recording.endpoints[callee].name for callee in recording.attempts.callee)


@pytest.mark.parametrize(
    "resource, language",
    [
        ({"telemetry.sdk.language": "python", "process.runtime.name": "CPython"}, "python"),
        ({"telemetry.sdk.language": "ruby", "process.runtime.name": "jruby"}, "java"),
        ({"telemetry.sdk.language": "rust"}, "rust"),
        ({"process.runtime.name": "OpenJDK Runtime Environment"}, "java"),
        ({"jaeger.version": "Go-2.30.0"}, "go"),
        ({"process.command_line": "node --require ./tracing.js server.js"}, "nodejs"),
        ({}, ""),
    ],
)
def test_the_language_of_a_process(resource: dict[str, str], language: str) -> None:
    process = process_of(resource)
    assert (process.language, process.is_event_loop) == (language, language == "nodejs")


@pytest.mark.parametrize("write", [otlp, jaeger, zipkin])
def test_each_format_describes_the_process_without_keeping_its_command(write: Any, tmp_path: Path) -> None:
    command = ["gunicorn", "-w", "3", "--env", "KEY=hunter2"]
    resource = {"k8s.pod.name": "web-1", "k8s.node.name": "node-1", "process.pid": "12"}
    scope, tags = "opentelemetry.instrumentation.asgi", resource | {"process.command_args": json.dumps(command)}
    document = write([request(0, **tags, **{"otel.scope.name": scope})])
    if write is otlp:
        batch = document["resourceSpans"][0]
        values = {key: {"stringValue": value} for key, value in resource.items()}
        values["process.command_args"] = {"arrayValue": {"values": [{"stringValue": word} for word in command]}}
        batch["resource"]["attributes"] += [{"key": key, "value": value} for key, value in values.items()]
        batch["scopeSpans"][0]["scope"] = {"name": scope}
    elif write is jaeger:
        document["data"][0]["processes"]["a"]["tags"] += [{"key": key, "value": value} for key, value in tags.items()]
    recording = build_recording(read(document, tmp_path), {})
    process = recording.processes[recording.visits.instance[0]]
    assert process[:4] == ("python", "web-1", "node-1", 12) and process.is_event_loop
    assert process.server.processes.value == 3 and "hunter2" not in repr(process)
    assert recording.epoch_s == START_US / 1e6 and recording.trace_upper.tolist() == [7]


@pytest.mark.parametrize(
    "route, readable",
    [
        (r"^((?:[\w\-]+/)*)$", "/**"),
        (r"api/users/(?P<pk>[^/.]+)/$", "/api/users/{pk}"),
        (r"^blog/(?P<year>[0-9]{4})/(?P<slug>[\w-]+)/?$", "/blog/{year}/{slug}"),
        (r"^media/(?P<path>.*)$", "/media/**"),
        (r"/^\/items\/(\d+)$/", "/items/*"),
        (r"^robots\.txt$", "/robots.txt"),
        ("/items/<int:key>", "/items/*"),
    ],
)
def test_routes_that_are_regular_expressions_become_readable(route: str, readable: str) -> None:
    assert route_template(route) == readable


@pytest.mark.parametrize("deep_ms, names", [(30, {"get_any_path", "get_any_path_depth_2"}), (11, {"get_any_path"})])
def test_a_catch_all_route_is_split_only_where_paths_differ(deep_ms: float, names: set[str], tmp_path: Path) -> None:
    route = {"http.method": "GET", "http.route": r"^((?:[\w\-]+/)*)$"}
    spans = [request(n, 10, **route, **{"http.target": f"/s{n}/"}) for n in range(20)]
    spans += [request(n, deep_ms, **route, **{"http.target": f"/s/a{n}/"}) for n in range(20, 30)]
    assert {endpoint.name for endpoint in build_recording(read(otlp(spans), tmp_path), {}).endpoints} == names


def test_statements_that_differ_only_in_values_have_one_shape() -> None:
    first = statement_shape("SELECT a FROM t WHERE id IN (1, 2, 3) AND name = 'x' LIMIT 5 /* trace=1 */")
    assert first == statement_shape('select a from "t"\n where id in (%s) and name = $2 limit 9 OFFSET 20')
    assert first[1] == "by id" and first != statement_shape("SELECT a FROM t WHERE id > 1")
    assert statement_shape("INSERT INTO t VALUES (1, 2), (3, 4)") == statement_shape("INSERT INTO t VALUES (5, 6)")
    assert statement_shape("GET session:hunter2") == (0, "")


def test_a_slow_statement_gets_its_own_endpoint_and_their_number_is_bounded(tmp_path: Path) -> None:
    requests = [request(n) for n in range(10)]
    spans = [child(parent, at, at + 1, BY_KEY) for parent in requests for at in (1, 3)]
    spans += [child(parent, 5, 25, SEARCH) for parent in requests]
    recording = build_recording(read(otlp(requests + spans), tmp_path), {})
    assert calls(recording) == {"select_pages": 20, "select_pages_search": 10}
    assert "hunter2" not in repr(recording.endpoints)
    for n in range(12):
        statement = POSTGRES | {"db.statement": f"SELECT column_{n} FROM pages"}
        spans += [child(parent, 30 + 5 * n, 34 + 5 * n, statement) for parent in requests]
    assert len(calls(build_recording(read(otlp(requests + spans), tmp_path), {}))) == 7


@pytest.mark.parametrize("name", ["connect", "pg-pool.connect", "pg.connect"])
@pytest.mark.parametrize("is_nested", [False, True])
def test_a_query_counts_once_and_the_wait_for_a_connection_is_no_call(
    name: str, is_nested: bool, tmp_path: Path
) -> None:
    spans = []
    for parent in map(request, range(10)):
        outer = child(parent, 5, 12, BY_KEY)
        inner = replace(child(parent, 6, 10, BY_KEY), parent=outer.id if is_nested else parent.id)
        spans += [parent, child(parent, 1, 2, POSTGRES, name=name), outer, inner]
    recording = build_recording(read(otlp(spans), tmp_path), {})
    assert calls(recording) == {"select_pages": 10} and recording.attempts.duration_s == pytest.approx(0.004)


def test_concurrent_queries_are_not_taken_for_duplicates(tmp_path: Path) -> None:
    spans = []
    for n, parent in enumerate(map(request, range(10))):
        spans += [parent, child(parent, 5, 12, BY_KEY), child(parent, 6, 10 + 4 * (n % 2), BY_KEY)]
    assert calls(build_recording(read(otlp(spans), tmp_path), {})) == {"select_pages": 20}


def javascript(trace_id: str) -> float:
    words = [int(trace_id[at : at + 8], 16) for at in range(0, 32, 8)]
    return (words[0] ^ words[1] ^ words[2] ^ words[3]) / 2**32


SAMPLERS: dict[str, Callable[[str], float]] = {
    "python": lambda trace_id: int(trace_id[16:], 16) / 2**64,
    "java": lambda trace_id: abs(int.from_bytes(bytes.fromhex(trace_id[16:]), signed=True)) / 2**63,
    "php": lambda trace_id: int(trace_id[17:], 16) / 2**60,
    "dotnet": lambda trace_id: int(trace_id[:16], 16) % 2**63 / 2**63,
    "javascript": javascript,
}


@pytest.mark.parametrize("sdk", SAMPLERS)
@pytest.mark.parametrize("share", [0.1, 1.0])
def test_the_sampled_share_is_read_from_the_ids(sdk: str, share: float) -> None:
    rng = np.random.default_rng(1)
    kept = [text for text in (rng.bytes(16).hex() for _ in range(3000)) if SAMPLERS[sdk](text) < share]
    upper, lower = (np.array([int(text[at : at + 16], 16) for text in kept], np.uint64) for at in (0, 16))
    assert sampled_share(lower, upper) == pytest.approx(share, rel=0.02)


@pytest.mark.parametrize("bits", [32, 53, 62, 63])
def test_ids_with_fewer_random_bits_are_not_taken_for_sampling(bits: int) -> None:
    assert sampled_share(np.random.default_rng(1).integers(1 << bits, size=500, dtype=np.uint64)) == 1.0


def test_retries_that_always_succeeded_are_allowed_enough_attempts(tmp_path: Path) -> None:
    spans, peer = [], {"peer.service": "cache"}
    for n, parent in enumerate(map(request, range(100))):
        spans += [parent, child(parent, 1, 5, peer, failed=n % 3 == 0)]
        spans += [child(parent, 6, 10, peer)] if n % 3 == 0 else []
    (policy,) = infer_policies(build_recording(read(otlp(spans), tmp_path), {})).by_call.values()
    # A quarter of the attempts fail, so 100 calls lose 6.4 with two attempts, 1.6 with three and 0.4 with four.
    assert (policy.observed_attempts, policy.retry["attempts"]) == (2, 4)


@pytest.mark.parametrize("names_topic", [True, False])
def test_a_message_reaches_only_the_consumer_of_its_topic(names_topic: bool, tmp_path: Path) -> None:
    spans = []
    for parent in map(request, range(10)):
        spans.append(parent)
        for at, service in ((1, "mail"), (3, "audit")):
            topic = {"kafka.topic": service} if names_topic else {}
            send = child(parent, at, at + 1, topic, name="send", kind=PRODUCER)
            spans += [send, child(send, 20, 22, topic, name="poll", kind=CONSUMER, service=service)]
    recording = build_recording(read(otlp(spans), tmp_path), {})
    assert Counter(recording.endpoints[callee].service for callee in recording.attempts.callee) == {
        "mail": 10,
        "audit": 10,
    }
