"""What each scenario of the gallery expects is true, and `dsim check` finds so with its own budget."""

from pathlib import Path

import pytest

from sim.ui.cli import app
from tests.marks import slow_except
from tests.ui.cli.command import CachingRunner
from tests.validation.gallery.gallery import FOLDER, NAMES

FAST_SCENARIOS = [
    "incidents/cpu-throttling", "incidents/stuck-breaker", "networks/backup", "protocols/watch-commit",
    "protocols/watch-gossip", "protocols/watch-lease", "protocols/watch-quorum", "protocols/watch-raft",
    "protocols/watch-registry", "questions/canary", "questions/highest-load",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_except(NAMES, FAST_SCENARIOS))
def test_gallery_expectations_hold(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DSIM_STORE", str(tmp_path))  # each interim analysis reuses the runs of the one before
    result = CachingRunner().invoke(app, ["check", str(FOLDER / f"{name}.yaml"), "--budget", "10min"])
    assert result.exit_code == 0, result.output
