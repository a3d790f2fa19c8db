"""Traces contain everything that a request caused, with the same times as the measurements."""

from collections import Counter
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pandas as pd
import pytest

from sim.engine import Run, simulate
from sim.engine.observed.traces import Traced, Tracing, sampled_request_mask
from sim.kernel.state.traces import DRAIN_THRESHOLD
from sim.scenario import load_text
from tests.kernel.fingerprint import columns_of, everything

FIRST_RESEND_S = 0.2
ONE_PLACE = """
scenario: one_place
run: {{duration: 10s, warmup: 0s, drain: 0s}}
services: {{api: {{concurrency: {model}, cpu: {cpu}}}}}
traffic: {{users: {{to: api, arrivals: {arrivals}}}}}
"""


def traced(text: str, tracing: Tracing | None = None) -> tuple[Run, Traced]:
    run = simulate(load_text(text, "traced.yaml").resolve("baseline"), tracing=tracing or Tracing())
    assert run.traced is not None
    return run, run.traced


@pytest.fixture
def eventful() -> tuple[Run, Traced]:
    """Crashes, retries, caches, queues, channels, hooks: all attempts of all requests."""
    return run_everything()


FOLDER = TemporaryDirectory(prefix="dsim-")


@cache
def run_everything() -> tuple[Run, Traced]:
    """Called by tests, not by a fixture of the module, whose plugins would stay for all tests after it."""
    path = Path(FOLDER.name) / "requests.parquet"
    run = simulate(everything().resolve("as_it_is"), requests_path=path, tracing=Tracing())
    assert run.traced is not None
    return run, run.traced


def test_every_attempt_has_its_span(eventful: tuple[Run, Traced]) -> None:
    run, trace = eventful
    spans = trace.spans[trace.spans["attempt"] > 0]
    counted: Counter[tuple[str, str]] = Counter()
    for scope in run.scopes:
        if scope.kind in ("request", "call"):
            endpoint = scope.name.split(" → ")[1].split(" (")[0]  # calls to a cache say for what
            for outcome, count in scope.attempts.items():
                if outcome != "started" and count:
                    counted[endpoint, outcome.replace("unfinished", "")] += count
    assert len(counted) > 20
    assert Counter(zip(spans["endpoint"], spans["outcome"], strict=True)) == counted


def test_every_end_at_an_instance_is_in_a_span(eventful: tuple[Run, Traced]) -> None:
    run, trace = eventful
    found = Counter(zip(trace.spans["instance"], trace.spans["at_server"], strict=True))
    ends = {
        (scope.name, outcome): count
        for scope in run.scopes
        if scope.kind == "instance"
        for outcome, count in scope.total.outcomes.items()
    }
    assert {outcome for (_, outcome), count in ends.items() if count} > {"refused", "lost", "killed", "cancelled"}
    # A request that a dead host has lost, and that arrives there after all, has a second end.
    resent = trace.spans[trace.spans["arrived_s"] - trace.spans["sent_s"] >= FIRST_RESEND_S]
    found.update((instance, "lost") for instance in resent["instance"])
    assert ends == {key: found[key] for key in ends}


def test_requests_are_those_recorded(eventful: tuple[Run, Traced]) -> None:
    run, trace = eventful
    assert run.requests is not None
    recorded = pd.DataFrame(columns_of(run.requests)).set_index(["source", "index"]).sort_index()
    ended = trace.requests[trace.requests["outcome"] != ""].set_index(["source", "index"]).sort_index()
    good = ended.pop("good")
    assert len(ended) > 500
    pd.testing.assert_frame_equal(ended, recorded[ended.columns], check_exact=True, check_dtype=False)
    assert good.sum() == sum(scope.total.good for scope in run.scopes if scope.kind == "source")


def test_children_lie_within_parents() -> None:
    """Where nobody gives up, a call is a part of what its caller does; and a task does nothing but work and call."""
    _, trace = traced(
        """
        scenario: nested
        run: {duration: 10s, warmup: 0s, drain: 10s}
        nodes: {n: {count: 3}}
        network: {same_zone: {latency: 1ms}}
        services:
          web: {nodes: n, instances: 2, steps: [io: 1ms, {call: api}, {call: api}]}
          api: {nodes: n, concurrency: {threads: {workers: 2}}, steps: [cpu: exponential(5ms), {call: db}]}
          db: {nodes: n, io: 2ms}
        traffic: {users: {to: web, arrivals: poisson(50/s)}}
        """,
        Tracing(to_s=10.0),
    )
    spans = trace.spans
    times = spans[["sent_s", "arrived_s", "begun_s", "ended_s", "back_s"]].to_numpy()
    assert len(spans) == 5 * len(trace.requests) > 2000
    assert (np.diff(times, axis=1) >= 0.0).all()
    children = spans[spans["parent"] >= 0]
    parents = spans.loc[children["parent"]]
    assert (children["sent_s"].to_numpy() >= parents["begun_s"].to_numpy()).all()
    assert (children["back_s"].to_numpy() <= parents["ended_s"].to_numpy()).all()
    assert (children["caller"].to_numpy() == parents["instance"].to_numpy()).all()
    assert (children["request"].to_numpy() == parents["request"].to_numpy()).all()
    web = spans[spans["endpoint"] == "web.main"]
    called_s = children[children["caller"].str.startswith("web")].groupby("parent")[["back_s", "sent_s"]].sum()
    at_work_s = web["ended_s"] - web["begun_s"] - (called_s["back_s"] - called_s["sent_s"])
    np.testing.assert_allclose(at_work_s, 0.001, rtol=1e-6)


