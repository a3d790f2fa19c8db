"""Placement by region, caches in each region, nearest reads, refills, the edge, and claims about a region."""

from collections import Counter

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.engine.observed.run import Run
from sim.experiment.verdicts.judging import judge_all_claims
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.analysis.operational import analyse_model
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.editing.editing import with_overrides

SYSTEM = """
run: {duration: 10s, warmup: 0s, replications: 1, window: 1s}
network: {regions: {us: [us-a, us-b], eu: [eu-a]}, across_regions: {latency: 40ms}}
stores:
  db: {postgres: {primary: us, replicas: [eu], cores: 4, read_cpu: 1ms}}
  hot: {redis: {per: region}}
services:
  api:
    instances: {us: 2, eu: 1}
    steps: [{cached: {in: hot, hits: 80%, steps: [{call: db.read_nearest}]}}]
defaults: {traffic: {from: {region: {us: 60%, eu: 40%}}, timeout: 1s}}
traffic:
  feed: {to: api, arrivals: poisson(200/s)}
"""
ONLY_READS = "services.api.steps=[{call: db.read_nearest}]"
NODES = "nodes={app: {count: 6, zones: [us-a, us-b, eu-a]}}"
CDN = (
    "services.media={profile: object-store, region: us, endpoints: {get: [{io: 30ms}]}}",
    "services.cdn={profile: cdn, origin: media.get, hits: 75%, io: 10ms}",
    "traffic.feed.to=cdn",
)
ROUND_TRIP_S = 0.08


def load(*overrides: str, more: str = "") -> Scenario:
    return sim.load_text(SYSTEM + more, "regions.yaml", overrides)


def model_of(*overrides: str) -> Model:
    return load(*overrides).resolve("baseline")


def simulate(*overrides: str, more: str = "") -> sim.Results:
    return sim.run(load(*overrides, more=more), workers=1)


def zones_of(model: Model, service: str) -> list[str]:
    zones = {node.name: node.zone for node in model.nodes}
    return [zones[one.node] for found in model.services if found.name == service for one in found.all_instances]


def served(run: Run, instance: str) -> int:
    return run.scope("instance", instance).cohort.offered


def measure(results: sim.Results, name: str, region: str, start_s: float = 0.0, end_s: float = 10.0) -> float:
    return float(results.select(flow="feed", region=region, time=(start_s, end_s)).table([name])["value"].item())


def notes_of(scenario: Scenario) -> str:
    return "\n".join(map(str, scenario_notes(scenario)))


# Placement


@pytest.mark.parametrize(
    "overrides, service, zones",
    [
        ((), "api", ["us-a", "eu-a", "us-b"]),
        ((NODES, "services.api.nodes=app"), "api", ["us-a", "eu-a", "us-b"]),
        (("services.api.instances={us: 0, eu: 2}",), "api", ["eu-a", "eu-a"]),
        (("services.api.instances=3", "services.api.region=us"), "api", ["us-a", "us-b", "us-a"]),
        ((NODES, "services.api.nodes=app", "services.api.instances=2", "services.api.region=eu"), "api", ["eu-a"] * 2),
        ((), "db", ["us-a", "eu-a"]),
        (("stores.db.postgres.replicas=1",), "db", ["us-a", "us-b"]),
        (("stores.db.postgres+={primary: eu, replicas: [us, us]}",), "db", ["eu-a", "us-a", "us-b"]),
        ((NODES, "stores.db.postgres+={nodes: app, primary: eu, replicas: [us]}"), "db", ["eu-a", "us-a"]),
        ((), "hot", ["us-a", "eu-a"]),
        ((NODES, "stores.hot.redis.nodes=app"), "hot", ["us-a", "eu-a"]),
        (("stores.hot={redis: {region: eu, replicas: 1}}",), "hot-sentinel", ["eu-a"] * 3),
        (("stores.hot={memcached: {per: region, shards: 2}}",), "hot-s2", ["us-a", "eu-a"]),
        (CDN, "cdn", ["us-edge", "eu-edge"]),
        (CDN, "media", ["us-managed"]),
    ],
)
def test_instances_run_where_the_file_says(overrides: tuple[str, ...], service: str, zones: list[str]) -> None:
    assert zones_of(model_of(*overrides), service) == zones


