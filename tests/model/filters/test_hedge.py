"""Hedged calls do what gRPC's do (gRFC A6, "Hedging Policy" and "Summary of Retry and Hedging Logic")."""

# ruff: noqa: N805, RUF012 — hooks are compiled functions, not methods; declarations are read, never changed

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import pandas as pd
import pytest

from sim.core.traffic import Trace
from sim.engine import Run, Simulation
from sim.model.filters import NO_OTHER, UNDER_WAY, Filter, register
from sim.scenario import load_text

SCENARIO = """
scenario: s
run: {duration: 1s, warmup: 0s, drain: 30s, record: all, replications: 1}
nodes: {slow: {speed: 0.01}, fast: {count: 4}}
services:
  api: {nodes: [slow, fast], instances: 5, cpu: 10ms}
  silent: {instances: 4, io: 20s}
  failing: {instances: 4, endpoints: {main: [{io: 10ms}, {fail: 100%}]}}
  late: {instances: 4, endpoints: {main: [{io: 300ms}, {fail: 100%}]}}
  rarely:
    instances: 4
    steps: [{choose: [{weight: 96%, steps: [{io: 10ms}]}, {weight: 4%, steps: [{io: 1s}]}]}]
  workers: {instances: 2, concurrency: {threads: {workers: 1}}, io: 1s}
traffic:
  user: {to: api, arrivals: constant(1/s), HOW}
"""


class Told:
    """A run with one request, or some, and how many attempts are at the servers at some times."""

    def __init__(self, how: str, *times_s: float, to: str = "api", more: str = "", at_s: Any = (0.0,)) -> None:
        text = SCENARIO.replace("to: api", f"to: {to}").replace("HOW", how) + more
        model = load_text(text, "s.yaml").resolve("baseline")
        user = replace(model.sources[0], arrivals=Trace(np.asarray(at_s)))
        with TemporaryDirectory() as folder:
            rows = Path(folder) / "rows.parquet"
            simulation = Simulation(replace(model, sources=(user,)), requests_path=rows)
            self.present: list[int] = []
            simulation.env.process(self._look(simulation, times_s))
            self.tables = simulation.tables
            self.run: Run = simulation.run()
            self.rows = pd.read_parquet(rows).sort_values("index", ignore_index=True)
        self.row = self.rows.iloc[0]
        scope = self.run.scope("source", "user")
        self.attempts = {name: count for name, count in scope.attempts.items() if count}

    def _look(self, simulation: Simulation, times_s: tuple[float, ...]) -> Iterator[Any]:
        for at_s in times_s:
            yield simulation.env.timeout(at_s - simulation.env.now)
            self.present.append(int(simulation.tables.state["instance"]["in_system"][:40].sum()))


def test_one_to_four_hedged_attempts_are_in_flight() -> None:
    """After 1ms there would be one outstanding RPC, after 501ms two, after 1001ms three, and after 1501ms four."""
    told = Told("hedge: {}", 0.001, 0.499, 0.501, 0.999, 1.001, 1.499, 1.501, 5.0, to="silent")
    assert told.present == [1, 1, 2, 2, 3, 3, 4, 4]
    assert (told.row["outcome"], told.row["latency_s"], told.row["attempts"]) == ("ok", 20.0, 4)


def test_the_first_success_cancels_the_other_attempts() -> None:
    """The first server takes a second for what the others do in 10 ms."""
    told = Told("hedge: {after: 100ms}", 0.05, 0.105, 0.2)
    assert told.present == [1, 2, 0]
    assert told.attempts == {"started": 2, "ok": 1, "cancelled": 1}
    assert told.row["latency_s"] == pytest.approx(0.11)
    assert told.row["instance"] == "api-2"


def test_all_leave_at_once_without_a_delay() -> None:
    assert Told("hedge: {after: 0s, attempts: 5}", 0.005).present == [5]


def test_a_failure_that_is_not_fatal_sends_the_next_at_once() -> None:
    told = Told("hedge: {after: 500ms, attempts: 3}", 0.005, to="failing")
    assert told.attempts == {"started": 3, "error": 3}
    assert (told.row["outcome"], told.row["latency_s"]) == ("error", pytest.approx(0.03))


def test_the_next_copies_resume_at_the_delay_after_a_failure() -> None:
    """The first copy is refused at once, so that the second leaves at 0 and the third 500 ms later."""
    dead = "failures: {dead: {at: 0s, crash: silent-1, for: 10s}}\n"
    told = Told("hedge: {attempts: 3}", 0.001, 0.499, 0.501, 1.1, to="silent", more=dead)
    assert told.present == [1, 1, 2, 2]
    assert told.attempts == {"started": 3, "refused": 1, "ok": 1, "cancelled": 1}


