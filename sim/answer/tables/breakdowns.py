"""Choose the breakdowns of the default output: those of the cells that decide a verdict, or of the harmed flows."""

import math
import re
from collections.abc import Iterator
from dataclasses import replace

from sim.answer.budget.rows import is_of_long_run
from sim.answer.tables.breakdown_tables import rows_table
from sim.core.errors import DsimError
from sim.core.grid import TextTable
from sim.core.names import FlowName, RegionalUsers
from sim.engine.observed.flow_periods import job_scopes_by_source
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.breakdown.breakdown import SubjectBreakdown
from sim.experiment.selection.breakdown.cohorts import PAIRED, Cohort
from sim.experiment.selection.breakdown.rows import Rows
from sim.experiment.selection.breakdown.sources import Part, PathSource
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict

MOST_ROWS = 6
NEGLIGIBLE = 0.02
PERCENTILE = re.compile(r"(?:^|_)p(\d\d)(\d*)(?:_|$)")
MEDIAN = 0.5
MOST = 0.5
"""The share of a difference from which failures, or the times of the successes, count as its explanation."""
FAILURE_METRICS = ("answered_share", "errors", "killed_job_share")


# Verdicts


def verdict_breakdowns(results: Replications, comparison: Comparison) -> dict[str, list[TextTable]]:
    """Return, for each variant, the breakdowns of its main gain and its main loss against the baseline."""
    tables: dict[str, list[TextTable]] = {variant: [] for variant in comparison.overall}
    for variant, verdict in comparison.overall.items():
        for cell in cells_to_explain(verdict):
            if explanation := explain_cell(results, comparison, variant, cell):
                table = _cell_table(cell, *explanation)
                tables[variant] += [] if table in tables[variant] else [table]
    return tables


def cells_to_explain(verdict: OverallVerdict) -> Iterator[Cell]:
    """Yield the cells that the verdict names. For one that no flow's time or failures add up to, such as the cost or
    the time until all work is done, yield the next cell that points the same way."""
    if (failures := verdict.failure_cell) and failures.state in ("better", "worse") and _has_breakdown(failures):
        yield failures
    for leading in verdict.leading_cells:
        alike = [cell for cell in verdict.cells if cell.direction == leading.direction and cell.is_notable]
        alike.sort(key=lambda cell: (cell.topic != leading.topic, cell.flow != leading.flow, not cell.is_large))
        yield from [cell for cell in (leading, *alike) if _has_breakdown(_with_key(cell, verdict))][:1]


def _with_key(cell: Cell, verdict: OverallVerdict) -> Cell:
    """Return a cell with its flow. One for a percentile that only `judge_by` or a claim asks for has just its name."""
    if cell.key is not None or cell.span or not PERCENTILE.search(cell.metric):
        return cell
    return replace(
        cell, key=next((other.key for other in verdict.cells if other.flow == cell.flow and other.key), None)
    )


def _has_breakdown(cell: Cell) -> bool:
    if is_of_long_run(cell):  # the causes of the error budget explain it
        return False
    is_of_flow = cell.key is not None and not cell.metric.startswith("done") and cell.state != "not counted"
    return is_of_flow and (cell.topic in ("latency", "success") or cell.metric in FAILURE_METRICS)


def explain_cell(
    results: Replications, comparison: Comparison, variant: str, cell: Cell
) -> tuple[SubjectBreakdown, Rows] | None:
    """Return the failures or the times that make up the difference of a cell, for the baseline and one variant.

    Return None if the cell has no such rows, or if they need a replay that is impossible or that the comparison does
    not allow.
    """
    source, cell = comparison._paths or PathSource(results), _with_key(cell, comparison.overall[variant])
    if not _has_breakdown(cell) or (source.reason_to_replay and not comparison._may_replay):
        return None
    parts = _compared_parts(source, (comparison.baseline, variant), cell)
    subject = SubjectBreakdown(cell.flow, parts[0].noun)
    try:
        for part in parts:
            subject.add(part.variant, source, part, replays=bool(source.reason_to_replay))
    except DsimError:
        return None
    if len(subject.populations) < 2:  # a run that stops in its warm-up has measured nothing
        return None
    rows = _deciding_rows(subject, variant, cell)
    return (subject, rows) if rows.labels else None


def _deciding_rows(subject: SubjectBreakdown, variant: str, cell: Cell) -> Rows:
    failures = subject.failures()
    if cell.metric in FAILURE_METRICS or math.inf in (cell.before, cell.after):
        return failures
    if cell.topic == "success":  # availability also counts late requests
        is_mostly_failures = abs(failures.difference(variant).value) >= MOST * abs(cell.after - cell.before)
        return failures if is_mostly_failures else subject.times(Cohort("all"))
    level = PERCENTILE.search(cell.metric)
    quantile = float(f"0.{level[1]}{level[2]}") if level else MEDIAN
    if level and _is_moved_by_failures(subject, failures.difference(variant).value, cell, quantile):
        return failures
    return subject.times(Cohort(PAIRED, quantile if quantile > MEDIAN else None))


def _is_moved_by_failures(subject: SubjectBreakdown, more_failures: float, cell: Cell, quantile: float) -> bool:
    """Return whether a percentile has changed mostly because failures rank as infinitely slow, and push it up."""
    change_s = cell.after - cell.before
    if cell.span or more_failures * change_s <= 0.0:
        return False
    before_s, after_s = (population.success_quantile_s(quantile) for population in subject.populations.values())
    return (after_s - before_s) / change_s < MOST


def _cell_table(cell: Cell, subject: SubjectBreakdown, rows: Rows) -> TextTable:
    return rows_table(subject, rows, "in the whole run" if cell.span else "", MOST_ROWS, NEGLIGIBLE)


def _compared_parts(source: PathSource, variants: tuple[str, str], cell: Cell) -> list[Part]:
    """Return the work of a cell in both variants. As in the scorecard, jobs are those of the shared traffic classes."""
    assert cell.key is not None
    before = after = cell.key
    users = source.users
    if isinstance(before, TrafficClass) and (region := RegionalUsers.parse(cell.flow).region):
        users = replace(users, regions={region})
    if isinstance(before, Flow):
        after = replace(before, name=FlowName.parse(cell.flow_after)) if cell.flow_after != cell.flow else before
        old, new = (_causes(source, variant, flow) for variant, flow in zip(variants, (before, after), strict=True))
        shared = old & new & set(users.sources or old)
        users = replace(users, sources=shared) if shared and old != new else users
    return [Part(cell.flow, variant, key, users) for variant, key in zip(variants, (before, after), strict=True)]


def _causes(source: PathSource, variant: str, flow: Flow) -> set[str]:
    by_run = (job_scopes_by_source(run).get(flow.name, {}) for run in source.runs(variant) if flow.is_job)
    return {name for scopes in by_run for name, scope in scopes.items() if scope.cohort.offered}


# Single variants
