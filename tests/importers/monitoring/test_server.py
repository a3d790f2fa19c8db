"""Importing metrics from a local Prometheus test server."""

import base64
import json
import shutil
import ssl
import subprocess
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.monitoring import server
from tests.importers.monitoring.written import tree

NAME = "http_request_duration_seconds"


@contextmanager
def serving(answer, certificate=None, header: str = "Authorization"):
    """Gives its address, and what it was asked. With the file of a certificate, it speaks TLS."""
    asked = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            asked.append((self.path, self.headers[header]))
            status, body = answer(urlsplit(self.path).path, dict(parse_qsl(urlsplit(self.path).query)))
            if status:
                self.send_response(status)
                self.send_header("Location", "/elsewhere")
                self.end_headers()
                self.wfile.write(body.encode())

        def log_message(self, *_) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as own:
        if certificate:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(certificate, certificate.with_suffix(".key"))
            own.socket = tls.wrap_socket(own.socket, server_side=True)
        thread = threading.Thread(target=own.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http{'s' * bool(certificate)}://ann:s3%2Fcret@127.0.0.1:{own.server_port}", asked
        finally:
            own.shutdown()
            thread.join()


def prometheus(path: str, given: dict[str, str]) -> tuple[int, str]:
    """It has one hour of data: 1/s, then 3/s, of 50 ms each, in two instances."""
    query, job = given.get("query", ""), {"job": "api"}
    if path.endswith("/values"):
        return 200, json.dumps({"data": ["up", f"{NAME}_count", f"{NAME}_sum"]})
    if "step" in given:
        end = float(given["end"])
        times = [
            at for at in np.arange(float(given["start"]), end + 1, float(given["step"])).tolist() if at >= end - 3600
        ]
        result = [{"metric": job, "values": [[at, "1" if at <= end - 1800 else "3"] for at in times]}]
    elif "increase" in query:
        result = [{"metric": job, "value": [0, "360" if "_sum" in query else "7200"]}]
    else:
        result = [{"metric": job | {"instance": instance}, "value": [0, "1"]} for instance in "ab"]
    return 200, json.dumps({"status": "success", "data": {"resultType": "vector", "result": result}})


def test_a_server_is_asked_for_the_time_that_it_has() -> None:
    with serving(prometheus) as (address, asked):
        found = sim.fit(f"{address}/prom/graph?g0.expr=up", since="2h")
    assumed = {"cores": 1, "cpu_share": "100%", "io_scale": "95%"}
    assert tree(found)["services"]["api"] == {"instances": 2, "steps": [{"io": "exponential(50ms)"}], **assumed}
    rates = [float(step["rate"][:-2]) for step in tree(found)["traffic"]["users"]["arrivals"]["steps"]]
    assert (rates[0], rates[-1]) == pytest.approx((1, 3), rel=0.03)
    login = "Basic " + base64.b64encode(b"ann:s3/cret").decode()
    assert all(path.startswith("/prom/api/v1/") and given == login for path, given in asked)
    assert "cret" not in repr(vars(found)) and "ann:" not in repr(vars(found))


@pytest.mark.parametrize(
    "answer, told",
    [
        (lambda *_: (302, ""), "follows no redirect"),
        (lambda *_: (401, ""), "status 401"),
        (lambda *_: (200, "<html>"), "does not respond like Prometheus"),
        (lambda *_: (200, '{"data": ["up"]}'), "counted no request"),
        (lambda *_: (0, ""), "cannot be queried"),
        (lambda *_: (time.sleep(0.7), ""), "no complete response in 0.5 s"),
    ],
)
def test_errors_are_reported_without_the_password(monkeypatch, answer, told: str) -> None:
    monkeypatch.setattr(server, "TIMEOUT_S", 0.5 if "0.5 s" in told else 30.0)
    with serving(answer) as (address, asked), pytest.raises(DsimError, match=told) as error:
        sim.fit(address)
    assert len(asked) == 1 and "cret" not in str(error.value)


def test_a_mistyped_address_does_not_leak_its_password() -> None:
    with serving(prometheus) as (address, asked):
        for wrong in (address.replace("%2F", "/"), address.removeprefix("http://")):
            with pytest.raises(DsimError) as error:
                sim.fit(wrong)
            assert "cret" not in str(error.value) and not asked


def certificate(folder, name: str = "IP:127.0.0.1"):
    """It is its own authority."""
    if not shutil.which("openssl"):
        pytest.skip("needs the program openssl")
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=own"
    files = ["-keyout", "own.key", "-out", "own.pem", "-addext", f"subjectAltName={name}"]
    subprocess.run([*command.split(), *files], cwd=folder, check=True, capture_output=True)
    return folder / "own.pem"


def test_a_server_with_a_trusted_certificate_is_asked_and_no_proxy(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", str(own := certificate(tmp_path)))
    with serving(prometheus) as (proxy, passed), serving(prometheus, own) as (address, asked):
        monkeypatch.setenv("https_proxy", proxy)
        found = sim.fit(address)
    assert tree(found)["services"]["api"]["instances"] == 2 and "cret" not in repr(vars(found))
    assert all(login for _, login in asked) and not passed


@pytest.mark.parametrize(
    "name, is_trusted, told",
    [
        ("IP:127.0.0.1", False, r"certificate was rejected \(self.signed.*set SSL_CERT_FILE"),
        ("DNS:other.invalid", True, "certificate was rejected .*give the name that the certificate has"),
    ],
)
def test_a_bad_certificate_gets_no_password(tmp_path, monkeypatch, name: str, is_trusted: bool, told: str) -> None:
    own = certificate(tmp_path, name)
    monkeypatch.setenv("SSL_CERT_FILE", str(own if is_trusted else tmp_path / "none.pem"))
    with serving(prometheus, own) as (address, asked), pytest.raises(DsimError, match=told) as error:
        sim.fit(address)
    assert not asked and "cret" not in str(error.value)


def test_a_wrong_scheme_is_reported_and_the_other_is_not_tried(tmp_path) -> None:
    with serving(prometheus) as (address, asked), pytest.raises(DsimError, match=r"TLS .*write http://"):
        sim.fit(address.replace("http:", "https:"))
    with serving(prometheus, certificate(tmp_path)) as (address, too), pytest.raises(DsimError, match="needs https"):
        sim.fit(address.replace("https:", "http:"))
    assert not asked and not too
