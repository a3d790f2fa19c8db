"""Services in several regions keep their proportion when they scale, unless each region has its own autoscaler."""

from collections import Counter
from collections.abc import Mapping
from itertools import permutations, product

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.model.nodes.regional_counts import region_of_each
from sim.scenario import Scenario
from sim.scenario.diagnostics import scenario_notes
from sim.systems.scaling import SCALERS, Scaler, register

SYSTEM = """
run: {duration: 90s, warmup: 0s, replications: 1}
network: {regions: {us: [us-a, us-b], eu: [eu-a], ap: [ap-a]}, across_regions: {latency: 400ms}}
services:
  api: {instances: {us: 1, eu: 1}, cores: 1, cpu: 100ms}
traffic:
  users: {to: api, from: {region: {us: 5%, eu: 95%}}, arrivals: poisson(20/s), timeout: 10s}
"""
HPA = "services.api.autoscale={kubernetes: {per: region, min: 1, max: 3, cpu: 50%}}"
CONSUMER = (
    "stores.jobs={sqs: {per: region, queues: {work: {}}}}",
    "services.api.consume={jobs.work: {prefetch: 1}}",
    "traffic.users.to=jobs.work",
    "traffic.users.arrivals=poisson(40/s)",
)
ON_NODES = ("services.api.nodes=app", "nodes.app={count: 6, cores: 2, zones: [us-a, eu-a]}")
RESCHEDULED = (*ON_NODES, "registry={kubernetes: {reschedule: true}}")
SETTINGS = {
    "kubernetes@1.35": "cpu: 50%",
    "keda@2.17": "queue: 5",
    "knative@1.18": "target: 1",
    "lambda": "idle: 5s",
}
"""For each autoscaler, the keys with which it grows under the load of `eu`, and not under that of `us`."""


def load(*overrides: str) -> Scenario:
    return sim.load_text(SYSTEM, "scaling.yaml", overrides)


def counts_over_time(*overrides: str) -> list[Counter[str]]:
    """Return the wanted instances in each region: at the start, and after each instant at which they have changed."""
    scenario = load(*overrides)
    model, (run,) = scenario.resolve("baseline"), sim.run(scenario, workers=1).runs
    regions, wanted = model.instance_regions("api"), {one.name for one in model.services[0].instances}
    counts = {-1.0: Counter(regions[name] for name in wanted)}
    for line in run.journal:
        if line.subject in regions and line.event in ("starting", "stopping"):
            wanted = wanted | {line.subject} if line.event == "starting" else wanted - {line.subject}
            counts[line.time_s] = Counter(regions[name] for name in wanted)
    return list(counts.values())


def is_in_proportion(placed: Mapping[str, int], counts: Mapping[str, int]) -> bool:
    """Return whether each region has its exact share, rounded down or up."""
    total, whole = sum(placed.values()), sum(counts.values())
    return all(abs(placed.get(region, 0) * whole - count * total) < whole for region, count in counts.items())


# One autoscaler, or none


def test_each_region_has_its_share_of_any_number_of_instances() -> None:
    for numbers in product((0, 1, 2, 5, 8), repeat=4):
        counts = dict(zip("abcd", numbers, strict=True))
        regions = region_of_each(counts, 2 * sum(numbers))
        assert all(is_in_proportion(Counter(regions[:total]), counts) for total in range(1, len(regions) + 1))


@pytest.mark.parametrize("order", list(permutations(["us: 8", "eu: 1", "ap: 1"]))[::2])
@pytest.mark.parametrize("total", [3, 12, 23])
def test_a_plain_number_keeps_the_proportion_whatever_the_order_of_the_keys(order: list[str], total: int) -> None:
    text = SYSTEM.replace("us: 1, eu: 1", ", ".join(order)) + f"variants: {{a: {{services.api.instances: {total}}}}}"
    placed = Counter(sim.load_text(text, "scaling.yaml").resolve("a").instance_regions("api").values())
    assert placed.total() == total and is_in_proportion(placed, {"us": 8, "eu": 1, "ap": 1})


