"""On Windows, the tables of a run take nothing from the system's commit limit."""

import ctypes
import gc
import sys
import tempfile
from pathlib import Path

import pytest

from sim.core.memory import reserve_zeroed
from sim.engine import Simulation
from tests.kernel.digests import model

pytestmark = pytest.mark.skipif(sys.platform != "win32", reason="only Windows commits memory that is never touched")
MEM_COMMIT, MEM_PRIVATE = 0x1000, 0x20000


class Region(ctypes.Structure):
    """`MEMORY_BASIC_INFORMATION` of `winnt.h`."""

    _fields_ = (
        ("base", ctypes.c_size_t),
        ("allocation_base", ctypes.c_size_t),
        ("allocation_protection", ctypes.c_uint32),
        ("size", ctypes.c_size_t),
        ("state", ctypes.c_uint32),
        ("protection", ctypes.c_uint32),
        ("type", ctypes.c_uint32),
    )


def private_committed_bytes() -> int:
    region, address, total = Region(), 0, 0
    while ctypes.windll.kernel32.VirtualQuery(ctypes.c_void_p(address), ctypes.byref(region), ctypes.sizeof(region)):
        if (region.state, region.type) == (MEM_COMMIT, MEM_PRIVATE):
            total += region.size
        address = region.base + region.size
    return total


def committed_by_a_run() -> int:
    Simulation(model("stores:kafka")).run()  # loads or compiles the kernel
    gc.collect()
    before = private_committed_bytes()
    simulation = Simulation(model("stores:kafka"))
    simulation.env.run(until=1.0)
    committed = private_committed_bytes() - before
    print(f"a run commits {committed / 1e6:.0f} MB")
    return committed


def test_a_run_commits_little_memory() -> None:
    assert committed_by_a_run() < 100e6


def test_without_a_sparse_file_a_run_commits_its_tables(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    assert committed_by_a_run() > 2e9


def test_the_sparse_file_is_deleted_with_its_mapping(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with reserve_zeroed(10**9) as memory:
        memory[-1] = 1
        assert memory[-2:] == b"\0\1" and list(tmp_path.iterdir())
    assert not list(tmp_path.iterdir())
