"""A saved folder opens with the numbers that were saved, or not at all."""

import json
import shutil
from pathlib import Path

import pytest

import sim
from tests.raw_tables import window_table

SCENARIO = """
run: {duration: 4s, warmup: 0s, replications: 1, record: all}
services: {web: {instances: 2, cpu: exponential(10ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s)}}
failures: {x: {at: 1s, crash: web-1, for: 1s}}
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    sim.run(sim.load_text(SCENARIO, "s.yaml"), workers=1, directory=tmp_path / "results")
    return tmp_path / "results"


def flip_bit(file: Path, share: float) -> None:
    content = bytearray(file.read_bytes())
    content[int(share * len(content))] ^= 0x10
    file.write_bytes(content)


def test_one_flipped_bit_in_any_table_is_refused(folder: Path) -> None:
    tables = list(folder.rglob("*.parquet"))
    assert len(tables) == 6
    for table in tables:
        for share in (0.1, 0.3, 0.5, 0.9):
            flip_bit(table, share)
            with pytest.raises(sim.DsimError, match=f"{table.name}:? is damaged"):
                sim.load_results(folder)
            flip_bit(table, share)
    sim.load_results(folder).save(folder.with_name("copy"))
    assert len(sim.load_results(folder.with_name("copy")).requests())


def test_a_damaged_point_of_a_sweep_is_refused(tmp_path: Path) -> None:
    sim.sweep(sim.load_text(SCENARIO, "s.yaml"), {"services.web.instances": [2, 3]}, workers=1).save(tmp_path / "sweep")
    shutil.copy(tmp_path / "sweep/points/0/metrics.parquet", tmp_path / "sweep/points/1")  # still a valid table
    with pytest.raises(sim.DsimError, match=r"metrics\.parquet is damaged, or was changed"):
        sim.load_sweep(tmp_path / "sweep")


def test_only_recorded_requests_may_be_deleted(folder: Path) -> None:
    shutil.rmtree(folder / "requests")
    sim.load_results(folder)
    (folder / "fault_free.parquet").unlink()
    with pytest.raises(sim.DsimError, match=r"fault_free\.parquet: is missing"):
        sim.load_results(folder)


def test_a_folder_without_digests_opens(folder: Path) -> None:
    expected = window_table(sim.load_results(folder))
    facts = json.loads((folder / "manifest.json").read_bytes())
    del facts["table_digests"]
    (folder / "manifest.json").write_text(json.dumps(facts), "utf-8")
    assert window_table(sim.load_results(folder)).equals(expected)
