"""Request traces and animated messages on the page match the run."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.engine import simulate
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.traces import MOST_SHOWN, Traced, Tracing
from sim.experiment.live import follow
from sim.scenario import load_text
from sim.ui.page.critical_path import CriticalPath
from sim.ui.page.request_path import _request_spans, animated_messages, request_trace, tracing_for_window
from sim.ui.page.structure import build_structure
from tests.kernel.fingerprint import everything
from tests.ui.page.systems import tree

SHOP = """
scenario: shop
run: {duration: 20s, warmup: 0s, drain: 5s}
nodes: {front: {}, back: {count: 2}}
defaults: {calls: {balance: round_robin}}
network: {same_zone: {latency: 1ms}}
services:
  web:
    nodes: front
    steps: [{call: cart}, {call: price}]
    calls: {cart: {timeout: 200ms, retry: {attempts: 2, backoff: {initial: 1ms, max: 1ms, jitter: none}}}}
  cart: {nodes: back, instances: 2, io: 10ms}
  price: {nodes: front, io: 30ms}
traffic: {users: {to: web, from: {zone: default}, arrivals: constant(19/s), slo: {latency: 100ms}}}
failures: {back-2 dies: {crash: back-2, at: 8s, for: 4s}}
"""
LINE = """
scenario: line
run: {duration: 20s, warmup: 0s}
services: {api: {concurrency: {threads: {workers: 1}}, cpu: 20ms}}
traffic: {users: {to: api, arrivals: constant(100/s), timeout: 3s}}
"""


@pytest.fixture(scope="module")
def shop() -> Traced:
    return traced(SHOP)


def traced(text: str) -> Traced:
    found = simulate(load_text(text, "shop.yaml").resolve("baseline"), tracing=Tracing()).traced
    assert found is not None
    return found


def test_the_parts_of_the_time_add_up(tmp_path_factory: pytest.TempPathFactory) -> None:
    """With retries, hedges, joins, cancellations, crashes, queues and caches."""
    path = tmp_path_factory.mktemp("journey") / "requests.parquet"
    found = simulate(everything().resolve("as_it_is"), requests_path=path, tracing=Tracing(one_in=2)).traced
    assert found is not None
    columns = found.request_columns
    ended = [number for number, outcome in enumerate(columns["outcome"]) if outcome]
    assert len(ended) > 300
    for number in ended:
        started_s, took_s = columns["intended_s"][number], columns["latency_s"][number]
        way = CriticalPath(list(_request_spans(found, number)), started_s, started_s + took_s)
        assert sum(way.spent.values()) == pytest.approx(took_s, abs=1e-9)


def test_the_sentence_says_where_the_time_went(shop: Traced) -> None:
    line = traced(LINE)
    told = [
        request_trace(shop, 2.0, 2.0, False),
        request_trace(shop, 9.0, 2.0, True),
        request_trace(line, 2.0, 2.0, True),
    ]
    assert [one["sentence"] for one in told] == [
        "Answered after 46.0 ms: 30.0 ms of it being processed in price-1 and 10.0 ms being processed in cart-2.",
        "Failed after 403 ms (timed out waiting for cart): nearly all of it waiting for cart-2, which was dead. "
        "One call was tried again.",
        "Answered after 1.99 s: nearly all of it waiting in the queue at api-1.",
    ]


def test_the_request_path_has_the_times_of_the_trace(shop: Traced) -> None:
    way = request_trace(shop, 9.0, 2.0, True)
    assert (way["source"], way["outcome"], way["took_s"], way["faults"]) == ("users", "error", 0.403, ["back-2 dies"])
    columns = ("parent", "who", "attempt", "outcome", "sent_s", "arrived_s", "begun_s", "ended_s", "back_s")
    assert [tuple(span[name] for name in columns) for span in way["spans"]] == [
        (-1, "web-1", 1, "error", 0.0, 0.001, 0.001, 0.402, 0.403),
        (0, "cart-2", 1, "timeout", 0.001, None, None, None, 0.201),
        (0, "cart-2", 2, "timeout", 0.202, None, None, None, 0.402),
    ]


def test_a_window_without_requests_says_so(shop: Traced) -> None:
    assert request_trace(shop, 100.0, 2.0, True)["error"].startswith("no request ended between 100 s and 102 s")


def test_a_shorter_run_shows_the_same_request_path(shop: Traced) -> None:
    """A click on the curve simulates up to there, and traces what it needs."""
    model = load_text(SHOP, "shop.yaml").resolve("baseline")
    run = simulate(model, tracing=tracing_for_window(model, 9.0, 2.0))
    assert run.traced is not None and run.stopped_at_s == 13.0
    assert request_trace(run.traced, 9.0, 2.0, True) == request_trace(shop, 9.0, 2.0, True)


def test_every_message_moves(shop: Traced) -> None:
    """From its caller to where it was sent, when it was sent."""
    model = load_text(SHOP, "shop.yaml").resolve("baseline")
    found = animated_messages(shop.fewer(), build_structure(model))
    cells, messages, spans = build_structure(model).cells, found["messages"], shop.spans
    names = [cell.instances[0] for cell in cells]
    routes = [(start if isinstance(start, str) else names[start], names[end]) for start, end in messages["routes"]]
    moved = [routes[route] for route in messages["route"]]
    assert moved == list(zip(spans["caller"], spans["instance"], strict=True))
    assert messages["at_s"] == [round(time_s, 3) for time_s in spans["sent_s"]]
    late = set(shop.requests.index[~shop.requests["good"] & (shop.requests["outcome"] == "ok")])
    assert messages["fate"] == [
        {"ok": int(request in late), "": 3}.get(outcome, 2)
        for outcome, request in zip(spans["outcome"], spans["request"], strict=True)
    ]
    assert {0, 1, 2} == set(messages["fate"])
    assert found["one_in"] == 1


def test_a_sample_is_about_a_thousand_requests() -> None:
    for arrivals in ("poisson(400/s)", "{closed: {users: 50, think: 1s}}", "constant(1/s)"):
        text = LINE.replace("constant(100/s)", arrivals).replace("20ms", "0.1ms")
        model = load_text(text, "line.yaml").resolve("baseline")
        sample = simulate(model, tracing=default_tracing(model)).traced
        assert sample is not None
        assert len(sample.requests) <= 20 if "(1/s)" in arrivals else 900 < len(sample.requests) < 1100


def test_a_sample_shows_every_machine() -> None:
    """Callers that take turns would send each 48th request to the same machine."""
    model = sim.load("quickstart").resolve("monolith")
    run = simulate(replace(model, run=replace(model.run, duration_s=30.0)), tracing=default_tracing(model))
    shown = Counter(animated_messages(run.traced.fewer(), build_structure(model))["messages"]["route"])
    assert len(shown) == 4 and min(shown.values()) > 0.8 * max(shown.values())


def test_messages_move_equally_densely_where_the_sample_was_halved() -> None:
    model = load_text(tree(200), "tree.yaml").resolve("baseline")
    whole, brief = (
        follow(model, lambda _: None, tracing=default_tracing(model), is_brief=is_brief) for is_brief in (False, True)
    )
    assert whole.traced.halved_s and brief.traced is None
    sent_s = brief.sample.sent_s
    assert 0.8 * MOST_SHOWN < len(sent_s) < 1.2 * MOST_SHOWN
    assert len(sent_s) * brief.sample.one_in == pytest.approx(200 * 50 * 30, rel=0.1)
    assert np.mean(sent_s < 15.0) == pytest.approx(0.5, abs=0.1)
    assert brief.blame == whole.blame
    users, inside = ("source", "users"), ("service", "service-1")
    assert brief.scope_of[users].latency.quantile_s(0.99) == whole.scope_of[users].latency.quantile_s(0.99)
    assert brief.scope_of[inside].latency.mean_s == whole.scope_of[inside].latency.mean_s
    with pytest.raises(AssertionError, match="summary form"):
        brief.scope_of[inside].latency.quantile_s(0.99)
