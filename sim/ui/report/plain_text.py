"""The text that `print` shows for each kind of result object: the answer of the matching command."""

from collections.abc import Callable, Iterable
from io import StringIO
from typing import Any

from rich.console import Console

from sim.answer.causes.cause import RootCause
from sim.answer.judgements.claims import checked_claim_lines
from sim.answer.tables.breakdown_tables import breakdown_tables
from sim.core.grid import TextTable
from sim.experiment import Results
from sim.experiment.checking import CheckResult
from sim.experiment.selection.breakdown.breakdown import Breakdown
from sim.experiment.selection.selection import Selection
from sim.experiment.states import States
from sim.experiment.sweeps.sweep import Sweep
from sim.experiment.verdicts.comparison import Comparison
from sim.importers.calibration.result import Calibration
from sim.importers.fitting.fit import Fit
from sim.importers.verification.result import Verification
from sim.search.capacity.results import Capacities, Capacity
from sim.search.linting.lint import Lint
from sim.ui.report.commands import calibration, fit
from sim.ui.report.commands.capacity import capacity_caveats, capacity_sentences
from sim.ui.report.commands.lint import print_lint
from sim.ui.report.commands.summary import print_summary
from sim.ui.report.commands.sweep import sweep_grid, sweep_heading, sweep_sentences
from sim.ui.report.selection_text import selection_grid
from sim.ui.report.tables.comparison_blocks import comparison_blocks
from sim.ui.report.tables.states import states_grid, states_sentences
from sim.ui.report.terminal.blocks import print_blocks
from sim.ui.report.terminal.screen import print_parts

WIDTH = 110
"""The width at which tables are split. Paragraphs are narrower."""


def _captured(render: Callable[[Console], None]) -> str:
    output = StringIO()
    render(Console(file=output, width=WIDTH, color_system=None, force_terminal=False, force_jupyter=False))
    return "\n".join(line.rstrip() for line in output.getvalue().splitlines())


def _table(grid: TextTable) -> str:
    return _captured(lambda console: print_parts(console, [grid]))


def _comparison_lines(found: Comparison) -> Iterable[str]:
    return [_captured(lambda console: print_blocks(console, comparison_blocks(found))).lstrip("\n")]


def _capacity_lines(found: Capacities) -> Iterable[str]:
    return *capacity_sentences(found), *capacity_caveats(found)


def _calibration_lines(found: Calibration) -> Iterable[str]:
    yield from (calibration.headline(found), *calibration.undetermined_sentences(found), *found.warnings)
    if found.changed:
        yield _table(calibration.changes_grid(found, None))


LINES: dict[type, Callable[[Any], Iterable[str]]] = {
    Calibration: _calibration_lines,
    Capacities: _capacity_lines,
    Capacity: lambda found: _capacity_lines(
        Capacities(found.variant, " and ".join(g.claim.text for g in found.goals), (found,))
    ),
    CheckResult: lambda found: map(str, checked_claim_lines(found)),
    Comparison: _comparison_lines,
    Fit: lambda found: [
        f"{found.scenario.name}: {found.recorded}",
        *found.warnings,
        *fit.forecast(found),
        *fit.verdict(found),
    ],
    Lint: lambda found: [_captured(lambda console: print_lint(found, console, False))],
    Results: lambda found: [_captured(lambda console: print_summary(found, console))],
    RootCause: lambda found: [found.sentence, found.fix.sentence if found.fix else found.no_fix],
    Breakdown: lambda found: [*map(_table, breakdown_tables(found)), *found.notes],
    Selection: lambda found: [_table(selection_grid(found)), *found.notes],
    States: lambda found: [*states_sentences(found), _table(states_grid(found))],
    Sweep: lambda found: [sweep_heading(found), *sweep_sentences(found), _table(sweep_grid(found))],
    Verification: lambda found: [*found.sentences, _table(found.table())],
}


def result_text(result: Any) -> str | None:
    """Return the lines of the result's class, or else its `sentences`; None if it has neither."""
    render = next((LINES[base] for base in type(result).__mro__ if base in LINES), None)
    lines = render(result) if render else getattr(result, "sentences", None)
    return None if lines is None else "\n".join(filter(None, lines))
