"""Folders of results that older versions wrote open, and offer all that those of today do.

`format4` and `format5` hold the same small system with the same random numbers: what is read of them is equal.
`format6` to `format9` are `format5`, loaded and saved again.
The folders in `RELEASES` are that system as those releases wrote it; `summaries` has the numbers that they gave.
`sweeps` has a saved sweep of that system.
"""

import json
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import pandas as pd
import pytest
from pandas.testing import assert_frame_equal

from sim import load_sweep
from sim.answer import Overview
from sim.core.errors import DsimError
from sim.core.statistics import pooling
from sim.engine.observed.unrecorded import Unrecorded
from sim.experiment import Results, load_results
from sim.experiment.storage.migrations import OLDEST, STEPS, upgrade_manifest
from sim.experiment.store import FORMAT
from sim.ui.cli import app
from sim.ui.report import document
from tests.raw_tables import gauge_table, scope_table, window_table
from tests.ui.cli.command import CachingRunner

FOLDER = Path(__file__).parent / "results"
FORMATS = sorted(int(folder.name.removeprefix("format")) for folder in FOLDER.glob("format*"))
RELEASES_WITHOUT_PERIODS = "6d931c04", "54cff5c2", "30509f43", "0.6.0"
RELEASES_WITH_PERIODS = "0.7.0", "0.8.0"
RELEASES = *RELEASES_WITHOUT_PERIODS, *RELEASES_WITH_PERIODS
RELEASES_WITH_EQUAL_RUNS = *RELEASES_WITHOUT_PERIODS, "0.7.0"
by_folder = pytest.mark.parametrize("folder", sorted(FOLDER.iterdir()), ids=lambda folder: folder.name)


@cache
def loaded(folder: Path) -> Results:
    return load_results(folder)


def of_format(number: int) -> Results:
    return loaded(FOLDER / f"format{number}")


def test_there_is_a_folder_of_each_format() -> None:
    assert list(range(OLDEST, FORMAT + 1)) == FORMATS
    assert sorted(STEPS) == FORMATS[:-1]


def incident_table(results: Results) -> pd.DataFrame:
    return results.select().table(["incident_failed", "incident_late"])


TABLES: list[Callable[[Results], pd.DataFrame]] = [
    Results.summary, scope_table, gauge_table, window_table, Results.requests, Results.control,
    Results.registry, Results.availability, Results.downtime, Results.burn_rate, incident_table,
]  # fmt: skip


@pytest.mark.parametrize("table", TABLES, ids=lambda table: table.__name__)
def test_old_results_give_tables(table: Callable[[Results], pd.DataFrame]) -> None:
    """Times of the control plane differ a little: e2b691a let leases end later."""
    newest, *older = (table(of_format(number)) for number in reversed(FORMATS))
    assert len(newest) > 0
    for one in older:
        assert list(one) == list(newest)
        if table in (Results.summary, scope_table, gauge_table):
            assert_frame_equal(one, newest)
    latest_release = table(loaded(FOLDER / "6d931c04"))
    assert len(latest_release) > 0
    assert set(newest) <= set(latest_release)


def assert_recorded_numbers(table: pd.DataFrame, name: str) -> None:
    recorded = pd.read_csv(FOLDER.with_name("summaries") / f"{name}.csv")
    expected = recorded.select_dtypes("number").dropna(axis=1, how="all")
    assert expected.size > 30
    assert_frame_equal(table.reset_index()[expected.columns], expected, rtol=1e-9)


