"""`select` has the measures of registries, and the waiting jobs of a queue."""

import math

import pytest

import sim

DISCOVERY = """
run: {duration: 45s, warmup: 2s, replications: 3}
registry: {etcd: {lease: 4s}}
nodes: {app: {count: 3}}
stores: {mq: {rabbitmq: {queues: {jobs: {}}}}}
services:
  api: {nodes: app, instances: 3, cpu: 5ms}
  web: {steps: [{publish: mq.jobs}, {call: api, timeout: 500ms}]}
  worker: {consume: {mq.jobs: {prefetch: 1}}, io: 40ms}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
failures:
  first: {crash: api-1, at: 10s, for: 10s}
  second: {crash: api-2, at: 30s}
  hang: {pause: worker-1, at: 22s, for: 3s}
"""


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return sim.run(sim.load_text(DISCOVERY, "discovery.yaml"), workers=1)


def test_select_has_each_figure_of_the_registry_table(results) -> None:
    table = results.registry().droplevel("variant").rename({"stale": "stale_writes"})
    assert len(table) == 20
    for name, expected in table.iterrows():
        (row,) = results.select().table(name).itertuples()
        assert (row.value, row.low, row.high) == pytest.approx(tuple(expected[["value", "low", "high"]]), nan_ok=True)


def test_a_period_has_the_detection_times_of_its_own_deaths(results) -> None:
    deaths = results.registry("death")
    assert "detect_s" in results.select().measures
    for fault in ("first", "second"):
        expected = deaths[deaths.fault == fault].detect_s.mean()
        assert results.select(fault=fault).table("detect_s").value.item() == pytest.approx(expected)
    assert math.isnan(results.select(before="9s").table("detect_s").value.item())


def test_a_system_without_traffic_has_the_measures_of_its_registry() -> None:
    class Idle(sim.Process):
        async def main(self) -> None:
            pass

    system = sim.System("quiet", run={"duration": "30s", "replications": 2}, registry="etcd")
    system.service("api", process=Idle)
    system.failure("the registry dies", crash="etcd-1", at="5s")
    results = sim.run(system, workers=1)
    assert results.select().table("elections").value.item() == results.registry().value["baseline", "elections"]


def test_a_flow_has_the_waiting_jobs_of_its_queue(results) -> None:
    of_flow, of_queue = (
        results.select(**subject).table("waiting", every="5s") for subject in ({"flow": "worker"}, {"queue": "jobs"})
    )
    assert list(of_flow.value) == pytest.approx(list(of_queue.value))
    assert of_flow.value.max() > 5