@pytest.mark.parametrize("model", ["{threads: {workers: 1}}", "event_loop"])
def test_waiting_is_the_time_in_the_queue(model: str) -> None:
    """Where a request comes every 5 ms and takes 10 ms, the k-th waits for 5·k ms. Where both are random, all together
    wait as long as the queue's length says."""
    _, trace = traced(ONE_PLACE.format(model=model, cpu="10ms", arrivals="constant(200/s)"))
    served = trace.spans.dropna()
    assert len(served) == 999
    np.testing.assert_allclose(served["waited_s"], 0.005 * np.arange(len(served)), atol=1e-9)
    np.testing.assert_allclose(served["waited_s"], served["begun_s"] - served["arrived_s"], atol=1e-9)
    run, trace = traced(ONE_PLACE.format(model=model, cpu="exponential(10ms)", arrivals="poisson(80/s)"))
    [queue] = [gauge.queue_mean for gauge in run.gauges if gauge.kind == "instance"]
    assert trace.spans["waited_s"].sum() == pytest.approx(10.0 * queue)


def test_what_a_fault_does_to_an_attempt() -> None:
    """Its message waits for a paused process; is resent to a dead host; a crash ends its work, or its wait."""
    _, trace = traced("""
        scenario: faults
        run: {duration: 4s, warmup: 0s, drain: 1s}
        nodes: {n: {zones: [a]}}
        services: {api: {nodes: n, concurrency: {threads: {workers: 1}}, cpu: 800ms}}
        traffic: {users: {to: api, arrivals: constant(2/s), timeout: 900ms}}
        failures:
          stands still: {pause: n, at: 400ms, for: 350ms}
          dies: {crash: n, at: 2.2s, for: 1s}
        """)
    columns = ["sent_s", "arrived_s", "begun_s", "ended_s", "waited_s", "outcome", "at_server"]
    none = -1.0
    assert trace.spans[columns].round(6).fillna(none).to_numpy().tolist() == [
        [0.5, 0.5, 0.75, 1.55, 0.25, "timeout", "ok"],
        [1.0, 1.0, 1.55, 2.2, 0.55, "timeout", "killed"],
        [1.5, 1.5, none, 2.2, 0.7, "timeout", "killed"],
        [2.0, 2.0, none, 2.2, 0.2, "timeout", "killed"],
        [2.5, none, none, none, 0.0, "timeout", "lost"],
        [3.0, 3.2, 3.2, 4.0, 0.0, "timeout", "ok"],
        [3.5, 3.5, 4.0, 4.8, 0.5, "timeout", "ok"],
        [4.0, 4.0, 4.8, none, 0.8, "timeout", ""],
        [4.5, 4.5, none, none, 0.4, "", ""],
    ]


def test_a_fraction_of_the_requests_can_be_traced() -> None:
    """Those that begin in a time, a third of them. The run may end early, and is the same till then."""
    text = ONE_PLACE.format(model="event_loop", cpu="exponential(10ms)", arrivals="poisson(80/s)")
    _, whole = traced(text)
    run, part = traced(text, Tracing(from_s=2.0, to_s=4.0, one_in=3, until_s=5.0))
    chosen = whole.requests[
        whole.requests["intended_s"].between(2.0, 4.0) & sampled_request_mask(whole.requests["index"], 3)
    ]
    assert run.stopped_at_s == 5.0
    assert 45 < len(part.requests) < 60
    pd.testing.assert_frame_equal(part.requests, chosen.reset_index(drop=True), check_exact=True)


@pytest.mark.parametrize("one_in", [4, 48, 60])
def test_trace_sampling_is_unbiased(one_in: int) -> None:
    """Callers that take turns send each fourth request to the same of four machines."""
    chosen = np.flatnonzero(sampled_request_mask(np.arange(1000 * one_in), one_in))
    assert len(chosen) == pytest.approx(1000, abs=5)
    for machines in (2, 3, 4, 5, 10, 12, 20):
        np.testing.assert_allclose(np.bincount(chosen % machines) * machines / 1000, 1.0, atol=0.1)


def test_trace_events_are_drained_when_many_accumulate() -> None:
    """Also where one event makes more than there is room for between two looks."""
    text = ONE_PLACE.format(model="event_loop", cpu="10ms", arrivals="constant(5000/s)")
    _, trace = traced(text + "failures: {dies: {crash: api, at: 9s}}")
    assert len(trace.notes) > 4 * DRAIN_THRESHOLD
    assert (trace.spans["outcome"] != "").all()
