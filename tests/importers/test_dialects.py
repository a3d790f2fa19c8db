"""Older versions and custom layouts of load tests and logs."""

import json
from pathlib import Path

import numpy as np
import pytest

from sim.importers.fitting.description import FitOptions, describe_traces
from sim.importers.fitting.writing.yaml_text import format_yaml
from sim.importers.formats import unsupported_reason
from sim.importers.loadtests import jmeter, wrk
from sim.importers.monitoring.latency import latency_from_log_times
from sim.importers.monitoring.lines import LineParser, parse_log_line
from sim.importers.monitoring.log_entries import AccessLogLine
from sim.importers.telemetry.reading import read_spans
from tests.importers.formats_written import EPOCH_MS, LOAD_TESTS, LOGS, requests
from tests.importers.test_formats import read


@pytest.mark.parametrize("name", LOGS)
def test_a_batch_is_parsed_like_single_lines(name: str) -> None:
    lines = list(map(LOGS[name], requests(12)))
    for batch in (lines, [*lines, "{damaged"], [*lines, LOGS["caddy"](next(requests(1)))]):
        parsed = [fields and AccessLogLine(*fields) for fields in LineParser().parse_batch(batch)]
        assert repr(parsed) == repr(list(map(parse_log_line, batch)))


@pytest.mark.parametrize("name", ["nginx", "envoy"])
@pytest.mark.parametrize("agent", [r"a \"b\" 9.999 c", r"a\\", r"\\\"", r"\x22", ""])
def test_escapes_do_not_end_a_quoted_field(name: str, agent: str) -> None:
    line = LOGS[name](next(requests(1)))
    assert repr(parse_log_line(line.replace("curl", agent))) == repr(parse_log_line(line))


@pytest.mark.parametrize(
    "text, length",
    [
        ('[10/Feb/2026:21:23:32 +0100] shop 192.0.2.1 0.227 "GET /a HTTP/2.0" 502 125', "0.227"),
        ("192.0.2.1|2026-02-10T21:23:32+01:00|GET /a HTTP/1.1|502|125|0.227", "0.227"),
        ('[10/Feb/2026:21:23:32 +0100] - 502 502 - GET http shop "/a" [Client 192.0.2.1] [Gzip 3.10]', "nan"),
    ],
)
def test_custom_nginx_formats(text: str, length: str) -> None:
    line = parse_log_line(text)
    assert line and (line.request, line.status, str(line.length_s)) == ("GET /a", 502, length)


@pytest.mark.parametrize(
    "header, row",
    [
        ("", "{},40,home,200,OK,Users 1-1,text,true,512,9"),
        ("", "{},40,home,200,true"),
        ("<testResults>", '<httpSample ts="{}" t="40"><responseData>&#x1f;</responseData></httpSample>'),
    ],
)
def test_a_short_jmeter_test_is_read_with_a_caveat(header: str, row: str, tmp_path: Path) -> None:
    (stage,) = read(tmp_path, header + "".join(row.format(EPOCH_MS + 500 * n) + "\n" for n in range(10)))
    assert (stage.count, stage.mean_s, stage.throughput_per_s) == pytest.approx((10, 0.04, 2))
    assert any("only 10 requests" in note for note in stage.notes)


def test_locust_before_version_1(tmp_path: Path) -> None:
    header = '"Method","Name","# requests","# failures","Average response time","Requests/s"\n'
    (stage,) = read(tmp_path, header + '"None","Total",900,0,70,30.0\n')
    assert (stage.count, stage.mean_s, stage.rate_per_s) == (900, 0.07, 30)


def test_iterations_left_at_the_max_duration_of_k6_are_not_errors(tmp_path: Path) -> None:
    header, row = LOAD_TESTS["k6-csv"]
    rows = [*map(row, requests(500)), *(f"vus,{EPOCH_MS + 1000 * n},5,,," for n in range(5))]
    (stage,) = read(tmp_path, header + "\n".join([*rows, f"dropped_iterations,{EPOCH_MS + 4990},900,,,\n"]))
    assert (stage.users, stage.error_share) == pytest.approx((5, 0.1))


