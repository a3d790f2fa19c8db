"""The output of `dsim compare`: the verdicts, a table of values, and with `--full` all metrics."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Sequence

from rich.console import Console

from sim.answer import Answer, runs_sentence
from sim.answer._outcome import shown_alerts
from sim.answer._overview.headline import baseline_heading
from sim.answer._overview.overview import Overview
from sim.answer.traffic import MAX_UNSORTED_VARIANTS, PERCENTILES
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_estimate
from sim.core.words import listed
from sim.experiment import Results
from sim.experiment._verdicts.comparison import Comparison
from sim.experiment._verdicts.differences import Difference
from sim.experiment._verdicts.judging import judge_all_claims
from sim.experiment._verdicts.robustness import overall_verdict
from sim.scenario._editing.pairing import ScenarioPair
from sim.ui.report._blocks import blocks_html, print_blocks
from sim.ui.report._causes import known_causes
from sim.ui.report._comparison_blocks import comparison_blocks, whole_overview
from sim.ui.report._details import resource_grids, titled_as_simulated, verdict_grids
from sim.ui.report._flows import compared_jobs_grid
from sim.ui.report._labelled_lines import job_lines, print_first_lines
from sim.ui.report._scorecard import interval_grids, scorecard_grid
from sim.ui.report._variants_table import (
    done_cells,
    measure_cells,
    metric_cell_formatter,
    request_cells,
    variants_grid,
    with_caption,
)
from sim.ui.report._wide_tables import print_tables
from sim.ui.report.screen import print_fitting_columns, print_heading, print_paragraph, print_parts
from sim.ui.report.summary import print_causes, print_claims, print_notes

MOST_COLUMNS = 3
"""With more variants than this, the table of values has a row per variant instead of a column."""
MOST_CHANGES = 12
LONGEST_CHANGE = 200
"""The number of characters after which a changed setting is cut off."""


def print_comparison(
    results: Results,
    comparison: Comparison,
    console: Console,
    *,
    full: bool = False,
    why: bool = False,
    pending: Collection[str] = (),
    file_notes: bool = True,
) -> None:
    """Print the verdicts, the flows, why and when they differ, and the claims.

    Causes follow with `why` or `full`, or if they have been tested. Those of the `pending` variants are left to a later
    `print_causes`. `file_notes` is as in `print_summary`.
    """
    overview = Overview(results, comparison, has_details=full)
    causes = known_causes(overview, pending, with_untested=why or full)
    if isinstance(results._fresh_scenario, ScenarioPair):
        print_paragraph(console, comparison_headline(results, comparison, overview.answers), style="bold")
        _print_key_changes(results._fresh_scenario, console, full)
    print_heading(console, results.title, runs_sentence(results))
    print_blocks(console, overview.blocks())
    print_notes(results, console, file_notes=file_notes)
    print_claims(results, console)
    if full:
        _print_details(overview, comparison, console)
    are_causes_shown = full or why or len(overview.variants) <= MAX_UNSORTED_VARIANTS
    print_causes(results, causes if are_causes_shown else {}, console, full=full)


def _print_details(overview: Overview, comparison: Comparison, console: Console) -> None:
    from sim.ui.report.evidence import full_details

    results, found = overview.results, overview.answers
    print_tables(console, scorecard_grid(comparison, full=True))
    console.print()
    values = values_grid(found) if len(found) <= MOST_COLUMNS else variants_grid(found, comparison)
    print_fitting_columns(console, titled_as_simulated(values, results))
    if len(found) <= MAX_UNSORTED_VARIANTS:
        print_parts(console, compared_jobs_grid({answer.variant: answer._background_flows for answer in found}))
    print_first_lines(job_lines(found), console)
    print_tables(console, [*verdict_grids(results, comparison), *resource_grids(overview)])
    differences = (titled_as_simulated(grid, results) for grid in difference_grids(comparison))
    print_parts(console, (*interval_grids(comparison), *differences, *full_details(results)))


def comparison_headline(results: Results, comparison: Comparison, found: Sequence[Answer]) -> str:
    """Return the answer in one line: failed claims, and for each variant its largest loss and gain."""
    if isinstance(results._fresh_scenario, ScenarioPair) and results._fresh_scenario.has_equal_models:
        return "No difference: both files describe the same system."
    failed = sum(claim.status == "fails" for claim in judge_all_claims(results))
    claims = [f"{failed} {'claim fails' if failed == 1 else 'claims fail'}."] if failed else []
    others = [answer for answer in found if answer.variant != comparison.baseline]
    if comparison.replications == 1:
        return " ".join([*claims, "No verdict: one run shows no spread; run at least two."])
    if len(others) > 1:
        groups: dict[str, list[str]] = {}
        for answer in others:
            groups.setdefault(overall_verdict(comparison, answer.variant), []).append(answer.variant)
        parts = "; ".join(f"{verdict}: {listed(names)}" for verdict, names in groups.items())
        return " ".join([*claims, f"Compared with {comparison.baseline}, {parts}."])
    named = (
        []
        if isinstance(results._fresh_scenario, ScenarioPair)
        else [f"{others[0].variant} against {comparison.baseline}."]
    )
    return " ".join([*claims, *named, *_variant_sentences(comparison, others[0], found)])


def _variant_sentences(comparison: Comparison, own: Answer, found: Sequence[Answer]) -> list[str]:
    """Return the sentences that summarize a variant: its first warning, and its verdict."""
    verdict = comparison.overall[own.variant]
    warned = [own] if comparison.decided(own.variant) else [own, *found]
    alerts = [
        f"Warning for {answer.variant}: {alert.rstrip('.')}." for answer in warned for alert in shown_alerts(answer)
    ]
    if verdict.word == "equal":
        return alerts[:1] or [f"No difference found in {comparison.replications} runs."]
    return [*alerts[:1], f"{verdict.word.capitalize()}: {verdict.text}."]


def key_change_lines(pair: ScenarioPair) -> list[str]:
    """Return the settings that differ between two files, one per line as in `dsim diff`, with long values cut off."""
    lines = map(str, pair.key_changes)
    return [line if len(line) <= LONGEST_CHANGE else f"{line[:LONGEST_CHANGE]}…" for line in lines]


def _print_key_changes(pair: ScenarioPair, console: Console, full: bool) -> None:
    lines = key_change_lines(pair)
    shown = lines if full else lines[:MOST_CHANGES]
    for line in shown:
        print_paragraph(console, line, "  ", indent=4)
    if len(shown) < len(lines):
        print_paragraph(console, f"and {len(lines) - len(shown)} more: --full", indent=2)
    console.print()


def baseline_sentence(comparison: Comparison) -> str:
    """Return the sentence that names the baseline, the selected part and the number of runs."""
    return baseline_heading(comparison, with_runs=True)


def values_grid(found: Sequence[Answer]) -> TextTable:
    """Return the table of values: the variants side by side, or one row each if there are many."""
    if len(found) > MOST_COLUMNS:
        return variants_grid(found)
    cells = {"availability": metric_cell_formatter("availability", spread=True), **request_cells(found, spread=True)}
    if found[0].done:
        cells["all work done"] = metric_cell_formatter("done_share", spread=True)
        cells |= done_cells(found, "until then, ", PERCENTILES, spread=True)
    cells |= {
        "throughput": metric_cell_formatter("throughput_per_s", spread=True),
        **measure_cells(found[0]),
    }
    rows = [[label, *map(cell_of, found)] for label, cell_of in cells.items()]
    return with_caption(TextTable("", ["", *(summary.variant for summary in found)], rows), found)


def difference_grids(comparison: Comparison) -> Iterator[TextTable]:
    """Yield the table of every metric of every variant, with the gain from common random numbers."""
    several = len({difference.source for difference in comparison.differences}) > 1
    scored = {
        (name, cell.flow, cell.metric)
        for name, one in comparison.overall.items()
        for cell in one.cells
        if not cell.span
    }

    def verdict_text(entry: Difference) -> str:
        return entry.verdict if (entry.variant, entry.source, entry.metric) in scored else f"({entry.verdict})"

    columns: dict[str, Callable[[Difference], str] | None] = {
        "variant": lambda difference: difference.variant,
        "traffic": (lambda difference: difference.source) if several else None,
        "metric": lambda difference: difference.measure.label,
        "": verdict_text,
        "value": lambda difference: format_estimate(difference.other, difference.measure.unit),
        comparison.baseline: lambda difference: format_estimate(difference.base, difference.measure.unit),
        "narrower": _interval_gain,
    }
    yield TextTable.of(
        "All metrics of the traffic. Those in brackets are not on the scorecard, and do not affect the verdict. "
        "Narrower: the factor by which common random numbers narrowed the interval",
        comparison.differences,
        columns,
        names=3 + several,
    )


def _interval_gain(difference: Difference) -> str:
    paired, unpaired = difference.difference.half_width, difference.unpaired.half_width
    return f"{unpaired / paired:.1f} ×" if paired > 0.0 and math.isfinite(unpaired / paired) else MISSING


def comparison_html(comparison: Comparison) -> str:
    """Return a comparison as a slide for a notebook, with the tables folded below it; that of a selection as tables."""
    from sim.ui.report._slide.slide import notebook_html  # matplotlib takes long to import

    if overview := whole_overview(comparison):
        return notebook_html(overview, overview.blocks())
    return blocks_html(comparison_blocks(comparison))
