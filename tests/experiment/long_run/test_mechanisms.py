"""The long-run estimate of small systems whose availability can be calculated by hand, one mechanism at a time."""

import math
from pathlib import Path

import pytest

import sim
from sim.experiment.long_run.budget import Cause, Subject
from sim.experiment.long_run.estimates import long_run_of_model
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.summary import summarize
from tests.experiment.long_run.budgets import DAY_S, HOUR_S, MONTH_S, assert_downtime, budget, model_of

ONE_SERVER = """
scenario: s
run: {duration: 5min}
services: {api: {io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s}}
failures: {dies: {crash: api, mtbf: 30d, mttr: exponential(4h)}}
"""
DOWN = 4 / 724
TWO_SERVERS = """
scenario: s
run: {duration: 5min}
services: {api: {instances: 2, cores: 1, cpu: 20ms, concurrency: {threads: {workers: 1, queue: 20}}}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s, retry: {attempts: 2, server: another, backoff: none}}}
failures: {dies: {crash: api-*, mtbf: 30d, mttr: exponential(4h)}}
"""
WITH_JOBS = """
scenario: s
run: {duration: 5min}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{publish: jobs.mail}]}
  worker: {io: 5ms, consume: {jobs.mail: {}}}
traffic: {users: {to: api, arrivals: poisson(5/s), timeout: 1s}}
failures: {dies: {crash: worker, mtbf: 30d, mttr: exponential(4h)}}
"""


@pytest.mark.quick
def test_one_server():
    found = budget(ONE_SERVER)
    assert_downtime(found, DOWN, 0.03)
    assert found.downtime_s.value == pytest.approx(DOWN * MONTH_S, rel=0.03)
    assert list(found.causes) == [Cause(("dies",))]


@pytest.mark.quick
def test_the_share_of_months_that_miss_the_objective():
    """Each outage of an hour exceeds the budget of 43 min, so a month misses unless it has none."""
    found = budget(ONE_SERVER, "failures.dies.mttr=1h", "traffic.users.slo={availability: 99.9%, per: 30d}")
    assert found.missed_periods.value == pytest.approx(1.0 - math.exp(-1.0), abs=0.01)
    assert found.period_s == MONTH_S and len(found.periods) > 100


def test_without_a_period_the_objective_is_judged_over_the_measured_time():
    found = budget(ONE_SERVER, "traffic.users.slo={availability: 99.9%}")
    assert found.period_s == 270.0
    assert found.missed_periods.low < DOWN * (1 + 270 / (4 * HOUR_S)) < found.missed_periods.high


@pytest.mark.slow
def test_two_servers_with_a_retry_reach_five_nines():
    assert_downtime(budget(TWO_SERVERS, "failures.dies.mttr=exponential(2.284h)"), 1e-5, 0.15)


@pytest.mark.slow
@pytest.mark.parametrize("own, providers", [("crash", "crash"), ("errors", "errors"), ("crash", "errors")])
def test_hard_dependencies_multiply_whatever_their_kind_of_fault(own, providers):
    parts = "a: {io: 5ms}, b: {io: 5ms}, c: {io: 5ms}"
    services = f"services={{api: {{steps: [{{call: a}}, {{call: b}}, {{call: c}}]}}, {parts}}}"
    faults = (
        f"failures.dies={{{own}: a, mtbf: exponential(9999h), mttr: exponential(1h)}}",
        f"failures.providers={{{providers}: [b, c], mtbf: exponential(999h), mttr: exponential(1h)}}",
    )
    assert_downtime(budget(ONE_SERVER, services, *faults), 1.0 - 0.9999 * 0.999**2, 0.03)


@pytest.mark.slow
def test_a_common_cause_takes_both_servers_down():
    own, shared = 4 / (720 / 0.9 + 4), 4 / (720 / 0.1 + 4)
    assert_downtime(budget(TWO_SERVERS, "failures.dies.common_cause=10%"), shared + own**2)


