"""A sharded part can be named wherever a plain one can, and its locks and idempotency keys move with its data."""

import pytest

import sim
from sim.scenario.editing.references import with_renamed_part
from tests.systems.sharding.sharded import calls, failed_share, measures_of, run_of, scenario_of, users

DB, KEYED = {"shards": 3, "io": "1ms"}, {"key": "zipf(100)"}
SQL = {"db": {"postgres": {"shards": 3, "replicas": 0}}}
QUEUES = {"kafka": "topics", "rabbitmq": "queues", "sqs": "queues"}
MOVE = {"move": {"at": "1s", "service": "db", "reshard": {"dedicated": 1, "data": "1MB", "pause": "100ms"}}}
"""Moves key 0 to a shard of its own."""


def measured_calls(run, endpoint="main"):
    return [run.scope("endpoint", f"db-s{number}.{endpoint}").cohort.offered for number in (1, 2, 3)]


@pytest.fixture(scope="module")
def by_step():
    """The requests that each shard gets from a `call` step."""
    return measured_calls(run_of({"call": "db"}, db=DB, users=KEYED))


def test_a_mirror_reaches_the_shard_of_the_key(by_step):
    assert measured_calls(run_of({"io": "5ms"}, db=DB, users=KEYED | {"mirror": {"to": "db"}})) == by_step
    run = run_of({"io": "5ms"}, stores=SQL, users=KEYED | {"mirror": {"to": "db.read"}})
    assert measured_calls(run, "read") == by_step


@pytest.mark.parametrize("broker, how", [*((kind, {}) for kind in QUEUES), ("kafka", {"group": "g"})])
def test_each_shard_consumes_the_messages_of_its_keys(broker, how, by_step):
    parts = {"db": DB | {"consume": {"q.jobs": how}}, "stores": {"q": {broker: {QUEUES[broker]: {"jobs": {}}}}}}
    scenario = scenario_of({"publish": "q.jobs"}, users=KEYED, **parts)
    results = sim.run(scenario, replications=1, workers=1)
    assert measured_calls(results.runs[0]) == by_step and results.runs[0].scope("done", "users").unsuccessful_count == 0
    assert "q.jobs" in str(sim.explain(scenario))


def test_shards_cannot_compete_with_another_consumer():
    consumer = {"consume": {"q.jobs": {}}, "io": "1ms"}
    services = {"api": {"steps": [{"publish": "q.jobs"}]}, "db": DB | consumer, "other": consumer}
    with pytest.raises(sim.DsimError, match="db and other compete for these messages"):
        scenario_of(services=services, stores={"q": {"sqs": {"queues": {"jobs": {}}}}})


def test_a_saga_logs_on_the_shard_of_its_key(by_step):
    run = run_of({"saga": {"log": "db", "stages": [{"steps": [{"effect": "x"}]}]}}, stores=SQL, users=KEYED)
    assert measured_calls(run, "write") == [2 * count for count in by_step]


def outbox(every="100ms", then=None, name="api"):
    main = [{"transaction": {"store": "db", "steps": [{"outbox": f"{name}.relay"}]}}]
    relay = [{"relay": {"store": "db", "every": every, "steps": [then or {"effect": "sent"}]}}]
    return {"endpoints": {"main": main, "relay": relay}}


@pytest.mark.parametrize("api", [{}, {"shards": 2}])
def test_each_shard_has_its_own_relay(api, by_step):
    services = {"api": outbox(then={"call": "mail"}) | api, "mail": {"steps": [{"effect": "sent"}]}}
    parts = {"services": services, "stores": SQL, "users": KEYED | {"timeout": "1s"}}
    parts["run"] = {"duration": "10s", "warmup": "0s", "drain": "2s"}
    assert run_of(**parts).scope("service", "mail").cohort.offered == sum(by_step)
    run = run_of(**parts, failures={"x": {"at": "0s", "crash": "db-s2"}})
    assert run.scope("service", "mail").cohort.offered == by_step[0] + by_step[2]


def test_relays_poll_with_independent_phases():
    names = ["api", "b", "c", "d"]
    services = {
        name: outbox("1s", to and {"call": to}, name) for name, to in zip(names, [*names[1:], None], strict=True)
    }
    parts = {"stores": {"db": {"postgres": {"replicas": 0}}}, "users": {"arrivals": "poisson(5/s)"}}
    measures = measures_of(services=services, replications=16, effects={"at_least_once": ["sent"]}, **parts)
    assert measures["consistent_mean_s"].value == pytest.approx(
        4 * 0.5, abs=4 * (3 / 12 / 16) ** 0.5
    )  # in lockstep: 3.5 s


def test_direct_traffic_follows_a_resharding_and_waits_for_the_cut_over():
    run = run_of(db={"shards": 1, "io": "1ms"}, users={"to": "db", "key": "uniform(1)"}, rollouts=MOVE)
    assert calls(run) == pytest.approx([204, 1796], abs=2) and failed_share(run) == 0
    assert users(run).latency.quantile_s(1.0) == pytest.approx(0.1, abs=0.01)


