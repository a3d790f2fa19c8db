"""The run store never recomputes a stored run and never returns a stale one."""

import hashlib
import os
import pickle
import re
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from pandas.testing import assert_frame_equal

import sim.engine
from sim.core.plugins import load_plugin
from sim.experiment import Results, run_scenario
from sim.experiment.running import fingerprint
from sim.experiment.running.fingerprint import code_digest, model_digest
from sim.experiment.running.run_store import ABANDONED_S, PARTIAL, SHARDS, RunStore, open_store
from sim.model.balancing import POLICIES, Policy, register
from sim.scenario import load_text
from tests.experiment import fakes
from tests.raw_tables import gauge_table, scope_table, window_table

SCENARIO = """\
scenario: small
run: {duration: 2s, warmup: 0s, replications: 2, seed: 3}
services: {api: {instances: 2, cpu: exponential(1ms)}}
traffic: {users: {to: api, arrivals: poisson(100/s), slo: {latency: 5ms}}}
failures: {api dies: {at: 1s, crash: api-1}}
"""


@pytest.fixture(autouse=True)
def _store(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, without_plugins: None) -> None:
    monkeypatch.setenv("DSIM_STORE", str(tmp_path / "store"))


@pytest.fixture
def simulated(monkeypatch: pytest.MonkeyPatch) -> list[tuple[str, int]]:
    """Variant and replication of what was simulated and not read."""
    calls: list[tuple[str, int]] = []

    def simulate(model: Any, replication: int, **options: Any) -> Any:
        calls.append((model.variant, replication))
        return fakes.simulate(model, replication, **options)

    monkeypatch.setattr(sim.engine, "simulate", simulate)
    monkeypatch.setattr(sim.engine, "prepare", lambda: None)
    return calls


def run(plan: Any = fakes.PLAN, **options: Any) -> Results:
    return run_scenario(fakes.FakeScenario(plan), **options)  # type: ignore[arg-type]


def files(folder: Path) -> list[Path]:
    return [path for path in folder.rglob("*") if path.is_file()]


def test_what_is_read_equals_what_was_computed() -> None:
    fresh, read = (run_scenario(load_text(SCENARIO, "small.yaml")) for _ in range(2))
    assert (fresh.stored, read.stored) == (0, 2)
    for table in (scope_table, gauge_table, window_table, Results.control):
        assert_frame_equal(table(fresh), table(read))
    assert [r.faults for r in fresh.runs] == [r.faults for r in read.runs]


def test_only_new_replications_are_simulated(simulated: list[tuple[str, int]]) -> None:
    run(replications=2, variants=["other"])
    simulated.clear()
    results = run(replications=4, variants=["other"])
    assert simulated == [("other", 2), ("other", 3)]
    assert [r.replication for r in results.runs] == [0, 1, 2, 3]
    assert results.stored == 2


def test_names_do_not_matter(simulated: list[tuple[str, int]]) -> None:
    """Both variants of the fake are the same system."""
    run(variants=["base"])
    simulated.clear()
    assert {r.variant for r in run(variants=["other"]).runs} == {"other"}
    assert simulated == []


@pytest.mark.parametrize("change", [{"seed": 8}, {"drain_s": 2.0}, {"record": "all"}])
def test_what_changes_a_run_is_simulated(simulated: list[tuple[str, int]], change: dict[str, Any]) -> None:
    run(variants=["base"])
    simulated.clear()
    run(replace(fakes.PLAN, **change), variants=["base"])
    assert len(simulated) == fakes.PLAN.replications


def test_changed_code_invalidates_stored_runs(
    simulated: list[tuple[str, int]], monkeypatch: pytest.MonkeyPatch
) -> None:
    run()
    simulated.clear()
    monkeypatch.setattr(fingerprint, "engine_digest", lambda: "another engine")
    run()
    assert len(simulated) == 6


def test_a_damaged_run_is_computed_again(simulated: list[tuple[str, int]], tmp_path: Path) -> None:
    run(variants=["base"], replications=1)
    simulated.clear()
    (file,) = files(tmp_path / "store")
    file.write_bytes(file.read_bytes()[:-1])
    assert run(variants=["base"], replications=1).stored == 0
    assert run(variants=["base"], replications=1).stored == 1


class Touch:
    """Unpickled, it makes a file."""

    def __init__(self, file: Path) -> None:
        self.file = file

    def __reduce__(self) -> Any:
        return Path.touch, (self.file,)