@pytest.mark.parametrize(
    "override", ["services.api.instances=6", "services.api.autoscale={kubernetes: {min: 3, max: 6, cpu: 60%}}"]
)
def test_more_instances_keep_the_proportion_of_the_regions(override: str) -> None:
    assert Counter(zone[:2] for zone in zones_of(model_of(override), "api")) == {"us": 4, "eu": 2}


@pytest.mark.parametrize("drained, survivors", [("app-3", {"app-6"}), ("[app-3, app-6]", set())])
def test_a_pod_that_moves_stays_in_its_region(drained: str, survivors: set[str]) -> None:
    changes = NODES, "services.api.nodes=app", f"failures={{x: {{at: 1s, drain: {drained}}}}}"
    nodes = {one.name: one.node for one in model_of(*changes).services[0].all_instances}
    (run,) = simulate(*changes, "registry=kubernetes").runs
    used = {node for name, node in nodes.items() if served(run, name)}
    assert used - {"app-6"} == {"app-1", "app-2", "app-3"} and survivors <= used


def test_a_number_of_instances_is_written_into_the_file_by_region() -> None:
    assert "instances: {us: 4, eu: 2}" in with_overrides(load(), "baseline", {"services.api.instances": "6"}).text


def test_a_new_version_runs_in_the_same_regions() -> None:
    zones = zones_of(model_of("rollouts={v2: {at: 2s, service: api, change: {fail: 1%}}}"), "api")
    assert Counter(zone[:2] for zone in zones) == {"us": 4, "eu": 2}


@pytest.mark.parametrize(
    "store",
    [
        "postgres: {",
        "memcached: {",
        "redis: {",
        "cassandra: {",
        "redlock: {",
        "rabbitmq: {queues: {q: {}}, ",
        "kafka: {topics: {q: {}}, ",
    ],
)
def test_a_store_has_its_region_and_cores(store: str) -> None:
    model = model_of(f"stores.other={{{store}region: eu, cores: 3}}}}")
    (servers,) = (service for service in model.services if service.name == "other")
    assert set(zones_of(model, "other")) == {"eu-a"} and {one.cores for one in servers.instances} == {3}


@pytest.mark.parametrize(
    "overrides, message",
    [
        (("services.api.instances={us: 1, ue: 1}",), "unknown region ue; must be one of eu or us"),
        (("services.api.instances={us-a: 1}",), "got us-a, which is a zone; must be a region; write us"),
        (("services.api.instances={us: 0}",), "got 0 in all regions together"),
        (("services.api.zone=us-a",), "instances has a number for each region; remove zone"),
        (("nodes={app: {zones: [us-a]}}", "services.api.nodes=app"), "none of its nodes is in eu"),
        (("stores.db.postgres.primary=null",), "the primary has none; write e.g. primary: us"),
        (("stores.db.postgres.replicas=[asia]",), "unknown region asia"),
        (("services.cdn={profile: cdn, origin: api}",), "the key hits is missing"),
        ((CDN[0], "services.cdn={profile: cdn, origin: media, hits: 9%}"), "must be media.get or media.put"),
        (("stores.media={object_storage: {region: us}}",), "write {profile: object-store, region: us"),
        (("services.cdn={cdn: {hits: 95%}}",), "write profile: cdn"),
        (("services.cdn={profile: cdn, latency: 15ms}",), "write io: 5ms"),
        (("services.media={profile: object-store, get: 40ms}",), "write endpoints: {get: [{io: 40ms}]}"),
        (("defaults.traffic.to=api",), "write it in each traffic class"),
    ],
)
def test_a_mistake_gets_one_error_that_names_it(overrides: tuple[str, ...], message: str) -> None:
    with pytest.raises(ScenarioErrors) as raised:
        load(*overrides)
    (error,) = raised.value.messages
    assert message in error


