"""Resharding copies at its rate, pauses only what moves, redirects old clients, and survives faults."""

import pytest

import sim
from sim.answer.findings.releases import summarize_releases
from tests.systems.sharding.sharded import calls, failed_share, run_of, scenario_of, users

CALL, DB = {"call": "db"}, {"shards": 1, "cpu": "1ms", "scheduler": "none"}


def rollout(at="1s", **settings):
    return {"at": at, "service": "db", "reshard": {"data": "200MB", "chunk": "50MB"} | settings}


def times_s(run, event):
    return [line.time_s for line in run.logged(event)]


def test_chunks_are_copied_at_the_rate_and_each_client_is_redirected_once_for_each():
    parts = {"db": {"shards": 1, "io": "1ms"}, "api": {"instances": 3}, "rollouts": {"split": rollout(shards=2)}}
    results = sim.run(scenario_of(CALL, **parts), replications=1, workers=1)
    (run,), (summary,) = results.runs, summarize_releases(results, "baseline")
    assert times_s(run, "cut_over") + times_s(run, "resharded") == pytest.approx([2.0, 3.5, 4.0])
    assert calls(run, "copy_out") == [100, 0] and calls(run, "copy_in") == [0, 100] and failed_share(run) == 0
    assert summary.sentence == "split: moved 100MB in 3.0 s, with 2 cut-overs"
    parts["rollouts"]["split"]["reshard"]["pause"] = "0s"
    assert calls(run_of(CALL, **parts), "wrong_shard") == [6, 0]


def test_copying_competes_with_requests():
    run = run_of(CALL, db=DB, rollouts={"split": rollout(shards=2, pause="0s", cpu="9ms")})
    assert users(run).latency.quantile_s(0.99) == pytest.approx(0.002, rel=0.02)


@pytest.mark.parametrize("key, paused, moved", [("uniform(1)", 100, 1600), ("sequential(1)", 0, 0)])
def test_only_the_moved_tenant_is_paused_and_reaches_the_new_shard(key, paused, moved):
    run = run_of(CALL, db=DB, users={"key": key}, rollouts={"move": rollout(dedicated=1)})
    assert int(run.logged("resharded")[0].detail.split()[0]) == pytest.approx(paused, abs=1)
    assert calls(run)[1] == pytest.approx(moved, abs=1)
    assert (users(run).latency.quantile_s(0.99) > 0.4) == bool(paused)


@pytest.mark.parametrize("by", ["directory", "modulo", "ring", "range"])
def test_reshardings_run_in_turn_and_a_scatter_skips_empty_shards(by):
    rollouts = {"grow": rollout(shards=4, pause="0s"), "shrink": rollout("2s", shards=2, pause="0s")}
    plan, db = {"duration": "10s", "warmup": "9s"}, DB | {"shards": {"count": 1, "by": by}}
    run = run_of({"scatter": "db"}, db=db, rollouts=rollouts, run=plan)
    assert times_s(run, "resharding")[1] == times_s(run, "resharded")[0] and min(calls(run)) > 0
    assert [run.scope("service", f"db-s{n}").cohort.offered / users(run).cohort.offered for n in (1, 2, 3, 4)] == [
        1,
        1,
        0,
        0,
    ]


@pytest.mark.parametrize("shard", ["db-s1", "db-s2"])
@pytest.mark.parametrize("fault", ["crash", "pause"])
def test_copying_resumes_after_a_failover(fault, shard):
    run = run_of(
        {"call": "db.write", "timeout": "1s"},
        stores={"db": {"postgres": {"shards": 1}}},
        rollouts={"split": rollout(shards=2)},
        failures={"x": {"at": "1.502s", fault: {"leader": shard}}},
        run={"duration": "80s", "warmup": "70s"},
    )
    assert 20 < times_s(run, "resharded")[0] < 70 and failed_share(run) == 0