@pytest.mark.parametrize(
    "other", [b"", b"\0" * 8, b"\0" * 7 + b"\2{}", b"\0" * 7 + b'\x11{"\\u0000kind":"Run"}', pickle.dumps(3)]
)
def test_loading_a_foreign_run_executes_no_code(simulated: list[tuple[str, int]], tmp_path: Path, other: bytes) -> None:
    """Everybody can make a checksum."""
    run(variants=["base"], replications=1)
    (file,) = files(tmp_path / "store")
    for content in (pickle.dumps(Touch(tmp_path / "made")), other):
        file.write_bytes(hashlib.sha256(content).digest() + content)
        assert run(variants=["base"], replications=1).stored == 0
    assert not (tmp_path / "made").exists()
    assert run(variants=["base"], replications=1).stored == 1


def test_a_folder_that_cannot_be_written_ends_no_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setenv("DSIM_STORE", str(tmp_path / "file" / "store"))
    with pytest.raises(OSError) as refusal:  # each operating system has its own words for this
        (tmp_path / "file" / "store").mkdir(parents=True)
    reason = re.escape(refusal.value.strerror)
    with pytest.warns(UserWarning, match=f"cannot store runs: {reason}") as told:
        results = run_scenario(load_text(SCENARIO, "small.yaml"))
    assert len(results.runs) == 2
    assert len(told) == 1


def test_a_disabled_store_is_not_used(
    simulated: list[tuple[str, int]], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("DSIM_STORE", "off")
    monkeypatch.setenv("DSIM_CACHE_DIR", str(tmp_path))
    run()
    run()
    assert len(simulated) == 12
    assert files(tmp_path) == []


def test_the_least_recently_used_runs_are_evicted(tmp_path: Path) -> None:
    some = fakes.run()
    RunStore(tmp_path).save_run("a0", some)
    size = files(tmp_path)[0].stat().st_size
    store = RunStore(tmp_path, most_bytes=SHARDS * (3 * size + size // 2))
    for number in range(1, 4):
        os.utime(tmp_path / "a" / str(number - 1), (number, number))
        store.load_run("a0")
        store.save_run(f"a{number}", some)
    assert sorted(path.name for path in files(tmp_path)) == ["0", "2", "3"]


def test_few_writes_scan_the_store_and_it_still_keeps_its_limit(tmp_path: Path, monkeypatch) -> None:
    template = fakes.run()
    runs = [replace(template, seed=seed) for seed in range(700)]
    RunStore(tmp_path).save_run("a0", runs[0])
    shard_bytes = 500 * files(tmp_path)[0].stat().st_size
    scans, scan = [], RunStore._evict
    monkeypatch.setattr(RunStore, "_evict", lambda self, shard: (scans.append(shard), scan(self, shard)))
    for run in runs:
        RunStore(tmp_path, most_bytes=SHARDS * shard_bytes).save_run(f"a{run.seed}", run)
    assert len(scans) < len(runs) / 5
    assert sum(path.stat().st_size for path in files(tmp_path)) <= shard_bytes


def test_leftovers_of_killed_writers_are_removed(tmp_path: Path) -> None:
    store = tmp_path / PARTIAL
    store.mkdir()
    for name, age_s in (("old", ABANDONED_S + 1), ("new", 0)):
        (store / name).write_text("half")
        os.utime(store / name, (time.time() - age_s,) * 2)
    RunStore(tmp_path).save_run("a0", fakes.run())
    assert [path.name for path in store.iterdir()] == ["new"]


def test_the_key_depends_on_file_contents_not_paths(tmp_path: Path) -> None:
    def digest(name: str, times: str) -> str:
        (tmp_path / name).write_text(times, "utf-8")
        text = SCENARIO.replace("poisson(100/s)", f"{{trace: {{file: {name}}}}}")
        return model_digest(load_text(text, "small.yaml", folder=tmp_path).resolve("baseline"))

    assert digest("a.csv", "0\n1\n") == digest("b.csv", "0\n1\n") != digest("b.csv", "0\n1.5\n")


def test_runs_with_plugins_are_not_stored(tmp_path: Path) -> None:
    """A plugin may read modules, files and variables that change."""
    assert code_digest() is not None
    (tmp_path / "plugin.py").write_text("A = 1\n")
    load_plugin(tmp_path / "plugin.py")
    run()
    assert code_digest() is None and run().stored == 0


def test_classes_of_a_notebook_are_not_stored(simulated: list[tuple[str, int]]) -> None:
    """Their code may change without a trace."""

    class Mine(Policy):
        name = "mine"

        def pick(view: Any) -> int:  # type: ignore[override]  # noqa: N805
            return view[0]  # type: ignore[no-any-return]

    register(Mine)
    assert POLICIES["mine"] is Mine
    assert code_digest() is None
    run()
    assert run().stored == 0


def test_examined_code_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    assert open_store() is not None
    monkeypatch.setattr("sim.experiment.running.run_store.INTERPRETED", True)
    assert open_store() is None
