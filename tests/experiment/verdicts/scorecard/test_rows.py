"""Which rows a scorecard has, and what the front ends say about them, on small simulated systems."""

import re
from functools import cache

import pytest

import sim
from sim.answer import Overview
from sim.answer.findings.queues import summarize_queues
from sim.answer.judgements.outcome import outcome_sentence
from sim.experiment.verdicts.judging import judge_claim
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict
from sim.scenario.sections.expectations import parse_claims
from sim.ui.report import comparison_document
from sim.ui.report.commands.sweep import sweep_sentences
from sim.ui.report.finding.selection import plan_picture
from tests.answer.recomputed import printed_text

JOBS = """
run: {duration: 12s, warmup: 2s, replications: 3}
stores: {bus: {rabbitmq: {queues: {rows: {}, alerts: {}, urgent: {}}}}}
services:
  api: {steps: [{cpu: 1ms}, {publish: bus.rows}, {publish: bus.alerts}]}
  archiver: {io: 500ms, consume: {bus.rows: {}}}
  alerter: {io: 50ms, consume: {bus.alerts: {}}}
traffic: {devices: {to: api, arrivals: poisson(50/s)}}
"""
BUSY = """
run: {duration: 22s, warmup: 2s, replications: 5}
services: {web: {cores: 1, steps: [{cpu: exponential(9ms)}]}}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
"""
SLOWER_ALERTS = "services.alerter.io: 150ms"


@cache
def run(system: str, change: str = "", more: str = "") -> sim.Results:
    variants = f"variants: {{today: {{}}, other: {{{change}}}}}\n" if change else ""
    return sim.run(sim.load_text(system + variants + more, "s.yaml"), workers=1)


def verdict(system: str, change: str, more: str = "") -> OverallVerdict:
    return run(system, change, more).compare().overall["other"]


def differing(found: OverallVerdict) -> set[str]:
    return {cell.flow for cell in found.cells if cell.state != "same"}


@pytest.mark.quick
def test_a_slower_consumer_is_worse_beside_a_slow_one() -> None:
    found = verdict(JOBS, SLOWER_ALERTS)
    assert (found.word, differing(found)) == ("worse", {"bus.alerts → alerter.main"})
    assert re.fullmatch(r"p\d\d for “bus.alerts → alerter.main” rises from 5\d.\d ms to 15\d ms", found.text)


@pytest.mark.slow
def test_every_front_end_shows_that_cell() -> None:
    results = run(JOBS, SLOWER_ALERTS)
    comparison = results.compare()
    assert re.search(r"bus.alerts → alerter.main +throughput.*? p50 +5\d.\d ms +15\d ms +worse", str(comparison), re.S)
    assert "alerter.main" in comparison._repr_html_()
    table = comparison.scorecard()
    assert set(table.query("state != 'same'").flow) == {"bus.alerts → alerter.main"}
    assert len(comparison_document(results, comparison)["comparison"]["scorecard"]) == len(table)
    indicators = plan_picture(results, comparison, results.sources).indicators
    assert "alerter.main" in indicators[0].label and "alerter.main" in Overview(results, comparison).headline.text


def test_a_job_that_moves_to_another_queue_keeps_its_row() -> None:
    moved = "services.api.steps.2.publish: bus.urgent, services.alerter.consume: {bus.urgent: {}}"
    found = verdict(JOBS, f"{moved}, {SLOWER_ALERTS}")
    assert found.word == "worse" and found.leading_cells[0].flow_after == "bus.urgent → alerter.main"


def test_work_without_a_counterpart_shows_in_the_time_until_all_is_done() -> None:
    inline = "services.api.steps: [{cpu: 1ms}, {io: 100ms}, {publish: bus.alerts}], services.archiver: null"
    found = verdict(JOBS, inline)
    assert found.word == "trade-off" and "until all work is done" in found.gains[0].text


def test_a_heavy_report_is_no_gain() -> None:
    report = "services.report: {io: 1ms}, traffic.analysts: {to: report, arrivals: poisson(500/s)}"
    assert verdict(BUSY, report, "expect: [p50 < 1s, p99 < 1s]").word == "equal"


@pytest.mark.quick
def test_the_survivors_of_a_failing_flow_are_no_gain() -> None:
    found = verdict(BUSY, "services.web.steps: [{fail: 30%}, {cpu: exponential(9ms)}]")
    assert found.word == "worse" and not found.gains
    assert {cell.state for cell in found.cells if cell.topic == "latency"} == {"not counted"}


@pytest.mark.parametrize("rate, highest", [(100, "p99"), (5, "p95"), (1.5, "p90"), (0.5, "p50")])
def test_a_small_flow_has_the_highest_percentile_that_all_runs_support(rate: float, highest: str) -> None:
    found = verdict(BUSY.replace("poisson(100/s)", f"constant({rate}/s)"), "services.web.steps: [{io: 1s}]")
    assert max(cell.label for cell in found.cells if cell.label.startswith("p")) == highest
    assert found.word == "worse"


@pytest.mark.quick
def test_questions_come_first_but_do_not_hide_other_rows() -> None:
    found = verdict(JOBS, SLOWER_ALERTS, "judge_by: mean\nexpect: [archiver.main.p95 < 1s]")
    assert [(cell.flow, cell.label) for cell in found.cells[:2]] == [
        ("devices", "mean latency"),
        ("bus.rows → archiver.main", "p95"),
    ]
    assert found.word == "worse"


