"""Each request of a load test counts once, or a note says why not."""

import json

import numpy as np
import pytest

from sim.importers.loadtests import jmeter, k6
from sim.importers.loadtests.reading import read_load_test
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages


def closed_loop(users_by_second: list[int]) -> LoadTestRequests:
    """Return the requests of users without think time, at a latency of 0.1 s."""
    users = np.repeat(users_by_second, 10)
    start_s = np.repeat(np.arange(len(users)) / 10, users)
    return LoadTestRequests(start_s, np.full(len(start_s), 0.1), np.ones(len(start_s), bool), np.repeat(users, users))


def test_a_fast_ramp_with_most_of_the_requests_is_used() -> None:
    stages = cut_into_stages(closed_loop([1] * 5 + [2, 5, 8, 12, 16, 20]), "ramp")
    assert [(stage.users, stage.count, stage.think_s) for stage in stages] == [(1, 50, 0), (5, 150, 0), (16, 480, 0)]


def test_a_note_says_if_the_omitted_requests_differ() -> None:
    requests = closed_loop([5] * 20 + [10])
    requests.latency_s[-100:], requests.is_ok[-50:] = 2.2, False
    (stage,) = cut_into_stages(requests, "spike")
    assert "200.0 ms in all of spike, but 100.0 ms" in stage.notes[1]
    assert "4.5 % in all of spike, but 0.0 %" in stage.notes[2]


def test_a_request_of_k6_gets_the_nearest_count_of_users() -> None:
    users = [2, 5, 8] + [12] * 4
    rows = [f"vus,{1.7e9 + second + 0.45},{count}" for second, count in enumerate(users)]
    rows += [f"http_req_duration,{1.7e9 + start_s + 0.1},100" for start_s in closed_loop(users).start_s]
    stages = k6.read_csv("\n".join(["metric_name,timestamp,metric_value", *rows, ""]), "k6.csv")
    assert [stage.users for stage in stages] == [5, 12]


def test_old_results_of_vegeta_have_no_sequence_number(tmp_path) -> None:
    rows = ({"code": 200, "timestamp": f"2016-01-01T10:00:{n:02}Z", "latency": 1e7, "bytes_out": 0} for n in range(30))
    (file := tmp_path / "results.json").write_text("\n".join(map(json.dumps, rows)))
    assert [stage.count for stage in read_load_test(file)] == [30]


@pytest.mark.parametrize(
    "layout, count, note",
    [("{0}{0}{1}{1}</sample></sample>", 60, "60 rows"), ("{1}{1}{0}</sample>", 90, "count as requests: 30.")],
)
def test_nested_and_flat_jmeter_transactions_without_a_message(layout, count, note) -> None:
    rows = (layout.format(f'<sample ts="{n}00" t="20">', f'<httpSample ts="{n}00" t="10"/>') for n in range(30))
    (stage,) = jmeter.read_xml(f"<testResults>{''.join(rows)}</testResults>", "a.jtl")
    assert stage.count == count
    assert note in str(stage.notes)
