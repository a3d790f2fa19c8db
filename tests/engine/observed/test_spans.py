"""Time ranges of a run are measured separately, and measuring them does not change the run."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from sim.engine import simulate
from sim.engine.observed.flow_periods import RESOLUTION
from sim.engine.observed.run import span_name
from sim.model import Model
from sim.scenario import load_text

TEXT = """
scenario: parts
run: {duration: 20s, warmup: 2s, drain: 5s, record: all}
nodes: {n: {count: 2}}
services: {api: {nodes: n, instances: 2, cpu: exponential(15ms)}}
traffic:
  users: {to: api, arrivals: poisson(80/s), timeout: 300ms, slo: {latency: 50ms}}
  robots: {to: api, arrivals: poisson(9/s), timeout: 1s}
failures: {one dies: {crash: n-2, at: 8s, for: 4s}}
"""
SPANS = ((8.0, 12.0), (0.0, 20.0), (11.9, 20.0))


def model(spans: tuple[tuple[float, float], ...]) -> Model:
    made = load_text(TEXT, "parts.yaml").resolve("baseline")
    return replace(made, run=replace(made.run, spans=spans))


def test_a_span_counts_the_measured_requests_that_began_in_it(tmp_path: Path) -> None:
    run = simulate(model(SPANS), requests_path=tmp_path / "r.parquet")
    rows = pd.read_parquet(tmp_path / "r.parquet").query("intended_s >= @run.warmup_s")
    for source in ("users", "robots"):
        requests = rows[rows["source"] == source]
        for span in SPANS:
            begun = requests[requests["intended_s"].between(*span, inclusive="left")]
            scope = run.scope("span", span_name(source, span))
            ok = begun[begun["outcome"] == "ok"]["latency_s"]
            assert (scope.cohort.offered, scope.cohort.outcomes["ok"]) == (len(begun), len(ok))
            assert scope.latency.mean_s == pytest.approx(ok.mean())
            assert scope.latency.quantile_s(0.9) == pytest.approx(
                np.sort(ok)[int(np.ceil(0.9 * len(ok))) - 1], rel=RESOLUTION
            )
            assert scope.attempts["sent"] == scope.total.offered == len(begun)


def test_spans_change_no_bit(tmp_path: Path) -> None:
    runs = [simulate(model(spans), requests_path=tmp_path / f"{len(spans)}.parquet") for spans in ((), SPANS)]
    pd.testing.assert_frame_equal(*(pd.read_parquet(tmp_path / f"{len(s)}.parquet") for s in ((), SPANS)))
    pd.testing.assert_frame_equal(runs[0].series, runs[1].series, check_exact=True)
    assert repr(runs[0].scopes) == repr(runs[1].scopes[: -2 * len(SPANS)])
    assert (runs[0].gauges, runs[0].events) == (runs[1].gauges, runs[1].events)
