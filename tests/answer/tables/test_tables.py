"""The tables over time and of resources show every harmed flow and saturated resource, with the figures of `select`."""

from pathlib import Path

import pytest

import sim
from sim.answer.findings.trends import find_backlog_growth
from sim.answer.tables import Tables
from sim.answer.tables.resources import ResourceRow
from sim.search.stability import StabilityCheck
from tests.answer.busiest import busiest
from tests.answer.limit_cases import CASES

FILES = Path(__file__).parents[1] / "tables"
USERS = "traffic: {users: {to: api, arrivals: poisson(100/s), timeout: 1s}}"
NOUNS = {
    "cpu": "CPU",
    "node": "CPU",
    "queue": "mq.jobs",
    "ports": "port",
    "connections": "connection",
    "workers": " of ",
}


def simulate(*lines: str) -> sim.Results:
    text = "\n".join(["run: {duration: 60s, warmup: 5s, replications: 2}", *lines])
    return sim.run(sim.load_text(text, "case.yaml"), workers=1)


def case(name: str) -> sim.Results:
    return sim.run(sim.load(FILES / f"{name}.yaml"), replications=2, workers=1)


def tables(results: sim.Results) -> Tables:
    return Tables(results, ["baseline"])


def resources(results: sim.Results) -> dict[str, ResourceRow]:
    return {row.resource: row for row in tables(results).resource_rows}


def over_time(results: sim.Results) -> dict[tuple[str, str], list[float]]:
    return {
        (row["subject"], row["measure"]): row["values"] for row in tables(results).to_json_data()["over_time"]["rows"]
    }


@pytest.mark.parametrize("name", CASES)
def test_every_kind_of_limit_leads_the_table_when_it_is_overloaded(name: str) -> None:
    first = tables(sim.run(CASES[name].scenario(2.0, 600), workers=1)).resource_rows[0]
    assert NOUNS.get(CASES[name].kind, CASES[name].kind) in first.resource and first.utilization >= 0.95
    assert first.saturated_s > 0.0 and first.holder.flow != "browsers"
    if name == "rate limit behind a hot key":  # the analysis does not know which instance gets that key
        assert first.call_share == pytest.approx(0.625, abs=0.05)
    else:
        assert first.demand.mean == pytest.approx(2.0, rel=0.01)


@pytest.mark.parametrize("name", [name for name in CASES if CASES[name].kind not in ("ports", "connections")])
def test_no_kind_is_saturated_or_changes_at_half_its_capacity(name: str) -> None:
    found = tables(sim.run(CASES[name].scenario(0.5, 2000), workers=1))
    assert found.over_time is None and 1 <= len(found.resource_rows) <= 3
    assert not any(row.saturated_s > 0.0 for row in found.resource_rows)


def test_the_wait_is_that_of_an_mm1_queue() -> None:
    """The wait is ρ / (μ − λ) = 5 ms. Its standard error over 11,000 requests is 5 %."""
    results = simulate("services: {api: {io: exponential(5ms), concurrency: {threads: {workers: 1}}}}", USERS)
    assert resources(results)["workers of api"].wait_s == pytest.approx(0.005, rel=0.15)


def test_an_overloaded_lock_comes_before_a_lightly_used_cpu() -> None:
    results = case("overloaded-lock")
    first = tables(results).resource_rows[0]
    assert first.resource == "lock on restaurant at locks" and first.demand.mean == pytest.approx(2.0, rel=0.02)
    assert busiest(results).name == first.resource


def test_both_overloads_are_listed_in_the_order_in_which_they_saturate() -> None:
    rows = resources(case("two-overloads"))
    assert rows["CPU of transcoder"].demand.mean == pytest.approx(3 * 20 / 28)
    assert rows["CPU of api"].demand.mean == pytest.approx(1.5) and rows["CPU of api"].holder.flow == "feed"
    assert list(rows)[-1] == "CPU of api" and all(row.saturated_s > 100.0 for row in rows.values())


def test_only_the_json_has_the_calculated_demand() -> None:
    api = "api: {steps: [{io: 40ms}, {call: db}], limit: {fixed: {concurrent: 2, queue: 5}}}"
    found = tables(simulate(f"services: {{{api}, db: {{cpu: 20ms}}}}", USERS))
    (row,) = (row for row in found.to_json_data()["resources"] if row["resource"] == "CPU of db")
    assert row["utilization"] < 0.7 and row["calculated_demand"]["mean"] == pytest.approx(2.0)
    assert "demand" not in " ".join(found.resources.headers)


