"""Request traces and animated messages on the page match the run."""

import math
from collections import Counter
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.engine import simulate
from sim.engine.observed.blame import default_tracing
from sim.engine.observed.path_totals import PathFocus
from sim.engine.observed.traces import MOST_SHOWN, Traced, Tracing
from sim.engine.recording import paths
from sim.experiment.live import follow
from sim.experiment.selection.breakdown.traced_request import request_traces, without_warmup
from sim.model.reporting import waits
from sim.scenario import load_text
from sim.ui.page.content.request_json import request_json
from sim.ui.page.content.request_path import animated_messages, tracing_for_window
from sim.ui.page.content.request_sentence import LEAST, PHRASES
from sim.ui.page.content.structure import build_structure
from tests.experiment.selection.breakdown.plants import PLANTS, planted_system
from tests.kernel.fingerprint import everything
from tests.marks import slow_for
from tests.ui.page.systems import tree
from tests.ui.page.traced_requests import request_trace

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
POOL = """
scenario: pool
run: {duration: 20s, warmup: 2s}
network: {same_zone: {latency: 1ms}}
services:
  web: {steps: [{call: api}], calls: {api: {transport: {tcp: {max_connections: 1}}}}}
  api: {io: 10ms}
traffic: {users: {to: web, arrivals: poisson(75/s)}}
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
    model = without_warmup(everything().resolve("as_it_is"))
    model = replace(model, run=replace(model.run, duration_s=2.5))
    traces = request_traces(simulate(model, requests_path=path, tracing=Tracing(one_in=2)))
    ended = [
        one for source in model.sources for one in traces.of_source(source.name) if one.outcome and one.started_s < 2.5
    ]
    assert len(ended) > 300
    for request in ended:
        assert sum(request.parts_s.values()) == pytest.approx(request.latency_s, rel=1e-6, abs=1e-9)


SLOW_PLANTS = ["fewer_rows", "global_etcd_lock", "slower_cold_start", "fewer_licences", "longer_sleep"]


@pytest.mark.parametrize("name", slow_for(PLANTS, SLOW_PLANTS))
def test_the_largest_part_of_a_request_is_that_of_its_waterfall(name: str) -> None:
    """The systems of `PLANTS` have every kind of wait."""
    _, system = planted_system(0, name)
    scenario = sim.load(system.before, system.changes)
    model = scenario.resolve(scenario.baseline)
    traces = request_traces(simulate(model, tracing=tracing_for_window(model, 0.0, 20.0)))
    from_s = model.run.warmup_s + 1.0 if model.run.warmup_s else 0.0
    request = traces.at_quantile(from_s, 20.0, 0.99)
    replay = simulate(model, tracing=Tracing(_focus=PathFocus(only_index=request.number)))
    (path,) = (path for path in replay._path_totals.paths if path.key.kind == "request")
    expected_s: Counter[waits.Wait] = Counter()
    for segment in path.segments:
        expected_s[segment.wait] += segment.to_s - segment.from_s
    assert request.parts_s == pytest.approx(dict(expected_s), rel=1e-5)

    ((largest, seconds),) = expected_s.most_common(1)
    if seconds >= LEAST * request.latency_s:
        sentence = request_json(traces, from_s, 20.0 - from_s, True, model)["sentence"]
        words = PHRASES.get(largest.activity, f"{largest.activity} at {{}}").format(largest.place)
        assert f" of it {words}" in sentence and largest.detail in sentence


def test_a_wait_for_a_pooled_connection_is_not_shown_as_network() -> None:
    model = load_text(POOL, "pool.yaml").resolve("baseline")
    trace = request_trace(simulate(model, tracing=tracing_for_window(model, 10.0, 5.0)).traced, 10.0, 5.0, True, model)
    assert trace["sentence"].endswith(" of it waiting for a connection to api-1 (from web).")
    call = trace["spans"][1]  # the page draws the network up to `arrived_s`, and then a queue up to `begun_s`
    assert call["arrived_s"] - call["sent_s"] == pytest.approx(0.001, abs=1e-5)
    assert call["begun_s"] - call["arrived_s"] == pytest.approx(trace["took_s"] - 0.012, abs=0.003)


def test_a_request_in_the_warmup_has_its_parts_too() -> None:
    model = load_text(POOL, "pool.yaml").resolve("baseline")
    plain, whole = (
        request_json(request_traces(simulate(one, tracing=Tracing())), 0.0, 1.0, True, model)
        for one in (model, without_warmup(model))
    )
    assert (whole["started_s"], whole["took_s"]) == (plain["started_s"], plain["took_s"])
    assert "waiting for a connection" in whole["sentence"]


def test_a_request_without_a_kept_path_gives_way_to_its_neighbour(monkeypatch: pytest.MonkeyPatch) -> None:
    model = without_warmup(load_text(POOL, "pool.yaml").resolve("baseline"))
    exact = request_traces(simulate(model, tracing=Tracing())).at_quantile(0.0, math.inf, 0.5)
    monkeypatch.setattr(paths, "KEPT_ITEMS", 1000)
    traces = request_traces(simulate(model, tracing=Tracing()))
    assert sum(bool(one.parts_s) for one in traces.of_source("users")) < 300
    nearest = traces.at_quantile(0.0, math.inf, 0.5)
    assert nearest.parts_s and nearest.latency_s == pytest.approx(exact.latency_s, rel=0.1)


def test_the_sentence_says_where_the_time_went(shop: Traced) -> None:
    line = traced(LINE)
    told = [
        request_trace(shop, 2.0, 2.0, False),
        request_trace(shop, 9.0, 2.0, True),
        request_trace(line, 2.0, 2.0, True),
    ]
    assert [one["sentence"] for one in told] == [
        "Answered after 46.0 ms: 30.0 ms of it on I/O in price-1 and 10.0 ms on I/O in cart-2.",
        "Failed after 403 ms (timed out waiting for cart): nearly all of it waiting for cart-2, which was dead. "
        "One call was tried again.",
        "Answered after 1.99 s: nearly all of it waiting for a worker at api-1.",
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


@pytest.mark.slow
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
