"""Names that are valid in a scenario, but awkward for a file system or a shell."""

import re
from pathlib import Path

import pytest
from typer.testing import CliRunner

import sim
from sim.core import paths
from sim.core.shell import join_command, split_command
from sim.ui.cli import app
from sim.ui.cli.challenge import _repeat_instructions

TWINS = """
run: {duration: 2s, warmup: 0s, replications: 2, record: all}
services: {web: {cpu: 1ms}}
traffic: {API: {to: web, arrivals: poisson(9/s)}, api: {to: web, arrivals: poisson(9/s)}}
variants: {NEW: {}, new: {services.web.cpu: 2ms}}
"""


@pytest.fixture(autouse=True)
def _working_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
def test_names_that_differ_only_in_case_get_their_own_files(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(paths, "IGNORES_CASE", True)
    Path("twins.yaml").write_text(TWINS)
    assert CliRunner().invoke(app, ["compare", "twins.yaml", "--out", "out", "--workers", "1"]).exit_code == 0
    assert len({file.name.lower() for file in Path("out").rglob("time-*.png")}) == 2
    assert len({run.requests.name.lower() for run in sim.load_results("out").runs}) == 4


def test_a_system_can_have_the_name_of_a_device() -> None:
    system = sim.System("con")
    system.traffic("users", to=system.service("web", cpu="1ms"), arrivals="poisson(1/s)")
    assert sim.load(system).name == "con"


@pytest.mark.skipif(not paths.is_device_name(Path("aux.yaml")), reason="needs a Windows that reserves aux.yaml")
def test_a_new_file_cannot_have_the_name_of_a_device() -> None:
    with pytest.raises(sim.DsimError, match="reserves this name"):
        sim.new("aux")


def test_the_commands_for_a_new_file_quote_its_folder() -> None:
    Path("a & b").mkdir()
    printed = CliRunner().invoke(app, ["new", "a & b/shop"]).output
    files = [split_command(command)[2] for command in re.findall(r"(?m)^  (dsim .*?)  ", printed)]
    assert files == 3 * [str(Path("a & b/shop.yaml"))]


def test_the_replay_of_a_second_download_names_an_importable_file() -> None:
    command = join_command(["dsim", "run", "ids (1).yaml", "--plugin", "ids (1).py"])
    rename, _, repeat = _repeat_instructions("unique-ids", command)
    assert rename.endswith("rename it to solution_ids__1_.py") and repeat.endswith("--plugin solution_ids__1_.py")
