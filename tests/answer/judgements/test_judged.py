"""`judge_by` selects the measure that all verdicts and reports put first."""

import pytest

import sim
from sim.answer.judgements.verdicts import verdicts
from sim.core.errors import ScenarioErrors
from sim.experiment.store import save_results
from sim.ui.page.content.difference import change_verdict
from sim.ui.page.content.headline import StateResults, headline
from tests.answer.printed import lines_of

JOB = """
judge_by: %s
run: {duration: 1min, replications: 3}
services: {job: {io: {uniform: {low: 990ms, high: 1010ms}}}}
traffic: {users: {to: job, arrivals: {closed: {users: 1, think: 100ms}}, slo: {latency: 500ms}}}
variants: {plain: {}, slow: {services: {job: {io: 2s}}}}
"""


def results_by(measure: str) -> sim.Results:
    return sim.run(sim.load_text(JOB % measure, "job.yaml"), workers=1)


def test_verdicts_answer_page_and_stored_results_use_the_chosen_measure(tmp_path) -> None:
    results = results_by("{p50: time of a job}")
    verdict, *others = verdicts(results.compare())
    assert verdict.meaning == "worse" and verdict.text.startswith("time of a job rises from 1,000 ms to 2.0")
    assert lines_of(results, "slow")["Answer"].startswith("time of a job 2.0")
    plain, slow = (StateResults(results.only([name])) for name in results.variants)
    assert headline(slow)["text"].startswith("Time of a job 2.0")
    told = change_verdict(plain, slow, "slower")
    assert told["verdict"] == "worse" and told["text"].startswith("time of a job rises from 1,000 ms to 2.0")
    save_results(results, tmp_path)
    assert verdicts(sim.load_results(tmp_path).compare()) == (verdict, *others)


@pytest.mark.parametrize("measure", ["mean", "done", "done_p50", "instance_hours", "lost", "throughput"])
def test_every_kind_of_measure_can_be_chosen(measure: str) -> None:
    results = results_by(measure)
    assert lines_of(results, "slow")["Answer"] and verdicts(results.compare())
    assert change_verdict(*(StateResults(results.only([name])) for name in results.variants), "slower")["text"]


def test_an_invalid_judge_by_is_reported() -> None:
    with pytest.raises(ScenarioErrors, match="did you mean throughput"):
        results_by("thruput")