def test_retries_during_a_fault_do_not_change_the_utilization_before_it() -> None:
    results = case("retries-during-fault")
    rows = over_time(results)
    before, *later, end = rows["prefetch of jobs.hooks", "utilization"]
    assert (before, end) == pytest.approx((0.3, 0.3), abs=0.05) and max(later) > 2 * before
    assert max(rows["jobs.hooks", "waiting"]) > 500 and max(rows["jobs.hooks → notifier.main", "errors"]) > 0.1


def test_traffic_that_returns_is_no_growing_backlog() -> None:
    results = case("gradual-reconnect")
    failed = over_time(results)["readings", "errors"]
    assert max(failed) > 0.8 and failed[-1] < 0.001
    assert find_backlog_growth(results, "baseline") is None and all(
        row.utilization < 0.1 for row in resources(results).values()
    )


@pytest.mark.slow
@pytest.mark.parametrize("load, grows", [("100%", False), ("130%", True)])
def test_only_an_overloaded_queue_counts_as_growing(load: str, grows: bool) -> None:
    scenario = sim.load(FILES / "stable-queue.yaml", [f"run.load={load}"])
    for seed in range(12):
        results = sim.run(scenario, seed=seed, workers=1)
        check = StabilityCheck(scenario.resolve("baseline"), results.models["baseline"])
        assert (check.worst(results.runs).excess >= 1.0) == grows, seed


def test_a_dead_server_that_attracts_calls_is_shown_with_its_share() -> None:
    results = case("dead-server-attracts")
    calls = results.select(instance="backend-*", fault="maintenance").table("requests").set_index("subject").value
    share = calls["backend-3"] / calls.sum()
    assert share > 0.5 and f"backend-3 gets {100 * share:.0f} % of the calls to 8 instances (20–45 s)" in str(results)


def test_a_slow_instance_has_its_own_row_and_the_figures_are_those_of_select() -> None:
    fault = "failures: {throttled: {at: 20s, for: 20s, slow: api-2, factor: 0.2}}"
    results = simulate("services: {api: {instances: 4, cpu: exponential(12ms)}}", USERS, fault)
    rows, slow = over_time(results), resources(results)["CPU of api-2"]
    assert len(resources(results)) == 2 and slow.saturated_s > 15.0 and slow.call_share == pytest.approx(0.25, abs=0.02)
    for column, phase in enumerate(tables(results).phases):
        selected = results.select(time=phase.span)
        assert rows["users", "errors"][column] == pytest.approx(selected.table("errors").value[0], abs=0.002)
        used = selected.select(resource="CPU of api-2").table("utilization").value[0]
        assert rows["CPU of api-2", "utilization"][column] == pytest.approx(used)


def test_a_short_burst_raises_the_part_of_the_time_that_has_it() -> None:
    burst = "batch: {to: api, arrivals: {every: {period: 100s, count: 1000, offset: 30s}}}"
    results = simulate("services: {api: {cpu: 2ms}}", USERS.replace("}}", f"}}, {burst}}}"))
    row = resources(results)["CPU of api"]
    assert row.utilization < 0.3 and row.saturated_s == pytest.approx(2.0, abs=1.0) and row.holder.flow == "batch"
    # The users take 20 % of the core, and the burst takes 2 s of the 11 s of the third part.
    expected = [0.2, 0.2, 0.2 + 2 / 11, 0.2, 0.2]
    assert over_time(results)["CPU of api", "utilization"] == pytest.approx(expected, abs=0.02)


def test_recurring_bursts_are_no_change_over_time() -> None:
    bursts = "batch: {to: api, arrivals: {every: {period: 11s, count: 1000}}}"
    results = simulate("services: {api: {cpu: 2ms}}", USERS.replace("}}", f"}}, {bursts}}}"))
    assert over_time(results)["CPU of api", "utilization"] == pytest.approx([0.2 + 2 / 11] * 5, abs=0.03)
    assert "Over time" not in str(results)


