"""Hosted and misbehaving Prometheus servers, mocked on loopback: tokens, tenants, partial and slow responses."""

import json
import socket
import threading
import time
from contextlib import contextmanager, suppress

import pytest

from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.input_limits import METRICS_SIZE
from sim.importers.monitoring import server
from sim.importers.monitoring.credentials import TENANT, TENANT_HEADER, TOKEN
from tests.importers.monitoring.test_server import prometheus, serving

SECRET = "made-up.t0ken"


@pytest.fixture(autouse=True)
def without_inherited_credentials(monkeypatch) -> None:
    for name in (TOKEN, f"{TOKEN}_FILE", TENANT, f"{TENANT}_FILE", TENANT_HEADER):
        monkeypatch.delenv(name, raising=False)


def anonymous(address: str) -> str:
    return f"http://{address.rpartition('@')[2]}"


@pytest.mark.parametrize("is_file", [False, True])
def test_a_token_is_sent_with_each_query_and_not_kept(tmp_path, monkeypatch, is_file: bool) -> None:
    (file := tmp_path / "token").write_text(f"\ufeff{SECRET}\r\n", encoding="utf-8")
    monkeypatch.setenv(*((f"{TOKEN}_FILE", str(file)) if is_file else (TOKEN, f"Bearer {SECRET}")))
    with serving(prometheus) as (address, asked):
        found = read_sources([anonymous(address)])
    assert {login for _, login in asked} == {f"Bearer {SECRET}"}
    assert "api" in found.known[0].parts and SECRET not in repr(vars(found))


@pytest.mark.parametrize("header", ["", "THANOS-TENANT"])
def test_a_tenant_is_sent_in_its_header(monkeypatch, header: str) -> None:
    """Grafana Mimir, "Authentication and authorization": `X-Scope-OrgID: tenant-1|tenant-2`."""
    monkeypatch.setenv(TENANT, "shop|pay")
    monkeypatch.setenv(TENANT_HEADER, header)
    with serving(prometheus, header=header or "X-Scope-OrgID") as (address, asked):
        read_sources([address])
    assert {tenant for _, tenant in asked} == {"shop|pay"}


def quoting_the_token(path: str, given: dict[str, str]) -> tuple[int, str]:
    failure = json.dumps({"status": "error", "errorType": "x", "error": f"{SECRET} may not query this"})
    return (422, failure) if "query" in given else prometheus(path, given)


@pytest.mark.parametrize(
    "answer, told",
    [
        (lambda *_: (307, ""), "follows no redirect"),
        (lambda *_: (401, SECRET), f"rejected the token.*set {TENANT}"),
        (quoting_the_token, r"\*\*\* may not query"),
    ],
)
def test_errors_do_not_show_the_token(monkeypatch, answer, told: str) -> None:
    monkeypatch.setenv(TOKEN, SECRET)
    with serving(answer) as (address, asked), pytest.raises(DsimError, match=told) as error:
        read_sources([anonymous(address)])
    assert SECRET not in str(error.value) and all(path.startswith("/api/v1/") for path, _ in asked)


def test_a_token_goes_to_only_one_server_and_never_to_a_target(monkeypatch) -> None:
    monkeypatch.setenv(TOKEN, SECRET)
    with serving(prometheus) as (one, asked), serving(lambda *_: (200, "up 1\n")) as (other, scraped):
        with pytest.raises(DsimError, match="is for one server"):
            read_sources([anonymous(one), anonymous(other)])
        assert not asked and not scraped
        read_sources([anonymous(one), f"{anonymous(other)}/metrics"])
    assert scraped == [("/metrics", None)]


@pytest.mark.parametrize(
    "variables, told",
    [
        ({TOKEN: f"{SECRET}\nX: 1"}, "must be one line"),
        ({f"{TOKEN}_FILE": SECRET}, "cannot be read"),
        ({TOKEN: SECRET, f"{TOKEN}_FILE": "x"}, "both set"),
        ({TENANT: SECRET, TENANT_HEADER: "a b"}, "name of a tenant header"),
    ],
)
def test_bad_settings_are_rejected_before_any_request(monkeypatch, variables, told: str) -> None:
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    with serving(prometheus) as (address, asked), pytest.raises(DsimError, match=told) as error:
        read_sources([anonymous(address)])
    assert not asked and SECRET not in str(error.value)


def test_a_rejected_password_is_not_asked_for_again() -> None:
    with serving(lambda *_: (401, "")) as (address, _), pytest.raises(DsimError, match="rejected the user or the"):
        read_sources([address])


def test_labels_with_dots_are_grouped_by() -> None:
    """Prometheus 3.14, `translation_strategy: NoUTF8EscapingWithSuffixes`; its parser accepts `by ("a.b")`."""

    def answer(path: str, given: dict[str, str]) -> tuple[int, str]:
        if path.endswith("/values"):
            return 200, json.dumps({"data": ["http.server.request.duration_seconds_count"]})
        status, text = prometheus(path, given)
        labels = {"http.route": "/pay", "http.response.status_code": "500"}
        kept = {name: value for name, value in labels.items() if f'"{name}"' in given["query"]}
        return status, text.replace('"job": "api"', json.dumps({"job": "api"} | kept)[1:-1])

    with serving(answer) as (address, _):
        assert read_sources([address]).known[0].parts["api"].routes["/pay"].errors == 1.0


def test_the_warning_of_a_server_is_passed_on_once() -> None:
    """Prometheus 3.14, `api.md`: `warnings` come with the data that could be collected."""

    def answer(path: str, given: dict[str, str]) -> tuple[int, str]:
        return 200, json.dumps(json.loads(prometheus(path, given)[1]) | {"warnings": ["PromQL info: x", "store down"]})

    with serving(answer) as (address, _):
        (warning,) = read_sources([address]).known[0].warnings
    assert "may be partial (store down)" in warning


@contextmanager
def sending(first: bytes, repeated: bytes = b"", pause_s: float = 0.0):
    """Yield the address of a server that sends `first`, and then `repeated` until the client hangs up."""

    def respond() -> None:
        with listener.accept()[0] as connection, suppress(OSError):
            connection.recv(1 << 16)
            connection.sendall(first)
            while repeated:
                connection.sendall(repeated)
                time.sleep(pause_s)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=respond, daemon=True).start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}/metrics"


@pytest.mark.parametrize(
    "response, told",
    [
        ((b"HTTP/1.1 200 OK\r\nX-Wait: ", b" ", 0.02), "no complete response in 0.3 s"),
        ((b"HTTP/1.1 200 OK\r\n\r\n", b" ", 0.02), "no complete response in 0.3 s"),
        ((b"HTTP/1.1 200 OK\r\nContent-Length: 9000\r\n\r\nhttp_requests_total 12\n",), "cut off"),
        ((b"HTTP/1.1 200 OK\r\n\r\n", b" " * (1 << 16)), "more than 1 MiB, the limit for metrics"),
    ],
)
def test_a_response_that_is_not_whole_is_rejected(monkeypatch, response, told: str) -> None:
    monkeypatch.setattr(server, "TIMEOUT_S", 0.3 if "0.3 s" in told else 30.0)
    monkeypatch.setattr(server, "METRICS_SIZE", METRICS_SIZE._replace(max_bytes=1 << 20))
    with sending(*response) as address, pytest.raises(DsimError, match=told):
        read_sources([address])
