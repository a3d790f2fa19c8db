"""What clients' views said against what was up: a lane an instance, the truth above, what was believed below."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D

from sim.core.errors import DsimError
from sim.engine.observed.control_plane import IN, OUT, Fate, Journal, Span, common, outside
from sim.engine.observed.journal import Line
from sim.experiment import Results
from sim.experiment.coordination import outages
from sim.experiment.registry import has_discovery, journal_of, journals_of
from sim.ui.report import style
from sim.ui.report.lanes import TRUTHS, UNWRITABLE, draw_spans, open_lanes, truths_seen

LISTED, STALE, MISSING = "#9AA5B1", "#9C2F00", style.PURPLE
LANES_SHOWN = 24
TRUTH_TOP, TRUTH_BOTTOM, BELIEF_BOTTOM = 0.42, 0.26, -0.42
"""Of a lane, in units of lanes above its middle: the truth's strip, and the room below it for what was believed."""


@dataclass(frozen=True, slots=True)
class Belief:
    """The share of clients that list an instance: `share[i]` from `edges_s[i]` to `edges_s[i + 1]`."""

    edges_s: np.ndarray
    share: np.ndarray


@style.styled
def views(
    results: Results,
    variant: str | None = None,
    service: str | None = None,
    replication: int = 0,
    from_s: float = 0.0,
    until_s: float | None = None,
) -> style.Picture:
    """Of one service in one replication of one variant. Each lane: above, what the instance was; below, as high as the
    share of clients whose view listed it, coloured where that was wrong. Triangles: what the registry decided."""
    variant = results.variants[0] if variant is None else variant
    journal = journal_of(results, variant, replication)
    service = _service(journal, service)
    end_s = journal.end_s if until_s is None else min(until_s, journal.end_s)
    if not from_s < end_s:
        raise DsimError(f"from_s: got {from_s!r}; must be below {end_s:.6g}, where the picture ends")
    lanes, hidden = _lanes(journal, service)
    figure, axes = open_lanes(lanes, journal, from_s, end_s)
    for row, instance in enumerate(lanes):
        _draw_truth(axes, row, journal.fate(instance), journal.end_s)
        _draw_belief(axes, row, journal, service, instance)
        _draw_decisions(axes, row, journal, instance)
    title = style.title_of(results, variant, f"who is up, and what clients of {service} believe")
    style.legend(figure, title, _handles(journal, lanes))
    clients = sum(view.service == service for view in journal.views)
    left_out = f" {hidden} instances that nothing happened to are left out." if hidden else ""
    style.footnote(
        figure,
        f"Replication {replication}. Thin: the truth. Thick: how many of {clients} clients list it.{left_out}",
    )
    return figure


def variants_with_views(results: Results) -> list[str]:
    """All in which somebody calls a service; none where no registry told anybody anything."""
    if not has_discovery(results):
        return []
    return [variant for variant in results.variants if journals_of(results, variant)[0].views]


def belief(journal: Journal, service: str, instance: str) -> Belief:
    """Of the clients that are up."""
    listed, up = [], []
    for view in journal.views:
        if view.service == service:
            is_up = outside(journal.fate(view.client).down, journal.end_s)
            up += is_up
            listed += common(view.listed(instance, journal.end_s), is_up)
    edges_s = np.unique(np.array([0.0, journal.end_s, *(edge for span in (*listed, *up) for edge in span)]))
    counts = [_open(spans, edges_s[:-1]) for spans in (listed, up)]
    return Belief(edges_s, np.divide(counts[0], counts[1], out=np.zeros(len(edges_s) - 1), where=counts[1] > 0))


def _open(spans: Sequence[Span], at_s: np.ndarray) -> np.ndarray:
    """How many of the spans are open at each time."""
    starts, ends = (np.sort(np.array([span[side] for span in spans])) for side in (0, 1))
    return np.searchsorted(starts, at_s, side="right") - np.searchsorted(ends, at_s, side="right")


