"""A run starts on a small machine, and releases its tables when it ends."""

import errno
import gc
import json
import mmap
import re
import subprocess
import sys
import weakref
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import sim
from sim.core.address_space.limits import MemoryLimitError
from sim.core.memory import collect_after_run, sparse_zeros
from sim.engine import Simulation, simulate
from sim.engine.lowering import lower
from sim.engine.observed.blame import default_tracing
from sim.engine.recording import collect
from sim.engine.tables.histograms import LARGE, allocate_histograms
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
BACKLOG = """
run: {duration: 8s, warmup: 0s, drain: 0s, replications: 2, max_in_flight: 1M}
services: {a: {io: 100s}}
traffic: {u: {to: a, arrivals: poisson(100k/s)}}
"""
"""About 800,000 requests are in flight at its end, and take 400 MB."""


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


def python_with_limit(flag: str, limit_gb: float, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
    limited = ["sh", "-c", f'ulimit -{flag} {int(limit_gb * 1e9) // 1024} && exec "$@"', "sh"]
    return subprocess.run([*limited, sys.executable, *arguments], capture_output=True, text=True)


def run_with_limit(
    flag: str, limit_gb: float, workers: int, folder: Path, text: str = LAMBDA
) -> subprocess.CompletedProcess[str]:
    (file := folder / "a.yaml").write_text(text)
    return python_with_limit(flag, limit_gb, "-m", "sim", "run", file, f"--workers={workers}")


@pytest.mark.slow
@on_linux
def test_the_limit_that_sufficed_for_0_6_0_still_does(tmp_path: Path) -> None:
    assert run_with_limit("v", 4, 1, tmp_path).returncode == 0


@pytest.mark.slow
@on_linux
@pytest.mark.parametrize("flag, limit_gb, workers", [("v", 1, 1), ("v", 2, 1), ("d", 2, 2), ("v", 6, 1), ("v", 8, 2)])
def test_a_small_run_fits_into_a_memory_limit(flag: str, limit_gb: int, workers: int, tmp_path: Path) -> None:
    done = run_with_limit(flag, limit_gb, workers, tmp_path)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
@on_linux
@pytest.mark.parametrize("cores, options", [(2, []), (64, []), (2, ["--workers=1"])])
def test_the_demo_is_saved_within_2_gb(cores: int, options: list[str], tmp_path: Path) -> None:
    start = f"import os; os.sched_getaffinity = lambda _: range({cores}); from sim.ui.cli import main; main()"
    done = python_with_limit("v", 2, "-c", start, "compare", "quickstart", "--out", tmp_path / "demo", *options)
    assert done.returncode == 0, done.stderr
    assert sim.load_results(tmp_path / "demo").variants


@pytest.mark.slow
@on_linux
@pytest.mark.parametrize(
    "flag, limit_gb, workers, text",
    [
        ("v", 0.4, 1, LAMBDA),
        ("v", 0.5, 2, LAMBDA),
        ("v", 0.8, 1, BACKLOG),
        ("v", 1, 2, BACKLOG),
        ("d", 0.4, 1, BACKLOG),
    ],
    ids=["libraries", "processes", "growth", "growth in threads", "data size"],
)
def test_a_limit_that_is_too_low_is_named_and_the_advised_one_works(
    flag: str, limit_gb: float, workers: int, text: str, tmp_path: Path
) -> None:
    done = run_with_limit(flag, limit_gb, workers, tmp_path, text)
    advice = re.search(rf"limited to {limit_gb:.1f} GB \(ulimit -{flag}\); raise the limit to (\d+) GB", done.stderr)
    assert done.returncode == 2 and advice, done.stderr
    assert "1 error;" in done.stderr and "Traceback" not in done.stderr  # the signal handler did not end the process
    assert workers > 1 or "--workers" not in done.stderr
    done = run_with_limit(flag, int(advice[1]), workers, tmp_path, text)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
@on_linux
def test_a_limit_changes_no_bit_of_any_kind_of_run() -> None:
    """The digests cover every store, registry, fault and policy, and Python processes."""
    code = "import json; from tests.kernel.digests import *; print(json.dumps([digests(name) for name in names()]))"
    done = python_with_limit("v", 3, "-c", code)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == [digests.digests(name) for name in digests.names()]


@pytest.mark.slow
@on_linux
def test_a_run_that_fills_the_tables_stops_at_the_same_event_under_a_limit() -> None:
    code = (
        "import sys, sim; from sim.engine import simulate; "
        "run = simulate(sim.load_text(sys.argv[1], 'a.yaml').resolve('baseline')); print(run.events, run.stopped)"
    )
    text = BACKLOG.replace("8s", "20s").replace("100k/s)", "100k/s), timeout: 1s")
    run = simulate(load_text(text, "a.yaml").resolve("baseline"))
    assert "under way" in str(run.stopped)
    assert python_with_limit("v", 3, "-c", code, text).stdout == f"{run.events} {run.stopped}\n"


def test_a_search_does_not_take_a_lack_of_memory_for_a_result(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*arguments: object, **options: object) -> None:
        raise MemoryLimitError("no room")

    scenario = load_text(FILE, "small.yaml")
    monkeypatch.setattr(Simulation, "run", fail)
    with pytest.raises(MemoryLimitError, match=r"^no room$"):
        sim.capacity(scenario, "p99 < 1s", workers=1)


@pytest.mark.parametrize("name", ["stores:redis", "stores:memcached"])
def test_cache_entries_are_freed_before_a_run_is_summarized(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    arrays, allocate, summarize = [], lower.allocate_cache_tables, collect.collect_scopes

    def watch(*arguments: Any) -> Any:
        tables = allocate(*arguments)
        arrays.extend(map(weakref.ref, tables))
        return tables

    def check(*arguments: Any, **options: Any) -> Any:
        assert [array() is None for array in arrays] == [True, True]
        return summarize(*arguments, **options)

    monkeypatch.setattr(lower, "allocate_cache_tables", watch)
    monkeypatch.setattr(collect, "collect_scopes", check)
    assert simulate(model_named(name)).events


def test_the_old_garbage_of_a_large_run_is_collected() -> None:
    class Cycle:
        def __init__(self, size: int) -> None:
            self.itself, self.parts = self, [object() for _ in range(size)]

    gc.collect()
    blocks = sys.getallocatedblocks()
    cycle = Cycle(blocks // 2)
    gc.collect()  # which moves it into the oldest generation
    kept = weakref.ref(cycle)
    del cycle
    collect_after_run(2 * blocks)
    assert kept() is not None  # too small a share of the heap to pay for a scan
    collect_after_run(blocks)
    assert kept() is None


@on_linux
def test_the_first_rows_of_each_part_of_an_array_take_no_huge_page() -> None:
    def resident_kb() -> int:
        return int(Path("/proc/self/status").read_text("utf-8").split("RssAnon:")[1].split()[0])

    starts = range(0, 10**8, 10**6)
    array, before = sparse_zeros(10**8, np.int64, starts), resident_kb()
    array[starts] = 1
    assert resident_kb() - before < 20_000  # with huge pages, 200,000


def test_runs_that_nobody_released_are_collected() -> None:
    """What refers to itself must not be frozen with the libraries."""
    model = load_text(FILE, "small.yaml").resolve("baseline")
    kept = weakref.ref(Simulation(model).env)
    Simulation(model)
    gc.collect()
    assert kept() is None
