"""Requests reach the shards of their keys, and each shard has its own servers, policies and faults."""

from collections import Counter

import numpy as np
import pytest

from sim.core.errors import DsimError
from sim.engine import simulate
from sim.scenario.analysis import explain
from sim.scenario.editing.references import with_renamed_part
from sim.systems.sharding.maps import request_shares
from sim.ui.report.diagrams.boxes import call_graph, diagram_boxes, stack_shards
from tests.systems.sharding.sharded import calls, failed_share, map_of, run_of, scenario_of, users

CALL, DB = {"call": "db"}, {"shards": 4, "io": "1ms"}
POSTGRES = {"db": {"postgres": {"shards": 4}}}


@pytest.mark.parametrize("by", ["directory", "modulo", "ring", "range"])
@pytest.mark.parametrize(
    "to, key", [("api", "zipf(100000)"), ("db", "zipf(20)"), ("api", "sequential(99)"), ("db", "")]
)
def test_shards_get_the_shares_that_the_analysis_predicts(by, to, key):
    db = DB | {"shards": {"count": 3, "by": by, "dedicated": 1}}
    scenario = scenario_of(CALL, db=db, users={"to": to} | ({"key": key} if key else {}))
    model = scenario.resolve("baseline")
    counts, shares = np.array(calls(simulate(model))), request_shares(map_of(scenario), model.sources[0].keys)
    assert (abs(counts - counts.sum() * shares) <= 4 * np.sqrt(counts.sum() * shares * (1 - shares))).all()
    rates = [one.rate_per_s for one in explain(model).endpoints if one.name.startswith("db")]
    assert rates == pytest.approx(200 * shares)


def test_sequential_keys_all_reach_the_last_range():
    run = run_of(CALL, db=DB | {"shards": {"count": 3, "by": "range"}}, users={"key": "sequential(1000)"})
    assert calls(run) == [0, 0, users(run).cohort.offered]


def test_a_breaker_opens_only_for_the_shard_that_is_down():
    step = CALL | {"breaker": {"resilience4j": {"window": 20, "failures": "10%"}}}
    run = run_of(step, db=DB | {"instances": 2}, failures={"x": {"at": "0s", "crash": "db-s2"}})
    healthy = calls(run_of(step, db=DB))
    assert users(run).unsuccessful_count == healthy[1] and calls(run)[1] <= 21


def test_a_shard_fails_over_alone():
    stores = {"db": {"postgres": {"shards": 4, "ttl": "3s", "loop_wait": "1s", "retry_timeout": "1s"}}}
    failures = {"x": {"at": "1s", "crash": {"leader": "db-s3"}}}
    run = run_of({"call": "db.write"}, stores=stores, failures=failures, run={"duration": "20s"})
    assert [one.call.to.service for one in run.scopes if one.kind == "call" and one.unsuccessful_count] == ["db-s3"]
    assert [run.scope("instance", f"db-s{n}-2").total.outcomes["ok"] > 0 for n in (2, 3)] == [False, True]


@pytest.mark.parametrize("count", [3, 18])
def test_primaries_and_replicas_are_spread_over_zones(count):
    stores, nodes = (
        {"db": {"postgres": {"shards": 6, "replicas": 2, "nodes": "n"}}},
        {"n": {"count": count, "zones": [*"abc"]}},
    )
    model = scenario_of({"call": "db.read"}, stores=stores, nodes=nodes).resolve("baseline")
    zone_of = {node.name: node.zone for node in model.nodes}
    hosts = [[zone_of[one.node] for one in service.instances] for service in model.services if service.log]
    assert set(Counter(own[0] for own in hosts).values()) == {2} and all(len(set(own)) == 3 for own in hosts)


def test_an_override_or_a_policy_can_name_one_shard():
    scenario = scenario_of(CALL, db=DB, api={"calls": {"db": {"timeout": "1s"}, "db-s2": {"timeout": "2s"}}})
    api, *shards = scenario.resolve("baseline", {"services.db-s3.instances": 5}).services
    assert [len(shard.instances) for shard in shards] == [1, 1, 5, 1] and not scenario.notes
    assert [call.policy.timeout_s for (call,) in api.steps[0].branches] == [1, 2, 1, 1]


