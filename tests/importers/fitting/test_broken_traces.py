"""Traces keep their rate and their errors if a dependency was down, or if a framework lost the trace context."""

import json
from collections import Counter
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.importers.fitting.from_traces.survivors import RequestCalls, request_weights
from sim.importers.telemetry.formats import read_document
from sim.importers.telemetry.spans import SpanCollector
from tests.importers.fitting.recorded import CLIENT, SERVER, otlp, simulated

SYSTEM = """
services:
  edge: {steps: [{io: 1ms}, {call: shop}]}
  shop: {steps: [{io: exponential(5ms)}]}
traffic: {users: {to: edge, arrivals: poisson(10/s)}}
"""


def fitted(folder, spans):
    (folder / "traces.json").write_text(json.dumps(otlp(spans)))
    return sim.fit(folder)


def rates(fit):
    return {row.name: row.per_s for row in fit.services}


@pytest.mark.parametrize("percent", [100, 97, 80, 50])
def test_a_failing_dependency_keeps_its_share_of_calls(tmp_path, percent) -> None:
    choice = "{choose: [{weight: 70%, steps: []}, {weight: 30%, steps: [{call: psp}]}]}, {call: db}"
    others = f"  psp: {{steps: [{{io: 20ms}}, {{fail: {percent}%}}]}}\n  db: {{io: 1ms}}\ntraffic:"
    text = SYSTEM.replace("(5ms)}", f"(5ms)}}, {choice}").replace("traffic:", others)
    fit = fitted(tmp_path, simulated(text, "60s", 1))
    assert "Failed calls cut short" in " ".join(fit.warnings)
    spans = simulated_fit(fit)
    served = Counter(span.service for span in spans if span.kind == SERVER)
    assert served["psp"] / served["edge"] == pytest.approx(0.3, abs=0.06)
    assert served["db"] / served["edge"] == pytest.approx(1.0 - 0.3 * percent / 100, abs=0.06)


def simulated_fit(fit):
    return simulated("services:" + fit.text.partition("\nservices:")[2].partition("\nplay:")[0], "60s", 1)


@pytest.mark.parametrize("work", ["exponential(5ms)", "exponential(300ms)"])
def test_a_request_that_starts_a_second_trace_counts_once(tmp_path, work) -> None:
    spans = list(simulated(SYSTEM.replace("exponential(5ms)", work), "60s", 1))
    inner = [
        replace(span, trace=span.trace[::-1], parent="", start_us=span.start_us + 1)
        for span in spans
        if span.service == "shop"
    ]
    fit = fitted(tmp_path, spans + inner)
    assert not fit.warnings
    assert rates(fit)["shop"] == pytest.approx(rates(fit)["edge"]) and "traced twice" in " ".join(fit.notes)


@pytest.mark.parametrize("work", ["exponential(5ms)", "exponential(2s)", "500ms"])
def test_direct_users_beside_a_caller_are_not_duplicates(tmp_path, work) -> None:
    text = SYSTEM.replace("traffic: {", "traffic: {direct: {to: shop, arrivals: poisson(10/s)}, ")
    spans = simulated(text.replace("exponential(5ms)", work), "60s", 1)
    served = {span.id for span in spans if span.service == "edge"}
    spans = [replace(s, parent="") if s.service == "shop" and s.parent not in served else s for s in spans]
    assert rates(fitted(tmp_path, spans))["shop"] == pytest.approx(20.0, rel=0.15)


def test_clients_on_one_timer_are_not_duplicates(tmp_path) -> None:
    spans = simulated(SYSTEM.replace("exponential(5ms)", "5ms").replace("poisson", "constant"), "60s", 1)
    direct = [replace(span, trace=span.trace[::-1], parent="") for span in spans if span.service == "shop"]
    fit = fitted(tmp_path, [*spans, *direct])
    assert rates(fit)["shop"] == pytest.approx(20.0, rel=0.05) and "Both were counted" in " ".join(fit.notes)


def weights_of(*requests):
    """Each request is a text of sequential stages. A stage has parallel calls; a capital letter is a failed call."""
    calls = [
        (number, ord(callee.lower()), float(at), at + 0.5, callee.isupper())
        for number, text in enumerate(requests)
        for at, stage in enumerate(text.split())
        for callee in stage
    ]
    is_cut = np.array([not text.islower() for text in requests])
    return request_weights(RequestCalls(*map(np.array, zip(*calls, strict=True))), is_cut).tolist()


@pytest.mark.parametrize(
    "requests, weights",
    [
        (("a d", "a p d", "a P", "a P", "A"), [1.25, 3.75, 0, 0, 0]),
        (("d", "ddd", "D", "D", "DDD"), [3, 2, 0, 0, 0]),
        (("a d", "a P", "A"), [1.5, 1.5, 0]),
        (("d d d p", "d P", "d P"), [1, 1, 1]),
        (("d d p", "p", "d P"), [1.5, 1.5, 0]),
    ],
    ids=["two failing callees", "fan-out in an outage", "never succeeded", "one unlike success", "rare failure"],
)
def test_a_failed_request_passes_its_weight_to_those_with_the_same_calls(requests, weights) -> None:
    assert weights_of(*requests) == pytest.approx(weights)


