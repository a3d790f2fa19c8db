"""The timeline of the default output has what one run logged, and hides no caller that learns of a change late."""

import re

import pytest

import sim
from sim.answer.why.event_log import CausalLog
from sim.answer.why.event_selection import EventSelection
from sim.answer.why.simulated import simulated_scenario
from tests.answer.printed import events_paragraph

RUN = "run: {duration: 60s, warmup: 5s, replications: 1}"
USERS = "traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s}}"
PROXIES = """
nodes:
  app: {count: 6, cores: 1, zones: [a, b, c]}
  control: {count: 3, cores: 1, zones: [a, b, c]}
network: {across_zones: {latency: 1ms, bandwidth: 1Gbps}}
registry: {consul: {nodes: control, leader: control-1}}
services:
  proxy:
    profile: envoy
    zone: a
    instances: 2
    steps: [{call: api}]
    calls: {api: {timeout: 500ms, balance: round_robin}}
  api: {nodes: app, instances: 6, cpu: exponential(10ms)}
traffic: {users: {to: proxy, from: {zone: a}, arrivals: poisson(30/s), timeout: 1s}}
"""
ONE_LATE_PROXY = 2
"""A seed with which the agent of one proxy is connected to the server in zone c, and stays so for long."""


def simulate(*lines: str) -> sim.Results:
    return sim.run(sim.load_text("\n".join(lines), "photos"), workers=1)


def events(results: sim.Results) -> list[str]:
    paragraph = events_paragraph(results, results.variants)
    return [f"{line.label.strip()}  {line.text}" for line in paragraph.lines] if paragraph else []


def drops_s(results: sim.Results, instance: str) -> dict[str, float]:
    """Return when each proxy first had a list without an instance, straight from the log."""
    views = results.control().query("event == 'view' and time_s > 0")
    without = views[views.subject.str.startswith("proxy") & ~views.detail.str.contains(instance)]
    return without.groupby("subject").time_s.min().to_dict()


def test_callers_that_learn_of_a_change_at_different_times_give_the_first_and_the_last() -> None:
    cut = "failures: {cut: {at: 30s, partition: [{zone: c}, {zone: [a, b]}], for: 25s}}"
    results = simulate(f"run: {{duration: 90s, warmup: 5s, replications: 1, seed: {ONE_LATE_PROXY}}}", PROXIES, cut)
    logged_s = [time_s for instance in ("api-3", "api-6") for time_s in drops_s(results, instance).values()]
    assert max(logged_s) - min(logged_s) > 10.0
    (line,) = (line for line in events(results) if "drop api-3" in line)
    first_s, last_s = re.match(r"([\d.]+)–([\d.]+) s  the instances of proxy drop api-3 and api-6", line).groups()
    assert (float(first_s), float(last_s)) == pytest.approx((min(logged_s), max(logged_s)), abs=0.05)


def test_a_caller_that_never_learns_of_a_change_is_counted() -> None:
    cut = "failures: {cut: {at: 30s, outage: {zone: c}}}"
    run = f"run: {{duration: 45s, warmup: 5s, drain: 1s, replications: 1, seed: {ONE_LATE_PROXY}}}"
    results = simulate(run, PROXIES, cut)
    assert len(drops_s(results, "api-3")) == 1
    lines = events(results)
    assert any("1 of 2 instances of proxy drops api-3 and api-6" in line for line in lines)
    assert lines[-1] == "at the end  1 of 2 instances of proxy still lists api-3 and api-6, which are down"


@pytest.mark.parametrize("registry, is_stale", [("", True), ("registry: consul", False)])
def test_a_dead_instance_that_is_still_listed_at_the_end_is_named(registry: str, is_stale: bool) -> None:
    crash = "failures: {dies: {at: 10s, crash: api-2}}"
    lines = events(simulate(RUN, registry, "services: {api: {instances: 2, cpu: 1ms}}", USERS, crash))
    assert lines[0] == "10 s  api-2 crashes (“dies”)"
    assert (lines[-1] == "at the end  the clients of users still list api-2, which is down") == is_stale
    assert any("the clients of users drop api-2" in line for line in lines) != is_stale


