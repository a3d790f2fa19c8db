"""On generated systems with jobs and faults, selections agree with pandas on the recorded requests, and add up."""

import numpy as np
import pandas as pd
import pytest

import sim
from sim.engine.observed.flow_periods import RESOLUTION
from tests.marks import slow_except
from tests.validation.pairs.covering import recorded_rows
from tests.validation.pairs.features import Row, format_row, load_tree, matches, merged, tree_of

SYSTEMS, SELECTIONS = 100, 4
RUN = {"duration": "20s", "warmup": "1.5s", "window": "1s", "record": "all", "replications": 2}
COUNTS = ["requests", "ok", "failed", "late", "unfinished"]
PERCENTILES = {"p50": 0.5, "p90": 0.9, "p99": 0.99}


def systems() -> list[Row]:
    rows = [row for row in recorded_rows() if matches(row, ["queue", "step=outbox", "step=send"])]
    rows = [row for row in rows if matches(row, ["fault"])]
    assert len(rows) >= SYSTEMS
    return [rows[index] for index in np.linspace(0, len(rows) - 1, SYSTEMS, dtype=int)]


def check_random_selection(results: sim.Results, requests: pd.DataFrame, random: np.random.Generator) -> None:
    example = requests.iloc[random.integers(len(requests))]
    second = int(example.intended_s)
    from_s, to_s = int(random.integers(0, second + 1)), int(random.integers(second + 1, 21))
    is_chosen = (requests.source == example.source) & requests.intended_s.between(from_s, to_s, "left")
    is_chosen |= (requests.source == example.source) & (requests.intended_s == 20) & (to_s == 20)
    selection = results.select(source=example.source, time=(from_s, to_s))
    if random.random() < 0.5:
        selection = selection.select(flow=f"{example.source} -> {example.endpoint}")
        is_chosen &= requests.endpoint == example.endpoint
    chosen = requests[is_chosen]
    latencies_s = chosen.latency_s[chosen.outcome == "ok"].to_numpy()

    counts = selection.table([*COUNTS, "failed_timeout"], each=True).groupby("measure").value.sum()
    assert counts["ok"] == len(latencies_s)
    assert counts["ok"] + counts["failed"] == (chosen.outcome != "unfinished").sum()
    assert counts["failed_timeout"] == (chosen.outcome == "timeout").sum()

    ranked_s = np.append(latencies_s, [np.inf] * int(counts["failed"] + counts["unfinished"]))
    for name, level in PERCENTILES.items():
        for measure, values_s in ((name, ranked_s), (f"{name}_ok", latencies_s)):
            expected_s = np.quantile(values_s, level - 1e-12, method="inverted_cdf") if len(values_s) else np.nan
            assert selection.table(measure).value.item() == pytest.approx(expected_s, rel=RESOLUTION, nan_ok=True)


def check_periods_add_up(results: sim.Results) -> None:
    selection, keys = results.select(flow=["*", *results.sources]), ["subject", "replication"]
    whole, parts = (
        selection.table([*COUNTS, "throughput", "mean"], every=every, each=True)
        .pivot(index=[*keys, "from_s", "to_s"], columns="measure", values="value")
        .reset_index()
        .eval("completed = throughput * (to_s - from_s) \n latency_s = mean * ok")
        for every in (None, "3s")
    )
    assert (parts[COUNTS] >= 0).all(axis=None) and len(parts) == 7 * len(whole)
    whole, parts = (table.groupby(keys).sum() for table in (whole, parts))
    pd.testing.assert_frame_equal(parts[COUNTS], whole[COUNTS], check_exact=True)
    pd.testing.assert_frame_equal(parts[["completed", "latency_s"]], whole[["completed", "latency_s"]])

    flows = results.flows(each=True).query("kind == 'job'").groupby("flow")
    jobs = results.select(flow=list(flows.groups)).table(["backlog", "killed", "redelivered"], every="3s", each=True)
    by_flow = jobs.groupby(["measure", "subject"]).value
    assert by_flow.max()["backlog"].fillna(0.0).tolist() == pytest.approx(flows.backlog_s.max().tolist())
    for name in ("killed", "redelivered"):
        assert by_flow.sum()[name].tolist() == flows[name].sum().tolist()


@pytest.mark.parametrize("number", slow_except(range(SYSTEMS), [39, 61, 63, 64, 65, 66, 68, 86, 87, 88, 89, 90]))
def test_selections_agree_with_the_recorded_requests(number: int) -> None:
    row = systems()[number]
    print(format_row(row))
    results = sim.run(load_tree(merged(tree_of(row), {"run": RUN})), workers=1)
    requests = results.requests().query("1.5 <= intended_s <= 20")
    random = np.random.default_rng(number)
    for _ in range(SELECTIONS):
        check_random_selection(results, requests, random)
    check_periods_add_up(results)
