"""Each measure has the same name and the same value in tables, plots, comparisons, sweeps and claims."""

import math
import re
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

import pytest

import sim
from sim.answer.judgements.claims import claim_sentence
from sim.engine.measures import MEASURES
from sim.engine.measures.names import claim_name, claim_names
from sim.experiment.selection.readers import LONG_RUN_MEASURES
from sim.experiment.verdicts.judging import judge_all_claims, judge_claim
from sim.scenario.sections.expectations import parse_claims

SYSTEM = """
run: {duration: 16s, warmup: 2s, replications: 3}
registry: {etcd: {lease: 2s}}
nodes: {app: {count: 3, cores: 4}}
stores: {mq: {rabbitmq: {queues: {jobs: {}}}}}
services:
  web:
    nodes: app
    concurrency: {threads: {workers: 8}}
    endpoints: {page: [{cpu: 1ms}, {call: api, timeout: 200ms}], upload: [{publish: mq.jobs}]}
  api: {nodes: app, instances: 3, cpu: exponential(10ms)}
  worker: {nodes: app, consume: {mq.jobs: {prefetch: 1}}, endpoints: {resize: [{io: 30ms}]}}
traffic:
  users: {to: {web.page: 70%, web.upload: 30%}, arrivals: poisson(60/s), slo: {latency: 30ms, availability: 90%}}
failures: {api dies: {crash: api-2, at: 5s, for: 5s}}
variants:
  plain: {}
  slower: {services.api.cpu: exponential(15ms)}
"""
SUBJECTS = {
    "users": {"source": "users"},
    "web.page": {"flow": "web.page"},
    "worker.resize": {"flow": "worker.resize"},
    "api": {"service": "api"},
    "api-1": {"instance": "api-1"},
    "web.page -> api": {"call": "web.page -> api"},
    "workers of web": {"resource": "workers of web"},
}
WITH_NUMBERS = ("p90", "p99.9", "p75_ok", "done_p90", "within_20ms")
VIEWS = ("table", "plot", "comparison", "sweep table", "sweep plot", "claim")
NOT_IN_THIS_SYSTEM = {"hit_ratio", "desired_instances", "connections", "dropped_handshakes"}
"""The measures of components that need a cache, an autoscaler or TCP."""
TOO_RARE = ("p999", "p99.9", "p999_ok", "done_p999")
"""A comparison withholds these percentiles, because fewer than ten requests lie beyond them."""
CHUNKS = 4


class Case(NamedTuple):
    subject: str
    measure: str


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return sim.run(sim.load_text(SYSTEM, "shop.yaml"), workers=1)


@pytest.fixture(scope="module")
def sweep():
    """Its first point is the system as it is."""
    return sim.sweep(sim.load_text(SYSTEM, "shop.yaml"), {"run.load": ["100%", "50%"]}, variants=["slower"], workers=1)


@pytest.fixture(scope="module")
def cases(results) -> list[Case]:
    """Return each name that `select` accepts, with the first subject that has it."""
    found: dict[str, Case] = {}
    for subject, keywords in SUBJECTS.items():
        selection = results.select(**keywords)
        names = [*selection.measures, *selection._readers[0].whole_run_measures]
        for name in [*names, *WITH_NUMBERS, *LONG_RUN_MEASURES] if subject == "users" else names:
            found.setdefault(name, Case(subject, name))
    return list(found.values())


def values_in_views(results, comparison, sweep, case: Case) -> Iterator[tuple[str, float]]:
    """Yield the value of the variant `slower` in each view."""
    keywords, (subject, name) = SUBJECTS[case.subject], case
    selection = results.select(variant="slower", **keywords)
    yield "table", selection.table(name).value.item()
    yield "comparison", comparison.of("slower", subject, name).other.value
    yield "sweep table", sweep.select(**keywords).table(name).value[0]

    (row,) = selection._rows(name, None)
    axes = selection.plot(name).axes[0]
    assert row.measure.title in " ".join(f"{axes.get_xlabel()} {axes.get_ylabel()}".split())
    assert claim_name(name).replace("_", " ") in row.measure.title.replace("_", " ").replace("p99.9", "p999")
    yield "plot", row.estimate.value

    measured, measure = sweep.select()._measured(f"{subject}.{name}")
    assert " ".join(sweep.plot(f"{subject}.{name}").axes[0].get_ylabel().split()).startswith(measure.title)
    yield "sweep plot", next(iter(measured.points[0].estimates.values()))[measure.name].value

    limit = {"time": "1s", "rate": "1/s", "share": "50%", "count": "1"}[row.measure.unit]
    owner = "" if row.measure.shared and subject == "users" else f"{subject}."
    (claim,) = parse_claims(f"{owner}{name} < {limit}")
    yield "claim", judge_claim(results, claim, "slower").value.value


