"""Saturation is decided for each instance in each run, a holder is measured there, and each resource is named once."""

import math
from pathlib import Path

import pytest

import sim
from sim.answer.tables import Tables
from sim.answer.tables.saturated import SaturatedResource
from sim.experiment.selection.periods import TimeRange, Timing
from sim.experiment.selection.variant_resources import BusiestResource

LAUNCH = """
services:
  router: {steps: [{call: product}], calls: {product: {balance: ring_hash, timeout: 1s}}}
  product: {instances: 6, %s}
traffic:
  shoppers: {to: router, arrivals: poisson(200/s), key: uniform(3000)}
  launch: {to: router, arrivals: {spike: {base: 1/s, peak: 140/s, at: 10s, for: 10s}}, key: uniform(1)}
"""
COSTS = {
    "CPU": "cpu: exponential(8ms)",
    "workers": "io: exponential(16ms), concurrency: {threads: {workers: 2}}",
    "rate limit": "io: 1ms, limit: {token_bucket: {rate: 100/s, burst: 20}}",
}


def simulate(text: str, *overrides: str, duration: str = "30s", replications: int = 2) -> sim.Results:
    head = f"run: {{duration: {duration}, warmup: 2s, replications: {replications}, drain: 1s}}\n"
    return sim.run(sim.load_text(head + text, "case.yaml", overrides), workers=1)


def saturated_resources(results: sim.Results, variant: str, period: Timing | None = None) -> list[SaturatedResource]:
    return Tables(results, [variant], period).saturated[variant]


def busiest_resource(results: sim.Results, variant: str) -> BusiestResource | None:
    return Tables(results, [variant]).busiest(variant)


def cell(results: sim.Results, resource: str, measure: str, **keywords: object) -> float:
    return results.select(resource=resource, **keywords).table(measure).value.item()


def saturated(results: sim.Results) -> dict[str, SaturatedResource]:
    """Return the saturated resources, after checking that their figures are cells of `select`."""
    found = saturated_resources(results, "baseline")
    for one in found:
        assert one.saturated_s == pytest.approx(cell(results, one.group, "saturated"))
        used = cell(results, one.subjects[0], "utilization", replication=one.replications or None)
        assert one.utilization == pytest.approx(used)
    return {one.name: one for one in found}


@pytest.mark.parametrize("noun", COSTS)
def test_a_hot_instance_is_held_by_the_flow_that_fills_it(noun: str) -> None:
    """It gets 140 requests a second from `launch`, and about 33 from `shoppers`."""
    results = simulate(LAUNCH % COSTS[noun], replications=1)
    ((name, hot),) = saturated(results).items()
    assert name.startswith(f"{noun} of product-") and hot.group == f"{noun} of product" and hot.subjects == (name,)
    assert 9.0 <= hot.saturated_s <= 17.0 and cell(results, hot.group, "utilization") < 0.5
    assert hot.holder.flow == "launch" and hot.holder.share == pytest.approx(0.8, abs=0.15)
    first = Tables(results, ["baseline"]).resource_rows[0]
    assert (first.resource, first.saturated_s, first.holder) == (name, hot.saturated_s, hot.holder)


def test_a_holder_is_left_out_without_a_sample_of_the_instance(tmp_path: Path) -> None:
    results = simulate(LAUNCH % COSTS["CPU"])
    results.save(tmp_path / "saved")
    assert saturated(sim.load_results(tmp_path / "saved")) == saturated(results)
    for run in results.runs:
        run._instance_calls = None
    assert [one.holder for one in saturated(results).values()] == [None]


def test_the_time_of_saturation_adds_up_over_periods() -> None:
    results = simulate(LAUNCH % COSTS["CPU"])
    parts = results.select(resource="CPU of product").table("saturated", every="10s").value
    assert (
        parts[0] == 0.0
        and parts[1] >= 9.0
        and parts.sum() == pytest.approx(cell(results, "CPU of product", "saturated"))
    )
    early, during = (Timing([TimeRange(*span)], results.runs, results.runs) for span in ((0.0, 10.0), (12.0, 16.0)))
    assert saturated_resources(results, "baseline", early) == []
    (hot,) = saturated_resources(results, "baseline", during)
    assert hot.saturated_s == 4.0 and hot.utilization > 0.99


