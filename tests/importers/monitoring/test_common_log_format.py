"""The fields after those of the common log format are read or reported. The lines are from HAProxy 2.6.12."""

import pytest

import sim
from sim.importers.fitting.inputs.sources import read_sources
from sim.model.steps.step import calls_in

SUCCESS = (
    '127.0.0.1 - - [30/Dec/2026:12:01:07 +0000] "GET / HTTP/1.1" 200 49 "" "" 40914 5'
    '92 "f" "shop" "s1" 0 0 0 18 18 ---- 2 2 1 1 0 0 0 "" "" '
)
TIMEOUT = (
    '127.0.0.1 - - [30/Dec/2026:12:01:07 +0000] "GET / HTTP/1.1" 504 198 "" "" 40926 '
    '588 "f" "shop" "s1" 0 0 0 -1 27 sH-- 2 2 1 1 0 0 0 "" "" '
)


def facts_of(folder, lines):
    (folder / "access.log").write_text("\n".join(lines) + "\n")
    return read_sources([folder / "access.log"]).known[0]


@pytest.mark.parametrize("first", [SUCCESS, SUCCESS.partition(' "f"')[0]], ids=["whole", "truncated"])
def test_haproxy_clf_has_latencies_backends_and_timeouts(tmp_path, first) -> None:
    (link,) = facts_of(tmp_path, [first, *[SUCCESS] * 89, *[TIMEOUT] * 10]).links
    assert (link.caller, link.callee) == ("haproxy", "shop") and "timeout" in link.keys
    assert link.load.latency.mean_s == pytest.approx(0.018, rel=0.05)
    assert link.load.errors == pytest.approx(0.1, rel=0.02)


@pytest.mark.parametrize("rest, is_reported", [("5120", True), ("0.005", False), ('"10.0.0.1"', False), ("", False)])
def test_a_number_that_may_be_the_duration_is_reported(tmp_path, rest, is_reported) -> None:
    line = f'::1 - - [01/Jan/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 5 "-" "curl 8" {rest}'
    assert ("were not read" in " ".join(facts_of(tmp_path, [line] * 5).warnings)) == is_reported


def test_a_logged_timeout_is_of_the_kind_that_the_configuration_has(tmp_path) -> None:
    (tmp_path / "access.log").write_text("\n".join([*[SUCCESS] * 90, *[TIMEOUT] * 10]) + "\n")
    (tmp_path / "haproxy.cfg").write_text(
        "defaults\n  mode http\n  timeout server 27ms\nfrontend f\n  bind :80\n  default_backend shop\n"
        "backend shop\n  server s1 shop:80\n"
    )
    (tmp_path / "compose.yaml").write_text(
        "services:\n  shop: {image: shop}\n  haproxy:\n    image: haproxy:2.6\n    ports: ['80:80']\n"
        "    volumes: ['./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg']\n"
    )
    model = sim.fit([tmp_path / "access.log", tmp_path / "compose.yaml"]).scenario.resolve("baseline")
    (call,) = (call for service in model.services for call in calls_in(service.steps))
    assert (call.policy.timeout_s, call.policy.read_timeout_s) == (None, 0.027)
