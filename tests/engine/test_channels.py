"""Channels behave like Go's (1.24, `src/runtime/chan.go` and `select.go`), in worked examples.

Each request sends one work item, which takes a worker 100 ms unless a test says otherwise.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from sim.core.traffic import Trace
from sim.model import Model
from sim.scenario import load_text
from tests.model.nodes.told import run_of

Ends = list[tuple[float, str]]
ONE = {"range": "jobs", "steps": [{"io": "100ms"}]}
REFUSE = [{"fail": "100%"}]


def model_of(services: Mapping[str, Any], at_ms: Mapping[str, Sequence[float]], **more: Any) -> Model:
    """Requests that arrive at some endpoints at these times."""
    document = {
        "scenario": "channels",
        "run": {"duration": "10s", "warmup": "0s", "drain": "100s", "record": "all"},
        "services": services,
        "traffic": {to.replace(".", "_"): {"to": to, "arrivals": "constant(1/s)"} for to in at_ms},
    }
    model = load_text(json.dumps(document | more), "channels.yaml").resolve("baseline")
    traces = [Trace(np.array(times, float) / 1000.0) for times in at_ms.values()]
    sources = [replace(source, arrivals=trace) for source, trace in zip(model.sources, traces, strict=True)]
    return replace(model, sources=tuple(sources))


def ends(model: Model) -> Ends:
    """When each request ended, in ms, and how."""
    _, rows = run_of(model)
    return list(zip((rows["end_s"] * 1000.0).round(6), rows["outcome"], strict=True))


def story(at_ms: Sequence[float], *, buffer: int = 0, workers: Any = ONE, steps: Any = None, **more: Any) -> Ends:
    """Of a service with the channel `jobs`."""
    steps = steps or [{"send": "jobs"}]
    api = {"channels": {"jobs": {"buffer": buffer}}, "workers": {"workers": workers}, "steps": steps}
    return ends(model_of({"api": api}, {"api": at_ms}, **more))


def oks(*at_ms: float) -> Ends:
    return [(at, "ok") for at in at_ms]


def test_an_unbuffered_send_waits_for_a_free_worker() -> None:
    assert story([0, 10, 20]) == oks(0, 100, 200)


def test_a_buffer_lets_senders_go_on() -> None:
    """The second piece of work is in the buffer; the third gets in when the worker takes the second, at 100."""
    assert story([0, 10, 20, 30], buffer=1) == oks(0, 10, 100, 200)


def test_senders_that_wait_are_first_come_first_served() -> None:
    """Go: a receive takes the head of the buffer and moves the first waiting sender's value in."""
    reply = [{"send": "jobs", "reply": True}]
    assert story(range(20), buffer=3, steps=reply) == oks(*range(100, 2100, 100))


def test_select_with_else_does_not_wait() -> None:
    assert story([0, 10, 100], steps=[{"select": {"send": "jobs", "else": REFUSE}}]) == [
        (0, "ok"),
        (10, "error"),
        (100, "ok"),
    ]


def test_select_waits_until_its_timeout() -> None:
    """The worker is free at 100: just in time for the third request, whose patience ends then."""
    steps = [{"select": {"send": "jobs", "timeout": "50ms", "else": REFUSE}}]
    assert story([0, 10, 50, 60, 190], steps=steps) == [
        (0, "ok"),
        (60, "error"),
        (100, "ok"),
        (110, "error"),
        (200, "ok"),
    ]


def test_an_item_that_times_out_unsent_is_never_processed() -> None:
    steps = [{"select": {"send": "jobs", "timeout": "50ms"}}, {"send": "jobs", "reply": True}]
    assert story([0], steps=steps) == oks(200)
    assert story([0, 10], steps=steps) == oks(200, 300)  # without its first piece of work, the second request has one


def test_a_worker_that_cannot_forward_an_item_is_blocked() -> None:
    """Blocking after service: the first stage is done at 10 and 20, and hands over at 10 and 110."""
    stages = {
        "first": {"range": "jobs", "steps": [{"io": "10ms"}, {"send": "next"}]},
        "second": {"range": "next", "steps": [{"io": "100ms"}]},
    }
    channels = {"jobs": {}, "next": {}}
    api = {"channels": channels, "workers": stages, "steps": [{"send": "jobs"}]}
    assert ends(model_of({"api": api}, {"api": [0, 1, 2, 3]})) == oks(0, 10, 110, 210)
    waits = api | {"steps": [{"send": "jobs", "reply": True}]}
    assert ends(model_of({"api": waits}, {"api": [0, 1, 2, 3]})) == oks(110, 210, 310, 410)


