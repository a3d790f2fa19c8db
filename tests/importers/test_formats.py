"""Every format gives the same figures for the same requests, and no row is lost silently."""

import json
from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.importers.fitting.description import FitOptions, describe_traces
from sim.importers.fitting.inputs.calibration_input import read_calibration_input
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.loadtests.reading import read_load_test
from sim.importers.loadtests.stage import Stage
from sim.importers.monitoring.lines import parse_log_line
from sim.importers.telemetry.reading import read_spans
from tests.importers.formats_written import BINARY, EPOCH_MS, LOAD_TESTS, LOGS, Request, write_requests
from tests.marks import slow_for

DATA = Path(__file__).with_name("data")


def read(folder: Path, text: str) -> list[Stage]:
    (file := folder / "result").write_text(text, "utf-8")
    return read_load_test(file)


@pytest.mark.parametrize("name", [*LOAD_TESTS, BINARY])
def test_load_tests_agree(name: str, tmp_path: Path) -> None:
    (stage,) = read_load_test(write_requests(name, 600, tmp_path / "result"))
    assert (stage.count, stage.rate_per_s, stage.error_share, stage.mean_s) == pytest.approx(
        (600, 100, 0.1, 0.045), rel=0.02
    )


@pytest.mark.parametrize("name", slow_for(LOAD_TESTS, ["k6-json", "vegeta-json", "plain"]))
def test_no_row_is_lost_between_batches(name: str, tmp_path: Path) -> None:
    assert [stage.count for stage in read_load_test(write_requests(name, 100_000, tmp_path / "result"))] == [100_000]


@pytest.mark.parametrize("name", LOGS)
def test_logs_agree(name: str, tmp_path: Path) -> None:
    (known,) = read_sources([write_requests(name, 1200, tmp_path / "access.log")]).known
    routes = next(iter(known.parts.values())).routes.values()
    assert sum(load.count for load in routes) == 1200
    assert sum(load.per_s for load in routes) == pytest.approx(100, rel=0.02)
    assert [(load.errors, load.latency.mean_s) for load in routes] == [pytest.approx((0.1, 0.045), rel=0.03)] * 3


def damaged(name: str, every: int, folder: Path) -> Path:
    file = write_requests(name, 600, folder / "result")
    lines = file.read_text("utf-8").splitlines()
    file.write_text("\n".join(line[:17] if n > 1 and n % every == 1 else line for n, line in enumerate(lines)))
    return file


@pytest.mark.parametrize("name", LOAD_TESTS)
def test_a_half_damaged_load_test_is_rejected(name: str, tmp_path: Path) -> None:
    with pytest.raises(DsimError, match=r"line \d"):
        read_load_test(damaged(name, 2, tmp_path))


@pytest.mark.parametrize("name", ["gatling", "k6-json", "vegeta-csv", "vegeta-json"])
def test_a_few_damaged_rows_are_counted(name: str, tmp_path: Path) -> None:
    assert (
        "Left out: 5 rows of result (unreadable, first line 102)."
        in read_load_test(damaged(name, 100, tmp_path))[0].notes
    )


@pytest.mark.parametrize("name", LOGS)
def test_a_half_damaged_log_gives_a_warning(name: str, tmp_path: Path) -> None:
    assert read_sources([damaged(name, 2, tmp_path)]).known[0].warnings[0].startswith("299 of 600 lines")


@pytest.mark.parametrize("layout", ["{pages}{transaction}</sample>", "{transaction}{pages}</sample>"])
def test_jmeter_transactions_are_not_requests(layout: str, tmp_path: Path) -> None:
    rows = (
        layout.format(
            pages=f'<httpSample t="100" ts="{at}"/><httpSample t="100" ts="{at + 100}"/>',
            transaction=f'<sample t="200" ts="{at}" rm="Number of samples in transaction : 2">',
        )
        for at in range(EPOCH_MS, EPOCH_MS + 60_000, 100)
    )
    (stage,) = read(tmp_path, "<testResults>" + "\n".join(rows))
    assert (stage.throughput_per_s, stage.mean_s) == pytest.approx((20, 0.1), rel=0.01)
    assert "600 rows" in stage.notes[-1]


def test_envoy_timeouts_are_failures() -> None:
    (link,) = read_sources([DATA / "envoy-timeouts.log"]).known[0].links
    assert (link.load.errors, link.keys["timeout"].value) == (pytest.approx(1 / 3), "15s")


@pytest.mark.parametrize(
    "name, old, new",
    [
        ("envoy-json", '"-"', '"UT"'),
        ("envoy", "200 -", "200 UC"),
        ("haproxy", "----", "sD--"),
        ("alb", "0.000 0.020 0.000 200 200", "-1 -1 -1 460 -"),
    ],
)
def test_failures_without_a_5xx_status(name: str, old: str, new: str) -> None:
    line = parse_log_line(LOGS[name](Request(1, EPOCH_MS, 20, 200)).replace(old, new))
    assert line.status >= 499 and line.length_s == pytest.approx(0.02, abs=0.001)


@pytest.mark.parametrize("name", ["hey.txt", "gatling.txt", "artillery.txt", "gatling-stats.json"])
def test_summaries_agree(name: str) -> None:
    (stage,) = read_load_test(DATA / name)
    assert (
        stage.count,
        stage.throughput_per_s,
        stage.error_share,
        stage.mean_s,
        stage.quantiles_s[0.99],
    ) == pytest.approx((1000, 90, 0.1, 0.05, 0.12))


def test_hey_keeps_only_a_million_responses(tmp_path: Path) -> None:
    text = "Summary:\nTotal: 100.0 secs\nAverage: 0.0100 secs\nRequests/sec: 20000\n[200] 1000000 responses"
    (stage,) = read(tmp_path, text)
    assert (stage.count, stage.mean_s, stage.users) == (2_000_000, 0.005, 100)


