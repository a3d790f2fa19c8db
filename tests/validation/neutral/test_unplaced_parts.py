"""A part that a file does not place gets a position that a real system could have, and the output names it."""

import pytest

import sim
from sim.scenario.diagnostics import scenario_notes
from sim.systems.registries import STORES
from sim.ui.report.networks.content import zone_locations

QUEUES = {"kafka": "topics: {jobs: {}}", "rabbitmq": "queues: {jobs: {}}", "sqs": "queues: {jobs: {}}"}
LOCK = "{lock: {store: db, key: item, mode: row, steps: []}}"
USES = {
    "postgres": "{call: db.read}",
    "cassandra": "{call: db.read}",
    "redis": "{call: db.get}",
    "memcached": "{call: db.get}",
    **dict.fromkeys(("etcd", "consul", "redlock"), LOCK),
    **dict.fromkeys(QUEUES, "{publish: db.jobs}"),
}
ZONES = """
run: {duration: 4s, warmup: 1s, replications: 1}
nodes: {app: {cores: 4, zones: [a]}, spare: {zones: [b]}}
network: {same_zone: {latency: 0.1ms}, across_zones: {latency: 10ms}}
services: {api: {nodes: app, io: 1ms}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(20/s), keys: {item: uniform(1000)}}}
"""
REGIONS = """
run: {duration: 4s, warmup: 1s, replications: 1}
network: {regions: {us: [us-a, us-b], eu: [eu-a]}, across_regions: {latency: 40ms}}
services: {api: {instances: {us: 2, eu: 2}, io: 1ms}}
traffic:
  users: {to: api, from: {region: {us: 50%, eu: 50%}}, arrivals: poisson(50/s), keys: {item: uniform(1000)}}
"""


def load(text: str, *overrides: str) -> sim.Scenario:
    return sim.load_text(text, "s.yaml", overrides)


def calling(*steps: str) -> tuple[str, ...]:
    return "services.api.io=null", f"services.api.steps=[{', '.join(steps)}]"


def with_store(text: str, kind: str, settings: str = "", *overrides: str) -> sim.Scenario:
    keys = ", ".join(filter(None, [QUEUES.get(kind), settings]))
    consumer = ["services.worker={io: 1ms, consume: {db.jobs: {}}}"] if kind in QUEUES else []
    consumer += [f"services.worker.{'zone=a' if text == ZONES else 'region=us'}"] if consumer else []
    return load(text, f"stores.db={{{kind}: {{{keys}}}}}", *calling(USES[kind]), *consumer, *overrides)


def mean_s(scenario: sim.Scenario) -> float:
    return float(sim.run(scenario, workers=1).select(source="users").table("mean").value.item())


def note(scenario: sim.Scenario) -> str:
    notes = [one.what for one in scenario_notes(scenario) if one.advice.startswith("To choose a place")]
    assert len(notes) <= 1
    return "".join(notes)


def test_every_store_is_covered_here() -> None:
    assert set(USES) == {name for name, kind in STORES.items() if kind.__module__.startswith("sim.")}


@pytest.mark.parametrize("kind", USES)
def test_a_store_is_as_near_as_the_zone_of_its_callers(kind: str) -> None:
    without_distance = with_store(ZONES, kind, "", "network.across_zones.latency=0.1ms")
    assert mean_s(with_store(ZONES, kind)) == pytest.approx(mean_s(without_distance))
    assert note(with_store(ZONES, kind)) == "db (near a) is in no zone, so no outage reaches it"


def placement_in_us(scenario: sim.Scenario) -> str:
    """Return the expected note, which names the zone if the outage of one would stop the whole store."""
    nodes = [node for node in scenario.resolve("baseline").nodes if node.name.startswith(("db-", "data-"))]
    has_one_zone = {node.zone for node in nodes} == {"us-a"} and not nodes[0].is_managed
    return "dsim placed db in region us" + " (zone us-a)" * has_one_zone


@pytest.mark.parametrize("kind", USES)
def test_a_store_that_two_regions_call_is_in_the_first(kind: str) -> None:
    scenario = with_store(REGIONS, kind)
    model = scenario.resolve("baseline")
    assert {node.region for node in model.nodes if node.name.startswith("db-")} == {"us"}
    assert note(scenario) == placement_in_us(scenario)
    if hasattr(STORES[kind], "region"):
        assert mean_s(scenario) == mean_s(with_store(REGIONS, kind, "region: us"))
        assert not note(with_store(REGIONS, kind, "region: us"))


@pytest.mark.parametrize(
    "kind, settings",
    [
        ("postgres", ""),
        ("postgres", "replicas: 2"),
        ("postgres", "shards: 2"),
        ("postgres", "nodes: data"),
        ("redis", "replicas: 1"),
        ("cassandra", "coordinators: 2"),
    ],
)
def test_one_store_cannot_be_near_two_regions(kind: str, settings: str) -> None:
    scenario = with_store(REGIONS, kind, settings, "nodes.data={cores: 4}")
    assert mean_s(scenario) > 0.03  # 80 ms for half of 150 requests has a standard error of 3.3 ms
    assert note(scenario) == placement_in_us(scenario)


