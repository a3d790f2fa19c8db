"""Where a file leaves a unit or its failures open, the assumption is reported."""

import json

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.loadtests.jmeter import read_xml
from sim.importers.loadtests.k6_summary import read_json
from sim.importers.monitoring.lines import parse_log_line
from tests.importers.formats_written import write_requests


@pytest.mark.parametrize(
    "times, is_reported",
    [
        ((20, 31), True),
        ((20.5, 31.25), True),
        ((0.4123, 0.7), True),
        ((0.02, 1), False),
        ((0, 0), False),
        (("-", "-"), False),
    ],
)
def test_request_times_may_not_be_seconds(tmp_path, times, is_reported) -> None:
    lines = (
        {"time": f"2024-01-01T10:00:{n:02}Z", "method": "GET", "path": "/", "status": 200, "request_time": times[n % 2]}
        for n in range(60)
    )
    (log := tmp_path / "access.log").write_text("\n".join(map(json.dumps, lines)))
    warnings = [warning for facts in read_sources([str(log)]).known for warning in facts.warnings]
    assert any("read as seconds" in warning for warning in warnings) == is_reported


@pytest.mark.parametrize("failures", [{}, {"http_req_failed": {"value": 0}}])
def test_a_k6_summary_may_not_count_failures(failures) -> None:
    metrics = {"http_req_duration": {"avg": 20}, "http_reqs": {"count": 600, "rate": 10}} | failures
    (stage,) = read_json(json.dumps({"metrics": metrics}), "summary.json")
    assert any("assumed to have succeeded" in note for note in stage.notes) == (not failures)


@pytest.mark.parametrize("duration_s, status", [(2e-5, 200), (0.3, 499)])
def test_caddy_logs_status_0_also_for_clients_that_gave_up(duration_s, status) -> None:
    entry = {"ts": 1.7e9, "request": {"method": "GET", "uri": "/"}, "duration": duration_s, "status": 0}
    assert parse_log_line(json.dumps(entry)).status == status


def test_a_jmeter_transaction_without_a_message_is_known_by_its_requests() -> None:
    request = '<httpSample ts="{0}" t="10"><httpSample ts="{0}" t="4"/></httpSample>'.format
    samples = (f'<sample ts="{ms}" t="20">{request(ms)}{request(ms + 50)}</sample>' for ms in range(0, 20_000, 100))
    (stage,) = read_xml(f"<testResults>{''.join(samples)}</testResults>", "a.jtl")
    assert (stage.count, stage.mean_s) == (400, pytest.approx(0.01))


def test_haproxys_time_for_reading_requests_is_reported_as_excluded(tmp_path) -> None:
    (facts,) = read_sources([write_requests("haproxy", 100, tmp_path / "a.log")]).known
    assert any("exclude the time in which the client sent" in note for note in facts.notes)


@pytest.mark.parametrize("status", [0, 200])
def test_the_assumption_about_caddys_status_0_is_reported(tmp_path, status) -> None:
    entry = {"request": {"method": "GET", "uri": "/"}, "duration": 0.3, "status": status}
    (log := tmp_path / "a.log").write_text("\n".join(json.dumps(entry | {"ts": 1.7e9 + n}) for n in range(30)))
    (facts,) = read_sources([log]).known
    assert any("assumed to be abandoned" in note for note in facts.notes) == (status == 0)
