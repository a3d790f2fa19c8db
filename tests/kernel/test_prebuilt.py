"""`sim/prebuilt` is current, and `make prebuilt` renews only what is not. Nothing is compiled here."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.core.compiled import prebuilt
from sim.ui._site import kernel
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


HASHES = {"current": "1", "stale": "2", "damaged": "3", "missing": "4"}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The native folder of a package whose units are those of HASHES, in the state that their names say."""
    monkeypatch.setattr(prebuilt, "FOLDER", tmp_path)
    monkeypatch.setattr(tool, "built_in_units", dict)
    monkeypatch.setattr(tool, "unit_hashes", lambda units: HASHES)
    monkeypatch.setattr(kernel, "current_hashes", lambda: HASHES)
    monkeypatch.setattr(
        tool,
        "compile_object_files",
        lambda names: {f"{name}.o": prebuilt._pack(HASHES[name], b"new") for name in names},
    )
    (native := tmp_path / tool.PLATFORM).mkdir()
    for name, unit_hash in {"current": "1", "stale": "0", "orphan": "5"}.items():
        (native / f"{name}.o").write_bytes(prebuilt._pack(unit_hash, b"old"))
    (native / "damaged.o").write_bytes(prebuilt._pack("3", b"old")[:-1])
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
    stored = {path.stem: prebuilt._read_code(path.stem, HASHES[path.stem]) for path in folder.iterdir()}
    assert stored == {"current": b"old", "stale": b"new", "damaged": b"new", "missing": b"new"}
    assert "wasm32: SKIPPED, because wasm-ld is not installed" in capsys.readouterr().out
