"""Ordinary systems with many features at once get an answer, and a true one. No system is refused."""

import pytest

from sim.engine import Simulation, simulate
from sim.kernel.state.codes import NONE
from sim.scenario import load_text
from tests.marks import slow_except
from tests.validation.ordinary.shrink import kind_of, shrink
from tests.validation.ordinary.systems import system, text_of
from tests.validation.ordinary.truths import lost_commits, lost_messages, troubles

SEEDS = 100


@pytest.mark.parametrize("seed", slow_except(range(1, SEEDS + 1, 4), [21, 29, 33, 37, 45, 49, 53, 57, 61, 77, 89, 97]))
def test_an_ordinary_system_gets_a_true_answer_at_a_low_load(seed: int) -> None:
    tree = system(seed)
    tree["run"]["load"] = "20%"
    found = troubles(tree)
    assert not found, f"{found}\n{text_of(shrink(tree))}"


@pytest.mark.parametrize("seed", slow_except(range(1, SEEDS + 1), [1, 2, 3, 4, 5, 6, 10, 12, 15, 18, 24, 26]))
def test_an_ordinary_system_gets_a_true_answer(seed: int) -> None:
    tree = system(seed)
    found = troubles(tree)
    assert not found, f"{found}\npython -m tests.validation.ordinary.shrink {seed}\n{text_of(shrink(tree))}"


def test_the_systems_use_every_part_of_the_data_tier() -> None:
    text = str([system(seed) for seed in range(1, 301)])
    parts = "cassandra", "sqs", "lambda", "fixed_window", "retry_after", "mutex", "row", "optimistic", "batch"
    assert [part for part in (*parts, "single_flight", "stale_while_revalidate") if f"'{part}'" not in text] == []


def test_a_failing_system_shrinks_to_few_lines() -> None:
    """A planted one: whatever has a queue and a cache is taken to be wrong."""
    tree = next(tree for tree in map(system, range(1, 99)) if {"jobs", "cache"} <= tree.get("stores", {}).keys())
    small = shrink(tree, lambda tree: "planted" * ({"jobs", "cache"} <= tree.get("stores", {}).keys()))
    assert set(small["stores"]) == {"jobs", "cache"}
    assert len(text_of(small)) < len(text_of(tree)) / 4


def test_nothing_is_wrong_with_a_small_system() -> None:
    assert not kind_of(
        {"scenario": "s", "services": {"a": {"cpu": "1ms"}}, "traffic": {"u": {"to": "a", "arrivals": "poisson(9/s)"}}}
    )


def test_a_fault_that_helps_is_noticed() -> None:
    """The crash hides a slow service, because the optional call to it then fails at once and meets the SLO."""
    web = {"steps": [{"call": "ads", "optional": True}]}
    tree = {
        "scenario": "s",
        "run": {"duration": "10s", "warmup": "0s"},
        "services": {"web": web, "ads": {"io": "200ms"}},
        "traffic": {"users": {"to": "web", "arrivals": "poisson(20/s)", "slo": {"latency": "100ms"}}},
        "failures": {"crash": {"at": "2s", "for": "2s", "crash": {"instance": "ads-1"}}},
    }
    assert kind_of(tree) == "availability"


CUT_OFF = """
scenario: s
run: {duration: 12s, drain: 0s}
stores:
  db: {postgres: {ttl: 4s, loop_wait: 1s, retry_timeout: 1s}}
  jobs: {rabbitmq: {queues: {mail: {}}}}
services:
  web: {steps: [{publish: jobs.mail}, {call: db.write, timeout: 1s}]}
  mailer: {io: 1s, consume: {jobs.mail: {prefetch: 1}}}
traffic: {users: {to: web, arrivals: constant(20/s)}}
failures: {cut: {at: 2s, partition: [{node: db-host-1}, {node: [db-host-2, db-dcs-host-1]}]}}
"""


def test_a_message_that_vanishes_is_noticed() -> None:
    simulation = Simulation(load_text(CUT_OFF, "s.yaml").resolve("baseline"))
    run = simulation.run()
    assert not list(lost_messages(simulation, run))
    simulation.tables.state["queue"][0]["ready_head"] = NONE
    assert list(lost_messages(simulation, run))


def test_a_synchronous_write_that_vanishes_is_noticed() -> None:
    """The run without synchronous commits loses some."""
    hasty, safe = (
        load_text(CUT_OFF, "s.yaml", {"stores.db.postgres.synchronous": how}).resolve("baseline")
        for how in ("off", "on")
    )
    assert not list(lost_commits(safe, simulate(safe)))
    assert list(lost_commits(safe, simulate(hasty)))
