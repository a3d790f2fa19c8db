"""Fixtures that run every test in its own working directory."""

from pathlib import Path

import pytest


@pytest.fixture(autouse=True)
def folder(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """It holds the test module's `FILES`, by name, and nothing else."""
    monkeypatch.chdir(tmp_path)
    for name, text in getattr(request.module, "FILES", {}).items():
        (tmp_path / name).write_text(text, "utf-8")
    return tmp_path


@pytest.fixture
def unrendered_pictures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Build figures but write empty PNG files, in tests that do not look at them."""
    monkeypatch.setattr("sim.ui.report.style.Picture.png", lambda self: b"")
