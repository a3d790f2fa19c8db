"""`dsim schema`, which writes the JSON schema for editors."""

import json
from pathlib import Path

import pytest

from sim.scenario import schema
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]


dsim = Command("schema")


def test_the_schema_is_printed() -> None:
    result = dsim()
    assert result.exit_code == 0
    assert json.loads(result.stdout) == schema()


def test_the_schema_file_is_written_completely_and_can_be_rewritten(folder: Path) -> None:
    (folder / "schema.json").write_text("an older one")
    result = dsim("--out", "schema.json")
    assert (result.exit_code, result.stdout) == (0, "")
    assert json.loads((folder / "schema.json").read_text("utf-8")) == schema()
    lines = [line.strip(" ,") for line in (folder / "schema.json").read_text("utf-8").splitlines()]
    assert '"power_of_two"' in lines  # one entry on each line
    assert [path.name for path in folder.iterdir()] == ["schema.json"]


def test_a_plugins_policies_are_known() -> None:
    plugin = ROOT / "scenarios" / "plugins" / "join_idle_queue.py"
    assert "any_idle" not in dsim().stdout
    assert "any_idle" in dsim("--plugin", str(plugin)).stdout


@pytest.mark.slow
def test_schema_rejects_bad_input(folder: Path) -> None:
    sentence = "missing/schema.json: cannot be written: No such file or directory; choose another file"
    assert sentence in dsim.refused("--out", "missing/schema.json")
    (folder / "taken").mkdir()
    assert "taken" in dsim.refused("--out", "taken")
