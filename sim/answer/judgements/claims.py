"""Format judged claims as sentences (`✗ two_zones: p99 412 ms, must be below 400 ms`) and as JUnit XML for CI."""

__lazy_modules__ = ["sim.experiment.checking"]

import math
import re
from collections.abc import Mapping
from typing import NamedTuple

from sim.core.statistics.samples import FEW_OUTAGES
from sim.core.units import format_duration, format_share
from sim.engine.measures import CLAIMED
from sim.engine.measures.measure import MOST_DIGITS
from sim.experiment import Results
from sim.experiment.checking import CheckResult
from sim.experiment.verdicts.judging import UNSEEN_FAULTS, ClaimJudgement, Status, judge_all_claims
from sim.model.reporting.claims import Claim, Op

MARKS: dict[Status, str] = {"holds": "✓", "fails": "✗", "undecided": "?"}
_WORDS: dict[Op, str] = {"<": "below", "<=": "at most", ">": "above", ">=": "at least"}
SIGNS: dict[Op, str] = {"<": "<", "<=": "≤", ">": ">", ">=": "≥"}
_BEFORE_UNIT = re.compile(r"(?<=\d)(?=[a-zµ%]+$)")


class ClaimLine(NamedTuple):
    """The printed result of one claim (an assertion such as `p99 < 400ms`): `name` is the claim, and `text` says what
    was measured."""

    status: Status
    name: str
    text: str

    def __str__(self) -> str:
        return f"{MARKS[self.status]} {self.text}"


def checked_claim_lines(checked: CheckResult) -> list[ClaimLine]:
    """Return one line for each claim and each variant that it applies to."""
    several = len(checked.scenario.variants) > 1
    lines = []
    for judged in checked.judged:
        name = f"{judged.variant}: {judged.claim.text}" if several else judged.claim.text
        omissions = (
            checked.scenario.models[judged.variant].billing.omissions_text if judged.claim.metric == "cost" else ""
        )
        text = "; ".join(filter(None, (claim_text(judged, several=several), omissions)))
        lines.append(ClaimLine(judged.status, name, text))
    return lines


def claim_lines(results: Results) -> list[str]:
    """Return one line for each claim under the scenario's `expect:`, judged on the given runs."""
    several = len(results.variants) > 1
    return [f"{MARKS[judged.status]} {claim_text(judged, several=several)}" for judged in judge_all_claims(results)]


def claim_text(judged: ClaimJudgement, *, several: bool) -> str:
    """Return the claim's sentence with its title, and with the variant's name if `several` is true."""
    about = ", ".join(text for text in (judged.variant if several else "", _time_range_text(judged.claim)) if text)
    return ": ".join(filter(None, (judged.claim.title, about, claim_sentence(judged))))


def claim_sentence(judged: ClaimJudgement) -> str:
    """Return the measured value together with the limit that the claim sets."""
    claim = judged.claim
    if claim.text.isidentifier():  # a workload's guarantee
        verb = "is undecided" if judged.status == "undecided" else judged.status
        reason = judged.reason or f"no violation in {judged.runs} run{'s' if judged.runs != 1 else ''}"
        return f"{claim.text} {verb}: {reason}"
    subject = ".".join(filter(None, (claim.source, CLAIMED[claim.metric].claim)))
    subject = f"long-run {subject}" if judged.is_long_run and not claim.metric.startswith("long_run") else subject
    if judged.status == "holds" and math.isfinite(judged.value.value):
        limit = f"{SIGNS[claim.op]} {_limit_text(judged)}"
        return f"{subject} {measured_text(judged)} {f'({limit})' if claim.of else limit}"
    due = f"must be {_WORDS[claim.op]} {_limit_text(judged)}"
    why = f" ({judged.reason})" if judged.reason else ""
    if judged.status != "undecided":
        return f"{subject} {measured_text(judged)}, {due}{why}"
    if judged.reason == UNSEEN_FAULTS:
        return f"{subject} {measured_text(judged)} in the runs, {due}: undecided{why}"
    runs = f"undecided after {judged.runs} run{'s' if judged.runs != 1 else ''}"
    runs = "undecided" if judged.is_long_run else runs
    if claim.of is None and judged.value.has_interval:
        low, high = (_format_value(claim, end) for end in (judged.value.low, judged.value.high))
        is_explained = judged.is_long_run or judged.reason == FEW_OUTAGES
        ends = (
            f"at least {low}" if math.isinf(judged.value.high) and judged.is_long_run else f"between {low} and {high}"
        )
        return f"{subject} {ends}, {due}: {runs}{why if is_explained else ''}"
    return f"{subject} {measured_text(judged)}, {due}: {runs}{why}"


