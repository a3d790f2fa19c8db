"""The default plot of results: the picture that answers the scenario's question, with the headline as its title."""

from contextlib import suppress

from sim.answer import Overview
from sim.answer.traffic import display_order
from sim.core.errors import DsimError
from sim.core.words import capitalized
from sim.engine.observed.flow_backlogs import NOTABLE_WAIT_S
from sim.experiment import Results
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.concerns import NOTABLE_SHARE
from sim.ui.report import style
from sim.ui.report.charts.budget import MOST_BARS, is_about_error_budget, plot_downtime
from sim.ui.report.diagrams.system import system
from sim.ui.report.drawing.groups import chosen_sources
from sim.ui.report.finding.layout import draw_picture
from sim.ui.report.finding.selection import plan_picture


def _harm(results: Results, source: str) -> tuple[float, float]:
    """Return the share of a traffic class that failed or was late, and the p99 of its jobs; 0 for what is small."""
    measured = results._measured(results.variants[0], source)
    bad_share = 1.0 - measured["availability"].value
    done_s = measured["done_p99_s"].value if results._has_background_work else 0.0
    return bad_share if bad_share > NOTABLE_SHARE else 0.0, done_s if done_s > NOTABLE_WAIT_S else 0.0


@style.styled
def answer(results: Results, source: str | None = None, *, comparison: Comparison | None = None) -> style.Picture:
    """Plot what the scenario is judged by and what differs between its variants, with the headline as the title.

    The picture is a timeline for outages, queues and autoscaling, a trade-off plot if one measure is bought with
    another, latency against load if only the load differs, the latency distribution for tails, and otherwise bars.
    If the question is an availability that depends on rare faults, it is the long-run downtime by cause.

    Args:
        source: the only traffic class to show; by default those in which the variants differ most.
        comparison: the verdicts that the title states; by default those of `results.compare()`.
    """
    if not results.sources:
        return system(results)
    sources = chosen_sources(results, source)
    is_whole = comparison is None or not comparison.part
    if is_whole and len(sources) * len(results.variants) <= MOST_BARS and is_about_error_budget(results):
        return plot_downtime(results.select(source=sources))
    if comparison is None:
        with suppress(DsimError):  # a single variant, or variants with different replications
            comparison = results.compare(corners=False)
    title = (Overview(results, comparison).headline.text or results.title).removesuffix(".")
    results = results.only(display_order(results))
    if len(results.variants) == 1:
        sources = sorted(sources, key=lambda name: _harm(results, name), reverse=True)
    plan = plan_picture(results, comparison, sources)
    return draw_picture(results, plan, title if len(results.variants) > 1 else capitalized(title))
