"""Print an explanation as sentences and tables."""

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby, permutations
from typing import TYPE_CHECKING, NamedTuple

from rich.console import Console
from rich.markup import escape

from sim.core.grid import TextTable, split_to_width, to_rich
from sim.core.numbers import format_configured_duration
from sim.core.station_kinds import resource_kind
from sim.core.units import format_bit_rate, format_size
from sim.model.network.links import default_buffer_bytes, latency_text
from sim.scenario.analysis import words
from sim.scenario.analysis.system_text import print_system

if TYPE_CHECKING:
    from sim.scenario.analysis.explanation import (
        CallLoad,
        Explanation,
        FaultSummary,
        InstancePlacement,
        LinkSummary,
        StationLoad,
    )


WIDTH = 120
MOST_TARGETS_LISTED = 4
ROWS_SHOWN = 16
"""Maximum number of rows per table. The rest are counted below it."""


def explanation_as_text(found: Explanation) -> str:
    """Return an explanation as plain text, without colours."""
    console = Console(width=WIDTH, color_system=None, force_terminal=False)
    with console.capture() as captured:
        print_explanation(found, console)
    return captured.get().rstrip()


def print_explanation(found: Explanation, console: Console) -> None:
    title = f": {found.title}" if found.title else ""
    name = f"[bold]{escape(found.scenario)}[/bold], variant {escape(found.variant)}{escape(title)}"
    console.print(name, highlight=False)
    _print_lines(console, found.outlook)  # the unknown values qualify everything below
    if found.system is not None:
        print_system(found.system, console)
        console.print("\nLoad, calculated without faults", highlight=False, style="italic")
    _print_lines(console, found.verdict)
    if found._unseen_code:
        _print_lines(console, (f"The tables omit the time and the calls of {found._unseen_code}.",))
    for table in (_traffic_table, _station_table, _endpoint_table, _call_table, _placement_table, _link_table):
        grid = table(found)
        if grid.rows:
            console.print()
        parts = (
            split_to_width(grid.with_wrapped_headers(console.width), console.width, 2)
            if table is _call_table and grid.rows
            else [grid]
        )
        for part in parts if grid.rows else ():
            console.print(to_rich(part, console.width))
    if found.convergence_s:
        delay = format_configured_duration(found.convergence_s)
        _print_lines(console, (f"Routes change {delay} after a link has failed or recovered.",))
    if found.directories:
        console.print("\nService discovery", highlight=False, style="italic")
        _print_lines(console, found.directories)
    if found.faults:
        console.print("\nFaults, not analysed", highlight=False, style="italic")
        _print_lines(console, _fault_sentences(found.faults))
    if found.chaos_seed is not None:
        console.print(f"\nDrawn by chaos with seed {found.chaos_seed}, as failures", highlight=False, style="italic")
        for name, entry in found.drawn:
            console.print(f"  {name}: {entry}", highlight=False, markup=False, soft_wrap=True)
    console.print("\nLimits of this analysis", highlight=False, style="italic")
    _print_lines(console, found.limits)


def _traffic_table(found: Explanation) -> TextTable:
    peaks = any(source.peak_per_s > source.rate_per_s for source in found.sources)
    several = len(found.sources) > 1 and not found.is_steered

    def targets(mix: Mapping[str, float]) -> str:
        return words.compact_name_list(
            [name if share == 1.0 else f"{words.format_percentage(share)} {name}" for name, share in mix.items()]
        )

    columns = {
        "source": lambda source: source.name,
        "arrivals": lambda source: source.arrivals + ("" if source.users is None else f" ({source.users:,})"),
        "to": lambda source: targets(source.targets),
        "declared": lambda source: words.format_rate(source.rate_per_s),
        "peak": (lambda source: words.format_rate(source.peak_per_s)) if peaks else None,
        "at most" if found._unseen_code else "saturates at": lambda source: words.format_rate(source.saturation_per_s),
        "if only it grows, at": (lambda source: words.format_rate(source.alone_per_s)) if several else None,
        "uncontended latency": lambda source: format_configured_duration(source.latency_s),
    }
    return TextTable.of("Traffic", found.sources, columns, names=3, most=ROWS_SHOWN, more="more sources")


def _station_table(found: Explanation) -> TextTable:
    """Return the table of stations. Stations with equal figures share a row."""
    single = found.sources[0].name if len(found.sources) == 1 else None
    peaks = any(station.peak_utilization > station.utilization for station in found.stations)
    alike = [list(group) for _, group in groupby(found.stations, key=_row_key)]
    columns = {
        "on": lambda group: words.compact_name_list([station.name for station in group]),
        "station": lambda group: words.capacity(group[0].kind, group[0].name, group[0].worker_noun),
        "capacity": lambda group: words.format_number(group[0].capacity),
        "per request": (lambda group: _format_demand(group[0], single)) if single else None,
        "utilization": lambda group: words.format_percentage(group[0].utilization),
        "at peak": (lambda group: words.format_percentage(group[0].peak_utilization)) if peaks else None,
        "saturates at": lambda group: _station_saturation_text(found, group[0]),
    }
    grid = TextTable.of(
        "Stations, the busiest first", alike, columns, names=2, most=ROWS_SHOWN, more="more with lower utilization"
    )
    return replace(grid, bold=[row for row, group in enumerate(alike) if group[0].limits])


