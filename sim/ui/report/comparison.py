"""The output of `dsim compare`: the verdicts, a table of values, and with `--full` all metrics."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Sequence

from rich.console import Console
from rich.text import Text

from sim.answer import Answer, answers, runs_sentence
from sim.answer._outcome import shown_alerts
from sim.answer.traffic import MAX_UNSORTED_VARIANTS, PERCENTILES
from sim.answer.unknowns import comparison_lines
from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.numbers import MISSING, format_estimate
from sim.core.words import listed
from sim.experiment import Results
from sim.experiment._verdicts.comparison import Comparison
from sim.experiment._verdicts.differences import Difference
from sim.experiment._verdicts.judging import judge_all_claims
from sim.experiment._verdicts.robustness import overall_verdict
from sim.scenario._editing.pairing import ScenarioPair
from sim.ui.report._flows import compared_jobs_grid
from sim.ui.report._labelled_lines import (
    filling_and_job_lines,
    first_lines_html,
    outlier_lines,
    print_first_lines,
    simplified_lines,
    worst_period_lines,
)
from sim.ui.report._measurements import EventChains, flow_and_resource_grids, known_causes, verdict_grids
from sim.ui.report._scorecard import further_notes, interval_grids, ranked_verdicts, scorecard_grid, without_scored_rows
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

STYLES: dict[str, str] = {
    "trade-off": "bold magenta",
    "better": "bold blue", "worse": "bold red", "differs": "bold", "equal": "dim", "undecided": "bold yellow",
}  # fmt: skip
MOST_COLUMNS = 3
"""With more variants than this, the table of values has a row per variant instead of a column."""
MOST_CHANGES = 12
LONGEST_CHANGE = 200
"""The number of characters after which a changed setting is cut off."""
VERDICT_WIDTH = 10
"""Width of the column that holds a verdict's first word."""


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
    """Print the verdicts, then the values. With many variants, the values come first, with the verdicts as a column.

    Causes follow with `why` or `full`, or if they have been tested. Those of the `pending` variants are left to a later
    `print_causes`. `file_notes` is as in `print_summary`.
    """
    found = answers(results, most_services=0)
    causes = known_causes(results, found, pending, with_untested=why or full)
    many = len(found) > MAX_UNSORTED_VARIANTS
    if isinstance(results._fresh_scenario, ScenarioPair):
        print_paragraph(console, comparison_headline(results, comparison, found), style="bold")
        _print_key_changes(results._fresh_scenario, console, full)
    print_heading(console, results.title, runs_sentence(results))
    outlooks = {answer.variant: answer.outlook for answer in found if answer.outlook}
    lines = [*worst_period_lines(found), *comparison_lines(comparison, outlooks), *outlier_lines(found)]
    print_first_lines([*lines, *filling_and_job_lines(found)], console)
    console.print()
    if many:
        print_fitting_columns(console, variants_grid(found, comparison))
        console.print()
    if full or not many or comparison.part or comparison.replications == 1:
        print_paragraph(console, baseline_sentence(comparison))
    names = max(len(summary.variant) for summary in found) + 2
    for summary in found:
        for alert in shown_alerts(summary):
            print_paragraph(
                console, alert, _verdict_prefix("!", summary.variant, names, "bold red"), indent=VERDICT_WIDTH + names
            )
        for release in summary.releases:
            print_paragraph(
                console,
                release.sentence,
                _verdict_prefix("released", summary.variant, names, "bold"),
                indent=VERDICT_WIDTH + names,
            )
    if full or not many:
        _print_verdicts(comparison, console, names)
    for sentence in further_notes(comparison) if full or not many else comparison.notes:
        print_paragraph(console, sentence)
    if full or not many:
        print_tables(console, scorecard_grid(comparison, full=full))
    if not many:
        values = values_grid(found) if full else without_scored_rows(values_grid(found), results, comparison)
        console.print()
        print_fitting_columns(console, values)
        print_parts(console, compared_jobs_grid({answer.variant: answer._background_flows for answer in found}))
    print_tables(console, verdict_grids(results, comparison, full=full) if full or not many else ())
    print_tables(console, flow_and_resource_grids(results, found))
    if not many:
        EventChains(results, found, without=[*causes, *pending]).print(console)
    print_first_lines(simplified_lines(found), console)
    print_notes(results, console, file_notes=file_notes)
    print_claims(results, console)
    if full:
        from sim.ui.report.evidence import full_details

        print_parts(console, (*interval_grids(comparison), *difference_grids(comparison), *full_details(results)))
    print_causes(results, causes if full or why or not many else {}, console, full=full)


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


def _print_verdicts(comparison: Comparison, console: Console, names: int) -> None:
    for variant, verdict in ranked_verdicts(comparison):
        prefix = _verdict_prefix(verdict.word, variant, names, STYLES[verdict.word])
        print_paragraph(console, verdict.text, prefix, indent=VERDICT_WIDTH + names)


def _verdict_prefix(word: str, variant: str, names: int, style: str) -> Text:
    return Text.assemble((f"{word:<{VERDICT_WIDTH}}", style), f"{variant:<{names}}")


def baseline_sentence(comparison: Comparison) -> str:
    """Return the sentence that names the baseline, the selected part and the number of runs."""
    start = ", ".join(filter(None, [f"Compared with {comparison.baseline}", comparison.part]))
    if comparison.replications == 1:
        return f"{start}: one run shows no spread, so there is no verdict; run at least two"
    return f"{start}, {comparison.replications} runs each:"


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
    """Return the verdicts of a comparison as HTML, for a notebook."""
    rows = [[verdict.word, variant, verdict.text] for variant, verdict in ranked_verdicts(comparison)]
    tables = [TextTable(baseline_sentence(comparison), ["", "", ""], rows, names=3)]
    tables += scorecard_grid(comparison, full=False)
    return (
        first_lines_html(comparison_lines(comparison))
        + "".join(map(to_html, tables))
        + html_paragraph(further_notes(comparison))
    )
