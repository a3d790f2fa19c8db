"""The table with one row per variant, and its columns."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from sim.answer import Answer
from sim.answer.verdicts import overall_verdict_by_variant
from sim.core.grid import TextTable
from sim.core.numbers import MISSING
from sim.engine.measures import MEASURES, Measure
from sim.experiment._verdicts.comparison import Comparison
from sim.ui.report.columns import Columns, Row, _explain_dashes, latency_caption, latency_columns, outcome_columns

Cell = Callable[[Answer], str]


def metric_cell_formatter(metric: str, *, spread: bool = False) -> Cell:
    """Return a function that formats one measure of all traffic, or of its asynchronous work, from a summary."""
    return lambda summary: MEASURES[metric].text(
        summary.done.get(metric) or summary.all_traffic.estimates[metric], spread=spread
    )


def request_cells(found: Sequence[Answer], *, spread: bool = False) -> dict[str, Cell]:
    """Return the cells of failed and late requests, and of latency, for all traffic."""
    rows = [answer.all_traffic.estimates for answer in found]
    columns = outcome_columns(rows) | latency_columns(rows, spread=spread)
    return bind_columns(columns, lambda answer: answer.all_traffic.estimates)


def done_cells(
    found: Sequence[Answer], prefix: str, percentiles: Sequence[str], *, spread: bool = False
) -> dict[str, Cell]:
    """Return the table cell formatters for the time until a request's asynchronous work is done, with `prefix` before
    each header."""
    columns = latency_columns([answer.done for answer in found], percentiles, family="done", spread=spread)
    return bind_columns({prefix + header: column for header, column in columns.items()}, lambda answer: answer.done)


def bind_columns(columns: Columns, row: Callable[[Any], Row]) -> dict[str, Callable[[Any], str]]:
    """Return formatters for table columns over arbitrary items. The function `row` extracts the estimates from an
    item."""

    def text(header: str, item: Any) -> str:
        return columns[header](row(item))

    return {header: partial(text, header) for header in columns}


def measure_cells(first: Answer) -> dict[str, Cell]:
    """Return the table cell formatters for the optional metrics, with costs last."""
    measures = sorted((MEASURES[name] for name in first.extras), key=lambda measure: measure.is_cost)
    return {measure.label: partial(_format_extra_measure, measure) for measure in measures}


def _format_extra_measure(measure: Measure, summary: Answer) -> str:
    extra = summary.extras[measure.name]
    return f"{measure.text(extra.estimate, spread=False)} {extra.currency}".strip()


def variants_grid(found: Sequence[Answer], comparison: Comparison | None = None) -> TextTable:
    """Return the table with one row per variant, including its verdict if there is a comparison."""
    verdict = {}
    if comparison is not None:
        words = overall_verdict_by_variant(comparison)
        verdict = {f"against {comparison.baseline}": lambda summary: words.get(summary.variant, MISSING)}
    columns = {
        "": lambda summary: summary.variant,
        **verdict,
        "load": metric_cell_formatter("offered_per_s"),
        "availability": metric_cell_formatter("availability"),
        **request_cells(found),
        **(
            {"all done": metric_cell_formatter("done_share"), **done_cells(found, "done, ", ["p99"])}
            if found[0].done
            else {}
        ),
        **measure_cells(found[0]),
    }
    return with_caption(TextTable.of("", found, columns), found)


def with_caption(grid: TextTable, found: Sequence[Answer]) -> TextTable:
    """Add a caption that defines availability, and says which requests the figures cover."""
    texts = [f"available: {found[0].all_traffic.success_criterion_text}"] if found[0].all_traffic.has_slo else []
    texts.append(latency_caption([*grid.headers, *(row[0] for row in grid.rows)]))
    grid = replace(grid, caption="; ".join(filter(None, texts)))
    return _explain_dashes(grid, figures_in_rows="availability" not in grid.headers)
