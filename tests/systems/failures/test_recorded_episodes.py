"""Recorded outages are replayed or resampled in weeks, and behave like other data files in runs and saved results."""

import math
import shutil
from itertools import islice
from pathlib import Path

import numpy as np
import pytest

import sim
from sim.core.distributions import Exponential
from sim.core.errors import DsimError
from sim.engine.lifecycle.episodes import episodes_until, fault_episodes
from sim.experiment.running.fingerprint import model_digest
from sim.model import Fault, Recorded, Renewal
from sim.scenario.analysis.words import describe_schedule
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.resolved import model_to_plain_data
from sim.systems.failures.crash import Crash
from sim.ui.report.terminal.faults import _never_occurred_sentences
from tests.systems.failures.outage_files import DAY_S, HOUR_S, SCENARIO, WEEK_S, faults_of, load, schedules_of

SECONDS = "host,start_s,end_s\napp-2,1,2\napp-1,3,4\n"


def recorded(spans_s: list[tuple[float, float]], length_s: float, *, is_resampled: bool = False) -> Fault:
    independent = Renewal(Exponential(1.0), Exponential(1.0))
    return Crash("x", "x", "node", "a", Recorded(tuple(spans_s), length_s, independent, is_resampled, "weeks"))


def test_a_replay_repeats_and_joins_its_ends() -> None:
    fault = recorded([(0.0, 1.0), (4.0, 5.0), (8.0, 10.0)], 10.0)
    expected = [(0.0, 1.0), (4.0, 5.0), (8.0, 11.0), (14.0, 15.0), (18.0, 21.0)]
    assert list(islice(fault_episodes(fault, 1, 0), 5)) == list(islice(fault_episodes(fault, 2, 3), 5)) == expected
    assert list(map(tuple, episodes_until(fault, 1, 0, 24.0).tolist())) == expected


def test_rounding_leaves_no_gap_between_passes() -> None:
    assert len(episodes_until(recorded([(0.0, 0.01), (0.05, 0.1)], 0.1), 1, 0, 99.99)) == 1001


@pytest.mark.parametrize("is_resampled", [False, True])
def test_a_target_without_outages_has_no_episodes(is_resampled: bool) -> None:
    fault = recorded([], 5 * WEEK_S, is_resampled=is_resampled)
    assert not list(fault_episodes(fault, 1, 0))
    assert episodes_until(fault, 1, 0, 1e9).shape == (0, 2)


def test_a_target_that_is_always_down_has_one_episode() -> None:
    assert list(fault_episodes(recorded([(0.0, 5.0)], 5.0), 1, 0)) == [(0.0, math.inf)]


def test_a_longer_time_extends_the_resampled_episodes() -> None:
    fault = recorded([(DAY_S, 12 * DAY_S), (20 * DAY_S, 21 * DAY_S)], 40.3 * DAY_S, is_resampled=True)
    long = episodes_until(fault, 1, 0, 500 * WEEK_S)
    assert (long[1:, 0] > long[:-1, 1]).all()
    assert np.array_equal(list(islice(fault_episodes(fault, 1, 0), 50)), long[:50])
    for until_s in np.linspace(20, 200, 13) * WEEK_S:
        short = episodes_until(fault, 1, 0, until_s)
        assert np.array_equal(short.ravel()[:-1], long[long[:, 0] < until_s].ravel()[:-1])
    assert not np.array_equal(long[:20], episodes_until(fault, 1, 1, 500 * WEEK_S)[:20])


@pytest.mark.parametrize("length_d", [28.0, 31.0, 31.5])
@pytest.mark.parametrize("share", [0.0, 0.5, 0.99])
def test_every_outage_keeps_its_frequency_and_duration(length_d: float, share: float) -> None:
    """A week contains the outage with the probability 7 d / length, also if it is in the last partial week."""
    start_s, weeks, probability = share * length_d * DAY_S, 40_000, 7.0 / length_d
    fault = recorded([(start_s, start_s + 1.0)], length_d * DAY_S, is_resampled=True)
    spans_s = episodes_until(fault, 1, 0, weeks * WEEK_S)
    assert len(spans_s) == pytest.approx(
        weeks * probability, abs=4 * math.sqrt(weeks * probability * (1 - probability))
    )
    assert np.diff(spans_s) == pytest.approx(1.0, abs=1e-4)