def test_a_hot_instance_that_differs_from_run_to_run_is_found() -> None:
    results = simulate(LAUNCH % COSTS["CPU"], replications=3)
    ((name, hot),) = saturated(results).items()
    assert name == "CPU of product (one instance)" and len(hot.subjects) > 1 and len(hot.replications) < 3
    assert 10.0 <= hot.saturated_s <= 17.0 and hot.holder.flow == "launch"
    first, *others = Tables(results, ["baseline"]).resource_rows
    assert (first.resource, first.holder) == ("CPU of product (busiest in each run)", hot.holder)
    assert not any(row.saturated_s for row in others)


def test_a_rare_job_holds_whichever_instance_it_runs_on() -> None:
    """Over the whole service, searches need as much CPU as a scan does. No scan need be among the traced requests."""
    text = """
services: {api: {instances: 4, endpoints: {search: [{cpu: exponential(2ms)}], scan: [{cpu: 3s}]}}}
traffic:
  users: {to: api.search, arrivals: poisson(400/s)}
  batch: {to: api.scan, arrivals: {every: {period: 7s}}}
"""
    (found,) = saturated(simulate(text)).values()
    assert found.holder.flow == "batch" and found.holder.share == pytest.approx(0.8, abs=0.1)


def test_a_slow_instance_is_held_by_its_usual_users() -> None:
    text = """
services: {api: {instances: 4, cpu: exponential(8ms)}}
traffic: {many: {to: api, arrivals: poisson(120/s), timeout: 1s}, few: {to: api, arrivals: poisson(30/s), timeout: 1s}}
failures: {throttled: {at: 5s, for: 20s, slow: api-2, factor: 0.2}}
"""
    holder = saturated(simulate(text))["CPU of api-2"].holder
    assert holder.flow == "many" and holder.share == pytest.approx(0.8, abs=0.12)


def test_a_lock_is_held_by_the_flow_that_held_it_while_it_was_saturated() -> None:
    """Over the whole run, the users hold it for longer than the migration does."""
    text = """
services:
  api:
    endpoints:
      edit: [{mutex: {key: tree, wait: 100ms, steps: [{io: 5ms}]}}]
      migrate: [{mutex: {key: tree, steps: [{io: 5s}]}}]
traffic: {users: {to: api.edit, arrivals: poisson(80/s)}, migration: {to: api.migrate, arrivals: {once: 10s}}}
"""
    found = saturated(simulate(text))["lock on tree at api"]
    assert found.holder.flow == "migration" and found.holder.share > 0.95 and not found.holder.is_estimate


@pytest.mark.parametrize("steps", ["[LOCK]", "[{parallel: [[LOCK], [{io: 1ms}]]}]"])
def test_a_distributed_lock_is_never_held_by_a_flow_that_does_not_take_it(steps: str) -> None:
    lock = "{lock: {store: locks, key: stock, wait: 1s, steps: [{io: 100ms}]}}"
    text = f"""
stores: {{locks: etcd}}
services: {{api: {{endpoints: {{buy: {steps.replace("LOCK", lock)}, browse: [{{io: 1ms}}]}}}}}}
traffic: {{buyers: {{to: api.buy, arrivals: poisson(15/s)}}, browsers: {{to: api.browse, arrivals: poisson(200/s)}}}}
"""
    holder = saturated(simulate(text))["lock on stock at locks"].holder
    assert holder.flow == "buyers" and holder.share > 0.99


def test_a_busy_but_stable_service_is_not_saturated_whatever_fails_elsewhere() -> None:
    text = """
services: {api: {instances: 10, cpu: exponential(50ms)}, other: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(160/s), balance: random}, bots: {to: other, arrivals: poisson(5/s)}}
failures: {elsewhere: {pause: other-1, at: 10s, for: 4s}}
"""
    results = simulate(text, duration="60s")
    busiest = busiest_resource(results, "baseline")
    assert saturated(results) == {} and busiest.name == "CPU of api"
    assert busiest.utilization == pytest.approx(cell(results, "CPU of api", "utilization"))


