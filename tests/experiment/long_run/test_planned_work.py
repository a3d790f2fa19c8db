"""Scheduled faults and rollouts count with their whole length, and can recur."""

from pathlib import Path

import pytest
import yaml

import sim
from sim.engine.observed.incidents import incidents_of
from sim.experiment.long_run.budget import Subject
from sim.experiment.long_run.estimates import long_run_of_model
from sim.experiment.selection.budgets import objective_status
from tests.experiment.long_run.budgets import DAY_S, HOUR_S, MONTH_S, assert_downtime, budget, costs

SYSTEM = """
scenario: planned
services:
  api: {steps: [{cpu: 5ms}, {call: db}]}
  db: {io: 2ms}
traffic:
  users: {to: api, arrivals: poisson(10/s), timeout: 2s, slo: {availability: 99.9%, per: 30d}}
"""
NIGHT_FIRST = "traffic.users.arrivals={diurnal: {mean: 10/s, amplitude: 80%, period: 24h, phase: 75%}}"
BOOT = "services.api.start={boot: 20s}"


def approx(episodes, each_s, tolerance=0.08):
    return pytest.approx((episodes, each_s), rel=tolerance)


@pytest.mark.parametrize("at", ["0s", "20s", "3h", "45d"])
def test_a_window_counts_in_full_whenever_it_begins(at):
    found = budget(SYSTEM, f"failures.window={{crash: db, at: {at}, for: 1h}}")
    assert costs(found) == {"window": approx(1, HOUR_S, 0.01)}
    assert objective_status(found) == "misses" and found.missed_periods.value == 1.0


def test_a_fault_without_a_length_lasts_until_the_period_ends():
    assert budget(SYSTEM, "failures.lost={crash: db, at: 20d}").availability.value == pytest.approx(2 / 3, rel=0.001)


def test_a_rolling_restart_counts_the_instances_after_the_end_of_the_run():
    changes = "services.api.instances=3", "failures.deploy={rolling_restart: api, at: 10s, every: 2min, for: 90s}"
    assert costs(budget(SYSTEM, *changes)) == {"deploy": approx(1, 90)}
    assert not sim.load_text(SYSTEM, "s.yaml", changes).notes


def test_planned_work_meets_the_load_of_its_time():
    """The window is at night, with a fifth of the mean load. The restarts drift through the day."""
    failures = (
        "failures.deploy={restart: api, mtbf: constant(7d), mttr: 45s}",
        "failures.window={crash: db, at: 10min, for: 20min}",
    )
    found = budget(SYSTEM, NIGHT_FIRST, *failures)
    assert costs(found) == {"window": approx(1, 243), "deploy": approx(30 / 7, 45)}


@pytest.mark.parametrize(
    "entry, each_s",
    [
        ("failures.work={crash: db, at: 20s, for: 10min, repeat: 7d}", 600),
        ("failures.work={restart: api, graceful: true, at: 2d, repeat: 7d}", 20),
        ("failures.work={rolling_restart: api, every: 1min, at: 0s, repeat: 7d}", 20),
        ("rollouts.work={service: api, by: recreate, at: 10h, repeat: 7d}", 20),
    ],
)
def test_work_recurs_with_one_key(entry, each_s):
    assert costs(budget(SYSTEM, BOOT, entry)) == {"work": approx(30 / 7, each_s)}


@pytest.mark.parametrize(
    "entry, share",
    [
        ("{change: {fail: 10%}, repeat: 1d}", 0.1),
        ("{change: {fail: 10%}, repeat: 1d, by: statefulset}", 0.1),
        ("{change: {fail: 10%}}", 0.0),
        ("{change: {fail: 10%}, repeat: 1d, by: {flagger: {while: errors < 1%, step: 10%}}}", 0.0),
    ],
)
def test_the_version_of_a_repeated_rollout_runs_between_its_rounds_unless_it_is_rolled_back(entry, share):
    found = budget(SYSTEM, "services.api.instances=2", f"rollouts.v2={{service: api, at: 20s, {entry[1:]}")
    assert 1.0 - found.availability.value == pytest.approx(share, abs=0.005)


