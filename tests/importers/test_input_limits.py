"""Input past a limit is rejected with the limit's name, and damaged input is reported. See `input_limits.py`."""

import gzip
import json
import os
from pathlib import Path

import pytest

import sim
from sim.core.errors import DsimError
from sim.importers import input_limits
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.input_limits import SizeLimit
from sim.importers.manifests.syntax.documents import parse_documents
from sim.importers.monitoring.spelling import SimilarNames, are_alike
from sim.importers.telemetry import documents
from sim.importers.telemetry.documents import TextLines
from sim.importers.telemetry.reading import read_spans
from sim.ui.cli.commands import app
from tests.ui.cli.command import CachingRunner

TOO_DEEP = 200_000
"""A nesting that Python's JSON parser rejects."""
LOG_LINE = '10.0.0.1 - - [10/Oct/2025:00:00:{:02} +0000] "GET /a HTTP/1.1" 200 512 "-" "curl" 0.020 0.004\n'
DEPLOYMENT = (
    "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: NAME}\n"
    "spec: {template: {spec: {containers: [{image: NAME}]}}}\n"
)


def span_line(number: int, callee: str = "", **more) -> str:
    """Return one OTLP message with the span of a request, and with that of its call if `callee` is given."""
    start = 10**18 + number * 10**8
    own = {"traceId": f"{number + 1:032x}", "spanId": "1".zfill(16), "name": "GET /", "kind": 2}
    own |= {"startTimeUnixNano": str(start), "endTimeUnixNano": str(start + 10**7)}
    call = own | {"spanId": "2".zfill(16), "parentSpanId": own["spanId"], "kind": 3}
    call["attributes"] = [{"key": "peer.service", "value": {"stringValue": callee}}]
    return (
        json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [own | more, *([call] if callee else [])]}]}]}) + "\n"
    )


def scrapes(folder: Path, *texts: str) -> list[Path]:
    """Write scrapes that are one minute apart."""
    files = [folder / f"scrape{number}.prom" for number in range(len(texts))]
    for number, (file, text) in enumerate(zip(files, texts, strict=True)):
        file.write_text(text, "utf-8")
        os.utime(file, (1e9 + 60 * number,) * 2)
    return files


def counters(value: int) -> str:
    return "".join(f'http_requests_total{{job="{job}"}} {value}\n' for job in ("api", "cart", "mail", "pay", "web"))


@pytest.mark.parametrize("pack", [bytes, gzip.compress])
def test_a_file_past_its_size_limit_is_rejected_before_it_is_parsed(tmp_path, pack) -> None:
    (file := tmp_path / "large").write_bytes(pack(b"a 1\n" * (1 << 19)))
    with pytest.raises(DsimError, match="more than 1 MiB, the limit for metrics; advice"):
        next(iter(TextLines(file, SizeLimit("metrics", 1 << 20, "advice"))))


@pytest.mark.parametrize("chunk", [3, 7, 1 << 22])
@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
def test_long_lines_are_skipped_wherever_chunks_end(tmp_path, monkeypatch, chunk: int, newline: str) -> None:
    monkeypatch.setattr(documents, "CHUNK", chunk)
    (file := tmp_path / "log").write_text(
        f"first\n{'x' * 11}\n{chr(0) * 40}0123456789\n{'y' * 30}\nlast\n{'z' * 11}", newline=newline
    )
    lines = TextLines(file, None, 10)
    assert "".join(lines).split("\n") == ["first", "", "0123456789", "", "last", ""]
    assert lines.long_lines == 3 and "more than 10 characters, the limit" in next(lines.notes("log"))


def test_a_truncated_compressed_log_is_reported(tmp_path) -> None:
    (file := tmp_path / "a.log.gz").write_bytes(gzip.compress("".join(map(LOG_LINE.format, range(50))).encode())[:-9])
    assert "ends in the middle" in " ".join(read_sources([file]).known[0].notes)


def anchors(levels: int, copies: int) -> str:
    return "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n}, ' * copies}]\n" for n in range(levels))