@pytest.mark.slow
def test_a_survivor_fails_only_at_the_daily_peak():
    """The run begins at the trough. One server carries 50/s, which the load exceeds around its peak of 72/s."""
    arrivals = "{diurnal: {mean: 40/s, amplitude: 80%, period: 24h, phase: 75%}}"
    rates = [40 * (1 + 0.8 * math.sin(2 * math.pi * step / 1000)) for step in range(1000)]
    shed = sum(max(rate - 50, 0.0) for rate in rates) / sum(rates)
    found = budget(TWO_SERVERS, f"traffic.users.arrivals={arrivals}")
    assert_downtime(found, 2 * DOWN * (1 - DOWN) * shed + DOWN**2, 0.15)


@pytest.mark.slow
@pytest.mark.parametrize(
    "arrivals",
    [
        "{steps: [{at: 0s, rate: 10/s}, {at: 165s, rate: 70/s}]}",
        "{spike: {base: 10/s, peak: 70/s, at: 100s, for: 135s}}",
    ],
)
def test_a_load_that_varies_within_the_run_repeats(arrivals):
    """Half of the measured time has 70/s, of which the survivor sheds 20/s."""
    found = budget(TWO_SERVERS, f"traffic.users.arrivals={arrivals}")
    assert found.causes[Cause(("dies",))].value == pytest.approx(2 * DOWN * 20 / 80, rel=0.15)


@pytest.mark.slow
def test_a_boot_outlasts_the_repair():
    changes = "failures.dies.mttr=1min", "services.api.start={boot: 9min}"
    assert_downtime(budget(ONE_SERVER, *changes), 600 / MONTH_S)


def test_a_restart_without_downtime_costs_its_boot():
    changes = "failures.dies=null", "failures.deploy={restart: api, at: 1min}", "services.api.start={boot: 20s}"
    assert_downtime(budget(ONE_SERVER, *changes, "traffic.users.slo={availability: 99%, per: 1d}"), 20 / DAY_S)


@pytest.mark.slow
def test_kubernetes_replaces_the_pod_of_a_dead_node_minutes_later():
    cluster = "registry={kubernetes: {reschedule: true}}", "nodes={app: {count: 2}}", "services.api.nodes=app"
    once = "failures.dies={crash: app-1, at: 1min}", "run={duration: 20min, warmup: 0s, replications: 2}"
    direct = sim.run(sim.load_text(ONE_SERVER, "s.yaml", (*cluster, *once)))
    lost_s = 1200 * (1.0 - direct._measured("baseline")["availability"].value)
    assert 300 < lost_s < 400
    assert_downtime(budget(ONE_SERVER, *cluster, "failures.dies.crash=app-1"), lost_s / (724 * HOUR_S))


@pytest.mark.slow
def test_a_cache_hides_an_outage_until_it_expires():
    web = "services.web={steps: [{call: api, cache: {local: {entries: 1, ttl: 10min}}}]}"
    found = budget(ONE_SERVER, web, "traffic.users.to=web", "traffic.users.key=uniform(1)")
    assert_downtime(found, DOWN * (1 - 300 / (4 * HOUR_S)))


@pytest.mark.slow
def test_the_harm_of_a_backlog_grows_with_the_outage():
    """A server that carries 25/s falls behind by 5/s, and at 50/s it catches up in a quarter of that time.

    It does not notice that the users have given up, so all requests are late until then.
    """
    server = (
        "services.api={cores: 1, cpu: 20ms, concurrency: {threads: {workers: 1}}}",
        "traffic.users.arrivals=poisson(30/s)",
    )
    found = budget(ONE_SERVER, *server, "failures.dies={slow: api, factor: 0.5, mtbf: 30d, mttr: 3h}")
    assert 1.0 - found.availability.value == pytest.approx(1.25 * 3 / 723, rel=0.05)
    assert found.availability.low < 1.0 - 1.25 * 3 / 723 < found.availability.high