@pytest.mark.slow
def test_a_repeated_rollback_restores_the_first_version():
    release = "rollouts.v2={service: api, at: 20s, repeat: 1d, change: {fail: 10%}}"
    found = budget(SYSTEM, release, "rollouts.undo={service: api, at: 40s, repeat: 1d, rollback: true}")
    assert found.availability.value > 0.999


@pytest.mark.parametrize(
    "change", ["{io: 1s}", "{io: 1s, concurrency: {threads: {workers: 40}}}", "{cpu: 150ms, cores: 2}"]
)
@pytest.mark.slow
def test_later_rounds_replace_the_released_version(change):
    """They cost as much as in a scenario that begins with that version."""
    service = "services.api={io: 10ms, stop: {on_sigterm: exit}, start: {boot: 2s}}"
    deployment = "rollouts.v2={service: api, by: recreate, at: 20s, repeat: 1h"
    changed = budget(SYSTEM, service, f"{deployment}, change: {change}}}")
    keys = [f"services.api.{key}={value}" for key, value in yaml.safe_load(change).items()]
    same = budget(SYSTEM, service, *keys, f"{deployment}}}")
    assert changed.errors.value == pytest.approx(same.errors.value, rel=0.05)


@pytest.mark.parametrize(
    "entry",
    ["rollouts.v2={service: api, at: 20s, repeat: 1d, change: {fail: 10%}}", "failures.v2={errors: api, at: 0s}"],
)
def test_what_acts_at_all_times_is_named_as_a_cause(entry):
    assert str(next(iter(budget(SYSTEM, entry).causes))) == "v2 or no fault"


def test_a_release_that_changes_nothing_is_not_named_for_the_failures_between_its_rounds():
    found = budget(SYSTEM, "services.db.fail=1%", "rollouts.v2={service: api, at: 20s, repeat: 1d}")
    assert str(next(iter(found.causes))) == "no fault"


@pytest.mark.parametrize(
    "changes",
    [
        ["registry=kubernetes", "failures.lost={crash: app-2, at: 0s}"],
        ["registry={etcd: {lease: 30s}}", "failures.lost={crash: app-2, at: 2s, for: 60d}"],
        ["services.api.start={boot: 40s}", "failures.lost={crash: api, at: 0s, for: 1s}"],
    ],
)
def test_the_reaction_to_a_fault_of_the_normal_state_is_not_normal(changes):
    proxy = "services.proxy={steps: [{call: api}]}", "traffic.users.to=proxy"
    servers = "nodes.app={count: 3}", "services.api.nodes=app", "services.api.instances=3"
    assert budget(SYSTEM, *proxy, *servers, *changes).availability.value > 0.9999


def test_a_daily_deployment_keeps_its_time_of_day():
    deployment = "rollouts.v2={{service: api, by: recreate, at: {}, repeat: 1d}}".format
    night, noon = (costs(budget(SYSTEM, BOOT, NIGHT_FIRST, deployment(at)))["v2"] for at in ("20s", "12h"))
    assert night == approx(30, 4, 0.15) and noon == approx(30, 36, 0.15)


def test_a_rollout_that_outlasts_the_run_counts_until_it_ends():
    found = budget(SYSTEM, "services.api.start={boot: 10min}", "rollouts.v2={service: api, by: recreate, at: 10s}")
    assert costs(found) == {"v2": approx(1, 600)}


def test_a_bad_version_counts_until_its_rollback():
    changes = (
        "rollouts.v2={service: api, change: {fail: 50%}, at: 10s, repeat: 10d}",
        "rollouts.undo={service: api, rollback: true, at: 40min, repeat: 10d}",
    )
    assert costs(budget(SYSTEM, *changes)) == {"v2": approx(3, 1195)}


