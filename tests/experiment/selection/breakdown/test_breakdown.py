"""`Selection.breakdown` and `Selection.waterfall` add up to what `select` measures, for any subject and period."""

from functools import cache
from pathlib import Path

import pandas as pd
import pytest

import sim
from sim.core.errors import DsimError
from sim.experiment.selection.breakdown import sources
from sim.model.reporting import waits

SHOP = """
run: {duration: 30s, warmup: 2s, replications: 3}
stores: {bus: {rabbitmq: {queues: {mail: {}}}}, db: postgres}
services:
  api:
    endpoints:
      browse: [{cpu: exponential(1ms)}, {call: stock, timeout: 200ms}]
      order: [{call: db.write}, {call: psp}, {publish: bus.mail}]
  stock: {instances: 2, io: exponential(10ms)}
  psp: {io: 50ms, fail: 10%}
  mailer: {io: 300ms, consume: {bus.mail: {prefetch: 1}}}
traffic:
  users: {to: api.browse, arrivals: poisson(300/s)}
  buyers: {to: api.order, arrivals: poisson(2/s)}
failures: {freeze: {pause: stock-1, at: 10s, for: 4s}}
variants: {today: {}, slow_psp: {services.psp.io: 80ms}}
"""
SELECTIONS = {
    "traffic classes": {},
    "a job": {"flow": "mailer.main"},
    "a period": {"source": "users", "fault": "freeze"},
    "a call": {"call": "api -> stock"},
    "a service": {"service": "psp"},
    "an instance": {"instance": "stock-2"},
}


@cache
def shop() -> sim.Results:
    return sim.run(sim.load_text(SHOP, "shop.yaml"), workers=1)


@pytest.fixture
def no_replays(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sources, "replay", lambda *_: pytest.fail("a run was replayed"))


def totals(rows: pd.DataFrame) -> dict[tuple[str, str], float]:
    return {key: total for key, total in rows.groupby(["subject", "variant"]).value.sum().items() if total}


def pooled(selection, share_or_mean: str, count: str) -> dict[tuple[str, str], float]:
    """Return a measure of all items of all runs together, which is what a breakdown divides."""
    runs = selection.table([share_or_mean, count], each=True)
    runs = runs.pivot_table("value", ["subject", "variant", "replication"], "measure")
    sums = (runs[share_or_mean] * runs[count]).groupby(["subject", "variant"]).sum()
    return {key: value for key, value in (sums / runs[count].groupby(["subject", "variant"]).sum()).items() if value}


@pytest.mark.parametrize("name", SELECTIONS)
def test_the_rows_add_up_to_the_mean_and_the_failures_to_the_errors(name: str) -> None:
    selection = shop().select(**SELECTIONS[name])
    breakdown = selection.breakdown("successful")
    # Calls and servers count work when it ends, and a breakdown when its request began.
    tolerance = 0.01 if SELECTIONS[name].keys() & {"call", "service", "instance"} else 1e-6
    assert totals(breakdown.table()) == pytest.approx(pooled(selection, "mean", "ok"), rel=tolerance)
    assert totals(breakdown.failures()) == pytest.approx(pooled(selection, "errors", "requests"), rel=3 * tolerance)
    for by in ("activity", "place"):
        assert totals(breakdown.table(by)) == pytest.approx(totals(breakdown.table()))


@pytest.mark.parametrize("percentile", ["p50", "p90"])
def test_the_rows_at_a_percentile_add_up_to_it(percentile: str) -> None:
    selection = shop().select(source="users")
    measured = totals(selection.table(percentile))
    assert totals(selection.breakdown(percentile).table()) == pytest.approx(measured, rel=0.01)


def test_a_percentile_among_the_failures_has_a_note_and_no_figure() -> None:
    breakdown = shop().select(source="buyers", variant="today").breakdown("p99")
    assert breakdown.table().value.isna().all() and "falls among the failures" in breakdown.notes[0]


@pytest.mark.usefixtures("no_replays")
def test_a_rare_flow_is_followed_in_full_beside_a_frequent_one() -> None:
    traced = shop().select(variant="today").breakdown(replay=False).table().groupby("subject").traced.first()
    requests = 3 * shop().select(variant="today").table("requests").set_index("subject").value
    assert traced["buyers"] == round(requests["buyers"]) and traced["users"] < 0.5 * requests["users"]


