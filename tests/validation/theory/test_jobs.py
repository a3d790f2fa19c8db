"""Batches, kinds of job and bursts against closed forms."""

import json
import math

import numpy as np
import pytest

import sim

BROKERS = {
    "rabbitmq": {"rabbitmq": {"queues": {"jobs": {}}, "cpu": "1us"}},
    "sqs": {"sqs": {"queues": {"jobs": {"visibility_timeout": "1h"}}}},
    "kafka": {"kafka": {"topics": {"jobs": {"partitions": 1, "linger": "0s"}}}},
}
CARRIERS = (*BROKERS, "channel")
RATE = 50


def flows(tree: dict, duration_s: int, replications: int = 8):
    run = {"duration": f"{duration_s}s", "warmup": "5s", "replications": replications}
    return sim.run(sim.load_text(json.dumps({"run": run} | tree), "jobs.yaml"), workers=1).flows(each=True)


def jobs(table, handler: str):
    return table[table.index.get_level_values("flow").str.endswith(handler)]


def agrees(samples, expected: float, slack: float = 0.0) -> bool:
    """Allow 5 standard errors: with 8 replications, chance exceeds that in 0.2 % of the seeds."""
    return abs(np.mean(samples) - expected) <= 5 * np.std(samples, ddof=1) / math.sqrt(len(samples)) + slack


def batched(carrier: str, batch: dict, steps: list, rate: int = RATE, **services) -> dict:
    traffic = {"users": {"to": "api", "arrivals": f"poisson({rate}/s)"}}
    if carrier == "channel":
        workers = {"main": {"count": 4, "range": "jobs", "batch": batch, "steps": steps}}
        api = {"channels": {"jobs": {"buffer": 1000}}, "workers": workers, "endpoints": {"put": [{"send": "jobs"}]}}
        return {"services": {"worker": api} | services, "traffic": {"users": traffic["users"] | {"to": "worker"}}}
    worker = {"consume": {"bus.jobs": {"batch": batch}}, "steps": steps}
    services |= {"api": {"steps": [{"publish": "bus.jobs"}]}, "worker": worker}
    return {"stores": {"bus": BROKERS[carrier]}, "services": services, "traffic": traffic}


@pytest.mark.parametrize("carrier", CARRIERS)
def test_a_batch_that_closes_after_a_time_has_one_item_more_than_arrive_in_it(carrier: str) -> None:
    table = jobs(flows(batched(carrier, {"size": 200, "wait": "100ms"}, []), 60), "worker.main")
    assert agrees(table["batch_size_mean"], 1 + RATE * 0.1)
    # The first item waits T, and each of the others T/2 on average.
    assert agrees(table["wait_mean_s"], 0.1 * (1 + RATE * 0.1 / 2) / (1 + RATE * 0.1), slack=2e-4)


@pytest.mark.parametrize("carrier", CARRIERS)
def test_a_batch_that_closes_at_a_size_adds_half_its_filling_time(carrier: str) -> None:
    table = jobs(flows(batched(carrier, {"size": 10, "wait": "1min"}, [{"io": "1ms"}]), 60), "worker.main")
    assert (table["batch_size_mean"] == 10).all()
    assert agrees(table["latency_mean_s"], (10 - 1) / (2 * RATE) + 0.001, slack=5e-4)


@pytest.mark.parametrize("carrier", CARRIERS)
def test_the_number_of_items_travels_with_calls(carrier: str) -> None:
    services = {"proxy": {"steps": [{"call": "db"}]}, "db": {"steps": [{"cpu": "2ms", "each": "0.5ms"}]}}
    steps = [{"io": "1ms", "each": "1ms"}, {"call": "proxy"}]
    table = jobs(flows(batched(carrier, {"size": 10, "wait": "1min"}, steps, 10, **services), 30, 2), "worker.main")
    assert np.allclose(table["latency_mean_s"] - table["wait_mean_s"], 0.001 + 0.010 + 0.002 + 0.005, atol=5e-4)