@pytest.mark.slow
def test_a_system_that_does_not_recover_widens_the_interval():
    """Retries keep the queue full for ever."""
    server = "services.api={cores: 1, cpu: 30ms, concurrency: {threads: {workers: 1, queue: 100}}}"
    pause = "failures.dies={pause: api, mtbf: 30d, mttr: 1min}"
    found = budget(ONE_SERVER, server, pause, "traffic.users.retry={attempts: 4}")
    assert found.availability.low < 0.1 and found.availability.value > 0.99
    assert "still fail long after the repair of “dies”" in found.availability.reason


@pytest.mark.slow
def test_requests_that_wait_for_the_repair_are_not_certified():
    found = budget(ONE_SERVER.replace("crash:", "pause:"), "traffic.users.timeout=none")
    assert found.availability.low < 1.0 - 0.9 * DOWN
    assert "still waiting" in found.availability.reason


@pytest.mark.slow
def test_a_nightly_job_fails_as_often_as_its_server_is_down():
    job = 'traffic.nightly={to: api, arrivals: {cron: "0 3 * * *"}, timeout: 1min}'
    found = budget(ONE_SERVER, job, "failures.dies.mtbf=3d", subject=Subject("source", "nightly"))
    assert found.availability.low < 1.0 - 4 / 76 < found.availability.high
    assert 1.0 - found.availability.value == pytest.approx(4 / 76, rel=0.15)


@pytest.mark.slow
def test_a_nightly_job_harms_the_users_although_no_run_reaches_it():
    job = 'traffic.nightly={to: api, arrivals: {cron: {schedule: "0 3 * * *", requests: 3000}}}'
    server = "services.api={cores: 1, cpu: 20ms, concurrency: {threads: {workers: 1}}}"
    found = budget(ONE_SERVER, job, server, "failures.dies.mtbf=3000d")
    assert found.causes[Cause()].value == pytest.approx(100 / DAY_S, rel=0.15)


@pytest.mark.slow
def test_jobs_that_wait_for_a_consumer_are_not_lost():
    found = long_run_of_model(model_of(WITH_JOBS), workers=1)
    assert found.budgets[Subject("done", "users")].availability.low > 0.9999


@pytest.mark.slow
def test_jobs_that_a_failing_consumer_gives_up_are_lost():
    found = long_run_of_model(model_of(WITH_JOBS.replace("crash:", "errors:")), workers=1)
    assert found.budgets[Subject("source", "users")].availability.low > 0.9999
    assert_downtime(found.budgets[Subject("flow", "jobs.mail → worker.main")], DOWN)
    assert_downtime(found.budgets[Subject("done", "users")], DOWN)


def test_frequent_faults_do_not_crowd_out_a_rare_one():
    changes = (
        "failures.hiccups={errors: api, mtbf: 10s, mttr: 10ms}",
        "failures.dies.mtbf=365d",
        "failures.dies.mttr=1d",
    )
    found = budget(ONE_SERVER, *changes)
    assert found.causes[Cause(("dies",))].value == pytest.approx(1 / 366, rel=0.05)
    assert found.causes[Cause(("hiccups",), has_baseline=True)].value == pytest.approx(0.001, rel=0.2)


def test_failures_without_a_fault_have_their_own_cause():
    found = budget(ONE_SERVER, "services.api.fail=1%")
    assert found.causes[Cause()].value == pytest.approx(0.01, rel=0.1)
    assert found.causes[Cause(("dies",))].value == pytest.approx(0.99 * DOWN, rel=0.1)
    assert sum(share.value for share in found.causes.values()) == pytest.approx(1.0 - found.availability.value)


@pytest.mark.slow
@pytest.mark.parametrize(
    "other, overlap_share",
    [("errors: api", 0.0), ("errors: api, share: 50%", 0.0), ("crash: spare", 0.0), ("crash: api-2", 1.0)],
)
def test_an_overlap_gets_only_the_harm_that_its_faults_do_not_cause_alone(other, overlap_share):
    """Both faults are active for a fifth of the time."""
    times = "mtbf: exponential(4d), mttr: exponential(1d)"
    faults = f"failures={{dies: {{crash: api-1, {times}}}, other: {{{other}, {times}}}}}"
    found = budget(TWO_SERVERS if overlap_share else ONE_SERVER, "services.spare={io: 1ms}", faults)
    of_overlaps = sum(share.value for cause, share in found.causes.items() if cause.is_overlap)
    assert of_overlaps / (1.0 - found.availability.value) == pytest.approx(overlap_share, abs=0.02)


