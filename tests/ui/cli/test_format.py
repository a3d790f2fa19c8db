"""`dsim format` writes the canonical spelling, and `dsim explain` reports how it interpreted other spellings."""

import json
from pathlib import Path

import pytest

from sim.scenario.gallery import gallery_scenarios
from sim.ui.cli.commands import app
from tests.ui.cli.command import CachingRunner

WRITTEN = """\
# 1m30s is too long
scenario: shop
title: Round Robin
Nodes: {app: {cores: 2500m, memory: 8Gi}}   # a note
services:
  api: {replicas: 2, cpu: exp(8 ms), io: {median: 20 ms, p99: "0,2s"}}
traffic:
  users: {to: api, arrivals: poisson(900 rpm), timeout: 1m30s, balance: Round Robin}
run: {duration: 1m}
expect: [P99 < 2 seconds]
"""
USUAL = """\
# 1m30s is too long
scenario: shop
title: Round Robin
nodes: {app: {cores: 2.5, memory: 8GiB}}   # a note
services:
  api: {instances: 2, cpu: exponential(8ms), io: {p50: 20ms, p99: 0.2s}}
traffic:
  users: {to: api, arrivals: poisson(900/min), timeout: 90s, balance: round_robin}
run: {duration: 1min}
expect: [p99 < 2s]
"""


def dsim(*arguments: object, status: int = 0, typed: str | None = None) -> str:
    result = CachingRunner().invoke(app, list(map(str, arguments)), input=typed)
    assert result.exit_code == status, result.output
    return result.output


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "shop.yaml").write_text(WRITTEN)
    return tmp_path / "shop.yaml"


def test_values_and_keys_change_but_comments_titles_and_layout_stay(file: Path) -> None:
    assert "shop.yaml:8: 1m30s → 90s" in dsim("format", file)
    assert file.read_text("utf-8") == USUAL
    assert dsim("format", file) == "1 file: up to date.\n"


def test_check_writes_nothing(file: Path) -> None:
    assert "dsim format writes the usual ones" in dsim("format", "--check", file, status=1)
    assert file.read_text("utf-8") == WRITTEN


def test_one_text_with_two_meanings(file: Path) -> None:
    file.write_text(USUAL.replace("cores: 2.5", "cores: 500m").replace("90s", "500m"))
    dsim("format", file)
    assert file.read_text("utf-8") == USUAL.replace("cores: 2.5", "cores: 0.5").replace("90s", "500min")


def test_a_file_from_a_chat_on_windows(file: Path) -> None:
    pasted = "```yaml\n" + WRITTEN.replace("timeout: ", "timeout:\u00a0") + "```\n"
    file.write_bytes(pasted.replace("\n", "\r\n").encode("utf-16"))
    dsim("format", file)
    assert file.read_bytes().decode("utf-16").strip() == USUAL.replace("\n", "\r\n").strip()


def test_no_file_is_written_if_one_has_an_error(file: Path) -> None:
    (wrong := file.with_name("wrong.yaml")).write_text(WRITTEN.replace("1m30s", "90"))
    assert "write 90ms or 90s" in dsim("format", file, wrong, status=2)
    assert file.read_text("utf-8") == WRITTEN


@pytest.mark.slow
def test_the_gallery_uses_the_canonical_spelling() -> None:
    assert "up to date" in dsim("format", "--check", *gallery_scenarios().values())


def test_explain_reports_how_it_interpreted_spellings(file: Path) -> None:
    read = json.loads(dsim("explain", file, "--json"))["read_as"]
    assert read.items() >= {"1m": "1min", "1m30s": "90s", "2500m": "2.5", "exp(8 ms)": "exponential(8ms)"}.items()
    assert "8 ms" not in read
    assert "1m30s as 90s" in dsim("explain", "-", typed=WRITTEN)
    assert "Read:" not in dsim("explain", "-", typed=USUAL)
