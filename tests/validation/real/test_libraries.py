"""The models make the same decisions as real client libraries on several hundred calls; see README.md in this
folder."""

import json
from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from sim.kernel.state.codes import CANCELLED, ERROR, OK, UNAVAILABLE
from sim.model.filters import NO_OTHER, Filter
from sim.model.filters.breaker import Resilience4j
from sim.model.filters.budget_grpc import GrpcThrottle
from sim.model.filters.gobreaker import Gobreaker
from sim.model.filters.hystrix import Hystrix
from sim.model.filters.polly import PollyBreaker
from sim.model.limits import TAKE, Limit, vegas
from sim.model.limits.aimd import AIMD
from sim.model.limits.gradient2 import Gradient2
from sim.model.limits.vegas import Vegas
from tests.model.balancing.client import Client, says
from tests.model.filters.by_hand import ByHand
from tests.model.filters.stories import client_of, plainly
from tests.model.limits.alone import after, record_of

RECORD = json.loads((Path(__file__).parent / "data" / "libraries.json").read_text("utf-8"))
ENDED = OK, ERROR, CANCELLED


def events() -> Iterator[tuple[int, int, int, int | None]]:
    """When something happens (ms), to which call, when that began, and how it ended; None: it begins."""
    calls = list(zip(RECORD["began_ms"], RECORD["took_ms"], RECORD["ended"], strict=True))
    begun = [(began, call, began, None) for call, (began, _, _) in enumerate(calls)]
    ended = [(began + took, call, began, ENDED[int(how)]) for call, (began, took, how) in enumerate(calls)]
    told = sorted([*begun, *ended], key=lambda event: event[0])
    assert all(sooner[0] < later[0] for sooner, later in pairwise(told))
    yield from told


SLOW = {"slow_after": 0.2, "slow_calls": 0.6}


@pytest.mark.parametrize(
    "name, kind, values",
    [
        ("gobreaker", Gobreaker, {"trials": 3}),
        ("hystrix", Hystrix, {"minimum": 10, "window": 2.0}),
        ("polly", PollyBreaker, {"failures": 0.5, "minimum": 10, "window": 2.0}),
        ("resilience4j", Resilience4j, {"window": 20, "minimum": 10, "trials": 5, **SLOW}),
        ("resilience4j_by_time", Resilience4j, {"seconds": 3, "minimum": 30, **SLOW}),
    ],
)
def test_breakers_let_the_same_calls_pass(name: str, kind: type[Filter], values: dict[str, Any]) -> None:
    breaker, passed, told = ByHand(kind, open_for=0.5, **values), set(), ""
    for now_ms, call, began_ms, outcome in events():
        if outcome is None:
            may_pass = breaker.lets_pass(now_ms / 1e3)
            passed |= {call} if may_pass else set()
            told += str(int(may_pass))
        elif call in passed:
            breaker.answers(1, outcome, now_ms / 1e3, started=began_ms / 1e3)
    assert told == RECORD[name]


@pytest.mark.parametrize(
    "name, kind, window_s",
    [("aimd", AIMD, 0.0), ("vegas", Vegas, 0.0), ("gradient2", Gradient2, 0.0), ("gradient2_windowed", Gradient2, 1.0)],
)
def test_limits_are_the_same_after_each_call(
    name: str, kind: type[Limit], window_s: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The library counts the requests in flight when a call begins. So does this test, for the model."""
    monkeypatch.setattr(vegas, "uniform", lambda seed, number: 0.5)
    client, in_flight, limits = record_of(kind, window=window_s), dict[int, int](), []
    for now_ms, call, began_ms, outcome in events():
        if outcome is None:
            if kind.on_arrival(client, len(in_flight)) == TAKE:  # type: ignore[misc]
                in_flight[call] = len(in_flight) + 1
            continue
        if call in in_flight:
            after(kind, client, (now_ms - began_ms) / 1e3, in_flight.pop(call), outcome, now_ms / 1e3)
        limits.append(int(client.limit))
    assert limits == RECORD[name]


def test_grpc_throttles_the_same_retries() -> None:
    """Only `UNAVAILABLE` is retried, up to three times."""
    throttle = ByHand(GrpcThrottle, tokens=10, ratio=0.5, on=1 << UNAVAILABLE)
    answers, told = iter(RECORD["grpc_answers"]), ""
    for _ in RECORD["grpc_attempts"]:
        attempts, wait_s = 0, 0.0
        while wait_s != NO_OTHER:
            outcome = (OK, UNAVAILABLE, ERROR)[int(next(answers))]
            attempts += 1
            throttle.answers(1, outcome)
            is_retried = outcome == UNAVAILABLE and attempts < 4
            wait_s = throttle.ask("next_attempt", outcome=outcome, wait_s=0.0 if is_retried else NO_OTHER)
        told += str(attempts)
    assert told == RECORD["grpc_attempts"]


def test_a_rate_limiter_lets_calls_wait_as_long(monkeypatch: pytest.MonkeyPatch) -> None:
    """3 calls in 100 ms. None begins at the edge of a period. Each then takes 100 ms."""
    monkeypatch.setattr("tests.model.filters.stories.client_of", partial(client_of, begun=-1e-18))  # the real phase
    told = plainly(
        "resilience4j_rate@2.4", [ms / 1e3 + 3e-4 for ms in RECORD["began_ms"]], calls=3, period=0.1, wait=0.25
    )
    assert told == [("shed", 250.0) if ms < 0 else ("ok", 100.0 + ms) for ms in RECORD["rate_limiter_ms"]]


def test_grpc_picks_the_same_servers_by_weight() -> None:
    client = Client("grpc_weighted_round_robin", 4, blackout=0.0)
    for endpoint, weight in enumerate(RECORD["grpc_weights"]):
        client.ask("on_response", endpoint=endpoint, outcome=OK, report=says(utilization=1.0, rate=weight))
    client.pick()
    client.client.sequence = RECORD["grpc_first"] - 1
    assert "".join(str(client.pick()) for _ in RECORD["grpc_picks"]) == RECORD["grpc_picks"]
