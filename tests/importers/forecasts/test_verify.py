"""`dsim verify` and the latency ranges of `dsim run`, against M/M/1 with a service time of 10 ms."""

import json
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

import sim
from sim.ui.cli import app
from tests.importers.forecasts.files import counter, log, write

SCENARIO = """\
scenario: s
run: {duration: 5min, replications: 2}
recorded: {rate: 10/s}
services: {web: {cpu: exponential(10ms), concurrency: {threads: {workers: 1}}}}
traffic: {users: {to: web, arrivals: poisson(50/s)}}
unknowns: {services.web.cpu_scale: {pessimistic: 120%, optimistic: 80%}}
"""


def dsim(folder, command, files, *flags):
    write(folder, {"s.yaml": SCENARIO, **files})
    return CliRunner().invoke(app, [command, *(str(folder / name) for name in ("s.yaml", *files)), *flags])


def test_a_forecast_that_holds(tmp_path) -> None:
    done = dsim(tmp_path, "verify", {"test.csv": "rate,throughput,p50_ms,p99_ms\n50,50,13.9,92\n"}, "--json")
    figures = json.loads(done.stdout)["figures"]
    assert done.exit_code == 0 and [figure["name"] for figure in figures] == ["throughput", "p50", "p99"]
    assert [figure["forecast"] for figure in figures] == pytest.approx([50, 0.0139, 0.092], rel=0.1)


@pytest.mark.slow
@pytest.mark.usefixtures("all_agreement_runs")
def test_a_miss_names_the_value_that_explains_it(tmp_path) -> None:
    files = {"test.csv": "users,throughput,mean_ms\n1,50,20\n8,50,160\n"}
    done = dsim(tmp_path, "verify", files)
    assert done.exit_code == 1 and "Refit services.web.cpu_scale" in done.stdout
    ((key, value),) = sim.verify(tmp_path / "s.yaml", tmp_path / "test.csv").refit.items()
    assert dsim(tmp_path, "verify", files, "--set", f"{key}={value}").exit_code == 0


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_later_recording_shows_that_cpu_time_has_doubled(tmp_path) -> None:
    files = {"access.log": log(np.arange(0, 120, 0.1), 0.02), "cpu.json": counter([0.2] * 12)}
    done = dsim(tmp_path, "verify", files, "--json")
    assert done.exit_code == 1
    assert float(json.loads(done.stdout)["refit"]["services.web.cpu_scale"][:-1]) == pytest.approx(200, rel=0.02)


@pytest.mark.slow
def test_traces_confirm_their_own_fit_and_refute_a_faster_one(tmp_path) -> None:
    folder, fitted = Path(__file__).parents[2] / "validation/real/data/database", str(tmp_path / "s.yaml")
    files = [str(folder / name) for name in ("traces.jsonl.zst", "compose.yaml", "metrics.json.gz")]
    assert CliRunner().invoke(app, ["fit", *files, "--out", fitted]).exit_code == 0
    assert sim.verify(fitted, files[0]).holds
    faster = ["--set", "services.postgresql.cpu_scale=10%", "--set", "unknowns=null"]
    done = CliRunner().invoke(app, ["verify", fitted, files[0], *faster])
    assert done.exit_code == 1 and "does not hold" in done.stdout


def test_files_without_figures_do_not_pass(tmp_path) -> None:
    done = dsim(tmp_path, "verify", {"compose.yaml": "services: {web: {image: a}}"})
    assert done.exit_code == 2 and "nothing to compare" in done.output


def test_run_gives_latency_ranges_that_span_the_corners(tmp_path) -> None:
    span = json.loads(dsim(tmp_path, "run", {}, "--json").stdout)["variants"]["baseline"]["latency_ranges_s"]["p50"]
    fastest_s, slowest_s = np.log(2) / (125 - 50), np.log(2) / (1000 / 12 - 50)
    assert 0.7 * fastest_s < span["low"] < fastest_s and slowest_s < span["high"] < 1.4 * slowest_s
    assert "across the unknowns" not in dsim(tmp_path, "run", {}, "--no-reruns").stdout
