"""A service's limits are asked in order, and one of them may let requests wait before they are taken."""

# ruff: noqa: N805, RUF012

from collections.abc import Iterator
from typing import Any

import pytest

from sim.core.distributions import Parameter
from sim.engine import Simulation
from sim.model.limits import DROP_OLDEST, LIMITS, REFUSE, TAKE, TAKE_NEWEST, Limit, register
from sim.scenario import load_text
from tests.model.limits.told import told


@pytest.fixture(autouse=True)
def limits() -> Iterator[None]:
    """Limits for these tests only."""
    known = dict(LIMITS)

    @register
    class Spaced(Limit):
        """Takes a request every 2 s, and refuses those that would wait for more than 4 s."""

        name = "spaced"
        client_state = {"free": "f8"}

        def on_arrival(client, now):
            return REFUSE if client.free - now > 4.0 else TAKE

        def delay(client, now):
            begins = max(client.free, now)
            client.free = begins + 2.0
            return begins - now

    @register
    class Short(Limit):
        name = "short"
        parameters = {"most": Parameter("duration", "longest wait", default=2.5, above=0.0)}

        def next(client, oldest_s):
            return DROP_OLDEST if oldest_s > client.most else TAKE

    @register
    class Counting(Limit):
        """Counts by itself who is there."""

        name = "counting"
        client_state = {"inside": "i8"}

        def on_arrival(client):
            client.inside += 1
            return TAKE

        def on_done(client):
            client.inside -= 1

    @register
    class Newest(Limit):
        name = "newest"

        def next(waiting):
            return TAKE_NEWEST

    @register
    class Often(Spaced):
        name = "spaced_a_little"

        def on_arrival(client, now):
            return REFUSE if client.free - now > 0.002 else TAKE

        def delay(client, now):
            begins = max(client.free, now)
            client.free = begins + 0.003
            return begins - now

    yield
    LIMITS.clear()
    LIMITS.update(known)


def test_a_limit_may_let_requests_wait_before_they_are_taken() -> None:
    found = told("spaced", {"user": [0, 0, 0, 0, 4.5]})["user"]
    assert found == [("ok", 1.0), ("ok", 3.0), ("ok", 5.0), ("shed", 0.0), ("ok", 7.0)]


def test_the_first_answer_other_than_take_holds() -> None:
    """The worker is free at 1, 2, 3 s. `short` drops the oldest one after 2.5 s; else `newest` chooses."""
    times_s = [0, 0.1, 0.2, 0.3, 0.4]
    alone = told("newest", {"user": times_s})["user"]
    assert alone == [("ok", 1.0), ("ok", 5.0), ("ok", 4.0), ("ok", 3.0), ("ok", 2.0)]
    both = told("[short, newest]", {"user": times_s})["user"]
    assert both == [("ok", 1.0), ("shed", 3.0), ("shed", 3.0), ("ok", 3.0), ("ok", 2.0)]


BUSY = """
scenario: busy
run: {duration: 5s, warmup: 0s, drain: 5s, replications: 1}
services:
  api:
    concurrency: {threads: {workers: 2, queue: 5}}
    steps: [{io: exponential(5ms)}, {cpu: exponential(5ms)}]
    limit: [counting, spaced_a_little, {short: {most: 10ms}}, {priorities: {preempt: true}}]
traffic:
  users:
    to: api
    arrivals: poisson(400/s)
    priority: {0: 50%, 1: 50%}
    timeout: 20ms
    on_timeout: cancel
    retry: {attempts: 2}
failures: {crash: {at: 2s, crash: api-1, for: 100ms}}
"""


def first_record(simulation: Simulation, name: str) -> tuple[Any, Any]:
    """What the first limit of the first instance remembers at the end, and the instance."""
    state, kind = simulation.tables.state, LIMITS[name].client_type()
    api = state["instance"][0]
    start = state["cell"][api["cells"] + api["limit"]]["client"]
    return state["arena"][start : start + kind.itemsize // 8].view(kind)[0], api


def test_each_request_that_a_limit_took_leaves_it_once() -> None:
    """Whether it is served, cancelled, dropped, or refused by a later limit or a full queue."""
    simulation = Simulation(load_text(BUSY, "s.yaml").resolve("baseline"))
    counts = simulation.run().scope("source", "users").attempts
    assert min(counts[outcome] for outcome in ("ok", "shed", "timeout", "reset", "refused")) > 0
    counting, api = first_record(simulation, "counting")
    assert counting["inside"] == api["in_system"]


def test_fair_queues_track_the_waiting_clients() -> None:
    """A request that is dropped, or cancelled while it waits, makes room. A crash empties all queues."""
    text = BUSY.replace("counting, spaced_a_little", "{fair_queues: {queues: 4, hand: 2, by_key: true}}")
    text = text.replace(", {priorities: {preempt: true}}", "")
    simulation = Simulation(load_text(text, "s.yaml").resolve("baseline"))
    simulation.run()
    queues, api = first_record(simulation, "fair_queues")
    assert queues["round"] > 0
    assert queues["waiting"].sum() == api["queue_length"]


HELD = """
scenario: held
run: {duration: 5s, warmup: 0s, drain: 9s, replications: 1}
services: {api: {concurrency: {threads: {workers: 2, queue: 0}}, io: 1ms, limit: spaced}}
traffic: {users: {to: api, arrivals: poisson(400/s)}}
"""


def test_a_delayed_request_counts_as_waiting() -> None:
    """In the results it is in the queue, and keeps no worker busy. It takes no place of those that wait for one."""
    run = Simulation(load_text(HELD, "s.yaml").resolve("baseline")).run()
    assert run.scope("source", "users").attempts["ok"] == 5
    gauge = run.gauges[0]
    assert gauge.in_system_mean - gauge.queue_mean < 0.01
    assert gauge.queue_mean > 1.0
