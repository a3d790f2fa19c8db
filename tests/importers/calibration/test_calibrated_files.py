"""`dsim fit` with load tests: what it writes, prints and refuses."""

import json
from pathlib import Path
from typing import Any

import pytest

import sim
from sim.importers.calibration import evaluation
from sim.scenario.analysis import saturation_range
from sim.scenario.editing.editing import set_value_in_text
from sim.ui.cli import app
from tests.ui.cli.command import CachingRunner

LOAD_TEST = "users,throughput,mean_ms\n1,50,20\n10,50,200\n"
MINE = """\
# My service
services:
  api:
    cores: 1   # one core
    cpu: exponential(5ms)   # a guess
traffic:
  users: {to: api, arrivals: poisson(5/s)}
"""
TRAFFIC = "traffic: {users: {to: api, arrivals: poisson(5/s)}}\n"


@pytest.fixture(autouse=True)
def _files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(evaluation, "MAX_REQUESTS", 3000)
    Path("mine.yaml").write_text(MINE)
    Path("test.csv").write_text(LOAD_TEST)


def fit(*arguments: str) -> Any:
    return CachingRunner().invoke(app, ["fit", *arguments])


@pytest.mark.slow
def test_the_report_and_the_file() -> None:
    result = fit("mine.yaml", "test.csv", "--out", "new.yaml")
    assert result.exit_code == 0, result.output
    assert all(part in result.stdout for part in ("saturates between", "services.api.cpu_scale", "10 users"))
    lines = Path("new.yaml").read_text("utf-8").splitlines()
    assert [line for line in lines if line in MINE.splitlines()] == MINE.splitlines()
    assert fit("test.csv", "mine.yaml", "--out", "again.yaml", "--quiet").exit_code == 0
    assert (
        Path("again.yaml").read_text("utf-8")
        == sim.calibrate("mine.yaml", "test.csv").text
        == Path("new.yaml").read_text("utf-8")
    )


def test_a_load_test_alone_gives_one_service() -> None:
    document = json.loads(fit("test.csv", "--json").stdout)
    assert document["saturation_per_s"]["value"] == pytest.approx(50.0, rel=0.05)
    assert "single service" in document["warnings"][0] and document["stages"][1]["measured"]["mean_s"] == 0.2
    assert "from a load test alone" in Path("fitted.yaml").read_text("utf-8")


def test_one_closed_run_alone_leaves_the_capacity_open() -> None:
    Path("test.csv").write_text("users,throughput,mean_ms\n4,40,100\n")
    saturation = json.loads(fit("test.csv", "--json").stdout)["saturation_per_s"]
    assert saturation["low"] <= 40.0 and saturation["high"] is None


@pytest.mark.slow
def test_named_files_are_found_from_another_folder() -> None:
    Path("out").mkdir()
    Path("times.csv").write_text("time_ms\n4\n5\n6\n")
    Path("base.yaml").write_text(MINE)
    Path("mine.yaml").write_text("include: base.yaml\nservices:\n  api: {io: empirical(times.csv)}\n")
    result = fit("mine.yaml", "test.csv", "--out", "out/new.yaml")
    assert result.exit_code == 0, result.output
    assert saturation_range(sim.load("out/new.yaml")).value == pytest.approx(50.0, rel=0.07)


@pytest.mark.parametrize(
    "text",
    [
        MINE.replace("\n", "\r\n"),
        "{services: {api: {cores: 1, cpu: 5ms}}, " + TRAFFIC.strip() + "}",
        "services:\n  api: &same {cores: 1, cpu: 5ms}\n  other: *same\n" + TRAFFIC,
        TRAFFIC + "variants:\n  one: {services: {api: {cores: 1, cpu: 5ms}}}\n",
    ],
    ids=["windows", "flow", "anchor", "variant"],
)
def test_any_layout_gets_the_calibrated_values(text: str) -> None:
    Path("mine.yaml").write_bytes(text.encode())
    result = sim.calibrate("mine.yaml", "test.csv")
    assert result.saturation.value == pytest.approx(50.0, rel=0.07)
    assert any("comments are lost" in warning for warning in result.warnings) == ("&" in text)


@pytest.mark.parametrize(
    "arguments, message",
    [
        (["mine.yaml"], "is a scenario already"),
        (["mine.yaml", "test.csv", "traces.json"], "traces.json: is not a load test"),
        (["mine.yaml", "missing.csv"], "there is no such file"),
        (["mine.yaml", "bad.csv"], "column p50: has no unit"),
        (["mine.yaml", "test.csv", "--sampled", "10%"], "--sampled: is for traces"),
    ],
)
def test_bad_input_writes_nothing(arguments: list[str], message: str) -> None:
    Path("traces.json").write_text('{"resourceSpans": []}')
    Path("bad.csv").write_text("rate,p50\n10,20\n")
    result = fit(*arguments)
    assert (result.exit_code, Path("fitted.yaml").exists()) == (2, False)
    assert message in " ".join(result.stderr.split())


@pytest.mark.parametrize(
    "text, path, value, expected",
    [
        ("a:\n  b:   1  # why\n", "a.b", "5%", "a:\n  b:   5%  # why\n"),
        ("a:\n  b:\n    c: 1\n  d: 2\n", "a.b", {"e": 3}, "a:\n  b: {e: 3}\n  d: 2\n"),
        ("a: {b: 1, c: 2}\n", "a.b", None, "a: {c: 2}\n"),
        ("a: {b: 1, c: 2}\n", "a.c", None, "a: {b: 1}\n"),
        ("a:\n  b: 1\nc: 2\n", "a.b", None, "c: 2\n"),
        ("a: [{b: 1}, {b: 2}]\n", "a.1.b", 3, "a: [{b: 1}, {b: 3}]\n"),
        ("services: {api: {replicas: 1}}\n", "services.api.instances", 2, "services: {api: {replicas: 2}}\n"),
    ],
)
def test_edits_keep_the_rest_of_the_text(text: str, path: str, value: Any, expected: str) -> None:
    assert set_value_in_text(text, path.split("."), value) == expected