@pytest.fixture
def weights_of_release(release: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Up to 0.7.0, all runs counted the same, so shares and means were biased. Later releases pool the runs."""
    if release in RELEASES_WITH_EQUAL_RUNS:
        monkeypatch.setattr(pooling, "_are_equal", lambda weights: True)


@pytest.mark.usefixtures("weights_of_release")
@pytest.mark.parametrize("release", RELEASES)
def test_old_results_give_the_numbers_of_their_release(release: str) -> None:
    assert_recorded_numbers(loaded(FOLDER / release).summary(), release)


@pytest.mark.usefixtures("weights_of_release")
@pytest.mark.parametrize("release", RELEASES_WITH_PERIODS)
def test_old_results_give_the_periods_and_the_breakdown_of_their_release(release: str) -> None:
    results = loaded(FOLDER / release)
    assert_recorded_numbers(results.select(flow="*").table(["mean", "errors"], every="2s"), f"{release}-periods")
    assert_recorded_numbers(results.select().breakdown(replay=False).table(), f"{release}-breakdown")


@pytest.mark.usefixtures("weights_of_release")
@pytest.mark.parametrize("release", RELEASES_WITH_PERIODS)
def test_an_old_sweep_gives_the_numbers_of_its_release(release: str) -> None:
    assert_recorded_numbers(load_sweep(FOLDER.with_name("sweeps") / release).to_frame(), f"{release}-sweep")


@pytest.mark.parametrize("name", ["format4", "format5", *RELEASES_WITHOUT_PERIODS])
def test_old_results_have_no_measurements_by_period(name: str) -> None:
    assert {(run._flow_periods, run._more_windows) for run in loaded(FOLDER / name).runs} == {(None, None)}


BEFORE_0_8 = {Unrecorded.CAPACITIES, Unrecorded.LOCK_REQUESTS}
BEFORE_0_7 = BEFORE_0_8 | {Unrecorded.PERIODS, Unrecorded.COMPONENTS}
UNRECORDED = {
    "0.8.0": set(),
    "0.7.0": BEFORE_0_8 | {Unrecorded.TCP_WAITS},
    "0.6.0": BEFORE_0_7,
    "format4": BEFORE_0_7 | {Unrecorded.JOBS},
    "format9": BEFORE_0_7 | {Unrecorded.JOBS},
}


@pytest.mark.parametrize("name", UNRECORDED)
def test_the_loader_marks_what_a_folder_did_not_record(name: str, tmp_path: Path) -> None:
    loaded(FOLDER / name).save(tmp_path / "copy")
    for results in loaded(FOLDER / name), load_results(tmp_path / "copy"):
        assert [run.unrecorded for run in results.runs] == [UNRECORDED[name]] * 4
    assert_frame_equal(load_results(tmp_path / "copy").summary(), loaded(FOLDER / name).summary())


def test_the_points_of_an_old_sweep_keep_their_marks() -> None:
    sweep = load_sweep(FOLDER.with_name("sweeps") / "0.7.0")
    assert {run.unrecorded for run in sweep._results_of(sweep.points[0]).runs} == {frozenset(UNRECORDED["0.7.0"])}


def test_a_measure_that_was_not_recorded_is_refused_with_that_reason() -> None:
    assert len(loaded(FOLDER / "0.8.0").select(instance="stock-1").table("caller_errors")) > 0
    with pytest.raises(DsimError, match="which the dsim that saved them did not record"):
        loaded(FOLDER / "0.6.0").select(instance="stock-1").table("caller_errors")


@by_folder
def test_old_results_give_answers_and_documents(folder: Path) -> None:
    results = load_results(folder)
    assert results.title == "A shop of last year"
    assert Overview(results, has_details=True).variants == ["retries", "none"]
    assert document(results)["scenario"] == "shop"
    assert results.runs[0].faults == [("stock dies", 4.0, 6.0)]
    assert {outline.tells_clients for outline in results.models.values()} == {True}


@by_folder
@pytest.mark.parametrize("picture", ["latency_ccdf", "time_series", "forest"])
def test_old_results_give_plots(folder: Path, picture: str) -> None:
    assert getattr(loaded(folder).plot, picture)().axes


@by_folder
def test_commands_accept_old_results(folder: Path, tmp_path: Path) -> None:
    page = tmp_path / "page.html"
    compared = CachingRunner().invoke(app, ["compare", str(folder), "--json"])
    assert compared.exit_code == 0, compared.output
    assert json.loads(compared.stdout)["scenario"] == "shop"
    written = CachingRunner().invoke(app, ["report", str(folder), "--out", str(page)])
    assert written.exit_code == 0, written.output
    assert "A shop of last year" in page.read_text("utf-8")


def test_old_models_get_all_fields_of_later_ones() -> None:
    """What is new in a later format is there, as it was before there was a choice."""
    old, new = (json.loads((FOLDER / f"format{n}" / "manifest.json").read_text("utf-8")) for n in (4, 5))
    brought = upgrade_manifest(old, 5)
    assert brought.keys() == new.keys()
    for variant, model in new["models"].items():
        for part in ("run", "sources", "services"):
            assert _missing(brought["models"][variant][part], model[part]) <= {"log", "server"}


def _missing(old: Any, new: Any) -> set[str]:
    """Keys that only the newer of two has, at any depth."""
    if isinstance(new, dict) and isinstance(old, dict):
        below = (_missing(old[key], value) for key, value in new.items() if key in old)
        return set(new.keys() - old.keys()).union(*below)
    if isinstance(new, list) and isinstance(old, list):
        return set[str]().union(*(_missing(*pair) for pair in zip(old, new, strict=True)))
    return set()
