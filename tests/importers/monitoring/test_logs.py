"""Fitting the access logs of a known system recovers that system and leaks no client data."""

import gzip
import io
import json
import math
from datetime import UTC, datetime

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.monitoring import logs
from sim.importers.monitoring.lines import parse_log_line
from tests.importers.monitoring.written import NOW_S, Request, fitted, misses, of_front, tree

CLIENT = "203.0.113.9"


def clock(at_s: float, form: str) -> str:
    return datetime.fromtimestamp(NOW_S + at_s, UTC).strftime(form)


def asked(entry: Request) -> tuple[str, int]:
    return f"GET /{entry.endpoint}/{int(entry.at_s * 1000)}?token=secret HTTP/1.1", 503 if entry.failed else 200


def combined(entry: Request) -> str:
    end = clock(entry.at_s + entry.length_s, "%d/%b/%Y:%H:%M:%S +0000")
    return '{} - ann [{}] "{}" {} 12 "http://a/?secret" "curl"'.format(CLIENT, end, *asked(entry))


def ingress(entry: Request) -> str:
    took, server = f"{entry.length_s:.3f}", f"10.0.0.{int(entry.at_s * 1e3) % 3}:80"
    return f"{combined(entry)} 80 {took} [default-front-80] [] {server} 12 {took} 200 ab"


def istio(entry: Request) -> str:
    return (
        '[{}Z] "{}" {} - via_upstream - "-" 0 12 '.format(clock(entry.at_s, "%Y-%m-%dT%H:%M:%S.%f")[:-3], *asked(entry))
        + f'{int(entry.length_s * 1000)} 1 "{CLIENT}" "curl" "ab" "shop.example" "10.0.0.1:80" '
        + f"outbound|80||front.default.svc.cluster.local 10.0.0.2:1 10.0.0.2:80 {CLIENT}:4 - -"
    )


def envoy_json(entry: Request) -> str:
    fields = {
        "start_time": clock(entry.at_s, "%Y-%m-%dT%H:%M:%S.%fZ"),
        "method": "GET",
        "path": asked(entry)[0].split()[1],
    }
    to = {"upstream_cluster": "front", "upstream_host": "10.0.0.1:80", "x_forwarded_for": CLIENT}
    return json.dumps(fields | to | {"response_code": asked(entry)[1], "duration": int(entry.length_s * 1000)})


def haproxy(entry: Request) -> str:
    ms, (request, status) = round(entry.length_s * 1000), asked(entry)
    return (
        f"Jan  1 00:00:00 lb haproxy[1]: {CLIENT}:4 [{clock(entry.at_s, '%d/%b/%Y:%H:%M:%S.%f')[:-3]}] in~ front/a "
        f'30/0/0/{ms}/{ms + 30} {status} 12 id=secret - ---- 1/1/0/0/0 0/0 {{secret}} "{request}"'
    )


def arrivals_s(found) -> np.ndarray:
    return np.loadtxt(io.BytesIO(found.files["fitted-arrivals.csv"]), delimiter=",", skiprows=1, usecols=0)


@pytest.mark.parametrize(
    "form, proxy",
    [
        (ingress, "ingress-nginx"),
        (istio, "envoy"),
        (envoy_json, "envoy"),
        (haproxy, "haproxy"),
    ],
)
@pytest.mark.usefixtures("all_agreement_runs")
def test_fitting_a_log_recovers_its_system(tmp_path, form, proxy: str) -> None:
    (tmp_path / "access.log.1.gz").write_bytes(gzip.compress("\n".join(["starting", *map(form, of_front())]).encode()))
    found = sim.fit(tmp_path)
    assert not misses(
        found,
        {f"{proxy}.get_{name}": [entry for entry in of_front() if entry.endpoint == name] for name in ("look", "buy")},
    )
    assert list(tree(found)["services"]) == [proxy, "front"]
    assert tree(found)["services"]["front"].get("instances") == (3 if form is ingress else None)
    told = f"{found.text} {found.files} {found.notes} {found.agreements}"
    assert not any(word in told for word in (CLIENT, "secret", "ann ", "10.0.0"))


def bursty(tmp_path) -> np.ndarray:
    """Ten a second, and 200 more in the second 30."""
    times_s = np.sort(np.concatenate([np.arange(0, 60, 0.1), 30 + np.arange(200) / 200]))
    return arrivals_s(
        fitted(tmp_path, "\n".join(combined(Request("", "", "a", time_s, 0.0, False)) for time_s in times_s))
    )


def test_bursts_stay_and_whole_seconds_make_none(tmp_path) -> None:
    times_s = bursty(tmp_path)
    assert np.sum((times_s > 29.5) & (times_s < 31.1)) > 200
    assert np.histogram(times_s[times_s < 29] % 1.0, 4)[0].min() > 45  # 72 ± 7