@pytest.mark.slow
def test_variants_share_the_periods_of_a_fault_however_long_their_timelines_are():
    rare = "failures.dies.mtbf=exponential(300d)"
    more = "services.spare={io: 1ms}", "failures.harmless={crash: spare, mtbf: exponential(100d), mttr: 1min}"
    assert budget(ONE_SERVER, rare).periods == pytest.approx(budget(ONE_SERVER, rare, *more).periods, abs=2e-4)


@pytest.mark.quick
def test_targets_that_fail_together_are_no_overlap():
    found = budget(TWO_SERVERS, "failures.dies={crash: api, at: 1min, for: 1min}")
    assert list(found.causes) == [Cause(("dies",))]


@pytest.mark.slow
@pytest.mark.parametrize("mean_per_s, is_strained", [(5, False), (32, True)])
def test_failures_on_a_busy_system_get_more_excerpts_near_the_peak(mean_per_s, is_strained):
    load = f"traffic.users.arrivals={{diurnal: {{mean: {mean_per_s}/s, amplitude: 50%, period: 24h}}}}"
    study = Study(model_of(TWO_SERVERS, load))
    outage = max((one for one in study.strata.all if one.kind == "long"), key=lambda one: one.total_s)
    near_peak = sum(sample.position > 0.8 for sample in outage.samples)
    assert outage.is_strained == is_strained and (near_peak >= 6 or not is_strained)


@pytest.mark.slow
@pytest.mark.parametrize("ttl_s", [600, 1500])
def test_an_excerpt_outlasts_a_slow_failover(ttl_s):
    store = f"stores.db={{postgres: {{ttl: {ttl_s}s}}}}", "services.api={steps: [{call: db.write}]}"
    found = budget(ONE_SERVER, *store, "failures.dies={crash: {leader: db}, mtbf: 30d, mttr: 4h}")
    assert 1.0 - found.availability.value == pytest.approx(ttl_s / MONTH_S, rel=0.15)


@pytest.mark.slow
def test_a_long_job_does_not_widen_the_interval_of_the_users():
    job = "services.billing={io: 1h}", 'traffic.nightly={to: billing, arrivals: {cron: {schedule: "0 2 * * *"}}}'
    study = Study(model_of(ONE_SERVER, *job))
    assert study.plan.lengths.hold_s < HOUR_S < study.plan.lengths.job_s
    assert_downtime(summarize(study).budgets[Subject("source", "users")], DOWN, 0.03)


@pytest.mark.slow
def test_late_requests_are_unavailable_but_no_errors():
    found = budget(ONE_SERVER.replace("crash: api", "slow: api, factor: 0.01"), "traffic.users.slo={latency: 100ms}")
    assert_downtime(found, DOWN, 0.03)
    assert found.errors.value == 0.0


@pytest.mark.slow
def test_a_scheduled_fault_counts_once_in_each_period_and_overlaps_with_random_ones():
    """While api-2 is under maintenance for a third of the month, each outage of api-1 is one of the system."""
    changes = "run.duration=30d", "run.warmup=0s", "failures.dies.crash=api-1"
    found = budget(TWO_SERVERS, *changes, "failures.maintenance={crash: api-2, at: 1d, for: 10d}")
    assert_downtime(found, DOWN / 3)
    assert next(iter(found.causes)) == Cause(("dies", "maintenance"), is_overlap=True)


