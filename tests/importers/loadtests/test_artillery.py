"""Real runs of Artillery give the load that was configured. `data/README.md` describes them."""

import gzip
import json
from pathlib import Path

import pytest

from sim.core.errors import DsimError
from sim.importers.loadtests.artillery_periods import Period, _build_stage
from sim.importers.loadtests.reading import read_load_test

DATA = Path(__file__).parent / "data"


def read(name: str):
    return read_load_test(DATA / f"artillery-{name}.gz")


@pytest.mark.parametrize("name", ["v1-cap.json", "v2-cap.json", "v2-cap.txt"])
def test_a_limit_on_users_makes_a_closed_loop(name: str) -> None:
    (stage,) = read(name)
    assert (stage.users, stage.think_s, stage.error_share) == (6, 0, 0)
    assert stage.mean_s == pytest.approx(0.1, rel=0.05)
    assert "maxVusers skipped" in " ".join(stage.notes)


@pytest.mark.parametrize("name, think_s", [("v1-loop.txt", 0.1), ("v2-loop.json", 0)])
def test_looping_users_make_a_closed_loop(name: str, think_s: float) -> None:
    (stage,) = read(name)
    assert (stage.users, stage.think_s) == (5, pytest.approx(think_s, rel=0.05))


@pytest.mark.parametrize("name", ["v1-drain.json", "v1-drain.txt", "v2-drain.json"])
def test_changes_of_phase_and_backlogs_are_not_stages(name: str) -> None:
    stages = read(name)
    assert [stage.rate_per_s for stage in stages] == pytest.approx([10, 30], rel=0.02)
    assert [stage.throughput_per_s for stage in stages] == pytest.approx([10, 20], rel=0.02)
    assert "backlog" in " ".join(stages[1].notes)


def test_users_are_not_counted_without_the_first_period(tmp_path: Path) -> None:
    text = gzip.decompress((DATA / "artillery-v2-cap.txt.gz").read_bytes()).decode()
    (file := tmp_path / "tail.txt").write_text(text.split("vusers.skipped", 1)[1])
    assert [stage.load for stage in read_load_test(file)] == ["57/s"]


def test_the_mean_of_early_reports_is_in_their_histogram(tmp_path: Path) -> None:
    total = {"counters": {"vusers.created": 50, "http.requests": 50, "http.codes.200": 50}, "lastCounterAt": 5000}
    total["summaries"] = {"http.response_time": {"median": 70}}
    total["histograms"] = {"http.response_time": {"count": 50, "sum": 4000}}
    (file := tmp_path / "report.json").write_text(json.dumps({"aggregate": total}))
    assert read_load_test(file)[0].mean_s == 0.08
    file.write_text(file.read_text("utf-8").replace("4000", "NaN"), "utf-8")
    with pytest.raises(DsimError, match="NaN or infinite"):
        read_load_test(file)


@pytest.mark.parametrize("name, is_assumed", [("v1-drain.txt", True), ("v1-loop.txt", False), ("v1-drain.json", False)])
def test_a_note_says_where_an_open_loop_is_only_assumed(name: str, is_assumed: bool) -> None:
    assert ("assumed to be open-loop" in " ".join(read(name)[0].notes)) == is_assumed


@pytest.mark.parametrize("users, load", [(5, "5 users"), (2, "48/s")])
def test_the_users_must_suffice_for_the_throughput(users: int, load: str, tmp_path: Path) -> None:
    report = json.loads(gzip.decompress((DATA / "artillery-v2-loop.json.gz").read_bytes()))
    report["intermediate"][0]["counters"]["vusers.created"] = users
    (file := tmp_path / "report.json").write_text(json.dumps(report))
    assert [stage.load for stage in read_load_test(file)] == [load]


def test_users_that_all_start_at_once_stay_a_closed_loop_when_some_fail(tmp_path: Path) -> None:
    report = json.loads(gzip.decompress((DATA / "artillery-v2-loop.json.gz").read_bytes()))
    report["intermediate"][0]["counters"]["vusers.created"] = 9
    report["intermediate"][1]["counters"]["vusers.failed"] = 4
    (file := tmp_path / "report.json").write_text(json.dumps(report))
    (stage,) = read_load_test(file)  # The four added users sent nothing.
    assert (stage.users, stage.think_s) == (5, 0) and "are estimates" in " ".join(stage.notes)


@pytest.mark.parametrize("responses", [50, 40])
def test_failed_checks_are_reported(responses: int, tmp_path: Path) -> None:
    counters = {"vusers.created": 50, "http.requests": 50, "http.codes.200": responses, "errors.any": 10}
    (file := tmp_path / "a.json").write_text(json.dumps({"aggregate": {"counters": counters, "lastCounterAt": 5000}}))
    assert ("10 errors in" in " ".join(read_load_test(file)[0].notes)) == (responses == 50)


def test_the_period_in_which_the_last_user_ends_has_one_user() -> None:
    assert _build_stage(Period(10, 50, 50, 50, 0, {"mean": 100}, False, closed_users=0.5), 0, "a").users == 1


@pytest.mark.parametrize("name, differs", [("v2-drain.json", True), ("v2-loop.json", False)])
def test_a_note_says_if_the_used_periods_differ_from_the_whole(name: str, differs: bool) -> None:
    assert any("in the part used" in note for stage in read(name) for note in stage.notes) == differs
