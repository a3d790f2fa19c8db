"""The service discovery plot: one row per instance, with its true state above and the share of clients that list it
below."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from sim.core.errors import DsimError
from sim.engine.observed.control_plane import IN, OUT, InstanceHistory, Journal, Span, complement_spans, intersect_spans
from sim.engine.observed.coordination import write_outages
from sim.engine.observed.journal import JournalEntry
from sim.experiment import Results
from sim.experiment.metrics.cuts import NetworkCuts
from sim.experiment.metrics.registry import has_discovery, journal_of, journals_of
from sim.ui.report import style
from sim.ui.report.charts.time_panels import mark_faults_above_lanes
from sim.ui.report.drawing.groups import PlotGroup
from sim.ui.report.drawing.lanes import STATE_COLOURS, UNWRITABLE, draw_spans, make_timeline_figure, state_legend

LISTED, STALE, MISSING = "#9AA5B1", "#9C2F00", style.PURPLE
UNREACHABLE: dict[str, Any] = {
    "facecolor": STATE_COLOURS["down"],
    "edgecolor": "white",
    "hatch": "////",
    "linewidth": 0,
}
LANES_SHOWN = 24
TRUTH_TOP, TRUTH_BOTTOM, BELIEF_BOTTOM = 0.42, 0.26, -0.42
"""Vertical positions within an instance's row, in row heights above its middle: the top and bottom of the true-state
strip, and the bottom of the area that shows which clients list the instance."""


class _ClientShares(NamedTuple):
    """Shares of the running clients of one instance: each has `share[i]` from `edges_s[i]` to `edges_s[i + 1]`."""

    edges_s: np.ndarray
    cut: np.ndarray
    """The clients that are cut from the instance while it is not down."""
    listed: np.ndarray
    stale: np.ndarray
    """The clients that list it while it is down, or while they are cut from it."""
    missing: np.ndarray
    """The clients that do not list it while it is live and they can reach it."""


@style.styled
def views(
    results: Results,
    variant: str | None = None,
    service: str | None = None,
    replication: int = 0,
    from_s: float = 0.0,
    until_s: float | None = None,
) -> style.Picture:
    """Plot what clients knew about the instances of one service, in one replication of one variant.

    Each lane shows an instance's true state above, and below it the share of clients that listed it, coloured where
    they were wrong. For a client that a network fault cuts from an instance, that instance counts as down. Triangles
    mark the registry's decisions, and bars above the lanes mark the faults.
    """
    variant = results.variants[0] if variant is None else variant
    journal = journal_of(results, variant, replication)
    run = results.run_of(variant, replication)
    cuts = NetworkCuts.of(results, run)
    service = _select_service(journal, cuts, service)
    end_s = journal.end_s if until_s is None else min(until_s, journal.end_s)
    if not from_s < end_s:
        raise DsimError(f"from_s: got {from_s!r}; must be below {end_s:.6g}, where the plot ends")
    lanes, hidden = _instances_to_draw(journal, cuts, service)
    figure, axes = make_timeline_figure(lanes, journal, from_s, end_s)
    shares = [_client_shares(journal, cuts, service, instance) for instance in lanes]
    for row, instance in enumerate(lanes):
        _draw_true_state(axes, row, journal.history(instance), journal.end_s)
        _draw_views(axes, row, shares[row])
        _draw_decisions(axes, row, journal, instance)
    mark_faults_above_lanes(figure, axes, PlotGroup(variant, variant, [run]).own_results(results))
    has_cuts = any(lane.cut.any() for lane in shares)
    title = style.plot_title(results, variant, f"who is up, and what clients of {service} believe")
    style.draw_legend(figure, title, _legend_handles(journal, lanes, has_cuts))
    clients = sum(view.service == service for view in journal.views)
    left_out = f" {hidden} unaffected instances are omitted." if hidden else ""
    listing = "whether its one client lists it" if clients == 1 else f"how many of {clients} clients list it"
    notes = [f"Replication {replication}. Thin: actual state. Thick: {listing}.{left_out}"]
    if any(((lane.cut > 0.0) & (lane.cut < 1.0)).any() for lane in shares):
        notes.append("The height of the hatching is the share of clients that cannot reach the instance.")
    style.footnote(figure, *notes)
    return figure


def variants_with_views(results: Results) -> list[str]:
    """Return the variants whose clients get server lists from a registry. The result is empty without service
    discovery."""
    if not has_discovery(results):
        return []
    return [variant for variant in results.variants if journals_of(results, variant)[0].views]


def _client_shares(journal: Journal, cuts: NetworkCuts, service: str, instance: str) -> _ClientShares:
    running, listed, cut, listed_and_cut = [], [], [], []
    for view in (view for view in journal.views if view.service == service):
        is_up = complement_spans(journal.history(view.client).down, journal.end_s)
        in_view = intersect_spans(view.spans_in_view(instance, journal.end_s), is_up)
        running += is_up
        listed += in_view
        cut += intersect_spans(cuts.spans(view.client, instance), is_up)
        listed_and_cut += intersect_spans(cuts.spans(view.client, instance), in_view)
    history = journal.history(instance)
    not_live = [*history.down, *history.paused, *history.stopping]
    edges_s = np.unique([0.0, journal.end_s, *(edge for span in (*running, *listed, *cut, *not_live) for edge in span)])
    clients, listing, cut_off, listing_in_vain, down, inactive = (
        _count_spans_containing(spans, edges_s[:-1])
        for spans in (running, listed, cut, listed_and_cut, history.down, not_live)
    )
    stale = np.where(down, listing, listing_in_vain)
    missing = np.where(inactive, 0, (clients - cut_off) - (listing - listing_in_vain))
    counts = np.array([np.where(down, 0, cut_off), listing, stale, missing])
    return _ClientShares(edges_s, *(counts / np.maximum(clients, 1)))


def _count_spans_containing(spans: Sequence[Span], at_s: np.ndarray) -> np.ndarray:
    """Return the number of spans that contain each of the times."""
    starts, ends = (np.sort(np.array([span[side] for span in spans])) for side in (0, 1))
    return np.searchsorted(starts, at_s, side="right") - np.searchsorted(ends, at_s, side="right")


def _select_service(journal: Journal, cuts: NetworkCuts, service: str | None) -> str:
    """Return the service to plot: the requested one, or by default the one that appears in the most client server
    lists. Services with an instance that was down, unreachable or missing from a list come first.

    Raises: DsimError.
    """
    counts = {name: sum(view.service == name for view in journal.views) for name in journal.instances}
    if not counts:
        raise DsimError("no client looks up a service in a registry here; add registry: dns, or another one")
    if service is not None and service not in counts:
        raise DsimError(f"service: got {service!r}; must be one that clients look up: {', '.join(counts)}")
    return service or max(counts, key=lambda name: (_has_affected_instance(journal, cuts, name), counts[name]))


def _has_affected_instance(journal: Journal, cuts: NetworkCuts, service: str) -> bool:
    was_down = any(journal.history(instance).down for instance in journal.instances[service])
    was_absent = any(view.absent for view in journal.views if view.service == service)
    return was_down or was_absent or bool(_cut_instances(journal, cuts, service))


def _cut_instances(journal: Journal, cuts: NetworkCuts, service: str) -> set[str]:
    """Return the instances of a service from which some client was cut."""
    clients = [view.client for view in journal.views if view.service == service]
    return {name for name in journal.instances[service] if any(cuts.spans(client, name) for client in clients)}


def _instances_to_draw(journal: Journal, cuts: NetworkCuts, service: str) -> tuple[list[str], int]:
    """Return the instances to draw and the number omitted. If there are many, only affected ones are drawn."""
    instances = list(journal.instances[service])
    if len(instances) <= LANES_SHOWN:
        return instances, 0
    affected = {line.subject for line in journal.lines if line.time_s > 0.0 and line.component != "limits"}
    affected |= {instance for view in journal.views for instance in view.absent}
    affected |= _cut_instances(journal, cuts, service)
    chosen = [instance for instance in instances if instance in affected][:LANES_SHOWN]
    return chosen or instances[:LANES_SHOWN], len(instances) - len(chosen or instances[:LANES_SHOWN])


def _draw_true_state(axes: Axes, row: int, history: InstanceHistory, end_s: float) -> None:
    for kind, spans in {
        "up": [(0.0, end_s)],
        "stopping": history.stopping,
        "paused": history.paused,
        "down": history.down,
    }.items():
        draw_spans(axes, row - TRUTH_TOP, TRUTH_TOP - TRUTH_BOTTOM, spans, STATE_COLOURS[kind])


def _draw_views(axes: Axes, row: int, shares: _ClientShares) -> None:
    """Draw the share of clients that list an instance: grey where they are correct, coloured where they list a dead or
    unreachable instance, or miss a usable one. The true state is hatched by the share that cannot reach it."""
    bottom, room = row - BELIEF_BOTTOM, TRUTH_BOTTOM - BELIEF_BOTTOM - 0.06
    for colour, low, high in (
        (LISTED, shares.stale, shares.listed),
        (STALE, np.zeros_like(shares.stale), shares.stale),
        (MISSING, shares.listed, shares.listed + shares.missing),
    ):
        heights, baseline = bottom - room * high, bottom - room * low
        axes.stairs(heights, shares.edges_s, baseline=baseline, fill=True, color=colour, linewidth=0)
    if shares.cut.any():
        heights = row - TRUTH_BOTTOM - (TRUTH_TOP - TRUTH_BOTTOM) * shares.cut
        axes.stairs(heights, shares.edges_s, baseline=row - TRUTH_BOTTOM, fill=True, **UNREACHABLE)


DECISIONS = {"v": ("registry removes it", OUT), "^": ("registry adds it", IN)}
"""For each plot marker, its legend label and the registry events that it stands for."""


def _draw_decisions(axes: Axes, row: int, journal: Journal, instance: str) -> None:
    for marker, (_, words) in DECISIONS.items():
        at_s = [line.time_s for line in _decision_entries(journal, words) if line.subject == instance]
        height = row - (TRUTH_TOP + TRUTH_BOTTOM) / 2
        axes.plot(at_s, [height] * len(at_s), marker, color=style.BLACK, markersize=5, zorder=3)


def _decision_entries(journal: Journal, words: Sequence[str]) -> list[JournalEntry]:
    """Return the registries' entries in the run's event log that have one of the given event names and occur after time
    0."""
    return [line for line in journal.registry_entries() if line.event in words and line.time_s > 0.0]


def _legend_handles(journal: Journal, lanes: Sequence[str], has_cuts: bool) -> list[object]:
    states = {"up": STATE_COLOURS["up"], **state_legend(journal, lanes)}
    handles = style.legend_patches(states) + ([Patch(label="unreachable", **UNREACHABLE)] if has_cuts else [])
    colours = {"listed": LISTED}
    if unusable := [name for name, occurs in (("down", "down" in states), ("unreachable", has_cuts)) if occurs]:
        colours[f"listed, though {' or '.join(unusable)}"] = STALE
    colours["not listed, though up"] = MISSING
    if write_outages(journal):
        colours["registry cannot commit"] = UNWRITABLE
    handles += style.legend_patches(colours)
    return handles + [
        Line2D([], [], marker=marker, linestyle="", color=style.BLACK, markersize=5, label=label)
        for marker, (label, words) in DECISIONS.items()
        if _decision_entries(journal, words)
    ]
