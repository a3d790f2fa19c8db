"""What `dsim compare` prints of known comparisons, and what notebooks show."""

import io
import math
import re
from typing import Any

import pytest
from rich.console import Console

from sim.answer import Overview, not_compared, verdicts
from sim.core.grid import TextTable, split_to_width, to_html
from sim.engine.measures import MEASURES
from sim.engine.observed.journal import JournalEntry
from sim.experiment import Results
from sim.experiment.running.origin import ResultProvenance
from sim.ui.report import print_comparison
from tests.experiment import fakes
from tests.ui.report.made import comparison, difference, withheld

VARIANTS = ("base", "other", "a_third_one", "the_fourth", "number_five", "and_the_last_one")


def results(variants: tuple[str, ...] = VARIANTS, **changes: Any) -> Results:
    runs = [fakes.run(v, r, **(changes if v != "base" else {})) for v in variants for r in range(3)]
    origin = ResultProvenance(texts={"title": "A title", "question": "Which one is it?"})
    return Results({v: fakes.outlined(v) for v in variants}, runs, wall_s=0.1, origin=origin)


def printed(what: Results, width: int, *, full: bool = False) -> str:
    buffer = io.StringIO()
    print_comparison(what, what.compare(), Console(file=buffer, width=width), full=full)
    return buffer.getvalue()


@pytest.mark.parametrize("width", [80, 140])
@pytest.mark.parametrize("variants", [VARIANTS[:2], VARIANTS])
@pytest.mark.parametrize("full", [False, True])
def test_no_line_is_wider_than_the_terminal(width: int, variants: tuple[str, ...], full: bool) -> None:
    text = printed(results(variants, failed=30), width, full=full)
    assert max(map(len, text.splitlines())) <= width
    assert "\x1b" not in text
    assert all(variant in text for variant in variants)
    assert text.startswith("A title ")


def test_the_worst_verdict_comes_first_and_in_plain_words() -> None:
    made = comparison(
        difference("throughput_per_s", -1.0, 1.0, "equal"),
        difference("latency_p99_s", -0.04, -0.02, "differs"),
        difference("availability", -0.02, -0.01, "differs", variant="third"),
        difference("latency_p99_s", -0.01, 0.03, "undecided", variant="third", more_replications=123),
    )
    assert [(verdict.meaning, verdict.variant, verdict.text) for verdict in verdicts(made)] == [
        ("worse", "third", "availability falls from 98.0 % to 96.5 %"),
        ("better", "other", "p99 falls from 100 ms to 70.0 ms"),
        ("undecided", "third", "p99 may rise from 100 ms to 110 ms; about 120 more runs may decide it"),
    ]


def test_throughput_that_follows_availability_gets_no_second_verdict() -> None:
    found = results(VARIANTS[:2], failed=60).compare()
    # A percentile ranks the failures as infinitely slow.
    assert [verdict.text.split()[0] for verdict in verdicts(found)] == ["availability", "p95"]


def test_what_cannot_be_compared_says_why_once() -> None:
    made = comparison(
        withheld("latency_p99_s", math.inf, math.inf, "so many requests failed"),
        difference("availability", 0.0, 0.01, "undecided"),
    )
    assert not_compared(made) == ("Not compared: p99 in other, since so many requests failed",)
    assert [verdict.meaning for verdict in verdicts(made)] == ["undecided"]


def test_every_metric_that_differs_is_shown_with_full() -> None:
    short, full = (printed(results(VARIANTS[:2], failed=60), 140, full=full) for full in (False, True))
    assert full.startswith(short.partition("throughput")[0].rstrip().rpartition("\n\n")[0])
    assert "mean latency" in full and "mean latency" not in short


def test_notebooks_show_verdicts() -> None:
    html = (comparison(difference("latency_p99_s", -0.04, -0.02, "differs", variant="a < b & c")))._repr_html_()
    assert "a &lt; b &amp; c" in html
    assert "better" in html
    assert "A title" in results(("base", "other"))._repr_html_()


def test_a_grid_is_cut_where_the_terminal_ends() -> None:
    grid = TextTable("t", ["name", "first", "second", "third"], [["x", "1", "2", "3"]])
    assert [part.headers for part in split_to_width(grid, 80, repeated=1)] == [["name", "first", "second", "third"]]
    narrow = split_to_width(grid, 25, repeated=1)
    assert [(part.title, part.headers) for part in narrow] == [
        ("t", ["name", "first", "second"]),
        ("", ["name", "third"]),
    ]
    assert narrow[1].rows == [["x", "3"]]
    assert "<td style='text-align:left'>x</td>" in to_html(grid)


@pytest.mark.parametrize(
    "metric, name",
    [
        ("latency_p999_ok_s", "p99.9_ok"),
        ("throughput_per_s", "throughput"),
        ("availability", "availability"),
    ],
)
def test_names_of_metrics(metric: str, name: str) -> None:
    assert MEASURES[metric].label == name


@pytest.mark.slow
def test_many_variants_have_their_verdicts_in_the_table() -> None:
    many = results((*VARIANTS, *(f"v{n}" for n in range(6))), failed=60)
    assert re.search(r"worse +and_the_last_one", printed(many, 140))
    assert re.search(r"and_the_last_one +200/s +2.91 % .* worse", printed(many, 140, full=True))


@pytest.mark.slow
def test_many_variants_have_a_column_of_the_writes_that_a_database_lost() -> None:
    found = results()
    assert "lost writes" not in printed(found, 140, full=True)
    for run in found.of("a_third_one"):
        run.journal = [JournalEntry(1.0, "orders", "lost_writes", "orders", "17")]
    assert "lost writes" in printed(found, 140)
    (row,) = (row for row in Overview(found, found.compare()).flow_rows.rows if row.label == "lost writes")
    assert row.texts == {variant: "17" if variant == "a_third_one" else "0" for variant in VARIANTS}
