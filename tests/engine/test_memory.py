"""A run starts on a small machine, and releases its tables when it ends."""

from __future__ import annotations

import errno
import gc
import mmap
import re
import subprocess
import sys
import weakref
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from sim.core._memory import ADDRESS_SPACE_GB
from sim.engine import Simulation, simulate
from sim.engine._tables.histograms import LARGE, allocate_histograms
from sim.engine.observed.blame import default_tracing
from sim.experiment.live import follow
from sim.kernel.state.tables import new_state
from sim.model import Model
from sim.scenario import load_text
from tests.engine.small import FILE
from tests.kernel import digests

on_linux = pytest.mark.skipif(sys.platform != "linux", reason="elsewhere the tables are an ordinary array")
LAMBDA = """
run: {duration: 30s, replications: 20}
services: {a: {io: 200ms, autoscale: {lambda: {max: 1000}}}}
traffic: {u: {to: a, arrivals: poisson(5/s)}}
"""


def model_named(name: str) -> Model:
    model = load_text(LAMBDA, "a.yaml").resolve("baseline") if name == "lambda" else digests.model(name)
    return replace(model, run=replace(model.run, record="none"))


@on_linux
@pytest.mark.parametrize("is_live", [False, True])
@pytest.mark.parametrize("name", ["registries:static", "lambda", "stores:redis", "stores:kafka"])
def test_no_tables_outlive_their_run(name: str, is_live: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    mappings = []

    class Watched(mmap.mmap):
        def __init__(self, *arguments: int, **options: int) -> None:
            mappings.append(weakref.ref(self))

    monkeypatch.setattr(mmap, "mmap", Watched)
    model = model_named(name)
    run_model = partial(follow, watch=lambda windows: None) if is_live else simulate
    gc.disable()
    try:
        run = run_model(model, tracing=default_tracing(model))
        assert run.events and {mapping() for mapping in mappings} == {None}
    finally:
        gc.enable()


@on_linux
def test_a_kernel_without_huge_pages_gives_the_same_run(monkeypatch: pytest.MonkeyPatch) -> None:
    class WithoutHugePages(mmap.mmap):
        def madvise(self, *arguments: int) -> None:
            raise OSError(errno.EINVAL, "Invalid argument")

    model = model_named("lambda")
    events = simulate(model).events
    monkeypatch.setattr(mmap, "mmap", WithoutHugePages)
    assert simulate(model, tracing=default_tracing(model)).events == events
    assert allocate_histograms(LARGE, 1)[-1] == 0


@on_linux
def test_linux_does_not_count_the_tables_against_ram_and_swap() -> None:
    def accounted_mb() -> float:
        areas = re.findall(r"(?ms)^Size: +(\d+) kB.*?^VmFlags:([^\n]*)", Path("/proc/self/smaps").read_text("utf-8"))
        return sum(int(size) for size, flags in areas if "ac" in flags.split()) / 1024

    before, _tables = accounted_mb(), (new_state(), allocate_histograms(LARGE, 1))
    assert accounted_mb() - before < 100


def run_with_limit(flag: str, limit_gb: int, workers: int, folder: Path) -> subprocess.CompletedProcess[str]:
    (file := folder / "a.yaml").write_text(LAMBDA)
    limited = ["sh", "-c", f'ulimit -{flag} {limit_gb * 10**9 // 1024} && exec "$@"', "sh"]
    command = [sys.executable, "-m", "sim", "run", file, f"--workers={workers}"]
    return subprocess.run([*limited, *command], capture_output=True, text=True)


@on_linux
@pytest.mark.xfail(strict=True, reason="the kernel's tables alone reserve 3.8 GB; in 0.6.0 they reserved 3.1 GB")
def test_the_limit_that_sufficed_for_0_6_0_still_does(tmp_path: Path) -> None:
    assert run_with_limit("v", 4, 1, tmp_path).returncode == 0


@on_linux
@pytest.mark.parametrize(
    "flag, limit_gb, workers", [("v", 1, 1), ("v", 2, 1), ("d", 2, 2), ("v", ADDRESS_SPACE_GB, 1), ("v", 8, 2)]
)
def test_a_memory_limit_suffices_or_is_named(flag: str, limit_gb: int, workers: int, tmp_path: Path) -> None:
    done = run_with_limit(flag, limit_gb, workers, tmp_path)
    if limit_gb >= ADDRESS_SPACE_GB:  # the limit applies to each process
        assert done.returncode == 0, done.stderr
    else:
        assert done.returncode == 2 and f"limited to {limit_gb}.0 GB (ulimit -{flag})" in done.stderr


def test_runs_that_nobody_released_are_collected() -> None:
    """What refers to itself must not be frozen with the libraries."""
    model = load_text(FILE, "small.yaml").resolve("baseline")
    kept = weakref.ref(Simulation(model).env)
    Simulation(model)
    gc.collect()
    assert kept() is None
