"""A deadline ends a call with all its attempts, and all calls that are made on its behalf.

Source: https://grpc.io/docs/guides/deadlines, "Deadline propagation".
"""

from pathlib import Path

import pandas as pd
import pytest

import sim
from sim.core.plugins import load_plugin
from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.scenario import load_text

pytestmark = pytest.mark.quick

RUN = "scenario: s\nrun: {duration: 10s, warmup: 0s, drain: 5s, replications: 1}\n"
RETRIES = "timeout: 20ms, retry: {attempts: 9, backoff: {initial: 10ms, factor: 1, jitter: none}}"


def simulated(body: str) -> Run:
    return Simulation(load_text(RUN + body, "s.yaml").resolve("baseline")).run()


def rows(body: str) -> pd.DataFrame:
    requests: pd.DataFrame = sim.run(load_text(RUN + body, "s.yaml", {"run.record": "all"})).requests()
    return requests


def ends(requests: pd.DataFrame) -> set[tuple[str, int, float]]:
    """How requests end: outcome, attempts, and milliseconds."""
    return {(row.outcome, row.attempts, round(1000.0 * row.latency_s, 6)) for row in requests.itertuples()}


@pytest.mark.parametrize(
    "deadline, end",
    [
        ("none", ("timeout", 9, 260.0)),
        ("500ms", ("timeout", 9, 260.0)),
        ("70ms", ("timeout", 3, 70.0)),  # cuts off the third attempt, 60 to 80 ms
        ("80ms", ("timeout", 3, 80.0)),  # at the same time as the timeout
        ("55ms", ("timeout", 2, 55.0)),  # comes in the back-off, 50 to 60 ms
        ("5ms", ("timeout", 1, 5.0)),
    ],
)
def test_a_deadline_bounds_all_attempts(deadline: str, end: tuple[str, int, float]) -> None:
    users = f"{{to: api, arrivals: constant(1/s), deadline: {deadline}, {RETRIES}}}"
    assert ends(rows(f"services: {{api: {{io: 30ms}}}}\ntraffic: {{users: {users}}}\n")) == {end}


def test_an_answer_at_the_deadline_is_in_time() -> None:
    users = "{to: api, arrivals: constant(1/s), deadline: 30ms}"
    assert ends(rows(f"services: {{api: {{io: 30ms}}}}\ntraffic: {{users: {users}}}\n")) == {("ok", 1, 30.0)}


HOPS = """
services:
  a: {steps: [{io: 10ms}, {call: b}]}
  b: {steps: [{io: 10ms}, {parallel: [{call: c, OWN}, {io: 1ms}]}]}
  c: {io: 100ms}
traffic: {users: {to: a, arrivals: constant(1/s), deadline: 50ms}}
"""


@pytest.mark.parametrize(
    "own, users", [("timeout: none", "timeout"), ("deadline: 5s", "timeout"), ("deadline: 20ms", "error")]
)
def test_a_deadline_propagates_over_two_hops(own: str, users: str) -> None:
    """The call from b to c leaves 20 ms after the request, and has 30 ms left; c works on, and nobody takes its answer.
    The run ends with the last of ten requests, before its calls do."""
    run = simulated(HOPS.replace("OWN", own))
    assert run.scope("source", "users").total.outcomes[users] == 10
    assert run.scope("call", "b.main → c.main").total.outcomes["timeout"] >= 9
    assert run.scope("service", "b").total.outcomes["error"] >= 9
    assert run.scope("service", "c").total.outcomes["ok"] == 9


def test_no_call_is_sent_after_the_deadline() -> None:
    """The handler goes on, since nobody tells it, but its call ends at once and reaches nobody. (The run ends with the
    last of ten requests.)"""
    run = simulated(
        "services: {a: {steps: [{io: 60ms}, {call: b, optional: true}, {io: 10ms}]}, b: {io: 1ms}}\n"
        "traffic: {users: {to: a, arrivals: constant(1/s), deadline: 50ms}}\n"
    )
    assert run.scope("source", "users").total.outcomes["timeout"] == 10
    call = run.scope("call", "a.main → b.main")
    assert call.total.outcomes["timeout"] == 9 and call.attempts["started"] == 0
    assert run.scope("service", "b").total.offered == 0
    assert run.scope("service", "a").latency.mean_s == pytest.approx(0.070)


def test_a_deadline_runs_on_the_callers_clock() -> None:
    run = simulated(
        "nodes: {fast: {clock: {drift: 100000ppm}}}\n"
        "services: {a: {nodes: fast, steps: [{call: b, deadline: 110ms, optional: true}]}, b: {io: 1s}}\n"
        "traffic: {users: {to: a, arrivals: constant(1/s)}}\n"
    )
    assert run.scope("source", "users").latency.mean_s == pytest.approx(0.100)


