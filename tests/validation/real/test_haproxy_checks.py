"""HAProxy's health checks (inter 2 s, fall 3, rise 2), from its rules and defaults alone; see the README beside this.

Measured: a backend's process killed at a random phase, 78 samples: out 4.96 s after the kill (range 4.01 to 6.00), back
2.95 s after the restart (2.04 to 3.98). The process stopped (silence): out after 11.1 s, back after 1.96 s. Round robin
over four at a load of 0.5: with `retries 0` 276 errors in 1261 requests between kill and ejection; with `retries 3` and
redispatch none in 1339.

To hold: the measured mean lies inside the 99 % prediction interval that the simulation gives for a mean of that many
samples. How many times the process was stopped is not told; the interval is for as many as the kills, the narrowest.
"""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from sim.engine import Run, simulate
from sim.model import Fault, Model, Once
from sim.scenario import load
from sim.systems.failures.crash import Crash
from sim.systems.failures.pause import Pause
from sim.systems.registries import health, health_watch, probing

FILE = Path(__file__).parent / "haproxy-checks.yaml"
SAMPLES = 78
EVERY_S = 30.0
Z99 = 2.576


def model_of(variant: str, kind: type[Fault], for_s: float, record: bool = False) -> Model:
    """One backend after the other is struck, at a random phase of its checks."""
    model = load(FILE).resolve(variant)
    phases_s = np.random.default_rng(7).uniform(0.0, 2.0, SAMPLES)
    faults = tuple(
        kind(
            f"{number}",
            "struck",
            "instance",
            f"backend-{number % 4 + 1}",
            Once(10.0 + number * EVERY_S + at_s, for_s),
        )
        for number, at_s in enumerate(phases_s)
    )
    return replace(model, faults=faults, run=replace(model.run, record="all" if record else "none"))


def out_and_back_s(model: Model, run: Run) -> tuple[np.ndarray, np.ndarray]:
    """How long after each strike the proxy took the backend out, and after its end back in."""
    told = run.control[run.control["component"] == health_watch.NAME]
    out, back = [], []
    for fault in model.faults:
        assert isinstance(fault.when, Once) and fault.when.for_s is not None
        lines = told[(told["subject"] == fault.target) & (told["time_s"] > fault.when.at_s)]
        times = {event: lines["time_s"][lines["event"] == event].min() for event in ("unhealthy", "healthy")}
        out.append(times["unhealthy"] - fault.when.at_s)
        back.append(times["healthy"] - fault.when.at_s - fault.when.for_s)
    return np.array(out), np.array(back)


def predicts(simulated: np.ndarray, measured_mean: float) -> bool:
    """Is a mean of 78 samples inside the 99 % prediction interval?"""
    half = Z99 * simulated.std(ddof=1) * np.sqrt(1.0 / SAMPLES + 1.0 / len(simulated))
    print(
        f"simulated {simulated.mean():.3f} ±{half:.3f} ({simulated.min():.2f} to {simulated.max():.2f})", measured_mean
    )
    return abs(simulated.mean() - measured_mean) < half


def test_detection_of_a_killed_process_matches_the_measurement() -> None:
    model = model_of("connecting", Crash, 12.0)
    out, back = out_and_back_s(model, simulate(model))
    assert predicts(out, 4.96)
    assert 4.0 < out.min() < 4.1 and 5.9 < out.max() < 6.02
    assert predicts(back, 2.95)
    assert 2.0 < back.min() < 2.1 and 3.9 < back.max() < 4.02


def test_detection_of_a_stopped_process_matches_the_measurement() -> None:
    """Each probe lasts its timeout, which is the interval, and the next begins an interval later."""
    model = model_of("asking", Pause, 14.0)
    out, _ = out_and_back_s(model, simulate(model))
    assert predicts(out, 11.1)


def test_recovery_of_a_resumed_process_matches_the_measurement() -> None:
    """A probe that waits when the process goes on is answered at once, and the second comes an interval later: 2.0 s;
    measured were 1.96 s. From 14 s after the stop on, whatever the phase, the fourth probe waits."""
    model = replace(model_of("asking", Pause, 14.0), sources=())
    idle = replace(load(FILE, {"traffic.clients.arrivals": "poisson(0.01/s)"}).resolve("asking"), faults=model.faults)
    _, back = out_and_back_s(idle, simulate(idle))
    assert np.abs(back - 1.96).max() < 0.05


def test_a_connection_does_not_notice_a_stopped_process() -> None:
    """The kernel of its machine answers for it (listen(2))."""
    model = model_of("connecting", Pause, 12.0)
    assert not (simulate(model).control["component"] == health_watch.NAME).any()


@pytest.mark.parametrize("key", ["fall", "rise"])
def test_one_probe_fewer_does_not_fit(key: str) -> None:
    """Mutants: each count decides one of the two times."""
    model = model_of("connecting", Crash, 12.0)
    [checks] = model.components
    assert isinstance(checks, health.HealthChecks)
    [watch] = checks.watches
    fewer = replace(watch.check, **{key: getattr(watch.check, key) - 1})
    model = replace(model, components=(health.HealthChecks((replace(watch, check=fewer),)),))
    out, back = out_and_back_s(model, simulate(model))
    assert (predicts(out, 4.96), predicts(back, 2.95)) == (key != "fall", key != "rise")


def test_probes_at_a_fixed_rate_do_not_fit(monkeypatch: pytest.MonkeyPatch) -> None:
    """A mutant: were a probe that timed out followed at once by the next, silence would be noticed after about 7 s."""
    monkeypatch.setattr(probing.BalancerHealthChecker, "_next_delay_s", lambda self, server: 0.2)
    model = model_of("asking", Pause, 14.0)
    out, _ = out_and_back_s(model, simulate(model))
    assert not predicts(out, 11.1)


def between_kill_and_ejection(variant: str, folder: Path) -> tuple[pd.DataFrame, pd.DataFrame]:
    """The requests that arrived then, and those while all was well."""
    model = model_of(variant, Crash, 12.0, record=True)
    run = simulate(model, requests_path=folder / "rows.parquet")
    rows = pd.read_parquet(folder / "rows.parquet")
    out, _ = out_and_back_s(model, run)
    since_s = (rows["intended_s"] - 10.0) % EVERY_S
    struck = np.zeros(len(rows), bool)
    for fault, ejected_s in zip(model.faults, out, strict=True):
        assert isinstance(fault.when, Once)
        struck |= rows["intended_s"].between(fault.when.at_s, fault.when.at_s + ejected_s)
    return rows[struck], rows[since_s > 20.0]


def test_without_retries_every_fourth_request_fails(tmp_path: Path) -> None:
    """Measured: 276 of 1261, 22 %. The rules give a quarter of those between the kill and the ejection; an eighth of
    those counted there will have come before or after. While all is well the mean latency is the measured 72 ms."""
    struck, well = between_kill_and_ejection("connecting", tmp_path)
    assert (struck["outcome"] != "ok").mean() == pytest.approx(0.25, abs=0.01)
    assert set(struck["outcome"]) == {"ok", "refused"}
    assert 1e3 * well["latency_s"].mean() == pytest.approx(72.0, abs=2.0)


def test_with_retries_no_request_fails(tmp_path: Path) -> None:
    """Measured: none of 1339, which take longer, since three serve what four did."""
    struck, well = between_kill_and_ejection("retries", tmp_path)
    assert (struck["outcome"] == "ok").all()
    assert 89.0 - 72.0 < 1e3 * (struck["latency_s"].mean() - well["latency_s"].mean()) < 40.0