@pytest.mark.parametrize("fails, outcome", [("0%", "ok"), ("100%", "error")])
def test_a_reply_waits_for_all_forwarded_items(fails: str, outcome: str) -> None:
    """As a WaitGroup; an error is told when all have ended, as by an errgroup."""
    stages = {
        "first": {"range": "jobs", "steps": [{"parallel": [{"send": "a"}, {"send": "b"}]}, {"io": "10ms"}]},
        "fast": {"range": "a", "steps": [{"io": "20ms"}, {"fail": fails}]},
        "slow": {"range": "b", "steps": [{"io": "70ms"}]},
    }
    api = {"channels": {"jobs": {}, "a": {}, "b": {}}, "workers": stages, "steps": [{"send": "jobs", "reply": True}]}
    assert ends(model_of({"api": api}, {"api": [0]})) == [(70, outcome)]


def test_a_crash_empties_channels_and_frees_workers() -> None:
    """At 150 one request is at work, one in the buffer, one waits to send. After the crash all is as at the start."""
    crash = {"it dies": {"at": "150ms", "crash": "api-1", "for": "50ms"}}
    reply = [{"send": "jobs", "reply": True}]
    found = story([0, 60, 70, 80, 300, 310, 320], buffer=1, steps=reply, failures=crash)
    assert found == [(100, "ok"), (150, "reset"), (150, "reset"), (150, "reset"), *oks(400, 500, 600)]


def test_a_sender_that_is_cancelled_sends_nothing() -> None:
    """The fast branch wins at 20 and cancels the one that waits to send; what was taken already is done."""
    race = {"need": 1, "rest": "cancel", "of": [[{"send": "jobs"}, {"io": "1s"}], [{"io": "20ms"}]]}
    steps = [{"parallel": race}, {"send": "jobs", "reply": True}]
    assert story([0, 10], steps=steps) == oks(200, 300)


def test_a_paused_process_takes_and_sends_nothing() -> None:
    """The work of 0 ends at 100, in the pause, which is noticed at 250. A patience of 50 ms is over then too."""
    pause = {"it pauses": {"at": "50ms", "pause": "api-1", "for": "200ms"}}
    assert story([0, 10], failures=pause) == oks(0, 250)
    steps = [{"select": {"send": "jobs", "timeout": "50ms", "else": REFUSE}}]
    assert story([0, 10], steps=steps, failures=pause) == [(0, "ok"), (250, "error")]


@pytest.mark.parametrize("order", [["a", "b"], ["b", "a"]])
def test_select_takes_either_of_two_ready_channels_equally_often(order: list[str]) -> None:
    """Of 4,000 sends a half, give or take three standard deviations (95), whatever the order in the file."""
    workers = {
        "quick": {"range": "a", "steps": [{"io": "1us"}]},
        "slow": {"range": "b", "steps": [{"io": "2us"}]},
    }
    api = {
        "channels": {"a": {"buffer": 9}, "b": {"buffer": 9}},
        "workers": workers,
        "steps": [{"select": {"send": order, "reply": True}}],
    }
    _, rows = run_of(model_of({"api": api}, {"api": np.arange(4000)}))
    assert abs(int((rows["latency_s"] < 1.5e-6).sum()) - 2000) < 95


def test_workers_take_from_either_of_two_channels_equally_often() -> None:
    """As long as both have work; then from the one that has some."""
    api = {
        "channels": {"a": {"buffer": 9}, "b": {"buffer": 9}},
        "workers": {"both": {"range": ["a", "b"], "steps": [{"io": "1ms"}]}},
        "endpoints": {"a": [{"send": "a", "reply": True}], "b": [{"send": "b", "reply": True}]},
    }
    _, rows = run_of(model_of({"api": api}, {"api.a": [0.0] * 2000, "api.b": [0.0] * 2000}))
    first = rows.sort_values("end_s").iloc[:2000]
    assert abs(int((first["source"] == "api_a").sum()) - 1000) < 68
    assert rows["end_s"].max() == pytest.approx(4.0)