@pytest.mark.parametrize("answer, outcome", [("200ms", "ok"), ("2s", "timeout")])
def test_a_paused_caller_notices_its_deadline_on_resume(answer: str, outcome: str) -> None:
    """The deadline passes at 1.1 s, in a pause up to 1.5 s: an answer that has come by then wins."""
    run = simulated(
        f"nodes: {{app: {{}}, db: {{}}}}\n"
        f"services: {{a: {{nodes: app, steps: [{{call: b, deadline: 100ms}}]}}, b: {{nodes: db, io: {answer}}}}}\n"
        "traffic: {users: {to: a, arrivals: constant(1/s)}}\n"
        "failures: {stop: {at: 1050ms, pause: app-1, for: 450ms}}\n"
    )
    others = 9 if outcome == "timeout" else 0
    call = run.scope("call", "a.main → b.main")
    assert call.total.outcomes[outcome] == 1 + others
    first_s = call.latency.max_s if outcome == "ok" else run.scope("service", "a").total.outcomes["error"]
    assert first_s == pytest.approx(0.5 if outcome == "ok" else 10)


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
@pytest.mark.parametrize("crash, attempts", [("api-1", 5), ("box-1", 1)])
def test_a_deadline_ends_calls_that_a_crash_leaves_open(transport: str, crash: str, attempts: int) -> None:
    """A dead process refuses attempt after attempt; a dead host is silent."""
    requests = rows(
        "nodes: {box: {}}\nservices: {api: {nodes: box, io: 1ms}}\n"
        f"network: {{transport: {transport}}}\n"
        "traffic: {users: {to: api, arrivals: constant(1/s), deadline: 45ms, "
        "retry: {attempts: 99, backoff: {initial: 10ms, factor: 1, jitter: none}}}}\n"
        f"failures: {{dies: {{at: 500ms, crash: {crash}}}}}\n"
    )
    assert ends(requests[requests.intended_s > 0.5]) == {("timeout", attempts, 45.0)}


def test_answered_calls_leave_no_timers() -> None:
    """With 2000 calls a second and deadlines of 10 s, the kernel keeps as many as there are calls under way."""
    model = load_text(
        RUN + "services: {api: {steps: [{call: db, deadline: 5s}]}, db: {cpu: 100us}}\n"
        "traffic: {users: {to: api, arrivals: constant(1000/s), deadline: 10s}}\n",
        "s.yaml",
    ).resolve("baseline")
    simulation = Simulation(model)
    most = []

    def look():  # type: ignore[no-untyped-def]
        for _ in range(50):
            yield simulation.env.timeout(0.15001)
            state = simulation.tables.state
            most.append(int(state["armed_length"]) + int(state["heap_length"]))

    simulation.env.process(look())
    simulation.run()
    assert max(most) < 10


PLUGIN = """
from sim.model.limits import Limit, register

@register
class EarliestDeadline(Limit):
    name = "earliest_deadline"

    def rank(deadline):
        return -deadline

def handle(request):
    left = request.deadline - request.now
    yield request.timeout(min(left / 2, 1.0))
"""


def test_hooks_and_behaviours_see_the_deadline(tmp_path: Path) -> None:
    """A queue by deadlines (earliest first) answers in time what one in turn does not; a behaviour waits for half of
    the time that is left, and a second where there is no deadline."""
    (tmp_path / "deadlines.py").write_text(PLUGIN)
    load_plugin(tmp_path / "deadlines.py")
    late = {}
    for limit in ("none", "earliest_deadline"):
        run = simulated(
            f"services: {{api: {{concurrency: {{threads: {{workers: 1}}}}, cpu: exponential(8ms), limit: {limit}}}}}\n"
            "traffic:\n  hasty: {to: api, arrivals: poisson(50/s), deadline: 60ms}\n"
            "  calm: {to: api, arrivals: poisson(60/s), deadline: 5s}\n"
        )
        late[limit] = run.scope("source", "hasty").total.outcomes["timeout"]
    assert late["earliest_deadline"] < 0.3 * late["none"]
    requests = rows(
        "services: {api: {endpoints: {main: {behaviour: 'deadlines:handle'}}}}\n"
        "traffic:\n  hasty: {to: api, arrivals: constant(1/s), deadline: 60ms}\n"
        "  calm: {to: api, arrivals: constant(1/s)}\n"
    )
    assert ends(requests) == {("ok", 1, 30.0), ("ok", 1, 1000.0)}
