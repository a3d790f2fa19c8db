"""The page's headline and its description of the effect of a change."""

import re
from textwrap import dedent
from typing import Any

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.core.statistics.paired import sign_test
from sim.ui.page.content.view_data import SimulatedState, state_json
from tests.ui.page.seen import seen

API = """
scenario: api
run: {duration: 20s, warmup: 4s, seed: 3}
services: {api: {cores: 1, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s), slo: {latency: 100ms}}}
"""
SLOW = {"services.api.cpu": "exponential(9ms)"}
STORM = {"run.duration": "110s"}


def made(changes: dict[str, str], replications: int = 3, text: str = API) -> SimulatedState:
    return seen(sim.load_text(dedent(text), "api"), "baseline", changes, replications)


def answered(changes: dict[str, str], text: str = API) -> dict[str, Any]:
    answer: dict[str, Any] = state_json(made(changes, text=text), None, None, None, 3)["answer"]
    return answer


def test_the_headline_gives_the_harm_or_else_the_main_figures() -> None:
    found = answered({})
    assert re.fullmatch(r"Availability 99\.\d+ %, p50 \S+ ms, p99 \S+ ms", found["text"]) and not found["aside"]
    assert answered({"traffic.users.slo": "null"})["text"].startswith("Availability 100 %")
    none = answered({"traffic.users.slo.latency": "1us"})
    assert none["text"].startswith("100 % of the requests") and none["aside"].startswith("availability 0 %, p50 ")


def test_what_went_wrong_comes_first() -> None:
    overload = {"services.api.cpu": "exponential(15ms)"}
    assert answered(overload)["text"] == "Work piles up at api until the end of the run"
    assert answered(overload | {"run.max_in_flight": "200"})["text"].startswith("Stopped in 3 of 3 runs")
    before_the_end_of_the_warmup = {"traffic.users.arrivals": "poisson(50000/s)", "run.max_in_flight": "200"}
    assert answered(before_the_end_of_the_warmup)["text"].startswith("Stopped in 3 of 3 runs")
    assert answered({"traffic.users.arrivals": "poisson(1/d)"})["text"] == "No request was measured"


@pytest.mark.slow
def test_a_verdict_names_each_change_once() -> None:
    before, now = (seen("quickstart", variant, {}, 4) for variant in ("monolith", "microservices"))
    before.scenario = now.scenario = sim.load("quickstart")  # its claims put p99 before the errors
    change = state_json(now, before, None, None, 4)["changed"]
    clauses = f"{change['text']}; {change['interval']}".split("; ")
    assert len(set(clauses)) == len(clauses) > 2


def test_a_much_worse_traffic_class_is_named() -> None:
    robots = "robots: {to: api, arrivals: poisson(20/s), slo: {latency: 2ms}}}"
    found = answered({}, API.replace("100ms}}}", f"100ms}}}}, {robots}"))
    assert re.search(r"\(robots 8\d %", found["text"])


def test_no_mean_is_shown_for_a_bimodal_outcome() -> None:
    now, before = (seen("retry-storm", variant, STORM, 5) for variant in ("four_tries", "one_try"))
    found = state_json(now, before, None, None, 12)
    stuck = [square["replication"] for square in found["squares"] if "does not recover" in square["text"]]
    assert 0 < len(stuck) < 5
    assert found["answer"]["text"] == f"In {len(stuck)} of 5 runs it does not recover"
    assert re.fullmatch(r"from 6\d s on no request succeeds", found["answer"]["aside"])
    assert found["view"] == stuck[0]
    assert found["course"]["good"][-1] == 0
    assert sorted(good[-1] == 0 for good in found["others"]) == [False] * (5 - len(stuck)) + [True] * (len(stuck) - 1)
    assert found["lines"][0] == ("Shown", f"run {stuck[0] + 1} alone")
    assert found["changed"]["interval"].startswith(f"{len(stuck)} of 5 runs do not recover, 0 before")


@pytest.mark.parametrize(
    "before, now, verdict, text",
    [
        ({}, SLOW, "worse", "availability falls from"),
        (SLOW, {}, "better", "availability rises from"),
        ({}, {}, "equal", "no relevant difference"),
    ],
)
def test_a_change_is_judged(before: dict[str, str], now: dict[str, str], verdict: str, text: str) -> None:
    states = made(before, 4), made(now, 4)
    found = state_json(states[1], states[0], states[0], None, 4)
    assert found["changed"]["verdict"] == verdict
    assert text in found["changed"]["text"]
    assert found["against_file"]["text"] == found["changed"]["text"]
    first = SimulatedState(states[1].state, states[1].model, states[1].runs[:1], [])
    assert state_json(first, states[0], None, None, 4)["changed"]["verdict"] == "first look"


