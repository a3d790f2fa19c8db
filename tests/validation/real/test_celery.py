"""Celery workers on RabbitMQ, with short jobs behind a burst of long ones; see the README beside this."""

import json
from pathlib import Path
from statistics import fmean

import pytest

import sim
from sim.engine.observed.backlog_growth import backlog_by_window

FOLDER = Path(__file__).parent
BURST_AT_S = 5.0


def forecast() -> dict[str, float]:
    """Return the time from the burst until no job waits, and the p95 of the short jobs."""
    results = sim.run(sim.load(FOLDER / "celery.yaml"), workers=1)
    drains_s = []
    for run in results.runs:
        waiting, start_s = backlog_by_window(run, results.models["baseline"], "broker.jobs"), run.windows.start_s
        drains_s.append(start_s[(start_s > BURST_AT_S + 1.0) & (waiting < 1.0)][0] - BURST_AT_S)
    p95_s = results.flows(each=True).xs("broker.jobs → worker.short", level="flow")["latency_p95_ok_s"]
    return {"drain_s": fmean(drains_s), "short_p95_s": p95_s.mean()}


def test_the_drain_time_and_the_p95_of_short_jobs_are_within_15_percent() -> None:
    runs = json.loads((FOLDER / "data" / "celery.json").read_text("utf-8"))["runs"]
    measured = {name: fmean(run[name] for run in runs) for name in ("drain_s", "short_p95_s")}
    assert forecast() == pytest.approx(measured, rel=0.15)