@pytest.mark.parametrize(
    "text, limit",
    [
        (f"a: {'[' * 200}{']' * 200}", "100 levels"),
        (f"a: {'[' * 5000}{']' * 5000}", "100 levels"),
        (anchors(200, 1), "100 levels"),
        (anchors(9, 10), "10,000,000 values"),
    ],
    ids=["nested", "past the parser's limit", "nested by aliases", "multiplied by aliases"],
)
def test_limits_of_yaml(text: str, limit: str) -> None:
    with pytest.raises(DsimError, match=f"more than {limit}.*the limit for a manifest"):
        parse_documents(text, "a.yaml")


@pytest.mark.parametrize(
    "name, text",
    [
        ("a.yaml", "".join(DEPLOYMENT.replace("NAME", name) for name in "abcde")),
        ("compose.yaml", "services:\n" + "".join(f"  {name}: {{image: x}}\n" for name in "abcde")),
        ("a.prom", counters(1)),
        ("a.jsonl", "".join(span_line(number, "abcd"[number % 4]) for number in range(80))),
    ],
    ids=["Kubernetes", "Compose", "metrics", "traces"],
)
def test_too_many_services_are_rejected(tmp_path, monkeypatch, name: str, text: str) -> None:
    monkeypatch.setattr(input_limits, "MAX_SERVICES", 4)
    (tmp_path / name).write_text(text, "utf-8")
    with pytest.raises(DsimError, match=r"got 5 .*must be at most 4"):
        sim.fit(tmp_path / name)


def test_a_compressed_manifest_is_read(tmp_path) -> None:
    (file := tmp_path / "a.yaml.gz").write_bytes(gzip.compress(DEPLOYMENT.replace("NAME", "web").encode()))
    assert list(read_sources([file]).known[0].parts) == ["web"]


@pytest.mark.parametrize(
    "texts, rates",
    [
        ((counters(6000), counters(12000)[:-3]), dict.fromkeys(("api", "cart", "mail", "pay"), 100.0)),
        ((counters(6000)[:-40], counters(12000)), dict.fromkeys(("api", "cart", "mail"), 100.0)),
        (
            (counters(0), counters(6000), counters(12000)[:-3]),
            dict.fromkeys(("api", "cart", "mail", "pay", "web"), 100),
        ),
        (
            (counters(6000).replace('"api"}', '"ap'), counters(12000)),
            dict.fromkeys(("cart", "mail", "pay", "web"), 100.0),
        ),
    ],
    ids=["the last is cut", "the first is cut", "one of three is cut", "a broken line"],
)
def test_a_damaged_scrape_is_reported_and_distorts_no_rate(tmp_path, texts, rates) -> None:
    (facts,) = read_sources(scrapes(tmp_path, *texts)).known
    assert {name: part.routes[""].per_s for name, part in facts.parts.items()} == rates
    assert len(facts.warnings) == 1 and "left out" in facts.warnings[0]


def test_a_span_with_json_nested_to_the_limit_is_read(tmp_path) -> None:
    levels = input_limits.MAX_JSON_DEPTH - 1
    (file := tmp_path / "t.jsonl").write_text('{"a":' + "[" * levels + "]" * levels + "," + span_line(0)[1:])
    spans = read_spans([file])
    assert len(spans) == 1 and not spans.notes


@pytest.mark.parametrize("position", [0, 5])
@pytest.mark.parametrize(
    "line, reason",
    [
        (span_line(99)[:30] + "\n", "is not valid JSON"),
        ('{"resourceSpans": [\n', "is not valid JSON"),
        (span_line(99)[:50] + span_line(98), "is not valid JSON"),
        (span_line(99, traceId=None), "malformed span"),
        ('{"a":' + "[" * TOO_DEEP + "]" * TOO_DEEP + "}\n", "500 levels deep, the limit"),
    ],
    ids=["half a line", "an open list", "a restart within a line", "a malformed span", "deep nesting"],
)
def test_a_broken_line_of_traces_is_left_out_and_counted(tmp_path, line: str, reason: str, position: int) -> None:
    lines = list(map(span_line, range(6)))
    lines.insert(position, line)
    (file := tmp_path / "t.jsonl").write_text("".join(lines))
    spans = read_spans([file])
    (note,) = spans.notes
    assert len(spans) == 6 and "1 unreadable line was left out" in note and reason in note


