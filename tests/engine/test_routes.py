"""Routing that bypasses the per-request balancer: per-connection balancing (`balance_by`) and mirroring (`mirror`)."""

from typing import Any

import pytest

from sim.engine import Run, Simulation, simulate
from sim.kernel.state.codes import CANCELLED
from sim.model import Model
from sim.scenario import load_text

SYSTEM = """\
scenario: s
run: {{duration: {duration}, warmup: 0s, window: 1s}}
network: {{same_zone: {{latency: 1ms}}}}
services:
  web: {{steps: [{{call: api}}], calls: {{api: {{{policy}}}}}}}
  api: {{instances: 8, io: exponential(5ms), concurrency: {{threads: {{workers: 100}}}}}}
  next: {{instances: 2, io: 20ms}}
traffic: {{users: {{to: web, from: {{zone: default}}, arrivals: {arrivals}}}}}
failures: {{{failures}}}
"""


def model_of(policy: str, failures: str = "", arrivals: str = "poisson(500/s)") -> Model:
    """Planted mistakes are looked for in interpreted runs, so a run is short unless something breaks in it."""
    duration = "4s" if failures else "1s"
    text = SYSTEM.format(policy=policy, failures=failures, arrivals=arrivals, duration=duration)
    return load_text(text, "s.yaml").resolve("baseline")


def requests_at(run: Run) -> list[int]:
    return [run.scope("instance", f"api-{number}").total.offered for number in range(1, 9)]


def used(policy: str, *more: str) -> int:
    """How many servers got requests."""
    run = simulate(model_of(f"balance: random, balance_by: connection, {policy}", *more))
    assert run.scope("service", "api").total.outcomes["ok"] > 350
    return sum(requests > 0 for requests in requests_at(run))


def test_a_grpc_client_has_one_connection_and_so_one_server() -> None:
    """Also if its first requests come all at once: they share the connection that is being dialled."""
    assert used("transport: grpc-go@1.60") == 1
    assert used("transport: grpc-go@1.60", "", "{closed: {users: 20, think: 1ms}}") == 1


def test_one_connection_of_http2_suffices_where_more_are_allowed() -> None:
    assert used("transport: {tcp: {streams: 100}}", "", "{closed: {users: 20, think: 1ms}}") == 1


def test_a_new_connection_goes_to_another_server() -> None:
    """The process dies, its connection is reset, and the next one is dialled to a server that lives."""
    crash = (
        "x: {at: 1s, crash: [api-1, api-2, api-3, api-4], for: 1s}, y: {at: 3s, crash: [api-5, api-6, api-7, api-8]}"
    )
    assert used("transport: grpc-go@1.60, retry: {attempts: 5}", crash) == 2


def test_with_one_request_a_connection_there_are_several() -> None:
    """About 3.5 requests are under way at a time, so connections to some servers are always open."""
    assert 3 <= used("transport: {tcp: {max_idle: 100}}") <= 8


def test_go_keeps_two_idle_connections_to_all_servers_together() -> None:
    """So it often dials anew, and all servers get some requests. Kept for each server, hardly any would close."""
    assert used("transport: go-net-http@1.22") == 8


def copies(policy: str) -> tuple[Run, Any]:
    run = simulate(model_of(policy))
    return run, run.scope("service", "next").total


def test_copies_change_nothing_for_the_callers() -> None:
    plain, none = copies("timeout: 10ms")
    mirrored, total = copies("timeout: 10ms, mirror: {to: next, share: 25%}")
    calls = plain.scope("service", "api").total.offered
    assert none.offered == 0
    assert total.offered == pytest.approx(0.25 * calls, abs=3.0 * (calls * 0.25 * 0.75) ** 0.5)
    assert total.outcomes["ok"] == total.offered - total.unfinished, (
        "their callers give up after 10 ms, the work goes on"
    )
    assert total.unfinished < 20
    one, other = (run.scope("source", "users") for run in (plain, mirrored))
    assert (one.total, one.latency.mean_s) == (other.total, other.latency.mean_s)


def test_copies_end_with_the_process_that_sent_them() -> None:
    """Each takes 22 ms, so 11 are under way. Otherwise a client would count answers to requests that it never sent."""
    simulation = Simulation(model_of("mirror: {to: next}", "x: {at: 1s, crash: web-1, for: 1s}", "constant(500/s)"))
    simulation.run()
    edges = simulation.tables.state["edge"][: len(simulation.tables.edges)]
    assert edges["attempt"][edges["service"] == 2, CANCELLED].sum() == pytest.approx(11, abs=2)


def test_a_call_that_is_tried_twice_has_one_copy() -> None:
    _, total = copies("timeout: 1ms, retry: {attempts: 3}, mirror: {to: next}")
    run = simulate(model_of("timeout: 1ms, retry: {attempts: 3}"))
    assert total.offered == run.scope("service", "web").total.offered
