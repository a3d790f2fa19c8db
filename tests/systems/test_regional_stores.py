"""Stores with `per: region`: every kind has a copy in each region, which only that region's instances use."""

import asyncio
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from typing import ClassVar

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine.observed.run import Run
from sim.model import Endpoint, Model, Service
from sim.scenario import Scenario
from sim.scenario.analysis.connections import connection_hazards
from sim.scenario.analysis.operational import analyse_model
from sim.scenario.diagnostics import scenario_notes
from sim.systems.base import STORES, RegistryScope
from sim.systems.stores.store import Store
from sim.ui.page.content.structure import build_structure, services_of_parts

SYSTEM = """
run: {duration: 4s, warmup: 1s, replications: 1, window: 1s}
network: {regions: {us: [us-a, us-b], eu: [eu-a]}, across_regions: {latency: 400ms}}
stores:
  data: {postgres: {per: region, replicas: 0}}
services:
  api: {instances: {us: 2, eu: 2}, steps: [{call: data.write}]}
traffic:
  users: {to: api, from: {region: {us: 75%, eu: 25%}}, arrivals: poisson(20/s), timeout: 2s}
"""
ONE_WAY_S = 0.4
LOCK = "{lock: {store: data, key: order, lease: 20s, steps: [{io: 1ms}]}}"
GUARD = "{guard: {resource: ledger, fencing: true}}"
GUARDED = LOCK.replace("{io: 1ms}", GUARD)
CACHED = "{cached: {in: data, hits: 50%, steps: [{io: 1ms}]}}"
PUBLISH = "{publish: data.jobs}"
USES = {
    "postgres": ("replicas: 1", "{call: data.write}"),
    "cassandra": ("", "{call: data.write}"),
    "etcd": ("", LOCK),
    "consul": ("", LOCK),
    "redlock": ("", LOCK),
    "redis": ("replicas: 1", CACHED),
    "memcached": ("shards: 2, data: {a: b}", CACHED),
    "kafka": ("topics: {jobs: {partitions: 4}}", PUBLISH),
    "rabbitmq": ("queues: {jobs: {}}", PUBLISH),
    "sqs": ("queues: {jobs: {}}", PUBLISH),
}
"""For each kind of store: its other keys, and a step that uses it."""
BROKERS = [kind for kind, (_, step) in USES.items() if step == PUBLISH]
WORKER = "services.worker={instances: {us: 1, eu: 2}, io: 1ms, consume: {data.jobs: {}}}"
OUTBOX = (
    "services.api.steps=[{transaction: {store: data, steps: [{outbox: relay}]}}]",
    "services.relay={instances: {us: 1, eu: 1}, calls: {mail: {locality: region}}}",
    "services.relay.steps=[{relay: {store: data, every: 50ms, steps: [{call: mail}]}}]",
    "services.mail={instances: {us: 1, eu: 1}, io: 1ms}",
)


def with_store(kind: str, keys: str | None = None, step: str = "") -> list[str]:
    keys, step = USES[kind][0] if keys is None else keys, step or USES[kind][1]
    consumer = [WORKER] if kind in BROKERS else []
    return [f"stores.data={{{kind}: {{per: region, {keys}}}}}", f"services.api.steps=[{step}]", *consumer]


def load(*overrides: str) -> Scenario:
    return sim.load_text(SYSTEM, "regional.yaml", overrides)


def model_of(*overrides: str) -> Model:
    return load(*overrides).resolve("baseline")


def simulate(*overrides: str) -> sim.Results:
    return sim.run(load(*overrides), workers=1)


def served(run: Run, *instances: str) -> int:
    return sum(run.scope("instance", name).cohort.offered for name in instances)


def measure(results: sim.Results, name: str, region: str) -> float:
    return float(results.select(flow="users", region=region).table([name])["value"].item())


def assert_stays_in_its_region(results: sim.Results) -> None:
    for region in ("us", "eu"):
        assert measure(results, "errors", region) == 0.0
        assert measure(results, "p99", region) < ONE_WAY_S


def test_a_guard_accepts_the_writes_of_all_regions_under_the_lock_of_one_copy() -> None:
    step = GUARDED.replace("store: data", "store: data-us")
    results = simulate(*with_store("etcd", "", step), "network.across_regions.latency=1ms")
    assert [measure(results, "errors", region) for region in ("us", "eu")] == [0.0, 0.0]


def test_every_kind_of_store_is_tested() -> None:
    assert set(USES) == {name for name, kind in STORES.items() if kind.__module__.startswith("sim.")}


@pytest.mark.quick
@pytest.mark.parametrize("kind", USES)
def test_each_copy_runs_in_its_region_with_all_its_helpers(kind: str) -> None:
    model = model_of(*with_store(kind))
    added = [service.name for service in model.services if service.name.startswith("data")]
    regions = {name: set(model.instance_regions(name).values()) for name in added}
    assert regions == {name: {name.split("-")[1]} for name in added}
    assert {"us", "eu"} == set.union(*regions.values())