def test_all_runs_may_be_worse_though_one_recovers() -> None:
    """A server that is 97 % busy is always slower than one twice as fast, and retries make some runs collapse."""
    busy = {"services.api.concurrency": "{threads: {workers: 1}}", "services.api.cpu": "exponential(8ms)"}
    busy |= {"traffic.users.arrivals": "poisson(121/s)", "run.duration": "60s", "run.warmup": "10s", "run.seed": "1"}
    busy |= {"traffic.users.timeout": "700ms", "traffic.users.retry": "{attempts: 3}"}
    now, before = made(busy, 6), made(busy | {"services.api.cpu": "exponential(4ms)"}, 6)
    found = state_json(now, before, None, None, 6)["changed"]
    assert found["interval"].startswith(
        "4 of 6 runs end overloaded, 0 before"
    )  # in the others, over a fifth are in time
    assert found["verdict"] == "worse" and found["text"].startswith("availability falls from")


def test_runs_that_stopped_are_not_compared_by_their_numbers() -> None:
    well = made({}, 2)
    stopped = made({"services.api.cpu": "exponential(15ms)", "run.max_in_flight": "200"}, 2)
    for now, before, verdict in (
        (stopped, well, "worse"),
        (well, stopped, "better"),
        (stopped, stopped, "undecided"),
    ):
        assert state_json(now, before, None, None, 2)["changed"]["verdict"] == verdict


def test_states_without_common_traffic_are_not_compared() -> None:
    other = made({}, 2, API.replace("users", "robots"))
    found = state_json(made({}, 2), other, None, None, 2)["changed"]
    assert (found["verdict"], found["text"]) == ("undecided", "The two scenarios have no traffic source in common")


def test_sign_test() -> None:
    """Mid-p of the binomial distribution with p = ½, by hand."""
    assert sign_test(5, 0) == sign_test(0, 5) == 2 * 0.5 / 32
    assert sign_test(4, 1) == 2 * (1 + 0.5 * 5) / 32
    assert sign_test(3, 3) == sign_test(0, 0) == 1.0


@pytest.mark.parametrize(
    "name, variants, changes, cost",
    [
        (
            "questions/daily-peak",
            ("peak", "autoscaled"),
            {"run.duration": "4h"},
            r"instance-hours fall from \S+ to \S+, but .+",
        ),
        ("database-failover", ("asynchronous", "synchronous"), {}, r"lost writes fall from [\d,]+ to 0, but .+"),
    ],
)
def test_what_else_a_change_costs_or_saves(
    name: str, variants: tuple[str, str], changes: dict[str, str], cost: str
) -> None:
    before, now = (seen(name, variant, changes) for variant in variants)
    assert re.fullmatch(cost, state_json(now, before, None, None, 3)["changed"]["text"])


def test_an_invariant_that_holds_again_is_reported() -> None:
    before, now = made({}, 2), made(SLOW, 2)
    before.runs[1].violations.append("fencing: a stale write is accepted")
    found = state_json(now, before, None, None, 2)["changed"]
    assert found["text"].startswith("invariant violations fall from 0.5 to 0")


def test_regressions_are_reported_beside_improvements() -> None:
    usual = {"services.api.cores": "8", "traffic.users.slo": "null", "run.duration": "60s"}
    before, now = made({**usual, "services.api.fail": "0.5%"}), made({**usual, "services.api.cpu": "exponential(20ms)"})
    found = state_json(now, before, None, None, 3)["changed"]
    assert found["verdict"] == "trade-off"
    assert re.fullmatch(r"availability rises from .+ %, but p99 rises from \S+ ms to \S+ ms", found["text"])


def test_work_in_queues_counts() -> None:
    """Answers are as fast as before, but what they leave behind is done sooner."""
    text = """
run: {duration: 80s, warmup: 0s}
stores: {stream: {rabbitmq: {queues: {readings: {}}}}}
services: {processor: {instances: 3, cpu: 10ms, consume: {stream.readings: {prefetch: 20}}}}
traffic: {sensors: {to: stream.readings, arrivals: {spike: {base: 200/s, peak: 500/s, at: 30s, for: 30s}}}}
variants: {three: {}, six: {services: {processor: {instances: 6}}}}
"""
    before, now = (seen(sim.load_text(text, "stream.yaml"), variant, {}, 3) for variant in ("three", "six"))
    found = state_json(now, before, None, None, 3)["changed"]
    assert found["verdict"] == "better"
    assert re.fullmatch(r"p\d\d for “stream.readings → processor.main” falls from \S+ s to \S+ ms", found["text"])


