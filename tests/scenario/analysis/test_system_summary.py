"""`explain` shows the system as it was built, so that a model that differs from its intent can be noticed."""

from functools import cache
from typing import Any, get_type_hints

import pytest

import sim
from sim.scenario.analysis.explanation import Explanation
from sim.scenario.analysis.overload import overload_sentences
from sim.scenario.analysis.system_summary import CallLimits, SystemSummary

SHOP = """
scenario: shop
run: {duration: 20s, warmup: 1s, replications: 1}
network: {regions: {us: [us-a, us-b], eu: [eu-a]}, across_zones: {latency: 1ms}, across_regions: {latency: 40ms}}
stores:
  db: {postgres: {primary: us, replicas: [eu]}}
  hot: {redis: {per: region}}
  locks: etcd
  jobs: {sqs: {region: us, queues: {mail: {}}}}
defaults: {calls: {locality: envoy}}
services:
  api:
    instances: {us: 2, eu: 2}
    endpoints:
      read: [{cached: {in: hot, ttl: 5min, steps: [{call: db.read_nearest}]}}]
      buy:
        - lock: {store: locks, key: item, mode: row, steps: [{call: pay}]}
        - publish: jobs.mail
  pay: {region: us, steps: [{io: 20ms}, {call: db.write}]}
  mailer: {region: us, io: 1ms, consume: {jobs.mail: {retry: {attempts: 5, backoff: {initial: 2s, max: 1min}}}}}
traffic:
  readers: {to: api.read, from: {region: {us: 60%, eu: 40%}}, arrivals: poisson(100/s), key: zipf(500), timeout: 2s}
  buyers: {to: api.buy, from: {region: {us: 75%, eu: 25%}}, arrivals: poisson(40/s), keys: {item: uniform(200)}}
"""
BUY = "services.api.endpoints.buy"
GLOBAL_LOCK = {BUY: "[{lock: {store: locks, key: item, steps: [{call: pay}]}}]"}


def shop(changes: dict[str, str] | None = None, more: str = "") -> sim.Scenario:
    return sim.load_text(SHOP + more, "shop.yaml", changes or {})


def system_of(scenario: sim.Scenario, variant: str | None = None) -> SystemSummary:
    system = sim.explain(scenario, variant).system
    assert system is not None
    return system


def text_of(scenario: sim.Scenario) -> str:
    return " ".join(str(sim.explain(scenario)).partition("Load, calculated")[0].split())


@cache
def intended_text() -> str:
    return text_of(shop())


def call_to(callee: str, system: SystemSummary) -> CallLimits:
    [call] = [call for call in system.calls if call.callee == callee]
    return call


@pytest.mark.parametrize(
    "mistake, fact",
    [
        (GLOBAL_LOCK, "one global lock for all requests"),
        ({"traffic.buyers.keys": "null"}, "the requests of buyers have no keys, so they all take the same one"),
        ({BUY: "[{mutex: {key: item, steps: [{call: pay}]}}]"}, "one lock in each instance"),
        ({"stores.hot": "{redis: {region: us}}"}, "one server in us-a for the callers of all regions"),
        ({"traffic.readers.key": "null"}, "the requests of readers have no keys, so they never hit"),
        (
            {"services.api.endpoints.read": "[{cached: {in: hot, hits: 90%, steps: [{call: db.read}]}}]"},
            "hit ratio 90 %, as given; starts empty after a restart",
        ),
        (
            {"services.api.endpoints.read": "[{call: db.read, cache: {local: {entries: 10}}}]"},
            "a separate cache in each instance (4 instances)",
        ),
        ({"services.api.endpoints.read": "[{call: db.read_stale}]"}, "api db.read_stale us → eu 60 % 60/s 80 ms"),
        ({"stores.db.postgres.primary": "eu"}, "the primary is db-1 in eu-a; 1 replica in eu-a"),
        ({"services.pay.region": "null"}, "In no zone: pay,"),
        ({"traffic.readers.from": "null"}, "readers: no location"),
        ({"services.search": "{region: us, cpu: 1ms}"}, "No traffic reaches search."),
        ({"services.api.endpoints.admin": "[{cpu: 1ms}]"}, "No traffic reaches api.admin."),
        ({"services.mailer.consume": "{jobs.mail: {retry: {attempts: 5}}}"}, "backoff 1 s to 10 min (dsim's default)"),
        ({"stores.locks": "{redis: {region: eu}}"}, "api the lock item in locks us → eu 75 % 30/s 80 ms"),
        ({"services.api.profile": "haproxy"}, "4 attempts at the same server"),
        (
            {
                "services.api.profile": "nginx",
                "services.pay.instances": "5",
                "services.api.calls.pay.retry.attempts": "2",
            },
            "2 attempts, at most one for each server",
        ),
        ({"traffic.readers.timeout": "null"}, "readers → api.read"),
        ({"services.api.instances": "{us: 4, eu: 0}"}, "readers api.read eu → us 40 %"),
    ],
)
def test_a_modelling_mistake_shows_as_a_fact(mistake: dict[str, str], fact: str) -> None:
    assert fact in text_of(shop(mistake))
    assert fact not in intended_text()


