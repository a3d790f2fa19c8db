"""Fitting finds each mechanism that traces can show, with its true value, and reports none that is absent."""

from dataclasses import replace
from textwrap import dedent
from typing import Any

import numpy as np
import pytest
import yaml

import sim
from sim.core.units import parse_duration
from sim.importers.fitting.writing.distributions import fit_distribution
from sim.model.forms.scalar import to_inline_yaml
from tests.importers.fitting.recorded import SERVER, Span, fit, scenario, simulated, tree, without
from tests.importers.fitting.systems import fitted

NETWORK = "network: {same_zone: {latency: 0.3ms}}\n"
USERS = "\ntraffic: {users: {to: web, from: {zone: default}, arrivals: poisson(30/s)}}"
LEAVES = "a: {io: exponential(5ms)}, b: {io: exponential(8ms)}, c: {io: exponential(3ms)}"


def system(web: str, others: str = LEAVES) -> str:
    return f"{NETWORK}services: {{web: {web}, {others}}}{USERS}"


def shape(steps: Any) -> Any:
    """Without own times and weights."""
    if isinstance(steps, list):
        return [shape(step) for step in steps if not (isinstance(step, dict) and "io" in step)]
    if isinstance(steps, dict):
        return {key: shape(value) for key, value in steps.items() if key != "weight"}
    return steps.removesuffix(".main")


@pytest.mark.parametrize(
    "steps",
    [
        "[{call: a}, {call: b}, {call: a}]",
        "[{parallel: [[{call: a}, {call: c}], {call: b}]}]",
        "[{call: a}, {parallel: [{call: a}, {call: b}]}]",
        "[{repeat: {times: 2..8, steps: [{call: a}]}}, {call: b}]",
        "[{repeat: {times: 1..4, steps: [{call: a}, {call: b}]}}]",
        "[{parallel: {times: 4, of: [{call: a}]}}]",
        "[{parallel: {times: 3, need: 2, of: [{call: b}]}}]",
        "[{call: a}, {choose: [{weight: 7, steps: []}, {weight: 3, steps: [{call: b}, {call: c}]}]}]",
        "[{choose: [{weight: 7, steps: [{call: a}]}, {weight: 3, steps: [{call: b}]}]}, {call: c}]",
        "[{choose: [{weight: 2, steps: []}, {weight: 1, steps: [{call: a}]}]},"
        " {choose: [{weight: 2, steps: []}, {weight: 1, steps: [{call: b}]}]}]",
    ],
)
@pytest.mark.usefixtures("all_agreement_runs")
def test_steps_come_back_as_they_were_written(steps: str) -> None:
    found = fitted(scenario(system(f"{{steps: [{{io: 1ms}}, {steps[1:]}}}"), "20s"))
    assert shape(tree(found)["services"]["web"]["steps"]) == shape(yaml.load(steps, yaml.CBaseLoader))
    assert not found.agreements[0].difference


def test_concurrent_loops_keep_their_iteration_counts() -> None:
    steps = "[{parallel: {times: 3, of: [{repeat: {times: 3, steps: [{call: a}]}}]}}]"
    found = fit(simulated(system(f"{{steps: {steps}}}", "a: {io: {gamma: {mean: 50ms, cv: 0.6}}}"), "5s"))
    assert shape(tree(found)["services"]["web"]["steps"]) == yaml.load(steps, yaml.CBaseLoader)


def test_the_network_time_of_a_server_without_spans_is_counted_once() -> None:
    text = system("{steps: [{call: a}, {call: db}, {call: db}]}", "a: {io: 1ms}, db: {io: 1ms}").replace("0.3ms", "2ms")
    found = fit(without(simulated(text, "20s"), lambda span: span.service == "db"))
    was, now = (
        sim.run(one, replications=1, workers=1).runs[0].scope("endpoint", "web.main").latency.mean_s
        for one in (sim.load_text(text, "s.yaml"), found.changed({"run.duration": "20s"}))
    )
    assert was == pytest.approx(0.015) and now == pytest.approx(was, rel=0.02)


