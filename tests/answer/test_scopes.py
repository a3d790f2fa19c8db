"""A statement of the default output is about the subject, the members and the period that it names."""

import math
import re

import pytest

import sim

RETRY_STORM = """
run: {duration: 60s, warmup: 5s, replications: 1}
services:
  storage: {steps: [{call: metadata}], calls: {metadata: {timeout: 300ms, retry: {attempts: 4}}}}
  metadata: {cores: 1, cpu: exponential(10ms), concurrency: {threads: {workers: 8, queue: 500}}}
  reporting: {cpu: 1ms}
traffic:
  users: {to: storage, arrivals: poisson(65/s), timeout: 2s}
  reports: {to: reporting, arrivals: poisson(60/s), timeout: 2s}
failures: {cut: {at: 20s, for: 5s, pause: metadata}}
"""
PINNED_CONNECTIONS = """
registry: kubernetes
run: {duration: 120s, warmup: 5s, replications: 2}
services:
  gateway:
    steps: [{call: ingest}]
    calls: {ingest: {timeout: 1s, transport: grpc-go, balance_by: connection}}
  ingest:
    cores: 1
    cpu: exponential(10ms)
    concurrency: {threads: {workers: 8, queue: 50}}
    autoscale: {kubernetes: {min: 1, max: 3, cpu: 60%}}
traffic: {events: {to: gateway, arrivals: poisson(130/s), timeout: 2s}}
"""
FALLING_LOAD = """
run: {duration: 100s, warmup: 5s, replications: 1}
registry: kubernetes
services:
  edge: {steps: [{call: web}]}
  web:
    instances: 4
    cores: 1
    cpu: 5ms
    autoscale: {kubernetes: {min: 1, max: 4, cpu: 60%, behavior: {scale_down: {window: 20s}}}}
traffic: {users: {to: edge, arrivals: poisson(20/s), timeout: 1s}}
failures: {lossy: {at: 10s, for: 5s, loss: 3%, between: [{service: edge}, {service: web}]}}
"""
BATCH = """
run: {duration: 60s, warmup: 5s, replications: 2}
stores: {broker: {rabbitmq: {queues: {exports: {}}}}}
services:
  api: {steps: [{publish: broker.exports}]}
  worker: {consume: {broker.exports: {prefetch: 2}}, concurrency: {threads: {workers: 2}}, io: 1s}
traffic:
  batch: {to: api, arrivals: {every: {period: 1h, requests: 40, within: 1ms, at: 20s}}}
"""


def simulate(text: str) -> sim.Results:
    return sim.run(sim.load_text(text, "shop"), workers=1)


def output(results: sim.Results) -> str:
    return " ".join(str(results).split())


def test_a_collapse_is_that_of_the_harmed_class_and_no_blend_with_a_healthy_one() -> None:
    results = simulate(RETRY_STORM)
    assert results.select(source="reports").table("errors").value.item() == 0.0
    assert re.search(
        r"It does not recover within the run, which ends 35 s after the last incident: "
        r"from \d+ s on (no request|only [\d.]+ %) of users succeed",
        output(results),
    )
    assert "of the requests fail (users" in output(results)  # none is late


def test_a_service_is_not_called_saturated_for_one_instance_and_idle_instances_are_named() -> None:
    results = simulate(PINNED_CONNECTIONS)
    assert results.select(resource="CPU of ingest", time=(100, 120)).table("utilization").value.item() < 0.6
    assert "CPU of ingest saturated" not in output(results) and "CPU of ingest-1 saturated" in output(results)
    assert "the added instances of ingest get almost no calls" in output(results)


def test_the_autoscaler_is_named_and_the_removals_that_follow_from_it_get_no_lines() -> None:
    results = simulate(FALLING_LOAD)
    assert "deregistered" in set(results.control().event)
    assert re.search(r"the autoscaler stops web-\d", text := output(results))
    assert "deregisters" not in text and "drops" not in text
    assert "loses 3% of its packets" in text


def test_a_period_without_jobs_has_no_longest_wait_and_a_prefetch_does_not_repeat_the_workers() -> None:
    results = simulate(BATCH)
    jobs = results.select(flow="worker")
    before_s, during_s = (jobs.select(time=time).table("backlog").value.item() for time in ((5, 15), (15, 25)))
    assert math.isnan(before_s) and during_s == pytest.approx(19.0, abs=0.1)
    assert "workers of worker saturated" in output(results) and "prefetch" not in output(results)


def test_the_busiest_consumer_is_not_saturated_once_the_backlog_of_an_outage_is_gone() -> None:
    results = simulate("""
run: {duration: 100s, warmup: 5s, replications: 1}
stores: {log: {kafka: {topics: {jobs: {partitions: 4}}}}}
services:
  api: {steps: [{publish: log.jobs}]}
  worker: {instances: 4, io: 40ms, consume: {log.jobs: {commit: after}}}
traffic: {users: {to: api, arrivals: poisson(20/s), key: uniform(1000)}}
failures: {down: {at: 10s, for: 40s, crash: worker}}
""")
    assert results.select(flow="worker", time=(85, 100)).table("backlog").value.item() < 1.0
    busiest = results.select(resource="busiest consumer of log.jobs/worker", time=(85, 100))
    assert busiest.table("utilization").value.item() == pytest.approx(20 * 0.04 / 4, abs=0.08)
