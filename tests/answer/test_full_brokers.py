"""`run` and `explain` name a broker's saturated disk or link as the bottleneck and the cause."""

import pytest

from sim.experiment import run_scenario
from sim.scenario import Scenario, load_text
from sim.scenario.analysis import explain
from sim.search.causes.why import find_causes
from tests.answer.printed import lines_of

TEXT = """
scenario: full
run: {{duration: 10s, warmup: 1s, drain: 3s, replications: 1}}
nodes: {{data: {{count: 3, disk: {{throughput: {disk}}}}}, web: {{count: 2}}, work: {{}}}}
network: {{topology: {{star: {{leaves: 6, latency: 10us, bandwidth: {link}}}}}}}
stores: {{log: {{kafka: {{nodes: data, controller_nodes: data, topics: {{orders: {{{topic}}}}}}}}}}}
services:
  api: {{nodes: web, instances: 2, steps: [{{cpu: 0.5ms}}, {{publish: log.orders}}]}}
  billing: {{nodes: work, io: 10us, consume: {{log.orders: {{}}}}}}
traffic: {{users: {{to: api, arrivals: poisson({rate}/s), timeout: 1s}}}}
"""


def system(disk: str = "1GB/s", link: str = "1Gbps", rate: int = 700, replicas: int = 3) -> Scenario:
    """At 1MB/s, or 8Mbps, 500 messages pass in a second."""
    topic = f"partitions: 6, size: 2kB, replicas: {replicas}"
    return load_text(TEXT.format(disk=disk, link=link, rate=rate, topic=topic), "full.yaml")


def lines(scenario: Scenario) -> dict[str, str]:
    return lines_of(run_scenario(scenario, workers=1), "baseline")


def proved_cause(scenario: Scenario) -> str:
    return find_causes(run_scenario(scenario, workers=1))["baseline"].sentence


def test_explain_counts_each_replica_at_disks_and_links() -> None:
    """A broker leads a third of the messages, and sends each to two followers and a consumer."""
    disks, links = (explain(scenario.resolve("baseline")) for scenario in (system(disk="1MB/s"), system(link="8Mbps")))
    assert {station.name: station.utilization for station in disks.stations if station.kind == "disk"}[
        "data-1"
    ] == pytest.approx(1.4)
    assert {station.name: station.utilization for station in links.stations}["leaf-1 → hub"] == pytest.approx(1.4)


def test_a_disk_at_half_utilization_is_the_busiest_resource() -> None:
    assert "busiest: disk of the data nodes at 50 %" in lines(system(disk="1MB/s", rate=250))["Resources"]


@pytest.mark.slow
def test_the_saturated_resource_is_the_cause() -> None:
    assert "nodes.data.disk.throughput: 1MB/s → " in proved_cause(system(disk="1MB/s"))
    assert "bandwidth: 8Mbps → " in proved_cause(system(link="8Mbps"))
    why = proved_cause(system(link="8Mbps", replicas=1))
    assert "bandwidth: 8Mbps → " in why and "While log.orders/billing grows" in why