NODES = "nodes: {box: {count: 2, cores: 2}}\ntraffic: {users: {to: api, arrivals: poisson(500/s), timeout: 200ms}}\n"
PLACEMENTS = {
    "own nodes": ("api: {nodes: box, instances: 2, cpu: 10ms}", "CPU of api"),
    "limits that fill the nodes": ("api: {nodes: box, instances: 4, cores: {limit: 1}, cpu: 10ms}", "CPU of api"),
    "instances that share cores": ("api: {nodes: box, instances: 4, cpu: 10ms}", "CPU of the box nodes"),
    "an idle neighbour": ("api: {nodes: box, instances: 2, cpu: 10ms}, cron: {nodes: box, io: 1ms}", "CPU of api"),
    "two services": (
        "api: {nodes: box, instances: 2, steps: [{cpu: 5ms}, {call: db}]}, db: {nodes: box, instances: 2, cpu: 5ms}",
        "CPU of the box nodes",
    ),
    "spare instances": ("api: {instances: 2, spare: 3, cpu: 10ms}", "CPU of api"),
}


@pytest.mark.parametrize("placement", PLACEMENTS)
def test_saturated_cores_are_named_once(placement: str) -> None:
    services, name = PLACEMENTS[placement]
    found = saturated(simulate(f"{NODES}services: {{{services}}}", duration="8s", replications=1))
    assert list(found) == [name] and found[name].utilization > 0.95 and found[name].holder.flow == "users"


def test_a_trunk_is_named_without_its_pairs_of_zones() -> None:
    text = """
network: {regions: {eu: [eu-a, eu-b], us: [us-a]}, across_regions: {latency: 5ms, bandwidth: 10Mbps}}
nodes: {far: {zones: [eu-a]}, other: {zones: [eu-b]}, near: {zones: [us-a]}}
services: {web: {nodes: near, steps: [{call: api}]}, api: {nodes: far, io: 1ms, response: 25kB}}
traffic: {users: {to: web, arrivals: poisson(80/s), timeout: 1s}}
"""
    results = simulate(text, duration="8s", replications=1)
    assert list(saturated(results)) == ["link eu → us"] and cell(results, "link eu-a -> us-a", "utilization") > 0.95


def test_the_consumer_of_a_hot_partition_is_saturated_although_its_group_is_not() -> None:
    text = """
stores: {log: {kafka: {topics: {jobs: {partitions: 4}}}}}
services: {web: {steps: [{publish: log.jobs}]}, worker: {instances: 4, io: 20ms, consume: {log.jobs: {}}}}
traffic: {users: {to: web, arrivals: poisson(90/s), key: {hot: {keys: 1000, few: 1, share: 70%}}}}
"""
    results = simulate(text, duration="20s", replications=1)
    assert list(saturated(results)) == ["busiest consumer of log.jobs/worker"]
    assert cell(results, "consumers of log.jobs/worker", "utilization") < 0.5


def test_the_pool_for_one_slow_server_is_saturated_although_the_others_are_free() -> None:
    text = """
services:
  web: {steps: [{call: api}], calls: {api: {timeout: 2s, transport: {tcp: {max_connections: 4}}}}}
  api: {instances: 4, io: 10ms}
traffic: {users: {to: web, arrivals: poisson(200/s)}}
failures: {slow: {at: 10s, for: 10s, slow: api-2, factor: 0.05}}
"""
    results = simulate(text, replications=1)
    assert saturated(results)["pool of web → api"].saturated_s == pytest.approx(10.0, abs=2.0)
    assert cell(results, "pool of web → api", "utilization", fault="slow") < 0.5


def test_an_idle_system_has_no_busiest_resource() -> None:
    results = simulate("services: {api: {io: 1ms}}\ntraffic: {users: {to: api, arrivals: poisson(5/s)}}", duration="5s")
    assert busiest_resource(results, "baseline") is None and math.isclose(cell(results, "CPU of api", "capacity"), 1.0)