@pytest.mark.parametrize("mode", ["row", "optimistic"])
def test_a_row_lock_stays_exclusive_while_its_row_moves(mode):
    lock = {"store": "db", "key": "t", "mode": mode, "wait": "100ms", "attempts": 1, "steps": [{"io": "5s"}]}
    parts = {"stores": SQL, "rollouts": MOVE, "run": {"duration": "3s", "warmup": "0s", "drain": "6s"}}
    run = run_of({"lock": lock}, users={"key": "uniform(1)", "arrivals": "constant(5/s)"}, **parts)
    assert calls(run, "transaction")[3] > 0 and users(run).cohort.offered - users(run).unsuccessful_count == 1


@pytest.mark.parametrize("moving", ["postgres", "memcached", "service"])
def test_a_retry_finds_its_idempotency_key_after_a_resharding(moving):
    store = "sql" if moving == "service" else "db"
    steps = [{"idempotent": {"store": store, "steps": [{"effect": "charge"}]}}, {"fail": "50%"}]
    retry = {"attempts": 2, "backoff": {"initial": "500ms", "jitter": "none"}}
    parts = {"users": {"key": "uniform(1)", "retry": retry}, "rollouts": MOVE, "run": {"duration": "2s"}}
    if moving == "service":
        measures = measures_of({"call": "db"}, db={"shards": 1, "steps": steps}, stores={"sql": "postgres"}, **parts)
    else:
        measures = measures_of(*steps, stores={"db": {moving: {"shards": 1}}}, **parts)
    assert measures["duplicated_effects"].value == 0


WORLD = {
    "network": {"regions": {"eu": ["a", "b"], "us": ["c", "d"]}, "across_regions": {"latency": "40ms"}},
    "nodes": {"data": {"count": 8, "zones": ["a", "b", "c", "d"]}},
}


@pytest.mark.parametrize("kind, endpoint", [("postgres", "read"), ("redis", "get")])
@pytest.mark.parametrize("place, zones", [({"leader_zone": "d"}, {"d"}), ({"leader_region": "us"}, {"c", "d"})])
def test_primaries_are_where_they_are_asked_for_and_their_replicas_elsewhere(kind, endpoint, place, zones):
    store = {kind: {"nodes": "data", "shards": 4, "replicas": 1} | place}
    model = scenario_of({"call": f"db.{endpoint}"}, stores={"db": store}, **WORLD).resolve("baseline")
    zone_of = {node.name: node.zone for node in model.nodes}
    found = [zone_of[one.node] for part in model.services[1:] if "dcs" not in part.name for one in part.instances]
    shards = [found[n::4] if kind == "redis" else found[2 * n : 2 * n + 2] for n in range(4)]
    assert {primary for primary, _ in shards} == zones and all(primary != replica for primary, replica in shards)


@pytest.mark.parametrize("kind", ["postgres", "redis", "etcd", "consul"])
def test_a_region_without_nodes_cannot_have_the_primary(kind):
    with pytest.raises(sim.DsimError, match=r"leader_region.*asia"):
        scenario_of({"io": "1ms"}, stores={"db": {kind: {"nodes": "data", "leader_region": "asia"}}}, **WORLD)


def test_an_error_in_a_step_does_not_make_the_steps_inside_it_look_missing():
    saga = {"saga": {"log": "typo", "stages": [{"steps": [{"read_model": {"outdate": "index"}}]}]}}
    with pytest.raises(sim.DsimError, match="typo") as caught:
        scenario_of(saga, {"read_model": {"update": "index"}}, {"read_model": {"read": "index"}})
    assert "must be outdated" not in str(caught.value)


LOOKALIKE = """
services: {api: {steps: [{call: NAME}]}, NAME: {io: 1ms}}
traffic: {users: {to: api, arrivals: poisson(1/s)}}
"""


@pytest.mark.parametrize("name", ["other", "db-s1"])
@pytest.mark.parametrize(
    "changes",
    [
        {"failures.f": "{at: 1s, slow: db, factor: 0.5}"},
        {"failures.f": "{at: 1s, rolling_restart: db}"},
    ],
    ids=["slow", "rolling restart"],
)
def test_a_name_like_a_shards_does_not_make_a_group(name, changes):
    with pytest.raises(sim.DsimError, match=r"\bdb\b"):
        sim.load_text(LOOKALIKE.replace("NAME", name), "lookalike.yaml", changes)


@pytest.mark.parametrize("name", ["other", "db-s1"])
def test_a_call_policy_does_not_apply_to_a_name_like_a_shards(name):
    changes = {"services.db": "{io: 1ms}", "services.api.calls.db": "{timeout: 1s}"}
    assert "services.api.calls.db" in str(
        sim.load_text(LOOKALIKE.replace("NAME", name), "lookalike.yaml", changes).notes
    )


def test_renaming_a_service_spares_one_that_is_named_like_its_shard():
    def document(name):
        return {"services": {"api": {"steps": [{"call": name}, {"call": "db-s1.main"}]}, name: {}, "db-s1": {}}}

    assert with_renamed_part(document("db"), "services", "db", "orders") == document("orders")


def test_results_know_which_shards_copy_data():
    results = sim.run(scenario_of({"call": "db"}, db=DB, users=KEYED, rollouts=MOVE), replications=1, workers=1)
    assert results.models["baseline"].copying_shards == {"db-s1", "db-s2", "db-s3", "db-s4"}