def test_errors_that_take_as_long_as_responses_are_not_timeouts(tmp_path) -> None:
    text = """
    services: {shop: {steps: [{call: psp}]}, psp: {steps: [{io: 20ms}, {fail: 10%}]}}
    traffic: {users: {to: shop, arrivals: poisson(10/s)}}
    """
    fit = fitted(tmp_path, simulated(text, "20s", 1))
    assert "failed here" in fit.text and "failed after that time" not in fit.text


def through_proxies(kinds):
    """Return the spans of a system in which each call passes spans of the service `proxy` with these kinds."""
    text = """
    services: {edge: {steps: [{call: shop}]}, shop: {steps: [{io: exponential(5ms)}, {call: tax}]}, tax: {io: 1ms}}
    traffic: {users: {to: edge, arrivals: poisson(10/s)}}
    """
    for span in simulated(text, "20s", 1):
        parent = span.parent
        for number, kind in enumerate(kinds if span.kind == SERVER and span.service != "edge" else ()):
            own = f"{int(span.id, 16) ^ (number + 1 << 56):016x}"
            yield replace(span, id=own, parent=parent, service="proxy", instance="p", name=span.service, kind=kind)
            parent = own
        yield replace(span, parent=parent)


@pytest.mark.parametrize("kinds", [(CLIENT, SERVER), (SERVER, CLIENT, SERVER, CLIENT)])
def test_sidecars_with_one_name_are_not_a_service(tmp_path, kinds) -> None:
    fit = fitted(tmp_path, list(through_proxies(kinds)))
    assert {one.name: list(one.calls) for one in fit.services} == {"edge": ["shop"], "shop": ["tax"], "tax": []}
    assert "taken as sidecars" in " ".join(fit.notes)


def test_a_central_proxy_stays_a_service(tmp_path) -> None:
    found = rates(fitted(tmp_path, list(through_proxies((SERVER, CLIENT)))))
    assert found["proxy"] == pytest.approx(2.0 * found["edge"], rel=0.02)


@pytest.mark.parametrize("share, is_reported", [(0.6, True), (0.05, False)])
def test_a_long_wait_for_a_connection_is_reported(tmp_path, share, is_reported) -> None:
    spans, connect = simulated(SYSTEM, "60s", 1), {"name": "connect", "kind": CLIENT, "about": {"db.system": "mysql"}}
    waits = [
        replace(s, id=s.id[::-1], parent=s.id, end_us=s.start_us + int(share * (s.end_us - s.start_us)), **connect)
        for s in spans
        if s.service == "shop"
    ]
    assert ("Getting database connections" in " ".join(fitted(tmp_path, [*spans, *waits]).notes)) == is_reported


@pytest.mark.parametrize("key", ["traceID", "traceId"])
def test_a_trace_in_a_wrapper_with_its_id_is_read(key) -> None:
    spans, collector = simulated(SYSTEM, "60s", 1)[:10], SpanCollector()
    read_document({key: spans[0].trace, "trace": otlp(spans)}, collector)
    assert len(collector) == 10


def test_two_proxies_in_a_row_are_not_sidecars(tmp_path) -> None:
    spans = list(through_proxies((CLIENT, SERVER)))
    spans = [replace(one, service="envoy") if (one.service, one.kind) == ("proxy", CLIENT) else one for one in spans]
    assert "proxy" in rates(fitted(tmp_path, spans))


@pytest.mark.parametrize("is_untraced", [True, False], ids=["untraced", "lost once"])
@pytest.mark.parametrize("kinds", [(CLIENT, SERVER), (SERVER, CLIENT, SERVER, CLIENT)])
def test_sidecars_stay_if_they_hide_an_untraced_service(tmp_path, kinds, is_untraced) -> None:
    spans = list(through_proxies(kinds))
    lost = (span for span in spans if span.service == "shop" and (is_untraced or span.trace == spans[99].trace))
    hidden = {(span.trace, span.id): span.parent for span in lost}
    for _ in range(2):
        spans = [replace(span, parent=hidden.get((span.trace, span.parent), span.parent)) for span in spans]
    fit = fitted(tmp_path, [span for span in spans if (span.trace, span.id) not in hidden])
    assert ("proxy" in rates(fit)) == ("may come from several sidecars" in " ".join(fit.notes)) == is_untraced


@pytest.mark.parametrize(
    "about, is_timeout",
    [
        ({"http.status_code": "500"}, False),
        ({"http.status_code": "429"}, False),
        ({"rpc.grpc.status_code": "13"}, False),
        ({"http.status_code": "504"}, True),
        ({"rpc.grpc.status_code": "4", "http.status_code": "500"}, True),
        ({}, True),
    ],
)
def test_a_slow_error_response_is_not_the_timeout_of_its_caller(tmp_path, about, is_timeout) -> None:
    text = """
    services: {shop: {steps: [{call: psp, timeout: 50ms}]}, psp: {steps: [{io: exponential(20ms)}]}}
    traffic: {users: {to: shop, arrivals: poisson(20/s)}}
    """
    spans = [span for span in simulated(text, "20s", 1) if span.service != "psp"]
    fit = fitted(tmp_path, [replace(span, about=span.about | about) if span.failed else span for span in spans])
    assert ("failed after that time" in fit.text, "failed here" in fit.text) == (is_timeout, not is_timeout)