def test_wrk_against_a_server_that_closes_each_connection(tmp_path: Path) -> None:
    text = "Running 10s test @ x\n1 threads and 1 connections\nLatency 10ms\n1000 requests in 10s, 1MB read\n"
    (stage,) = read(tmp_path, text + "Socket errors: connect 0, read 1000, write 0, timeout 0\n")
    assert (stage.count, stage.error_share) == (1000, 0)


def test_a_short_locust_history_is_averaged(tmp_path: Path) -> None:
    header = "Timestamp,User Count,Name,Total Request Count,Total Failure Count,Total Average Response Time\n"
    (stage,) = read(tmp_path, header + "1790000000,1,Aggregated,0,0,0\n1790000002,5,Aggregated,12,0,40\n")
    assert (stage.count, stage.mean_s, stage.users) == (12, 0.04, 3)


@pytest.mark.parametrize(
    "times_s, mean_s",
    [([8e-5, 12e-5], 1e-4), ([0.0, 0.0, 1e-3], 5e-4), ([0.0, 1e-3, 1e-3, 1e-3], 7.5e-4), ([1.5e-3] * 3, 1.5e-3)],
)
def test_log_times_below_a_millisecond(times_s: list[float], mean_s: float) -> None:
    assert latency_from_log_times(np.array(times_s)).mean_s == pytest.approx(mean_s)


def test_numpy_floats_are_written_as_numbers() -> None:
    assert format_yaml({"a": {"cv": np.float64(0.14)}}, [])[0] == "a: {cv: 0.14}\n"


VEGETA = """Requests [total, rate] 100, 10.00
Duration [total, attack, wait] 10s, 10s, 5ms
Latencies [mean, 50] 5ms, 4ms
Success [ratio] 100.00%
"""
WRK = "Running 10s test @ http://a\n1 threads and 1 connections\nLatency 5ms\n100 requests in 10s, 1MB read\n"
HEY = "Summary:\nTotal: 10.0 secs\nAverage: 0.005 secs\nRequests/sec: 10.0\n[200] 100 responses\n"


@pytest.mark.parametrize("report", [VEGETA, WRK, HEY], ids=["vegeta", "wrk", "hey"])
def test_an_interrupted_run_among_others_is_left_out_with_a_note(report: str, tmp_path: Path) -> None:
    (stage,) = read(tmp_path, "".join(report.splitlines(keepends=True)[:2]) + report)
    assert (stage.count, stage.mean_s) == (100, 0.005) and stage.source.endswith("run 2")
    assert any("1 of 2 runs" in note for note in stage.notes)


def test_the_tail_of_a_vegeta_report_does_not_change_the_one_before(tmp_path: Path) -> None:
    (stage,) = read(tmp_path, VEGETA + "Latencies [mean, 50] 9s, 9s\nSuccess [ratio] 10.00%\n")
    assert (stage.mean_s, stage.error_share) == (0.005, 0)


def test_the_nearest_command_gives_the_rate_of_wrk2(tmp_path: Path) -> None:
    (stage,) = read(tmp_path, "wrk -R 5 http://a\nwrk -R 10 http://a\n" + WRK)
    assert stage.rate_per_s == 10


def test_wrk_without_its_first_lines_is_refused_by_name() -> None:
    assert "wrk's output" in unsupported_reason("a.md", "  Thread Stats   Avg      Stdev     Max")


@pytest.mark.parametrize(
    "time, fraction_s, vague_s",
    [("1700000000", 0, 1), ("1700000000.250", 0.25, 0.001), ("[14/Nov/2023:22:13:20.500] 1700000000", 0.5, 0.001)],
)
def test_haproxy_with_a_unix_time(time: str, fraction_s: float, vague_s: float) -> None:
    line = parse_log_line(f'192.0.2.1:5 {time} in app/a 0/0/0/7/8 200 85 - - ---- 1/1/0/1/0 0/0 "GET / HTTP/1.1"')
    assert line and (line.at_s - 1.7e9, line.vague_s, line.length_s) == (fraction_s, vague_s, 0.008)


