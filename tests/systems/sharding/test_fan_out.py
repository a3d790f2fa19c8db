"""`scatter`, `broadcast`, and two-phase commits across shards."""

import math

import pytest

import sim.build
from sim.engine import simulate
from sim.engine.measures import CLAIMED, MeasureInput
from sim.engine.observed.effects import effect_totals
from sim.scenario.analysis import explain
from tests.systems.sharding.sharded import calls, failed_share, run_of, scenario_of, users


def measured(claim, run, span=None):
    return CLAIMED[claim].of_run(run, MeasureInput([run], ["users"], span=span))


def about(share, count=2000):
    return pytest.approx(share, abs=4 * math.sqrt(share * (1 - share) / count))


@pytest.mark.parametrize("kind, key", [("scatter", "shards"), ("broadcast", "instances")])
@pytest.mark.parametrize(
    "keys, failed, incomplete",
    [
        ({}, 1 - 0.9**4, 0.0),
        ({"need": "75%"}, 1 - 0.9**4 - 0.4 * 0.9**3, 0.4 / 1.3),
        ({"need": 3, "rest": "cancel"}, 1 - 0.9**4 - 0.4 * 0.9**3, 1.0),
        ({"optional": True}, 0.0, 1 - 0.9**4),
    ],
)
def test_failed_and_incomplete_answers_are_binomial(kind, key, keys, failed, incomplete):
    run = run_of({kind: "db"} | keys, db={key: 4, "io": "exponential(1ms)", "fail": "10%"})
    assert failed_share(run) == about(failed) and measured("incomplete", run) == about(incomplete, 1800)


def test_a_claim_counts_the_incomplete_answers_of_its_period():
    expect = [{"that": "incomplete < 1%", "before": "4s"}, {"that": "users.incomplete > 99%", "after": "6s"}]
    failures = {"x": {"at": "5s", "crash": "db-s1"}}
    run = run_of({"scatter": "db", "need": 1}, db={"shards": 2, "io": "1ms"}, failures=failures, expect=expect)
    assert [measured("incomplete", run, span) for span in ((0.0, 4.0), (6.0, 10.0))] == [0.0, 1.0]


def test_a_broadcast_reaches_each_instance_once_whatever_the_balancer():
    policy = {"calls": {"balance": "random", "subset": {"random": {"size": 1}}}}
    run = run_of({"broadcast": "db"}, db={"instances": 70, "io": "1ms"}, defaults=policy)
    assert {run.scope("instance", f"db-{n}").cohort.offered for n in range(1, 71)} == {users(run).cohort.offered}


@pytest.mark.parametrize("keys", [{}, {"need": 1, "rest": "cancel"}, {"need": 3, "rest": "continue"}, {"need": 1}])
def test_the_calculated_latency_of_a_broadcast_is_that_of_the_instances_that_it_waits_for(keys):
    network = {"regions": {"us": ["a"], "eu": ["b"]}, "across_regions": {"latency": "40ms"}}
    api, db = {"instances": {"us": 1, "eu": 1}}, {"instances": {"us": 3, "eu": 1}, "io": "1ms"}
    model = scenario_of({"broadcast": "db"} | keys, api=api, db=db, network=network).resolve("baseline")
    assert explain(model).sources[0].latency_s == pytest.approx(users(simulate(model)).latency.mean_s, rel=0.01)


@pytest.mark.parametrize("crashed, failed", [("db-1", 0.0), (["db-1", "db-2"], 1.0)])
def test_a_broadcast_follows_the_callers_view(crashed, failed):
    step, failures = {"broadcast": "db", "health": "haproxy@2.6"}, {"x": {"at": "0s", "crash": crashed}}
    run = run_of(step, db={"instances": 2, "io": "1ms"}, failures=failures, run={"duration": "12s", "warmup": "10s"})
    assert failed_share(run) == failed


def test_a_scatter_reaches_each_primary_of_a_redis_cluster_also_after_a_failover():
    stores = {"db": {"redis": {"shards": 3, "replicas": 1, "node_timeout": "1s"}}}
    failures = {"x": {"at": "1s", "crash": "db-2"}}
    run = run_of({"scatter": "db.get"}, stores=stores, failures=failures, run={"duration": "12s", "warmup": "10s"})
    served = [run.scope("instance", f"db-{n}").cohort.outcomes["ok"] / users(run).cohort.offered for n in range(1, 7)]
    assert served == [1, 0, 1, 0, 1, 0]


def transfer(*more, **parts):
    each = {"scatter": "db", "keys": 2, "steps": [{"transaction": {"store": "db", "steps": [{"effect": "entry"}]}}]}
    step = {"two_phase_commit": {"stores": ["db"], "steps": [each, *more]}}
    return scenario_of(step, stores={"db": {"postgres": {"shards": 12, "replicas": 0}}}, **parts).resolve("baseline")


def test_a_two_phase_commit_involves_only_the_shards_of_its_keys():
    run = simulate(model := transfer())
    participants = sum(calls(run, "write")) / users(run).cohort.offered / 2
    assert 2 - participants == about(1 / 12) and failed_share(run) == 0
    assert effect_totals([run])["entry"].occurrences == pytest.approx(participants * users(run).cohort.offered)
    assert measured("duplicates", run) == 0  # the entry of each shard is an item of its own
    writes = sum(one.rate_per_s for one in explain(model).endpoints if one.name.endswith(".write"))
    assert writes == pytest.approx(400 * (2 - 1 / 12), rel=1e-4)


def test_an_aborted_two_phase_commit_leaves_nothing_on_any_shard():
    assert measured("duplicates", simulate(transfer({"fail": "100%"}))) == 0


def test_the_builder_has_the_steps():
    run = run_of(sim.build.scatter("db", keys=1), db={"shards": 3, "io": "1ms"})
    assert calls(run) == calls(run_of({"call": "db"}, db={"shards": 3, "io": "1ms"}))


@pytest.mark.parametrize("keys", [{"balance": "random"}, {"subset": "random"}, {"cache": {"local": {"entries": 5}}}])
def test_a_policy_that_a_broadcast_ignores_gets_a_note(keys):
    (note,) = scenario_of({"broadcast": "db"} | keys, db={"instances": 2, "io": "1ms"}).notes
    assert "calls them all" in str(note)
