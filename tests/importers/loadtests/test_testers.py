"""The output of load testers gives the stages that were run. `data/README.md` says what those were."""

import gzip
import json
from datetime import UTC, datetime
from pathlib import Path

import pytest

from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.loadtests.reading import read_load_test, read_load_tests
from sim.importers.loadtests.stage import Stage

pytestmark = pytest.mark.quick

DATA = Path(__file__).parent / "data"
EPOCH_S = 1_772_528_400


def read(tmp_path: Path, text: str) -> list[Stage]:
    (tmp_path / "result").write_text(text, "utf-8")
    return read_load_test(tmp_path / "result")


@pytest.mark.parametrize("name", ["k6-open.json.zst", "k6-open.csv.zst"])
def test_k6_arrival_rates_are_open_and_count_dropped_iterations(name: str) -> None:
    stages = read_load_test(DATA / name)
    assert [stage.rate_per_s for stage in stages] == pytest.approx([15, 35, 70], rel=0.04)
    assert [stage.throughput_per_s for stage in stages] == pytest.approx([15, 35, 49], rel=0.04)
    assert [stage.error_share for stage in stages] == pytest.approx([0, 0, 0.3], abs=0.02)
    assert (stages[0].paced, stages[0].max_in_flight, stages[2].max_in_flight) == (True, None, 10)
    assert "hunter2" not in repr(stages)  # it is in the query string of every request


@pytest.mark.parametrize("name", ["k6-closed.json.zst", "k6-closed.csv.zst", "locust_stats_history.csv"])
def test_steps_of_users_are_closed_with_their_think_time(name: str) -> None:
    stages = read_load_test(DATA / name)
    assert [stage.users for stage in stages] == [2, 12]
    assert [stage.think_s for stage in stages] == pytest.approx([0.1, 0.1], rel=0.06)
    assert [stage.error_share for stage in stages] == pytest.approx([0.1, 0.1], abs=0.01)
    assert stages[1].mean_s == pytest.approx(12 / 49 - 0.1, rel=0.03)


@pytest.mark.parametrize("name", ["k6-handle.json", "k6-legacy.txt"])
def test_a_k6_summary_of_constant_users_is_closed(name: str) -> None:
    (stage,) = read_load_test(DATA / name)
    assert (stage.users, stage.think_s, stage.error_share) == pytest.approx((4, 0.1, 0.1), rel=0.02)
    assert stage.quantiles_s[0.5] == pytest.approx(0.021, rel=0.01)


def test_a_k6_summary_of_ramping_users_has_their_mean(tmp_path: Path) -> None:
    (file := tmp_path / "k6.txt").write_text(
        "http_req_duration...: avg=100ms med=90ms\nhttp_reqs...: 1500 25/s\niteration_duration...: avg=1s\n"
        "vus...: 1 min=1 max=50\nvus_max...: 50 min=50 max=50\n"
    )
    (stage,) = read_load_test(file)
    assert (stage.users, stage.think_s, stage.mean_s) == pytest.approx((25, 0.9, 0.1))
    assert not stage.quantiles_s and "changing load" in stage.notes[0]


def test_a_k6_summary_of_a_changing_arrival_rate_is_refused() -> None:
    with pytest.raises(DsimError, match=r"\(k6 summary\): averages over a changing load .* --out json"):
        read_load_test(DATA / "k6-open.txt")


def test_one_test_in_several_formats_counts_once() -> None:
    (stage,) = read_load_tests(sorted(DATA.glob("django-k6*")))
    assert (stage.count, stage.rate_per_s, stage.mean_s) == pytest.approx((441, 11.0, 0.03818), rel=0.01)
    assert [stage.users for stage in read_load_tests(sorted(DATA.glob("locust*")))] == [2, 12]


def test_wrk_runs_are_closed() -> None:
    alone, flaky, late = read_load_test(DATA / "wrk.txt")
    assert (alone.users, alone.throughput_per_s, alone.quantiles_s[0.99]) == pytest.approx((1, 47.51, 0.02771))
    assert (flaky.users, flaky.error_share) == pytest.approx((8, 15 / 146))  # two threads open four connections each
    assert (late.throughput_per_s, late.mean_s) == (46.85, None)  # its latencies lack the slow responses


