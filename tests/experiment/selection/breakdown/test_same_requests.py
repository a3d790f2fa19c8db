"""Below a verdict, both variants have the same requests, and a row says how many calls it sums."""

import math
from dataclasses import replace
from functools import cache
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import sim
from sim.answer.tables.breakdown_tables import shown_rows
from sim.answer.tables.breakdowns import cells_to_explain, explain_cell, verdict_breakdowns
from sim.engine.recording import paths
from sim.experiment.selection.breakdown.rows import Rows
from sim.model.reporting import waits

LINKS = """
run: {duration: 30s, warmup: 2s, replications: 3}
nodes: {app: {count: 6, cores: 1, zones: [a, b, c]}}
network:
  across_zones: {latency: 1ms, bandwidth: 1Gbps}
  between: [{zones: [a, b], latency: 1ms, bandwidth: 45Mbps}]
services: {api: {nodes: app, instances: 6, cpu: exponential(10ms), response: 100kB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(150/s)}}
variants:
  thin: {}
  wide: {network.between: [{zones: [a, b], latency: 1ms, bandwidth: 1Gbps}]}
"""
CHECKOUT = """
run: {duration: 30s, warmup: 2s, replications: 5}
judge_by: p99
stores: {db: postgres}
services:
  api: {steps: [{cpu: exponential(2ms)}, {lock: {store: db, key: stock, steps: [{call: payments}]}}]}
  payments: {io: exponential(30ms)}
traffic: {buyers: {to: api, arrivals: poisson(20/s), key: uniform(1000)}}
variants: {many_items: {}, one_item: {traffic.buyers.key: uniform(1)}}
"""
STEPS = """
run: {duration: 20s, warmup: 1s, replications: 4}
services:
  api: {steps: [{call: auth}, {call: db}]}
  auth: {io: exponential(10ms)}
  db: {io: exponential(10ms)}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
"""


def simulate(text: str, **keys: object) -> sim.Results:
    return sim.run(sim.load_text(text, "case.yaml", keys), workers=1)


@cache
def checkout() -> sim.Results:
    return simulate(CHECKOUT)


def explained(results: sim.Results, metric: str = "") -> Rows:
    comparison, variant = results.compare(), results.variants[1]
    cells = comparison.overall[variant].cells if metric else cells_to_explain(comparison.overall[variant])
    cell = next(cell for cell in cells if metric in ("", cell.metric))
    return explain_cell(results, comparison, variant, cell)[1]


def difference_at(rows: Rows, place: str, activity: str) -> float:
    row = [(label.place, label.activity) for label in rows.labels].index((place, activity))
    return rows.difference(list(rows.values)[1], row).value


@pytest.mark.parametrize("measure", ["mean", "p50", "p99"])
def test_a_wider_link_saves_no_computing(measure: str) -> None:
    rows = explained(simulate(LINKS, judge_by=measure))
    assert rows.labels[0].activity == waits.NETWORK
    assert abs(difference_at(rows, "api", waits.COMPUTING)) < 0.05 * abs(rows.difference("wide", 0).value)


@pytest.mark.slow
def test_in_a_tail_a_step_that_has_not_changed_takes_exactly_as_long() -> None:
    rows = explained(checkout())
    assert rows.cohort.description == "mean of the slowest 1 % of either variant"
    assert rows.labels[0].activity == waits.LOCK
    assert difference_at(rows, "payments", waits.IO) == pytest.approx(0.0, abs=1e-8)


@pytest.mark.parametrize("measure, share", [("p95", "5 %"), ("p99_ok", "1 %"), ("p99.9", "0.1 %")])
def test_the_tail_is_that_of_the_percentile_that_judges(measure: str, share: str) -> None:
    text = STEPS + "variants: {today: {}, worse: {services.db.io: exponential(30ms)}}"
    rows = explained(simulate(text, judge_by=measure, **{"run.duration": "30s", "run.replications": 16}))
    assert rows.cohort.description == f"mean of the slowest {share} of either variant"


def test_a_total_has_no_interval_that_could_contradict_the_verdict() -> None:
    (table,) = verdict_breakdowns(checkout(), checkout().compare())["one_item"]
    assert table.rows[-1][0] == "total" and "±" not in table.rows[-1][-1] and "±" in table.rows[0][-1]


def test_select_gives_the_rows_below_the_verdict_also_from_a_folder(tmp_path: Path) -> None:
    checkout().save(tmp_path / "checkout")
    table = sim.load_results(tmp_path / "checkout").select().breakdown("paired p99").table()
    for variant, estimates in explained(checkout()).values.items():
        assert table[table.variant == variant].value.tolist() == estimates[0].tolist()


def recorded_latencies_s(results: sim.Results) -> pd.DataFrame:
    """Return the measured requests that succeed in both variants, with a column for each."""
    requests = results.requests()
    successes = requests[(requests.outcome == "ok") & requests.intended_s.between(1.0, 20.0)]
    return successes.pivot_table("latency_s", ["replication", "index"], "variant", observed=True).dropna()


def test_the_totals_agree_with_the_recorded_requests() -> None:
    text = STEPS + "variants: {today: {}, worse: {services.db.io: exponential(20ms), services.db.fail: 20%}}"
    results = simulate(text, **{"run.record": "all"})
    both = recorded_latencies_s(results)
    is_slow = (both.rank(ascending=False) <= 0.05 * len(both)).any(axis=1)
    # The request at the percentile itself counts in part.
    for cohort, expected, tolerance in (("paired", both, 1e-6), ("paired p95", both[is_slow], 0.005)):
        totals = results.select().breakdown(cohort).table().groupby("variant").value.sum()
        assert totals.to_dict() == pytest.approx(expected.mean().to_dict(), rel=tolerance)


