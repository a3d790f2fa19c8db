"""HAProxy in front of four backends, replayed arrival by arrival and service by service; see the README beside this.

Measured (first 30 s left out), latency in ms: round robin mean 163.7, p50 114, p95 494, p99 747; leastconn 98.9, 72,
287, 435. To hold: means within 2 ms, p95 and p99 within 5 %.
"""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from sim.engine import Run, simulate
from sim.engine.observed.run import LatencyStats
from sim.model import Model
from sim.scenario import load

FOLDER = Path(__file__).parent
POLICIES = {"roundrobin": "round_robin", "leastconn": "haproxy_leastconn"}
WARMUP_S = 30.0


def measured(policy: str) -> pd.DataFrame:
    """One row a request by its time of arrival, all of the run."""
    return pd.read_parquet(FOLDER / "data" / f"haproxy_{policy}_rho0.8.parquet").reset_index(drop=True)


def measured_latency_ms(policy: str) -> pd.Series:
    rows = measured(policy)
    return rows["latency_ms"][rows["t_sched"] >= WARMUP_S].astype(float)


def model_of(policy: str, overrides: Mapping[str, Any] | None = None) -> Model:
    return load(FOLDER / "haproxy.yaml", overrides or {}).resolve(policy)


def latency_of(run: Run) -> LatencyStats:
    scope = run.scope("source", "clients")
    assert scope.cohort.offered == scope.cohort.outcomes["ok"]
    return scope.latency


def recorded(policy: str, folder: Path, overrides: Mapping[str, Any] | None = None) -> pd.DataFrame:
    """A row for each simulated request, by number."""
    model = model_of(policy, overrides)
    path = folder / "requests.parquet"
    simulate(replace(model, run=replace(model.run, record="all")), requests_path=path)
    return pd.read_parquet(path).sort_values("index", ignore_index=True)


def test_the_traces_match_the_published_figures() -> None:
    printed = {"roundrobin": (163.7, 114, 494, 747), "leastconn": (98.9, 72, 287, 435)}
    for policy, figures in printed.items():
        latency = measured_latency_ms(policy)
        assert np.allclose([latency.mean(), *latency.quantile([0.5, 0.95, 0.99])], figures, rtol=0.006)
        assert (measured(policy)["status"] == 200).all()


@pytest.mark.parametrize("policy", POLICIES)
def test_replay(policy: str) -> None:
    """Mean, p95 and p99 of what the real proxy's clients saw."""
    real, latency = measured_latency_ms(policy), latency_of(simulate(model_of(policy)))
    assert latency.count == len(real)
    values_ms = [1e3 * latency.mean_s, *(1e3 * latency.quantile_s(q) for q in (0.5, 0.95, 0.99))]
    print(policy, np.round(values_ms, 1), np.round([real.mean(), *real.quantile([0.5, 0.95, 0.99])], 1))
    assert values_ms[0] == pytest.approx(real.mean(), abs=2.0)
    assert values_ms[2] == pytest.approx(real.quantile(0.95), rel=0.05)
    assert values_ms[3] == pytest.approx(real.quantile(0.99), rel=0.05)


def test_leastconn_request_by_request(tmp_path: Path) -> None:
    """With the proxy's rule for ties the latencies correlate; if ties are broken at random, less so."""
    real = measured("leastconn")["latency_ms"].astype(float)
    found = [
        np.corrcoef(real, recorded("leastconn", tmp_path, {"traffic.clients.balance": balance})["latency_s"])[0, 1]
        for balance in ("haproxy_leastconn", "least_outstanding")
    ]
    print(found)
    assert found[0] > 0.88
    assert found[1] < 0.8


def test_round_robin_request_by_request(tmp_path: Path) -> None:
    """The same backend for 99 of 100 requests, the same latency within 2 ms for 90 of 100.

    The others follow from arrivals within a fraction of a millisecond, which the proxy saw in the other order: from
    there to the end of the busy period both requests' followers wait elsewhere.
    """
    real, simulated = measured("roundrobin"), recorded("roundrobin", tmp_path)
    assert np.array_equal(simulated["intended_s"], real["t_sched"])
    backends = simulated["instance"].astype(str).str.replace("backend-", "").astype(int) - 1
    assert (backends == real["backend"].str.removeprefix("s").astype(int)).mean() > 0.99
    assert ((1e3 * simulated["latency_s"] - real["latency_ms"]).abs() < 2.0).mean() > 0.9


def test_round_robin_exactly(tmp_path: Path) -> None:
    """The simulated departures are those of four recursions on the trace, one for each backend."""
    real, simulated = measured("roundrobin"), recorded("roundrobin", tmp_path)
    hop_s, free = 0.35e-3, [0.0] * 4
    departures = []
    for number, (arrival_s, service_ms) in enumerate(
        zip(real["t_sched"], real["svc_actual_ms"].astype(float), strict=True)
    ):
        free[number % 4] = max(free[number % 4], arrival_s + hop_s) + service_ms / 1e3
        departures.append(free[number % 4] + hop_s)
    assert np.abs(simulated["intended_s"] + simulated["latency_s"] - departures).max() < 1e-9


@pytest.mark.parametrize("policy", POLICIES)
def test_without_the_proxy_and_with_the_drawn_services(policy: str) -> None:
    """What the model owes to its inputs: 0.7 ms to the proxy's overhead, about as much to the sleeps' overshoot.

    Any change sends requests elsewhere, so it takes the mean of five ways to break ties of `leastconn`.
    """
    ties = {"traffic.clients.balance": "least_outstanding"} if policy == "leastconn" else {}
    real = measured_latency_ms(policy).mean()
    changes = {}, {"network": None}, {"services.backend.io.replay.column": "svc_nominal_ms"}
    full, bare, nominal = (
        1e3 * np.mean([latency_of(simulate(model, number)).mean_s for number in range(5)])
        for model in (model_of(policy, ties | overrides) for overrides in changes)
    )
    print(policy, real, full, bare, nominal)
    assert full - bare == pytest.approx(0.7, abs=0.5)
    assert bare == pytest.approx(real, abs=2.0)
    assert nominal == pytest.approx(real, abs=4.0)


@pytest.mark.parametrize("policy", POLICIES)
def test_the_wrong_policy_does_not_match(policy: str) -> None:
    """The mutant of these tests: the other policy, or a second worker, misses by tens of milliseconds."""
    real = measured_latency_ms(policy).mean()
    other = next(name for key, name in POLICIES.items() if key != policy)
    for overrides in ({"traffic.clients.balance": other}, {"services.backend.concurrency.threads.workers": 2}):
        assert abs(1e3 * latency_of(simulate(model_of(policy, overrides))).mean_s - real) > 20.0
