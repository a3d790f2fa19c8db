"""What a person, or a machine, reads of the results."""

from __future__ import annotations

from sim.experiment import Results
from sim.experiment.comparison import Comparison
from sim.experiment.states import States
from sim.report.comparison import comparison_html, print_comparison
from sim.report.document import comparison_document, document
from sim.report.states import states_html
from sim.report.summary import print_summary, results_html

__all__ = [
    "Comparison",
    "Results",
    "States",
    "comparison_document",
    "comparison_html",
    "document",
    "print_comparison",
    "print_summary",
    "results_html",
    "states_html",
]