def test_what_variants_share_stands_once() -> None:
    results = simulate(
        RUN,
        "services: {api: {steps: [{call: db, timeout: 100ms}]}, db: {io: 10ms}}",
        USERS,
        "failures: {stall: {at: 10s, for: 20s, pause: db-1}}",
        "variants: {plain: {}, guarded: {services.api.calls.db.breaker: {resilience4j: {open_for: 30s}}}}",
    )
    shared, own = events(results)
    assert shared == "10 s  db-1 hangs (“stall”), until 30 s"
    assert re.fullmatch(
        r"1\d[.\d]* s  guarded: the breaker of api begins to reject calls to db .*, until [\d.]+ s", own
    )


def test_a_random_fault_has_one_episode_and_their_number() -> None:
    fault = "failures: {down: {crash: api-1, mtbf: exponential(10min), mttr: 30s}}"
    rare = USERS.replace("20/s", "0.1/s")
    results = simulate("run: {duration: 3h, warmup: 0s, replications: 1}", "services: {api: {io: 1ms}}", rare, fault)
    episodes = results.runs[0].faults
    minutes, seconds = divmod(round(episodes[0][1]), 60)
    (line,) = events(results)
    assert line.startswith(
        f"0:{minutes:02}:{seconds:02}  api-1 crashes (“down”, one of {len(episodes)} such faults), until"
    )


def test_a_rolling_restart_is_one_line() -> None:
    restarts = "rollouts: {deploy: {at: 10s, service: api}}"
    lines = events(simulate(RUN, "registry: kubernetes", "services: {api: {instances: 8, cpu: 1ms}}", USERS, restarts))
    assert "the rollout “deploy” of api begins" in lines[0] and len(lines) <= 5


def test_a_quiet_run_has_no_timeline() -> None:
    assert events(simulate(RUN, "registry: consul", "services: {api: {instances: 2, cpu: 1ms}}", USERS)) == []


REGISTRIES = ["static", "{consul: {interval: 10s}}", "eureka", "kubernetes", "etcd"]


def rollout(registry: str, strategy: str = "") -> sim.Results:
    return simulate(
        "run: {duration: 120s, warmup: 2s, replications: 1}",
        f"registry: {registry}",
        "services: {proxy: {steps: [{call: api}]}, api: {instances: 6, cpu: 50ms, start: {boot: 20s}, drain: 5s}}",
        "traffic: {users: {to: proxy, arrivals: poisson(40/s), timeout: 2s}}",
        f"rollouts: {{release: {{at: 10s, service: api, by: {{kubernetes: {{surge: 0, unavailable: 2{strategy}}}}}}}}}",
    )


@pytest.mark.parametrize("strategy", ["", ", min_ready: 11s"])
@pytest.mark.parametrize("registry", REGISTRIES)
def test_a_rollout_that_outruns_the_lists_of_its_callers_says_so(registry: str, strategy: str) -> None:
    results = rollout(registry, strategy)
    log = results.control()
    views = log.query("event == 'view' and subject == 'proxy-1' and time_s > 0")
    second_step_s = sorted(set(log.query("event == 'stopping'").time_s))[1]
    first_new = log.query("event == 'starting' and time_s == 10").subject
    listed_s = max(views[views.detail.str.contains(name)].time_s.min() for name in first_new)
    lines = [line for line in events(results) if "do not yet list" in line]
    if listed_s > second_step_s + 2.0:
        assert len(lines) == 1 and lines[0].startswith(f"{round(second_step_s, 1):g} s")
        assert lines[0].endswith(f", until {round(listed_s, 1):g} s")
    else:
        assert not lines
    assert bool(lines) == (registry == "eureka" or ("consul" in registry and not strategy))
    assert ("readiness probe" in "".join(events(results))) <= (registry == "kubernetes")


def test_the_chain_of_a_rollout_counts_the_same_steps_in_each_line() -> None:
    results = rollout("{consul: {interval: 10s}}")
    [run], scenario = results.runs, simulated_scenario(results, "baseline")
    log = CausalLog(run, scenario.models["baseline"], results.models["baseline"], suspects=["release"])
    chain = EventSelection(log, scenario.forms["baseline"]).of_requests(
        [("users", "proxy", "api")], [(30.0, 32.0), (55.0, 57.0)], ["release"], is_unreachable=False
    )
    texts = [link.text for link in chain if "the last at 50.0 s" in link.text]
    assert len(texts) == 4 and all("6 instances of api" in text for text in texts)
