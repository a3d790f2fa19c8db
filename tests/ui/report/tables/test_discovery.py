"""Service discovery in summaries, JSON documents and plots, from handwritten logs."""

import io
import json
from dataclasses import replace

import numpy as np
import pytest
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from rich.console import Console

from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.metrics.registry import journal_of
from sim.ui.report import document, print_comparison, print_summary
from sim.ui.report.charts.elections import elections, leaderships, variants_with_elections
from sim.ui.report.charts.views import STALE, variants_with_views, views
from sim.ui.report.tables.discovery import discovery_grids
from tests.experiment.journals import results
from tests.experiment.metrics.test_coordination import LOCK
from tests.experiment.metrics.test_discovery import KILL

STATIC = "0 views view a api: api-1 api-2; 2 truth down api-1"
LED = """
0 etcd elected api-1 term 1
4 truth down api-1
4 etcd unwritable etcd
5.5 etcd elected api-2 term 2
5.5 etcd writable etcd
9 etcd stepped_down api-2 term 3
"""


@pytest.fixture
def made() -> Results:
    return results({"base": [KILL, KILL], "static": [STATIC, STATIC], "locks": [LOCK, LOCK], "led": [LED, LED]})


def printed(what: Results) -> str:
    buffer = io.StringIO()
    print_summary(what, Console(file=buffer, width=200), full=True)
    return buffer.getvalue()


def test_one_table_shows_what_clients_knew(made: Results) -> None:
    [known, locks], sentences = discovery_grids(made)
    rows = {row[0]: dict(zip(known.headers, row, strict=True)) for row in known.rows}
    assert rows["base"]["detect"] == "3.00 s" and rows["base"]["stale views"] == "6.50 s"
    assert rows["static"]["detect"] == rows["static"]["converge all"] == "never (2)"
    assert rows["led"]["unwritable"] == "1.50 s" and rows["led"]["elections"] == "1"
    assert dict(zip(locks.headers, locks.rows[2], strict=True))["stale ones fenced"] == "1"
    assert any(sentence.startswith("Never:") for sentence in sentences)


def test_discovery_is_reported_only_with_a_dynamic_registry() -> None:
    alone = results({"static": [STATIC.replace("0 views view a api: api-1 api-2;", "")] * 2}, tells_clients=False)
    assert discovery_grids(alone) == ([], [])
    assert "Service discovery" not in printed(alone)
    assert "registry" not in document(alone)


def test_a_store_of_locks_alone_has_its_own_table() -> None:
    [grid], _ = discovery_grids(results({"locks": [LOCK, LOCK]}, tells_clients=False))
    assert grid.title == "Locks, per replication"


def test_store_leaders_are_reported_without_discovery_data_for_static_lists() -> None:
    [grid], sentences = discovery_grids(results({"led": [LED, LED]}, tells_clients=False))
    assert (grid.title, grid.headers) == ("Leaders, per replication", ["variant", "unwritable", "elections"])
    assert grid.rows == [["led", "1.50 s", "1"]]
    assert sentences == []


@pytest.mark.slow
def test_discovery_appears_in_summary_notebook_comparison_and_document(made: Results) -> None:
    assert "Service discovery" in printed(made) and "Locks, per replication" in printed(made)
    buffer = io.StringIO()
    print_comparison(made, made.compare("base"), Console(file=buffer, width=200), full=True)
    assert "Service discovery" in buffer.getvalue()
    rows = json.loads(json.dumps(document(made), allow_nan=False))["registry"]
    (stale,) = [row for row in rows if (row["variant"], row["measure"]) == ("static", "stale_view_s")]
    assert stale["value"] == 10.0


def test_violations_are_described_in_sentences(made: Results) -> None:
    broken = replace(made, runs=[replace(made.runs[0], violations=["two leaders in term 3"] * 7), *made.runs[1:]])
    text = printed(broken)
    assert text.count("Violated (base, replication 0): two leaders in term 3") == 5
    assert "and 2 more violations" in text
    assert document(broken)["violations"] == {"base": ["two leaders in term 3"] * 7}


def area(figure: Figure, colour: str) -> float:
    """Seconds, times the share of clients, that are drawn in a colour."""
    (axes,) = figure.axes
    total = 0.0
    for patch in axes.patches:
        if to_hex(patch.get_facecolor()) == to_hex(colour) and hasattr(patch, "get_data"):
            values, edges, baseline = patch.get_data()
            total += float(np.sum((np.asarray(baseline) - values) * np.diff(edges)))
    return total


def test_stale_seconds_are_the_coloured_area(made: Results) -> None:
    """In a lane whose belief is 0.62 high, two clients with 6.5 stale-view seconds between them."""
    assert area(views(made, "base"), STALE) == pytest.approx(0.62 * 6.5 / 2)


def test_plots_are_offered_only_where_they_show_something(made: Results) -> None:
    assert variants_with_views(made) == ["base", "static"]
    assert variants_with_elections(made) == ["led"]
    with pytest.raises(DsimError, match="has no elections"):
        elections(made, "base")
    with pytest.raises(DsimError, match="no client looks up a service"):
        views(made, "locks")
    with pytest.raises(DsimError, match="got 'db'; must be one that clients look up: api"):
        views(made, "base", "db")
    with pytest.raises(DsimError, match="replication: got 9"):
        views(made, "base", replication=9)


def test_leadership_ends_with_a_crash_or_resignation(made: Results) -> None:
    found = leaderships(journal_of(made, "led", 0))
    assert [(leadership.member, leadership.label, leadership.start_s, leadership.end_s) for leadership in found] == [
        ("api-1", "term 1", 0.0, 4.0),
        ("api-2", "term 2", 5.5, 9.0),
    ]
    (axes,) = elections(made, "led").axes
    assert [text.get_text() for text in axes.texts] == ["term 1", "term 2"]