def test_a_new_service_keeps_its_place_unless_it_only_takes_over_work() -> None:
    def first_place(auth: str, audit: str) -> str:
        steps = "[{call: auth}, {call: db}, {call: audit}]"
        changes = f"{{services.api.steps: {steps}, services.auth.io: {auth}, services.audit: {{io: {audit}}}}}"
        return explained(simulate(STEPS + f"variants: {{today: {{}}, audited: {changes}}}")).labels[0].place

    assert first_place("exponential(10ms)", "20ms") == "audit"
    assert first_place("1ms", "13ms") == ""


def test_requests_that_fail_early_do_not_make_later_steps_look_faster() -> None:
    text = STEPS + "variants: {today: {}, worse: {services.auth.io: exponential(20ms), services.auth.fail: 30%}}"
    rows = explained(simulate(text), "latency_mean_s")
    assert rows.cohort.description == "mean of those that succeed in every variant"
    assert difference_at(rows, "db", waits.IO) == pytest.approx(0.0, abs=1e-8)


def test_a_percentile_that_only_failures_have_moved_is_explained_by_them() -> None:
    text = STEPS + "variants: {today: {}, worse: {services.auth.fail: 20%}}"
    rows = explained(simulate(text), "latency_p50_s")
    assert rows.cohort is None and rows.labels[0].place == "auth"


@pytest.mark.parametrize(
    "keys",
    [
        "traffic.users.arrivals: {closed: {users: 5, think: 50ms}}\nvariants: {a: {}, b: {services.db.io: 40ms}}",
        "variants: {a: {}, b: {services.db.io: 40ms, traffic.users.arrivals: poisson(60/s)}}",
    ],
    ids=["closed loop", "other arrivals"],
)
def test_requests_that_cannot_be_paired_get_the_mean_of_all(keys: str) -> None:
    *override, variants = keys.splitlines()
    results = simulate(STEPS + variants, judge_by="p99", **dict(line.split(": ", 1) for line in override))
    assert explained(results).cohort.description == "mean"
    assert "cannot be paired" in results.select().breakdown("paired p99").notes[0]


def test_a_tail_with_too_few_traced_requests_is_widened() -> None:
    breakdown = checkout().select().breakdown("paired p99.99")
    assert "slowest 1 %" in breakdown.notes[0] and breakdown.table().traced.min() >= 20


def test_equally_slow_requests_share_the_tail() -> None:
    """Before, all requests take 10 ms, so any 1 % of them are the slowest. After, 5 % take 110 ms."""
    steps = "[{io: 10ms}, {choose: [{weight: 95%, steps: [{io: 0ms}]}, {weight: 5%, steps: [{io: 100ms}]}]}]"
    text = STEPS + f"variants: {{a: {{services.api.steps: [{{io: 10ms}}]}}, b: {{services.api.steps: {steps}}}}}"
    totals = simulate(text).select().breakdown("paired p99").table().groupby("variant").value.sum()
    assert totals["b"] - totals["a"] == pytest.approx(0.1 * 0.01 / (0.01 + 0.95 * 0.01), rel=0.02)


def test_runs_that_keep_different_shares_still_have_the_same_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(paths, "KEPT_PER_RUN", 1000)
    text = STEPS + "variants: {a: {}, b: {services.db.cpu: 5ms, services.db.fail: 1%}}"
    results = simulate(text)
    for run in results.runs:
        kept = run._path_totals.followed
        assert len(kept.index) + len(kept.entry_s) < 1010
        assert kept.weight.sum() == pytest.approx(run._path_totals.items.sum(), rel=0.05)
        assert np.add.reduceat(kept.entry_s, kept.entries.cumsum() - kept.entries) == pytest.approx(kept.latency_s)
    assert difference_at(explained(results, "latency_mean_s"), "auth", waits.IO) == pytest.approx(0.0, abs=1e-8)


# The number of calls

QUERIES = """
run: {duration: 10s, warmup: 1s, replications: 3}
network: {same_zone: {latency: 1ms}}
services:
  api: {steps: [{repeat: {times: 50, steps: [{cpu: 0.1ms}, {call: db}]}}]}
  db: {steps: [{io: 0.2ms}, {call: disk}, {io: 0.2ms}, {call: disk}]}
  disk: {io: 0.1ms}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
variants: {each: {}, joined: {services.api.steps: [{cpu: 5ms}, {call: db}]}}
"""


@cache
def queries() -> sim.Results:
    return simulate(QUERIES)


@pytest.mark.parametrize("cohort", ["all", "p50", "paired p90"])
def test_each_row_has_the_number_of_its_calls(cohort: str) -> None:
    table = queries().select().breakdown(cohort).table().query("variant == 'each'")
    own = table[table.activity != waits.CORE]
    assert own.calls.tolist() == pytest.approx(own.place.map({"api": 1, "db": 50, "disk": 100}).tolist())


def test_the_name_of_a_row_gives_its_calls() -> None:
    assert "db: network (latency, from api), 50 calls per request" in str(queries().select(variant="each").breakdown())
    names = [name for name, _ in shown_rows(explained(queries()), 10)]
    assert "db: network (latency, from api), 50 → 1 calls per request" in names and "api: computing" in names


def test_results_without_single_requests_get_the_mean_and_a_note() -> None:
    results = simulate(QUERIES, judge_by="p99")
    for run in results.runs:
        run._path_totals = replace(run._path_totals, calls=None, followed=None)
    assert explained(results).cohort.description == "mean"
    breakdown = results.select().breakdown(replay=False)
    assert all(map(math.isnan, breakdown.table().calls)) and "Latency and bandwidth include all waits" in str(breakdown)
