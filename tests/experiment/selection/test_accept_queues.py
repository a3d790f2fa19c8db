"""An accept queue is a resource, and a handshake that it drops waits for it."""

from functools import cache

import pytest

import sim
from sim.core.errors import DsimError

SERVER = """
run: {duration: 8s, warmup: 0s, replications: 2}
services: {server: {backlog: 128, accept_cpu: 0.8ms, cpu: exponential(0.2ms)}}
traffic: {load: {to: server, arrivals: {closed: {users: 200, think: 0s}}, transport: {tcp: {max_idle: 0}}}}
variants: {small: {}, large: {services.server.backlog: 4096}}
"""
QUEUE, DROPPED = "accept queue of server", "dropped by the full accept queue"


@cache
def results() -> sim.Results:
    return sim.run(sim.load_text(SERVER, "server.yaml"), workers=1)


def measures(of: sim.Results, variant: str) -> dict[str, float]:
    names = ["held", "capacity", "utilization", "waiting", "dropped_handshakes"]
    return of.select(variant=variant, resource=QUEUE).table(names).set_index("measure").value.to_dict()


def test_a_short_queue_is_full_and_a_long_one_is_not() -> None:
    small, large = measures(results(), "small"), measures(results(), "large")
    assert (small["capacity"], large["capacity"]) == pytest.approx((129, 4097))
    assert small["utilization"] == pytest.approx(small["held"] / 129) and small["utilization"] > 0.5
    assert large["held"] <= 200 and large["dropped_handshakes"] == large["waiting"] == 0.0
    dropped = [run.scope("source", "load").connections["dropped"] for run in results().of("small")]
    # That counter includes the drain, in which each of the 200 - 129 users outside the queue may be dropped again.
    assert 0.0 <= sum(dropped) / 2 - 8.0 * small["dropped_handshakes"] <= 200 - 129


@pytest.mark.parametrize("detail, level", [(DROPPED, "waiting"), ("in the accept queue", "held")])
def test_the_waits_follow_from_the_levels_by_littles_law(detail: str, level: str) -> None:
    selection = results().select(variant="small")
    wait_s = selection.breakdown(replay=True).table().set_index("detail").value[detail]
    # The breakdown also has the waits after the end of the run, which are up to one of its eight seconds.
    expected = measures(results(), "small")[level]
    assert wait_s * selection.table("offered").value.item() == pytest.approx(expected, rel=0.2)


def test_the_table_below_the_verdict_names_the_dropped_handshakes() -> None:
    assert DROPPED in " ".join(str(results().compare()).split())


def test_requests_that_wait_for_a_worker_are_in_the_queue() -> None:
    keys = {"services.server": "{backlog: 16, io: 10ms, concurrency: {threads: {workers: 2}}}"}
    found = measures(sim.run(sim.load_text(SERVER, "server.yaml", keys), variants=["small"], workers=1), "small")
    assert found["held"] > 1.0 and found["dropped_handshakes"] > 0.0


@pytest.mark.parametrize("burst, is_saturated", [(200, True), (100, False)])
def test_a_queue_is_saturated_if_a_short_burst_overflows_it(burst: int, is_saturated: bool) -> None:
    arrivals = f"{{every: {{period: 4s, requests: {burst}, within: 10ms}}}}"
    scenario = sim.load_text(SERVER, "server.yaml", {"traffic.load.arrivals": arrivals})
    queue = sim.run(scenario, variants=["small"], workers=1).select(resource=QUEUE)
    utilization, saturated = queue.table(["utilization", "saturated"]).value
    assert utilization < 0.1 and (saturated > 0.0) == is_saturated


def test_without_simulated_connections_there_is_no_such_resource() -> None:
    keys = {"traffic.load.transport": "ideal", "run.duration": "1s"}
    with pytest.raises(DsimError, match="accept queue"):
        sim.run(sim.load_text(SERVER, "server.yaml", keys), workers=1).select(resource=QUEUE)
