"""Scenarios whose output once had a false statement about time, and the measures of incidents in claims and sweeps."""

import math
import re
from pathlib import Path

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from sim.answer.overview.events import typical_replication

CASES = Path(__file__).with_name("cases")
OVERLOAD = """
run: {duration: 110s, warmup: 10s, replications: 3}
services: {api: {cores: 2, cpu: 20ms}}
traffic: {users: {to: api, arrivals: poisson(150/s)}}
"""
CRASH = """
run: {duration: 60s, warmup: 5s, replications: 3}
services: {api: {instances: 2, cpu: 1ms}}
traffic: {users: {to: api, arrivals: constant(100/s)}}
failures: {dies: {at: 20s, crash: api-1, for: 10s}}
"""


def run(text: str, *changes: str) -> sim.Results:
    return sim.run(sim.load_text(text, "case.yaml", changes), workers=1)


def words(shown: object) -> str:
    return " ".join(str(shown).split())


def by_variant(results: sim.Results, measure: str) -> dict[str, float]:
    return results.select().table(measure).set_index("variant").value.to_dict()


def test_an_overload_has_unfinished_requests_that_share_the_cores() -> None:
    output = words(run(OVERLOAD))
    assert "no concurrency limit, so requests share the cores" in output and "recover" not in output
    assert "Over time 10–30 s 30–50 s 50–70 s 70–90 s 90–110 s users errors (unfinished) 0 % 0 %" in output
    assert "(failed" not in output


def test_a_hot_shard_is_overloaded_and_has_nothing_to_recover_from() -> None:
    results = run("""
run: {duration: 110s, warmup: 10s, replications: 5}
services: {api: {instances: 4, cpu: exponential(10ms)}}
traffic: {users: {to: api, arrivals: poisson(280/s), key: zipf(100), timeout: 1s, balance: ring_hash}}
""")
    down = (results.select(after="85s").table("errors", each=True).value > 0.25).sum()
    assert f"In {down} of 5 runs it ends overloaded" in words(results) and "recover" not in words(results)


def test_a_backlog_that_drains_does_not_pile_up() -> None:
    results = run("""
run: {duration: 276s, warmup: 5s, replications: 2}
stores: {mq: {rabbitmq: {queues: {jobs: {}}}}}
services:
  web: {steps: [{publish: mq.jobs}]}
  sender: {concurrency: {threads: {workers: 8}}, consume: {mq.jobs: {prefetch: 8}}, steps: [{call: provider}]}
  provider: {io: 300ms}
traffic: {users: {to: web, arrivals: poisson(18/s)}}
failures: {slow: {at: 30s, slow: provider, factor: 0.06, for: 180s}}
""")
    peak, drained_s = results.select(queue="mq.jobs").table(["peak_backlog", "drained"]).value
    assert peak == pytest.approx(180 * (18 - 8 / 5), rel=0.05) and drained_s == math.inf
    assert "not drained at 276 s" in words(results) and "piles up" not in words(results)


def test_no_variant_gets_the_periods_of_another() -> None:
    """Only the variants without a limit run out of memory, which is an effect of the spike."""
    results = sim.run(CASES / "memory-per-request.yaml", workers=1)
    assert re.findall("Incident .*? agents", words(results.compare())) == ["Incident 40–70 s spike of agents"]
    assert all(40.0 <= start_s < 42.0 for start_s in by_variant(results, "harm_start").values())
    assert by_variant(results, "harm_end")["two_at_once"] == 70.0 < by_variant(results, "harm_end")["unlimited"]


def test_a_drain_that_ends_at_different_times_has_their_range_in_the_title() -> None:
    results = sim.run(CASES / "replicas-on-one-node.yaml", workers=1)
    assert re.search(r"Incident from 60 s until 66–14\d(\.\d+)? s upgrade", words(results.compare()))
    failed = by_variant(results, "incident_failed")
    assert failed == by_variant(results, "failed") and failed["together"] > 1000 and failed["budget"] == 0


def test_harm_in_some_runs_is_counted_and_the_caches_of_eureka_are_named() -> None:
    results = sim.run(CASES / "eureka-shutdown.yaml", workers=1)
    output = words(results.compare())
    harmed = (results.select(variant="wait_60s").table("failed", each=True).value > 0).sum()
    assert 0 < harmed < 5 and f"in {harmed} of 5 runs" in output
    assert "(response_cache 30 s, fetch 30 s, Eureka's defaults; balancer_refresh 35 s" in output


def test_a_percentile_is_not_printed_above_every_request() -> None:
    output = words(
        run("""
run: {duration: 24h, warmup: 0s, replications: 2}
services: {desk: {concurrency: {threads: {workers: 1}}, io: 1h}}
traffic: {tickets: {to: desk, arrivals: constant(1/h)}}
""")
    )
    assert set(re.findall(r"3,\d{3} s", output)) == {"3,600 s"}


def test_the_events_are_those_of_a_run_that_ends_as_most_do() -> None:
    results = run(
        CRASH,
        "run.replications=7",
        "services.api={cpu: exponential(10ms), concurrency: {threads: {workers: 1}}}",
        "traffic.users={to: api, arrivals: poisson(60/s), timeout: 1s, retry: {attempts: 3}}",
        "failures.dies={at: 20s, pause: api, for: 1300ms}",
    )
    is_open = (results.select().table("harm_end", each=True).value == math.inf).tolist()
    assert 0 < sum(is_open) < 7
    assert is_open[typical_replication(results, ["baseline"])] == (sum(is_open) > 3)