def test_a_rollout_counts_once_in_each_period():
    rollout = "rollouts.v2={at: 1min, service: api, change: {io: 6ms}, by: recreate}"
    changes = (
        "failures=null",
        rollout,
        "services.api.start={boot: 30s}",
        "traffic.users.slo={availability: 99%, per: 1d}",
    )
    found = budget(ONE_SERVER, *changes)
    assert found.causes[Cause(("v2",))].value == pytest.approx(30 / DAY_S, rel=0.15)


@pytest.mark.slow
def test_closed_users_send_less_while_they_wait():
    """Each user sends every second, but only every four while its requests time out."""
    changes = "traffic.users.arrivals={closed: {users: 20, think: exponential(1s)}}", "traffic.users.timeout=3s"
    found = budget(ONE_SERVER.replace("crash:", "pause:"), *changes)
    assert_downtime(found, DOWN / 4 / (1 - DOWN + DOWN / 4))


def test_long_lived_clients_count_their_disconnected_time():
    clients = "traffic.users.arrivals={closed: {users: 50, think: exponential(1h)}}"
    assert_downtime(budget(ONE_SERVER, clients, "traffic.users.long_lived={backoff: {initial: 1s, max: 5s}}"), DOWN)


@pytest.mark.slow
def test_ten_times_as_many_instances_need_no_more_simulations():
    """The service has as many outages as before. With ten times as many, their overlaps would have to be simulated."""

    def simulations(count):
        pods = f"services.api.instances={count}", f"failures.dies={{crash: api-*, mtbf: {count}d, mttr: 30s}}"
        provider = "services.bank={io: 1ms}", "services.api.cpu=null", "services.api.steps=[{call: bank}]"
        outage = "failures.bank={errors: bank, mtbf: 30d, mttr: 43min}"
        return Study(model_of(TWO_SERVERS, *pods, *provider, outage)).pipeline.simulations

    assert simulations(80) <= simulations(8)


@pytest.mark.slow
def test_a_whole_system_agrees_with_the_calculation_by_hand():
    """A booking from the west needs the carrier, the link between the regions and the database."""
    scenario = sim.load(Path(__file__).parents[3] / "benchmarks" / "scenarios" / "parcel-month.yaml")
    found = long_run_of_model(scenario.resolve("baseline"), workers=1).budgets[Subject("source", "book_west")]
    minutes = {str(cause): found.as_downtime_s(share).value / 60 for cause, share in found.causes.items()}
    assert found.availability.value == pytest.approx(0.9988, abs=1e-4)
    assert (minutes["the carrier is out"], minutes["the link fails"]) == pytest.approx((43, 10), rel=0.1)


@pytest.mark.slow
def test_an_autoscaler_has_grown_into_the_load_of_each_excerpt():
    """Two instances are enough at the trough, where the run begins. A whole day has no failure without the fault."""
    api = "services.api={instances: 2, cores: 1, cpu: 100ms, start: {boot: 40s}}"
    scaler = "services.api.autoscale={kubernetes: {max: 30, cpu: 50%}}"
    day = "traffic.users.arrivals={diurnal: {mean: 40/s, amplitude: 85%, period: 24h, phase: 75%}}"
    found = budget(ONE_SERVER, api, scaler, day, "failures.dies={slow: api-1, factor: 0.9, mtbf: 30d, mttr: 1min}")
    assert found.availability.value > 0.9999


@pytest.mark.slow
@pytest.mark.parametrize("target, seed", [("db-*", 1), ("db-2", 1), ("db-2", 2), ("db-2", 3)])
def test_the_crash_of_a_drawn_leader_is_never_missed(target, seed):
    """One crash a month hits the leader. Its election takes 0.9 to 2 s, of which two attempts outlast up to 0.6 s."""
    system = """
scenario: s
run: {duration: 5min}
stores: {db: etcd}
traffic: {users: {to: db.put, arrivals: poisson(20/s), timeout: 300ms, retry: {attempts: 2, server: another}}}
"""
    found = budget(system, f"run.seed={seed}", f"failures.dies={{crash: {target}, mtbf: 30d, mttr: 1min}}")
    assert 0.3 < found.errors.value * MONTH_S < 2.0