def test_the_saved_sample_agrees_with_following_every_request() -> None:
    selection = shop().select(source="users", variant="today")
    for cohort in ("all", "slowest", "failed"):
        sampled, full = (selection.breakdown(cohort, replay=replay).table("activity") for replay in (False, True))
        assert full.traced[0] > sampled.traced[0]
        expected = dict(zip(full.activity, full.value, strict=True))
        for activity, value_s in zip(sampled.activity, sampled.value, strict=True):
            assert value_s == pytest.approx(expected.get(activity, 0.0), abs=0.05 * full.value.sum()), (
                cohort,
                activity,
            )


def test_the_difference_is_at_the_change_and_has_a_paired_interval() -> None:
    first = shop().select(source="buyers").breakdown().table().query("variant == 'slow_psp'").iloc[0]
    assert (first.place, first.activity) == ("psp", waits.IO)
    assert (first.difference_low, first.difference_high) == pytest.approx((0.030, 0.030))


def test_failures_have_their_place_and_reason() -> None:
    failures = shop().select(variant="today").breakdown().failures().groupby("subject").first()
    assert failures.place.to_dict() == {"buyers": "psp", "users": "stock"}
    assert "error" in failures.reason["buyers"]
    assert (failures.reason["users"], failures.detail["users"]) == ("timed out", waits.PAUSED)


@pytest.mark.parametrize(
    "fault, activity",
    [
        ("{link_slow: {between: [a, b]}, latency_factor: 1000}", waits.NETWORK),
        ("{partition: [{zone: a}, {zone: b}]}", waits.NO_RESPONSE),
        ("{link_down: {between: [a, b]}}", waits.NO_RESPONSE),
        ("{outage: {zone: b}}", waits.NO_RESPONSE),
    ],
)
@pytest.mark.parametrize("transport", ["ideal", "{tcp: {streams: none}}"])
def test_a_late_response_is_not_a_lost_one(fault: str, activity: str, transport: str) -> None:
    text = f"""
run: {{duration: 10s, warmup: 0s, replications: 1}}
network: {{across_zones: {{latency: 1ms}}, transport: {transport}}}
services: {{api: {{zone: a, steps: [{{call: db, timeout: 500ms}}]}}, db: {{zone: b, io: 1ms}}}}
traffic: {{users: {{to: api, arrivals: poisson(20/s)}}}}
failures: {{fault: {fault[:-1]}, at: 5s}}}}
"""
    first = sim.run(sim.load_text(text, "far.yaml"), workers=1).select().breakdown("failed").table().iloc[0]
    assert (first.place, first.activity) == ("db", activity)


class Teller(sim.Process):
    async def main(self):
        async with self.postgres("db").transaction() as transaction:
            await transaction.put("orders", 1, {"cents": 1})
        await self.call("psp", "main")


def test_the_last_call_of_a_process_is_followed() -> None:
    text = """
run: {duration: 5s, replications: 1}
network: {same_zone: {latency: 1ms}}
stores: {db: postgres}
services: {api: {process: teller}, psp: {io: 50ms}}
traffic: {users: {to: api.main, arrivals: constant(5/s)}}
"""
    rows = sim.run(sim.load_text(text, "teller.yaml"), workers=1).select().breakdown().table("activity")
    times_s = dict(zip(rows.activity, rows.value, strict=True))
    assert times_s[waits.IO] == pytest.approx(0.050) and waits.CODE not in times_s


def test_a_mirrored_call_that_waits_for_a_cut_over_names_that_wait() -> None:
    text = """
run: {duration: 10s, replications: 1}
stores: {bus: {rabbitmq: {queues: {mail: {}}}}}
services:
  front: {steps: [{call: old, mirror: {to: new}}]}
  old: {io: 1ms}
  new: {shards: {count: 2, by: directory}, steps: [{publish: bus.mail}]}
  mailer: {io: 1ms, consume: {bus.mail: {}}}
traffic: {users: {to: front, arrivals: poisson(50/s), keys: {user: uniform(1000)}}}
rollouts: {split: {at: 2s, service: new, reshard: {shards: 3, data: 10MB, pause: 1s}}}
"""
    results = sim.run(sim.load_text(text, "mirror.yaml"), workers=1)
    rows = results.select(flow="mailer.main").breakdown().table()
    assert "resharding" in set(rows.detail) and waits.OTHER not in set(rows.activity)


