"""Folders and sweeps keep everything that their runs have measured."""

import json
import pickle
import shutil
from dataclasses import fields, is_dataclass, replace
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import numpy as np
import pytest
from pandas.testing import assert_frame_equal

import sim
from sim.core.timer_names import TimedEvent, timer_names
from sim.engine.observed.run import Run, SampledPeriod
from sim.engine.simulation import Simulation
from sim.experiment.storage import spool
from sim.experiment.sweeps.sweep import Sweep

TEXT = """
run: {duration: 40s, warmup: 1s, window: 1s, replications: 2}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  web: {instances: 2, steps: [{cpu: exponential(2ms)}, {publish: jobs.mail}]}
  worker: {cpu: exponential(6ms), consume: {jobs.mail: {}}}
traffic: {users: {to: web, arrivals: poisson(100/s), timeout: 50ms, slo: {latency: 20ms}}}
failures: {web dies: {at: 11s, for: 1s, crash: web-1}, worker dies: {at: 10s, for: 2s, crash: worker-1}}
judge_by: recovery
"""
NOT_SAVED = {
    "traced": "a replay gives the traces",
    "sample": "only the runs of the web page have it",
    "control_events": "it is the cost of simulating, not a measurement",
    "unrecorded": "the loader derives it from what was saved",
    "_packages": "the manifest has the versions",
    "_library_versions": "the manifest has the versions",
}


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return sim.run(sim.load_text(TEXT, "mail.yaml"), workers=1)


@pytest.fixture(scope="module")
def sweep() -> Sweep:
    return sim.sweep(sim.load_text(TEXT, "mail.yaml"), {"services.web.instances": [2, -1, 3]}, workers=1)


def plain(value: Any) -> Any:
    if isinstance(value, np.ndarray):
        return value.dtype.str, value.shape, value.tobytes()
    if is_dataclass(value):
        return {field.name: plain(getattr(value, field.name)) for field in fields(value)}
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    return list(map(plain, value)) if isinstance(value, list | tuple) else value


def assert_same_run(found: Run, expected: Run, *ignored: str) -> None:
    for name in {field.name for field in fields(Run)} - {*NOT_SAVED, *ignored, "windows", "fault_free"}:
        np.testing.assert_equal(plain(getattr(found, name)), plain(getattr(expected, name)), err_msg=name)
    assert_frame_equal(found.series, expected.series, check_exact=True)
    assert_frame_equal(found.fault_free.windows.frame(), expected.fault_free.windows.frame(), check_exact=True)


def test_every_field_of_a_run_is_saved(results: sim.Results, tmp_path: Path) -> None:
    run = replace(results.runs[0], stopped="a limit", violations=["two leaders"], sampled=[SampledPeriod(1.0, 2.0, 8)])
    run._timed_events = [TimedEvent(3.0, "etcd", "expired", "api-1", timer_names("etcd", "lease"))]
    empty = {field.name for field in fields(Run) if not getattr(run, field.name)}
    assert empty <= {*NOT_SAVED, "replication", "requests"}, "give the new field a value in this test"
    replace(results, runs=[run]).save(tmp_path / "first")
    sim.load_results(tmp_path / "first").save(tmp_path / "second")
    assert_same_run(sim.load_results(tmp_path / "second").runs[0], run)


@pytest.mark.parametrize(
    "old, new, reason",
    [
        (b'"<f8"', b'"|O"', "not numeric"),
        (b'"replication": 0', b'"replication": 1', "other runs"),
        (b'"offset": ', b'"offset": 9999999', "offset"),
        (b'"keys": [', b'"keys": [{"kind": "done", "flow": null}, ', "do not fit"),
        (b'"names": [', b'"names": ["more", ', "do not fit"),
    ],
)
def test_wrong_periods_are_refused(results: sim.Results, tmp_path: Path, old: bytes, new: bytes, reason: str) -> None:
    results.save(tmp_path)
    with ZipFile(tmp_path / "periods.zip") as archive:
        members = {name: archive.read(name) for name in archive.namelist()}
    with ZipFile(tmp_path / "periods.zip", "w") as archive:
        for name, content in members.items():
            archive.writestr(name, content.replace(old, new))
    with pytest.raises(sim.DsimError, match=rf"periods\.zip: is damaged \(.*{reason}"):
        sim.load_results(tmp_path)


def test_damaged_and_missing_periods_are_refused(results: sim.Results, tmp_path: Path) -> None:
    results.save(tmp_path)
    file = tmp_path / "periods.zip"
    whole = file.read_bytes()
    for content in b"", whole[:-40], whole[:2000] + b"damage" + whole[2006:]:
        file.write_bytes(content)
        with pytest.raises(sim.DsimError, match=r"periods\.zip: is damaged"):
            sim.load_results(tmp_path)
    file.unlink()
    with pytest.raises(sim.DsimError, match=r"periods\.zip: is missing"):
        sim.load_results(tmp_path)


@pytest.mark.slow
def test_a_sweep_keeps_its_runs(
    sweep: Sweep, results: sim.Results, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(Simulation, "__init__", lambda *_, **__: pytest.fail("simulated again"))
        patch.setattr(spool, "MOST_BYTES_IN_MEMORY", 0)
        sweep.save(tmp_path)
        loaded = sim.load_sweep(tmp_path)
        assert loaded._runs._spool.bytes_in_memory == 0
        copies = sweep, loaded, pickle.loads(pickle.dumps(loaded))
        kept = [[copy._results_of(point) for point in copy.points] for copy in copies]
    for copy, (first, invalid, last) in zip(copies, kept, strict=True):
        assert_frame_equal(copy.to_frame(), sweep.to_frame(), check_exact=True)
        assert (str(copy), repr(copy.points)) == (str(sweep), repr(sweep.points))
        assert replace(copy, points=()) == replace(sweep, points=())
        assert_same_run(first.runs[1], results.runs[1], "wall_s")
        assert invalid is None
        assert last.origin.overrides == ("services.web.instances=3",)


def test_a_spool_without_a_disk_uses_memory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(spool, "MOST_BYTES_IN_MEMORY", 0)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "missing"))
    kept = spool.Spool()
    assert kept.read(kept.append(b"runs")) == b"runs"
    assert kept.bytes_in_memory > 0


def test_wrong_sweep_folders_are_refused(sweep: Sweep, tmp_path: Path) -> None:
    def refusal(folder: Path = tmp_path) -> str:
        with pytest.raises(sim.DsimError) as caught:
            sim.load_sweep(folder)
        return str(caught.value)

    sweep.save(tmp_path)
    with pytest.raises(sim.DsimError, match=r"open it with sim\.load_sweep"):
        sim.load_results(tmp_path)
    assert "open it with sim.load_results" in refusal(tmp_path / "points/0")
    shutil.rmtree(tmp_path / "points/0")
    assert "0: is missing" in refusal()
    (tmp_path / "points/2").rename(tmp_path / "points/0")
    assert "another point" in refusal()
    facts = json.loads((tmp_path / "sweep.json").read_bytes())
    for damage in {"title": None}, {"runs": "many"}, {"points": []}, {"points": [{}]}:
        (tmp_path / "sweep.json").write_text(json.dumps(facts | damage), "utf-8")
        assert "sweep.json: is damaged" in refusal()
    (tmp_path / "sweep.json").rename(tmp_path / "points.parquet")
    assert "read points.parquet with pandas" in refusal()
