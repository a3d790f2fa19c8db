"""Kafka with random settings and faults: all messages are accounted for, and it recovers when the faults end."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml

from sim.engine import Simulation
from sim.scenario import load_text
from tests.marks import slow_except
from tests.validation.ordinary.truths import lost_messages
from tests.validation.swarm.conservation import accounts_of, unbalanced

PROCESSES = ("log-1", "log-2", "log-3", "api-1", "billing-1", "billing-2", "audit-1")
NODES = ("data-1", "data-2", "data-3", "app-1", "app-2", "app-3")


def system(seed: int) -> str:
    dice = np.random.default_rng(seed)

    def pick(*values: Any) -> Any:
        return values[dice.integers(len(values))]

    def fault() -> dict[str, Any]:
        one, node = pick(*PROCESSES), pick(*NODES)
        what = pick(
            {"crash": one},
            {"crash": node},
            {"pause": pick(one, node)},
            {"restart": one, "graceful": True},
            {"partition": [{"node": node}, {"node": [other for other in NODES if other != node]}]},
            {"partition": [{"node": pick(*NODES[:3])}, {"node": pick(*NODES[3:])}]},
            pick({"loss": "5%"}, {"latency": "30ms"}, {"slow": one, "factor": 0.01}),
        )
        return what | {"at": f"{dice.uniform(1, 15):.3f}s", "for": pick("10ms", "700ms", "3s", "8s")}

    def consume() -> dict[str, Any]:
        how = {"assignor": pick("range", "cooperative", "consumer"), "commit": pick("auto", "after", "before")}
        how |= {"static": pick(False, False, True), "consumers": pick(1, 2), "max_poll_records": pick(3, 20)}
        return {"log.orders": how | {"max_poll_interval": "2s", "session_timeout": "1.5s", "heartbeat": "300ms"}}

    topic = {"partitions": pick(1, 4, 7), "partitioner": pick("key", "sticky"), "linger": pick("0s", "5ms", "200ms")}
    topic |= pick(
        {"min_insync": 2}, {"min_insync": 2}, {"acks": 1}, {"acks": 0}, {"idempotent": False}, {"replicas": 1}
    )
    topic |= {"unclean_election": pick(False, True), "request_timeout": "2s", "delivery_timeout": pick("3s", "20s")}
    store = {"nodes": "data", "controller_nodes": "data", "session_timeout": "1s", "replica_lag": "2s", "flush": "3s"}
    tree: dict[str, Any] = {
        "scenario": f"kafka-{seed}",
        "run": {"duration": "30s", "warmup": "0s", "drain": "60s", "seed": seed},
        "nodes": {"data": {"count": 3}, "app": {"count": 3}},
        "network": {"same_zone": {"latency": pick("1ms", "exponential(10ms)")}},
        "stores": {"log": {"kafka": store | {"topics": {"orders": topic | {"retention": pick("none", "6s")}}}}},
        "services": {
            "api": {"nodes": "app", "instances": 2, "steps": [{"publish": "log.orders", "confirm": pick(True, False)}]},
            "billing": {"nodes": "app", "instances": 3, "io": "exponential(10ms)", "fail": "5%", "consume": consume()},
            "audit": {"nodes": "app", "cpu": "1ms", "consume": consume()},
        },
        "traffic": {"users": {"to": "api", "arrivals": "poisson(30/s)", "timeout": "5s", "key": "uniform(20)"}},
        "failures": {f"fault {n}": fault() for n in range(pick(1, 1, 3, 6))},
    }
    store, topic = tree["stores"]["log"]["kafka"], tree["stores"]["log"]["kafka"]["topics"]["orders"]
    store["retention_check"], topic["segment"] = "1s", pick("1ms", "2s")
    topic |= pick({}, {"buffer": "40kB", "max_block": "1s"}, {"retries": pick(0, 2)})
    tree["stores"]["log"] = {pick("kafka@4.0", "kafka@4.1"): store}
    if seed % 2:
        tree["network"]["same_zone"]["bandwidth"] = pick("10Mbps", "1Gbps")
        tree["nodes"]["data"]["disk"] = {"throughput": pick("500kB/s", "100MB/s"), "fsync": "5ms"}
    return yaml.safe_dump(tree)


def troubles(seed: int, folder: Path) -> list[str]:
    model = load_text(system(seed), "system.yaml").resolve("baseline")
    simulation = Simulation(replace(model, run=replace(model.run, record="all")), requests_path=folder / "rows")
    run = simulation.run()
    found = [*unbalanced(accounts_of(simulation, run)), *lost_messages(simulation, run)]
    if run.stopped or run.scope("done", "users").cohort.unfinished:
        found.append(f"stuck: {run.stopped}, {run.scope('done', 'users').cohort}")
    return found


@pytest.mark.parametrize("seed", slow_except(range(200), range(50)))
def test_messages_are_conserved_and_kafka_recovers_after_faults(seed: int, tmp_path: Path) -> None:
    assert troubles(seed, tmp_path) == []