def test_the_intended_system_is_described() -> None:
    for fact in (
        "us (1 in each of 2 zones), eu (2 in eu-a)",
        "one lock for each key, 200 in all",
        "a separate cache in each region (us and eu)",
        "each replication draws the leader from locks-1",
        "5 attempts, backoff 2 s to 1 min (consume)",
        "No timeout and no retries (dsim's default)",
    ):
        assert fact in intended_text()


def test_the_calls_that_cross_regions_are_those_of_the_distant_users() -> None:
    crossings = {(one.caller, one.callee): one for one in system_of(shop()).crossings}
    assert set(crossings) == {("api", "pay.main"), ("api", "jobs.mail"), ("api", "the lock item in locks")}
    paid = crossings["api", "pay.main"]
    assert (paid.from_region, paid.to_region, paid.is_estimate) == ("eu", "us", False)
    assert (paid.share, paid.attempts_per_s, paid.round_trip_s) == pytest.approx((0.25, 10.0, 0.08))


def test_a_share_is_marked_if_the_analysis_does_not_know_the_routing() -> None:
    scenario = shop({"services.pay.region": "null", "services.pay.instances": "{us: 1, eu: 1}"})
    assert not [one for one in system_of(scenario).crossings if one.callee == "pay.main"]
    unknown = system_of(scenario.changed({"defaults.calls.locality": "prefer_close"}))
    assert {one.is_estimate for one in unknown.crossings if one.callee == "pay.main"} == {True}


CHAIN: dict[str, Any] = {
    "services": {"web": {"steps": [{"call": "api"}]}, "api": {"steps": [{"call": "db"}]}, "db": {"io": "5ms"}},
    "traffic": {"users": {"to": "web", "arrivals": "poisson(1/s)"}},
}


def chain(api: dict[str, Any] | None = None, **sections: Any) -> dict[str, Any]:
    services = CHAIN["services"] | {"api": CHAIN["services"]["api"] | (api or {})}
    return CHAIN | {"services": services} | sections


DEFAULTS = {"defaults": {"calls": {"timeout": "1s"}}}


@pytest.mark.parametrize(
    "document, timeout_s, origin",
    [
        (chain(), None, None),
        (chain(**DEFAULTS), 1.0, "defaults.calls"),
        (chain({"profile": "mine"}, profiles={"mine": {"client": {"timeout": "7s"}}}), 7.0, "profile mine"),
        (chain({"calls": {"default": {"timeout": "2s"}}}, **DEFAULTS), 2.0, "calls.default"),
        (chain({"calls": {"db": {"timeout": "none"}}}, **DEFAULTS), None, "calls.db"),
        (chain({"steps": [{"call": "db", "timeout": "3s"}]}, **DEFAULTS), 3.0, "the call"),
        (chain(variants={"v": {"defaults.calls.timeout": "4s"}}, **DEFAULTS), 4.0, "defaults.calls, by variant v"),
    ],
)
def test_a_timeout_names_its_origin(document: dict[str, Any], timeout_s: float | None, origin: str | None) -> None:
    call = call_to("db.main", system_of(sim.load(document)))
    assert (call.timeout_s, call.origins.get("timeout")) == (timeout_s, origin)


@pytest.mark.parametrize("profile, key, limit_s", [("nginx", "read_timeout", 60.0), ("envoy", "total_timeout", 15.0)])
def test_a_limit_of_a_profile_names_its_origin(profile: str, key: str, limit_s: float) -> None:
    call = call_to("db.main", system_of(sim.load(chain({"profile": profile}))))
    assert (call.timeout_s, getattr(call, f"{key}_s"), call.origins[key]) == (None, limit_s, f"profile {profile}")


