"""Users and providers are outside the system: they are neither clients nor members of its registry."""

from pathlib import Path

import pytest

import sim
from sim.scenario.resolution.discovery import registry_kinds
from sim.systems.registries import REGISTRIES

BUILT_IN = {name: kind for name, kind in REGISTRIES.items() if kind.__module__.startswith("sim.")}
INSIDE_ONLY = [name for name, kind in BUILT_IN.items() if kind._has_only_inside_clients]
PRODUCTS = sorted((Path(sim.__file__).parent / "scenario/profiles/products").glob("*.yaml"))
PROXIES = [one.stem for one in PRODUCTS if "forwards_sizes: true" in one.read_text("utf-8") and one.stem != "cdn"]
FRONT = """
run: {duration: 60s, warmup: 2s, replications: 1}
nodes: {edge: {zones: [a]}, control: {count: 3, zones: [a]}}
registry: {KIND: {nodes: control}}
services:
  front: {nodes: edge, steps: [{call: api}]}
  api: {zone: a, io: 5ms}
traffic: {users: {to: front, arrivals: poisson(10/s), timeout: 2s}}
failures: {cut: {at: 10s, partition: [{nodes: edge}, {nodes: control}], for: 40s}}
"""
PAYMENTS = """
run: {duration: 60s, warmup: 2s, replications: 1}
nodes: {control: {count: 3}}
registry: {KIND: {nodes: control}}
services: {api: {steps: [{call: psp}]}, psp: {provider: true, io: 100ms, concurrency: {threads: 20}}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
"""


def load(text: str, kind: str, *overrides: str) -> sim.Scenario:
    return sim.load_text(text.replace("KIND", kind), "s.yaml", overrides)


def errors(scenario: sim.Scenario) -> float:
    return float(sim.run(scenario, workers=1).select(source="users").table("errors").value.item())


def registries(scenario: sim.Scenario) -> dict[str, str]:
    return registry_kinds(scenario.forms["baseline"])


@pytest.mark.parametrize("kind", INSIDE_ONLY)
@pytest.mark.parametrize("place", ["null", "{zone: internet}"])
def test_users_reach_an_entry_that_is_cut_off_from_the_registry(kind: str, place: str) -> None:
    scenario = load(FRONT, kind, f"traffic.users.from={place}")
    assert registries(scenario) == {"front": "dns", "api": kind}
    assert errors(scenario) == 0.0


@pytest.mark.parametrize("proxy", PROXIES)
@pytest.mark.parametrize("place", ["null", "{zone: a}"])
def test_all_users_of_a_proxy_are_outside(proxy: str, place: str) -> None:
    assert errors(load(FRONT, "etcd", f"services.front.profile={proxy}", f"traffic.users.from={place}")) == 0.0


def test_traffic_beside_a_service_is_a_client_of_the_registry() -> None:
    assert errors(load(FRONT, "etcd", "traffic.users.from={zone: a}")) > 0.5
    assert registries(load(FRONT, "etcd", "traffic.batch={to: front, from: {zone: a}, arrivals: poisson(1/s)}")) == {
        "front": "etcd",
        "api": "etcd",
    }


@pytest.mark.parametrize("place", ["null", "{zone: a}"])
def test_a_rollout_of_the_entry_fails_no_user(place: str) -> None:
    scenario = load(
        FRONT,
        "etcd",
        "failures=null",
        f"traffic.users.from={place}",
        "services.front={profile: nginx, zone: a, instances: 2, drain: 1s, start: {boot: 2s}, steps: [{call: api}]}",
        "rollouts.next={at: 10s, service: front, change: {drain: 2s}}",
    )
    assert errors(scenario) == 0.0


def test_the_users_of_a_proxy_enter_at_their_region() -> None:
    text = """
run: {duration: 5s, replications: 1}
network: {regions: {us: [us-a], eu: [eu-a]}, across_regions: {latency: 40ms}}
registry: etcd
services:
  front: {profile: nginx, instances: {us: 1, eu: 1}, steps: [{call: api}]}
  api: {region: us, io: 5ms}
traffic: {users: {to: front, from: {zone: eu-a}, arrivals: poisson(20/s)}}
"""
    mean_s = [
        sim.run(load(text, "", *changes), workers=1).select(source="users").table("mean").value.item()
        for changes in (["traffic.users.from={zone: us-a}"], ["traffic.users.from={region: us}"])
    ]
    assert mean_s == pytest.approx([0.005, 0.005], abs=1e-3)


@pytest.mark.parametrize("kind", [name for name in BUILT_IN if name != "static"])
@pytest.mark.parametrize("more", [(), ("services.psp.nodes=control",)], ids=["alone", "on nodes"])
def test_no_registry_lists_a_declared_provider(kind: str, more: tuple[str, ...]) -> None:
    model = load(PAYMENTS, kind, *more).resolve("baseline")
    assert not any("psp" in directory.services for directory in model.directories)
    assert not any(probe.service == "psp" for probe in model.probes)


def test_a_provider_may_name_its_own_registry() -> None:
    assert registries(load(PAYMENTS, "etcd", "services.psp.registry=dns"))["psp"] == "dns"


def test_a_slow_provider_stays_in_use() -> None:
    assert errors(load(PAYMENTS, "consul", "failures.slow={at: 10s, slow: psp, factor: 0.1, for: 30s}")) == 0.0


def test_an_object_store_holds_no_lease() -> None:
    changes = "services.psp={profile: object-store}", "services.api={registry: none, steps: [{call: psp.get}]}"
    cut = "failures.cut={at: 10s, partition: [{service: psp}, {nodes: control}]}"
    assert errors(load(PAYMENTS, "etcd", *changes, cut)) == 0.0


def test_a_cdn_finds_its_origin_as_users_do() -> None:
    cdn = "services.cdn={profile: cdn, origin: front, hits: 50%}", "network.regions={eu: [a]}"
    scenario = load(FRONT, "etcd", *cdn, "traffic.users.to=cdn", "traffic.users.from={region: eu}")
    assert registries(scenario) == {"cdn": "dns", "front": "dns", "api": "etcd"}


def test_from_may_name_a_zone_in_which_nothing_else_runs() -> None:
    network = "network={same_zone: {latency: 1ms}, across_zones: {latency: 10ms}}"
    scenario = load(FRONT, "etcd", "failures=null", network, "traffic.users.from={zone: office}")
    assert sim.run(scenario, workers=1).select(source="users").table("mean").value.item() == pytest.approx(0.027)


def test_a_region_is_no_zone() -> None:
    with pytest.raises(sim.DsimError, match=r"got eu, which is a region; write from: \{region: eu\}"):
        load(FRONT, "etcd", "network.regions={eu: [a]}", "traffic.users.from={zone: eu}")
