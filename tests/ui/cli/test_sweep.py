"""`dsim sweep`, and what docs/guide/sweeps.md shows of it."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from sim.experiment.sweeps.sweep import load_sweep
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]
TEXT = (ROOT / "docs/guide/sweeps.md").read_text("utf-8")


def blocks(language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", TEXT, re.DOTALL)


FILES = {"shop.yaml": blocks("yaml")[0].replace("10s", "2s")}
dsim = Command("sweep")


@pytest.mark.slow
def test_the_commands_of_the_page_run(folder: Path) -> None:
    commands = [shlex.split(line)[1:] for line in "".join(blocks("bash")).splitlines() if line.startswith("dsim ")]
    local = [command for command in commands if "--cluster" not in command]
    assert len(local) == 3 < len(commands)
    for command in local:
        result = Command(command[0])(*command[1:])
        assert result.exit_code == 0, result.output
        assert "The objective (p99 at most 100 ms) is " in result.stdout
    assert sorted(path.name for path in (folder / "runs" / "load").iterdir()) == [
        "availability.png", "p99.png", "points", "points.csv", "points.parquet", "sweep.json", "throughput.png",
    ]  # fmt: skip
    assert len(pd.read_csv(folder / "runs" / "load" / "points.csv")) == 6
    assert len(load_sweep(folder / "runs" / "load").to_frame()) == 6


def test_the_python_of_the_page_runs() -> None:
    known: dict[str, Any] = {}
    exec(blocks("python")[0], known)
    assert list(known["table"]["services.api.instances"]) == ["2", "3", "4"]
    for block in blocks("python"):
        compile(block, "sweeps.md", "exec")


def test_json_has_every_point() -> None:
    result = dsim("shop.yaml", "--over", "services.api.instances=[2, 0]", "--json")
    document = json.loads(result.stdout)
    well, gap = document["points"]
    assert 0.5 < well["availability"] < 1.0
    assert gap["availability"] is None
    assert "services.api.instances: got 0" in gap["note"]


@pytest.mark.parametrize(
    "over, sentence",
    [
        ("services.api.instances=3..3", "is one point"),
        ("services.api.instanses=3..4", "--over services.api.instanses: unknown key"),
        ("run.load=1%..2%:5000", "at most 1,000"),
    ],
)
def test_bad_sweep_input_gets_a_readable_error(over: str, sentence: str) -> None:
    assert sentence in dsim.refused("shop.yaml", "--over", over)


def test_a_missing_cluster_gets_a_readable_error() -> None:
    pytest.importorskip("distributed")
    for address in ("tcp://127.0.0.1:1", "http://127.0.0.1:8787/status", "host"):
        said = Command("run").refused("shop.yaml", "--cluster", address)
        assert f"--cluster {address}: no scheduler answers there" in said
    said = Command("capacity").refused("shop.yaml", "p99 < 100ms", "--cluster", "host")
    assert "no scheduler answers there" in said
