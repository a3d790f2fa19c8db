"""Containers that share a node, against Linux 7.3. README.md has the method."""

import json
from pathlib import Path
from statistics import mean

import pytest

import sim
from tests.validation.real.scoring import TOLERANCE

CASES = json.loads((Path(__file__).with_name("data") / "containers.json").read_text("utf-8"))
BLIND_SCORE = 29


def cpu_time(container):
    """A container without a rate is a neighbour whose threads never wait."""
    mean_time = f"{container['mean_ms']}ms"
    if not container["rate"]:
        return "50ms"
    return {0: mean_time, 1: f"exponential({mean_time})"}.get(
        container["cv"], {"lognormal": {"mean": mean_time, "cv": container["cv"]}}
    )


def simulated_ms(case):
    """Return the mean, p50 and p99 latency of the first container."""
    services, traffic = {}, {}
    for index, one in enumerate(case["containers"]):
        name, cores = f"s{index}", {key: one[key] for key in ("request", "limit") if one[key]}
        services[name] = {"nodes": "box", "cpu": cpu_time(one), "concurrency": {"threads": one["threads"]}}
        services[name] |= {"cores": cores} if cores else {}
        arrivals = f"poisson({one['rate']}/s)" if one["rate"] else {"closed": {"users": one["threads"], "think": "0s"}}
        traffic[f"t{index}"] = {"to": name, "arrivals": arrivals}
    run, nodes = {"duration": "5min", "warmup": "5s", "replications": 3}, {"box": {"count": 1, "cores": case["cores"]}}
    results = sim.run({"run": run, "nodes": nodes, "services": services, "traffic": traffic}, workers=1)
    return 1000 * results.select(flow="t0").table(["mean", "p50", "p99"])["value"]


def errors(figures_of):
    return [
        figure / mean(runs) - 1.0
        for case in CASES.values()
        for figure, *runs in zip(figures_of(case), *case["measured_ms"], strict=True)
    ]


def test_the_blind_forecast_has_its_published_score():
    found = errors(lambda case: case["forecast_ms"])
    assert (sum(abs(error) <= TOLERANCE for error in found), len(found)) == (BLIND_SCORE, 36)


@pytest.mark.slow
def test_the_model_is_as_accurate_as_its_blind_forecast():
    found = errors(simulated_ms)
    assert sum(abs(error) <= TOLERANCE for error in found) >= BLIND_SCORE
    assert min(found) > -0.65 and max(found) < 1.0
