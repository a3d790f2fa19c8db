"""Compiled code is loaded from the cache, and recompiled if its file is damaged or cannot be written."""

import math
import os
import tempfile
from pathlib import Path

import pytest

from sim.core.compiled import code_summaries, compiler, jit, prebuilt, progress
from sim.core.compiled.jit import CompilationUnit, i8, kernel
from sim.core.compiled.unit_hash import UnitHasher

pytestmark = pytest.mark.skipif(jit.INTERPRETED, reason="nothing is compiled")


FACTOR = 2


@kernel(i8, i8)
def multiply(number: int) -> int:
    return FACTOR * number


def double(number: int) -> int:
    return multiply(number)


def triple(number: int) -> int:
    return 3 * number


def unit() -> CompilationUnit:
    made = CompilationUnit("small", b"double")
    made.entry(i8, i8)(double)
    return made


@pytest.fixture(autouse=True)
def compilations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """One entry each time that something is compiled; the cache is in `tmp_path`."""
    counted: list[str] = []
    compile_entries = compiler.compile_entries

    def count(entries: dict) -> bytes:
        counted.extend(entries)
        return compile_entries(entries)

    monkeypatch.setattr(compiler, "compile_entries", count)
    monkeypatch.setattr(jit, "cache_folder", jit.cache_folder.__wrapped__)
    summaries = code_summaries._cache_folder()  # with an empty one, each test would parse the compiler's sources
    monkeypatch.setattr(code_summaries, "_cache_folder", lambda: summaries)
    monkeypatch.setenv("DSIM_CACHE_DIR", str(tmp_path / "cache"))
    return counted


def test_a_compilation_reports_its_functions_and_a_cached_unit_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[str] = []
    monkeypatch.setattr(jit, "_progress_listener", lines.append)
    monkeypatch.setattr(progress, "FUNCTIONS_PER_REPORT", 1)

    @kernel(i8, i8)
    def increment(number):
        return number + 1

    def add_two(number):
        return increment(increment(number))

    for counted in (CompilationUnit("counted"), CompilationUnit("counted")):
        assert counted.callable(counted.entry(i8, i8)(add_two))(40) == 42
    assert [line.partition("(counted): ")[2] for line in lines] == [
        "step 1 of 2, 0 of 2 functions",
        "step 1 of 2, 1 of 2 functions",
        "step 2 of 2, optimizing the machine code",
    ]


def test_entry_points_that_come_later(compilations: list[str]) -> None:
    """Of a module that is imported once others of its unit have been used, as where `chaos` draws its faults."""
    early = unit()
    assert early.callable(double)(21) == 42
    early.entry(i8, i8)(triple)
    assert not early.path.exists()
    assert early.callable(triple)(14) == 42
    assert early.callable(double)(21) == 42
    assert unit().callable(double)(21) == 42
    assert len(compilations) == 3


