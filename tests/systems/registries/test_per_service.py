"""Each service chooses its own discovery, and users enter at the nearest region with every kind."""

import pytest

from sim.engine import Run, simulate
from sim.model import Model
from sim.scenario import load_text
from sim.systems.registries import REGISTRIES

KINDS = sorted(REGISTRIES)
CHAIN = """
scenario: s
run: {duration: 4s, warmup: 0s, replications: 1}
nodes: {app: {count: 2}, infra: {count: 3}}
services:
  web: {nodes: app, steps: [{call: api}, {call: psp}]}
  api: {nodes: app, instances: 2, io: 1ms}
  psp: {nodes: app, io: 1ms}
traffic: {users: {to: web, arrivals: constant(5/s), timeout: 1s}}
"""
REGIONS = """
scenario: s
run: {duration: 4s, warmup: 0s, replications: 1}
network: {regions: {eu: [eu-a], us: [us-a]}, across_zones: {latency: 1ms}, across_regions: {latency: 40ms}}
nodes: {app: {count: 2, zones: [eu-a, us-a]}, home: {count: 3, zones: [eu-a]}}
services: {cdn: {nodes: app, instances: 2, io: 1ms}}
traffic: {users: {to: cdn, from: {region: {eu: 70%, us: 30%}}, arrivals: constant(10/s), timeout: 1s}}
"""


def model(text: str, default: str = "", **own: str) -> Model:
    changes = {f"services.{name}.registry": value for name, value in own.items()}
    return load_text(text + (f"registry: {default}" if default else ""), "s.yaml", changes).resolve("baseline")


def listed(found: Model) -> dict[str, tuple[str, ...]]:
    return {directory.name: directory.services for directory in found.directories}


def failures(run: Run) -> int:
    total = run.scope("source", "users").total
    assert total.offered > 10
    return total.offered - total.outcomes["ok"]


def test_the_walks_cover_all_built_in_kinds() -> None:
    assert len(KINDS) >= 8


@pytest.mark.parametrize("kind", KINDS)
def test_users_enter_at_the_nearest_region(kind: str) -> None:
    for found in (model(REGIONS, kind), model(REGIONS, cdn=kind), model(REGIONS, kind, cdn="none")):
        run = simulate(found)
        assert failures(run) == 0
        assert run.scope("source", "users").latency.max_s == pytest.approx(0.003)


@pytest.mark.parametrize("default", KINDS)
def test_any_two_registries_run_side_by_side(default: str) -> None:
    for kind in (kind for kind in KINDS if kind != "static"):
        found = model(CHAIN, default, api=f"{{{kind}: {{nodes: infra}}}}", psp="none")
        expected = {} if default == "static" else {default: ("web",)}
        assert listed(found) == expected | {f"api-{kind}" if kind == default else kind: ("api",)}
        assert failures(simulate(found)) == 0


@pytest.mark.parametrize("kind", KINDS)
def test_an_own_registry_handles_a_crash_like_that_of_the_scenario(kind: str) -> None:
    text = CHAIN.replace("4s", "60s") + "failures: {down: {at: 2s, crash: api-1}}\n"
    own, default = simulate(model(text, api=kind)), simulate(model(text, kind, web="none", psp="none"))
    assert failures(own) == failures(default)
    assert own.control.equals(default.control)


def test_equal_settings_share_a_registry() -> None:
    inside = CHAIN.replace("to: web,", "to: web, from: {zone: default},")
    found = model(inside, "{etcd: {nodes: infra}}", web="dns", api="etcd", psp="{dns: {ttl: 60s}}")
    assert listed(found) == {"etcd": ("api",), "dns": ("web", "psp")}


def test_an_error_names_the_service() -> None:
    with pytest.raises(Exception, match=r"services\.api\.registry.*nowhere"):
        model(CHAIN, api="{etcd: {nodes: nowhere}}")


@pytest.mark.parametrize("dns, fails_over", [("dns", True), ("{dns: {health: none}}", False)])
def test_users_fail_over_by_dns_while_etcd_is_lost(dns: str, fails_over: bool) -> None:
    text = REGIONS.replace("4s, warmup: 0s", "240s, warmup: 200s") + "failures: {x: {at: 5s, outage: {region: eu}}}\n"
    run = simulate(model(text, "{etcd: {nodes: home}}", cdn=dns))
    assert (run.scope("source", "users").cohort.outcomes["timeout"] == 0) == fails_over
