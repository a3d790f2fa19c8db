"""The output reports the busiest resource, failures and hidden bimodality, in small systems with known answers."""

import re
from textwrap import dedent

import pytest

import sim
from sim.answer import Overview
from sim.answer.causes.failures import summarize_failures
from sim.answer.findings.bimodal import bimodal_sentence
from sim.answer.findings.remarks import Remarks, remarks_on
from sim.answer.findings.trends import find_backlog_growth
from sim.experiment import Results
from tests.answer.busiest import busiest, utilization
from tests.answer.printed import lines_of

HEAD = "scenario: s\nrun: {duration: 40s, warmup: 4s, replications: 4, seed: 3}\n"


def run(text: str, *changes: str) -> Results:
    return sim.run(sim.load_text(HEAD + text, "s.yaml", changes))


def answered(text: str, *changes: str) -> Remarks:
    return remarks_on(run(text, *changes), "baseline")


POOL = """
services: {api: {concurrency: {threads: {workers: 4}}, cpu: 1ms, io: 9ms}}
traffic: {users: {to: api, arrivals: poisson(200/s), slo: {latency: 300ms}}}
"""


@pytest.mark.quick
def test_a_pool_of_workers_is_the_busiest_resource_though_the_cores_are_idle() -> None:
    results = run(POOL)
    assert busiest(results).name == "workers of api"
    assert busiest(results).utilization == pytest.approx(0.5, rel=0.03)
    assert utilization(results, "CPU of api") < 0.25


@pytest.mark.quick
def test_a_healthy_variant_has_its_figures_as_its_outcome() -> None:
    lines = lines_of(run(POOL))
    assert list(lines) == ["Outcome", "Resources"]
    assert re.fullmatch(r"availability 100 %, p50 10(\.\d+)? ms, p99 [\d.]+ ms", lines["Outcome"])
    assert re.fullmatch(r"none is saturated; busiest: workers of api at 5\d %", lines["Resources"])


@pytest.mark.quick
def test_calls_rejected_by_a_breaker_are_not_attributed_to_server_load() -> None:
    """100 calls fail, and the breaker refuses the rest for a minute."""
    text = """
    services: {db: {fail: 100%}}
    traffic: {users: {to: db, arrivals: constant(50/s), breaker: resilience4j}}
    """
    failures = summarize_failures(run(dedent(text), "run.warmup=0s"), "baseline")
    assert failures.sentence == "100 %: 7,600 blocked before db by an open circuit breaker (total of 4 runs)"


@pytest.mark.quick
@pytest.mark.parametrize(
    "changes, most",
    [
        (["services.api.autoscale={kubernetes: {max: 4, cpu: 50%}}"], 4),
        (["services.api.autoscale={kubernetes: {max: 4, cpu: 50%}}", "registry=kubernetes"], 4),
        (["rollouts.two={at: 10s, service: api, change: {start: {boot: 5s}}}"], 2),
        (["services.api.autoscale={kubernetes: {max: 4, cpu: 50%}}", "rollouts.two={at: 40s, service: api}"], 4),
    ],
)
def test_instances_that_come_and_go_count_while_they_run(changes: list[str], most: int) -> None:
    """There is work for 1.6 cores. Two instances become four, or two others."""
    text = "services: {api: {instances: 2, cpu: 8ms}}\ntraffic: {users: {to: api, arrivals: poisson(200/s)}}\n"
    results = run(text, *changes)
    instances = results.select(service="api").table("instances").value.item()
    assert busiest(results).name.startswith("CPU of api") and 2 <= instances <= most + 0.5
    assert utilization(results, "CPU of api") == pytest.approx(1.6 / instances, rel=0.05)


@pytest.mark.quick
def test_a_node_with_more_instances_than_the_others_is_saturated() -> None:
    """Two of four instances are on db-1. In the rush its core gets 120 requests of 10 ms a second, the others 60."""
    text = """
    nodes: {db: {count: 3}}
    services: {api: {nodes: db, instances: 4, cpu: 10ms}, other: {nodes: db, instances: 3, io: 1ms}}
    traffic:
      users: {to: api, arrivals: {spike: {base: 40/s, peak: 240/s, at: 20s, for: 5s}}, timeout: 10s}
      others: {to: other, arrivals: poisson(10/s)}
    """
    first = Overview(run(dedent(text))).tables.saturated["baseline"][0]
    assert first.name == "CPU of db-1"
    assert first.utilization < 0.5 and first.saturated_s > 3.0