@pytest.mark.parametrize(
    "overrides",
    [
        *map(with_store, USES),
        with_store("redis", "", LOCK),
        with_store("redis", "shards: 3"),
        with_store("postgres", "shards: 2, replicas: 0"),
        with_store("postgres", "replicas: 0", "{lock: {store: data, key: row, steps: [{call: data.write}]}}"),
        with_store("postgres", "replicas: 0", "{transaction: {store: data, steps: [{effect: pay}]}}"),
        with_store("postgres", "replicas: 0", "{saga: {log: data, stages: [{steps: [{effect: pay}]}]}}"),
        with_store("postgres", "shards: 2, replicas: 0", "{scatter: data.read}"),
        with_store("postgres", "replicas: 0", "{parallel: [{call: data.read}, {call: data.write}]}"),
        with_store("kafka", None, "{publish: data.jobs, confirm: false}"),
        [*with_store("redis", None, "{call: db, cache: {shared: {in: data}}}"), "services.db={io: 1ms}"],
        [
            *with_store("postgres", "replicas: 0", "{send: work}"),
            "services.api.channels={work: {}}",
            "services.api.workers={writers: {count: 1, range: work, steps: [{call: data.write}]}}",
        ],
        ["rollouts={v2: {at: 1s, service: api, change: {steps: [{call: data.read}]}}}"],
    ],
    ids=lambda overrides: " ".join(overrides[:2]),
)
def test_no_request_leaves_its_region(overrides: list[str]) -> None:
    assert_stays_in_its_region(simulate(*overrides))


@pytest.mark.parametrize("kind", USES)
def test_a_region_works_while_the_other_is_lost(kind: str) -> None:
    results = simulate(*with_store(kind), "failures={x: {at: 0s, outage: {region: us}}}")
    assert (measure(results, "errors", "us"), measure(results, "errors", "eu")) == (1.0, 0.0)


@pytest.mark.quick
@pytest.mark.parametrize("kind", BROKERS)
def test_consumers_get_the_messages_of_their_region(kind: str) -> None:
    (run,) = simulate(*with_store(kind)).runs
    assert served(run, "worker-1") == served(run, "api-1", "api-3") > 0
    assert served(run, "worker-2", "worker-3") == served(run, "api-2", "api-4") > 0


@pytest.mark.parametrize("kind", BROKERS)
def test_users_publish_to_the_copy_of_their_region(kind: str) -> None:
    overrides = *with_store(kind), "services.api=null", "traffic.users.to=data.jobs"
    results = simulate(*overrides)
    assert_stays_in_its_region(results)
    assert served(results.runs[0], "worker-1") > served(results.runs[0], "worker-2", "worker-3") > 0
    analysis = analyse_model(model := model_of(*overrides))
    assert analysis.times.source_latency(model.sources[0], analysis.mixes[0]).mean[0] < ONE_WAY_S / 10


def test_a_consumer_can_name_the_copy_of_another_region() -> None:
    archive = "services.archive={region: us, io: 1ms, consume: {data-eu.jobs: {}}}"
    (run,) = simulate(*with_store("kafka"), archive).runs
    assert served(run, "archive-1") == served(run, "api-2", "api-4") > 0


def test_a_caller_can_name_the_copy_of_another_region() -> None:
    results = simulate("services.api.steps=[{call: data.read}, {call: data-us.write}]")
    assert measure(results, "p50", "us") < ONE_WAY_S < 2 * ONE_WAY_S < measure(results, "p50", "eu")


def test_clients_in_a_zone_use_the_copy_of_its_region() -> None:
    model = model_of("traffic.users={to: data.read, from: {zone: eu-a}, arrivals: poisson(1/s)}")
    assert [target.service for target in model.sources[0].targets] == ["data-eu"]


@pytest.mark.parametrize("keys", ["replicas: 0", "replicas: 0, shards: 2"])
def test_each_copy_of_an_outbox_has_a_relay_in_its_region(keys: str) -> None:
    (run,) = simulate(with_store("postgres", keys)[0], *OUTBOX).runs
    assert served(run, "mail-1") == served(run, "api-1", "api-3") > 0
    assert served(run, "mail-2") == served(run, "api-2", "api-4") > 0


def test_each_region_elects_a_leader() -> None:
    elected = *with_store("etcd", "", "{io: 1ms}"), "services.api.leader_elected={store: data}", "run.warmup=2s"
    results = simulate(*elected, "traffic.users.arrivals=poisson(200/s)")
    for region in ("us", "eu"):  # one of two instances is on standby; 100 requests give a standard error of 0.05
        assert measure(results, "errors", region) == pytest.approx(0.5, abs=0.2)
    (run,) = simulate(*elected, "failures={x: {at: 3s, crash: {leader: api}}}").runs
    regions = model_of(*elected).instance_regions("api")
    assert sorted(regions[line.subject] for line in run.logged("down")) == ["eu", "us"]


