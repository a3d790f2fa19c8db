"""Traefik 3.7.9: `pkg/middlewares/accesslog` and `pkg/observability/metrics/prometheus.go`."""

import json

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.monitoring.lines import parse_log_line

COMMON = '192.0.2.1 - - [03/Mar/2026:09:00:00 +0000] "GET /a HTTP/1.1" 200 5 "-" "-" 7 '
FIELDS = {"StartUTC": "2026-03-03T09:00:00.123456789Z", "RequestMethod": "GET", "RequestPath": "/a"}
FIELDS |= {"DownstreamStatus": 200, "Duration": 300_500_000, "ServiceName": "orders@docker", "ServiceAddr": "10.0.0.3"}


@pytest.mark.parametrize(
    "text, upstream",
    [
        (COMMON + '"orders@docker" "http://10.0.0.3:80" 300ms', "orders"),
        (COMMON + '"-" "-" 300ms', ""),
        (COMMON + '"api@internal" "-" 300ms', ""),
        (json.dumps(FIELDS), "orders"),
    ],
)
def test_a_log_line_has_its_start_its_duration_and_its_backend(text: str, upstream: str) -> None:
    line = parse_log_line(text)
    assert (line.proxy, line.upstream, int(line.at_s)) == ("traefik", upstream, 1772528400)
    assert line.length_s == pytest.approx(0.3005)


def test_entry_points_count_only_if_nothing_else_does(tmp_path) -> None:
    text = 'traefik_entrypoint_requests_total{code="200",entrypoint="web"} 50\n'
    for more, expected in (("", {"": 50}), ('traefik_service_requests_total{service="a@docker"} 40\n', {"a": 40})):
        (tmp_path / "scrape.prom").write_text(text + more)
        parts = read_sources([tmp_path / "scrape.prom"]).known[0].parts
        assert [part.routes[""].count for part in parts.values()] == list(expected.values())
