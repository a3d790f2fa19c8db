"""A resource in one region is held only by the flows that are served there."""

import pytest

import sim
from sim.answer.tables import Tables
from sim.answer.tables.holders import Holder
from sim.experiment.selection.activity import activities
from sim.experiment.selection.holders import Holdings
from sim.experiment.selection.resources import measured_families, worker_family
from sim.experiment.selection.use import Use

SYSTEM = """
run: {duration: 10s, warmup: 1s, replications: 1}
network: {regions: {eu: [eu-a], us: [us-a]}, across_regions: {latency: 40ms}}
stores:
  db: {postgres: {per: region, cores: 1, read_cpu: 5ms}}
  hot: {redis: {per: region, cores: 1}}
  jobs: {rabbitmq: {per: region, queues: {index: {}}}}
services:
  api:
    instances: {eu: 1, us: 1}
    cores: 1
    steps: [{cpu: 5ms}, {call: hot.get}, {call: db.read}, {publish: jobs.index}]
  indexer:
    instances: {eu: 1, us: 1}
    cores: 1
    concurrency: {threads: {workers: 4}}
    consume: {jobs.index: {}}
    steps: [{cpu: 3ms}, {io: 60ms}, {call: db.write}, {lock: {store: db, key: row, steps: [{io: 2ms}]}}]
traffic:
  paris: {to: api, from: {region: eu}, arrivals: constant(36/s), timeout: 1s}
  texas: {to: api, from: {region: us}, arrivals: constant(4/s), timeout: 1s}
"""
FLOWS = {
    "eu": {"paris → api.main", "jobs-eu.index → indexer.main"},
    "us": {"texas → api.main", "jobs-us.index → indexer.main"},
}


def simulate(*overrides: str) -> sim.Results:
    return sim.run(sim.load_text(SYSTEM, "holders.yaml", overrides), workers=1)


def held_shares(results: sim.Results, place: str) -> dict[tuple[str, str], float]:
    """Return the shares above 0.1 % by (resource, flow), for the single resources whose names contain `place`."""
    runs, outline, found = results.of("baseline"), results.models["baseline"], {}
    for family in measured_families(runs, outline):
        for member, key in family.members.items():
            use = Holdings(Use.of(family, activities(runs, outline), [member]))
            if place in str(key) and use.held:
                shares = {(str(key), flow): share.held / use.held for flow, share in use.by_flow.items()}
                found |= {name: share for name, share in shares.items() if share > 0.001}
    assert found
    return found


def holder(results: sim.Results, resource: str) -> Holder:
    (row,) = (row for row in Tables(results, ["baseline"]).resource_rows if row.resource == resource)
    return row.holder


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return simulate()


@pytest.mark.parametrize("place", ["indexer-1", "api-1", "api-host-1", "hot-1", "db-eu", "jobs-eu", "db-us", "jobs-us"])
def test_a_resource_is_held_only_by_the_flows_of_its_region(results: sim.Results, place: str) -> None:
    assert {flow for _, flow in held_shares(results, place)} <= FLOWS["us" if "us" in place else "eu"]


def test_the_table_names_the_queue_of_each_consumer(results: sim.Results) -> None:
    assert holder(results, "workers of indexer-2").flow.startswith("jobs-us.index")


@pytest.mark.slow
def test_the_lock_of_each_copy_is_held_by_the_users_of_its_region() -> None:
    step = "{lock: {store: locks, key: order, steps: [{io: 20ms}]}}"
    results = simulate(
        "stores.locks={etcd: {per: region}}",
        f"services.api.steps=[{step}, {{publish: jobs.index}}]",
        f"services.indexer.steps=[{step.replace('order', 'index')}]",
        "traffic.texas.arrivals=constant(30/s)",
    )
    assert held_shares(results, "order at locks-us") == {
        ("lock on order at locks-us", "texas → api.main"): pytest.approx(1.0)
    }
    assert holder(results, "lock on order at locks-us") == ("texas", pytest.approx(1.0), False)


def test_the_queue_of_a_lost_region_holds_nothing_in_the_other() -> None:
    results = simulate("failures.lost={at: 5s, outage: {region: us}}", "traffic.texas.arrivals=constant(30/s)")
    outline = results.models["baseline"]
    use = Use.of(worker_family(outline.service("indexer")), activities(results.runs, outline), ["indexer-1"])
    assert [flow for flow, share in Holdings(use).by_flow.items() if share.held > 0.001] == [
        "jobs-eu.index → indexer.main"
    ]


def test_users_without_instances_in_their_region_hold_those_of_another() -> None:
    results = simulate("services.api.instances={eu: 1}")
    assert held_shares(results, "CPU of api")["CPU of api-1", "texas → api.main"] == pytest.approx(0.1, abs=0.01)


def test_calls_that_go_to_all_regions_share_an_instance_with_the_messages_of_its_own() -> None:
    web = "services.web={region: us, steps: [{call: indexer}]}", "traffic.texas.to=web"
    results = simulate(*web, "network.across_regions.latency=0.1ms")
    shares = {flow: share for (_, flow), share in held_shares(results, "workers of indexer-1").items()}
    # Half of the 4 calls per second meet 36 messages per second, and all of them take equally long.
    assert shares == pytest.approx({"jobs-eu.index → indexer.main": 36 / 38, "texas → web.main": 2 / 38}, abs=0.01)