def test_the_locks_of_two_regions_are_checked_separately() -> None:
    held = "{lock: {store: data, key: order, lease: 20s, steps: [{io: 30ms}]}}"
    (run,) = simulate(*with_store("etcd", "", held), "invariants=[linearizable, raft]").runs
    assert not run.violations


# Python


def read_data(request: sim.Request) -> Generator[object, str]:
    if (yield request.call("data.read")) != "ok":
        request.fail()


class RegionalCounter(sim.Process):
    """Fails if the counter of its region has not counted exactly its own requests."""

    def on_start(self) -> None:
        self.count, self.lock = 0, asyncio.Lock()

    async def main(self) -> None:
        async with self.lock:
            self.count += 1
            assert await self.redis("data").incr("requests") == self.count


class RegionalPublisher(sim.Process):
    async def main(self) -> None:
        await self.kafka("data").send("jobs", 1)
        await self.call("data", "jobs", 2)


def test_a_generator_calls_the_copy_of_its_region() -> None:
    handler = {"main": {"behaviour": read_data, "calls": ["data.read"]}}
    scenario = sim.load_text(
        SYSTEM, "regional.yaml", {"services.api": {"instances": {"us": 1, "eu": 1}, "endpoints": handler}}
    )
    assert_stays_in_its_region(sim.run(scenario, workers=1))


@pytest.mark.parametrize("keys", ["", "replicas: 1"])
def test_a_process_has_the_data_of_its_region(keys: str) -> None:
    api = "services.api={instances: {us: 1, eu: 1}, process: regional_counter}"
    assert_stays_in_its_region(simulate(with_store("redis", keys)[0], api))


def test_a_process_publishes_to_the_copy_of_its_region() -> None:
    api = "services.api={instances: {us: 1, eu: 1}, process: regional_publisher}"
    results = simulate(*with_store("kafka"), api, "network.regions.ap=[ap-a]")  # nothing runs in ap
    assert_stays_in_its_region(results)
    assert served(results.runs[0], "worker-1") == 2 * served(results.runs[0], "api-1")


@pytest.fixture
def plugin_store() -> Iterator[None]:
    @dataclass(frozen=True)
    class Ledger(Store):
        kind: ClassVar[str] = "ledger"

        def services(self, scope: RegistryScope) -> tuple[Service, ...]:
            return (scope.servers(2, None),)

        def endpoints(self) -> tuple[Endpoint, ...]:
            return (Endpoint("write", ()),)

    yield
    del STORES["ledger"]


@pytest.mark.usefixtures("plugin_store")
def test_the_store_of_a_plugin_needs_no_code() -> None:
    assert_stays_in_its_region(simulate("stores.data={ledger: {per: region}}"))


# Names


@pytest.mark.parametrize(
    "target, crashed",
    [
        ("data-eu-s1-2", {"data-eu-s1-2"}),
        ("data-eu-s1", {"data-eu-s1-1", "data-eu-s1-2"}),
        ("data-eu", {"data-eu-s1-1", "data-eu-s1-2"}),
        ("{leader: data}", {"data-us-s1-1", "data-eu-s1-1"}),
        ("{leader: data-us}", {"data-us-s1-1"}),
    ],
)
def test_a_fault_names_a_server_a_copy_or_all_copies(target: str, crashed: set[str]) -> None:
    (run,) = simulate(*with_store("postgres", "shards: 1"), f"failures={{x: {{at: 2s, crash: {target}}}}}").runs
    assert {line.subject for line in run.logged("down")} == crashed


def test_a_call_policy_for_the_store_applies_to_each_copy_unless_that_has_its_own() -> None:
    scenario = load("services.api.calls={data: {timeout: 1s}, data-eu.write: {timeout: 3s}}")
    (step,) = scenario.resolve("baseline").services[0].steps
    assert [call.policy.timeout_s for (call,) in step.branches] == [1.0, 3.0]
    assert not scenario_notes(scenario)


def test_a_copy_has_only_the_clients_of_its_region() -> None:
    pools = "services.api.calls={data: {transport: {tcp: {max_connections: 60}}}}"
    assert [hazard.fact for hazard in connection_hazards(model_of(pools)) if hazard.kind == "too_many"] == [
        f"An instance of data-{region} serves 100 connections, and 2 clients (api) may open 120"
        for region in ("us", "eu")
    ]
    (run,) = simulate("stores.data.postgres.replicas=1").runs
    assert {line.subject for line in run.logged("view") if line.detail.startswith("data-eu")} == {"api-2", "api-4"}


