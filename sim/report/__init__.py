"""What a person, or a machine, reads of the results.

Importing this package gives the classes of `sim.experiment` what notebooks use: HTML tables, and `results.plot`.
"""

from __future__ import annotations

from types import MethodType, SimpleNamespace

from sim.experiment import Results
from sim.experiment.comparison import Comparison
from sim.experiment.states import States
from sim.report.comparison import comparison_html, print_comparison
from sim.report.document import comparison_document, document
from sim.report.states import states_html
from sim.report.summary import print_summary, results_html

__all__ = [
    "comparison_document",
    "document",
    "print_comparison",
    "print_summary",
    "results_html",
]


def _plot(results: Results) -> SimpleNamespace:
    """The pictures of these results: functions of `sim.report.plots` as methods. Each returns a matplotlib Figure."""
    from sim.report import plots

    drawn = (
        plots.answer,
        plots.availability,
        plots.elections,
        plots.lag,
        plots.latency_ccdf,
        plots.system,
        plots.time_series,
        plots.views,
    )

    def forest(baseline: str | None = None) -> plots.Picture:
        """The paired differences from the baseline with their intervals and verdicts, as `Results.compare` has them."""
        return plots.forest(results.compare(baseline, corners=False))

    return SimpleNamespace(forest=forest, **{draw.__name__: MethodType(draw, results) for draw in drawn})


Results.plot = property(_plot)  # type: ignore[attr-defined]
Results._repr_html_ = results_html  # type: ignore[attr-defined]
Comparison._repr_html_ = comparison_html  # type: ignore[attr-defined]
States._repr_html_ = states_html  # type: ignore[attr-defined]
