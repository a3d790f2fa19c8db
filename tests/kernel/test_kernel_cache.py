"""Compiled code matches its sources: it is compiled once, and again after any edit of a kernel, policy or plugin
file."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pandas as pd
import pytest

import sim
from sim.core.compiled import jit
from tests.raw_tables import scope_table

ROOT = Path(__file__).resolve().parents[2]
ANNOUNCEMENT = "Compiling the simulator for its first use (kernel)"
SCENARIO = """
scenario: small
run: {duration: 10s, warmup: 0s, replications: 1}
services:
  api: {instances: 2, cpu: 4ms}
traffic:
  users: {to: api, arrivals: constant(10/s), balance: POLICY}
"""
PLUGIN = """
from sim.model.balancing import Policy, register

@register
class Always(Policy):
    name = "always"

    def pick(view):
        return view[0]
"""


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    """A folder with a copy of the package, a scenario and a plugin, and a cache of its own."""
    shutil.copytree(ROOT / "sim", tmp_path / "sim", ignore=shutil.ignore_patterns("__pycache__", "prebuilt"))
    for policy in ("round_robin", "always"):
        (tmp_path / f"{policy}.yaml").write_text(SCENARIO.replace("POLICY", policy))
    (tmp_path / "plugin.py").write_text(PLUGIN)
    return tmp_path


def dsim(folder: Path, policy: str) -> tuple[pd.DataFrame, bool]:
    """What one run of the copy measures of the two instances, and whether it announced a compilation."""
    plugin = ["--plugin", "plugin.py"] if policy == "always" else []
    command = [sys.executable, "-m", "sim", "run", f"{policy}.yaml", "--out", "out", *plugin]
    clean = {name: value for name, value in os.environ.items() if not name.startswith("NUMBA_")}
    environment = clean | {"DSIM_CACHE_DIR": str(folder / "cache"), "PYTHONPATH": str(folder)}
    done = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False, timeout=300
    )
    assert done.returncode == 0, done.stderr
    scopes = scope_table(sim.load_results(folder / "out"))
    shutil.rmtree(folder / "out")
    return scopes[scopes["kind"] == "instance"].set_index("name"), ANNOUNCEMENT in done.stderr


def edit(path: Path, old: str, new: str) -> None:
    text = path.read_text("utf-8")
    assert text.count(old) == 1, f"{path.name} does not say {old!r} once"
    path.write_text(text.replace(old, new))


@pytest.mark.slow
def test_edits_take_effect(copy: Path) -> None:
    """Of the kernel, a policy, a step and a plugin, each compiled once. Where two are edited at once, their effects can
    be told apart. `tests/engine/test_kernel_cache.py` has small units for the same."""
    first, announced = dsim(copy, "round_robin")
    assert announced
    assert first["offered"].tolist() == [50, 50]
    assert first["latency_mean_s"].tolist() == pytest.approx([0.004, 0.004])

    again, announced = dsim(copy, "round_robin")
    assert not announced
    pd.testing.assert_frame_equal(again, first)

    users, announced = dsim(copy, "always")
    assert (users["offered"].tolist(), announced) == ([100, 0], False)
    edit(copy / "plugin.py", "view[0]", "view[1]")
    users, announced = dsim(copy, "always")
    assert (users["offered"].tolist(), announced) == ([0, 100], False)

    edit(
        copy / "sim/kernel/resources/processors.py",
        "rate = share / instance.running",
        "rate = 2.0 * share / instance.running",
    )
    edit(copy / "sim/model/balancing" / "round_robin.py", "client.cursor += 1", "client.cursor += 2")
    edited, announced = dsim(copy, "round_robin")
    assert announced
    assert edited["offered"].tolist() == [100, 0]
    assert edited.loc["api-1", "latency_mean_s"] == pytest.approx(0.002)

    edit(copy / "sim/model/steps" / "cpu.py", "start_burst(S, row, work)", "start_burst(S, row, 3.0 * work)")
    for compiled in (True, False):
        edited, announced = dsim(copy, "round_robin")
        assert announced == compiled
        assert edited.loc["api-1", "latency_mean_s"] == pytest.approx(0.006)


@pytest.mark.parametrize(
    "setting, value",
    [("BOUNDS_CHECKED", not jit.BOUNDS_CHECKED), ("DISABLED_INTERNALS", ("other",)), ("target_processor", tuple)],
)
def test_each_setting_and_cpu_has_a_cache_of_its_own(
    setting: str, value: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = jit.cache_folder.__wrapped__()
    monkeypatch.setattr(jit, setting, value)
    assert jit.cache_folder.__wrapped__() != before
