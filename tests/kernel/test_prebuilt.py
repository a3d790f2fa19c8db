"""`sim/prebuilt` is current, and `make prebuilt` renews only what is not. Nothing is compiled here."""

from pathlib import Path

import pytest

from sim.core.compiled import prebuilt
from sim.systems.compiled_units import plan_renewal
from sim.ui.site import kernel
from tools import prebuilt as tool

pytestmark = pytest.mark.skipif(prebuilt._PLATFORM != tool.PLATFORM, reason=f"it is built on {tool.PLATFORM}")


def test_the_native_units_are_current() -> None:
    problems = tool.native_problems()
    assert not problems, "\n".join([f"sim/prebuilt/{tool.PLATFORM} is outdated; {tool.RENEWAL}:", *problems])


def test_the_webassembly_library_is_current() -> None:
    problems = tool.wasm_problems()
    message = "\n".join([f"sim/prebuilt/wasm32 is outdated; {tool.RENEWAL}, which needs wasm-ld:", *problems])
    if problems and kernel.find_linker() is None:
        pytest.skip(message)
    assert not problems, message


HASHES = {"current": "1", "stale": "2", "damaged": "3", "missing": "4", "second": "5", "third": "6"}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The native folder of a package whose units are those of HASHES, in the state that their names say, or current."""
    monkeypatch.setattr(prebuilt, "FOLDER", tmp_path)
    monkeypatch.setattr(tool, "built_in_units", dict)
    monkeypatch.setattr(tool, "unit_hashes", lambda units: HASHES)
    monkeypatch.setattr(kernel, "current_hashes", lambda: HASHES)
    monkeypatch.setattr(
        tool,
        "compile_object_files",
        lambda names, grouping: {f"{name}.o": prebuilt.pack(HASHES[name], b"new") for name in names},
    )
    (native := tmp_path / tool.PLATFORM).mkdir()
    for name, unit_hash in {"current": "1", "second": "5", "third": "6", "stale": "0", "orphan": "7"}.items():
        (native / f"{name}.o").write_bytes(prebuilt.pack(unit_hash, b"old"))
    (native / "damaged.o").write_bytes(prebuilt.pack("3", b"old")[:-1])
    return native


def test_each_outdated_unit_is_named(folder: Path) -> None:
    expected = ["stale is stale", "damaged is stale", "missing is missing", "orphan no longer exists"]
    assert tool.native_problems() == expected


def test_only_outdated_units_are_renewed_even_without_the_linker(
    folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(kernel, "find_linker", lambda: None)
    monkeypatch.setattr("sys.argv", ["prebuilt"])
    tool.main()
    stored = {path.stem: prebuilt.read_code(path.stem, HASHES[path.stem]) for path in folder.iterdir()}
    assert stored == dict.fromkeys(HASHES, b"old") | dict.fromkeys(["stale", "damaged", "missing"], b"new")
    assert "wasm32: SKIPPED, because wasm-ld is not installed" in capsys.readouterr().out


def test_all_units_are_compiled_together_only_if_most_are_stale() -> None:
    hashes = {"first": "1", "second": "2", "third": "3"}
    files = {f"{name}.o": prebuilt.pack(unit_hash, b"code") for name, unit_hash in hashes.items()}
    assert plan_renewal(hashes | {"first": "new"}, files) == (["first"], "alone")
    assert plan_renewal(hashes | {"first": "new", "third": "new"}, files) == (list(hashes), "together")


def test_the_check_accepts_only_the_bytes_of_either_grouping() -> None:
    def compile_units(names: list[str], grouping: str) -> dict[str, bytes]:
        return {f"{name}.o": grouping.encode() for name in names}

    stored = {"first.o": b"together", "second.o": b"alone", "third.o": b"other"}
    assert tool.irreproducible_units(["first", "second", "third"], stored, compile_units) == ["third"]
