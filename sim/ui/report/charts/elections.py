"""The elections plot: one row per member, leadership terms as bars, and the times when the cluster could not commit."""

from dataclasses import dataclass

from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.engine.observed.control_plane import Journal, complement_spans
from sim.engine.observed.coordination import write_outages
from sim.experiment import Results
from sim.experiment.metrics.registry import journal_of
from sim.ui.report import style
from sim.ui.report.drawing.lanes import STATE_COLOURS, UNWRITABLE, draw_spans, make_timeline_figure, state_legend

LEADS = style.GREEN
CHAR_WIDTH = 1 / 100
"""Width of one character, as a fraction of the plot's time range."""


@dataclass(frozen=True, slots=True)
class Leadership:
    """One member's leadership: from its election until it stepped down, died, or the run ended."""

    member: str
    component: str
    label: str
    """The detail of its election, such as `term 3`."""
    start_s: float
    end_s: float


@style.styled
def elections(
    results: Results,
    variant: str | None = None,
    replication: int = 0,
    from_s: float = 0.0,
    until_s: float | None = None,
) -> style.Picture:
    """Plot who was elected when and for how long, in one replication of one variant.

    Two lanes may lead at once, because a partitioned leader does not know of its successor.
    """
    variant = results.variants[0] if variant is None else variant
    journal = journal_of(results, variant, replication)
    found = leaderships(journal)
    if not found:
        raise DsimError(f"{variant}: has no elections; its registry or store needs members that elect a leader")
    end_s = journal.end_s if until_s is None else min(until_s, journal.end_s)
    elected = {leadership.member for leadership in found}
    groups = [[i.name for i in service.instances] for service in results.models[variant].services]
    lanes = [name for names in groups if elected & set(names) for name in names]
    lanes += sorted(elected - set(lanes))
    figure, axes = make_timeline_figure(lanes, journal, from_s, end_s)
    for row, member in enumerate(lanes):
        history = journal.history(member)
        draw_spans(axes, row - 0.36, 0.72, complement_spans(history.down, journal.end_s), style.PALE)
        for kind, spans in (("paused", history.paused), ("down", history.down)):
            draw_spans(axes, row - 0.36, 0.72, spans, STATE_COLOURS[kind])
    for leadership in found:
        _draw_leadership(axes, lanes.index(leadership.member), leadership, from_s, end_s)
    colours = {"leads": LEADS, "follows": style.PALE, **state_legend(journal, lanes)}
    colours.pop("stopping", None)
    if write_outages(journal):
        colours["cannot commit"] = UNWRITABLE
    style.draw_legend(figure, style.plot_title(results, variant, "who led when"), style.legend_patches(colours))
    style.footnote(figure, f"Replication {replication}.")
    return figure


def variants_with_elections(results: Results) -> list[str]:
    """Return the variants whose first replication had an election after time 0."""
    firsts = {variant: results.of(variant)[0].journal for variant in results.variants}
    return [v for v, lines in firsts.items() if any(line.event == "elected" and line.time_s > 0.0 for line in lines)]


def leaderships(journal: Journal) -> list[Leadership]:
    """Return all leaderships in order of election. A leader that is re-elected starts a new one."""
    found: list[Leadership] = []
    for line in journal.registry_entries():
        if line.event == "elected":
            ends = (start_s for start_s, _ in journal.history(line.subject).down if start_s >= line.time_s)
            later = (
                other.time_s
                for other in journal.registry_entries()
                if other.component == line.component
                and other.subject == line.subject
                and other.event in ("elected", "stepped_down", "lost")
                and other.time_s > line.time_s
            )
            until_s = min(next(ends, journal.end_s), next(later, journal.end_s))
            found.append(Leadership(line.subject, line.component, line.detail, line.time_s, until_s))
    return found


def _draw_leadership(axes: Axes, row: int, leadership: Leadership, from_s: float, end_s: float) -> None:
    start_s, until_s = max(leadership.start_s, from_s), min(leadership.end_s, end_s)
    if start_s >= until_s:
        return
    draw_spans(axes, row - 0.26, 0.52, [(start_s, until_s)], LEADS)
    if until_s - start_s >= len(leadership.label) * CHAR_WIDTH * (end_s - from_s):
        axes.text(
            (start_s + until_s) / 2, row, leadership.label, ha="center", va="center", size=style.SMALL, color="white"
        )