@pytest.mark.slow
def test_write_through_is_no_worse_than_losing_updates() -> None:
    found = sim.run("write_behind", workers=1).compare().overall["write_through"]
    assert found.word == "trade-off" and found.gains[0].text.startswith("lost updates fall")


@pytest.mark.quick
def test_a_cost_has_its_currency() -> None:
    results = run(BUSY, "services.web.instances: 2", "prices: {currency: USD, core: 0.04/h}")
    assert re.search(r"monthly cost rises from \S+ USD to \S+ USD", results.compare().overall["other"].text)


def test_milliseconds_of_backlog_are_no_harm() -> None:
    results = run("""
run: {duration: 3s, warmup: 1s, replications: 2}
network: {same_zone: {latency: 1ms}}
nodes: {app: {count: 6, cores: 4}}
stores: {log: {kafka: {nodes: app, topics: {rows: {partitions: 12}}}}}
services:
  api: {nodes: app, instances: 3, steps: [{publish: log.rows}]}
  writer: {nodes: app, instances: 3, cpu: 10us, consume: {log.rows: {commit: after}}}
traffic: {devices: {to: api, arrivals: poisson(6000/s), key: uniform(50000)}}
""")
    assert summarize_queues(results, "baseline")[0].longest > 20
    assert not re.search("Outcome  (?!availability 100 %)|backlog|where jobs|not by the end", printed_text(results))


def test_the_backlog_is_labelled_as_that_of_the_worst_run_and_its_claim_takes_the_mean() -> None:
    results = run(JOBS.replace("{bus.rows: {}}", "{bus.rows: {prefetch: 15}}"), more="expect: [backlog < 1min]")
    waits_s = results.flows(each=True).backlog_s.groupby("replication").max()
    text = printed_text(results)
    assert f"reaches {waits_s.max():.1f} s in the worst run" in text
    (claim,) = parse_claims("backlog < 1min")
    assert judge_claim(results, claim, "baseline").value.value == pytest.approx(waits_s.mean())
    assert waits_s.mean() < waits_s.max()


def test_a_few_messages_that_wait_for_minutes_are_harm() -> None:
    results = run("""
run: {duration: 20min, replications: 2}
stores: {bus: {rabbitmq: {queues: {mail: {}}}}}
services: {api: {steps: [{publish: bus.mail}]}, mailer: {io: 1s, consume: {bus.mail: {prefetch: 1}}}}
traffic: {users: {to: api, arrivals: constant(1/min)}}
failures: {down: {at: 5min, crash: mailer-1, for: 5min}}
""")
    assert re.search(r"the backlog of bus.mail → mailer.main reaches \d{3} s", outcome_sentence(results, "baseline"))
    assert "down" in sim.why(results)["baseline"].sentence


@pytest.mark.parametrize("waits", [["20ms"], ["20ms", "50ms"]])
def test_a_sweep_names_an_overloaded_point(waits: list[str]) -> None:
    text = """
run: {duration: 8s, warmup: 2s, replications: 3}
stores: {bus: {rabbitmq: {queues: {rows: {}}}}}
services:
  api: {steps: [{publish: bus.rows}]}
  writer: {consume: {bus.rows: {prefetch: 100}}, steps: [{call: store}]}
  store: {steps: [], batch: {size: 10, wait: 20ms, takes: 10ms}}
traffic: {devices: {to: api, arrivals: poisson(200/s)}}
"""
    over = {"services.store.batch.size": [1, 10]} | ({"services.store.batch.wait": waits} if waits[1:] else {})
    first, worse, harm, *_ = sweep_sentences(sim.sweep(sim.load_text(text, "s.yaml"), over, workers=1))
    assert first.startswith("Best: size 10") and worse.startswith("  Worse: 1") and "is overloaded" in harm


def test_advice_names_what_a_cheaper_design_makes_worse() -> None:
    scenario = sim.load_text(JOBS.replace("io: 500ms", "cores: 1, instances: 4, cpu: 18ms"), "s.yaml")
    advice = sim.advise(scenario, "p99 < 1s", "services.archiver.instances=1..4", replications=2, workers=1)
    assert advice.best and "archiver.main" in " ".join(advice.price) and "Price" in " ".join(advice.sentences)


def test_jobs_that_failed_requests_never_published_make_the_others_no_gain() -> None:
    slow = JOBS.replace("io: 50ms, consume: {bus.alerts: {}}", "io: 18ms, consume: {bus.alerts: {prefetch: 1}}")
    found = verdict(slow, "services.api.steps: [{fail: 40%}, {cpu: 1ms}, {publish: bus.rows}, {publish: bus.alerts}]")
    states = {cell.metric: cell.state for cell in found.cells if cell.flow == "bus.alerts → alerter.main"}
    assert found.word == "worse" and states["latency_p50_s"] == states["jobs"] == "not counted"


def test_a_sweep_gives_the_measures_of_the_whole_system_to_no_traffic_class() -> None:
    text = JOBS.replace("traffic: {", "traffic: {staff: {to: admin, arrivals: poisson(5/s)}, ")
    text = text.replace("services:\n", "services:\n  admin: {io: 5ms}\n") + "prices: {core: 0.04/h}\n"
    sentences = sweep_sentences(sim.sweep(sim.load_text(text, "s.yaml"), {"services.api.instances": [1, 2]}, workers=1))
    labels = [one.partition(":")[0] for one in sentences if "monthly cost rises" in one and not one.startswith(" ")]
    assert labels == ["whole system"]
