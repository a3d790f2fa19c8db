"""The tables that are saved without pandas equal those that pandas builds."""

import subprocess
import sys

import pandas as pd
import pytest

import sim
from sim.experiment.storage.tables import concat_runs

SHOP = """
run: {duration: 10s, warmup: 1s, replications: 2}
registry: etcd
services: {api: {instances: 2, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(2/s), timeout: 1s}}
failures: {défaut: {at: 3s, crash: api-1, for: 2s}}
variants: {small: {}, large: {services.api.instances: 3}}
"""


def test_saved_tables_equal_the_frames_of_the_runs(tmp_path):
    runs = sim.run(sim.load_text(SHOP, "shop.yaml"), directory=tmp_path / "out", workers=1).runs
    series, control = concat_runs(runs, lambda run: run.series), concat_runs(runs, lambda run: run.control)
    control = control.astype(dict.fromkeys(["variant", "component", "event", "subject", "detail"], "category"))
    assert len(control) and series.isna().any(axis=None)
    for name, expected in ("timeseries", series), ("control", control):
        pd.testing.assert_frame_equal(pd.read_parquet(tmp_path / "out" / f"{name}.parquet"), expected, check_exact=True)


@pytest.mark.slow
def test_a_comparison_is_saved_and_plotted_without_pandas(tmp_path):
    (tmp_path / "shop.yaml").write_text(SHOP.replace("registry: etcd", ""), "utf-8")
    command = [sys.executable, "-X", "importtime", "-m", "sim", "compare", "shop.yaml", "--out", "out", "--no-reruns"]
    imports = subprocess.run(command, cwd=tmp_path, capture_output=True, check=True).stderr.split()
    assert b"pyarrow" in imports and b"pandas" not in imports
