"""An explanation as a person reads it: sentences, then tables."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from typing import TYPE_CHECKING

from rich.console import Console
from rich.markup import escape

from sim.core.grid import Grid, split_to_width, to_rich
from sim.core.numbers import declared_time
from sim.core.units import format_bit_rate
from sim.scenario.analysis import words

if TYPE_CHECKING:
    from sim.scenario.analysis.explanation import Explanation, InstancePlacement, LinkSummary, StationLoad


WIDTH = 120
ROWS_SHOWN = 16
"""Of each table; what is left out is counted below it."""


def as_text(found: Explanation) -> str:
    """Without colours."""
    console = Console(width=WIDTH, color_system=None, force_terminal=False)
    with console.capture() as captured:
        print_explanation(found, console)
    return captured.get().rstrip()


def print_explanation(found: Explanation, console: Console) -> None:
    title = f": {found.title}" if found.title else ""
    name = f"[bold]{escape(found.scenario)}[/bold], variant {escape(found.variant)}{escape(title)}"
    console.print(name, highlight=False)
    _print_lines(console, (*found.outlook, *found.verdict))
    for table in (_traffic, _stations, _endpoints, _calls, _placement, _links):
        grid = table(found)
        if grid.rows:
            console.print()
        parts = (
            split_to_width(grid.with_wrapped_headers(console.width), console.width, 2)
            if table is _calls and grid.rows
            else [grid]
        )
        for part in parts if grid.rows else ():
            console.print(to_rich(part, console.width))
    if found.directories:
        console.print("\nWho knows where services are", highlight=False, style="italic")
        _print_lines(console, found.directories)
    if found.faults:
        console.print("\nFaults, not analysed", highlight=False, style="italic")
        _print_lines(console, (f"{f.name}: {f.target} is {f.condition} {f.when}." for f in found.faults))
    if found.chaos_seed is not None:
        console.print(f"\nDrawn by chaos with seed {found.chaos_seed}, as failures", highlight=False, style="italic")
        for name, entry in found.drawn:
            console.print(f"  {name}: {entry}", highlight=False, markup=False, soft_wrap=True)
    console.print("\nWhat these numbers are", highlight=False, style="italic")
    _print_lines(console, found.limits)


def _traffic(found: Explanation) -> Grid:
    peaks = any(source.peak_per_s > source.rate_per_s for source in found.sources)
    several = len(found.sources) > 1 and not found.is_steered

    def targets(of: Mapping[str, float]) -> str:
        return words.several(
            [name if share == 1.0 else f"{words.percentage(share)} {name}" for name, share in of.items()]
        )

    columns = {
        "source": lambda of: of.name,
        "arrivals": lambda of: of.arrivals + ("" if of.users is None else f" ({of.users:,})"),
        "to": lambda of: targets(of.targets),
        "declared": lambda of: words.rate(of.rate_per_s),
        "peak": (lambda of: words.rate(of.peak_per_s)) if peaks else None,
        "flattens at": lambda of: words.rate(of.saturation_per_s),
        "if only it grows, at": (lambda of: words.rate(of.alone_per_s)) if several else None,
        "latency at no contention": lambda of: declared_time(of.latency_s),
    }
    return Grid.of("Traffic", found.sources, columns, names=3, most=ROWS_SHOWN, more="more sources")


def _stations(found: Explanation) -> Grid:
    """Alike stations share a row."""
    single = found.sources[0].name if len(found.sources) == 1 else None
    peaks = any(station.peak_utilization > station.utilization for station in found.stations)
    alike = [list(group) for _, group in groupby(found.stations, key=_look)]
    columns = {
        "of": lambda those: words.several([station.name for station in those]),
        "station": lambda those: words.capacity(those[0].kind, those[0].name),
        "capacity": lambda those: words.number(those[0].capacity),
        "a request": (lambda those: _demand(those[0], single)) if single else None,
        "busy": lambda those: words.percentage(those[0].utilization),
        "at peak": (lambda those: words.percentage(those[0].peak_utilization)) if peaks else None,
        "saturates at, if not steered" if found.is_steered else "saturates at": lambda those: _full_at(found, those[0]),
    }
    grid = Grid.of("Stations, the busiest first", alike, columns, names=2, most=ROWS_SHOWN, more="more less busy")
    return replace(grid, bold=[row for row, those in enumerate(alike) if those[0].limits])


def _demand(station: StationLoad, source: str) -> str:
    """What a request asks of it: time, or as many of the requests that it takes."""
    demand = station.demands_s[source]
    return words.number(demand) if station.kind == "rate limit" else declared_time(demand)


def _endpoints(found: Explanation) -> Grid:
    single = found.sources[0].name if len(found.sources) == 1 else None
    fails = any(endpoint.failing > 0.0 for endpoint in found.endpoints)
    columns = {
        "endpoint": lambda of: of.name,
        "executions": lambda of: words.rate(of.rate_per_s),
        "a request": (lambda of: words.number(of.visits[single])) if single else None,
        "core time": lambda of: declared_time(of.cpu_s),
        "time at no contention": lambda of: declared_time(of.residence_s),
        "fails": (lambda of: words.percentage(of.failing) if of.failing else "–") if fails else None,
    }
    return Grid.of("Endpoints", found.endpoints, columns, most=ROWS_SHOWN, more="more endpoints")


def _calls(found: Explanation) -> Grid:
    """With what a call meets on its way, from the left to the right."""
    has_filters = any(call.filters for call in found.calls)
    repeats = any(call.attempts_per_s != call.calls_per_s for call in found.calls)
    columns = {
        "from": lambda of: of.caller,
        "to": lambda of: of.callee,
        "filters": (lambda of: " → ".join(of.filters) or "–") if has_filters else None,
        "balanced by": lambda of: of.balance,
        "calls": lambda of: words.rate(of.calls_per_s),
        "attempts": (lambda of: words.rate(of.attempts_per_s)) if repeats else None,
        "attempt at no contention": lambda of: declared_time(of.attempt_s),
        "timeout": lambda of: "–" if of.timeout_s is None else declared_time(of.timeout_s),
    }
    return Grid.of("Calls", found.calls, columns, names=3 + has_filters, most=ROWS_SHOWN, more="more calls")


def _placement(found: Explanation) -> Grid:
    on: dict[str, list[InstancePlacement]] = {}
    for placed in found.placement:
        on.setdefault(placed.node, []).append(placed)
    counts = Counter(placed.service for placed in found.placement)
    columns = {
        "node": lambda of: of.name,
        "zone": lambda of: of.zone,
        "instances (share, where uneven)": lambda of: (
            ", ".join(_placed(placed, counts[placed.service]) for placed in on.get(of.name, ())) or "–"
        ),
        "cores": lambda of: words.number(of.cores),
        "speed": lambda of: words.number(of.speed),
    }
    return Grid.of("Placement", found.nodes, columns, names=3, most=ROWS_SHOWN, more="more nodes")


def _links(found: Explanation) -> Grid:
    groups = list(_edges(found.links) if found.routed else _pairs(found.links))
    bandwidths, losses = (any(look[i] for _, look in groups) for i in (1, 2))
    columns = {
        "link" if found.routed else "between": lambda of: of[0],
        "latency": lambda of: declared_time(of[1][0]),
        "bandwidth": (lambda of: "∞" if of[1][1] is None else format_bit_rate(of[1][1])) if bandwidths else None,
        "loss": (lambda of: words.percentage(of[1][2])) if losses else None,
    }
    return Grid.of("Network, one way", groups, columns, most=ROWS_SHOWN, more="more pairs")


def _print_lines(console: Console, lines: Iterable[str]) -> None:
    for line in lines:
        console.print(line, highlight=False, markup=False)


def _look(station: StationLoad) -> tuple[object, ...]:
    """What makes two rows of the table alike."""
    times = tuple(declared_time(demand) for demand in station.demands_s.values())
    shares = words.percentage(station.utilization), words.percentage(station.peak_utilization)
    return station.kind, station.capacity, *times, *shares, station.limits


def _full_at(found: Explanation, station: StationLoad) -> str:
    """The load at which this station alone would be full: a rate of the only source, or a factor."""
    asking = [source for source in found.sources if station.demands_s[source.name] > 0.0 and source.rate_per_s > 0.0]
    demand = sum(station.demands_s[source.name] * source.rate_per_s for source in asking)
    if demand == 0.0 or math.isnan(found.factor):
        return "–"
    factor = station.capacity / demand
    if len(found.sources) == 1:
        return words.rate(found.sources[0].rate_per_s * factor)
    return f"{words.number(factor)} ×"


def _placed(placed: InstancePlacement, instances: int) -> str:
    low, full = words.percentage(placed.share), words.percentage(placed.saturated_share)
    if abs(placed.saturated_share - placed.share) > 5e-4:
        return f"{placed.instance} ({low}, {full} when full)"
    return f"{placed.instance} ({low})" if abs(placed.share * instances - 1.0) > 1e-6 else placed.instance


Look = tuple[float, float | None, float]
"""Of a link: latency, bandwidth, loss."""


def _edges(links: Sequence[LinkSummary]) -> Iterator[tuple[str, Look]]:
    """Links that are alike together, both ways of one as one."""
    looks: dict[tuple[str, str], Look] = {}
    for link in links:
        if link.sender is None:
            yield "instances of one node", _look_of(link)
        else:
            looks[str(link.sender), str(link.receiver)] = _look_of(link)
    names: dict[Look, list[str]] = {}
    for (a, b), look in looks.items():
        both = looks.get((b, a)) == look
        if not both or a < b:
            names.setdefault(look, []).append(f"{a} {'↔' if both else '→'} {b}")
    for look, same in names.items():
        yield words.several(same), look


def _pairs(links: Sequence[LinkSummary]) -> Iterator[tuple[str, Look]]:
    """Both ways in one row where they are alike, all zones in one where those are."""
    looks = {(link.sender, link.receiver): _look_of(link) for link in links}
    within = {looks[pair] for pair in looks if pair[0] == pair[1] and pair[0] is not None}
    across = {looks[pair] for pair in looks if pair[0] != pair[1]}
    if (None, None) in looks:
        yield "instances of one node", looks[None, None]
    if len(within) == 1:
        yield "instances of one zone", within.pop()
        looks = {pair: look for pair, look in looks.items() if pair[0] != pair[1]}
    if len(across) == 1 and len(looks) > 2:
        yield "any two zones", across.pop()
        looks = {pair: look for pair, look in looks.items() if pair[0] == pair[1]}
    for (sender, receiver), look in looks.items():
        if sender is None:
            continue
        back = looks.get((receiver, sender))
        if sender == receiver:
            yield f"within {sender}", look
        elif back != look:
            yield f"{sender} → {receiver}", look
        elif str(sender) < str(receiver):
            yield f"{sender} ↔ {receiver}", look


def _look_of(link: LinkSummary) -> Look:
    return link.latency_s, link.bandwidth_bps, link.loss
