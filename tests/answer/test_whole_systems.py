"""The default output answers design questions about whole systems. Each expectation follows from the scenario."""

from functools import cache
from pathlib import Path

import pytest
from matplotlib.text import Text

import sim
from sim.answer.findings.remarks import remarks_on
from sim.answer.judgements.outcome import outcome_sentence
from sim.answer.tables import Tables
from sim.answer.tables.resources import ResourceRow
from tests.answer.printed import events_paragraph
from tests.search.causes.candidates import known_cause

SYSTEMS = Path(__file__).parent / "systems"


@cache
def run(name: str, variant: str = "baseline", replications: int = 1, *changes: str) -> sim.Results:
    scenario = sim.load(SYSTEMS / f"{name}.yaml", changes)
    return sim.run(scenario, variants=[variant], replications=replications, workers=1)


def resources(results: sim.Results) -> dict[str, ResourceRow]:
    return {row.resource: row for row in Tables(results, results.variants).resource_rows}


def over_time(results: sim.Results) -> dict[tuple[str, str], list[float]]:
    rows = Tables(results, results.variants).to_json_data()["over_time"]["rows"]
    return {(row["subject"], row["measure"]): row["values"] for row in rows}


def events(results: sim.Results) -> str:
    return " ".join(line.text for line in events_paragraph(results, results.variants).lines)


def main_failure(results: sim.Results, source: str) -> tuple[str, str]:
    first = results.select(source=source).breakdown(replay=False).failures().iloc[0]
    return first.place, first.detail


@pytest.mark.slow
def test_transcoders_saturate_before_the_api() -> None:
    rows = resources(run("snapshare", "baseline", 1, "run.load=300%"))
    assert rows["workers of transcoder"].demand.mean == pytest.approx(2.17, abs=0.01)
    first_of_api = next(name for name in rows if name.startswith("CPU of api"))
    assert list(rows).index("workers of transcoder") < list(rows).index(first_of_api) and rows[first_of_api].saturated_s


@pytest.mark.slow
def test_the_surviving_region_collapses() -> None:
    rows = over_time(run("snapshare-region"))
    before, during, *_, end = rows["feed from eu", "errors"]
    assert before < 0.01 and during < 0.01 and end > 0.5 and rows["CPU of api", "utilization"][-1] > 0.99
    assert rows["images from us", "errors"][-1] == 0.0 and rows["transcoder", "instances"][-1] == 0.0
    assert "jobs still lists" not in events(run("snapshare-region"))  # a broker does not call from a list


@pytest.mark.slow
def test_a_cold_cache_saturates_the_database_and_nothing_else() -> None:
    results = run("snapshare-cold-cache", "baseline", 3)
    saturated = {name: row for name, row in resources(results).items() if row.saturated_s > 0.0}
    assert saturated["CPU of db-1"].holder.flow == "feed" and all("db-1" in name for name in saturated)
    assert "hot-1 starts with an empty cache" in events(results)


@pytest.mark.slow
def test_orders_still_wait_for_their_locks_after_a_zone_has_failed() -> None:
    results = run("dishdash-zone")
    rows = over_time(results)
    assert rows["order", "errors"][-1] > 0.5 > 0.05 > rows["browse", "errors"][-1]
    (menu,) = (subject for subject, measure in rows if subject.startswith("CPU of menu-") and measure == "utilization")
    assert rows[menu, "utilization"][-1] > 0.9 and "until TCP gives up" not in str(results)
    assert main_failure(results, "order")[0] == "locks"


@pytest.mark.slow
def test_an_overloaded_lock_gets_the_timeouts_and_does_not_hide_the_notifier() -> None:
    results = run("dishdash-lock", "today")
    rows = resources(results)
    assert next(iter(rows.values())).demand.mean == pytest.approx(2.08, abs=0.01) and "lock" in next(iter(rows))
    assert rows["workers of notifier"].saturated_s > 15.0
    assert main_failure(results, "order") == ("locks", "waiting for a lock: restaurant")


@pytest.mark.slow
def test_webhooks_wait_for_their_retries_and_some_are_dropped() -> None:
    results = run("dishdash-partner")
    first = results.select(flow="notifier.main").breakdown(replay=False).table().iloc[0]
    assert first.activity == "back-off before a retry" and max(over_time(results)["jobs.hooks", "waiting"]) > 3000
    assert "messages are dropped" in outcome_sentence(results, "baseline")


def test_a_rollout_that_outruns_the_registry_overloads_the_instances_that_callers_know() -> None:
    results = run("dishdash-deploy", "drain_5s")
    name, row = next(iter(resources(results).items()))
    assert (
        name.startswith("CPU of menu-")
        and row.saturated_s > 0.0
        and "gateway drops 6 instances of menu" in events(results)
    )
    assert "db-2" not in events(results)  # a new instance has not dropped what it never listed
    assert main_failure(results, "browse") == ("menu", "waiting for a core")


def test_a_transaction_is_not_charged_for_the_cores_of_its_database() -> None:
    """The export needs 200 × 100 ms of them in 55 s, searches 8/s × 30 ms, and all else 70 ms a second."""
    holder = resources(run("hotel", "export", 3))["CPU of db"].holder
    assert holder.flow == "jobs.tasks → worker.export" and holder.share == pytest.approx(0.54, abs=0.05)


def test_the_outcome_names_the_jobs_that_wait_behind_an_export() -> None:
    assert "worker.confirm" in outcome_sentence(run("hotel", "export", 3), "export")


@pytest.mark.slow
def test_rows_that_rarely_meet_are_no_busy_resource_and_only_their_users_hold_them() -> None:
    results = run("hotel", "slow_psp", 3)
    assert not [name for name in resources(results) if "lock" in name]
    locks = results.resources().reset_index().query("kind == 'lock' and held > 0")
    assert set(locks.flow.dropna()) - {""} == {"bookers → web.book"}
    assert any("lock" in name for name in resources(run("hotel", "hot_rooms")))


def test_the_picture_of_one_variant_shows_the_harmed_traffic() -> None:
    texts = " ".join(text.get_text() for text in run("hotel", "slow_psp", 3).plot().findobj(Text))
    assert "errors + late_share (members)" in texts and "searchers" not in texts


@pytest.mark.slow
def test_a_share_of_rejections_says_that_another_group_has_more() -> None:
    assert known_cause(run("hotel", "triple", 3), "triple").sentence.startswith("At least ")


@pytest.mark.slow
def test_runs_that_fail_from_the_start_have_not_recovered_and_their_retries_are_shown() -> None:
    results = run("rides", "maps_quota", 3)
    assert remarks_on(results, "maps_quota").stuck.replications == (0, 1, 2)
    assert over_time(results)["dispatch → eta", "attempts_per_call"][-1] == pytest.approx(2.0, abs=0.05)
    assert list(resources(results)) == ["rate limit of maps", "CPU of eta"]


@pytest.mark.slow
def test_a_client_that_restarts_has_dropped_no_instance() -> None:
    assert "dispatch drops eta-1 and pricing-1;" in events(run("rides", "zone_out", 3))
