"""Small regression tests of the faults that the test of all pairs has found, and of their siblings."""

import pytest

from sim.core.errors import ScenarioErrors
from sim.engine import simulate
from sim.scenario import load_text
from sim.scenario.diagnostics import scenario_notes

SYSTEM = """
run: {duration: 2s, warmup: 0s, drain: 1s}
services:
  front: {steps: [{call: api}]}
  api: {instances: 2, steps: [{cpu: 1ms}]}
traffic: {users: {to: front, arrivals: constant(5/s), keys: {user: uniform(3)}}}
"""
MIRRORED = "services.front.calls.api.mirror={to: copy}", "services.copy={steps: [{cpu: 1ms}]}"


def scenario(*changes):
    return load_text(SYSTEM, "found.yaml", changes)


def run_without_errors(*changes):
    run = simulate(scenario(*changes).resolve("baseline"))
    counts = run.scope("source", "users").cohort
    assert counts.outcomes["ok"] == counts.offered > 0
    return run


@pytest.mark.parametrize(
    "fault, targets",
    [
        ("slow: api, factor: 0.5", {"api-s1", "api-s2"}),
        ("dns_outage: api", {"api-s1", "api-s2"}),
        ("rolling_restart: api, every: 100ms", {"api-s1-1", "api-s1-2", "api-s2-1", "api-s2-2"}),
    ],
)
def test_a_fault_of_a_service_strikes_all_its_shards(fault, targets):
    loaded = scenario("services.api.shards=2", "network.transport=tcp", f"failures.x={{at: 1s, for: 100ms, {fault}}}")
    assert {one.target for one in loaded.resolve("baseline").faults} == targets


def test_a_caller_finds_its_mirror_through_the_mirrors_own_registry():
    assert run_without_errors(*MIRRORED, "services.copy.registry=dns").scope("service", "copy").total.outcomes["ok"]


@pytest.mark.parametrize(
    "changes",
    [
        ("network.transport=tcp", "failures.x={at: 0s, dns_outage: copy}"),
        ("failures.x={at: 1s, loss: 50%, to: {node: copy-host-1}}",),
        ("network.same_zone={latency: 1ms, bandwidth: 1MB/s}", "services.copy.request=1MB"),
        ("services.copy.steps=[{call: api}]", "services.copy.calls.api.cache={local: {entries: 9}}"),
        ("services.copy.steps=[{call: api, by: item, balance: ring_hash}]", "traffic.users.keys.item=uniform(9)"),
    ],
    ids=["dns outage", "loss", "size", "cache", "named key"],
)
def test_what_only_mirrored_calls_reach_has_an_effect(changes):
    assert scenario(*MIRRORED, *changes).notes == scenario(*MIRRORED).notes


@pytest.mark.parametrize(
    "setting",
    [
        "services.front.batch={size: 2, wait: 1ms, takes: 1ms}",
        "services.front.leader_elected=votes",
        "rollouts.v2={at: 1s, service: front, change: {cpu: 1ms}}",
    ],
)
def test_a_relay_works_where_steps_are_added_to_every_endpoint(setting):
    endpoints = """{main: [{transaction: {store: db, steps: [{effect: order}, {outbox: front.relay}]}}],
                    relay: [{relay: {store: db, every: 100ms, steps: [{call: api}]}}]}"""
    changes = "services.front.steps=null", f"services.front.endpoints={endpoints}", setting
    run = simulate(scenario("stores={db: postgres, votes: etcd}", *changes).resolve("baseline"))
    assert run.scope("service", "api").total.outcomes["ok"] >= run.scope("source", "users").cohort.outcomes["ok"] > 0


@pytest.mark.parametrize("mode", ["row", "exclusive"])
def test_a_guard_accepts_the_holder_of_a_database_lock(mode):
    run = run_without_errors(
        "stores.db=postgres",
        f"services.front.steps=[{{lock: {{store: db, key: rows, mode: {mode}, steps: [{{call: api}}]}}}}]",
        "services.api.steps=[{guard: {resource: ledger, fencing: true}}]",
    )
    assert {line.event for line in run.journal if line.component == "ledger"} == {"accepted"}


@pytest.mark.parametrize("subset", ["{shards: {size: 1}}", "{cells: {count: 2}}", "{shuffle: {size: 1}}"])
@pytest.mark.parametrize("fewest", [1, 2])
def test_an_autoscaler_that_can_empty_the_subset_of_a_key_gets_a_warning(subset, fewest):
    scaled = f"services.api.autoscale={{kubernetes: {{min: {fewest}, max: 4, cpu: 50%}}}}"
    notes = scenario_notes(scenario(scaled, f"services.front.calls.api.subset={subset}"))
    assert any("keys without a server" in str(note) for note in notes) == (fewest == 1)


def test_a_broadcast_to_a_function_gets_a_warning():
    loaded = scenario("services.f={cpu: 1ms, autoscale: {lambda: {max: 4}}}", "services.api.steps=[{broadcast: f}]")
    assert any("api broadcasts to the function f" in str(note) for note in scenario_notes(loaded))


def test_a_declared_store_without_locks_is_not_called_unknown():
    with pytest.raises(ScenarioErrors, match="got db, which does not support locks"):
        scenario("stores.db=cassandra", "services.api.steps=[{lock: {store: db, key: k, steps: [{call: db.read}]}}]")


def test_cassandra_does_not_advise_the_number_of_members_that_it_has():
    with pytest.raises(ScenarioErrors, match="write more members, more nodes there, or replication_factor: 2"):
        scenario(
            "network={regions: {eu: [a, c, default], us: [b]}, across_regions: {latency: 5ms}}",
            "nodes.data={count: 6, zones: [a, b, c]}",
            "stores.db={cassandra: {nodes: data, members: 6}}",
            "services.api.steps=[{call: db.read}]",
        )


@pytest.mark.parametrize(
    "policy, has_note", [("eject=linkerd", False), ("health=haproxy@2.6", False), ("timeout=1s", True)]
)
def test_zone_aware_routing_in_one_zone_still_has_its_panic_threshold(policy, has_note):
    changes = (f"services.front.calls.api.{one}" for one in (policy, "locality={zone_aware: {servers: 1}}"))
    assert any("callers in several zones" in str(note) for note in scenario(*changes).notes) == has_note