def test_an_edit_is_compiled_anew(compilations: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """Of a constant in a function that this process has already compiled, and of a plugin's source."""
    for compiled in (1, 1):
        assert unit().callable(double)(21) == 42
        assert len(compilations) == compiled
    monkeypatch.setitem(globals(), "FACTOR", 4)
    for compiled in (2, 2):
        assert unit().callable(double)(21) == 84
        assert len(compilations) == compiled
    plugin = CompilationUnit("small", b"triple")
    plugin.entry(i8, i8)(double)
    assert not plugin.path.exists()


@pytest.mark.parametrize("damage", [b"", b"junk" * 20], ids=["cut off", "junk"])
def test_a_damaged_file_is_compiled_anew(compilations: list[str], damage: bytes) -> None:
    assert unit().callable(double)(21) == 42
    assert unit().callable(double)(21) == 42
    assert len(compilations) == 1
    path = unit().path
    path.write_bytes(damage or path.read_bytes()[:-40])
    assert unit().callable(double)(21) == 42
    assert unit().callable(double)(21) == 42
    assert len(compilations) == 2
    assert os.listdir(path.parent) == [path.name]


def test_a_unit_without_data_can_call_the_c_library() -> None:
    """Loading it needs writable memory for the function's address."""

    def logarithm(number: int) -> int:
        return int(math.log(number))

    calling = CompilationUnit("calling", b"logarithm")
    calling.entry(i8, i8)(logarithm)
    assert calling.callable(logarithm)(100) == 4


def test_the_least_recently_used_units_are_evicted(monkeypatch: pytest.MonkeyPatch) -> None:
    unit().address(double)
    used = unit().path
    size = used.stat().st_size
    used.with_name("unused.o").write_bytes(bytes(size))
    os.utime(used, (1, 1))
    os.utime(used.with_name("unused.o"), (2, 2))
    unit().address(double)
    monkeypatch.setattr(jit, "_CACHE_FOLDER_BYTES", 2 * size)
    jit._write_object_file(used.with_name("new.o"), b"code")
    assert set(os.listdir(used.parent)) == {used.name, "new.o"}


def test_code_is_not_cached_if_the_compiler_was_edited_meanwhile(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(jit, "current_generator_hash", lambda: "edited")
    assert unit().callable(double)(21) == 42
    assert not unit().path.exists()


def test_an_object_file_contains_none_of_numbas_counters(monkeypatch: pytest.MonkeyPatch) -> None:
    """They differ between two compilations of one function."""
    first = unit().compile(UnitHasher())
    monkeypatch.setattr(compiler, "_compiled_versions", dict(compiler.INTRINSICS))
    assert unit().compile(UnitHasher()) == first


def test_the_cache_tolerates_a_full_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nothing half-written stays."""

    def refuse(path: Path, content: bytes) -> None:
        path.touch()
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(Path, "write_bytes", refuse)
    assert unit().callable(double)(21) == 42
    assert os.listdir(unit().path.parent) == []


def test_the_cache_tolerates_a_user_without_a_home_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Then a folder of the user's own keeps it among the temporary ones, and nothing if that belongs to another."""

    def homeless() -> Path:
        raise RuntimeError("Could not determine home directory.")

    for name in ("DSIM_CACHE_DIR", "XDG_CACHE_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(Path, "home", homeless)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    assert unit().path.is_relative_to(tmp_path / f"dsim-{os.getuid()}")
    assert unit().callable(double)(21) == 42
    assert unit().path.exists()
    monkeypatch.setattr(os, "getuid", lambda: 12345)
    (tmp_path / "dsim-12345").mkdir()
    assert not unit().path.is_relative_to(tmp_path)
    assert unit().callable(double)(21) == 42


@pytest.fixture
def wheel_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, compilations: list[str]) -> Path:
    """The prebuilt object files of an installed wheel that has only `unit`. The cache is empty."""
    monkeypatch.setattr(prebuilt, "FOLDER", tmp_path / "prebuilt")
    folder, hasher = prebuilt.FOLDER / prebuilt._PLATFORM, UnitHasher()
    folder.mkdir(parents=True)
    (folder / "small.o").write_bytes(prebuilt.pack(unit().hash(hasher), unit().compile(hasher)))
    compilations.clear()
    return folder


def test_a_unit_is_hashed_once_to_find_and_load_it(wheel_folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    small = unit()
    assert not small.needs_compiling
    monkeypatch.delattr(UnitHasher, "hash_entries")
    assert small.callable(double)(21) == 42


def test_found_code_is_dropped_when_an_entry_point_is_added(wheel_folder: Path, compilations: list[str]) -> None:
    small = unit()
    assert not small.needs_compiling
    small.entry(i8, i8)(triple)
    assert small.address(triple)
    assert compilations == ["small_double", "small_triple"]


def test_a_prebuilt_unit_is_not_compiled(wheel_folder: Path, compilations: list[str]) -> None:
    assert not unit().needs_compiling
    assert unit().callable(double)(21) == 42
    assert compilations == []


@pytest.mark.parametrize("change", ["source", "plugin", "entry point", "damage", "switched off"])
def test_a_prebuilt_unit_that_does_not_match_is_compiled(
    wheel_folder: Path, compilations: list[str], monkeypatch: pytest.MonkeyPatch, change: str
) -> None:
    used = CompilationUnit("small", b"a plugin" if change == "plugin" else b"double")
    used.entry(i8, i8)(double)
    if change == "source":
        monkeypatch.setitem(globals(), "FACTOR", 2.0)
    elif change == "entry point":
        used.entry(i8, i8)(triple)
    elif change == "damage":
        (wheel_folder / "small.o").write_bytes((wheel_folder / "small.o").read_bytes()[:-1])
    elif change == "switched off":
        monkeypatch.setenv(prebuilt.VARIABLE, "off")
    assert used.callable(double)(21) == 42
    assert "small_double" in compilations
