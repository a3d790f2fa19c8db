"""The saturation load is true or absent, and the cause is the real one, in systems whose answers are known."""

from __future__ import annotations

import math
import re
from pathlib import Path

import pytest

import sim
from sim.answer import Answer, answer
from sim.experiment.bottleneck import stations
from sim.ui.report import document
from sim.ui.report.capacity import capacity_sentences

CASES = Path(__file__).parent / "bottlenecks"
HEAD = "run: {duration: 40s, warmup: 4s, replications: 2}\n"


def case(name: str, *overrides: str) -> sim.Results:
    return sim.run(sim.load_text((CASES / f"{name}.yaml").read_text("utf-8"), "case.yaml", overrides), workers=1)


def answered(text: str, *overrides: str) -> Answer:
    return answer(sim.run(sim.load_text(HEAD + text, "s.yaml", overrides), workers=1), "baseline")


def saturation_per_s(results: sim.Results, variant: str = "baseline") -> float | None:
    return document(results)["variants"][variant]["answer"]["saturation_per_s"]["value"]


def test_a_hot_partition_saturates_its_consumer() -> None:
    """The hot partition gets 74 % + 26 % / 8 of the messages, and its consumer finishes 50 a second."""
    results = case("bottleneck-hot-kafka-partition")
    lines = answer(results, "baseline").lines
    skew = r"partition \d gets 77 % of the messages"
    assert re.fullmatch(
        f"busiest consumer of log.events/worker: fully utilized, saturates at 65/s; {skew}", lines["Bottleneck"]
    )
    assert re.search(r"\.key: .* → uniform", sim.why(results)["baseline"].evidence)
    assert saturation_per_s(results) == pytest.approx(50 / 0.7725, rel=0.02)


def test_the_turns_of_a_sticky_partitioner_are_not_taken_for_skew() -> None:
    """In a short run some partitions get more turns than others, but 24 consumers finish 50 messages a second each."""
    text = """
run: {duration: 10s, warmup: 2s, replications: 2}
stores: {log: {kafka: {topics: {events: {partitions: 48, partitioner: sticky}}}}}
services:
  web: {steps: [{publish: log.events}]}
  worker: {io: 20ms, consume: {log.events: {consumers: 24}}}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
"""
    results = sim.run(sim.load_text(text, "s.yaml"), workers=1)
    assert saturation_per_s(results) == pytest.approx(24 * 50, rel=0.05)


def test_explain_says_that_it_does_not_count_the_hot_partition() -> None:
    explained = sim.explain(sim.load(CASES / "bottleneck-hot-kafka-partition.yaml"))
    assert "one key has 74 % of a source's requests" in str(explained)


@pytest.mark.slow
@pytest.mark.usefixtures("short_confirmations")
def test_capacity_does_not_print_the_analytic_limit_of_a_skewed_system() -> None:
    scenario = sim.load(CASES / "bottleneck-hot-kafka-partition.yaml")
    assert "saturates at 400" not in capacity_sentences(sim.capacity(scenario, "errors < 1%", workers=1))[0]


def test_old_and_new_consumers_of_a_roll_out_do_not_add_up() -> None:
    results = case("bottleneck-rollout-doubles-consumers")
    for variant, period in (("plain", ""), ("deploy", " after the rollout")):
        assert stations(results, variant)[0].sentence.endswith(f"80 % utilization{period}, saturates at 20/s")


def test_old_and_new_consumers_of_an_unpartitioned_queue_do_not_add_up() -> None:
    text = """
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services: {mailer: {instances: 2, io: 100ms, consume: {jobs.mail: {prefetch: 1}}}}
traffic: {users: {to: jobs.mail, arrivals: poisson(16/s)}}
rollouts: {v2: {at: 10s, service: mailer}}
"""
    assert answered(text).bottleneck.full_at_per_s == pytest.approx(20.0, rel=0.03)


@pytest.mark.slow
def test_a_stampede_is_named_and_not_extrapolated() -> None:
    results = case("bottleneck-stampede")
    lines = answer(results, "baseline").lines
    assert "saturates at" not in lines["Bottleneck"] and "dsim capacity" in lines["Bottleneck"]
    assert "cache.shared.single_flight: not set → true" in sim.why(results)["baseline"].sentence
    assert saturation_per_s(results) is None


SINGLE = "services: {api: {cpu: 10ms}}\ntraffic: {users: {to: api, arrivals: poisson(40/s)}}\n"


@pytest.mark.parametrize(
    "overrides, is_printed",
    [
        (["services.api.slowdown=[{requests: 5, times: 1}, {requests: 20, times: 3}]"], False),
        (["traffic.users.timeout=100ms", "traffic.users.retry={attempts: 3}"], False),
        (["traffic.users.timeout=5s", "traffic.users.retry={attempts: 3}"], True),
        (["services.api:={steps: [{cpu: 10ms}, {crash: 1%}]}"], False),
        (["failures={once: {crash: api-1, at: 30s, for: 1s}}"], True),
    ],
)
def test_work_that_grows_with_the_load_is_not_extrapolated(overrides: list[str], is_printed: bool) -> None:
    assert math.isnan(answered(SINGLE, *overrides).bottleneck.full_at_per_s) != is_printed