@pytest.mark.parametrize("start", [1, 20, 77, 150])
def test_traces_that_begin_in_the_middle_of_a_line_are_still_traces(tmp_path, start: int) -> None:
    (file := tmp_path / "t.jsonl").write_text("".join(map(span_line, range(6)))[start:])
    spans = read_spans(read_sources([file]).traces)
    assert len(spans) == 5 and "1 unreadable line" in spans.notes[0]


def test_a_string_past_the_limit_costs_only_its_line(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(documents, "CHUNK", 1 << 20)
    (file := tmp_path / "t.jsonl").write_text(span_line(0) + span_line(1, name="a" * (5 << 20)) + span_line(2))
    spans = read_spans([file])
    assert len(spans) == 2 and "more than 1 MiB, the limit" in spans.notes[0]


def test_invalid_json_is_not_quoted(tmp_path) -> None:
    (file := tmp_path / "t.json").write_text('{\n  "url": https://bob:hunter2@pay\n}\n')
    with pytest.raises(DsimError, match=r"t\.json:2: is not valid JSON") as error:
        read_spans([file])
    assert "hunter2" not in str(error.value)


@pytest.mark.slow
def test_services_with_too_few_calls_are_counted(tmp_path) -> None:
    names = ["".join("abcdefghijklmnopqrst"[digit] for digit in divmod(number, 20)) for number in range(400)]
    (file := tmp_path / "t.jsonl").write_text("".join(span_line(*entry) for entry in enumerate(names)))
    found = sim.fit(file)
    assert any(f"Left out: {401 - len(found.services)} services" in note for note in found.notes)


def test_the_index_of_similar_names_agrees_with_comparing_all_pairs() -> None:
    names = ["checkout", "chekout", "checkuot", "checkoit", "CheckoutService", "cart", "card", "web-1", "web-2"]
    index = SimilarNames(names)
    assert all(list(index.alike(name)) == [other for other in names if are_alike(name, other)] for name in names)


def test_file_names_cannot_control_the_terminal_or_pass_for_options(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("a\x1b[31m.log").write_text("".join(map(LOG_LINE.format, range(50))))
    output = CachingRunner().invoke(app, ["fit", "a\x1b[31m.log", "--out=-x.yaml"], color=True).output
    assert "\x1b" not in output and "a\\x1b[31m.log" in output and "dsim lint ./-x.yaml" in output


def test_no_data_file_remains_if_the_scenario_cannot_be_written(tmp_path) -> None:
    (log := tmp_path / "a.log").write_text("".join(map(LOG_LINE.format, range(50))))
    (taken := tmp_path / "taken.yaml").mkdir()
    found = sim.fit(log)
    with pytest.raises(DsimError, match="cannot be written"):
        found.save(taken)
    assert found.files and set(tmp_path.iterdir()) == {log, taken}


@pytest.mark.slow
def test_a_report_has_no_local_path(tmp_path) -> None:
    (tmp_path / "t.csv").write_text("ms\n5\n7\n")
    (tmp_path / "s.yaml").write_text(
        "services: {a: {io: {empirical: {file: t.csv, unit: ms}}}}\n"
        "traffic: {u: {to: a, arrivals: poisson(9/s)}}\nrun: {duration: 10s}\n"
    )
    CachingRunner().invoke(app, ["report", str(tmp_path / "s.yaml"), "--out", str(tmp_path / "r.html"), "--quiet"])
    assert tmp_path.name not in (tmp_path / "r.html").read_text("utf-8")


def test_the_documented_limits_are_those_of_the_code() -> None:
    page = (Path(__file__).parents[2] / "docs/reference/input-limits.md").read_text("utf-8")
    limits = [value for name, value in vars(input_limits).items() if name.endswith("_SIZE") or name.startswith("MAX_")]
    assert all(f"| {limit:,}" in page if isinstance(limit, int) else f"| {limit}" in page for limit in limits)