THIN_LINK = """
scenario: api
run: {duration: 20s, warmup: 2s, seed: 3}
network: {across_zones: {latency: 1ms, bandwidth: 10Mbps}}
nodes: {office: {zones: [a]}}
services: {api: {zone: b, cpu: 1ms, response: 50kB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(30/s), timeout: 1s}}
failures: {api fails: {at: 3s, errors: api, for: 4s}}
"""


@pytest.mark.parametrize(
    "changes, is_named",
    [
        ({}, True),
        ({"traffic.users.timeout": "60s", "traffic.users.slo.latency": "100ms"}, True),
        ({"network.across_zones.bandwidth": "1Gbps"}, False),
        ({"traffic.users.timeout": "60s"}, False),  # the link is saturated, but only the fault fails requests
    ],
)
def test_a_saturated_link_is_named_if_harmed_requests_waited_for_it(changes: dict[str, str], is_named: bool) -> None:
    state = made(changes, 1, THIN_LINK)
    state.runs = list(sim.run(sim.load_text(THIN_LINK, "api").changed(changes), replications=1, workers=1).runs)
    cause = state_json(state, None, None, None, 1)["cause"]
    assert cause["is_trouble"] and ("bandwidth" in cause["sentence"]) == is_named


THREE_ZONES = """
run: {duration: 30s, warmup: 5s}
nodes: {office: {zones: [a]}}
network:
  between: [{zones: [b, c], latency: 1ms, bandwidth: 10Mbps}, {zones: [a, b], latency: 1ms, bandwidth: 5Mbps}]
services:
  web: {zone: a, steps: [{cpu: 1ms}, {call: api}]}
  api: {zone: b, cores: 1, steps: [{cpu: 1ms}, {call: stock}]}
  stock: {zone: c, cpu: 1ms, response: 10kB}
  archive: {zone: c, cpu: 1ms, response: 250kB}
traffic:
  users: {to: web, arrivals: poisson(150/s), timeout: 1s}
  backups: {to: archive, from: {zone: b}, arrivals: constant(1/s), timeout: 1s}
"""
FAST_LINK = {"network.between.0.bandwidth": "1Gbps"}


def three_zones(changes: dict[str, str]) -> tuple[dict[str, Any], list[str]]:
    """Return what the page shows, and the alerts of the terminal."""
    state = made(changes, 1, THREE_ZONES)
    results = sim.run(sim.load_text(THREE_ZONES, "api").changed(changes), replications=1, workers=1)
    state.runs = list(results.runs)
    return state_json(state, None, None, None, 1), list(remarks_on(results, "baseline").alerts)


def test_services_that_wait_for_a_full_link_are_not_blamed() -> None:
    page, alerts = three_zones({})
    assert alerts == ["Work piles up at api and web until the end of the run; api waits for its calls to stock"]
    assert page["answer"]["text"] == alerts[0] and "network" in page["cause"]["sentence"]


@pytest.mark.parametrize("concurrency", ["goroutines", "{threads: {workers: 20}}", "event_loop"])
@pytest.mark.parametrize("slow", ["services.api.steps.0.cpu", "services.stock.cpu"])
def test_the_overloaded_service_is_named_instead_of_its_callers(slow: str, concurrency: str) -> None:
    page, alerts = three_zones(FAST_LINK | {slow: "8ms", "services.api.concurrency": concurrency})
    assert page["answer"]["text"] == alerts[0]
    if "threads" in concurrency and "stock" in slow:  # the pool keeps the queue away from stock
        assert alerts[0].endswith("api waits for its calls to stock")
    else:
        assert alerts[0].startswith(f"Work piles up at {slow.split('.')[1]}")


def test_a_link_that_requests_wait_for_is_named_before_it_saturates() -> None:
    page, _ = three_zones({"traffic.users.arrivals": "poisson(50/s)", "traffic.backups.timeout": "300ms"})
    expected = r"Where requests of backups fail .*: archive: timed out .network: bandwidth"
    assert re.match(expected, page["cause"]["sentence"])