@pytest.mark.parametrize("times, start_s", [({}, 0.003), ({"timestamp": 2000}, 0.001)])
def test_an_untimed_span_with_a_textual_id_keeps_its_children(
    tmp_path: Path, times: dict[str, int], start_s: float
) -> None:
    spans: list[dict[str, object]] = [
        {"id": "root", "timestamp": 1000, "duration": 9000},
        {"id": "call", "parentId": "root", "kind": "CLIENT", **times},
        {"id": "served", "parentId": "call", "kind": "SERVER", "timestamp": 4000, "duration": 2000},
        {"id": "served", "parentId": "call"},
        {"id": "leaf", "parentId": "root"},
    ]
    (file := tmp_path / "spans.json").write_text(json.dumps([span | {"traceId": "request-1"} for span in spans]))
    table = read_spans([file])
    (call,) = np.flatnonzero(table.parent == 0)
    assert sorted(table.parent) == [-1, 0, call]
    assert (table.start_s[call], table.end_s[call]) == pytest.approx((start_s, 0.005))
    assert "their children: 1." in table.notes[0] and table.notes[1].startswith("2 spans have no start")


def test_a_trimmed_wrk_run_does_not_add_its_errors_to_the_run_before() -> None:
    run = "Thread Stats Avg Stdev\nLatency 10ms\n1000 requests in 1s, 1MB read\n"
    text = f"2 threads and 10 connections\n{run}{run}Non-2xx or 3xx responses: 500\n"
    (stage,) = wrk.read_text(text, "wrk.txt")
    assert wrk.is_text(text) and stage.error_share == 0 and "left out: 1." in stage.notes[-1]


def test_debug_samplers_are_not_requests_and_rows_without_a_url_are_noted() -> None:
    samplers = [("home", 50, "http://shop"), ("query", 50, "null"), ("Debug Sampler", 0, "null")] * 5
    rows = [(EPOCH_MS + 100 * number, *sampler) for number, sampler in enumerate(samplers)]
    csv = "timeStamp,label,elapsed,URL,success\n" + "".join("{},{},{},{},true\n".format(*row) for row in rows)
    xml = "<testResults>" + "".join('<sample ts="{}" lb="{}" t="{}"/>'.format(*row) for row in rows)
    for (stage,) in (jmeter.read_xml(xml, "a.jtl"), jmeter.read_csv(csv, "a.jtl")):
        assert (stage.count, stage.mean_s) == pytest.approx((10, 0.05))
        assert "5 rows of a.jtl (debug samplers" in str(stage.notes)
    assert "without a URL count as requests: 5." in str(stage.notes)


def test_a_traefik_line_without_a_router_is_not_taken_for_nginx() -> None:
    line = parse_log_line('10.0.0.1 - - [04/Jan/2024:13:00:00 +0000] "GET / HTTP/2.0" 404 19 "-" "-" 1 - - 7ms')
    assert line and line[0] == "traefik"


@pytest.mark.parametrize("first_parent", [0, 9], ids=["root", "missing parent"])
def test_a_pure_client_is_named_and_a_dns_lookup_is_no_service(first_parent: int, tmp_path: Path) -> None:
    chain = [("robot", "CLIENT", "get"), ("cart", "SERVER", "get"), ("cart", "CLIENT", "dns.lookup")]
    spans = [
        {"traceId": "1", "id": str(depth + 1), "parentId": str(depth or first_parent), "kind": kind, "name": name}
        | {"timestamp": 1000 + depth, "duration": 900 - 100 * depth, "localEndpoint": {"serviceName": service}}
        for depth, (service, kind, name) in enumerate(chain)
    ]
    (file := tmp_path / "spans.json").write_text(json.dumps(spans))
    description = describe_traces(read_spans([file]), [], FitOptions("x", per_s=1.0), ())
    assert description.system and list(description.system.parts) == ["cart"]
    assert "Services that only send requests count as users: robot." in description.notes


def test_transactions_are_recognized_under_an_upper_case_header() -> None:
    messages = ["OK", "Number of samples in transaction : 1"] * 5
    rows = "".join(f"{EPOCH_MS + 100 * number},50,home,{message},true\n" for number, message in enumerate(messages))
    (stage,) = jmeter.read_csv(f"TIMESTAMP,ELAPSED,LABEL,RESPONSEMESSAGE,SUCCESS\n{rows}", "a.jtl")
    assert stage.count == 5
