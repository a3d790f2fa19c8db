"""Access logs whose keys, units and order the user chose."""

import json

import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.monitoring.lines import parse_log_line

REQUEST = {"ts": 1_700_000_000, "method": "GET", "path": "/a", "status_code": 502}
DATE = "[14/Nov/2023:22:13:20 +0000]"
COMMON = f'10.0.0.1 - - {DATE} "GET /a HTTP/1.1" 502 2'


@pytest.mark.parametrize(
    "layout",
    [
        REQUEST | {"duration_ms": 250, "db_duration_ms": 7},
        REQUEST | {"requestTimeUs": "250000", "ts": 17 * 10**17},
        REQUEST | {"response_flags": "-", "request_duration_ms": 1, "duration": 250},
        REQUEST | {"duration": "0.250", "upstream_cluster": "api"},
        REQUEST | {"start_time": 1.7e9, "response_code": 502, "request_time": 250.0},
        REQUEST | {"request_time": "0.250", "res": {"status_code": "OK"}},
        REQUEST | {"duration_ms": 250, "upstream_response_time": 240},
        REQUEST | {"duration_s": 0.25},
        REQUEST | {"latency": 250_000_000, "latency_human": "250ms"},
        REQUEST | {"response_code": 502, "request_time": "0.250"},
        REQUEST | {"response_flags": "-", "duration": 250},
        REQUEST | {"response_flags": "-", "duration_ms": 250},
        REQUEST | {"message": COMMON, "request_time": 0.25},
        {"time": 1.7e12, "req": {"method": "GET", "url": "/a"}, "res": {"statusCode": 502}, "responseTime": 250},
        {"time": 1.7e9, "httpRequest": {"requestMethod": "GET", "requestUrl": "/a", "status": 502, "latency": "0.25s"}},
        f"0.250 0.200 {COMMON}",
        f"time:{DATE}\treq:GET /a HTTP/1.1\tstatus:502\treqtime:0.250",
    ],
)
def test_every_layout_gives_the_same_request(layout) -> None:
    line = parse_log_line(layout if isinstance(layout, str) else json.dumps(layout))
    assert (line.request[:6], line.status) == ("GET /a", 502)
    assert line.length_s == pytest.approx(0.25, abs=0.001) and not line.waited_s > line.length_s
    assert line.at_s == pytest.approx(1.7e9, abs=0.25)


@pytest.mark.parametrize("value, server", [("curl/8.1", ""), ("10.0.0.2:80", "10.0.0.2:80")])
def test_a_user_agent_is_not_an_upstream(value, server) -> None:
    for text in (json.dumps(REQUEST | {"ua": value}), f'{COMMON} ua="{value}"'):
        assert parse_log_line(text).server == server


@pytest.mark.parametrize("duration, is_reported", [(0.052, True), (52.25, False), (2000, False), (None, False)])
def test_stated_milliseconds_may_be_seconds(tmp_path, duration, is_reported) -> None:
    lines = (json.dumps(REQUEST | {"ts": 1.7e9 + second, "duration_ms": duration}) for second in range(60))
    (log := tmp_path / "access.log").write_text("\n".join(lines))
    (facts,) = read_sources([str(log)]).known
    assert bool(facts.warnings) == is_reported


def test_traefik_may_log_a_missing_referrer_without_quotes() -> None:
    line = parse_log_line(
        '::1 - - [01/Jan/2018:13:35:12 +0000] "GET / HTTP/2.0" 200 9 - "a" 1 "cart" "http://a:80" 3ms'
    )
    assert (line.upstream, line.length_s) == ("cart", 0.0035)


def test_a_refusal_says_what_a_custom_layout_needs(tmp_path) -> None:
    (file := tmp_path / "access.log").write_text("24/Apr/2020:16:30:44 +0000 request:GET /a HTTP/1.1\n")
    with pytest.raises(DsimError, match="give --log-format"):
        sim.fit(file)
