"""The busiest resource and the cause are the real ones, in systems whose answers are known."""

import re
from pathlib import Path

import pytest

import sim
from sim.answer.findings.queues import summarize_queues
from sim.answer.tables import Tables
from sim.ui.report.commands.capacity import capacity_sentences
from tests.answer.busiest import busiest, utilization
from tests.search.causes.candidates import diagnosis_of, known_cause

CASES = Path(__file__).parent / "bottlenecks"
HEAD = "run: {duration: 40s, warmup: 4s, replications: 2}\n"


def case(name: str, *overrides: str) -> sim.Results:
    return sim.run(sim.load_text((CASES / f"{name}.yaml").read_text("utf-8"), "case.yaml", overrides), workers=1)


def run(text: str, *overrides: str) -> sim.Results:
    return sim.run(sim.load_text(HEAD + text, "s.yaml", overrides), workers=1)


def test_a_hot_partition_saturates_its_consumer() -> None:
    """The hot partition gets 74 % + 26 % / 8 of the messages, and its consumer finishes 50 a second."""
    results = case("bottleneck-hot-kafka-partition")
    assert busiest(results)[:3] == ("busiest consumer of log.events/worker", "queue", pytest.approx(1.0, abs=0.02))
    assert re.search(r"\.key: .* → uniform", sim.why(results)["baseline"].evidence)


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
    assert utilization(results, "consumers of log.events/worker") == pytest.approx(100 / (24 * 50), rel=0.1)
    assert not Tables(results, ["baseline"]).saturated["baseline"]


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
    for variant in results.variants:  # for a moment, old and new consumers run side by side
        assert busiest(results, variant).utilization == pytest.approx(0.8, abs=0.05)


def test_old_and_new_consumers_of_an_unpartitioned_queue_do_not_add_up() -> None:
    text = """
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services: {mailer: {instances: 2, io: 100ms, consume: {jobs.mail: {prefetch: 1}}}}
traffic: {users: {to: jobs.mail, arrivals: poisson(16/s)}}
rollouts: {v2: {at: 10s, service: mailer}}
"""
    assert utilization(run(text), "prefetch of jobs.mail", after="20s") == pytest.approx(0.8, abs=0.1)


@pytest.mark.slow
def test_a_stampede_is_named() -> None:
    results = case("bottleneck-stampede")
    assert "cache.shared.single_flight: not set → true" in sim.why(results)["baseline"].sentence


SINGLE = "services: {api: {cpu: 10ms}}\ntraffic: {users: {to: api, arrivals: poisson(40/s)}}\n"


def test_a_hot_key_limits_the_load_even_when_its_instance_is_overloaded() -> None:
    """One instance gets 60 % + 40 % / 4 of the requests and serves 100 a second. The others still answer theirs."""
    text = """
services: {api: {instances: 4, cpu: 10ms}}
traffic:
  users:
    {to: api, arrivals: poisson(150/s), balance: maglev, key: {hot: {keys: 9999, few: 1, share: 60%}},
     slo: {latency: 200ms}}
"""
    results = run(text)
    assert re.fullmatch(r"CPU of api(-\d| \(busiest in each run\))", busiest(results).name)
    assert busiest(results).utilization > 0.95 and diagnosis_of(results).candidates[0].identity == (
        "load imbalance",
        "balance of api",
    )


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
    assert [factor.mechanism for factor in sim.why(run(SINGLE, *overrides))["baseline"].factors] == ["CPU saturation"]


def test_threads_that_wait_for_saturated_cores_are_not_the_bottleneck() -> None:
    results = run(SINGLE, "services.api.concurrency={threads: {workers: 8}}", "run.load=300%")
    assert busiest(results).name == "CPU of api"


def test_messages_that_wait_inside_a_consumer_count_as_waiting() -> None:
    results = case("prefetched-backlog", "run.replications=1")
    assert summarize_queues(results, "fair_prefetch")[0].longest == pytest.approx(1000, rel=0.02)
    assert known_cause(results, "fair_prefetch").sentence.startswith("1,000 messages arrive at jobs.builds within 1 s")