def _format_demand(station: StationLoad, source: str) -> str:
    """Format a resource's demand per request: a time, or a number of calls for a rate limit."""
    demand = station.demands_s[source]
    return words.format_number(demand) if resource_kind(station.kind).is_rate else format_configured_duration(demand)


def _endpoint_table(found: Explanation) -> TextTable:
    single = found.sources[0].name if len(found.sources) == 1 else None
    fails = any(endpoint.failing > 0.0 for endpoint in found.endpoints)
    columns = {
        "endpoint": lambda endpoint: endpoint.name,
        "executions": lambda endpoint: words.format_rate(endpoint.rate_per_s),
        "per request": (lambda endpoint: words.format_number(endpoint.visits[single])) if single else None,
        "CPU time": lambda endpoint: format_configured_duration(endpoint.cpu_s),
        "uncontended time": lambda endpoint: format_configured_duration(endpoint.residence_s),
        "fails": (lambda endpoint: words.format_percentage(endpoint.failing) if endpoint.failing else "–")
        if fails
        else None,
    }
    return TextTable.of("Endpoints", found.endpoints, columns, most=ROWS_SHOWN, more="more endpoints")


def _call_table(found: Explanation) -> TextTable:
    """Return the table of calls, with the filters of each in order."""
    has_filters = any(call.filters for call in found.calls)
    has_bandwidths = any(call.bandwidth_bps for call in found.calls)
    repeats = any(call.attempts_per_s != call.calls_per_s for call in found.calls)
    columns = {
        "from": lambda call: call.caller,
        "to": lambda call: call.callee,
        "filters": (lambda call: " → ".join(call.filters) or "–") if has_filters else None,
        "balanced by": lambda call: call.balance,
        "calls": lambda call: words.format_rate(call.calls_per_s),
        "attempts": (lambda call: words.format_rate(call.attempts_per_s)) if repeats else None,
        "uncontended attempt": lambda call: format_configured_duration(call.attempt_s),
        "timeout": _timeout_text,
        "bandwidth": (lambda call: _bandwidth_text(call.bandwidth_bps)) if has_bandwidths else None,
    }
    return TextTable.of("Calls", found.calls, columns, names=3 + has_filters, most=ROWS_SHOWN, more="more calls")


def _timeout_text(call: CallLoad) -> str:
    limits_s = {"": call.timeout_s, " of silence": call.read_timeout_s, " in total": call.total_timeout_s}
    return ", ".join(format_configured_duration(limit_s) + kind for kind, limit_s in limits_s.items() if limit_s) or "–"


def _placement_table(found: Explanation) -> TextTable:
    on: dict[str, list[InstancePlacement]] = {}
    for placed in found.placement:
        on.setdefault(placed.node, []).append(placed)
    counts = Counter(placed.service for placed in found.placement)
    has_bandwidths = any(node.bandwidth_bps for node in found.nodes)
    columns = {
        "node": lambda node: node.name,
        "zone": lambda node: node.zone,
        "instances (share, where uneven)": lambda node: (
            ", ".join(_instance_text(placed, counts[placed.service]) for placed in on.get(node.name, ())) or "–"
        ),
        "cores": lambda node: words.format_number(node.cores),
        "speed": lambda node: words.format_number(node.speed),
        "bandwidth": (lambda node: _bandwidth_text(node.bandwidth_bps)) if has_bandwidths else None,
    }
    return TextTable.of("Placement", found.nodes, columns, names=3, most=ROWS_SHOWN, more="more nodes")


def _link_table(found: Explanation) -> TextTable:
    groups = list(_graph_link_rows(found.links) if found.routed else _zone_link_rows(found.links))
    bandwidths, losses = any(link.bandwidth_bps for link in found.links), any(link.loss for link in found.links)
    has_first_come = any(link.bandwidth_bps and link.sharing != "fair" for link in found.links)
    has_buffers = any(link.bandwidth_bps and link.buffer_bytes for link in found.links)
    columns = {
        "link" if found.routed else "between": lambda row: row[0],
        "latency": lambda row: latency_text(row[1].latency_s, row[1].estimated_range_s),
        "bandwidth": (lambda row: _bandwidth_text(row[1].bandwidth_bps)) if bandwidths else None,
        "sharing": (lambda row: row[1].sharing if row[1].bandwidth_bps else "–") if has_first_come else None,
        "buffer": (lambda row: _buffer_text(row[1])) if has_buffers else None,
        "loss": (lambda row: words.format_percentage(row[1].loss)) if losses else None,
    }
    return TextTable.of("Network, one way", groups, columns, most=ROWS_SHOWN, more="more pairs")


