"""`--log-format` reads what nginx and HAProxy write.

`data/log-formats.json.gz` has 200 random formats each of nginx 1.22.1 and HAProxy 2.6.12, with their lines
for `REQUESTS`. These were sent over one connection with pauses of 0.3 s; nginx tried the failing one twice.
"""

import gzip
import json
import math
from pathlib import Path

import pytest
from typer.testing import CliRunner

import sim
from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.monitoring.lines import parse_log_line
from sim.importers.monitoring.log_entries import AccessLogLine
from sim.importers.monitoring.log_format.option import parse_log_format
from sim.ui.cli import app
from tests.importers.formats_written import LOG_FORMATS, LOGS, requests, write_requests

REQUESTS = [("/items/7", 200, 0.05), ("/slow", 200, 0.12), ("/fail", 500, 0.05), ("/own", 404, 0.0)]
"""The path, the status, and the time for which the backend slept. The proxy itself answered the last one."""
FORMAT = "$status $request_time $msec $request_method $uri"
DATE = "14/Nov/2023:22:13:20"


def parse(layout: str, text: str) -> AccessLogLine:
    return AccessLogLine(*parse_log_format(layout).parse(text))


@pytest.fixture
def log(tmp_path: Path) -> Path:
    lines = (f"{r.status} {r.seconds} {(r.start_ms + r.latency_ms) / 1e3:.3f} GET {r.path}\n" for r in requests(300))
    (tmp_path / "access.log").write_text("".join(lines))
    return tmp_path / "access.log"


def test_the_lines_of_real_proxies() -> None:
    recorded = json.loads(gzip.decompress((Path(__file__).parents[1] / "data/log-formats.json.gz").read_bytes()))
    assert len(recorded) == 400
    for layout, texts in recorded:
        for text, (path, status, slept_s) in zip(texts, REQUESTS, strict=True):
            line, is_nginx = parse(layout, text), "$" in layout
            tries = 2 if is_nginx and status == 500 else 1
            assert (line.request.partition("?")[0].split()[:2], line.status) == (["GET", path], status), layout
            assert line.length_s == pytest.approx(tries * slept_s, abs=0.025), layout  # half the shortest sleep
            assert line.upstream == ("" if status == 404 else "upstream" if is_nginx else "web"), layout


@pytest.mark.parametrize("name", LOG_FORMATS)
def test_a_standard_format_agrees_with_its_own_reader(name: str) -> None:
    for text in map(LOGS[name.removesuffix("-format")], requests(20)):
        assert parse(LOG_FORMATS[name], text) == parse_log_line(text)


@pytest.mark.parametrize(
    "layout, times, start_s, length_s, warning",
    [
        ("%tr %TR %Ta", "10 +50", 0.01, 0.04, ""),
        ("%t %Tq %Tt", "900 940", 0.9, 0.04, ""),
        ("%t %Th %Ti %TR %Tt", "90 800 10 940", 0.9, 0.04, ""),
        ("%tr %Th %Tu", "90 130", 0, 0.04, ""),
        ("%tr %Tc %Tr %Tt", "5 30 940", 0, 0.035, "lack %Tw, %Td"),
        ("%tr %Tr", "-1", 0, math.nan, "lack"),
        ("%t %Tt", "940", 0, 0.94, "idle time"),
    ],
)
def test_the_timers_of_haproxy(layout, times, start_s, length_s, warning) -> None:
    line, warnings = parse(layout, f"{DATE}.000 {times}"), "".join(parse_log_format(f"{layout} %r").warnings)
    assert (line.at_s - 1.7e9, line.length_s) == pytest.approx((start_s, length_s), abs=1e-6, nan_ok=True)
    assert warning in warnings and bool(warning) == bool(warnings)


@pytest.mark.parametrize(
    "layout",
    [
        "log_format main escape=json '${msec} '  # it's the end\n '$status \"$request\"';",
        'log-format "%Ts.%ms %ST \\"%r\\""',
        r"log-format %Ts.%ms\ %ST\ %{+Q}r",
        r"%Ts.%ms\ %ST\ %{+Q}r",
    ],
)
def test_a_format_may_be_pasted_from_the_configuration(layout: str) -> None:
    assert parse(layout, 'web-1  | 1700000000.250 502 "GET /a"')[1:5] == (1700000000.25, 0.001, "GET /a", 502)