@pytest.mark.quick
@pytest.mark.parametrize("hosts", [(), ("services.api.drain=20s",), RESCHEDULED], ids=["plain", "draining", "pods"])
def test_an_autoscaler_keeps_the_proportion_up_and_down(hosts: tuple[str, ...]) -> None:
    behavior = "{scale_down: {window: 0s, policies: [{type: pods, value: 1, period: 15s}]}}"
    counts = counts_over_time(
        *hosts,
        *(["nodes.app={count: 6, cores: 16, zones: [us-a, eu-a, ap-a]}"] if hosts == RESCHEDULED else []),
        "services.api.instances={eu: 1, ap: 1, us: 8}",
        f"services.api.autoscale={{kubernetes: {{min: 3, max: 13, cpu: 10%, behavior: {behavior}}}}}",
        "traffic.users+={from: {region: us}, arrivals: {steps: [{at: 0s, rate: 1/s}, {at: 130s, rate: 12/s}]}}",
        "run.duration=220s",
    )
    totals = [one.total() for one in counts]
    assert min(totals) == 3 and max(totals) > 10
    assert all(is_in_proportion(one, {"eu": 1, "ap": 1, "us": 8}) for one in counts)


# An autoscaler in each region


def test_every_autoscaler_is_tested() -> None:
    assert set(SETTINGS) == {
        name for name, kind in SCALERS.items() if kind.__module__.startswith("sim.systems.scaling")
    }


@pytest.mark.quick
@pytest.mark.parametrize(
    "kind, overrides",
    [
        *((kind, ()) for kind in SETTINGS if not kind.startswith("keda")),
        *((kind, CONSUMER) for kind in SETTINGS),
        ("kubernetes@1.35", ON_NODES),
        ("kubernetes@1.35", RESCHEDULED),
    ],
)
def test_only_the_busy_region_grows_up_to_its_own_max(kind: str, overrides: tuple[str, ...]) -> None:
    scaler = f"services.api.autoscale={{{kind}: {{per: region, min: 1, max: 3, {SETTINGS[kind]}}}}}"
    counts = counts_over_time(*overrides, scaler, "traffic.users.from.region={us: 0.1%, eu: 99.9%}")
    assert {one["us"] for one in counts} == {1} and max(one["eu"] for one in counts) == 3


@pytest.mark.parametrize("hosts", [(), RESCHEDULED], ids=["plain", "pods"])
def test_only_the_idle_region_shrinks_down_to_its_own_min(hosts: tuple[str, ...]) -> None:
    scaler = "{kubernetes: {per: region, min: 2, max: 4, cpu: 50%, behavior: {scale_down: {window: 0s}}}}"
    counts = counts_over_time(*hosts, "services.api.instances={us: 4, eu: 4}", f"services.api.autoscale={scaler}")
    assert counts[-1] == {"us": 2, "eu": 4}


@pytest.mark.parametrize("kind", ["knative", "lambda"])
@pytest.mark.parametrize("through_gateway", [False, True])
def test_a_region_without_instances_wakes_up_for_its_own_callers_only(kind: str, through_gateway: bool) -> None:
    gateway = "services.gateway={instances: {us: 1, eu: 1, ap: 1}, steps: [{call: api, locality: region}]}"
    late = "{steps: [{at: 0s, rate: 0/s}, {at: 60s, rate: 2/s}]}"
    target = "gateway" if through_gateway else "api"
    counts = counts_over_time(
        *([gateway] if through_gateway else []),
        "services.api.instances=null",
        f"services.api.autoscale={{{kind}: {{per: region, max: 3}}}}",
        f"traffic.users={{to: {target}, from: {{region: us}}, arrivals: poisson(2/s)}}",
        f"traffic.late={{to: {target}, from: {{region: eu}}, arrivals: {late}}}",
    )
    assert any(one["us"] and not one["eu"] for one in counts)
    assert counts[-1]["us"] and counts[-1]["eu"] and not counts[-1]["ap"]


def test_a_function_throttles_each_region_at_its_own_limit() -> None:
    results = sim.run(load("services.api.autoscale={lambda: {per: region, max: 2}}", "run.duration=20s"), workers=1)
    errors = {one: results.select(flow="users", region=one).table(["errors"])["value"].item() for one in ("us", "eu")}
    assert errors["us"] == 0.0 and errors["eu"] > 0.2


