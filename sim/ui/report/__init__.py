"""Present results as terminal tables, HTML, plots and JSON."""

from __future__ import annotations

from sim.experiment import Results
from sim.experiment.comparison import Comparison
from sim.ui.report.comparison import comparison_html, print_comparison
from sim.ui.report.document import comparison_document, document
from sim.ui.report.summary import print_summary, results_html

__all__ = [
    "Comparison",
    "Results",
    "comparison_document",
    "comparison_html",
    "document",
    "print_comparison",
    "print_summary",
    "results_html",
]


def __getattr__(name: str) -> object:
    """Provide `States` and `states_html` on first use, because most commands do not need them."""
    if name not in ("States", "states_html"):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from sim.ui.report import states

    return getattr(states, name)
