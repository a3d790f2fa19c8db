"""Claims, the scorecard, `Comparison.differences`, and the answer with its JSON."""

import math
from collections.abc import Iterator

from sim.core.statistics import Estimate
from sim.engine.measures import CLAIMED
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.selection.budgets import has_long_run
from sim.experiment.verdicts.judging import judge_all_claims
from sim.model.reporting.claims import Claim
from sim.ui.report.commands.document import to_json_data
from tests.validation.views.cells import Case, Check, same_estimate
from tests.validation.views.tables import TRAFFIC_COLUMNS

SCORED = {*TRAFFIC_COLUMNS, "done_share", "done_p50_s", "done_p99_s", "disconnected_share"}


def claims(case: Case) -> Iterator[Check]:
    for judged in judge_all_claims(case.results):
        claim, sources = judged.claim, [one.name for one in case.results.models[judged.variant].sources]
        source = claim.source or (sources[0] if len(sources) == 1 else "")
        if source not in sources or not (CLAIMED[claim.metric].table == "traffic" or claim.metric == "errors"):
            continue
        period = {"after": claim.after_s, "before": claim.before_s}
        expected = case.cell(judged.variant, claim.metric, source=source, **period)
        cell = f"{judged.variant} {claim.text} after {claim.after_s}"
        is_whole_run = claim.after_s is None and claim.before_s is None
        is_judged = claim.of is None or claim.of in case.results.variants  # otherwise it shows the value of the runs
        if is_whole_run and is_judged and is_about_long_run(claim) and has_long_run(case.results, judged.variant):
            yield from same_estimate(cell, judged.value, _long_run_value(case, judged.variant, claim, source))
            continue
        # An undecided claim shows an interval that reaches its limit, and a stopped run has none in `select`.
        if judged.status == "undecided" or case.results.unstable():
            yield Check(cell, judged.value.value, expected.value)
        else:
            yield from same_estimate(cell, judged.value, expected)


def _long_run_value(case: Case, variant: str, claim: Claim, source: str) -> Estimate:
    """Return a claim's long-run value. A selection has the availability, and its error budget has the errors."""
    if claim.metric == "availability":
        return case.cell(variant, "long_run_availability", source=source)
    if claim.metric != "errors":
        return case.results._long_run(variant).estimate_of(CLAIMED[claim.metric].name, claim.source or "")
    ((_, budget),) = case.results.select(variant=variant, source=source)._budgets("errors")
    return budget.errors


def scorecard(case: Case) -> Iterator[Check]:
    for variant, verdict in case.comparison.overall.items() if case.comparison else ():
        for cell in (*verdict.cells, *verdict.details):
            is_shared_part = bool(verdict.unshared) and cell.flow not in case.results.sources
            if cell.metric not in SCORED or not cell.flow or is_shared_part:
                continue
            sides = (
                (case.comparison.baseline, cell.flow, cell.before, cell.evidence.base),
                (variant, cell.flow_after, cell.after, cell.evidence.other),
            )
            for side, flow, value, estimate in sides:
                source, _, region = flow.partition(".")
                subject = {"source": source, "region": region} if region and "→" not in flow else {"flow": flow}
                expected = case.cell(side, cell.metric, time=cell.span, **subject)
                name = f"{side} {flow} {cell.metric} {cell.span or ''}"
                yield Check(name, value, expected.value)
                yield from same_estimate(name, estimate, expected)
            yield Check(f"{name} difference", cell.evidence.difference.value, cell.after - cell.before)


def differences(case: Case) -> Iterator[Check]:
    for entry in case.comparison.differences if case.comparison else ():
        if entry.metric not in SCORED:
            continue
        cell = f"{entry.variant} {entry.source} {entry.metric}"
        base = case.cell(case.comparison.baseline, entry.metric, source=entry.source)
        other = case.cell(entry.variant, entry.metric, source=entry.source)
        yield from same_estimate(f"{cell} base", entry.base, base)
        yield from same_estimate(f"{cell} other", entry.other, other)
        if math.isfinite(entry.difference.value):
            yield Check(f"{cell} difference", entry.difference.value, other.value - base.value)


def answers(case: Case) -> Iterator[Check]:
    for variant in case.results.variants:
        for source in case.results.models[variant].sources:
            estimates = case.results._estimates(variant, source.name)
            document = to_json_data(estimates)
            for column in TRAFFIC_COLUMNS:
                cell, expected = f"{variant} {source.name} {column}", case.cell(variant, column, source=source.name)
                yield from same_estimate(cell, estimates[column], expected)
                if document[column]["value"] is not None:
                    yield Check(f"{cell} in JSON", document[column]["value"], expected.value)


def period_verdicts(case: Case) -> Iterator[Check]:
    """Check the comparison of the time during a fault."""
    if not (case.is_generated and any(name.startswith("trouble") for name, *_ in case.results.runs[0].faults)):
        return
    comparison = case.results.select(fault="trouble").compare()
    for variant, verdict in comparison.overall.items():
        for cell in (cell for cell in verdict.cells if cell.metric in SCORED and not verdict.unshared):
            expected: Estimate = case.cell(variant, cell.metric, flow=cell.flow_after, fault="trouble")
            yield Check(f"{variant} {cell.flow} {cell.metric}", cell.after, expected.value)
