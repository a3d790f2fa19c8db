"""A parcel service with a broker, consumers and an autoscaler in each region, which loses one of them."""

from collections import Counter

import pytest

import sim
from sim.scenario.diagnostics import scenario_notes

PARCEL = """
run: {duration: 5min, warmup: 10s, replications: 1}
network:
  regions: {east: [east-a, east-b], west: [west-a, west-b]}
  across_zones: {latency: 0.5ms}
  across_regions: {latency: 35ms, bandwidth: 200Mbps}
registry: kubernetes
stores:
  orders: {postgres: {primary: east, replicas: [east], cores: 16, read_cpu: 5ms, write_cpu: 5ms}}
  events: {kafka: {per: region, topics: {bookings: {partitions: 12}}}}
services:
  gateway:
    profile: envoy
    instances: {east: 2, west: 2}
    registry: {dns: {ttl: 60s}}
    endpoints:
      lookup: [{call: shipments.lookup}]
      book: [{call: shipments.book}]
    calls: {shipments: {locality: region}}
  shipments:
    instances: {east: 4, west: 4}
    cores: 1
    concurrency: {threads: {workers: 50}}
    autoscale: {kubernetes: {per: region, min: 4, max: 12, cpu: 60%}}
    endpoints:
      lookup: [{cpu: exponential(100ms)}, {call: orders.read}]
      book: [{cpu: exponential(100ms)}, {call: carrier}, {call: orders.write}, {publish: events.bookings}]
  carrier: {provider: true, io: {p50: 300ms, p99: 900ms}, limit: {rate: 20/s}}
  labels: {instances: {east: 4, west: 4}, io: 40ms, consume: {events.bookings: {}}}
traffic:
  clients:
    to: {gateway.lookup: 70%, gateway.book: 30%}
    from: {region: {east: 50%, west: 50%}}
    arrivals: poisson(32/s)
    timeout: 10s
failures:
  west is lost: {at: 30s, outage: {region: west}}
"""


def test_when_the_west_is_lost_the_east_takes_its_bookings_and_adds_pods() -> None:
    scenario = sim.load_text(PARCEL, "parcel.yaml")
    results = sim.run(scenario, workers=1)
    (run,), regions = results.runs, scenario.resolve("baseline").instance_regions("shipments")

    def errors(region: str, start_s: float, end_s: float) -> float:
        bookings = results.select(flow="clients → gateway.book", region=region, time=(start_s, end_s))
        return float(bookings.table(["errors"])["value"].item())

    assert errors("west", 40, 90) == 1.0
    assert errors("west", 200, 300) == errors("east", 10, 300) == 0.0
    added = Counter(regions[line.subject] for line in run.logged("starting") if line.subject in regions)
    assert added.keys() == {"east"}


def test_calls_stay_in_their_region_and_use_all_its_zones() -> None:
    overrides = "failures=null", "run.duration=30s", "services.gateway.instances={east: 1, west: 1}"
    scenario = sim.load_text(PARCEL, "parcel.yaml", (*overrides, "traffic.clients.from.region=east", "registry=null"))
    (run,), regions = sim.run(scenario, workers=1).runs, scenario.resolve("baseline").instance_regions("shipments")
    served = {name: run.scope("instance", name).cohort.offered for name in list(regions)[:8]}
    assert {name for name, count in served.items() if count} == {name for name in served if regions[name] == "east"}
    assert not sim.explain(scenario).system.crossings


@pytest.mark.parametrize(
    "override, note",
    [
        ("services.shipments.instances={east: 4}", "shipments does not run in several regions"),
        ("services.gateway.instances=null", "its caller runs in no region"),
    ],
)
def test_a_preference_for_the_region_is_noted_if_it_has_no_effect(override: str, note: str) -> None:
    scenario = sim.load_text(PARCEL, "parcel.yaml", (override,))
    assert note in "\n".join(map(str, scenario_notes(scenario)))


@pytest.mark.parametrize(
    "limit, burst", [("{rate: 20/s}", 20), ("{rate: 6/min}", 1), ("{rate: 20/s, burst: 5}", 5), ("[{rate: 9/s}]", 9)]
)
def test_a_plain_rate_is_a_token_bucket_that_holds_one_second(limit: str, burst: int) -> None:
    model = sim.load_text(PARCEL, "parcel.yaml", (f"services.carrier.limit={limit}",)).resolve("baseline")
    (bucket,) = model.services[2].limits
    assert (bucket.name, bucket.params["burst"]) == ("token_bucket", burst)


def test_an_override_changes_a_plain_rate_or_replaces_it() -> None:
    def limits(*overrides: str) -> list[tuple[str, float]]:
        model = sim.load_text(PARCEL, "parcel.yaml", overrides).resolve("baseline")
        return [(one.name, one.params.get("burst", 0)) for one in model.services[2].limits]

    assert limits("services.carrier.limit.rate=30/s") == [("token_bucket", 30)]
    assert limits("services.carrier.limit.burst=3") == [("token_bucket", 3)]
    assert limits("services.carrier.limit+={fixed: {concurrent: 3}}") == [("fixed", 0)]
    assert limits("services.carrier.limit=codel", "services.carrier.limit+={rate: 2/s}") == [("token_bucket", 2)]
    assert limits("services.carrier.limit={fixed: {concurrent: 3}}", "services.carrier.limit.rate=2/s") == [
        ("token_bucket", 2)
    ]