def test_self_time_excludes_calls_and_network_time_is_counted_once() -> None:
    found = tree(fit(simulated(system("{steps: [{io: 2ms}, {parallel: [{call: a}, {call: b}]}, {io: 1ms}]}"), "20s")))
    assert found["network"] == {"same_zone": {"latency": "300us"}}
    assert found["services"]["web"]["steps"][0] == {"io": "3ms"}


def test_branch_dependent_self_time_is_placed_in_the_branch() -> None:
    web = "{steps: [{choose: [{weight: 3, steps: [{io: 1ms}]}, {weight: 1, steps: [{call: a}, {io: 40ms}]}]}]}"
    (step,) = tree(fit(simulated(system(web), "20s")))["services"]["web"]["steps"]
    assert [option["steps"][0] for option in step["choose"]] == [{"io": "1ms"}, {"io": "40ms"}]


@pytest.mark.usefixtures("all_agreement_runs")
def test_calls_that_outlive_their_request_do_not_hold_it_up() -> None:
    web = "{steps: [{call: a}, {parallel: {need: 1, of: [{io: 0.1ms}, {call: slow}]}}]}"
    found = fit(simulated(system(web, "a: {io: 5ms}, slow: {io: 200ms}"), "20s"))
    assert found.agreements[0].simulated.p99_s < 0.007
    assert sim.explain(found.scenario).endpoint("slow.main").visits["web"] == pytest.approx(1.0)


@pytest.mark.parametrize(
    "retry, seen",
    [
        ("{attempts: 2, backoff: 50ms}", {"attempts": "2", "backoff": "50ms"}),
        (
            "{attempts: 3, backoff: {initial: 20ms, factor: 2, jitter: none}}",
            {"attempts": "3", "backoff": {"initial": "20ms", "factor": "2", "jitter": "none"}},
        ),
        ("none", None),
    ],
)
@pytest.mark.usefixtures("all_agreement_runs")
def test_retries_within_a_loop_are_distinguished_from_its_iterations(retry: str, seen: Any) -> None:
    web = f"{{steps: [{{repeat: {{times: 2..4, steps: [{{call: a, retry: {retry}}}]}}}}]}}"
    found = fit(simulated(system(web, "a: {io: 4ms, fail: 20%}"), "30s"))
    services = tree(found)["services"]
    assert services["web"].get("calls", {"a": {}})["a"].get("retry", "none") == (seen or "none")
    assert float(services["a"]["steps"][-1]["fail"][:-1]) == pytest.approx(20.0, abs=2.5)
    assert not found.agreements[0].difference


def test_a_timeout_is_found_where_it_fired() -> None:
    found = fit(simulated(system("{steps: [{call: b, timeout: 25ms, optional: true}]}"), "20s"))
    web = tree(found)["services"]["web"]
    assert web["calls"]["b"]["timeout"] == "25ms" and web["steps"][-1]["optional"] == "true"
    assert parse_duration(tree(found)["services"]["b"]["steps"][0]["io"][12:-1]) == pytest.approx(0.008, rel=0.12)


def limits(spans: Any) -> dict[str, str]:
    found = fit(spans)
    assert not found.agreements[0].difference
    pools = {
        f"{service.name} → {call.partition(',')[0]})": ""
        for service in found.services
        for call in service.calls
        if "utilization" in call
    }
    return {
        service.name: service.limit.partition(",")[0] for service in found.services if "utilization" in service.limit
    } | pools


SLOW = "{io: exponential(50ms)}"
POOLED = "{steps: [{io: 2ms}, {call: db, limit: {fixed: {concurrent: 3, queue: 999}}}]}"


@pytest.mark.slow
@pytest.mark.usefixtures("all_agreement_runs")
def test_threads_are_found_where_they_are_and_not_behind_that() -> None:
    others = f"api: {{concurrency: {{threads: {{workers: 3}}}}, steps: [{{io: 1ms}}, {{call: db}}]}}, db: {SLOW}"
    assert limits(simulated(system("{steps: [{call: api}]}", others))) == {"api": "3 threads"}