def test_a_timeout_is_placed_where_most_of_its_time_went() -> None:
    text = """
run: {duration: 5s, replications: 1}
services: {api: {steps: [{call: slow}, {call: last}, {call: slow}, {call: last}]}, slow: {io: 30ms}, last: {io: 25ms}}
traffic: {users: {to: api, arrivals: constant(5/s), timeout: 100ms}}
"""
    failures = sim.run(sim.load_text(text, "late.yaml"), workers=1).select().breakdown().failures()
    assert failures[["place", "reason", "value"]].values.tolist() == [["slow", "timed out", 1.0]]


def test_a_job_has_its_wait_in_the_queue_in_the_breakdown_and_in_its_spans() -> None:
    selection = shop().select(flow="mailer.main", variant="today", replication=0)
    wait_s = selection.breakdown().table().set_index("activity").value[waits.QUEUE]
    assert wait_s > 0.05 and wait_s == pytest.approx(selection.table("wait").value[0], abs=0.002)
    spans = sim.trace(shop(), "today", from_s=2.0, to_s=30.0).spans.query("endpoint == 'mailer.main'")
    assert spans.waited_s.mean() == pytest.approx(wait_s, abs=0.002)


@pytest.mark.slow
@pytest.mark.usefixtures("no_replays")
def test_the_default_output_and_saved_results_need_no_replay(tmp_path: Path) -> None:
    shop().save(tmp_path / "shop")
    loaded = sim.load_results(tmp_path / "shop")
    pd.testing.assert_frame_equal(*(one.select().breakdown(replay=False).table() for one in (shop(), loaded)))
    assert "psp: I/O" in str(loaded.compare()) and "Why: where requests" in str(loaded)


def test_a_sweep_has_a_column_for_each_point() -> None:
    scenario = sim.load_text(SHOP, "shop.yaml", {"traffic.users": None})
    sweep = sim.sweep(scenario, {"services.psp.io": ["10ms", "40ms"]}, variants=["today"], replications=2, workers=1)
    rows = sweep.select(source="buyers").breakdown().table().query("place == 'psp' and activity == 'I/O'")
    assert rows.value.tolist() == pytest.approx([0.010, 0.040])


def test_the_plot_has_a_bar_for_each_row_and_variant() -> None:
    breakdown = shop().select(source="buyers").breakdown()
    (axes,) = breakdown.plot().axes
    widths_ms = [bar.get_width() for bar in axes.patches]
    assert sum(widths_ms) == pytest.approx(1000 * breakdown.table().value.sum())
    assert axes.get_yticklabels()[0].get_text() == "psp: I/O"


def test_a_waterfall_has_the_same_request_and_its_job_in_each_variant() -> None:
    today, slow = shop().select(flow="mailer.main").waterfall("p50").axes
    for axes in (today, slow):
        names = [label.get_text() for label in axes.get_yticklabels()]
        assert names[:2] == ["request", "job mailer.main"] and any("psp" in name for name in names)
    today_ms, slow_ms = (float(axes.texts[0].get_text().split()[0]) for axes in (today, slow))
    assert slow_ms - today_ms == pytest.approx(30.0, abs=0.2)


@pytest.mark.parametrize(
    "use, message",
    [
        (lambda results: results.select().breakdown("median"), "got 'median'; must be all, successful"),
        (lambda results: results.select().breakdown().table(by="service"), "must be row, activity or place"),
        (lambda results: results.select(fault="freeze").breakdown(replay=False), "needs a replay, because"),
        (lambda results: results.select().waterfall(3), "select one with source="),
        (lambda results: results.select(source="buyers").waterfall(10**6), "was not sent between"),
        (lambda results: results.select().waterfall(variant="slow"), "did you mean slow_psp"),
    ],
)
def test_bad_arguments_are_refused(use, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        use(shop())
