"""Who led when: a lane a member, terms of leaders as bars, and when the cluster could not commit."""

from __future__ import annotations

from dataclasses import dataclass

from matplotlib.axes import Axes

from sim.core.errors import DsimError
from sim.engine.observed.control_plane import Journal, outside
from sim.experiment import Results
from sim.experiment.coordination import outages
from sim.experiment.registry import journal_of
from sim.ui.report import style
from sim.ui.report.lanes import TRUTHS, UNWRITABLE, draw_spans, open_lanes, truths_seen

LEADS = style.GREEN
LETTER_S = 1 / 100
"""Of the picture's time, the width of a letter."""


@dataclass(frozen=True, slots=True)
class Reign:
    """One member's leadership: from its election until it stepped down, died, or the run ended."""

    member: str
    component: str
    said: str
    """With its election: `term 3`."""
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
    """Of one replication of one variant: who was elected when and led how long. Two lanes may lead at once: a leader
    that is cut off does not know of its successor."""
    variant = results.variants[0] if variant is None else variant
    journal = journal_of(results, variant, replication)
    found = reigns(journal)
    if not found:
        raise DsimError(f"{variant}: nobody was elected there; its registry or store needs members that elect a leader")
    end_s = journal.end_s if until_s is None else min(until_s, journal.end_s)
    elected = {reign.member for reign in found}
    groups = [[i.name for i in service.instances] for service in results.models[variant].services]
    lanes = [name for names in groups if elected & set(names) for name in names]
    lanes += sorted(elected - set(lanes))
    figure, axes = open_lanes(lanes, journal, from_s, end_s)
    for row, member in enumerate(lanes):
        fate = journal.fate(member)
        draw_spans(axes, row - 0.36, 0.72, outside(fate.down, journal.end_s), style.PALE)
        for kind, spans in (("paused", fate.paused), ("down", fate.down)):
            draw_spans(axes, row - 0.36, 0.72, spans, TRUTHS[kind])
    for reign in found:
        _draw_reign(axes, lanes.index(reign.member), reign, from_s, end_s)
    colours = {"leads": LEADS, "follows": style.PALE, **truths_seen(journal, lanes)}
    colours.pop("stopping", None)
    if outages(journal):
        colours["cannot commit"] = UNWRITABLE
    style.legend(figure, style.title_of(results, variant, "who led when"), style.patches(colours))
    style.footnote(figure, f"Replication {replication}.")
    return figure


def variants_with_elections(results: Results) -> list[str]:
    """Those whose first replication had an election after time 0."""
    firsts = {variant: results.of(variant)[0].control for variant in results.variants}
    return [v for v, lines in firsts.items() if ((lines["event"] == "elected") & (lines["time_s"] > 0.0)).any()]


def reigns(journal: Journal) -> list[Reign]:
    """In order of election. A member that is elected while it leads begins a new reign."""
    found: list[Reign] = []
    for line in journal.of_registries():
        if line.event == "elected":
            ends = (start_s for start_s, _ in journal.fate(line.subject).down if start_s >= line.time_s)
            later = (
                other.time_s
                for other in journal.of_registries()
                if other.component == line.component
                and other.subject == line.subject
                and other.event in ("elected", "stepped_down", "lost")
                and other.time_s > line.time_s
            )
            until_s = min(next(ends, journal.end_s), next(later, journal.end_s))
            found.append(Reign(line.subject, line.component, line.detail, line.time_s, until_s))
    return found


def _draw_reign(axes: Axes, row: int, reign: Reign, from_s: float, end_s: float) -> None:
    start_s, until_s = max(reign.start_s, from_s), min(reign.end_s, end_s)
    if start_s >= until_s:
        return
    draw_spans(axes, row - 0.26, 0.52, [(start_s, until_s)], LEADS)
    if until_s - start_s >= len(reign.said) * LETTER_S * (end_s - from_s):
        axes.text((start_s + until_s) / 2, row, reign.said, ha="center", va="center", size=style.SMALL, color="white")