def test_a_hot_key_limits_the_load_even_when_its_instance_is_overloaded() -> None:
    """One instance gets 60 % + 40 % / 4 of the requests and serves 100 a second. The others still answer theirs."""
    text = """
services: {api: {instances: 4, cpu: 10ms}}
traffic:
  users:
    {to: api, arrivals: poisson(150/s), balance: maglev, key: {hot: {keys: 9999, few: 1, share: 60%}},
     slo: {latency: 200ms}}
"""
    found = answered(text)
    assert found.bottleneck.full_at_per_s == pytest.approx(100 / 0.7, rel=0.03)
    assert re.search(r"api-\d gets (69|70|71) % of the requests", found.bottleneck.skew)
    (suspect,) = found.cause.factors
    assert suspect.mechanism == "load imbalance"
    assert suspect.name == "balance of api"


def test_unfinished_work_does_not_lower_the_capacity_of_an_overloaded_core() -> None:
    """Under processor sharing only 40 of the 200 requests a second complete, though each needs just 10 ms."""
    found = answered(SINGLE, "run.load=500%")
    assert found.bottleneck.full_at_per_s == pytest.approx(100.0, rel=0.01)


def test_a_changing_mix_of_traffic_has_no_saturation_load() -> None:
    """On average web is busier. In the spike, db gets 80 of 130 requests a second, and it can serve 100."""
    text = """
services: {web: {cpu: 10ms}, db: {cpu: 10ms}}
traffic:
  users: {to: web, arrivals: poisson(50/s)}
  reports: {to: db, arrivals: {spike: {base: 2/s, peak: 80/s, at: 20s, for: 10s}}}
"""
    found = answered(text).bottleneck
    assert math.isnan(found.full_at_per_s) and found.nonlinear == "the traffic mix changes"
    assert re.search(r"the load peaks at 1\d\d/s from 20 s to 30 s; `dsim capacity`", found.sentence)


def test_a_varying_load_is_judged_at_its_peak() -> None:
    found = answered(SINGLE, "traffic.users.arrivals={spike: {base: 20/s, peak: 80/s, at: 20s, for: 10s}}").bottleneck
    assert found.full_at_per_s == pytest.approx(100.0, rel=0.01)
    assert re.search(r"the peak \(\d\d/s from 20 s to 30 s\) is [78]\d % of that load", found.sentence)


def test_limits_are_given_per_instance() -> None:
    assert re.search(r"auth\.cores\S*: (1|1000m) → ", sim.why(case("limit-of-3-cores"))["baseline"].evidence)


def test_a_burst_is_reported_with_its_own_rate_and_helpful_retries_are_not_blamed() -> None:
    results = case("why-rate-limit-burst")
    for variant in ("once", "retries"):
        factor, *others = sim.why(results.only([variant]))[variant].factors
        assert [(one.role, one.mechanism) for one in others] == [("contributor", "convoy")]
        assert (factor.mechanism, factor.services) == ("rate limit", ("provider",))


def test_retries_are_not_blamed_for_an_overload_that_exists_without_them() -> None:
    overrides = ("traffic.users.timeout=500ms", "traffic.users.retry={attempts: 2}", "run.load=400%")
    assert [factor.mechanism for factor in answered(SINGLE, *overrides).cause.factors] == ["CPU saturation"]


def test_threads_that_wait_for_saturated_cores_are_not_the_bottleneck() -> None:
    found = answered(SINGLE, "services.api.concurrency={threads: {workers: 8}}", "run.load=300%")
    assert found.bottleneck.what == "CPU of api"


def test_messages_that_wait_inside_a_consumer_count_as_waiting() -> None:
    found = answer(case("prefetched-backlog", "run.replications=1"), "fair_prefetch")
    assert found.queues[0].longest == pytest.approx(1000, rel=0.02)
    assert "mostly prefetched inside consumers" in found.lines["Queues"]
    assert found.why.startswith("1,000 messages arrive at jobs.builds within 1 s")


def test_the_range_across_unknowns_includes_the_measured_skew() -> None:
    """The analysis alone gives 8 consumers of 50 a second; the hot partition's consumer saturates at 65."""
    results = case("bottleneck-hot-kafka-partition", "unknowns={services.worker.io_scale: {pessimistic: 200%}}")
    found = document(results)["variants"]["baseline"]["answer"]["saturation_per_s"]
    assert (found["value"], found["low"]) == pytest.approx((65, 32.5), rel=0.05)
    assert re.search(r"most likely 6\d", answer(results, "baseline").lines["Saturation"])


def test_the_range_across_unknowns_says_that_it_ignores_retries() -> None:
    text = """\
services: {web: {steps: [{call: db}], calls: {db: {timeout: 100ms, retry: {attempts: 3}}}}, db: {cores: 1, cpu: 10ms}}
traffic: {users: {to: web, arrivals: poisson(20/s)}}
unknowns: {services.db.cpu_scale: {pessimistic: 200%}}
"""
    caveat = "(most likely 100), but this ignores that timeouts and retries of web add work"
    assert caveat in answered(text).lines["Saturation"]
    assert "ignores" not in answered(text, "services.web.calls.db.retry=none").lines["Saturation"]
