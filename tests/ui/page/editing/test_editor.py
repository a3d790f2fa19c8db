"""The page's editor and first controls, and what its boxes count."""

from functools import cache
from pathlib import Path

import pytest

from sim.scenario import Scenario, load
from sim.ui.page.content.structure import structure_of
from sim.ui.page.controls.knobs import variant_controls
from sim.ui.page.controls.suggested import suggested_controls
from sim.ui.page.editing.link import LinkContent
from sim.ui.page.serving.dispatch import problems_of_text

TEXT = """scenario: s
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(9/s)}}
"""


@pytest.fixture(autouse=True)
def no_plugins(monkeypatch: pytest.MonkeyPatch) -> None:
    """Other tests load plugins into this process."""
    monkeypatch.setattr("sim.ui.page.editing.canvas.loaded_plugins", tuple)


@cache
def tickets() -> Scenario:
    return load(Path(__file__).parents[4] / "benchmarks" / "scenarios" / "tickets.yaml")


def error_lines(text: str) -> list[int | None]:
    return [problem["line"] for problem in problems_of_text(LinkContent("my file.yaml", text, ()))]


@pytest.mark.parametrize(
    "old, new, lines",
    [
        ("", "", []),
        ("1ms", "soon", [2]),
        ("to: api", "to: apy", [3]),
        ("{api:", "{api", [2]),
        ("1ms", "\ud800", [None]),
    ],
)
def test_errors_have_their_line(old: str, new: str, lines: list[int | None]) -> None:
    assert error_lines(TEXT.replace(old, new)) == lines


def test_edited_text_reads_no_file_and_uses_no_plugin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "base.yaml").write_text(TEXT)
    (tmp_path / "times.csv").write_text("0.1\n0.2\n")
    monkeypatch.chdir(tmp_path)
    assert error_lines("scenario: s\ninclude: base.yaml\n") == [2]
    assert error_lines(TEXT.replace("poisson(9/s)", "{trace: {file: times.csv}}")) == [3]
    monkeypatch.setattr("sim.ui.page.editing.canvas.loaded_plugins", lambda: ("plugin",))
    assert error_lines(TEXT) == [None]


def test_the_first_controls_need_no_simulation() -> None:
    found = suggested_controls(tickets(), "baseline", variant_controls(tickets(), "baseline"))
    keys = ["services.seatmap.instances", "defaults.calls.timeout", "defaults.calls.retry"]
    assert [knob["key"] for knob in found] == keys


def test_a_store_counts_only_its_own_servers() -> None:
    layout = structure_of(tickets())
    servers = {
        column.name: sum(len({*cell.instances} - {*column.helpers}) for cell in layout.cells if cell.column == index)
        for index, column in enumerate(layout.columns)
    }
    assert [servers[name] for name in ("redis", "pg", "kafka", "auth")] == [2, 2, 3, 3]