def wrk2(latency: str, more: str = "") -> str:
    return f"""Running 30s test @ http://user:secret@127.0.0.1/?key=secret
  2 threads and 10 connections
  Thread calibration: mean lat.: 9.747ms, rate sampling interval: 21ms
  Thread Stats   Avg      Stdev     Max   +/- Stdev
    Latency     {latency}    1.93ms  12.34ms   67.66%
  Latency Distribution (HdrHistogram - Recorded Latency)
 50.000%    {latency}
  6000 requests in 30.00s, 1.81MB read
{more}Requests/sec:   200.00
"""


def test_wrk2_is_open_until_it_falls_behind(tmp_path: Path) -> None:
    errors = "  Socket errors: connect 0, read 600, write 0, timeout 0\n"
    steady, behind = read(tmp_path, wrk2("6.50ms") + wrk2("4.20s", errors))
    assert (steady.rate_per_s, steady.quantiles_s[0.5]) == pytest.approx((200, 0.0065))
    assert (behind.users, behind.mean_s, behind.error_share) == (10, None, pytest.approx(600 / 6600))
    assert "secret" not in repr([steady, behind])


def test_vegeta_results(tmp_path: Path) -> None:
    times_s = [EPOCH_S + n / 10 for n in range(100)] + [EPOCH_S + 10 + n / 30 for n in range(300)]
    rows = [(time_s, 500 if n % 10 == 0 else 200, 20_000_000) for n, time_s in enumerate(times_s)]
    as_csv = "".join(f"{round(time_s * 1e9)},{code},{ns},0,9,,,attack,1\n" for time_s, code, ns in rows)
    as_json = "".join(
        json.dumps(
            {"seq": 1, "code": code, "timestamp": datetime.fromtimestamp(time_s, UTC).isoformat()}
            | {"latency": ns, "bytes_out": 0}
        )
        + "\n"
        for time_s, code, ns in rows
    )
    (tmp_path / "packed").write_bytes(gzip.compress(as_json.encode()))
    for stages in (read(tmp_path, as_csv), read(tmp_path, as_json), read_load_test(tmp_path / "packed")):
        assert [stage.rate_per_s for stage in stages] == pytest.approx([10, 30], rel=0.02)
        assert (stages[1].mean_s, stages[1].error_share, stages[1].paced) == pytest.approx((0.02, 0.1, True), rel=0.02)


def test_vegeta_reports(tmp_path: Path) -> None:
    text = """Requests      [total, rate, throughput]         6000, 100.00, 72.00
Duration      [total, attack, wait]             1m15s, 1m0s, 15s
Latencies     [min, mean, 50, 90, 95, 99, max]  547.2µs, 7.5s, 7s, 13s, 14s, 14.8s, 15s
Success       [ratio]                           90.00%
"""
    report = {"latencies": {"mean": 7.5e9, "50th": 7e9}, "duration": 60e9, "wait": 15e9}
    for content in (text, json.dumps(report | {"requests": 6000, "rate": 100, "success": 0.9}, indent=2)):
        (stage,) = read(tmp_path, content)
        assert (stage.rate_per_s, stage.throughput_per_s, stage.error_share) == pytest.approx((100, 72, 0.1))
        assert (stage.mean_s, stage.quantiles_s[0.5]) == pytest.approx((7.5, 7))


def test_jmeter_counts_neither_transactions_nor_sub_results(tmp_path: Path) -> None:
    times_ms = [1000 * EPOCH_S + 100 * n for n in range(100)]
    as_csv = "timeStamp,elapsed,label,responseMessage,success,allThreads,Latency\n" + "".join(
        f"{ms},50,home,OK,true,4,1\n{ms},9,home-0,OK,true,4,1\n"
        f'{ms},80,visit,"Number of samples in transaction : 1, number of failing samples : 0",true,4,1\n'
        for ms in times_ms
    )
    as_xml = '<?xml version="1.0"?>\n<testResults version="1.2">\n' + "".join(
        f'<httpSample t="50" ts="{ms}" s="true" na="4"><httpSample t="9" ts="{ms}"/></httpSample>\n' for ms in times_ms
    )
    for content in (as_csv, as_xml):
        (stage,) = read(tmp_path, content)
        assert (stage.users, stage.count, stage.mean_s, stage.think_s) == pytest.approx((4, 100, 0.05, 0.35), rel=0.01)


