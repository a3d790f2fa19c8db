"""Consul's DNS interface. Expected values are derived from the TTL and from `agent/dns.go`."""

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.engine.control import quiescence
from sim.engine.simulation import Simulation
from sim.scenario import load_text
from sim.systems.registries.consul.dns.lookups import ConsulDnsListener, DnsInterface
from tests.systems.registries.story import Story, model_of, stories

AT_S = 60.0
SOON_S = 0.05
CLIENTS = ("web-1", "web-2", "web-3")
NO_QUORUM = "{at: 60s, crash: [consul-1, consul-2], for: 60s}"
OUTSIDE = """
scenario: s
run: {duration: 40s, warmup: 30s, replications: 2}
registry: {consul: {dns: {ttl: 5s}}}
services: {api: {instances: 2, io: 1ms}}
traffic: {users: {to: api, arrivals: constant(10/s), timeout: 1s}}
failures: {dies: {at: 5s, crash: api-1}}
"""


def consul(dns: str) -> str:
    return f"{{consul: {{nodes: control, dns: {{{dns}}}}}}}"


def emptied_s(story: Story) -> dict[str, float]:
    """Return the time at which each client first had no instance."""
    return {client: time_s for time_s, client, known in reversed(list(story.views())) if not known}


@pytest.mark.parametrize("dns, keep_s", [("ttl: 30s", 30.0), ("ttl: 5s", 5.0), ("", 1.0)])
def test_callers_learn_of_an_unhealthy_instance_when_their_answer_expires(dns: str, keep_s: float) -> None:
    delays_s = []
    for story in stories(model_of(consul(dns), "{at: 60s, crash: api-1}", duration="110s"), 10):
        (unhealthy_s,) = story.times("unhealthy", "api-1")
        delays_s += [time_s - unhealthy_s for time_s in story.without("api-1", AT_S).values()]
    assert len(delays_s) == 30
    assert 0.0 < min(delays_s) <= max(delays_s) < keep_s + SOON_S
    assert abs(np.mean(delays_s) - keep_s / 2) < 3.29 * keep_s / np.sqrt(12 * 30)  # uniform, at 99.9 %


def test_stale_answers_outlast_the_loss_of_the_quorum() -> None:
    story = Story(model_of(consul("ttl: 5s"), NO_QUORUM, duration="180s"))
    # One lookup fails if its agent tries both dead servers. The next one, a second later, asks the live server.
    gaps = [(time_s, client) for time_s, client, known in story.views() if not known]
    assert len(gaps) == len(emptied_s(story)) < len(CLIENTS)
    assert all(story.knowing("api-1", time_s)[client] < time_s + 1.0 + SOON_S for time_s, client in gaps)


def test_without_stale_reads_callers_have_no_instances_until_there_is_a_leader() -> None:
    story = Story(model_of(consul("ttl: 5s, allow_stale: false"), NO_QUORUM, duration="180s"))
    lease_s, slow_lookup_s, retry_s = 2.5, 1.0, 10.0 + 1.0
    assert sorted(emptied_s(story)) == list(CLIENTS)
    last_emptied_s = max(time_s for time_s, _, known in story.views() if not known)
    assert AT_S < min(emptied_s(story).values()) <= last_emptied_s < AT_S + 2 * lease_s + 5.0 + slow_lookup_s
    elected_s = story.times("elected")[-1]
    assert sorted(known_s := story.knowing("api-1", last_emptied_s)) == list(CLIENTS)
    assert all(elected_s < time_s < elected_s + retry_s for time_s in known_s.values())


def test_a_caller_whose_agent_is_down_has_no_instances_once_its_answer_has_expired() -> None:
    story = Story(model_of(consul("ttl: 20s"), "{at: 60s, crash: consul-agent-front-1, for: 40s}", duration="130s"))
    assert list(emptied_s(story)) == ["web-1"]
    assert AT_S < emptied_s(story)["web-1"] < AT_S + 20.0 + 1.0
    assert 100.0 < story.knowing("api-1", AT_S)["web-1"] < 100.0 + 5.0 + 1.0 + SOON_S


def test_a_restarted_caller_looks_the_service_up_at_once() -> None:
    story = Story(model_of(consul("ttl: 5min"), "{at: 60s, crash: web-1, for: 5s}", duration="70s"))
    assert 65.0 <= story.knowing("api-1", AT_S)["web-1"] < 65.0 + SOON_S


def test_an_empty_answer_is_not_cached() -> None:
    story = Story(model_of(consul("ttl: 30s"), "{at: 60s, crash: api, for: 60s}", duration="150s"))
    healthy_s = min(story.times("healthy"))
    refilled_s = {client: time_s for time_s, client, known in reversed(list(story.views())) if known and time_s > 120}
    assert sorted(refilled_s) == list(CLIENTS)
    assert all(healthy_s < time_s < healthy_s + 1.0 + SOON_S for time_s in refilled_s.values())