@pytest.mark.parametrize("length_d, period_s", [(35, WEEK_S), (30, DAY_S)])
def test_whole_weeks_and_days_keep_the_time_of_an_outage(length_d: int, period_s: float) -> None:
    fault = recorded([(WEEK_S + 9 * HOUR_S, WEEK_S + 10 * HOUR_S)], length_d * DAY_S, is_resampled=True)
    assert set(episodes_until(fault, 1, 0, 100 * WEEK_S)[:, 0] % period_s) == {9 * HOUR_S}


def test_targets_and_entries_with_one_file_draw_the_same_weeks(tmp_path: Path) -> None:
    (tmp_path / "o.csv").write_text("host,start_d,end_d,kind\na,3,4,x\nb,3,4,x\nc,3,4,y\nc,45.5,46,z", "utf-8")
    entries = "".join(
        f"  {kind}: {{{fault}: app-*, outages: {{file: {file}, where: {{kind: {kind}}}, resample: true}}}}\n"
        for kind, fault, file in (("x", "crash", "o.csv"), ("y", "pause", "./o.csv"))
    )
    faults = faults_of(sim.load_text(SCENARIO + entries, "s", folder=tmp_path))
    first, second, third = (spans for one in faults if (spans := episodes_until(one, 1, 0, 99 * WEEK_S).tolist()))
    assert first == second == third


def test_a_run_has_the_recorded_outages(tmp_path: Path) -> None:
    scenario = load(tmp_path, SECONDS, "length: 6s")
    results = sim.run(scenario, workers=1)
    expected = [("x (app-2)", 1, 2), ("x (app-1)", 3, 4), ("x (app-2)", 7, 8), ("x (app-1)", 9, 10)]
    assert [list(run.faults) for run in results.runs] == [expected] * 2
    assert all(fault.at_random for fault in results.models[scenario.baseline].faults)
    assert describe_schedule(schedules_of(scenario)[0]) == (
        "as recorded in o.csv, repeated every 6s: after 8s, for 1s, on average"
    )


def test_the_leader_of_a_cluster_has_the_outages(tmp_path: Path) -> None:
    (tmp_path / "o.csv").write_text("start_s,end_s\n1,2", "utf-8")
    text = f"{SCENARIO}  x: {{crash: {{leader: registry}}, outages: o.csv}}\nregistry: etcd\n"
    assert schedules_of(sim.load_text(text, "s", folder=tmp_path))[0].spans_s == ((1.0, 2.0),)


def test_the_digest_covers_outages_that_are_not_listed(tmp_path: Path) -> None:
    rows = "start_h,end_h\n" + "".join(f"{hour},{hour}.5\n" for hour in range(50))
    files = (("a.csv", rows), ("b.csv", rows), ("b.csv", rows.replace("20,20.5", "20.25,20.75")))
    same, renamed, moved = (load(tmp_path, content, name=name).resolve("baseline") for name, content in files)
    assert model_digest(same) == model_digest(renamed) != model_digest(moved)
    written = model_to_plain_data(same)["faults"][0]["crash"]["when"]["recorded"]
    assert written["spans_s_count"] == 50 and "spans_s" not in written


@pytest.mark.slow
def test_a_moved_result_folder_has_its_own_copy_of_the_file(tmp_path: Path) -> None:
    (source := tmp_path / "source").mkdir()
    scenario = load(source, SECONDS, "length: 30d, resample: true")
    sim.run(scenario, workers=1).save(tmp_path / "out")
    shutil.rmtree(source)
    results = sim.load_results(shutil.move(tmp_path / "out", tmp_path / "moved"))
    assert schedules_of(results.scenario) == schedules_of(scenario)


def test_the_file_must_be_inside_a_confined_folder(tmp_path: Path) -> None:
    (inner := tmp_path / "inner").mkdir()
    with sim.confined(inner), pytest.raises(DsimError, match="outside the allowed folder"):
        load(inner, SECONDS, name="../o.csv")


def test_the_targets_without_outages_share_one_sentence(tmp_path: Path) -> None:
    (tmp_path / "o.csv").write_text(SECONDS, "utf-8")
    text = SCENARIO.replace("count: 3", "count: 30") + "  x: {crash: app-*, outages: {file: o.csv, length: 1h}}"
    scenario = sim.load_text(text.replace("instances: 3", "instances: 30"), "s", folder=tmp_path)
    assert not scenario_notes(scenario)
    sentences = _never_occurred_sentences(sim.run(scenario, workers=1))
    assert sentences == ["Fault “x” at 28 targets: occurred in no replication."]
