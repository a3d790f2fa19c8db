"""The HTML that a notebook shows for each kind of result object."""

import re
from collections.abc import Callable
from html import escape, unescape
from typing import Any

from matplotlib.figure import Figure

from sim.core.errors import DsimError
from sim.core.ipython import options_as_arguments
from sim.engine.observed.workloads import first_violation
from sim.experiment import Results
from sim.experiment.display import NotebookDisplay
from sim.experiment.replays.events import EventLog
from sim.experiment.selection.breakdown.breakdown import Breakdown
from sim.experiment.selection.selection import Selection
from sim.experiment.states import States
from sim.experiment.sweeps.sweep import Sweep
from sim.experiment.verdicts.comparison import Comparison
from sim.importers.fitting.fit import Fit
from sim.search.capacity.results import Capacities
from sim.search.challenges.challenge import Challenge
from sim.search.challenges.class_results import ClassResults
from sim.search.challenges.grading import Grade
from sim.search.challenges.predictions import PredictionCheck
from sim.search.counterexamples.result import Counterexamples
from sim.search.decisions.advice import Advice
from sim.search.decisions.breaking_points import BreakingPoints
from sim.search.decisions.ranking import Ranking
from sim.search.linting.lint import Lint
from sim.ui.report.commands.breaking_points import breaking_points_html, plot_breaking_points
from sim.ui.report.commands.capacity import capacity_html
from sim.ui.report.commands.challenges import class_results_html, grade_html, sentences_html
from sim.ui.report.commands.comparison import comparison_html
from sim.ui.report.commands.decisions import advice_html, plot_advice, plot_ranking, ranking_html
from sim.ui.report.commands.fit import fit_html
from sim.ui.report.commands.lint import lint_html
from sim.ui.report.commands.summary import results_html
from sim.ui.report.commands.sweep import sweep_html
from sim.ui.report.events.space_time import event_log_html, space_time
from sim.ui.report.selection_text import breakdown_html, selection_html
from sim.ui.report.style import styled
from sim.ui.report.tables.states import states_html


def _results_html(results: Results) -> str:
    """Return the summary, and the diagram of the first violation that a workload has found."""
    try:
        diagram = event_log_html(results.events()) if first_violation(results.runs) else ""
    except DsimError as error:
        diagram = f"<p>No diagram of the violation: {escape(str(error))}</p>"
    return results_html(results) + diagram


def _counterexamples_html(result: Counterexamples) -> str:
    replays = [f"Replay: {found.command or 'sim.run(result.findings[0].scenario)'}" for found in result.findings]
    text = "<br>".join(map(escape, [*result.sentences, *replays]))
    return f"<p>{text}</p>" + "".join(event_log_html(found.events()) for found in result.findings)


RENDERERS: dict[type, Callable[[Any], str]] = {
    Advice: advice_html,
    BreakingPoints: breaking_points_html,
    Capacities: capacity_html,
    Challenge: sentences_html,
    ClassResults: class_results_html,
    Comparison: comparison_html,
    Counterexamples: _counterexamples_html,
    EventLog: event_log_html,
    Fit: fit_html,
    Grade: grade_html,
    Lint: lint_html,
    PredictionCheck: sentences_html,
    Ranking: ranking_html,
    Results: _results_html,
    Breakdown: breakdown_html,
    Selection: selection_html,
    States: states_html,
    Sweep: sweep_html,
}
PLOTS: dict[type, Callable[[Any], Figure]] = {
    Advice: plot_advice,
    BreakingPoints: plot_breaking_points,
    EventLog: space_time,
    Ranking: plot_ranking,
}


@styled
def plot_result(result: NotebookDisplay) -> Figure:
    return PLOTS[type(result)](result)


def render_result_html(result: NotebookDisplay) -> str:
    """Render a result object with the renderer of its class, or of its nearest base class."""
    html = next(RENDERERS[base] for base in type(result).__mro__ if base in RENDERERS)(result)
    return re.sub(r"(?s)<style>.*?</style>|(?<=>)[^<>]+(?=<)", _with_python_advice, html)


def _with_python_advice(found: re.Match[str]) -> str:
    """Reword the options in a text of the HTML. A complete command stays, since it works in a terminal."""
    if "--" not in found[0] or found[0].startswith("<style>") or re.search(r"\bdsim [a-z]+ \S* ?--", found[0]):
        return found[0]
    return escape(options_as_arguments(unescape(found[0])))