@pytest.mark.quick
def test_all_traffic_is_counted_together() -> None:
    both = POOL.replace("traffic: {", "traffic: {robots: {to: api, arrivals: poisson(100/s)}, ")
    results = run(both)
    total, classes = results._measured("baseline"), results.select()
    assert total["offered_per_s"].value == pytest.approx(classes.table("offered").value.sum())
    assert classes.table("p50").value.min() <= total["latency_p50_s"].value <= classes.table("p50").value.max()


@pytest.mark.quick
def test_a_growing_queue_is_overload() -> None:
    results = run(POOL, "traffic.users.arrivals=poisson(500/s)")
    growth = find_backlog_growth(results, "baseline")
    assert growth is not None
    assert growth.service == "api"
    assert growth.last - growth.first == pytest.approx(100 * 27, rel=0.15)  # 100/s too many, for 3/4 of 36 s
    assert remarks_on(results, "baseline").alerts == (growth.sentence,)
    assert answered(POOL).alerts == ()


DEEP = """
services:
  shop: {steps: [{call: stock}], calls: {stock: {timeout: 50ms}}}
  stock: {steps: [{call: db}], calls: {db: {timeout: 20ms}}}
  db: {io: 5ms}
traffic: {users: {to: shop, arrivals: poisson(100/s)}}
failures: {db stalls: {pause: db-1, at: 20s, for: 5s}}
"""


@pytest.mark.quick
def test_an_error_is_attributed_to_the_deepest_failed_call() -> None:
    failures = summarize_failures(run(DEEP), "baseline")
    assert [(reason.ended, list(reason.at)) for reason in failures.reasons] == [("timeout", ["db"])]
    assert failures.failed_count == pytest.approx(4 * 500, rel=0.1)
    assert re.fullmatch(r"1\d %: [\d,]+ timed out waiting for db \(total of 4 runs\)", failures.sentence), (
        failures.sentence
    )


STORM = """
services:
  shop: {cores: 8, steps: [{call: db}], calls: {db: {timeout: 500ms, retry: {attempts: 4}}}}
  db: {concurrency: {threads: {workers: 4}}, cpu: 10ms}
traffic: {users: {to: shop, arrivals: {spike: {base: 200/s, peak: 2000/s, at: 10s, for: 2s}}}}
"""


@pytest.mark.quick
def test_a_system_that_never_recovers_says_so_first() -> None:
    found = answered(STORM)
    assert found.stuck is not None
    assert (found.stuck.runs, found.stuck.of) == (4, 4)
    assert 10.0 <= found.stuck.since_s <= 12.0
    assert found.alerts[0].startswith("It does not recover within the run: from 1")
    assert answered(STORM, "services.shop.calls.db.retry=none").stuck is None


@pytest.mark.quick
def test_a_busy_moment_at_the_end_is_no_outage() -> None:
    """One server at 96 % utilization: users wait long now and then, in one of these runs during its last 9 s."""
    busy = """
    services: {api: {concurrency: {threads: {workers: 1}}, cpu: exponential(8ms)}}
    traffic: {users: {to: api, arrivals: poisson(120/s), slo: {latency: 100ms}}}
    """
    plan = ("run.duration=2min", "run.warmup=20s", "run.replications=5", "run.seed=1")
    assert answered(dedent(busy), *plan).stuck is None


@pytest.mark.quick
def test_bimodal_outcomes_are_counted() -> None:
    results = run(STORM, "traffic.users.arrivals.spike.peak=620/s", "run.replications=12")
    for fates in results.fates():
        worse, better = fates.groups
        assert bimodal_sentence(fates, several=False).startswith(
            f"{worse.count} of {worse.count + better.count} runs did"
        )


@pytest.mark.quick
@pytest.mark.parametrize("consumer, what", [("io: 10ms", "prefetch of jobs.mail"), ("cpu: 10ms", "CPU of mailer")])
def test_the_limit_of_overloaded_consumers_is_named(consumer: str, what: str) -> None:
    """Two messages a request, and 100/s or 200/s of them for one consumer with 10 ms a message, and a prefetch of 1."""
    text = f"""
    stores: {{jobs: {{rabbitmq: {{queues: {{mail: {{}}}}}}}}}}
    services:
      api: {{steps: [{{publish: jobs.mail}}, {{publish: jobs.mail}}]}}
      mailer: {{{consumer}, consume: {{jobs.mail: {{prefetch: 1}}}}}}
    traffic: {{users: {{to: api, arrivals: poisson(80/s)}}}}
    """
    assert busiest(run(dedent(text))).name == what
