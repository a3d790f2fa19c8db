"""The meaning of span attributes and metric labels. Each test names the source of its rule."""

import json

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.monitoring.families import has_failed, route_of
from sim.importers.telemetry.labels import CLIENT, make_label, path_template, without_values


def client_label(name: str = "POST", *, is_error: bool = False, **attributes):
    named = ((key.replace("__", "."), value) for key, value in attributes.items())
    return make_label("web", "", name, CLIENT, is_error, dict(without_values(named)))


def loads(folder, text: str):
    (file := folder / "metrics.txt").write_text(text, "utf-8")
    return {name: next(iter(part.routes.values()), None) for name, part in read_sources([file]).known[0].parts.items()}


@pytest.mark.parametrize(
    "attributes, failed",
    [
        ({"rpc__grpc__status_code": 5}, False),
        ({"rpc__response__status_code": "NOT_FOUND"}, False),
        ({"rpc__response__status_code": "INVALID_ARGUMENT"}, False),
        ({"rpc__grpc__status_code": 14}, True),
        ({"rpc__response__status_code": "CANCELLED"}, True),
        ({}, True),
    ],
)
def test_a_grpc_error_of_the_caller_is_a_response(attributes, failed: bool) -> None:
    """OpenTelemetry's conventions 1.39, `rpc/grpc.md`: clients mark every code but OK, servers only their faults."""
    assert client_label(is_error=True, **attributes).failed is failed


def test_settling_a_message_sends_none() -> None:
    """OpenTelemetry's conventions 1.38, `messaging-spans.md`: `settle` is a client span, like `send`."""
    assert client_label(messaging__system="rabbitmq", messaging__operation__type="settle").is_polling
    assert client_label(messaging__system="rabbitmq", messaging__operation__name="nack").is_polling
    assert not client_label(messaging__system="rabbitmq", messaging__operation__type="send").is_polling


def test_the_peer_has_a_new_attribute() -> None:
    """OpenTelemetry's conventions 1.39 renamed `peer.service`."""
    assert client_label(service__peer__name="payment").peer == "payment"


@pytest.mark.parametrize(
    "labels, failed",
    [
        ({"rpc_response_status_code": "UNAVAILABLE"}, True),
        ({"rpc_response_status_code": "NOT_FOUND"}, False),
        ({"rpc_response_status_code": "NOT_FOUND", "error_type": "NOT_FOUND"}, False),
        ({"error_type": "java.io.IOException"}, True),
        ({"error_type": "500"}, True),
        ({}, None),
    ],
)
def test_the_status_of_a_series(labels, failed: bool | None) -> None:
    """OpenTelemetry's conventions 1.39: `rpc.response.status_code`, and `error.type` where no status was returned."""
    assert has_failed(labels) is failed


@pytest.mark.parametrize("flags, errors", [("UF", 0.2), ("UF,URX", 0.2), ("UO", 0.2), ("-", 0.0)])
def test_calls_that_reached_no_server_are_counted_from_the_caller(tmp_path, flags: str, errors: float) -> None:
    """Istio 1.30: such a call has a `destination_workload` too, and only Envoy's response flags tell it apart."""
    series = (("destination", 200, "-", 80), ("source", 200, "-", 80), ("source", 503, flags, 20))
    text = "".join(
        f'istio_requests_total{{reporter="{by}",destination_workload="cart",response_code="{code}",'
        f'response_flags="{flag}"}} {count}\n'
        for by, code, flag, count in series
    )
    assert loads(tmp_path, text)["cart"].errors == errors


def test_a_bucket_bound_may_have_two_spellings(tmp_path) -> None:
    """Prometheus 3.14, `migration.md`: `le="1"` became `le="1.0"`."""

    def latency(later: str):
        buckets = (("0.1", 50, (0, 1, 2)), ("1", 90, (0, 1)), (later, 90, (1, 2)), ("+Inf", 100, (0, 1, 2)))
        result = [
            {
                "metric": {"__name__": "http_request_duration_seconds_bucket", "job": "web", "le": bound},
                "values": [[1e9 + 60 * minute, str(count * minute)] for minute in minutes],
            }
            for bound, count, minutes in buckets
        ]
        return loads(tmp_path, json.dumps({"resultType": "matrix", "result": result}))["web"].latency.sample_s.tolist()

    assert latency("1.0") == latency("1")


@pytest.mark.parametrize(
    "url",
    [
        "https://bob:pa@SECRET@pay.example/charge",
        "https://bob:SECRET/a/b9@pay.example/charge",
        "https://bob:SECRET?x#y@pay.example/charge",
        "https://SECRET@pay.example/charge?key=SECRET",
    ],
)
def test_no_part_of_the_credentials_in_a_url_is_kept(url: str) -> None:
    label = client_label(url__full=url)
    assert (label.address, label.operation) == ("pay.example", "/charge")
    others = (
        client_label(f"POST {url}"),
        client_label(peer__address=url),
        client_label(messaging__destination=url.split("?key")[0]),
    )
    kept = repr([*others, route_of({"url": url})]).lower()
    assert "secret" not in kept and "bob" not in kept


def test_an_at_sign_in_a_path_is_not_taken_for_credentials() -> None:
    label = client_label(url__full="https://pay.example:8443/users/ann@mail.example/cards")
    assert (label.address, label.operation) == ("pay.example:8443", "/users/*/cards")


@pytest.mark.parametrize(
    "token", ["qWxZpLk7VbNmTrYuHgAbcDef", "q7Wx_Zp2Lk-Vb9NmTr4YuHgFd8", "xkqpwmzhtrbvnslgjd", "JBSWY3DPEHPKPXPQZ"]
)
def test_a_token_in_a_path_is_replaced(token: str) -> None:
    assert path_template(f"/hooks/{token}", "/") == "/hooks/*"
    assert token.lower() not in repr(client_label(f"hooks.example/{token}")).lower()


@pytest.mark.parametrize(
    "name", ["productcatalogservice", "GetSupportedCurrencies", "apple-app-site-association", "getOrdersByCustomerId"]
)
def test_a_long_name_in_a_path_is_kept(name: str) -> None:
    assert path_template(f"/api/{name}", "/") == f"/api/{name}"