def test_stamps_taken_as_they_are_are_noticed(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(
        logs, "_http_requests", lambda lines: [logs.AccessLogLine(*line)._replace(vague_s=0.0) for line in lines]
    )
    assert not (bursty(tmp_path) % 1.0).any()


def test_the_scenario_finds_its_arrivals_wherever_it_is_saved(tmp_path) -> None:
    found = fitted(tmp_path, "\n".join(map(combined, of_front()[:100])), name="shop")
    found.save(tmp_path / "shop.yaml")
    assert sim.load(tmp_path / "shop.yaml").name == found.changed({"run.load": "200%"}).name == "shop"
    assert "a log with times" in found.assumptions[0].assumed


BEGIN = '::1 - - [01/Jan/2026:01:00:10 +0100] "GET / HTTP/2.0" 200 1 "-" "a \\"b\\" 1.234"'


@pytest.mark.parametrize(
    "text, expected",
    [
        (BEGIN, {"at_s": NOW_S + 10, "length_s": math.nan, "upstream": ""}),
        (f'{BEGIN} "-" 4.000 3.500', {"at_s": NOW_S + 6, "waited_s": 3.5}),
        (f'{BEGIN} rt=2.000 uct="0.100" urt="0.500, 1.250"', {"length_s": 2.0, "waited_s": 1.75, "tries": 2}),
        (
            f"{BEGIN} 9 0.030 [a-b-80] [] 1.1.1.1:1, 1.1.1.2:1 0, 5 0.010, 0.020 502, 200 f",
            {"waited_s": 0.03, "server": "1.1.1.2:1"},
        ),
        (f"{BEGIN} 0 0.000 [] [] - - - - f", {"upstream": "", "waited_s": math.nan}),
        (json.dumps({"log": f"{BEGIN} 0.250\n", "stream": "stdout"}), {"length_s": 0.25}),
        (
            '{"time_iso8601": "2026-01-01T00:00:03+00:00", "request": "GET /", "status": "200", "request_time": 1}',
            {"at_s": NOW_S + 2},
        ),
        (
            '[2026-01-01T00:00:01.500Z] "GET / HTTP/2" 0 UF,URX 1 0 99 - "-" "b" "c" "d" "1.1.1.1:80"',
            {"at_s": NOW_S + 1.5, "status": 0},
        ),
        (
            '::1:1 [01/Jan/2026:00:00:00.000] f f/<NOSRV> -1/-1/-1/-1/+8 503 0 - - SC-- 1/1/0/0/0 0/0 "GET /"',
            {"length_s": 0.008, "upstream": ""},
        ),
    ],
)
def test_log_lines_are_parsed(text: str, expected) -> None:
    assert {key: getattr(parse_log_line(text), key) for key in expected} == pytest.approx(
        expected, abs=1e-6, nan_ok=True
    )


def test_a_log_and_metrics_that_disagree_are_reported(tmp_path) -> None:
    metrics = 'http_requests_total{job="front"} 6\nprocess_uptime_seconds 60\n'
    [told] = fitted(tmp_path, "\n".join(map(ingress, of_front()[:100])), metrics).warnings
    assert told.startswith("front: ") and "0.100/s in got1.txt" in told


def test_a_log_of_one_moment_has_no_rate(tmp_path) -> None:
    assert tree(fitted(tmp_path, f"{BEGIN}\n" * 3))["traffic"]["users"]["arrivals"] == "poisson(10/s)"


def test_a_log_of_another_format_is_not_quoted(tmp_path) -> None:
    with pytest.raises(DsimError, match="option httplog") as error:
        fitted(tmp_path, f"haproxy[1]: {CLIENT}:3 [06/Feb/2026:12:12:51.443] in db/a 0/0/50 21 -- 0/0/0/0/3 0/0")
    assert CLIENT not in str(error.value)


LINE = f'{CLIENT} - - [01/Jan/2026:00:00:01 +0000] "GET /a HTTP/1.1" 200 1 "-" "curl"'
FIELDS = '"time": "2026-01-01T00:00:01Z", "url": "/a", "status": 200'


@pytest.mark.parametrize(
    "text, length_s, waited_s",
    [
        (f"{LINE} 0.050 0.001 0.030 0.040", 0.05, 0.04),
        (f"{LINE} 0.040 0.050", 0.05, 0.04),
        (f"{LINE} 0.010, 0.030 0.050", 0.05, 0.04),
        (json.dumps({"message": f"{LINE} 0.050 0.040", "stream": "stdout"}), 0.05, 0.04),
        (f'{{{FIELDS}, "message": "done", "responsetime": 0.050, "upstreamtime": 0.040}}', 0.05, 0.04),
        (f'{{"@fields": {{{FIELDS}, "request_time": 0.050}}}}', 0.05, math.nan),
        (f'{{{FIELDS}, "request_time": 0.050, "upstream_response_time": -, "upstream_status":}}', 0.05, math.nan),
        (f'{{{FIELDS}.0, "duration": 0.050}}', 0.05, math.nan),
        (f'{{{FIELDS}, "duration": 50}}', math.nan, math.nan),
    ],
)
def test_custom_time_formats(text: str, length_s: float, waited_s: float) -> None:
    line = parse_log_line(text)
    assert (line.length_s, line.waited_s) == pytest.approx((length_s, waited_s), nan_ok=True)
    assert not line.request.startswith("- -")