# Traffic defaults


def test_a_traffic_class_is_merged_over_the_defaults() -> None:
    own = "{to: api, arrivals: poisson(1/s), from: {region: {eu: 100%}}, retry: {attempts: 5}}"
    feed, other = model_of("defaults.traffic.retry={attempts: 2, on: [timeout]}", f"traffic.other={own}").sources
    assert (dict(feed.regions), dict(other.regions)) == ({"us": 0.6, "eu": 0.4}, {"eu": 1.0})
    assert feed.policy.timeout_s == other.policy.timeout_s == 1.0
    assert (feed.policy.retry.attempts, other.policy.retry.attempts, other.policy.retry.on) == (2, 5, ("timeout",))


def test_a_default_that_every_class_replaces_gets_a_note() -> None:
    assert not notes_of(load())
    assert "every traffic class has its own" in notes_of(load("traffic.feed.timeout=2s"))


# Caches and reads


@pytest.mark.parametrize("kind", ["redis", "memcached"])
def test_each_caller_uses_the_cache_and_the_database_server_of_its_region(kind: str) -> None:
    (run,) = simulate(f"stores.hot={{{kind}: {{per: region}}}}").runs
    assert served(run, "hot-2") == served(run, "api-2") + served(run, "db-2") > 0  # a get, and a set after each miss
    assert served(run, "db-1") > served(run, "db-2") > 0
    assert run.scope("source", "feed").latency.quantile_s(0.999) < ROUND_TRIP_S


def test_each_region_fills_its_own_cache() -> None:
    keyed = "services.api.steps.0.cached.hits=null", "traffic.feed.key=uniform(10)", "stores.db.postgres.read_cpu=1us"
    (run,) = simulate(*keyed).runs
    assert (served(run, "db-1"), served(run, "db-2")) == (10, 10)


@pytest.mark.quick
def test_explain_counts_the_misses_of_each_copy() -> None:
    """A key that is read r times a second from one copy misses once in each TTL + 1 / r."""
    keyed = "services.api.steps.0.cached+={hits: null, ttl: 1s}", "traffic.feed.key=uniform(100)"
    analysis = analyse_model(model_of(*keyed, "defaults.traffic.from.region={us: 50%, eu: 50%}"))
    assert analysis.traffic.visits[0, analysis.traffic.number["db", "read_nearest"]] == pytest.approx(0.5, rel=0.01)


def test_callers_do_not_use_the_cache_of_another_region_while_theirs_is_down() -> None:
    (run,) = simulate("failures={x: {at: 0s, crash: hot-2}}").runs
    assert served(run, "db-2") == served(run, "api-2")


def test_nearest_reads_move_to_another_region_and_come_back() -> None:
    """HAProxy needs three failed checks, 3 s apart, to remove a server, and two good ones to add it."""
    crash = "failures={x: {at: 1s, crash: db-2, for: 14s}}"
    results = simulate(ONLY_READS, crash, "run.duration=30s", "traffic.feed.arrivals=poisson(50/s)")
    assert measure(results, "errors", "eu", 2, 6) == 1.0
    assert measure(results, "errors", "eu", 11, 30) == measure(results, "errors", "us", 0, 30) == 0.0
    assert measure(results, "mean", "eu", 11, 15) == pytest.approx(ROUND_TRIP_S + 0.001, rel=0.02)
    assert measure(results, "mean", "eu", 23, 30) < 0.002


def test_nearest_reads_survive_the_loss_of_the_primarys_region() -> None:
    outage = "failures={x: {at: 1s, outage: {region: us}}}"
    results = simulate(ONLY_READS, outage, "run.duration=60s", "traffic.feed.arrivals=poisson(20/s)")
    assert [line.subject for line in results.runs[0].journal if line.event == "elected"] == ["db-1", "db-2"]
    assert measure(results, "errors", "eu", 0, 60) == 0.0