def test_a_transaction_stays_on_its_shard():
    run = run_of(
        {"lock": {"store": "db", "key": "rows", "steps": [{"call": "db.write"}]}},
        stores=POSTGRES,
        users={"arrivals": "constant(10/s)"},
    )
    assert calls(run, "transaction") == calls(run, "write") and min(calls(run, "write")) > 0 == failed_share(run)


def test_a_sharded_cache_has_each_key_once():
    step, stores = CALL | {"cache": {"shared": {"in": "cache"}}}, {"cache": {"memcached": {"shards": 3}}}
    assert sum(calls(run_of(step, db=DB, stores=stores, users={"key": "uniform(50)"}))) == 50


def test_the_analysis_predicts_the_cache_misses_of_each_shard():
    step, stores = CALL | {"cache": {"shared": {"in": "cache", "ttl": "1s"}}}, {"cache": "memcached"}
    keys = {"key": "zipf(200)", "arrivals": "poisson(200/s)"}
    model = scenario_of(step, db=DB, stores=stores, users=keys, run={"duration": "100s"}).resolve("baseline")
    expected = np.array([100 * one.rate_per_s for one in explain(model).endpoints if one.name.startswith("db")])
    assert (abs(calls(simulate(model)) - expected) < 4 * np.sqrt(expected)).all()


def test_the_diagram_stacks_shards():
    model = scenario_of({"call": "db.read"}, stores=POSTGRES).resolve("baseline")
    boxes, graph = stack_shards(model, diagram_boxes(model, explain(model)), call_graph(model, explain(model)))
    assert [(box.name, box.count) for box in boxes.values()] == [("users", 1), ("api", 1), ("db", 4)]
    assert graph["service api"]["service db"]["rate_per_s"] == pytest.approx(200)


def test_renaming_follows_shards():
    def document(name):
        return {"steps": [{"scatter": f"{name}.read"}], "crash": [f"{name}-s2-1", {"leader": f"{name}-s1"}]}

    assert with_renamed_part(document("db"), "stores", "db", "orders") == document("orders")


RESHARD = {"x": {"at": "1s", "service": "db", "reshard": {"shards": 5, "data": "1MB"}}}


@pytest.mark.parametrize(
    "step, parts, message",
    [
        (CALL, {"db": DB | {"shards": 0}}, "from 1 to 256"),
        ({"call": "db.nope"}, {}, "must be db.main"),
        ({"call": "dbb"}, {}, "did you mean db\\?"),
        ({"scatter": "db", "need": 5}, {}, "must be at most 4"),
        ({"scatter": "db", "need": "0%"}, {}, "a share such as 90%"),
        ({"scatter": "db", "steps": [], "timeout": "1s"}, {}, "the steps make the calls"),
        (CALL, {"users": {"to": "db", "long_lived": {}}}, "cannot call directly with long-lived connections"),
        (CALL, {"users": {"tenants": "sequential(9)"}}, "never repeat"),
        (CALL, {"db": {"io": "1ms"}, "rollouts": RESHARD}, "shards: 1"),
        (CALL, {"stores": {"db-s9": "postgres"}}, "must be db-s1 to db-s4"),
        ({"broadcast": "db.read"}, {"db": None, "stores": POSTGRES}, "write scatter"),
    ],
)
def test_mistakes_are_explained(step, parts, message):
    with pytest.raises(DsimError, match=message):
        scenario_of(step, **{"db": DB} | parts)


def test_a_purge_reaches_the_cache_of_the_keys_shard():
    cached = {"call": "origin", "cache": {"local": {"entries": 100}}}
    services = {
        "api": {"steps": [CALL, {"purge": "db"}]},
        "db": {"shards": 3, "steps": [cached]},
        "origin": {"io": "1ms"},
    }
    run = run_of(services=services, users={"key": "uniform(20)"})
    assert run.scope("service", "origin").cohort.offered == users(run).cohort.offered
