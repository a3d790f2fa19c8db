"""A figure belongs to the subject that it names, in each run."""

import re
from typing import Any

import pytest

import sim


def run(text: str, **overrides: Any) -> sim.Results:
    return sim.run(sim.load_text(f"scenario: case\n{text}", "case.yaml", overrides), workers=1)


def value(results: sim.Results, measure: str, **selection: Any) -> float:
    return float(results.select(**selection).table(measure).value.item())


def words(results: sim.Results) -> str:
    return " ".join(str(results).split())


def registry_total(results: sim.Results, name: str) -> float:
    return float(results.registry()["value"].droplevel(0)[name])


def test_sampling_keeps_the_mean_wait_for_a_core() -> None:
    """M/M/1 with processor sharing at 50 %: a request of 5 ms waits as long again."""
    results = run("""
run: {duration: 6h, replications: 2}
services: {api: {cores: 1, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
""")
    assert results.runs[0].highest_weight > 1
    assert value(results, "wait", resource="CPU of api") == pytest.approx(0.005, rel=0.1)


DEAD = """
run: {duration: 40s, warmup: 2s, replications: 1}
registry: consul
services: {proxy: {steps: [{call: app, timeout: 500ms}]}, app: {instances: 2, cpu: 1ms}}
traffic: {users: {to: proxy, arrivals: poisson(50/s), timeout: 5s}}
failures: {crash: {at: 10s, crash: app-2}}
"""


@pytest.mark.parametrize("transport", ["ideal", "tcp"])
@pytest.mark.parametrize("target", ["app-2", "app-host-2"])
def test_the_requests_to_a_dead_instance_are_counted_with_each_transport(transport: str, target: str) -> None:
    results = run(DEAD, **{"network.transport": transport, "failures.crash.crash": target})
    failed = value(results, "failed", source="users")
    assert failed > 20 and registry_total(results, "requests_to_dead") == pytest.approx(failed, rel=0.1)


@pytest.mark.parametrize(
    "sections",
    [
        "stores: {db: postgres}\nservices: {app: {instances: 2, steps: [{call: db.read}]}}",
        "stores: {db: {redis: {replicas: 1}}}\nservices: {app: {instances: 2, steps: [{call: db.get}]}}",
        "nodes: {main: {}, backup: {reserve: true}}\nservices: {app: {nodes: [main, backup], instances: 2, io: 1ms}}",
    ],
    ids=["postgres", "redis", "reserve"],
)
def test_a_healthy_system_has_no_missing_instances(sections: str) -> None:
    common = (
        "run: {duration: 20s, replications: 1}\nregistry: consul\ntraffic: {users: {to: app, arrivals: poisson(5/s)}}"
    )
    assert registry_total(run(f"{common}\n{sections}"), "missing_s") == 0.0


def test_the_note_of_a_share_of_errors_agrees_with_its_value() -> None:
    results = run("""
run: {duration: 10s, replications: 2}
services: {api: {instances: 2, cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
failures: {one server fails: {at: 0s, errors: api-1}}
""")
    table = results.select(instance="api-*").table("errors")
    assert [(row.value, row.note.partition(" of ")[0]) for row in table.itertuples()] == [(1.0, "all"), (0.0, "none")]


@pytest.mark.parametrize("per_s, is_saturated", [(320, False), (480, True)])
def test_many_instances_with_few_requests_are_not_saturated_by_chance(per_s: int, is_saturated: bool) -> None:
    services = "services: {api: {instances: 100, cpu: exponential(250ms)}}"
    results = run(f"{services}\ntraffic: {{users: {{to: api, arrivals: poisson({per_s}/s)}}}}")
    saturated_s = value(results, "saturated", resource="CPU of api")
    assert saturated_s > 50.0 if is_saturated else saturated_s < 2.0


def test_a_hot_instance_that_differs_by_run_gets_no_pooled_share() -> None:
    results = run("""
run: {duration: 30s, warmup: 5s, replications: 5}
services: {login: {instances: 3, cpu: exponential(5ms)}}
traffic:
  hot: {to: login, arrivals: poisson(45/s), key: uniform(1), balance: ring_hash}
  others: {to: login, arrivals: constant(6/s)}
""")
    offered = results.select(instance="login").table("offered", each=True)
    assert offered.loc[offered.groupby("replication").value.idxmax()].subject.nunique() > 1
    shares = [float(share) for share in re.findall(r"([\d.]+) % of the calls", words(results))]
    assert shares == [pytest.approx(100 * 47 / 51, abs=2)] and not re.search(r"login-\d gets", words(results))


def test_the_node_on_which_a_neighbour_starves_a_service_is_named() -> None:
    results = run("""
run: {duration: 70s, warmup: 5s, replications: 2}
nodes: {machine: {count: 2, cores: 2}}
services:
  ingress: {nodes: machine, instances: 2, cores: {request: 2m}, cpu: exponential(4ms)}
  cruncher: {nodes: machine, instances: 2, cores: {request: 1}, cpu: 5s}
traffic:
  users: {to: ingress, arrivals: poisson(40/s), timeout: 2s}
  batch: {to: cruncher, arrivals: {every: {period: 10min, at: 15s, requests: 24}}}
""")
    assert "CPU of the machine nodes saturated" in words(results)


def test_the_workers_of_a_region_are_held_by_its_own_jobs() -> None:
    results = run("""
run: {duration: 240s, warmup: 5s, replications: 3}
network: {regions: {east: [e], west: [w]}, across_regions: {latency: 10ms}}
stores: {mq: {rabbitmq: {per: region, queues: {jobs: {}}}}}
services:
  web: {instances: {east: 1, west: 1}, steps: [{publish: mq.jobs}]}
  sender:
    instances: {east: 1, west: 1}
    concurrency: {threads: {workers: 8}}
    consume: {mq.jobs: {prefetch: 8}}
    io: 300ms
traffic: {e: {to: web, from: {region: east}, arrivals: poisson(19/s), timeout: 10s}}
failures: {f: {at: 30s, outage: {region: east}}}
""")
    assert re.search(r"workers of sender-2 .{0,60}?held by (\S+)", words(results))[1] == "mq-west.jobs"