def test_the_walk_covers_every_measure(cases) -> None:
    walked = {case.measure for case in cases}
    built_in = {name for name, measure in claim_names().items() if type(measure).__module__.startswith("sim.engine")}
    assert built_in - walked == NOT_IN_THIS_SYSTEM
    assert all(measure.claim for measure in MEASURES.values() if type(measure).__module__.startswith("sim."))
    assert len(walked) >= 150


@pytest.mark.slow
@pytest.mark.parametrize("chunk", range(CHUNKS))
def test_every_view_accepts_every_measure(results, sweep, cases, chunk: int) -> None:
    comparison, checks, different = results.compare(), Counter[str](), {}
    for case in cases[chunk::CHUNKS]:
        values = dict(values_in_views(results, comparison, sweep, case))
        checks.update(values.keys())
        expected = dict.fromkeys(VIEWS, values["table"]) | (
            {"comparison": math.nan} if case.measure in TOO_RARE else {}
        )
        if values != pytest.approx(expected, nan_ok=True):
            different[case] = values
    assert not different
    assert checks == dict.fromkeys(VIEWS, len(cases[chunk::CHUNKS]))


def test_select_accepts_each_measure_of_the_summary(results) -> None:
    summary = results.summary().loc["slower", "users"]
    names = [name for name in summary.index if name in MEASURES]
    assert {"answered_share", "window_availability"} <= set(names)
    for name in (name for name in names if not math.isnan(summary[name])):
        assert results.select(variant="slower").table(name).value.item() == pytest.approx(summary[name]), name
    assert all(name in sim.Results.summary.__doc__ for name in ("answered_share", "window_availability"))


def test_a_sweep_lists_the_measures_and_subjects_of_its_points(results, sweep) -> None:
    assert sweep.select().measures == results.select().measures
    assert sweep.select(service="*").subjects == results.select(service="*").subjects


def test_a_measure_outside_the_scorecard_gets_its_own_verdict(results) -> None:
    comparison = results.compare()
    assert comparison.of("slower", "users", "late_share").meaning == "worse"
    assert comparison.of("slower", "api", "utilization").verdict == "differs"
    assert comparison.of("slower", "", "elections").difference.value == 0.0
    assert results.select(fault="api dies").compare().of("slower", "users", "late").difference.value > 0.0
    with pytest.raises(sim.DsimError, match="did you mean late_share"):
        comparison.of("slower", "users", "late_shar")


@pytest.mark.parametrize(
    "text, status",
    [
        ("detect_s < 10s", "holds"),
        ("detect_s < 100ms", "fails"),
        ("late_share < 60%", "holds"),
        ("worker.resize.waiting < 20.5", "holds"),
        ("api.utilization < 90%", "holds"),
        ("api.utilization < 1%", "fails"),
        ("api.utilization > 110% of plain", "holds"),
        ("workers of web.saturated < 10s", "holds"),
        ("downtime < 1min", "fails"),
        ("nobody.utilization < 90%", "fails"),
    ],
)
def test_a_scenario_can_claim_any_measure(text: str, status: str) -> None:
    expect = f'expect: [{{variant: slower, that: "{text}"}}]'
    results = sim.run(sim.load_text(SYSTEM + expect, "shop.yaml"), workers=1)
    (judged,) = judge_all_claims(results)
    assert judged.status == status
    assert claim_sentence(judged).removeprefix("long-run ").startswith(re.split(" [<>]", text)[0])
    assert "slower" in str(results.compare()) and results.plot().axes


@pytest.mark.parametrize(
    "text, message",
    [
        ("utilization < 80%", "write e.g. api.utilization < 80%"),
        ("users.killed < 1", "only for flows of jobs"),
        ("web.page.cost < 1", "flows do not have it"),
        ("users.detect_s < 1s", "write detect_s < 1s"),
    ],
)
def test_a_claim_about_the_wrong_kind_of_subject_is_refused(text: str, message: str) -> None:
    with pytest.raises(sim.DsimError, match=message):
        sim.load_text(f'{SYSTEM}expect: ["{text}"]', "shop.yaml")