def test_a_fatal_failure_cancels_the_others() -> None:
    told = Told("hedge: {after: 4ms, on: [refused]}", 0.009, 0.011, to="failing")
    assert told.present == [3, 0]
    assert told.attempts == {"started": 3, "error": 1, "cancelled": 2}
    assert told.row["outcome"] == "error"


def test_each_attempt_has_its_own_timeout() -> None:
    told = Told("timeout: 700ms, hedge: {attempts: 2}", 0.6, to="silent")
    assert told.attempts == {"started": 2, "timeout": 2}
    assert (told.row["outcome"], told.row["latency_s"]) == ("timeout", pytest.approx(1.2))


def test_all_attempts_end_with_the_deadline() -> None:
    """Nobody tells the servers, as after a timeout."""
    told = Told("deadline: 700ms, hedge: {}", 0.6, 0.8, to="silent")
    assert told.present == [2, 2]
    assert told.attempts == {"started": 2, "timeout": 2}
    assert (told.row["outcome"], told.row["latency_s"]) == ("timeout", pytest.approx(0.7))


class Watching(Filter):
    """Hedges once, and does not cancel. It is told of each attempt with its own start and server."""

    name = "watching"
    hedges = True
    server_state = {"took_s": "f8"}

    def next_attempt(sent, outcome):
        return 0.1 if outcome == UNDER_WAY and sent < 2 else NO_OTHER

    def on_response(servers, now, started, endpoint):
        servers[endpoint].took_s = now - started


def test_others_go_on_where_a_filter_does_not_cancel_them() -> None:
    register(Watching)
    told = Told("filters: [watching]", 0.105, 0.2, 0.9)
    assert told.present == [2, 1, 1]
    assert told.attempts == {"started": 2, "ok": 1, "cancelled": 1}


def test_filters_are_told_when_each_attempt_left_and_to_whom() -> None:
    register(Watching)
    S = Told("filters: [watching]").tables.state
    words = S["arena"][int(S["cell"][0]["servers"]) :][:2].view("f8")
    assert words == pytest.approx([0.11, 0.01])


def test_a_copy_goes_to_another_server() -> None:
    """The balancer would pick the only idle one again."""
    told = Told("balance: {weighted_round_robin: {weights: [100, 1]}}, hedge: {attempts: 2}", 0.6, to="workers")
    assert told.present == [2]
    assert [scope.total.offered for scope in told.run.scopes if scope.name in ("workers-1", "workers-2")] == [1, 1]


def test_a_budget_limits_copies() -> None:
    """Five calls pay for one copy; a call whose copy may not leave waits for its answer."""
    budget = "hedge: {after: 100ms, attempts: 2, budget: {finagle: {share: 20%, a_second: 0}}}"
    told = Told(budget, 1.0, to="silent", at_s=np.linspace(0.0, 0.09, 10))
    assert told.present == [12]
    assert told.attempts == {"started": 12, "ok": 10, "cancelled": 2}


def test_copies_count_as_retries_for_envoy() -> None:
    budget = "hedge: {after: 100ms, attempts: 2, budget: {envoy: {share: 0%, at_least: 3}}}"
    told = Told(budget, 1.0, to="silent", at_s=np.zeros(10))
    assert told.present == [13]


def test_a_client_measures_when_a_copy_is_due() -> None:
    """One answer in 25 takes 1 s and the others 10 ms. Before it has seen 100 answers, the client sends no copies."""
    told = Told("hedge: {after: p95, attempts: 2}", to="rarely", at_s=np.arange(0.0, 0.999, 0.0005))
    slow = told.rows["latency_s"] > 0.5
    assert slow[:100].sum() >= 2
    assert slow[150:].mean() < 0.005
    assert told.attempts["started"] == pytest.approx(2000 * 1.04, rel=0.02)


def test_the_share_of_hedged_calls_equals_the_share_of_slow_ones() -> None:
    """The times of copies don't count: they would let 5.5 % send one. 100,000 calls: the standard error is 0.07 %."""
    text = """
    scenario: s
    run: {duration: 110s, warmup: 0s, drain: 5s, window: 110s}
    services: {api: {io: exponential(10ms)}}
    traffic: {users: {to: api, arrivals: poisson(1000/s), hedge: {after: p95, attempts: 2}}}
    """
    users = Simulation(load_text(text, "s.yaml").resolve("baseline")).run().scope("source", "users")
    assert users.attempts["started"] / users.total.offered == pytest.approx(1.05, abs=0.0025)