def _bandwidth_text(bandwidth_bps: float | None) -> str:
    return "∞" if bandwidth_bps is None else format_bit_rate(bandwidth_bps)


def _buffer_text(link: LinkProperties) -> str:
    if link.bandwidth_bps is None or link.sharing != "fair":
        return "–"
    return format_size(link.buffer_bytes or default_buffer_bytes(link.bandwidth_bps), 3)


def _print_lines(console: Console, lines: Iterable[str]) -> None:
    for line in lines:
        console.print(line, highlight=False, markup=False)


def _row_key(station: StationLoad) -> tuple[object, ...]:
    """Return the values that must be equal for two stations to share a table row."""
    times = tuple(format_configured_duration(demand) for demand in station.demands_s.values())
    shares = words.format_percentage(station.utilization), words.format_percentage(station.peak_utilization)
    return station.kind, station.capacity, *times, *shares, station.limits


def _station_saturation_text(found: Explanation, station: StationLoad) -> str:
    """Format the load at which one resource would saturate: as a request rate if there is one traffic source, otherwise
    as a multiple of the load."""
    asking = [source for source in found.sources if station.demands_s[source.name] > 0.0 and source.rate_per_s > 0.0]
    demand = sum(station.demands_s[source.name] * source.rate_per_s for source in asking)
    if demand == 0.0 or math.isnan(found.factor):
        return "–"
    factor = station.capacity / demand
    if len(found.sources) == 1:
        return words.format_rate(found.sources[0].rate_per_s * factor)
    return f"{words.format_number(factor)} ×"


def _instance_text(placed: InstancePlacement, instances: int) -> str:
    low, full = words.format_percentage(placed.share), words.format_percentage(placed.saturated_share)
    details = [format_bit_rate(placed.bandwidth_bps)] if placed.bandwidth_bps else []
    if abs(placed.saturated_share - placed.share) > 5e-4:
        details = [low, f"{full} at saturation", *details]
    elif abs(placed.share * instances - 1.0) > 1e-6:
        details = [low, *details]
    return f"{placed.instance} ({', '.join(details)})" if details else placed.instance


class LinkProperties(NamedTuple):
    """The values that must be equal for two links to share a table row."""

    latency_s: float
    bandwidth_bps: float | None
    loss: float
    estimated_range_s: tuple[float, float] | None
    sharing: str = "fair"
    buffer_bytes: float | None = None


def _graph_link_rows(links: Sequence[LinkSummary]) -> Iterator[tuple[str, LinkProperties]]:
    """Yield the table rows of a graph's links. Equal links share a row, and so do the two directions of one."""
    looks: dict[tuple[str, str], LinkProperties] = {}
    for link in links:
        if link.sender is None:
            yield "instances of one node", _link_properties(link)
        else:
            looks[str(link.sender), str(link.receiver)] = _link_properties(link)
    names: dict[LinkProperties, list[str]] = {}
    for (a, b), look in looks.items():
        both = looks.get((b, a)) == look
        if not both or a < b:
            names.setdefault(look, []).append(f"{a} {'↔' if both else '→'} {b}")
    for look, same in names.items():
        yield words.compact_name_list(same), look


def _zone_link_rows(links: Sequence[LinkSummary]) -> Iterator[tuple[str, LinkProperties]]:
    """Yield the table rows that describe links between zones. Two directions with equal properties share a row, and so
    do all zones if their links are identical."""
    looks = {(link.sender, link.receiver): _link_properties(link) for link in links}
    within = {looks[pair] for pair in looks if pair[0] == pair[1] and pair[0] is not None}
    across = {looks[pair] for pair in looks if pair[0] != pair[1]}
    if (None, None) in looks:
        yield "instances of one node", looks[None, None]
    if len(within) == 1:
        yield "instances of one zone", within.pop()
        looks = {pair: look for pair, look in looks.items() if pair[0] != pair[1]}
    zones = {zone for pair in looks for zone in pair if zone is not None}
    has_all_pairs = all(pair in looks for pair in permutations(zones, 2))
    if len(across) == 1 and len(looks) > 2 and has_all_pairs:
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


def _link_properties(link: LinkSummary) -> LinkProperties:
    return LinkProperties(
        link.latency_s, link.bandwidth_bps, link.loss, link.estimated_range_s, link.sharing, link.buffer_bytes
    )


def _fault_sentences(faults: Sequence[FaultSummary]) -> Iterator[str]:
    """Yield a sentence for each fault, but only one for an entry with many targets, such as a whole service."""
    for (cause, condition, when), group in groupby(faults, lambda fault: (fault.cause, fault.condition, fault.when)):
        alike = list(group)
        if len(alike) > MOST_TARGETS_LISTED:
            targets = f"{len(alike):,} targets, from {alike[0].target} to {alike[-1].target}"
            yield f"{cause}: each of {targets}, is {condition} {when}."
        else:
            yield from (f"{fault.name}: {fault.target} is {condition} {when}." for fault in alike)
