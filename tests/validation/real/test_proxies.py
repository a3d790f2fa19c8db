"""HAProxy's and nginx's rules against what they did, replayed arrival by arrival; see the README beside this."""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from sim.engine import simulate
from sim.scenario import load

FOLDER = Path(__file__).parent
WARMUP_S = 10.0
RUNS = 8
Z99 = 2.576


def measured(trace: str) -> pd.DataFrame:
    return pd.read_parquet(FOLDER / "data" / f"{trace}.parquet")


def replayed(trace: str, folder: Path, number: int = 0, **overrides: str) -> pd.DataFrame:
    """A row for each simulated request, by number."""
    model = load(FOLDER / "proxies.yaml", {key.replace("__", "."): value for key, value in overrides.items()}).resolve(
        trace
    )
    path = folder / "requests.parquet"
    simulate(replace(model, run=replace(model.run, record="all")), number, requests_path=path)
    return pd.read_parquet(path).sort_values("index", ignore_index=True)


BACKENDS = {f"s{number}": f"backend-{number + 1}" for number in range(4)}


def goes_where_it_went(simulated: pd.DataFrame, real: pd.DataFrame) -> pd.Series:
    return simulated["instance"].astype(str) == real["backend"].astype(str).map(BACKENDS)


def predicts(trace: str, runs: Iterable[pd.DataFrame]) -> bool:
    """Is the measured mean inside the 99 % prediction interval that these runs give?"""
    real = measured(trace)
    late = real["t_sched"] >= WARMUP_S
    means = np.array([1e3 * run["latency_s"][late].mean() for run in runs])
    half = Z99 * means.std(ddof=1) * np.sqrt(1.0 + 1.0 / len(means))
    print(trace, real["latency_ms"][late].mean(), f"simulated {means.mean():.1f} ±{half:.1f}")
    return bool(abs(real["latency_ms"][late].mean() - means.mean()) < half)


@pytest.mark.slow
def test_haproxy_random(tmp_path: Path) -> None:
    """Its ring gives equal servers unequal shares. Without that, requests would wait less."""
    trace = "haproxy_random"
    assert predicts(trace, (replayed(trace, tmp_path, number) for number in range(RUNS)))
    other = {"traffic__clients__balance": "power_of_two"}
    assert not predicts(trace, (replayed(trace, tmp_path, number, **other) for number in range(RUNS)))


@pytest.mark.slow
def test_nginx_least_conn(tmp_path: Path) -> None:
    """Two requests in the other order change where all later ones go, so other latencies of the network stand for
    chance."""
    trace = "nginx_least_conn"
    ways = [{"network__same_zone__latency": f"{220 + 10 * number}us"} for number in range(RUNS)]
    assert predicts(trace, (replayed(trace, tmp_path, **way) for way in ways))


def test_haproxy_roundrobin_with_weights(tmp_path: Path) -> None:
    """Requests that arrive at almost the same time may have passed the proxy in the other order."""
    trace = "haproxy_roundrobin_weights"
    real = measured(trace)
    assert goes_where_it_went(replayed(trace, tmp_path), real).mean() > 0.99
    other = {"traffic__clients__balance": "{weighted_round_robin: {weights: [40, 30, 20, 10]}}"}
    assert goes_where_it_went(replayed(trace, tmp_path, **other), real).mean() < 0.6


def test_sessions_wait_for_their_server_in_haproxy(tmp_path: Path) -> None:
    """Request by request: who is served where, who waits in the proxy for how long, and who gives up after 300 ms."""
    trace = "haproxy_cookie_maxconn"
    real, simulated = measured(trace), replayed(trace, tmp_path)
    served = real["status"] == 200
    assert ((simulated["outcome"] == "ok") == served).mean() > 0.995
    assert goes_where_it_went(simulated[served], real[served]).mean() > 0.99
    assert ((1e3 * simulated["latency_s"] - real["latency_ms"]).abs() < 2.0).mean() > 0.9