def test_a_region_that_does_not_call_the_store_changes_nothing() -> None:
    regions = "network.regions={ap: [ap-a], us: [us-a, us-b], eu: [eu-a]}"
    assert note(with_store(REGIONS, "postgres", "", regions)) == "dsim placed db in region us"


def test_the_outage_of_its_region_reaches_a_store_that_dsim_placed() -> None:
    outage = "failures.x={at: 0s, outage: {region: us}}", "traffic.users.timeout=1s", "traffic.users.from={region: eu}"
    results = sim.run(with_store(REGIONS, "postgres", "", *outage), workers=1)
    assert results.select(source="users").table("errors").value.item() == 1.0


def test_consumers_lose_no_time_to_an_unplaced_broker_and_provider() -> None:
    changes = (
        "stores.mq={rabbitmq: {queues: {jobs: {}}}}",
        *calling("{publish: mq.jobs}"),
        "services.sender={nodes: app, concurrency: {threads: 8}, consume: {mq.jobs: {prefetch: 8}}}",
        "services.sender.steps=[{call: provider}]",
        "services.provider={io: 300ms}",
        "traffic.users.arrivals=poisson(50/s)",
        "run.duration=31s",
    )
    results = sim.run(load(ZONES, *changes), workers=1)
    assert results.select(flow="sender.main").table("throughput").value.item() == pytest.approx(8 / 0.3, rel=0.02)
    assert "provider (near a) and mq (near a) are in no zone" in str(results.notes[0])


CHAIN = (*calling("{call: first}"), "services.first={steps: [{call: second}]}", "services.second={io: 1ms}")


@pytest.mark.parametrize(
    "changes",
    [
        (),
        ("nodes.app.racks=1", "network.same_rack={latency: 0.01ms}"),
        ("nodes.plain={count: 2}", "services.first.nodes=plain"),
        ("registry=consul", "services.other={nodes: spare, io: 1ms}"),
        ("failures.x={at: 0s, outage: {zone: b}}",),
    ],
    ids=str,
)
def test_unplaced_parts_that_call_each_other_are_near_their_one_zone(changes: tuple[str, ...]) -> None:
    assert mean_s(load(ZONES, *CHAIN, *changes)) == pytest.approx(0.001 + 6 * 0.0001)


def test_a_part_with_peers_in_two_zones_is_near_neither() -> None:
    scenario = load(ZONES, *CHAIN, "services.second.nodes=spare")
    assert mean_s(scenario) == pytest.approx(0.001 + 2 * 0.0001 + 4 * 0.01)
    assert note(scenario) == "first is in no zone, so no outage reaches it"


def test_a_link_to_the_default_zone_keeps_its_latency() -> None:
    scenario = load(ZONES, *CHAIN, "network.between=[{zones: [a, default], latency: 30ms}]")
    assert mean_s(scenario) == pytest.approx(0.001 + 4 * 0.0001 + 2 * 0.03)


@pytest.mark.parametrize("place", ["zone: us-a", "region: us, instances: 2"])
def test_an_unplaced_gateway_is_no_shortcut_between_regions(place: str) -> None:
    changes = *calling("{call: back}"), "services.api.instances=1", f"services.back={{{place}, io: 1ms}}"
    assert mean_s(load(REGIONS, *changes, "traffic.users.from={region: eu}")) == pytest.approx(0.081)


def test_a_registry_is_near_its_clients() -> None:
    assert note(load(ZONES, "registry=etcd")) == "etcd (near a) is in no zone, so no outage reaches it"


def test_the_note_names_the_unplaced_helpers_of_a_placed_store_if_a_zone_fails() -> None:
    placed, outage = "nodes: [app, spare], replicas: 1", "failures.x={at: 1s, outage: {zone: b}}"
    assert note(with_store(ZONES, "postgres", placed, outage)) == "db-dcs is in no zone, so no outage reaches it"
    assert not note(with_store(ZONES, "postgres", placed))
    assert not note(with_store(ZONES, "postgres", f"{placed}, dcs_nodes: app", outage))


def test_a_file_with_one_zone_has_no_note() -> None:
    assert not note(load(ZONES, *CHAIN, "nodes.spare=null"))


def test_the_network_plot_draws_near_parts_apart_from_other_unplaced_ones() -> None:
    model = load(ZONES, *CHAIN, "services.idle={io: 1ms}").resolve("baseline")
    assert zone_locations(model)["near-a"].lines == ["first-host-1, second-host-1", "within 100 µs"]


def test_all_variants_share_one_note() -> None:
    variants = "variants: {plain: {}, listed: {registry: etcd}}"
    expected = "first (near a), second (near a) and etcd (near a, in variant listed) are in no zone"
    assert note(load(ZONES + variants, *CHAIN)).startswith(expected)


def test_the_note_says_that_a_service_is_near_every_region() -> None:
    scenario = load(REGIONS, "services.search={io: 1ms}", *calling("{call: search}"))
    assert note(scenario).startswith("search (near every region) is in no zone")


def test_a_region_may_have_only_users() -> None:
    scenario = load(REGIONS, "services.api.instances=1", "services.api.zone=eu-a", "traffic.users.from={region: us}")
    assert mean_s(scenario) == pytest.approx(2 * 0.040 + 0.001)