@pytest.fixture
def plugin_scaler() -> None:
    class ByRequests(sim.Autoscaler):
        max = 3

        def decide(self, metrics: sim.ServiceMetrics) -> float:
            return metrics.requests_per_s / 5

    @register
    class Busy(Scaler):
        name = "busy"

        def look(self) -> None:
            if any(one.busy > 0.5 for one in self.cluster.load(self.service).values()):
                self.scale_to(self.running + 1)


@pytest.mark.usefixtures("plugin_scaler")
@pytest.mark.parametrize("kind, more", [("by_requests", ()), ("busy", ("services.api.spare=2",))])
def test_the_autoscaler_of_a_plugin_needs_no_code(kind: str, more: tuple[str, ...]) -> None:
    assert counts_over_time(f"services.api.autoscale={{{kind}: {{per: region}}}}", *more)[-1] == {"us": 1, "eu": 3}


@pytest.mark.parametrize("growth, most", [("per: region, max: 3", 3), ("max: 4", 2)])
def test_nodes_are_added_in_the_region_where_pods_are_pending(growth: str, most: int) -> None:
    nodes = f"nodes.app={{count: 2, zones: [us-a, eu-a], autoscale: {{{growth}, provision: 5s}}}}"
    overrides = nodes, "services.api.nodes=app", HPA
    regions = {node.name: node.region for node in load(*overrides).resolve("baseline").nodes}
    (run,) = sim.run(load(*overrides), workers=1).runs
    assert [regions[line.subject] for line in run.logged("node_added")] == ["eu"] * (most - 1)


@pytest.mark.parametrize(
    "overrides, initial",
    [
        (("services.api.instances={us: 3, eu: 1}",), {"us": 3, "eu": 1}),
        (("services.api.instances={us: 2, eu: 0}",), {"us": 2}),
        (("services.api.instances=null",), {"us": 1, "eu": 1, "ap": 1}),
        (("services.api.instances=null", "services.api.region=eu"), {"eu": 1}),
        (("services.api={nodes: app, instances: 4, cpu: 1ms}", ON_NODES[1]), {"us": 2, "eu": 2}),
    ],
)
def test_the_regions_follow_from_where_the_service_runs(overrides: tuple[str, ...], initial: dict[str, int]) -> None:
    model = load(*overrides, HPA).resolve("baseline")
    regions = model.instance_regions("api")
    assert Counter(regions[one.name] for one in model.services[0].instances) == initial
    assert Counter(regions.values()) == dict.fromkeys(initial, 3)


def test_a_region_starts_with_at_least_its_min() -> None:
    scenario = load(HPA, "services.api.autoscale.kubernetes.min=2")
    assert len(scenario.resolve("baseline").services[0].instances) == 4
    assert "starts with min: 2 in eu" in "\n".join(map(str, scenario_notes(scenario)))


def test_a_plain_number_below_the_min_gets_one_note_on_the_key_that_was_written() -> None:
    scenario = load("services.api={instances: 3, cores: 1, cpu: 1ms}", HPA, "services.api.autoscale.kubernetes.min=2")
    (note,) = (text for text in map(str, scenario_notes(scenario)) if "starts with min" in text)
    assert "instances of api" in note and "min: 2 in each region" in note


@pytest.mark.parametrize(
    "overrides, message",
    [
        (["services.api.instances={us: 4, eu: 1}"], "got 4 in us; must be at most 3"),
        (["services.api.autoscale.kubernetes.min=4"], "got min: 4 and max: 3"),
        (["services.api.autoscale.kubernetes.per=zone"], "must be region"),
        (["network=null", "services.api.instances=null", "traffic.users.from=null"], "api runs in no region"),
        (["rollouts={v2: {at: 9s, service: api, change: {cpu: 1ms}}}"], "a rollout there is not supported"),
    ],
)
def test_a_mistake_gets_one_error_that_names_it(overrides: list[str], message: str) -> None:
    with pytest.raises(ScenarioErrors) as raised:
        load(HPA, *overrides)
    (error,) = raised.value.messages
    assert message in error
