"""Result files that omit requests, or that have rows other than requests."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.loadtests import hey, jmeter, locust
from sim.importers.loadtests.reading import read_load_tests

JMETER_HEADER = "timeStamp,elapsed,label,responseCode,threadName,success,IdleTime\n"
HEY_HEADER = "response-time,DNS+dialup,status-code,offset\n"
PAGES = [(0, 100, "home", 0), (100, 50, "cart", 0)]
Sample = tuple[int, int, str, int]
"""The start, elapsed time, label and idle time of a sample, in milliseconds."""


def jmeter_rows(samples: list[Sample]) -> str:
    """Return 30 iterations of each of 2 threads."""
    return "".join(
        f"{1_790_000_000_000 + 1000 * iteration + 7 * thread + start},{elapsed},{label},200,T 1-{thread},true,{idle}\n"
        for iteration in range(30)
        for thread in (1, 2)
        for start, elapsed, label, idle in samples
    )


@pytest.mark.parametrize(
    "header, samples",
    [
        (JMETER_HEADER, [*PAGES, (0, 150, "visit", 0)]),
        ("", [*PAGES, (0, 150, "visit", 0)]),
        (JMETER_HEADER, [(-300, 150, "visit", 300), *PAGES]),
        (JMETER_HEADER, [*PAGES, (0, 100, "open", 0), (0, 150, "visit", 0)]),
    ],
    ids=["plain", "no header", "timer", "nested"],
)
def test_jmeter_transactions_are_recognized_by_their_timing(header: str, samples: list[Sample]) -> None:
    (stage,) = jmeter.read_csv(header + jmeter_rows(samples), "a.jtl")
    assert (stage.count, stage.mean_s) == (120, pytest.approx(0.075))
    assert "enclose other rows" in str(stage.notes)


@pytest.mark.parametrize(
    "text",
    [
        JMETER_HEADER.replace("threadName", "other") + jmeter_rows([PAGES[0], (0, 100, "visit", 0)]),
        JMETER_HEADER + jmeter_rows([(300, 300, "home", 0), (350, 50, "cart", 0)]),
        JMETER_HEADER + jmeter_rows([(0, 300, "home", 0), (2, 50, "cart", 0)]).replace("1-2", "1-1"),
        JMETER_HEADER + jmeter_rows([(0, 100, "", 0), (0, 100, "", 0)]),
    ],
    ids=["no thread names", "stamped at the end", "shared thread names", "no labels"],
)
def test_jmeter_rows_that_may_be_transactions_are_kept_and_reported(text: str) -> None:
    (stage,) = jmeter.read_csv(text, "a.jtl")
    assert stage.count == 120
    assert "may be transactions: 120" in str(stage.notes)


def test_a_jmeter_file_with_only_transactions_says_so() -> None:
    message = "Number of samples in transaction : 2"
    as_csv = JMETER_HEADER.replace("Code", "Message") + jmeter_rows(PAGES).replace(",200,", f",{message},")
    as_xml = "<testResults>" + "".join(f'<sample ts="{n}00" t="20" rm="{message}"/>' for n in range(30))
    for (stage,) in jmeter.read_csv(as_csv, "a.jtl"), jmeter.read_xml(as_xml, "a.jtl"):
        assert "only transactions" in str(stage.notes)


def hey_csv(workers: int, failure_status: int | None) -> str:
    """Return a run of 20 s in which 5 % of the requests fail after 0.2 s. Without a status, they are omitted."""
    random = np.random.default_rng(1)

    def requests() -> Iterator[tuple[float, str]]:
        now_s = 0.0
        while now_s < 20.0:
            status, latency_s = (failure_status, 0.2) if random.random() < 0.05 else (200, random.uniform(0.01, 0.05))
            if status:
                yield now_s + latency_s, f"{latency_s:.4f},0.0000,{status},{now_s:.4f}\n"
            now_s += latency_s

    return HEY_HEADER + "".join(line for _, line in sorted(row for _ in range(workers) for row in requests()))


@pytest.mark.parametrize("workers", [1, 8])
@pytest.mark.parametrize("failure_status", [None, 504])
def test_a_hey_run_with_errors_is_closed_loop(workers: int, failure_status: int | None) -> None:
    (stage,) = hey.read_csv(hey_csv(workers, failure_status), "hey.csv")
    assert stage.users == workers
    assert bool(stage.think_s) == ("omitted failures" in str(stage.notes)) == (failure_status is None)


def test_appended_hey_runs_are_not_concurrent() -> None:
    assert [stage.users for stage in hey.read_csv(hey_csv(2, 200) + hey_csv(8, 200), "hey.csv")] == [2, 8]


def test_load_tests_need_a_successful_request(tmp_path: Path) -> None:
    summary = "Summary:\nTotal: 2.0 secs\nAverage: 0.0400 secs\nRequests/sec: 100\n[{}] 200 responses".format
    (failed := tmp_path / "failed.txt").write_text(summary(404))
    (passed := tmp_path / "passed.txt").write_text(summary(200))
    assert len(read_load_tests([failed, passed])) == 2
    with pytest.raises(DsimError, match=r"failed\.txt: every request failed"):
        sim.fit([failed])
    (compose := tmp_path / "compose.yaml").write_text("services: {web: {image: web, ports: [80]}}")
    assert "Left out: failed.txt: every request failed" in str(sim.fit([failed, compose]).notes)
    (stage,) = read_load_tests([failed])  # `dsim verify` can still compare it with a forecast.
    with pytest.raises(DsimError, match="every request failed"):
        sim.calibrate(Path(__file__).parents[3] / "scenarios/quickstart.yaml", stage)


def locust_history(other_type: str) -> str:
    totals = "Total Request Count,Total Failure Count,Total Median Response Time,Total Average Response Time"
    return f"Timestamp,User Count,Type,Name,50%,{totals}\n" + "".join(
        f"{1_790_000_000 + second},4,{name},90,{per_s * second},0,20,25\n"
        for second in range(30)
        for name, per_s in (("GET,/", 5), (f"{other_type},visit", 5), (",Aggregated", 10))
    )


def test_a_full_locust_history_has_the_median_of_the_whole_test() -> None:
    assert locust.read_history(locust_history("POST"), "a.csv")[0].quantiles_s == {0.5: 0.02}


LOCUST_HEADER = "Type,Name,Request Count,Failure Count,Average Response Time,Requests/s,50%\n"


@pytest.mark.parametrize("other_type, per_s", [("TIMER", 5), ("grpc", 10), ("POST", 10)])
def test_locust_timers_are_left_out_and_other_protocols_count(other_type: str, per_s: int) -> None:
    statistics = f"{LOCUST_HEADER}GET,/,50,0,20,5,19\n{other_type},visit,50,0,40,5,39\n,Aggregated,100,0,30,10,29\n"
    for (stage,) in locust.read_statistics(statistics, "a"), locust.read_history(locust_history(other_type), "a"):
        assert stage.throughput_per_s == per_s
        assert (f"({other_type.upper()})" in str(stage.notes)) == (other_type != "POST")


def test_a_locust_timer_may_start_in_a_later_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(locust, "_HISTORY_BATCH_ROWS", 7)
    text = locust_history("").partition("\n")[0]
    for second in range(1, 31):
        timed = max(second - 10, 0)
        rows = {"GET,/": 5 * second, "TIMER,visit": timed, ",Aggregated": 5 * second + timed}
        text += "".join(f"\n{1_790_000_000 + second},4,{name},9,{n},0,20,25" for name, n in rows.items() if n)
    assert locust.read_history(text + "\ndamaged", "a")[0].throughput_per_s == 5.0


def test_locust_timers_affect_neither_latencies_nor_errors() -> None:
    rows = "GET,/,30,4,10,3,9\nPUT,/,10,0,50,1,49\nFLOW,all,10,4,120,1,99\n,Aggregated,50,8,40,5,11\n"
    (stage,) = locust.read_statistics(LOCUST_HEADER + rows, "a")
    assert (stage.count, stage.mean_s, stage.error_share, stage.quantiles_s) == (40, 0.02, 0.1, {})


@pytest.mark.parametrize("logins", [0, 5])
def test_locust_events_that_far_outnumber_http_requests_are_the_load(logins: int) -> None:
    rows = f"POST,/login,{logins},0,9,1,9\nCHAT,say,{100 - logins},0,9,19,9\n,Aggregated,100,0,9,20,9\n"
    assert locust.read_statistics(LOCUST_HEADER + rows, "a")[0].count == 100


@pytest.mark.parametrize("timers, is_full, count", [(145, True, 145), (145, False, 145), (5, False, 290)])
def test_locust_statistics_reveal_the_timers_in_a_history(
    tmp_path: Path, timers: int, is_full: bool, count: int
) -> None:
    header, *rows = locust_history("TIMER").splitlines(keepends=True)
    (tmp_path / "history.csv").write_text(header + "".join(row for row in rows if is_full or "Aggregated" in row))
    totals = f"GET,/,{290 - timers},0,25,5,20\nTIMER,visit,{timers},0,25,5,20\n,Aggregated,290,0,25,10,20\n"
    (tmp_path / "stats.csv").write_text(LOCUST_HEADER + totals)
    for reverse in (False, True):
        (stage,) = read_load_tests(sorted(tmp_path.iterdir(), reverse=reverse))
        assert stage.count == count and "custom events" in str(stage.notes).lower()
        assert stage.is_open == (not is_full and timers > 5)


def test_a_real_hey_run_with_a_rate_limit() -> None:
    """Recorded with hey 0.1.4 and `-z 8s -c 20 -q 1`. The server answered all 160 requests."""
    (stage,) = read_load_tests([Path(__file__).parent / "data/hey-rate-limit.csv"])
    assert (stage.users, stage.count, stage.error_share) == (20, 160, 0.0)
    assert (stage.throughput_per_s, stage.think_s + stage.mean_s) == pytest.approx((20.0, 1.0), rel=0.01)


def test_a_real_hey_run_with_timeouts_has_no_known_error_rate() -> None:
    """Recorded with hey 0.1.4 and `-n 120 -c 3 -t 1`. The server left 3 requests unanswered."""
    (stage,) = read_load_tests([Path(__file__).parent / "data/hey-timeouts.csv"])
    assert (stage.users, stage.count, stage.error_share) == (3, 117, None)


def test_hey_writes_only_a_header_if_every_request_times_out() -> None:
    with pytest.raises(DsimError, match="hey omits timeouts"):
        hey.read_csv(HEY_HEADER, "hey.csv")


def test_a_hey_run_at_the_limit_of_rows_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hey, "MAX_KEPT", (text := hey_csv(2, 200)).count("\n") - 1)
    assert "may lack the end" in str(hey.read_csv(text, "hey.csv"))


@pytest.mark.parametrize("command, effect", [("", "more workers"), ("hey -c 8 URL", "think time")])
def test_the_timeouts_in_a_hey_summary_are_not_timed(command: str, effect: str) -> None:
    report = "Total: 2.0 secs\nAverage: 0.04 secs\nRequests/sec: 100\n[200] 192 responses\nError distribution:\n[8] Get"
    assert effect in str(hey.read_summary(f"{command}\nSummary:\n{report}", "a")[0].notes)


def test_a_smoke_test_does_not_merge_later_hey_runs() -> None:
    smoke = "".join(hey_csv(1, 200).splitlines(keepends=True)[:11])
    stages = hey.read_csv(smoke + hey_csv(2, 200) + hey_csv(8, 200), "hey.csv")
    assert [stage.users for stage in stages] == [2, 8] and "very short runs" in str(stages)


def test_slow_responses_do_not_split_a_sorted_hey_run() -> None:
    rows = (f"{15.0 if n in (200, 400) else 0.02},0,200,{n / 50}\n" for n in range(2000))
    assert "run 2" not in str(hey.read_csv(HEY_HEADER + "".join(rows), "hey.csv"))