def test_each_part_of_a_retry_has_its_own_origin() -> None:
    document = chain({"calls": {"db": {"retry": {"attempts": 5}}}}, defaults={"calls": {"retry": "envoy"}})
    system = system_of(sim.load(document, {"traffic.users.retry.attempts": 3}))
    preset = "preset envoy in defaults.calls"
    assert call_to("db.main", system).origins == {"attempts": "calls.db", "backoff": preset, "on": preset}
    assert call_to("web.main", system).origins["attempts"] == "traffic, by --set"
    assert call_to("web.main", system).origins["backoff"] == "dsim's default"
    assert [call.attempts_with_callers for call in system.calls] == [3, 3 * 2, 3 * 2 * 5]


def test_a_timeout_stands_beside_that_of_its_callee() -> None:
    system = system_of(sim.load(chain({"calls": {"db": {"timeout": "5s"}}}, **DEFAULTS)))
    assert (call_to("api.main", system).timeout_s, call_to("api.main", system).callee_timeout_s) == (1.0, 5.0)


def test_shards_are_one_part() -> None:
    system = system_of(shop({"stores.db.postgres.shards": "4", "services.mailer.shards": "2"}))
    assert [(queue.queue, queue.consumer, queue.attempts) for queue in system.queues] == [("jobs.mail", "mailer", 5)]
    assert not any(part.unused_endpoints for part in system.parts)
    [db] = [part for part in system.parts if part.name.startswith("db") and not part.owner]
    assert (db.name, db.shards, db.instances, len(db.primaries)) == ("db", 4, 8, 4)
    assert call_to("db.write", system).caller == "pay.main"


def test_a_large_system_is_short_and_shows_its_unusual_call() -> None:
    names = [f"s{number}" for number in range(60)]
    services = {name: {"cpu": "1ms"} for name in names}
    web = {"steps": [{"call": name} for name in names], "calls": {"s55": {"timeout": "9s"}}}
    scenario = sim.load(CHAIN | DEFAULTS | {"services": {"web": web} | services})
    summary = str(sim.explain(scenario)).partition("Load, calculated")[0]
    assert len(summary.splitlines()) < 30
    assert "9 s (calls.s55)" in summary
    assert len(system_of(scenario).calls) == 61


def test_only_the_overloaded_variants_are_named() -> None:
    variants = """
variants:
  fine: {traffic.buyers.arrivals: poisson(1/s)}
  busy: {traffic.buyers.arrivals: poisson(100/s)}
  broken: {traffic.buyers.arrivals: poisson(100/s), failures.crash: {at: 5s, crash: pay-1}}
  closed: {traffic.buyers.arrivals: {closed: {users: 500, think: 1ms}}}
"""
    scenario = shop(GLOBAL_LOCK, variants)
    [sentence] = overload_sentences(scenario, scenario.variants)
    assert sentence.startswith("Overloaded even without faults in busy and broken (calculated, not simulated): ")
    assert f"{100 / sim.explain(scenario, 'busy').factor:,.0f} % of the lock on item at locks." in sentence


def test_an_overload_that_depends_on_an_unknown_hit_ratio_says_so() -> None:
    changes = {"traffic.readers.key": "null", "stores.db.postgres.read_cpu": "50ms"}
    [sentence] = overload_sentences(shop(changes), ["baseline"])
    assert sentence.endswith("if the caches whose hit ratio is unknown always miss.")


@pytest.mark.parametrize("key, is_uniform", [("across_zones", True), ("across_regions", False)])
def test_any_two_zones_are_alike_only_if_all_pairs_have_the_link(key: str, is_uniform: bool) -> None:
    regions = {"us": ["us-a", "us-b"], "eu": ["eu-a"]}
    network = {"regions": regions, key: {"latency": "40ms"}}
    scenario = sim.load(chain({"instances": {"us": 2, "eu": 1}}, network=network))
    assert ("any two zones" in str(sim.explain(scenario))) == is_uniform


def test_the_annotations_of_an_explanation_can_be_resolved() -> None:
    """Libraries that serialize dataclasses do this."""
    assert "system" in get_type_hints(Explanation)