def _time_range_text(claim: Claim) -> str:
    """Return the claim's time range, such as `after 70 s`, or "" if it covers the whole run."""
    after, before = (
        "" if t is None else space_before_unit(format_duration(t)) for t in (claim.after_s, claim.before_s)
    )
    if after and before:
        return f"{after} to {before}"
    return f"after {after}" if after else f"before {before}" if before else ""


def measured_text(judged: ClaimJudgement) -> str:
    value, base = judged.value.value, judged.base
    if math.isnan(value):
        return "unknown"
    if math.isinf(value):
        return CLAIMED[judged.claim.metric].infinite
    number = _format_value(judged.claim, value)
    if base is None or not _has_comparable_baseline(judged):
        return number
    share = space_before_unit(format_share(value / base.value, 3))
    return f"{number}, {share} of the {_format_value(judged.claim, base.value)} of {judged.claim.of}"


def _limit_text(judged: ClaimJudgement) -> str:
    claim = judged.claim
    if claim.of is None:
        return space_before_unit(CLAIMED[claim.metric].exact(claim.limit, None))
    return space_before_unit(format_share(claim.limit)) + (
        "" if _has_comparable_baseline(judged) else f" of {claim.of}"
    )


def _has_comparable_baseline(judged: ClaimJudgement) -> bool:
    """Return whether the claim compares two variants, and the other variant's value is usable as the divisor of a
    ratio."""
    return judged.base is not None and 0.0 < judged.base.value < math.inf and math.isfinite(judged.value.value)


def _format_value(claim: Claim, value: float) -> str:
    """Format a value with three significant digits, or with as many as are needed to distinguish it from the limit."""
    for digits in range(3, MOST_DIGITS):
        text = CLAIMED[claim.metric].exact(value, digits)
        if claim.of is not None or text != CLAIMED[claim.metric].exact(claim.limit, None) or value == claim.limit:
            return space_before_unit(text)
    return space_before_unit(text)


def space_before_unit(quantity: str) -> str:
    """Insert a space between number and unit: `400ms` becomes `400 ms`."""
    return _BEFORE_UNIT.sub(" ", quantity, count=1)


def junit_xml(checked: Mapping[str, CheckResult]) -> str:
    """Return JUnit XML with a test suite per path and a test case per claim. An undecided claim counts as a failure."""
    from xml.etree import ElementTree

    root = ElementTree.Element("testsuites")
    for path, result in checked.items():
        lines = checked_claim_lines(result)
        failures = sum(line.status != "holds" for line in lines)
        facts = {"name": path, "tests": str(len(lines)), "failures": str(failures), "time": f"{result.wall_s:.3f}"}
        suite = ElementTree.SubElement(root, "testsuite", facts)
        each_s = f"{result.wall_s / len(lines):.3f}"
        for line in lines:
            case = ElementTree.SubElement(suite, "testcase", classname=path, name=line.name, time=each_s)
            if line.status != "holds":
                ElementTree.SubElement(case, "failure", type=line.status, message=line.text).text = line.text
    ElementTree.indent(root)
    return ElementTree.tostring(root, encoding="unicode", xml_declaration=True) + "\n"
