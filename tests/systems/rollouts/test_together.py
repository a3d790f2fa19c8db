"""Roll-outs of consumers, of services that elect a leader, and of services whose callers use only some instances."""

import pytest

from sim.engine import Run, simulate
from sim.scenario import load_text
from tests.systems.rollouts.stories import WORSE, got, released, story

CANARY = "{flagger: {step: 20%, interval: 10s, threshold: 99, while: errors < 1%}}"
CONSUMER = """
scenario: s
run: {duration: 60s, warmup: 0s, replications: 1}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  web: {steps: [{publish: jobs.mail}]}
  api: {instances: 2, io: 10ms, drain: 1s, start: {boot: 2s}, consume: {jobs.mail: {}}}
traffic: {users: {to: web, arrivals: constant(40/s)}}
rollouts: {two: {at: 10s, service: api, change: {io: 30ms}, by: BY}}
"""
ZONES = "nodes: {app: {count: 4, zones: [a, b]}}\n"


def consumed(by: str) -> Run:
    return simulate(load_text(CONSUMER.replace("BY", by), "s.yaml").resolve("baseline"))


def test_the_new_version_of_a_consumer_takes_over_without_a_loss() -> None:
    run = consumed("kubernetes")
    queue = run.scope("queue", "jobs.mail")
    assert story(run)[-1][1] == "completed"
    assert got(run, "") + got(run, "new") == queue.total.offered
    assert queue.cohort.outcomes["ok"] == queue.cohort.offered >= 2399
    assert 40 * 10 < got(run, "") < 40 * 15
    assert run.scope("instance", "api-new-1").latency.mean_s == pytest.approx(0.03)


def test_canaries_take_messages_in_turn_whatever_their_share_of_the_calls() -> None:
    """They run from 12 s on: two of four consumers."""
    run = consumed("{flagger: {step: 1%, interval: 10s, while: errors < 1%}}")
    assert got(run, "canary") == pytest.approx(40 * 48 / 2, abs=4)


def test_leadership_passes_to_the_new_version() -> None:
    retry = "{attempts: 8, backoff: none, server: untried}"
    run = released(
        "kubernetes", more="stores: {locks: etcd}\n", services__api__leader_elected="locks", traffic__users__retry=retry
    )
    leaders = [who for _, part, event, who, _ in run.journal if (part, event) == ("api", "elected")]
    assert "new" not in leaders[0]
    assert "new" in leaders[-1]
    users = run.scope("source", "users").total
    assert users.offered - users.outcomes["ok"] <= 4


@pytest.mark.parametrize("locality", ["envoy", "prefer_close", "{envoy_weighted: {weights: [1, 1]}}"])
def test_canaries_get_their_share_from_zone_aware_callers(locality: str) -> None:
    """A fifth from 20 s on, where every check fails. Each side has its own levels, so none of them panics."""
    place = {"services__api__nodes": "app", "traffic__users__from": "{zone: a}", "traffic__users__locality": locality}
    run = released(CANARY, WORSE, ZONES, **place)
    assert got(run, "canary") == pytest.approx(0.2 * 40 * 130, abs=3 * (0.2 * 0.8 * 40 * 130) ** 0.5)
    assert got(run, "canary") + got(run, "") == run.scope("source", "users").total.offered
    if "weights" not in locality:
        far = ("api-2", "api-4", "api-canary-2", "api-canary-4")
        assert [run.scope("instance", name).total.offered for name in far] == [0, 0, 0, 0]


@pytest.mark.parametrize("kind", ["random", "deterministic"])
def test_a_subset_follows_the_instances_that_come_and_go(kind: str) -> None:
    run = released("kubernetes", traffic__users__subset=f"{{{kind}: {{size: 2}}}}")
    users = run.scope("source", "users").total
    assert users.outcomes["ok"] == users.offered
    assert sorted(run.scope("instance", f"api-new-{n}").total.offered > 0 for n in (1, 2, 3, 4)) == [0, 0, 1, 1]


@pytest.mark.parametrize("kind", ["random", "deterministic"])
def test_a_client_has_a_subset_of_the_canaries_and_one_of_the_others(kind: str) -> None:
    run = released(CANARY, WORSE, traffic__users__subset=f"{{{kind}: {{size: 1}}}}")
    assert got(run, "canary") + got(run, "") == run.scope("source", "users").total.offered
    for role in ("api", "api-canary"):
        assert sum(run.scope("instance", f"{role}-{n}").total.offered > 0 for n in (1, 2, 3, 4)) == 1
