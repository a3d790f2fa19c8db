"""Gitea on PostgreSQL, which reconnects under load. The method was developed on this recording, so it is not blind."""

import json
from itertools import combinations

import pytest

import sim
from sim.importers.loadtests.stage import Stage
from sim.importers.verification.forecast import Forecaster
from tests.validation.real.recordings import DATA

pytestmark = pytest.mark.slow

FILES = sorted((DATA / "gitea" / "recording").iterdir())
TRUTH = json.loads((DATA / "gitea" / "truth.json").read_text("utf-8"))
COUNTERS = {file for file in FILES if file.suffix in (".json", ".prom")}
SUBSETS = [files for n in range(6) for files in combinations(FILES, n) if COUNTERS & {*files} and {*files} - COUNTERS]


@pytest.mark.parametrize("files", SUBSETS, ids=lambda files: "+".join(file.stem for file in files))
def test_the_range_holds_with_any_files_beside_a_cpu_counter(files) -> None:
    span = sim.fit(files).saturation
    assert len(SUBSETS) == 21 and span.low < TRUTH["capacity_per_s"] < span.high


def test_it_collapses_unless_the_pool_is_small() -> None:
    fit, overload = sim.fit(FILES), Stage(source="", rate_per_s=23.6, duration_s=30.0, timeout_s=10.0)
    assert Forecaster(fit.scenario, "baseline").stage(overload)["errors"].high > 0.1
    thirteen_queries = fit.changed(["services.db.accept_cpu=156ms"])
    assert Forecaster(thirteen_queries, "baseline").stage(overload)["errors"].value > 0.1
    pooled = Forecaster(
        fit.changed(["services.gitea.calls.db.transport.go-database-sql.max_connections=2"]), "baseline"
    )
    assert pooled.stage(overload)["errors"].value == 0.0
    real_per_s = TRUTH["phases"]["pool2"]["goodput_per_s"]
    assert pooled.stage(Stage(source="", users=8))["throughput"].value == pytest.approx(real_per_s, rel=0.1)
