"""The text that reports an evaluated claim."""

from dataclasses import replace
from xml.etree import ElementTree

import pytest

from sim.answer.judgements.claims import MARKS, claim_text, junit_xml
from sim.core.statistics import Estimate
from sim.experiment.checking import CheckResult
from sim.experiment.verdicts.judging import ClaimJudgement, Status
from sim.scenario import load_text
from sim.scenario.sections.expectations import parse_claims

pytestmark = pytest.mark.quick

TEXT = "scenario: s\nservices: {api: {cpu: 5ms}}\ntraffic: {u: {to: api, arrivals: poisson(9/s)}}\n"


def judged(claim: str, status: Status, value: Estimate, **given: object) -> ClaimJudgement:
    return ClaimJudgement(parse_claims(claim)[0], "two_zones", status, 40, value, **given)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "judged_claim, sentence",
    [
        (judged("availability >= 99.5%", "holds", Estimate(0.99931)), "availability 99.931 % ≥ 99.5 %"),
        (judged("p99 < 400ms", "fails", Estimate(0.4123)), "p99 412 ms, must be below 400 ms"),
        (judged("p99 < 400ms", "fails", Estimate(0.40004)), "p99 400.04 ms, must be below 400 ms"),
        (
            judged("u.p99 < 400ms", "undecided", Estimate(0.4, 0.391, 0.408)),
            "u.p99 between 391 ms and 408 ms, must be below 400 ms: undecided after 40 runs",
        ),
        (
            judged("p99 < 1s", "fails", Estimate(float("inf"))),
            "p99 infinite, since more than 1 % of the requests failed, must be below 1 s",
        ),
        (
            judged("p50 <= 50% of plain", "holds", Estimate(0.02), base=Estimate(0.05)),
            "p50 20 ms, 40 % of the 50 ms of plain (≤ 50 %)",
        ),
        (
            judged("errors < 50% of plain", "undecided", Estimate(0.1), base=Estimate(0.0)),
            "errors 10 %, must be below 50 % of plain: undecided after 40 runs",
        ),
        (judged("throughput > 90/s", "holds", Estimate(99.96)), "throughput 100/s > 90/s"),
        (judged("throughput > 1k/s", "holds", Estimate(7700.0)), "throughput 7.7k/s > 1k/s"),
        (
            judged("errors < 1%", "undecided", Estimate(0.001), reason="one run tells nothing"),
            "errors 0.1 %, must be below 1 %: undecided after 40 runs (one run tells nothing)",
        ),
    ],
)
def test_wording_of_evaluated_claims(judged_claim: ClaimJudgement, sentence: str) -> None:
    assert claim_text(judged_claim, several=False) == sentence
    assert claim_text(judged_claim, several=True) == f"two_zones: {sentence}"


def test_titles_and_time_ranges_precede_the_claim() -> None:
    judged_claim = judged("errors < 1%", "holds", Estimate(0.0))
    claim = replace(judged_claim.claim, after_s=70.0, title="It recovers")
    assert (
        claim_text(replace(judged_claim, claim=claim), several=True)
        == "It recovers: two_zones, after 70 s: errors 0 % < 1 %"
    )
    part = replace(judged_claim, claim=replace(judged_claim.claim, after_s=0.0, before_s=90.0))
    assert claim_text(part, several=False) == "0 s to 90 s: errors 0 % < 1 %"


def test_junit_counts_an_undecided_claim_as_a_failure() -> None:
    statuses: list[Status] = ["holds", "fails", "undecided"]
    lines = [judged("p99 < 1s", status, Estimate(1.1, 0.9, 1.2)) for status in statuses]
    xml = junit_xml({"a/b.yaml": CheckResult(load_text(TEXT, "b.yaml"), lines, 3.0)})
    suite = ElementTree.fromstring(xml.encode())[0]
    assert {key: suite.get(key) for key in ("name", "tests", "failures", "time")} == {
        "name": "a/b.yaml", "tests": "3", "failures": "2", "time": "3.000",
    }  # fmt: skip
    assert [[failure.get("type") for failure in case] for case in suite] == [[], ["fails"], ["undecided"]]
    assert list(MARKS) == statuses