@pytest.mark.parametrize(
    "layout, message",
    [
        ("", "in single quotes"),
        ("$status", "has no timestamp"),
        ("%{+X}Ts", "%Ts with its flags"),
        ("[%START_TIME%]", "of Envoy"),
        ('%h %l %u %t "%r" %>s', "of Apache"),
        ("${HAPROXY_HTTP_LOG_FMT} %ID", "environment variable"),
        ("log_format a '$msec", "unclosed quote"),
        ("$msec" * 900, "at most 4,000"),
        ("$msec $status", "matches none"),
        ("$http_a " * 60 + "$time_local", "matches none"),
    ],
    ids=lambda text: text[:20],
)
def test_an_unusable_format_is_refused(log: Path, layout: str, message: str) -> None:
    with pytest.raises(DsimError, match=f"^--log-format: .*{message}"):
        read_sources([log], log_format=layout)


@pytest.mark.slow
def test_fit_and_verify_take_the_option(log: Path) -> None:
    out = str(log.with_name("shop.yaml"))
    assert not CliRunner().invoke(app, ["fit", str(log), "--log-format", FORMAT, "--out", out]).exit_code
    assert "errors" in CliRunner().invoke(app, ["verify", out, str(log), "--log-format", FORMAT]).output
    measured = {figure.name: figure.measured for figure in sim.verify(out, log, log_format=FORMAT).figures}
    assert (measured["errors"], measured["mean"]) == pytest.approx((0.1, 0.045), rel=0.03)


def test_other_lines_and_files_are_reported(log: Path) -> None:
    log.write_text(log.read_text("utf-8").replace("500 0.", "500 x."), "utf-8")
    (known,) = read_sources([log, write_requests("envoy", 9, log.with_name("envoy.log"))], log_format=FORMAT).known
    assert "30 of 309 lines" in known.warnings[0] and "does not match: envoy.log" in known.warnings[1]


@pytest.mark.parametrize("name", LOGS)
def test_a_guessed_layout_is_reported(tmp_path: Path, name: str) -> None:
    (known,) = read_sources([write_requests(name, 20, tmp_path / "access.log")]).known
    assert ("was guessed" in " ".join(known.warnings)) == (name == "custom-text")


@pytest.mark.parametrize(
    "text, layout",
    [(f'::1 - - [{DATE} +0000] "GET /a HTTP/1.1" - - - - 467 - - 3ms', None), ("1700000000 GET /a", "%Ts %HM %HP")],
)
def test_a_missing_status_is_reported(log: Path, text: str, layout: str | None) -> None:
    log.write_text(text, "utf-8")
    (known,) = read_sources([log], log_format=layout).known
    assert [load.errors for load in known.parts[""].routes.values()] == [0]
    assert known.warnings == ["Requests without a status are assumed to have succeeded: 1 of 1 in access.log."]


@pytest.mark.parametrize(
    "layout, text, request_line, warning",
    [
        ("$msec $uri", "T /a", "GET /a", "taken as GET"),
        ("$msec", "T", "GET ", "one route"),
        ("$msec $request_method $uri$args", "T GET /atoken=secret", "GET /atoken", ""),
        ("$msec $request_method $host$uri", "T GET shop/a", "GET /a", ""),
        (r'$msec $proxy_add_x_forwarded_for "$request"\n', 'T ::1, ::2 "GET /a"', "GET /a", ""),
        (r"$msec\t$request\t$status", "T\tbad line\t400", "bad line", ""),
        ('$msec "$request"', json.dumps({"log": 'T "GET /a"\n'}), "GET /a", ""),
        ("%Ts.%ms %HM %[capture.req.uri,json(utf8s)] %b", r"T GET \/a in", "GET /a", "Without %s"),
        ("%Ts.%ms %{+Q}r", 'T "GET /' + "a" * 999, "GET /" + "a" * 999, ""),
    ],
    ids=lambda text: text[:20],
)
def test_unusual_request_lines(layout: str, text: str, request_line: str, warning: str) -> None:
    warnings = "".join(parse_log_format(layout).warnings)
    assert parse(layout, text.replace("T", "1700000000.250", 1)).request == request_line
    assert warning in warnings and bool(warning) == bool(warnings)
