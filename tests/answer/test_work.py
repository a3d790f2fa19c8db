"""An output computes only what it shows, and each figure once. These tests count calls; none of them is timed."""

from collections import Counter
from collections.abc import Sequence
from io import StringIO
from unittest.mock import Mock

import numpy as np
import pytest
from rich.console import Console

import sim
from sim.answer import diagnosis
from sim.core.statistics import samples
from sim.engine.measures import MEASURES, MeasureInput
from sim.engine.measures.flow_input import RunPart
from sim.engine.observed import collapse
from sim.engine.observed.outline import ServiceOutline
from sim.experiment import Results
from sim.experiment.selection import resource_use, resources
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.flows import FlowInRun
from sim.experiment.selection.windowed import Measures
from sim.experiment.verdicts import concerns
from sim.scenario.analysis import operational
from sim.scenario.analysis.overload import overload_sentences
from sim.scenario.diagnostics import ineffective_policies
from sim.ui.report import print_comparison, print_summary

SCENARIO = """\
run: {duration: 20s, warmup: 2s, replications: 2}
services:
  api: {instances: 2, concurrency: {threads: {workers: 4}}, steps: [{cpu: exponential(2ms)}, {call: db}]}
  db: {instances: 2, cpu: exponential(5ms)}
traffic: {users: {to: api, arrivals: poisson(200/s), timeout: 300ms, retry: {attempts: 2}}}
failures: {slow db: {at: 8s, slow: db, factor: 0.2, for: 4s}}
variants: {small: {}, large: {services.db.instances: 3}}
"""


@pytest.fixture
def results() -> Results:
    return sim.run(sim.load_text(SCENARIO, "work.yaml"), workers=1)


def spy_on(monkeypatch: pytest.MonkeyPatch, module: object, name: str) -> Mock:
    spy = Mock(wraps=getattr(module, name))
    monkeypatch.setattr(module, name, spy)
    return spy


def test_an_output_without_causes_ranks_no_candidates(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    spy, console = spy_on(monkeypatch, diagnosis, "rank_candidates"), Console(file=StringIO())
    print_summary(results, console, full=True)
    print_comparison(results, results.compare(), console, full=True)
    assert not spy.called


def test_the_cores_of_a_service_are_measured_once_in_each_run(
    results: Results, monkeypatch: pytest.MonkeyPatch
) -> None:
    readings, cpu_use = Counter[object](), resource_use.cpu_use

    def counted(service: ServiceOutline, instances: Sequence[str], activity: Activity) -> Measures:
        if tuple(instances) == service.all_instances:
            readings[activity.run.variant, activity.run.replication, service.name] += 1
        return cpu_use(service, instances, activity)

    monkeypatch.setattr(resource_use, "cpu_use", counted)
    print_comparison(results, results.compare(), Console(file=StringIO()))
    assert set(readings.values()) == {1}


def test_the_resources_of_the_same_runs_are_listed_once(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    spy = spy_on(monkeypatch, resources, "_find_families")
    print_comparison(results, results.compare(), Console(file=StringIO()), full=True)
    listed = Counter(tuple((run.variant, run.replication) for run in call.args[0]) for call in spy.call_args_list)
    assert set(listed.values()) == {1}


def test_a_variant_is_analysed_once(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    spy, scenario = spy_on(monkeypatch, operational, "OperationalAnalysis"), results.scenario
    assert scenario is not None
    ineffective_policies(scenario.resolve("small"))
    overload_sentences(scenario, ["small"])
    results.outlook("small")
    assert spy.call_count == 1


def test_the_rows_of_a_scorecard_share_the_list_of_concerns(monkeypatch: pytest.MonkeyPatch) -> None:
    spy = spy_on(monkeypatch, concerns, "concerns")
    assert [concerns.is_of_data(name) for name in ("lost_writes", "restarts", "doubled")] == [True, False, True]
    assert spy.call_count <= 1


def test_ineffective_policies_are_found_without_a_whole_explanation(monkeypatch: pytest.MonkeyPatch) -> None:
    model = sim.load_text(
        SCENARIO.replace("timeout:", "balance: ring_hash, deadline: 1s, timeout:"), "work.yaml"
    ).resolve("small")
    expected = operational.explain(model).idle
    monkeypatch.delattr(operational.OperationalAnalysis, "explanation")
    assert ineffective_policies(model) == expected
    assert expected


def test_a_comparison_merges_the_periods_of_a_flow_once(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    merged, merge = Counter[tuple[FlowInRun, bytes, bool]](), FlowInRun._merge_part

    def counted(flow: FlowInRun, periods: np.ndarray, *, with_all_work: bool) -> RunPart:
        merged[flow, periods.tobytes(), with_all_work] += 1
        return merge(flow, periods, with_all_work=with_all_work)

    monkeypatch.setattr(FlowInRun, "_merge_part", counted)
    print_comparison(results, results.compare(), Console(file=StringIO()), full=True)
    assert set(merged.values()) == {1}


def test_a_comparison_judges_the_end_of_each_run_once(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    spy = spy_on(monkeypatch, collapse, "_judge_traffic")
    print_comparison(results, results.compare(), Console(file=StringIO()))
    assert spy.call_count == len(results.runs)


def test_a_percentile_is_estimated_once(results: Results, monkeypatch: pytest.MonkeyPatch) -> None:
    spy = spy_on(monkeypatch, samples, "pooled_quantile")
    inputs = [MeasureInput(results.of("small"), ["users"]) for _ in range(2)]
    first, second = (MEASURES["latency_p50_s"].samples(one).estimate() for one in inputs)
    assert first == second
    assert spy.call_count == 1
