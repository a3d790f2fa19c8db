"""The default output: each number that it prints is a cell of `select`, and no harmed flow is missing."""

import math
import re
from collections.abc import Iterator
from io import StringIO

from rich.console import Console

from sim.answer.overview.overview import Overview
from sim.answer.tables.figures import Figure
from sim.experiment.verdicts.concerns import NOTABLE_SHARE
from sim.ui.report.terminal.blocks import print_blocks
from tests.validation.views.cells import Case, Check, same_estimate

WIDTH = 100
NUMBER = re.compile(r"(?<![\w.,±–-])(\d[\d,]*(?:\.\d+)?)( %| s| ms| µs|/s)?(?![\w-])")
SCALES = {" %": 0.01, " ms": 1e-3, " µs": 1e-6}


def printed(name: str, text: str, value: float) -> Iterator[Check]:
    """Check that a text is a value, within its last digit."""
    if text.startswith(("<", ">", "–")) or not math.isfinite(value):
        return
    number, unit = NUMBER.findall(text)[0]
    scale = SCALES.get(unit, 1.0)
    digit = scale * 10.0 ** -len(number.partition(".")[2]) if text != "0" else 0.1
    yield Check(
        f"{name}, printed", float(number.replace(",", "")) * scale, value, absolute=0.501 * max(digit, 0.1 * (not unit))
    )


def _cell(case: Case, figure: Figure, text: str, **period: object) -> Iterator[Check]:
    name = f"{figure.variant} {figure.subject.label} {figure.measure} {period}"
    expected = case.cell(figure.variant, figure.measure, **figure.subject.keywords, **period)
    yield from same_estimate(name, figure.estimate, expected)
    yield from printed(name, text, expected.value)


def _first_table(case: Case, overview: Overview) -> Iterator[Check]:
    for row in overview.flow_rows.rows:
        for figure in (one for one in row.figures if not math.isnan(one.value)):
            yield from _cell(case, figure, row.texts[figure.variant])
        for variant, cell in row.cells.items():  # the test beside a row is about the figures in it
            value = 1.0 - cell.after if row.is_complement_of(cell) else cell.after
            yield from printed(f"{variant} {row.flow} {row.label}, tested", row.texts[variant], value)


def _over_time(case: Case, overview: Overview) -> Iterator[Check]:
    table = overview.tables.rows_over_time(has_details=True)
    figures = (one for row in table.rows for one in row.figures) if table else ()
    for figure in (one for one in figures if not math.isnan(one.value)):
        yield from _cell(case, figure, figure.rough_text, time=figure.phase.span)
        yield from _recorded(case, figure)


def _recorded(case: Case, figure: Figure) -> Iterator[Check]:
    """Check the share of failures or the mean latency of a traffic class against its recorded requests."""
    runs, keywords = case.results.of(figure.variant), figure.subject.keywords
    if not runs[0].requests or keywords.keys() != {"source"} or figure.measure not in ("errors", "mean"):
        return
    scopes = [run.scope("source", figure.subject.name) for run in runs]
    if any(scope.unasked or scope.cohort.unfinished for scope in scopes):  # these have no record
        return
    requests = case.results.requests().query("variant == @figure.variant and source == @figure.subject.name")
    is_last = figure.phase.span[1] >= runs[0].duration_s  # a request at the very end is still measured
    own = requests[requests.intended_s.between(*figure.phase.span, "both" if is_last else "left")]
    value = own.latency_s[own.outcome == "ok"].mean() if figure.measure == "mean" else (own.outcome != "ok").mean()
    yield Check(f"{figure.variant} {figure.measure} {figure.phase.span}, recorded", figure.value, value, 1e-6)


def _why(case: Case, overview: Overview) -> Iterator[Check]:
    flows = {flow.label: flow for flow in overview.flow_rows.flows}
    for section in (one for one in overview.why_sections if one.flow in flows and one.rows.cohort is None):
        flow = flows[section.flow]
        for variant in section.rows.values if flow.kind != "jobs" else ():
            expected = case.cell(variant, flow.failure_measure, **flow.subject.keywords).value
            yield Check(f"{variant} {flow.label} reasons", section.rows.value(variant).value, expected, 1e-6)


def _resources(case: Case, overview: Overview) -> Iterator[Check]:
    for variant, resources in overview.tables.saturated.items():
        for one in resources:
            expected = case.cell(variant, "saturated", resource=one.group).value
            yield Check(f"{variant} {one.name} saturated", one.saturated_s, expected)
        yield Check(f"{variant} distinct resources", len({one.group for one in resources}), len(resources))


def _completeness(case: Case, overview: Overview, text: str) -> Iterator[Check]:
    """Check that each failing flow has a row, or else that its traffic class has one with about as many failures."""
    shown = {row.flow for row in overview.flow_rows.rows}
    for (variant, flow), row in case.results.flows().query("offered > 0").iterrows():
        errors = case.cell(variant, "errors", flow=flow).value
        if errors > 10 * NOTABLE_SHARE and row.offered >= 30 and flow not in shown:
            source = flow.partition(" → ")[0]
            of_class = case.cell(variant, "errors", source=source).value if source in shown else 0.0
            yield Check(f"{variant} {flow} is left out", errors < 2 * of_class + NOTABLE_SHARE, True)
    yield Check("lines beyond the width", sum(len(line) > WIDTH for line in text.splitlines()), 0)


def default_output(case: Case) -> Iterator[Check]:
    """Check the output of `compare`, and that of `run` for the last variant."""
    last = Case(case.name, case.scenario, case.results.only(case.results.variants[-1:]))
    for own, overview in ((case, Overview(case.results, case.comparison)), (last, Overview(last.results))):
        print_blocks(Console(file=(file := StringIO()), width=2 * WIDTH), overview.blocks())
        for check in (_first_table, _over_time, _why, _resources):
            yield from check(own, overview)
        yield from _completeness(own, overview, file.getvalue())
