"""The links between the drawn places."""

import math
from collections.abc import Callable, Iterable, Sequence
from itertools import permutations
from typing import NamedTuple

from sim.core.numbers import format_configured_duration
from sim.core.units import format_bit_rate
from sim.scenario.analysis.words import format_percentage
from sim.ui.report.picture.faults import declared_targets
from sim.ui.report.picture.machines import client_sites, site_of
from sim.ui.report.picture.parts import Meter, Part, Plain, Subject, link_between

LABEL_WIDTH = 168.0


class Direction(NamedTuple):
    """One direction of a link between two sites. `is_target` says whether a fault acts on it."""

    sender: str
    receiver: str
    link: Plain
    is_target: bool

    @property
    def latency_s(self) -> float:
        return sum(self.link.get(key) or 0.0 for key in ("latency_mean_s", "jitter_mean_s"))

    @property
    def resources(self) -> list[Subject]:
        """Its own gauge or the one that it shares, and that of its trunk; none without a bandwidth."""
        ends = self.link.get("shared_as") or (self.sender, self.receiver), self.link.get("trunk")
        return [link_between(*pair) for pair in ends if pair and self.link.get("bandwidth_bps")]


def directions_of(model: Plain) -> list[Direction]:
    """Return the links that delay, limit or lose messages, and those that a fault acts on."""
    targets, is_routed = declared_targets(model, with_links=True), model["network"].get("routed")
    links = {(link["from"], link["to"]): link for link in model["network"]["links"]}
    if not is_routed:  # sites are connected even if the scenario has no network
        sites = dict.fromkeys([*map(site_of, model["nodes"]), *(site for site, _ in client_sites(model) if site)])
        links = {pair: {} for pair in permutations(sites, 2) if link_between(*pair) in targets} | links
    found = [Direction(*pair, link, link_between(*pair) in targets) for pair, link in links.items()]
    return found if is_routed else list(filter(_matters, found))


def _matters(one: Direction) -> bool:
    return bool(one.is_target or one.latency_s or one.link.get("bandwidth_bps") or one.link.get("loss"))


def link_part(name: str, title: str, directions: Sequence[Direction], meters: Iterable[Meter | None]) -> Part:
    """Return the part for some directions. Its subjects include their gauges, by which saturations find it."""
    own = [link_between(one.sender, one.receiver) for one in directions]
    subjects = tuple(dict.fromkeys([*own, *(gauge for one in directions for gauge in one.resources)]))
    losses = [one.link.get("loss") or 0.0 for one in directions]
    aside = f"{format_percentage(max(losses))} lost" if any(losses) else ""
    title = f"{title} {latency_text(directions)}"
    return Part("link", name, title, aside, subjects, tuple(filter(None, meters)))


def latency_text(directions: Sequence[Direction]) -> str:
    def rounded(time_s: float) -> str:
        return format_configured_duration(float(f"{time_s:.2g}")) if math.isfinite(time_s) else "?"

    return _range_text([one.latency_s for one in directions], rounded)


def meter_of(directions: Sequence[Direction], arrow: str, title: str) -> Meter | None:
    """Return the meter of some directions, or None if they have no bandwidth."""
    rates = [one.link["bandwidth_bps"] for one in directions if one.link.get("bandwidth_bps")]
    gauges = tuple(dict.fromkeys(gauge for one in directions for gauge in one.resources))
    if not rates:
        return None
    least = format_bit_rate(min(rates), 3)
    return Meter(f"{arrow} {'≥' * (len(set(rates)) > 1)}{least}".strip(), title, gauges)


def _range_text(values: Sequence[float], text_of: Callable[[float], str]) -> str:
    """Return `1 ms`, `1–3 ms` or `500 µs–3 ms`."""
    low, high = text_of(min(values)), text_of(max(values))
    if low == high:
        return low
    number, _, unit = low.partition(" ")
    return f"{number if high.endswith(f' {unit}') else low}–{high}"
