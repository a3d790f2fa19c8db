"""`dsim compare --during`: judge the variants on one period of their runs."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.names import fault_of_episode
from sim.experiment import Results
from sim.experiment.selection.periods import read_condition
from sim.experiment.selection.selection import Selection
from sim.experiment.verdicts.comparison import Comparison
from sim.model.forms import unknown
from sim.scenario import Scenario
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.simulate import print_output_paths
from sim.ui.report import comparison_document
from sim.ui.report.selection_text import print_selection_comparison, selection_comment, selection_rows

RANGE = ".."


def check_period(period: str, scenario: Scenario, variants: Sequence[str]) -> None:
    """Refuse a wrong fault or range before anything is simulated. Raises: DsimError."""
    faults = {fault.name for variant in variants for fault in scenario.resolve(variant).faults}
    faults |= set(map(fault_of_episode, faults))
    if RANGE not in period and period not in faults:
        raise DsimError(f"--during: {unknown('fault', period, faults, 'or write a range such as 30s..60s')}")
    try:
        read_condition("fault" if period in faults else "time", period)
    except DsimError as error:
        raise DsimError(f"--during: {error}") from None


def select_period(period: str, results: Results) -> Selection:
    """Select the time of a fault, or a range such as `30s..60s`. Raises: DsimError."""
    is_fault = RANGE not in period or any(name == period for run in results.runs for name, _, _ in run.faults)
    try:
        return results.select(fault=period) if is_fault else results.select(time=period)
    except DsimError as error:
        raise DsimError(f"--during: {error}") from None


def print_period_text(
    results: Results, selection: Selection, comparison: Comparison, pictures: Sequence[Path], *, full: bool
) -> None:
    print_rich(lambda console: print_selection_comparison(selection, comparison, console, full=full))
    print_rich(lambda console: print_output_paths(results, console, pictures))


def print_period_for_tools(
    results: Results, selection: Selection, comparison: Comparison, pictures: Sequence[Path], *, as_json: bool
) -> None:
    """Print JSON, in which `comparison` and `during` cover the period, or else a Markdown comment."""
    if as_json:
        extra = {"during": selection_rows(selection), "pictures": list(map(str, pictures))}
        print_json(comparison_document(results, comparison) | extra)
    else:
        print(selection_comment(selection, comparison))