def test_a_limited_answer_is_a_new_random_subset_each_time() -> None:
    views = [known for *_, known in Story(model_of(consul("ttl: 5s, udp_answer_limit: 3"), duration="60s")).views()]
    assert {len(known) for known in views} == {3}
    assert len(set().union(*views)) == 10


def test_clients_outside_all_nodes_ask_the_servers() -> None:
    assert sim.run(load_text(OUTSIDE, "s.yaml"), workers=1).summary()["availability"].item() == 1.0


@pytest.mark.parametrize("dns", ["", "ttl: 5s, allow_stale: false"])
def test_idle_lookups_are_skipped(dns: str, monkeypatch: pytest.MonkeyPatch) -> None:
    queries: list[str] = []
    received = ConsulDnsListener.received
    monkeypatch.setattr(
        ConsulDnsListener, "received", lambda *arguments: queries.append(arguments[1]) or received(*arguments)
    )
    Story(model_of(consul(dns), duration="30min"))
    assert len(CLIENTS) <= len(queries) <= 3 * len(CLIENTS)


@pytest.mark.parametrize("dns", ["", "ttl: 7s", "ttl: 7s, allow_stale: false"])
def test_skipping_lookups_changes_no_view(dns: str, monkeypatch: pytest.MonkeyPatch) -> None:
    faults = (
        "{at: 30s, crash: api-1, for: 30s}",
        "{at: 90s, crash: app-2}",
        "{at: 130s, pause: consul-agent-front-1, for: 20s}",
        "{at: 200s, crash: {leader: registry}, for: 30s}",
    )
    model = model_of(consul(dns), *faults, duration="280s")
    skipped = list(Story(model).views())
    monkeypatch.setattr(quiescence, "ENABLED", False)
    assert list(Story(model).views()) == skipped


def test_an_answer_limit_above_that_of_consul_is_refused() -> None:
    with pytest.raises(DsimError, match="udp_answer_limit: got 9"):
        model_of(consul("udp_answer_limit: 9"))


def test_the_keys_of_blocking_queries_are_reported_as_idle() -> None:
    (note,) = load_text(OUTSIDE, "s.yaml", {"registry.consul.consistency": "stale"}).notes
    assert note.reason == "with dns, callers send no blocking queries"


def test_mutant_whose_callers_miss_changes_of_the_catalog(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(DnsInterface, "resume_lookups", lambda interface: None)
    with pytest.raises(AssertionError):
        test_callers_learn_of_an_unhealthy_instance_when_their_answer_expires("", 1.0)


@pytest.mark.parametrize("server", ["control-1", "control-2", "control-3"])
def test_a_caller_outside_all_nodes_leaves_a_dead_server_behind(server: str) -> None:
    changes = {"nodes.control": "{count: 3}", "registry.consul.nodes": "control", "run.duration": "90s"}
    changes |= {"failures.dies.crash": server, "run.record": "all"}
    results = sim.run(load_text(OUTSIDE, "s.yaml", changes), workers=1)
    later = results.requests().query("intended_s >= 20")  # only the lookup that finds the server dead is slow
    assert len(later) >= 2 * 700 and later.outcome.eq("ok").all()


NGINX = """
run: {duration: 5s, warmup: 0s, replications: 1}
registry: {consul: {dns: {ttl: 1s}}}
services:
  proxy: {profile: nginx, steps: [{call: api}]}
  web: {steps: [{call: api}]}
  api: {instances: 10, io: 1ms}
traffic:
  a: {to: proxy, arrivals: constant(1/s)}
  b: {to: web, arrivals: constant(1/s)}
  c: {to: api, arrivals: constant(1/s), edns: false}
"""


@pytest.mark.parametrize(
    "changes, proxy, web, source",
    [
        ({}, 3, 10, 3),
        ({"services.proxy.calls.api.edns": True}, 10, 10, 3),
        ({"registry.consul.dns.udp_answer_limit": 8}, 8, 8, 8),
        ({"registry.consul.dns.udp_answer_limit": 8, "services.web.calls.api.edns": True}, 8, 10, 8),
    ],
)
def test_callers_without_edns_get_few_instances(changes: dict, proxy: int, web: int, source: int) -> None:
    simulation = Simulation(load_text(NGINX, "s.yaml", changes).resolve("baseline"))
    simulation.run()
    known = [simulation.cluster.published(client, "api") for client in ("proxy-1", "web-1", "source:c")]
    assert list(map(len, known)) == [proxy, web, source]