def test_why_explains_the_failures_that_the_verdict_names_before_the_latency() -> None:
    comparison = sim.run("quickstart", workers=1).compare()
    assert "errors rise" in words(comparison) and "shoppers (failed)" in words(comparison)


def test_claims_sweeps_and_plots_have_the_measures() -> None:
    text = CRASH + "expect: [incident_failed < 400, harm_duration <= 11s]"
    results = run(text)
    assert [line[0] for line in claim_lines(results)] == ["✗", "✓"]
    assert list(results.select().table(["incident_failed", "harm_start", "harm_end"]).value) == [500, 20, 30]
    sweep = sim.sweep(sim.load_text(text, "case.yaml"), {"failures.dies.for": ["5s", "20s"]}, workers=1)
    assert list(sweep.to_frame()["incident_failed"]) == [250, 1000]
    assert results.select().plot("incident_failed").axes[0].lines


def test_a_lull_is_shown_and_is_no_part_of_the_duration() -> None:
    faults = ["failures.dies.for=2s", "failures.idle={at: 10s, for: 40s, slow: api-2, factor: 0.9}"]
    results = run(CRASH, *faults, "failures.again={at: 40s, crash: api-1, for: 3s}")
    assert "harm 20–43 s, with a lull in 22–40 s" in words(results)
    assert by_variant(results, "harm_duration") == {"baseline": 5.0}


STORM = (
    "services.api={cpu: exponential(10ms), concurrency: {threads: {workers: 1}}}",
    "traffic.users={to: api, arrivals: poisson(60/s), timeout: 1s, retry: {attempts: 3}}",
)


def test_a_later_incident_says_that_it_includes_the_harm_of_an_earlier_one() -> None:
    output = words(
        run(CRASH, *STORM, "failures={a: {at: 20s, pause: api, for: 5s}, b: {at: 40s, pause: api, for: 1s}}")
    )
    assert "not recovered at 40 s" in output and "this includes what was left of the previous incident" in output


def test_a_collapse_between_random_episodes_is_not_taken_for_the_usual_share() -> None:
    fault = "failures={stalls: {pause: api, mtbf: {uniform: {low: 5500ms, high: 6s}}, mttr: 4s}}"
    results = run(CRASH, *STORM, fault, "run.warmup=2s", "run.long_run=none")
    runs = [run for run in results.runs if run.faults[0][1] > 3.0]
    chosen = results.select(replication=[run.replication for run in runs])
    episodes = sum(start_s < 60.0 for run in runs for _, start_s, _ in run.faults) / len(runs)
    failed, per_episode = chosen.table(["failed", "incident_failed"]).value
    assert per_episode == pytest.approx(failed / episodes, rel=0.01)


def test_users_who_wait_are_harmed_although_they_send_nothing() -> None:
    users = "traffic.users={to: api, arrivals: {closed: {users: 20, think: 500ms}}, slo: {latency: 1s}}"
    results = run(CRASH, users, "failures.dies={at: 20s, pause: api, for: 20s}")
    assert by_variant(results, "harm_duration")["baseline"] == pytest.approx(20.0, abs=1.0)


def test_rare_ordinary_failures_after_the_repair_are_no_harm() -> None:
    """One request in 1,100 fails twice, so the time before the fault often shows none."""
    retries = "services.api.fail=3%", "traffic.users.retry={attempts: 2}", "traffic.users.arrivals=poisson(20/s)"
    fault = "failures.dies={at: 20s, crash: api, for: 10s}"
    results = run(CRASH, *retries, fault, "run.duration=200s", "run.replications=12")
    assert results.select().table("harm_end", each=True).value.max() <= 32.0


def test_a_title_names_the_variant_that_has_only_a_part_of_the_incident() -> None:
    variants = "variants: {one: {}, two: {failures.also: {at: 25s, crash: api-2, for: 10s}}}"
    assert "Incident 20–30 s dies; 25–35 s also (in two)" in words(run(CRASH + variants).compare())


def test_an_instance_that_stands_out_in_only_some_runs_is_not_named() -> None:
    fault = "failures.dies={errors: [api-1, api-2, api-3], mtbf: exponential(150s), mttr: 40s}"
    results = run(CRASH, "services.api.instances=3", fault, "run.replications=4", "run.long_run=none")
    assert len({run.faults[0][0] for run in results.runs if run.faults}) > 1
    assert "of the calls to 3 instances" not in words(results)


def test_a_fault_at_the_end_of_the_warm_up_is_an_incident() -> None:
    assert "Incident from 5 s dies" in words(run(CRASH, "failures.dies={at: 5s, crash: api-1}"))


@pytest.mark.parametrize(
    "targets, text",
    [("crash: [api-1, api-2]", "its targets fail independently"), ("crash: api", "its targets fail")],
)
def test_a_random_fault_says_whether_its_targets_fail_together(targets: str, text: str) -> None:
    fault = f"failures.dies={{{targets}, mtbf: exponential(20s), mttr: 2s}}"
    assert f"Each episode of “dies” ({text}" in words(run(CRASH, fault, "run.long_run=none"))
