"""What `dsim fit` writes can be run, and its assumptions are not reported as weak points."""

from pathlib import Path

import pytest

import sim
from sim.answer.findings.queues import summarize_queues
from sim.scenario import load_text
from sim.ui.report.commands.fit import top_suspicions


@pytest.mark.parametrize("instances", [44, 200])
def test_many_consumers_with_unlimited_prefetch(instances: int) -> None:
    text = """
scenario: jobs
run: {duration: 5s, replications: 1}
stores: {mq: {rabbitmq: {queues: {data: {}}}}}
services:
  api: {steps: [{publish: mq.data}]}
  worker: {io: 100ms, consume: {mq.data: {}}}
traffic: {users: {to: api, arrivals: constant(10/s)}}
"""
    results = sim.run(load_text(text, "jobs.yaml", {"services.worker.instances": instances}), workers=1)
    assert not results.runs[0].stopped and len(summarize_queues(results, "baseline")) == 1
    assert results.runs[0].scope("service", "worker").latency.mean_s == pytest.approx(0.1, rel=0.01)


@pytest.mark.parametrize("address", ["postgres://db.example.com", "mysql://db.example.com", "redis://a.example.com"])
def test_a_managed_store_is_not_a_single_instance(address: str, tmp_path: Path) -> None:
    file = tmp_path / "compose.yaml"
    file.write_text(f"services: {{api: {{image: a, ports: [80], environment: {{DATA_URL: '{address}'}}}}}}")
    suspicions = top_suspicions(sim.fit(file), "shop.yaml", 10)
    (single,) = [suspicion for suspicion in suspicions if "only one instance" in suspicion["title"]]
    assert single["title"].startswith("api") and address.partition(":")[0] not in str(single)


def test_a_quorum_store_without_requests_is_no_weak_point(tmp_path: Path) -> None:
    file = tmp_path / "compose.yaml"
    file.write_text("services: {a: {image: a, ports: [80]}, b: {image: b}, rows: {image: cassandra}}")
    assert [one["title"] for one in top_suspicions(sim.fit(file), "shop.yaml")] == ["a has only one instance"]