def test_nearest_reads_leave_a_dead_primary_before_the_failover() -> None:
    crash = "failures={x: {at: 1s, crash: db-1}}"
    results = simulate(ONLY_READS, crash, "run.duration=15s", "traffic.feed.arrivals=poisson(20/s)")
    assert (measure(results, "errors", "us", 2, 6), measure(results, "errors", "us", 11, 15)) == (1.0, 0.0)


def test_only_nearest_reads_at_a_replica_are_stale() -> None:
    steps = "services.api.steps=[{call: db.write}, {call: db.read_nearest}]", "stores.db.postgres.lag=1s"
    results = simulate(*steps)
    stale = results._measured("baseline")["stale_own"].value
    assert stale == pytest.approx(
        served(results.runs[0], "db-2") / results.runs[0].scope("source", "feed").cohort.offered, abs=0.01
    )


def test_explain_has_the_simulated_latency_and_demand() -> None:
    one_cache = "stores.hot={redis: {region: us}}"
    for overrides, round_trips in (
        ((), 0.0),
        ((one_cache,), 0.4 * 1.2),
        (("stores.db.postgres.replicas=1",), 0.4 * 0.2),
    ):
        model = model_of(*overrides)
        latency = analyse_model(model).times.source_latency(model.sources[0], {("api", "main"): 1.0})
        assert latency.mean[0] == pytest.approx(round_trips * ROUND_TRIP_S + 0.2 * 0.001, abs=2e-5)


# Refills

RESTART = "failures={x: {at: 1s, restart: hot-2, for: 1s}}"
REFILL = "services.api.steps.0.cached.refills_in=4s"


@pytest.mark.quick
def test_only_the_restarted_copy_refills_and_it_does_so_linearly() -> None:
    """A miss takes 1 ms, so the mean latency is the miss ratio. 1,600 requests give a standard error of 0.0125."""
    results = simulate(RESTART, REFILL, "traffic.feed.arrivals=poisson(2000/s)", "stores.db.postgres.cores=16")
    misses = [measure(results, "mean", "eu", start_s, start_s + 2) / 0.001 for start_s in (2, 4, 6)]
    assert misses == pytest.approx([1 - 0.8 * 0.25, 1 - 0.8 * 0.75, 0.2], abs=0.06)
    assert measure(results, "mean", "us", 2, 4) / 0.001 == pytest.approx(0.2, abs=0.06)


def test_a_restarted_cache_needs_no_note() -> None:
    assert not notes_of(load(RESTART))
    assert not notes_of(load(RESTART, REFILL))
    assert not notes_of(load("failures={x: {at: 1s, crash: hot-2}}"))
    assert "no fault restarts hot" in notes_of(load(REFILL))


# The edge


def test_a_cdn_answers_hits_near_its_users_and_fetches_misses_from_its_origin() -> None:
    results = simulate(*CDN)
    assert measure(results, "p50", "eu") == pytest.approx(0.01, rel=0.02)
    assert measure(results, "p99", "eu") == pytest.approx(0.01 + ROUND_TRIP_S + 0.03, rel=0.02)
    assert measure(results, "p99", "us") == pytest.approx(0.01 + 0.03, rel=0.02)
    assert served(results.runs[0], "media-1") == pytest.approx(500, abs=4 * 500**0.5)


@pytest.mark.parametrize("area, errors", [("{region: us}", 0.25), ("{zone: [us-a, us-b]}", 0.0)])
def test_the_edge_survives_its_region_and_a_provider_the_zones_of_its_region(area: str, errors: float) -> None:
    results = simulate(*CDN, f"failures={{x: {{at: 0s, outage: {area}}}}}")
    assert measure(results, "errors", "us") == pytest.approx(errors, abs=0.05)  # four standard errors