def test_a_bad_version_that_stays_is_not_certified():
    good = budget(SYSTEM, "rollouts.v2={service: api, change: {fail: 50%}, at: 10s}").availability
    assert good.low < 0.6 and "still fail long after" in good.reason


def test_planned_work_overlaps_with_random_faults():
    """One of two servers is away for a day each week, so an outage of the other is then one of the system."""
    changes = (
        "services.api.instances=2",
        "traffic.users.retry={attempts: 2, server: another, backoff: none}",
        "failures.patching={crash: api-2, at: 1d, for: 1d, repeat: 7d}",
        "failures.dies={crash: api-1, mtbf: 30d, mttr: 4h}",
    )
    assert_downtime(budget(SYSTEM, *changes), 4 / 724 / 7)


def test_without_a_period_recurring_work_still_has_its_true_weight():
    found = budget(SYSTEM, "traffic.users.slo=null", "failures.work={crash: db, at: 20s, for: 10min, repeat: 1d}")
    assert_downtime(found, 600 / DAY_S, 0.01)


def test_a_run_has_each_round_as_an_incident():
    changes = (
        "run={duration: 5min, warmup: 0s, replications: 2, long_run: none}",
        "failures.work={crash: db, at: 30s, for: 10s, repeat: 100s}",
        "rollouts.v2={service: api, at: 70s, repeat: 2min}",
    )
    results = sim.run(sim.load_text(SYSTEM, "s.yaml", changes), workers=1)
    starts_s = [(name, start_s) for name, start_s, _ in results.runs[0].faults]
    assert starts_s == [("work", 30), ("v2", 70), ("work", 130), ("v2, release 2", 190), ("work", 230)]
    outline, run = results.models["baseline"], results.runs[0]
    assert [one.from_s for one in incidents_of(run, outline)] == [30, 70, 130, 190, 230]


@pytest.mark.parametrize(
    "changes, message",
    [
        (["failures.x={crash: db, at: 1s, repeat: 1d}"], "must end before it recurs"),
        (["failures.x={crash: db, at: 1s, for: 2d, repeat: 1d}"], "must be longer than the fault"),
        (["failures.x={crash: db, mtbf: 1d, mttr: 1s, repeat: 1d}"], "got repeat with mtbf"),
        (["failures.x={rolling_restart: api, at: 1s, every: 1min, for: 1s, mtbf: 1d}"], "repeat"),
        (["rollouts.x={service: api, at: 1s, repeat: 1s}"], "must make at most 50"),
        (
            ["rollouts.x={service: api, at: 1s, repeat: 1d}", "rollouts.y={service: api, at: 9s, rollback: true}"],
            "same",
        ),
    ],
)
def test_invalid_repetitions(changes, message):
    with pytest.raises(sim.DsimError, match=message):
        sim.load_text(SYSTEM, "s.yaml", changes)


@pytest.mark.slow
def test_a_card_processor_with_twenty_deployments_agrees_with_the_calculation_by_hand():
    """By hand, a month has 42 s each from the nodes of auth and fraud, 15 to 30 s from the ledger, and 40 s from the
    deployments. That leaves out the calls of fraud that time out without any fault."""
    model = sim.load(Path(__file__).parents[3] / "benchmarks" / "scenarios" / "cards-month.yaml").resolve("baseline")
    found = long_run_of_model(model).budgets[Subject("source", "network")]
    downtimes_s = {str(cause): share.value * MONTH_S for cause, share in found.causes.items()}
    by_hand_s = {"an auth node dies": 42, "a fraud node dies": 44, "a ledger server dies": 30, "auth is deployed": 40}
    assert {cause: downtimes_s[cause] for cause in by_hand_s} == pytest.approx(by_hand_s, rel=0.2)
    assert objective_status(found) == "holds" and 0.01 < found.missed_periods.value < 0.06