@pytest.mark.parametrize(
    "content, message",
    [
        ("Running 4s test @ http://x\n  1 threads and 4 connections\n", r"\(wrk\): has a run without completed"),
        ('{"type":"Metric","data":{},"metric":"vus"}\n', r"\(k6 JSON\): has no http_req_duration"),
        ('{"type":"Point","data":{},"metric":"vus"}\n', r"\(k6 JSON\): lacks time"),
        ('{"root_group": {}, "metrics": 3}', r"\(k6 summary\): has a value of the wrong type"),
        ('{"root_group": {},\n"metrics": {', r"\(k6 summary\): line 2: is not valid JSON"),
        ("timeStamp,elapsed,label,success\n", r"\(JMeter CSV\): has a header but no rows"),
        ("<testResults><sample <", r"\(JMeter XML\): is not valid XML"),
        ("\0Result Timestamp Latency BytesOut", "vegeta encode"),
        ("hello\n", "is not a load test that dsim reads; must be the output of k6"),
    ],
)
def test_bad_input_names_the_format_and_the_cause(tmp_path: Path, content: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        read(tmp_path, content)


def test_load_tests_are_sources() -> None:
    sources = read_sources([DATA / "django-wrk.txt", DATA / "django-k6.json.zst"])
    assert ([stage.load for stage in sources.stages], sources.traces) == (["4 users", "11/s"], [])


@pytest.mark.parametrize(
    "latency, unopened, users, mean_s", [("100ms", 0, 100, 0.1), ("60ms", 40, 60, 0.06), ("250ms", 0, 100, None)]
)
def test_wrk_agrees_with_littles_law(
    latency: str, unopened: int, users: int, mean_s: float | None, tmp_path: Path
) -> None:
    (file := tmp_path / "wrk.txt").write_text(
        f"Running 10s test @ http://shop\n 2 threads and 100 connections\n Latency {latency}\n"
        f"10000 requests in 10.00s, 1MB read\nSocket errors: connect {unopened}, read 0, write 0, timeout 0\n"
    )
    (stage,) = read_load_test(file)
    assert (stage.users, stage.mean_s, stage.error_share, stage.think_s) == (users, mean_s, 0.0, 0.0)


def test_jmeters_default_columns_need_no_header(tmp_path: Path) -> None:
    rest = '50,"a, b",200,OK,users 1-1,text,true,,420,288,3,3,http://shop/,40,0,1\n'
    (file := tmp_path / "a.jtl").write_text("".join(f"{1720956765207 + 100 * row},{rest}" for row in range(200)))
    (stage,) = read_load_test(file)
    assert (stage.count, stage.users, stage.mean_s) == pytest.approx((200, 3, 0.05))


@pytest.mark.parametrize("name", ["k6-open.json.zst", "k6-open.csv.zst", "k6-handle.json"])
def test_a_note_says_that_dropped_iterations_count_as_errors(name: str) -> None:
    assert ("never sent" in " ".join(read_load_test(DATA / name)[0].notes)) == ("open" in name)


def test_a_summary_also_reports_its_dropped_iterations(tmp_path: Path) -> None:
    (stage,) = read(tmp_path, "http_req_duration...: avg=9ms\nhttp_reqs...: 900 9/s\ndropped_iterations...: 100 1/s\n")
    assert stage.error_share == pytest.approx(0.1) and "dropped about 100 " in " ".join(stage.notes)


def test_a_few_timeouts_of_wrk_are_reported(tmp_path: Path) -> None:
    head = "Running 10s test @ http://shop\n 2 threads and 100 connections\n Latency 100ms\n10000 requests in 10.00s,\n"
    (stage,) = read(tmp_path, head + "Socket errors: connect 0, read 0, write 0, timeout 4\n")
    assert stage.mean_s == 0.1 and "--timeout (4 in result)" in " ".join(stage.notes)