def test_threads_show_without_the_spans_of_clients() -> None:
    spans = simulated(system("{concurrency: {threads: {workers: 3}}, io: exponential(30ms)}", "a: {io: 1ms}"))
    assert "3 threads" in fit(without(spans, lambda span: span.kind != SERVER)).services[0].limit


@pytest.mark.slow
def test_a_pool_of_connections_is_the_caller_s_limit() -> None:
    text = system(
        POOLED.replace("limit: {fixed: {concurrent: 3, queue: 999}}", "transport: {tcp: {max_connections: 3}}"),
        f"db: {SLOW}",
    )
    assert limits(simulated(text)) == {"db": "3 threads"}  # one caller and one server: both say the same
    spans = simulated(system(POOLED, "db: {instances: 2, io: exponential(50ms)}"))
    assert limits(spans) == {"web → db (pool of 3)": ""}


@pytest.mark.slow
def test_a_pool_that_is_held_for_a_loop_of_queries() -> None:
    """In the traces it is only a gap before the first query."""
    text = dedent("""
    network: {same_zone: {latency: 2ms}, across_zones: {latency: 0s}}
    services:
      web: {steps: [{call: a}, {io: 3ms}, {call: pool}]}
      a: {io: 1ms}
      pool: {zone: in, concurrency: {threads: {workers: 2}}, steps: [{repeat: {times: 2..6, steps: [{call: db}]}}]}
      db: {zone: out, io: exponential(8ms)}
    traffic: {users: {to: web, from: {zone: default}, arrivals: poisson(30/s)}}
    """)
    spans = without(simulated(text), lambda span: span.name == "pool.main" or span.service == "db")
    found = fit(replace(span, service="web", instance="web-1") if span.service == "pool" else span for span in spans)
    assert {service.name: service.limit[:13] for service in found.services}["web-db-pool"] == "2 connections"
    more = {"run.load": "150%", "run.duration": "5min"}
    truth = sim.load_text(f"scenario: s\n{text}", "s.yaml", more)
    was, now = (
        sim.run(scenario, replications=2, workers=1).runs[1].scope("endpoint", "web.main")
        for scenario in (truth, found.changed(more))
    )
    assert now.latency.mean_s == pytest.approx(was.latency.mean_s, rel=0.2) and was.latency.mean_s > 0.055


def test_a_connection_that_is_given_back_during_another_call() -> None:
    loop = "[{repeat: {times: 1..3, steps: [{call: db}]}}]"
    text = f"""
    services:
      web: {{steps: [{{io: 1ms}}, {{call: pool}}, {{call: a}}, {{call: pool}}]}}
      pool: {{concurrency: {{threads: {{workers: 2}}}}, steps: {loop}}}
      a: {{io: 20ms}}
      db: {{io: exponential(8ms)}}
    traffic: {{users: {{to: web, arrivals: poisson(30/s)}}}}
    """
    spans = without(simulated(text, "15s"), lambda span: span.name == "pool.main" or span.service == "db")
    found = fit(replace(span, service="web", instance="web-1") if span.service == "pool" else span for span in spans)
    assert shape(tree(found)["services"]["web"]["steps"]) == [
        {"call": callee} for callee in ("web-db-pool", "a", "web-db-pool.main_2")
    ]


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_queue_inside_a_database_that_writes_no_spans() -> None:
    spans = simulated(
        system("{steps: [{call: db}]}", "db: {concurrency: {threads: {workers: 2}}, io: exponential(35ms)}")
    )
    assert limits(without(spans, lambda span: span.service == "db")) == {"db": "2 connections"}