@pytest.mark.parametrize("registry", [(), ("registry=kubernetes",)])
def test_the_edge_uses_the_nearest_region_of_its_origin(registry: tuple[str, ...]) -> None:
    changes = "services.cdn={profile: cdn, origin: api, hits: 0%, io: 1ms}", "traffic.feed.to=cdn", *registry
    (run,) = simulate(*changes).runs
    assert served(run, "cdn-2") == pytest.approx(served(run, "api-2"), abs=10)  # health checks count too
    model = model_of(*changes)
    assert analyse_model(model).times.source_latency(model.sources[0], {("cdn", "main"): 1.0}).mean[0] < 0.002


def test_a_note_names_calls_that_are_balanced_over_all_regions() -> None:
    backend = (
        "services.search={instances: {us: 1, eu: 1}, cpu: 1ms}",
        "services.api.steps.0.cached.steps=[{call: search}]",
    )
    assert "api balances its calls to search over all regions" in notes_of(load(*backend))
    assert "all regions" not in notes_of(load(*backend, "defaults.calls={locality: envoy}"))


# Claims


def test_claims_name_a_region_and_a_time() -> None:
    claims = """expect:
      - feed.us.p99 < 10ms
      - feed.eu.p99 < 10ms
      - {that: feed.eu.errors < 5%, before: 4s}
      - {that: feed.eu.errors < 5%, after: 5s}
    """
    changes = "stores.db.postgres.replicas=1", "failures={x: {at: 5s, crash: api-2}}", "run.replications=3"
    results = simulate(*changes, more=claims)
    assert [one.status for one in judge_all_claims(results)] == ["holds", "fails", "holds", "fails"]


@pytest.mark.parametrize(
    "claim, message",
    [
        ("feed.asia.p99 < 1s", "unknown region of feed asia; must be one of eu or us"),
        ("eu.p99 < 1s", "write e.g. feed.eu.p99"),
        ("feed.eu.backlog < 1s", "got backlog for a region"),
    ],
)
def test_a_wrong_claim_about_a_region_is_refused(claim: str, message: str) -> None:
    with pytest.raises(ScenarioErrors, match=message):
        load(more=f"expect: [{claim}]")


def linked(*entries: str) -> Scenario:
    network = f"network:={{regions: {{us: [us-a, us-b], eu: [eu-a]}}, between: [{', '.join(entries)}]}}"
    return sim.load_text(SYSTEM, "regions.yaml", (*CDN, "traffic.pages={to: api, arrivals: poisson(9/s)}", network))


def test_a_link_between_regions_equals_the_link_across_regions() -> None:
    scenario = linked("{zones: [us, eu], latency: 40ms}")
    expected = sim.load_text(SYSTEM, "regions.yaml", (*CDN, "traffic.pages={to: api, arrivals: poisson(9/s)}"))
    assert scenario.resolve("baseline").network.links == expected.resolve("baseline").network.links
    assert not [note for note in scenario_notes(scenario) if "between" in str(note)]


@pytest.mark.parametrize("order", [1, -1])
def test_a_link_between_zones_overrides_that_of_their_regions(order: int) -> None:
    entries = ["{zones: [us-b, eu-a], latency: 70ms}", "{zones: [us, eu], latency: 40ms}"]
    links = linked(*entries[::order]).resolve("baseline").network.links
    assert [links[zone, "eu-a"].latency.mean() for zone in ("us-a", "us-b")] == [0.04, 0.07]


def test_a_link_between_zones_gives_their_regions_its_distance() -> None:
    links = linked("{zones: [us-a, eu-a], latency: 40ms}").resolve("baseline").network.links
    assert {link.latency.mean() for (a, b), link in links.items() if a.startswith("us") and b.startswith("eu")} == {
        0.04
    }


def test_a_link_between_regions_that_are_named_like_their_zones_covers_providers() -> None:
    network = "network:={regions: {us: [us], eu: [eu]}, between: [{zones: [us, eu], latency: 40ms}]}"
    scenario = sim.load_text(SYSTEM, "regions.yaml", (*CDN, "traffic.pages={to: api, arrivals: poisson(9/s)}", network))
    links = scenario.resolve("baseline").network.links
    assert [links[sender, "us-managed"].latency.mean() for sender in ("eu", "eu-edge")] == [0.04, 0.04]
