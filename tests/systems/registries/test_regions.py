"""Clients from several regions: they enter at the nearest healthy one, and move as DNS lets them."""

import numpy as np
import pytest

from sim.engine import Run, simulate
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.model import RESOLVERS
from sim.scenario import load_text
from sim.systems.registries.dns.lookups import DnsClient

FILE = """
scenario: s
run: {duration: 300s, warmup: 0s, replications: 1}
nodes:
  eu: {count: 2, zones: [eu-1, eu-2]}
  us: {count: 2, zones: [us-1, us-2]}
network: {regions: {eu: [eu-1, eu-2], us: [us-1, us-2]}, across_zones: {latency: 1ms}, across_regions: {latency: 40ms}}
services: {web: {nodes: [eu, us], instances: 4, io: 1ms}}
traffic: {users: {to: web, from: {region: {eu: 70%, us: 30%}}, arrivals: constant(100/s), timeout: 1s}}
"""
DIES = "failures: {eu dies: {at: 60s, outage: {region: eu}}}\n"
TTL_S = 60.0


def run_with(more: str = "", seed: int = 1, **changes: str) -> Run:
    return simulate(load_text(FILE + more, "s.yaml", {"run.seed": str(seed), **changes}).resolve("baseline"))


def requests(run: Run) -> dict[str, int]:
    return {scope.name: scope.total.offered for scope in run.scopes if scope.kind == "request"}


@pytest.mark.parametrize("registry", ["", "registry: {dns: {cache: shared, health: route53@2024}}\n"])
def test_each_region_sends_its_share_and_is_served_locally(registry: str) -> None:
    run = run_with(registry)
    offered = requests(run)
    assert offered["users in eu → web.main"] / 30_000 == pytest.approx(0.7, abs=0.01)
    assert sum(offered.values()) == run.scope("source", "users").total.offered
    served = {scope.name: scope.total.offered for scope in run.scopes if scope.kind == "instance"}
    assert served["web-1"] + served["web-2"] == offered["users in eu → web.main"]
    assert run.scope("source", "users").latency.max_s == pytest.approx(0.003)


def moves_s(run: Run) -> np.ndarray:
    """When each resolver's clients left the dead region, after its death."""
    views = run.control.query("event == 'view' and time_s > 60")
    assert views["subject"].str.startswith("source:users@eu").all()
    assert (views["detail"] == "web: web-3 web-4").sum() == RESOLVERS
    return views.loc[views["detail"] == "web: web-3 web-4", "time_s"].to_numpy() - 60.0


def check_when_users_move() -> None:
    """Route 53's third failed check, 30 s and a timeout of 4 s apart, then what is left of each cached answer."""
    found = []
    for seed in range(3):
        run = run_with(DIES, seed)
        noticed_s = run.control.query("event == 'evicted'")["time_s"].max() - 60.0
        assert 72.0 <= noticed_s <= 102.1
        moved_s = moves_s(run)
        assert (moved_s > noticed_s).all() and (moved_s < noticed_s + TTL_S + 0.2).all()
        found += (moved_s - noticed_s).tolist()
        lost = run.scope("source", "users").total.outcomes["timeout"]
        assert lost == pytest.approx(70 * moved_s.mean(), rel=0.1)
    assert np.mean(found) == pytest.approx(TTL_S / 2, abs=3.0 * TTL_S / np.sqrt(12 * len(found)))


def test_users_move_when_their_dns_answers_expire() -> None:
    check_when_users_move()


def test_clients_that_expire_dns_answers_early_are_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(DnsClient, "after", lambda self, wait_s, *what: Daemon.after(self, min(wait_s, 5.0), *what))
    with pytest.raises(AssertionError):
        check_when_users_move()


def check_the_reserve() -> None:
    """Users in us cross the ocean as long as eu lives."""
    reserve = {"nodes.us.reserve": "true"}
    run = run_with("", 1, **reserve)
    served = {scope.name: scope.total.offered for scope in run.scopes if scope.kind == "instance"}
    assert served["web-3"] + served["web-4"] == 0
    run = run_with(DIES, 1, **reserve)
    last = run.series.query("kind == 'source' and window_start_s > 230")
    assert last["ok"].sum() == pytest.approx(last["offered"].sum(), abs=20)


def test_a_standby_region_serves_only_when_the_others_are_down() -> None:
    check_the_reserve()


def test_a_standby_region_that_always_serves_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Cluster, "in_use", lambda self, healthy: healthy)
    with pytest.raises(AssertionError):
        check_the_reserve()


def test_a_closed_user_stays_in_one_region() -> None:
    """100 users, each of whom asks once a second."""
    run = run_with("", 1, **{"traffic.users.arrivals": "{closed: {users: 100, think: 999ms}}"})
    in_eu = requests(run)["users in eu → web.main"]
    assert 50 < in_eu / 300 < 90 and abs(in_eu / 300 - round(in_eu / 300)) < 0.3


def test_with_static_lists_users_prefer_what_is_near_as_far_as_they_know() -> None:
    """A check of a dead machine takes 2 s, and the next follows 2 s later: the third has failed after 10 to 12 s."""
    text = FILE.replace("timeout: 1s", "timeout: 1s, locality: envoy, health: haproxy@2.6") + "registry: static\n"
    run = simulate(load_text(text + DIES, "s.yaml").resolve("baseline"))
    lost = run.scope("source", "users").total.outcomes["timeout"]
    assert 70 * 9.5 < lost < 70 * 12.0
    assert run.scope("instance", "web-1").total.outcomes["ok"] == pytest.approx(60 * 35, rel=0.1)


def test_with_static_lists_a_standby_region_needs_client_health_checks() -> None:
    text = FILE.replace("from: {region: {eu: 70%, us: 30%}}", "from: {zone: eu-1}, health: haproxy@2.6")
    run = simulate(load_text(text + DIES, "s.yaml", {"nodes.us.reserve": "true"}).resolve("baseline"))
    views = run.control.query("event == 'view'")["detail"].tolist()
    assert views[0] == "web: web-1 web-2" and views[-1] == "web: web-3 web-4"
