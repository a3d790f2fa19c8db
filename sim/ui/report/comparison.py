"""What `dsim compare` prints: the verdicts, a table of values, and with `--full` the evidence."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence

from rich.console import Console
from rich.text import Text

from sim.answer import Answer, answers, not_compared, runs_sentence, verdicts
from sim.answer.traffic import MAX_UNSORTED_VARIANTS, PERCENTILES
from sim.answer.unknowns import comparison_lines
from sim.core.grid import Grid, paragraph, to_html
from sim.core.numbers import MISSING, measured
from sim.experiment import Results
from sim.experiment.comparison import Comparison
from sim.experiment.differences import Difference, Outcome
from sim.ui.report.screen import heading, say, show, show_fitting
from sim.ui.report.summary import (
    cell,
    done_cells,
    explained,
    first_lines_html,
    last_cells,
    minority_lines,
    print_claims,
    print_first_lines,
    print_notes,
    request_cells,
    simplified_lines,
    variants_grid,
)

STYLES: dict[Outcome, str] = {
    "trade-off": "bold magenta",
    "better": "bold blue", "worse": "bold red", "differs": "bold", "equal": "dim", "undecided": "bold yellow",
}  # fmt: skip
MOST_COLUMNS = 3
"""More variants than these are rows of the table of values."""
MOST_VERDICTS = 8
MEANINGS = 10
"""Columns of the verdicts' first word."""


def print_comparison(results: Results, comparison: Comparison, console: Console, *, full: bool = False) -> None:
    """The verdicts, then the values. Of many variants the values come first, with the verdicts as a column."""
    found = answers(results, most_services=0)
    many = len(found) > MAX_UNSORTED_VARIANTS
    heading(console, results.title, runs_sentence(results))
    outlooks = {answer.variant: answer.outlook for answer in found if answer.outlook}
    print_first_lines([*comparison_lines(comparison, outlooks), *minority_lines(found)], console)
    console.print()
    if many:
        show_fitting(console, variants_grid(found, comparison))
        console.print()
    if full or not many or comparison.replications == 1:
        say(console, against(comparison))
    names = max(len(of.variant) for of in found) + 2
    for of in found:
        for alert in of.alerts:
            say(console, alert, _first("!", of.variant, names, "bold red"), indent=MEANINGS + names)
        for release in of.releases:
            say(console, release.sentence, _first("released", of.variant, names, "bold"), indent=MEANINGS + names)
    if full or not many:
        _print_verdicts(comparison, console, names, full)
    for of in (of for of in found if of.why and (full or not many)):
        say(console, of.why, _first("why", of.variant, names, "bold"), indent=MEANINGS + names)
    for sentence in comparison.notes:
        say(console, sentence)
    if not many:
        console.print()
        show_fitting(console, values_grid(found))
    print_first_lines(simplified_lines(found), console)
    print_notes(results, console)
    print_claims(results, console)
    if full:
        from sim.ui.report.evidence import evidence

        show(console, (*differences(comparison), *evidence(results)))


def _print_verdicts(comparison: Comparison, console: Console, names: int, full: bool) -> None:
    told = verdicts(comparison)
    most = len(told) if full or len(told) <= MOST_VERDICTS + 1 else MOST_VERDICTS
    for verdict in told[:most]:
        first = _first(verdict.meaning, verdict.variant, names, STYLES[verdict.meaning])
        say(console, verdict.text, first, indent=MEANINGS + names)
    if most < len(told):
        say(console, f"and {len(told) - most} more: --full")
    for sentence in not_compared(comparison):
        say(console, sentence)


def _first(word: str, variant: str, names: int, style: str) -> Text:
    return Text.assemble((f"{word:<{MEANINGS}}", style), f"{variant:<{names}}")


def against(comparison: Comparison) -> str:
    """What the verdicts hold against what, and how sure they are."""
    if comparison.replications == 1:
        return f"Compared with {comparison.baseline}: one run shows no spread, so there is no verdict; run at least two"
    return f"Compared with {comparison.baseline}, {comparison.replications} runs each:"


def values_grid(found: Sequence[Answer]) -> Grid:
    """The variants side by side, or a row each where there are many."""
    if len(found) > MOST_COLUMNS:
        return variants_grid(found)
    cells = {"availability": cell("availability", spread=True), **request_cells(found, spread=True)}
    if found[0].done:
        cells["all work done"] = cell("done_share", spread=True)
        cells |= done_cells(found, "until then, ", PERCENTILES, spread=True)
    cells |= {"throughput": cell("throughput_per_s", spread=True), **last_cells(found[0], "how busy")}
    rows = [[label, *map(of, found)] for label, of in cells.items()]
    return explained(Grid("", ["", *(of.variant for of in found)], rows), found)


def differences(comparison: Comparison) -> Iterator[Grid]:
    """Every metric of every variant, with what common random numbers achieved."""
    several = len({of.source for of in comparison.differences}) > 1
    columns: dict[str, Callable[[Difference], str] | None] = {
        "variant": lambda of: of.variant,
        "traffic": (lambda of: of.source) if several else None,
        "metric": lambda of: of.measure.label,
        "": lambda of: of.verdict if of.primary else f"({of.verdict})",
        "value": lambda of: measured(of.other, of.measure.unit),
        comparison.baseline: lambda of: measured(of.base, of.measure.unit),
        "narrower": _narrower,
    }
    yield Grid.of(
        "All metrics. Those in brackets are exploratory: one in twenty differs by chance. Narrower: how many times "
        "the same requests in all variants made the interval of the difference narrower",
        comparison.differences,
        columns,
        names=3 + several,
    )


def _narrower(of: Difference) -> str:
    paired, unpaired = of.difference.half_width, of.unpaired.half_width
    return f"{unpaired / paired:.1f} ×" if paired > 0.0 and math.isfinite(unpaired / paired) else MISSING


def comparison_html(comparison: Comparison) -> str:
    """For a notebook: the verdicts, and the primary metrics side by side."""
    rows = [[verdict.meaning, verdict.variant, verdict.text] for verdict in verdicts(comparison)]
    table = to_html(Grid(against(comparison), ["", "", ""], rows, names=3))
    first = first_lines_html(comparison_lines(comparison))
    return first + table + paragraph([*not_compared(comparison), *comparison.notes])