def test_several_faults_have_a_column_each() -> None:
    faults = "failures: {first: {at: 15s, for: 5s, crash: api-1}, second: {at: 35s, for: 5s, crash: [api-1, api-2]}}"
    rows = over_time(simulate("services: {api: {instances: 2, cpu: 1ms}}", USERS, faults))
    assert rows["users", "errors"] == pytest.approx([0.0, 0.5, 0.0, 1.0, 0.0], abs=0.05)


def test_a_random_fault_has_the_cost_of_an_episode() -> None:
    results = simulate(
        "services: {api: {cpu: 1ms}}", USERS, "failures: {flaky: {crash: api, mtbf: exponential(15s), mttr: 5s}}"
    )
    (incident,) = tables(results).to_json_data()["incidents"]
    cost = results.select(fault="flaky").table("incident_failed").value[0]
    assert incident["is_random"] and incident["rows"][0]["incident_failed"] == cost
    outages_s = [
        min(to_s, 60.0) - max(from_s, 5.0) for run in results.runs for _, from_s, to_s in run.faults if to_s > 5
    ]
    assert cost == pytest.approx(100 * sum(outages_s) / len(outages_s), rel=0.1)


def test_autoscaling_without_a_fault_is_a_change() -> None:
    api = "services: {api: {cpu: 10ms, autoscale: {hpa: {min: 1, max: 6, cpu: 50%}}}}"
    rows = over_time(simulate(api, USERS.replace("poisson(100/s)", "{ramp: {from: 20/s, to: 200/s, over: 60s}}")))
    for row in (rows["users", "offered"], rows["api", "instances"]):
        assert row[-1] > 1.9 * row[0]


def test_one_region_that_collapses_has_its_own_rows() -> None:
    results = simulate(
        "network: {regions: {us: [us-a], eu: [eu-a]}}\nnodes: {app: {count: 4, zones: [us-a, eu-a], cores: 1}}",
        "services: {api: {nodes: app, instances: 4, cpu: 30ms}}",
        USERS.replace("to: api", "to: api, from: {region: {us: 80%, eu: 20%}}"),
    )
    rows, used = over_time(results), resources(results)
    assert rows["users from us", "errors"][-1] > 0.9 and ("users from eu", "errors") not in rows
    assert [row.demand.mean for row in used.values()] == pytest.approx([1.2, 0.3])
    assert list(used) == ["CPU of api in us-a", "CPU of api in eu-a"]


def test_a_class_whose_reads_hit_the_cache_does_not_hold_the_origin() -> None:
    rates = "{{steps: {{steps: [{{at: 0s, rate: {}/s}}, {{at: 20s, rate: {}/s}}, {{at: 40s, rate: {}/s}}]}}}}".format
    results = simulate(
        "stores: {hot: memcached}",
        "services: {app: {steps: [{cached: {in: hot, ttl: 10min, steps: [{call: api}]}}]}, api: {cpu: 45ms}}",
        f"traffic: {{known: {{to: app, key: uniform(10), arrivals: {rates(63, 36, 63)}}},",
        f"  new: {{to: app, key: uniform(1000000), arrivals: {rates(7, 34, 7)}}}}}",
    )
    row = resources(results)["CPU of api"]
    assert row.holder.flow == "new" and row.holder.share > 0.9


def test_a_share_of_few_requests_is_given_as_a_count() -> None:
    rare = "traffic: {users: {to: api, arrivals: constant(0.2/s)}}"
    results = simulate("services: {api: {cpu: 1ms}}", rare, "failures: {down: {at: 21s, for: 10s, crash: api}}")
    assert "4 of 4" in tables(results).over_time.rows[0]


def test_long_bursts_hold_a_core_for_as_long_as_they_share_it() -> None:
    """Three scans share the core with searches, which need a fifth of it."""
    results = simulate(
        "services: {api: {endpoints: {search: [{cpu: exponential(2ms)}], scan: [{cpu: 1500ms}]}}}",
        "traffic: {users: {to: api.search, arrivals: poisson(100/s)},",
        "  batch: {to: api.scan, arrivals: {every: {period: 100s, count: 3, offset: 20s}}}}",
    )
    holder = resources(results)["CPU of api"].holder
    assert holder.flow == "batch" and holder.share == pytest.approx(0.8, abs=0.08)


def test_saved_results_have_the_same_tables(tmp_path: Path) -> None:
    results = case("two-overloads")
    results.save(tmp_path / "saved")
    assert tables(sim.load_results(tmp_path / "saved")).grids == tables(results).grids