def test_an_override_changes_all_copies_or_one() -> None:
    model = model_of("stores.data.postgres.cores=2", "stores.data-eu.postgres.cores=8")
    assert {one.name: one.instances[0].cores for one in model.services[-2:]} == {"data-us": 2, "data-eu": 8}


@pytest.mark.quick
def test_each_copy_is_paid_for() -> None:
    priced = "stores.data.postgres+={cores: 2, stored: 100GB}", "prices={core: 10/month, storage: {data: 1/GB/month}}"
    one_copy = "stores.data.postgres+={per: null, region: us}"
    costs = [simulate(*priced, *more)._measured("baseline")["cost"].value for more in ((), (one_copy,))]
    assert costs[0] - costs[1] == pytest.approx(2 * 10 + 100)


def test_single_cache_servers_are_the_instances_of_one_service() -> None:
    model = model_of(*with_store("redis", ""))
    assert model.instance_regions("data") == {"data-1": "us", "data-2": "eu"}


# The analysis


def test_explain_gives_each_copy_the_load_of_its_region() -> None:
    archive = "stores.archive={postgres: {per: region, replicas: 0}}", "services.worker.io=null"
    model = model_of(*with_store("sqs"), *archive, "services.worker.steps=[{call: archive.write}]")
    loads = analyse_model(model).loads()
    rates = {call.callee: call.calls_per_s for call in loads.calls}
    assert [rates[name] for name in ("data-us.jobs", "data-eu.jobs")] == pytest.approx([15, 5])
    assert [rates[f"archive-{region}.write"] for region in ("us", "eu")] == pytest.approx([15, 5])
    assert max(call.attempt_s for call in loads.calls) < ONE_WAY_S / 10


@pytest.mark.parametrize("kind", USES)
def test_explain_shows_no_call_across_regions(kind: str) -> None:
    system = sim.explain(load(*with_store(kind))).system
    (store,) = (part for part in system.parts if part.name == "data")
    assert not system.crossings and store.copies == 2
    assert all(lock.is_per_region and not lock.round_trip_s for lock in system.locks)


def test_the_page_counts_the_copies_as_one_part() -> None:
    model = model_of(*with_store("postgres", "shards: 2, replicas: 0"))
    assert build_structure(model).to_dict()["copies"] == {"data-us": "data", "data-eu": "data"}
    assert services_of_parts(model)["data"] == ["data-us-s1", "data-us-s2", "data-eu-s1", "data-eu-s2"]


@pytest.mark.parametrize(
    "overrides, message",
    [
        (["stores.data.postgres.region=us"], "got region with per: region"),
        (["stores.data.postgres.primary=us"], "got primary with per: region"),
        (["stores.data.postgres.replicas=[eu]"], "got regions with per: region"),
        (["stores.data.postgres.per=zone"], "must be region"),
        (["services.api={steps: [{call: data.read}]}"], "api runs outside all regions; write e.g. region: us"),
        (["services.data-eu={io: 1ms}"], "got the name of the copy of data in eu"),
        (["services.api.steps.0.mirror={to: data.read}"], "must be one copy here; write e.g. data-us"),
        (["traffic.users={to: data.read, arrivals: poisson(1/s)}"], "these clients are not in them"),
        (["traffic.users+={to: data, workload: key_value}"], "a workload checks one of them"),
        (["nodes={db: {zones: [us-a]}}", "stores.data.postgres.nodes=db"], "none of its nodes is in eu"),
        (["registry={etcd: {per: region}}"], "one registry serves all regions"),
        ([*with_store("sqs"), "services.worker.instances={us: 1}"], "no consumer runs in eu"),
        ([*with_store("sqs"), "services.worker=null"], "write e.g. consume: {data.jobs:"),
        ([*with_store("sqs"), "services.worker={io: 1ms, consume: {data.jobs: {}}}"], "worker runs outside all"),
        ([*OUTBOX, "services.relay.instances={us: 1}"], "no relay reads the rows of data-eu"),
        (with_store("etcd", "", GUARDED), "got a guard of ledger under the locks of data-us and data-eu"),
        (with_store("postgres", "", GUARDED.replace("lease: 20s, ", "")), "such as store: data-us"),
        ([*with_store("etcd", "", GUARD), "services.api.leader_elected={store: data}"], "got a guard of ledger"),
        (["stores.data={per: region, postgres: {}}"], "put per among its keys: {postgres: {per: region}}"),
        (
            ["network=null", "services.api={steps: [{call: data.read}]}", "traffic.users.from=null"],
            "got region, but there are no regions",
        ),
    ],
)
def test_a_mistake_gets_one_error_that_names_it(overrides: list[str], message: str) -> None:
    with pytest.raises(ScenarioErrors) as raised:
        load(*overrides)
    (error,) = raised.value.messages
    assert message in error