def _service(journal: Journal, service: str | None) -> str:
    """The one asked for, or that with the most views."""
    counts = {name: sum(view.service == name for view in journal.views) for name in journal.instances}
    if not counts:
        raise DsimError("no client looks up a service in a registry here; add registry: dns, or another one")
    if service is not None and service not in counts:
        raise DsimError(f"service: got {service!r}; must be one that clients look up: {', '.join(counts)}")
    return service if service is not None else max(counts, key=counts.__getitem__)


def _lanes(journal: Journal, service: str) -> tuple[list[str], int]:
    """All instances, or where they are many those that something happened to; and how many are left out."""
    instances = list(journal.instances[service])
    if len(instances) <= LANES_SHOWN:
        return instances, 0
    struck = {line.subject for line in journal.lines if line.time_s > 0.0 and line.component != "limits"}
    struck |= {instance for view in journal.views for instance in view.absent}
    chosen = [instance for instance in instances if instance in struck][:LANES_SHOWN]
    return chosen or instances[:LANES_SHOWN], len(instances) - len(chosen or instances[:LANES_SHOWN])


def _draw_truth(axes: Axes, row: int, fate: Fate, end_s: float) -> None:
    for kind, spans in {
        "up": [(0.0, end_s)],
        "stopping": fate.stopping,
        "paused": fate.paused,
        "down": fate.down,
    }.items():
        draw_spans(axes, row - TRUTH_TOP, TRUTH_TOP - TRUTH_BOTTOM, spans, TRUTHS[kind])


def _draw_belief(axes: Axes, row: int, journal: Journal, service: str, instance: str) -> None:
    """Grey where it agrees with the truth; what is listed and down, or live and not listed, in colour."""
    fate, seen = journal.fate(instance), belief(journal, service, instance)
    bottom, room = row - BELIEF_BOTTOM, TRUTH_BOTTOM - BELIEF_BOTTOM - 0.06
    cuts = np.unique([*seen.edges_s, *(edge for span in fate.down for edge in span)])
    share = seen.share[np.clip(np.searchsorted(seen.edges_s, cuts[:-1], side="right") - 1, 0, len(seen.share) - 1)]
    down = np.array([any(start <= at < end for start, end in fate.down) for at in cuts[:-1]])
    live = np.array([fate.is_live(at) for at in cuts[:-1]])
    for colour, low, high in (
        (LISTED, np.zeros_like(share), np.where(down, 0.0, share)),
        (STALE, np.zeros_like(share), np.where(down, share, 0.0)),
        (MISSING, np.where(live, share, 0.0), np.where(live, 1.0, 0.0)),
    ):
        axes.stairs(bottom - room * high, cuts, baseline=bottom - room * low, fill=True, color=colour, linewidth=0)


DECISIONS = {"v": ("registry removes it", OUT), "^": ("registry adds it", IN)}
"""By marker: what a registry decided, and its words for it."""


def _draw_decisions(axes: Axes, row: int, journal: Journal, instance: str) -> None:
    for marker, (_, words) in DECISIONS.items():
        at_s = [line.time_s for line in _decided(journal, words) if line.subject == instance]
        height = row - (TRUTH_TOP + TRUTH_BOTTOM) / 2
        axes.plot(at_s, [height] * len(at_s), marker, color=style.BLACK, markersize=5, zorder=3)


def _decided(journal: Journal, words: Sequence[str]) -> list[Line]:
    """After time 0."""
    return [line for line in journal.of_registries() if line.event in words and line.time_s > 0.0]


def _handles(journal: Journal, lanes: Sequence[str]) -> list[object]:
    colours = {"up": TRUTHS["up"], **truths_seen(journal, lanes), "listed": LISTED}
    if "down" in colours:
        colours["listed, though down"] = STALE
    colours["not listed, though up"] = MISSING
    if outages(journal):
        colours["registry cannot commit"] = UNWRITABLE
    return style.patches(colours) + [
        Line2D([], [], marker=marker, linestyle="", color=style.BLACK, markersize=5, label=label)
        for marker, (label, words) in DECISIONS.items()
        if _decided(journal, words)
    ]