def test_cores_show_in_work_that_takes_longer() -> None:
    found = fit(simulated(system("{cores: 2, cpu: exponential(35ms)}", "a: {io: 1ms}")))
    web = tree(found)["services"]["web"]
    assert web["cores"] == "2" and parse_duration(web["steps"][0]["cpu"][12:-1]) == pytest.approx(0.035, rel=0.08)


@pytest.mark.slow
@pytest.mark.parametrize("arrivals", ["poisson(30/s)", "constant(30/s)", "{closed: {users: 5, think: 1us}}"])
def test_no_limit_is_found_where_there_is_none(arrivals: str) -> None:
    text = system("{steps: [{parallel: {times: 3, of: [{call: db}]}}]}", f"db: {SLOW}").replace(
        "poisson(30/s)", arrivals
    )
    assert not [
        service
        for service in fit(without(simulated(text, "30s"), lambda item: item.service == "users")).services
        if "utilization" in service.limit
    ]


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_slow_shard_is_a_service_of_its_own_and_a_hot_one_has_its_weight() -> None:
    shards = "{parallel: [{call: one}, {call: two}, {call: big}]}"
    web = f"{{steps: [{shards}, {{call: hot, balance: {{random: {{weights: [3, 1]}}}}}}]}}"
    others = "one: {io: exponential(9ms)}, two: {io: exponential(9ms)}, big: {io: exponential(30ms)}"
    others += ", hot: {instances: 2, io: 1ms}"

    def as_shard(span: Span) -> Span:
        return replace(span, service="shard") if span.service in ("one", "two", "big") else span

    found = fit(map(as_shard, simulated(system(web, others), "30s")))
    assert [(service.name, service.instances) for service in found.services][1:] == [
        ("hot", 2),
        ("shard", 2),
        ("shard-slow", 1),
    ]
    weights = tree(found)["services"]["web"]["calls"]["hot"]["balance"]["random"]["weights"]
    assert int(weights[0]) == pytest.approx(75, abs=5) and not found.agreements[0].difference


@pytest.mark.usefixtures("all_agreement_runs")
def test_messages_become_a_queue_with_its_consumer() -> None:
    text = """
    stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
    services:
      web: {steps: [{io: 2ms}, {publish: jobs.mail}]}
      mailer: {concurrency: {threads: {workers: 1}}, io: exponential(20ms), consume: {jobs.mail: {}}}
    traffic: {users: {to: web, arrivals: poisson(30/s)}}
    """
    found = fit(simulated(text, "30s"))
    mailer = tree(found)["services"]["mailer"]
    assert mailer["consume"] == {"broker.mailer": {}} and mailer["concurrency"] == {"threads": {"workers": "1"}}
    assert found.agreements[0].simulated.p99_s < 0.003


DRAWS = np.random.default_rng(1)


@pytest.mark.parametrize(
    "sample, begins",
    [
        (np.full(500, 0.02), "20ms"),
        (DRAWS.exponential(0.06, 3000), "exponential("),
        (DRAWS.lognormal(-3.0, 0.5, 3000), "{lognormal"),
        (DRAWS.uniform(0.01, 0.05, 3000), "{uniform"),
        (np.where(DRAWS.random(3000) < 0.1, 0.08, 0.006), "{bimodal"),
        (0.01 * (1.0 + DRAWS.pareto(1.8, 3000)), "{p"),
    ],
)
def test_a_fitted_distribution_has_the_mean_and_tail_of_its_sample(sample: np.ndarray, begins: str) -> None:
    text = to_inline_yaml(fit_distribution(sample))
    truth = scenario(f"services: {{a: {{io: {text}}}}}\ntraffic: {{u: {{to: a, arrivals: constant(2000/s)}}}}", "30s")
    drawn = sim.run(truth, replications=1, workers=1).runs[0].scope("endpoint", "a.main").latency
    assert text.startswith(begins)
    assert sim.explain(truth).source("u").latency_s == pytest.approx(sample.mean(), rel=0.01)
    assert drawn.quantile_s(0.99) == pytest.approx(np.quantile(sample, 0.99), rel=0.15)
