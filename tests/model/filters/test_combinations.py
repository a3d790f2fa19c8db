"""Retries with hedging, subsets with locality, and retries with locality, for every built-in kind of each."""

import pytest

from sim.engine import Run, simulate
from sim.model import CallPolicy
from sim.model.filters import FILTERS
from sim.model.steps.step import calls_in
from sim.scenario import load_text
from tests.model.filters.test_hedge import Told

HEDGES = {"hedge": "{after: 100ms, attempts: 5}", "envoy": "{envoy: {after: 100ms, attempts: 5}}", "tied": "tied"}
SUBSETS = {name: f"{{{name}: {{size: 4}}}}" for name in ("random", "deterministic", "shards", "shuffle")}
SUBSETS["cells"] = "{cells: {count: 3}}"
LOCALITIES = {name: name for name in ("envoy", "prefer_close", "kubernetes", "region")}
LOCALITIES |= {"zone_aware": "{zone_aware: {servers: 2}}", "envoy_weighted": "{envoy_weighted: {weights: [1, 1, 1]}}"}
ZONES = """
scenario: s
run: {duration: 2s, warmup: 0s, replications: 1}
nodes: {app: {count: 3, zones: [a, b, c]}}
services:
  api: {nodes: app, instances: 12, io: 1ms}
  web: {nodes: app, instances: 1, steps: [{call: api, HOW}]}
traffic: {users: {to: web, arrivals: constant(30/s), key: uniform(1)}}
"""


def run(how: str, text: str = ZONES) -> Run:
    return simulate(load_text(text.replace("HOW", how), "s.yaml").resolve("baseline"))


def servers_used(result: Run) -> set[int]:
    assert result.scope("source", "users").cohort.outcomes["ok"] == result.scope("source", "users").cohort.offered > 0
    instances = (scope for scope in result.scopes if scope.kind == "instance" and scope.name.startswith("api-"))
    return {int(scope.name.removeprefix("api-")) for scope in instances if scope.cohort.outcomes["ok"]}


def test_every_built_in_kind_takes_part() -> None:
    for stage, cases in (("hedge", HEDGES), ("subset", SUBSETS), ("locality", LOCALITIES)):
        kinds = {name.partition("@")[0] for name, kind in FILTERS[stage].items() if kind.__module__.startswith("sim.")}
        assert kinds == cases.keys()


@pytest.mark.parametrize("hedge", HEDGES.values())
def test_without_failures_retry_changes_nothing(hedge: str) -> None:
    alone, both = Told(f"hedge: {hedge}"), Told(f"hedge: {hedge}, retry: {{attempts: 5}}")
    assert (both.row.latency_s, both.attempts) == (alone.row.latency_s, alone.attempts)
    assert both.row.attempts == 2


@pytest.mark.parametrize("hedge", ["{after: 5s}", "{envoy: {after: 5s}}", "{tied: {after: 5s}}"])
def test_without_slow_attempts_hedge_changes_nothing(hedge: str) -> None:
    alone, both = (
        Told(f"retry: {{attempts: 7, on: [error]}}{more}", to="failing") for more in ("", f", hedge: {hedge}")
    )
    assert (both.row.latency_s, both.attempts) == (alone.row.latency_s, {"started": 7, "error": 7})


@pytest.mark.parametrize("hedge", HEDGES.values())
def test_copies_and_retries_share_the_attempts_and_the_budget(hedge: str) -> None:
    how = f"hedge: {hedge}, retry: {{attempts: 3, on: [error]"
    assert Told(how + "}", to="late").row.attempts == 3
    assert Told(how + ", budget: {envoy: {share: 0%, at_least: 0}}}", to="late").row.attempts == 1


@pytest.mark.parametrize("hedge", HEDGES.values())
def test_a_failure_that_is_not_retried_ends_the_call(hedge: str) -> None:
    row = Told(f"hedge: {hedge}, retry: {{attempts: 9, on: [refused]}}", to="late").row
    assert (row.outcome, row.latency_s) == ("error", pytest.approx(0.3))


def test_envoy_does_not_retry_an_attempt_that_it_has_hedged() -> None:
    """The attempts leave at 0, 0.2 and, after the second has failed, 0.5 s."""
    how = "hedge: {envoy: {after: 200ms}}, retry: {attempts: 3, on: [error], backoff: {initial: 1us}}"
    assert Told(how, to="late").row.latency_s == pytest.approx(0.8, abs=1e-4)


def test_narrower_policies_and_changes_keep_a_combination() -> None:
    def policy(wider: str, how: str, **changes: str) -> CallPolicy:
        text = ZONES.replace("HOW", how) + f"defaults: {{calls: {{{wider}}}}}"
        model = load_text(text, "s.yaml", {f"defaults.calls.{key}": value for key, value in changes.items()})
        return next(iter(calls_in(model.resolve("baseline").services[1].steps))).policy

    both = "retry: {attempts: 3}, hedge: {after: 1s}"
    found = [policy(both, "hedge: tied"), policy(both, "retry: {server: another}"), policy(both, "", hedge="tied")]
    for merged in (*found, policy("retry: {attempts: 3}", "hedge: tied, retry: {}")):
        assert merged.retry and merged.retry.attempts == 3 and "hedge" in merged.filters


@pytest.mark.parametrize("subset", SUBSETS.values())
def test_locality_chooses_within_the_subset(subset: str) -> None:
    members = servers_used(run(f"subset: {subset}"))
    assert len(members) == 4
    for name, locality in LOCALITIES.items():
        used = servers_used(run(f"subset: {subset}, locality: {locality}"))
        assert used <= members
        if name in ("envoy", "prefer_close"):
            assert used == (members & {1, 4, 7, 10} or members)


@pytest.mark.parametrize("subset", SUBSETS.values())
def test_failover_and_panic_stay_within_the_subset(subset: str) -> None:
    text = ZONES.replace("2s, warmup: 0s", "12s, warmup: 10s")
    members = servers_used(run(f"subset: {subset}", text))
    dead = ", ".join(f"api-{number}" for number in sorted(members)[:3])
    text += f"failures: {{x: {{at: 0s, crash: [{dead}]}}}}"
    how = f"subset: {subset}, health: haproxy@2.6, retry: {{attempts: 30, backoff: {{max: 1ms}}}}, locality: "
    for locality in ("{envoy: {panic: 0%}}", "{zone_aware: {servers: 2}}"):
        assert servers_used(run(how + locality, text)) == {max(members)}


@pytest.mark.parametrize("locality", LOCALITIES.values())
def test_a_subset_of_all_servers_changes_nothing(locality: str) -> None:
    alone, both = (run(f"locality: {locality}{more}") for more in ("", ", subset: {random: {size: 12}}"))
    assert [scope.total.offered for scope in alone.scopes] == [scope.total.offered for scope in both.scopes]


@pytest.mark.parametrize("locality", LOCALITIES.values())
def test_a_further_attempt_leaves_a_zone_without_another_server(locality: str) -> None:
    text = ZONES.replace("instances: 12", "instances: 3").replace("instances: 1,", "instances: 3,")
    for server in ("another", "untried", "once"):
        how = f"locality: {locality}, retry: {{attempts: 2, server: {server}}}"
        assert servers_used(run(how, text + "failures: {x: {at: 0s, crash: api-1}}")) == {2, 3}
    how = f"locality: {locality}, timeout: 1s, hedge: {{after: 50ms, attempts: 2}}"
    assert servers_used(run(how, text + "failures: {x: {at: 0s, pause: api-1, for: 1h}}")) == {2, 3}
