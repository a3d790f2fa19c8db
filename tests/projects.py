"""A user's project in a temporary folder, with libraries of its own."""

import importlib
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

import pytest


@dataclass
class ProjectFolder:
    folder: Path

    def write(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        importlib.invalidate_caches()
        return path

    def install(self, module: str, version: str, source: str) -> None:
        """Install a library, which pip calls MODULE-py."""
        self.write(f"site-packages/{module}.py", source)
        metadata = f"site-packages/{module}_py-{version}.dist-info"
        self.write(f"{metadata}/METADATA", f"Name: {module}_py\nVersion: {version}\n")
        self.write(f"{metadata}/RECORD", f"{module}.py,,\n")


@pytest.fixture
def user_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ProjectFolder]:
    """Its modules and environment variables are forgotten after the test."""
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    known = set(sys.modules)
    with patch.dict(os.environ):
        yield ProjectFolder(tmp_path)
    own = {path.stem for path in tmp_path.rglob("*")}
    for name in sys.modules.keys() - known:
        if name.partition(".")[0] in own:
            del sys.modules[name]