@pytest.mark.parametrize("rate_label", ["Mean response/sec", "RPS sent"])
def test_the_terminal_output_of_artillery_1(rate_label: str, tmp_path: Path) -> None:
    """Artillery 1.7.9 sent 10 and then 25 requests a second. The server took 40 ms, failed 2 % and reset 2 %."""
    text = (DATA / "artillery-1.txt").read_text("utf-8").replace("Mean response/sec", rate_label).replace(":\n", ": \n")
    for stage, per_s in zip(read(tmp_path, text), (10, 25), strict=True):
        assert (stage.rate_per_s, stage.throughput_per_s) == pytest.approx((per_s, 0.96 * per_s), rel=0.02)
        assert (stage.error_share, stage.quantiles_s[0.5]) == pytest.approx((0.04, 0.04), rel=0.1)
    assert read(tmp_path, text[text.index("Summary") :])[0].count == 1075
    with pytest.raises(DsimError, match="lacks its rate or status codes"):
        read(tmp_path, text[: text.rindex("500: ")])


def test_artillery_1_under_overload_sends_more_than_it_completes(tmp_path: Path) -> None:
    report = "{} @ 12:00\n  Requests completed: {count}\n  RPS sent: 30\n  Codes:\n    200: {count}\n\n"
    text = 4 * report.format("Report", count=200) + report.format("Complete report", count=1200)
    assert [(one.rate_per_s, one.throughput_per_s) for one in read(tmp_path, text)] == [(30, 20)]
    assert any("estimated from" in note for note in read(tmp_path, text)[0].notes)
    with pytest.raises(DsimError, match="WebSocket"):
        read(tmp_path, text.replace("200: ", "0: "))


def test_artillery_phases_become_stages(tmp_path: Path) -> None:
    def period(count: int) -> dict[str, Any]:
        counters = {
            "vusers.created": count,
            "http.requests": count,
            "http.codes.200": count,
            "errors.Failed capture": 9,
        }
        return {"counters": counters, "lastCounterAt": 9900, "summaries": {"http.response_time": {"median": count}}}

    report = {"aggregate": period(870), "intermediate": list(map(period, (30, 100, 100, 300, 300, 40)))}
    stages = read(tmp_path, json.dumps(report))
    assert [(one.rate_per_s, one.quantiles_s[0.5], one.error_share) for one in stages] == [(10, 0.1, 0), (30, 0.3, 0)]
    assert "70 of 870" in stages[0].notes[0]


@pytest.mark.parametrize("names, quantiles_s", [(["Aggregated"], {0.5: 0.02}), (["/", "Aggregated"], {})])
def test_a_full_locust_history_has_only_recent_percentiles(names: list[str], quantiles_s: Any, tmp_path: Path) -> None:
    header = "Timestamp,User Count,Name,50%,Total Request Count,Total Failure Count,Total Average Response Time\n"
    rows = (f"{EPOCH_MS // 1000 + n},4,{name},20,{10 * n},0,25\n" for n in range(30) for name in names)
    assert read(tmp_path, header + "".join(rows))[0].quantiles_s == quantiles_s


def test_xray_counts_a_function_and_its_table_once() -> None:
    spans = read_spans([DATA / "xray.json"])
    assert (spans.end_s - spans.start_s).tolist() == pytest.approx([0.1, 0.09, 0.07, 0.02])
    parts = describe_traces(spans, [], FitOptions("shop", per_s=1.0), ()).system.parts
    assert (list(parts["api"].calls), list(parts["orders"].calls)) == (["orders"], ["dynamodb"])
    assert "lambda" in parts["orders"].keys["autoscale"].value


@pytest.mark.parametrize(
    "name, text, reason",
    [
        ("main.tf", 'resource "aws_ecs_service" "web" {\n}', "Terraform source.*terraform show -json.*Gatling"),
        ("ab.txt", "This is ApacheBench, Version 2.3", "ApacheBench"),
        ("stack.yaml", "Resources:\n  Db: {Type: 'AWS::RDS::DBInstance'}", "CloudFormation"),
        ("nlb.log", "tls 2.0 2026-01-01T00:00:00 net/shop/1", "Network Load Balancer"),
        ("LICENSE", "Permission is granted", "not in a format that dsim reads; must be traces .* load tests"),
    ],
)
def test_other_files_are_refused_by_name_or_skipped(name: str, text: str, reason: str, tmp_path: Path) -> None:
    (file := tmp_path / name).write_text(text, "utf-8")
    with pytest.raises(DsimError, match=reason):
        read_sources([file])
    assert name in read_sources([file, DATA / "hey.txt"]).notes[0]
    (scenario := tmp_path / "mine.yaml").write_text("scenario: mine")
    assert name in read_calibration_input([scenario, file, DATA / "hey.txt"]).notes[0]


UNRELATED = {
    "lint.json": b"> eslint\n\n[" + b'{"a": 1},' * 9000 + b"{}]",
    "Some.Json.dll": b"MZ\x90\0\3\0\0\0" * 20,
    "data.json.php": b"<?php\nreturn ['spans' => 1];",
    "settings.json": b'{\n// logging\n"template": "{TraceId}"\n}',
}


@pytest.mark.parametrize("name", UNRELATED)
def test_a_file_that_is_only_named_like_a_trace_is_skipped(name: str, tmp_path: Path) -> None:
    (tmp_path / name).write_bytes(UNRELATED[name])
    (tmp_path / "Procfile").write_text("web: puma")
    for inputs in ([tmp_path], sorted(tmp_path.iterdir())):
        sources = read_sources(inputs)
        assert not sources.traces and name in sources.notes[0]