def shared_queue(broker: str, workers: int, endpoints: dict, publishers: dict, traffic: dict) -> dict:
    consume = {"concurrent": workers} if broker == "kafka" else {"prefetch": workers}
    worker = {"consume": {"bus.jobs": consume}, "endpoints": endpoints}
    services = {"api": {"endpoints": publishers}, "worker": worker}
    return {"stores": {"bus": BROKERS[broker]}, "services": services, "traffic": traffic}


def publish(kind: str) -> dict:
    return {"publish": "bus.jobs", "endpoint": kind}


@pytest.mark.parametrize("broker", BROKERS)
def test_kinds_of_job_in_one_queue_wait_as_long_as_pollaczek_khinchine_says(broker: str) -> None:
    times_s, rates = {"short": 0.01, "long": 0.1}, {"short": 20, "long": 4}
    endpoints = {kind: [{"io": f"{time_s}s"}] for kind, time_s in times_s.items()}
    traffic = {kind: {"to": f"api.{kind}", "arrivals": f"poisson({rate}/s)"} for kind, rate in rates.items()}
    table = flows(shared_queue(broker, 1, endpoints, {kind: [publish(kind)] for kind in rates}, traffic), 300)
    load, second_moment = (sum(rates[kind] * times_s[kind] ** power for kind in rates) for power in (1, 2))
    for kind, time_s in times_s.items():
        rows = jobs(table, f"worker.{kind}")
        assert agrees(rows["wait_mean_s"], second_moment / (2 * (1 - load)), slack=1e-3)
        assert np.allclose(rows["latency_mean_s"] - rows["wait_mean_s"], time_s, atol=1e-3)


@pytest.mark.parametrize("broker", BROKERS)
def test_a_burst_drains_in_its_work_divided_by_the_spare_capacity(broker: str) -> None:
    count, length_s, workers, load = 200, 0.5, 4, 0.5
    endpoints = {"short": [{"io": "20ms"}], "long": [{"io": f"{length_s}s"}]}
    publishers = {"short": [publish("short")], "burst": [{"repeat": {"times": count, "steps": [publish("long")]}}]}
    traffic = {
        "steady": {"to": "api.short", "arrivals": f"poisson({load * workers / 0.02}/s)"},
        "import": {"to": "api.burst", "arrivals": {"once": "10s"}},
    }
    tree = shared_queue(broker, workers, endpoints, publishers, traffic)
    tree["run"] = {"duration": "90s", "warmup": "0s", "window": "100ms", "replications": 8}
    results = sim.run(sim.load_text(json.dumps(tree), "jobs.yaml"), workers=1)
    drained_s = []
    for run in results.runs:
        ((_, columns),) = run.windows.columns_of_scopes("queue", [s.name for s in run.scopes if s.kind == "queue"])
        is_empty = (run.windows.start_s > 11) & (columns["queue"] < 1)
        drained_s.append(run.windows.start_s[is_empty][0] - 10)
    assert agrees(drained_s, count * length_s / (workers * (1 - load)), slack=0.1)
    backlog_s = jobs(results.flows(each=True), "worker.short")["backlog_s"]
    assert agrees(backlog_s, count * length_s / workers, slack=length_s)


@pytest.mark.parametrize("broker", ["rabbitmq", "sqs"])
def test_delayed_retries_follow_the_geometric_distribution_and_hold_no_worker(broker: str) -> None:
    retry = {"attempts": 3, "backoff": {"initial": "2s", "jitter": "none"}}
    tree = shared_queue(
        broker, 1, {"main": [{"io": "1ms"}, {"fail": "50%"}]}, {"main": [publish("main")]},
        {"users": {"to": "api", "arrivals": "poisson(20/s)"}},
    )  # fmt: skip
    tree["services"]["worker"]["consume"]["bus.jobs"]["retry"] = retry
    table = jobs(flows(tree, 100), "worker.main")
    assert agrees(table["failed"] / table["offered"], 1 / 8) and agrees(table["retried"] / table["offered"], 3 / 4)
    assert agrees(table["latency_mean_s"], (2 * 1 / 4 + 6 * 1 / 8) / (7 / 8), slack=0.005)
    assert (table["backlog_s"] < 0.05).all() and not table["redelivered"].any()
