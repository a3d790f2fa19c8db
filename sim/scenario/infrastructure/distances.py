"""Latencies between zones from `network.matrix` and `network.locations`."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from itertools import permutations, product

from sim.core.distributions import Constant
from sim.model import Link
from sim.model.forms import unknown
from sim.model.network.geography import plain_name
from sim.model.network.latency_matrix import Pair
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.link_classes import INSTANT, has_latency
from sim.scenario.infrastructure.matrix_notes import Area, absence_text, is_absent, matrix_for
from sim.scenario.sections.machines import DEFAULT_ZONE, NetworkForm


def geographic_links(
    network: NetworkForm,
    areas: Mapping[str, Area],
    defaults: Mapping[Pair, Link],
    explicit: Collection[Pair],
    findings: Findings,
) -> dict[Pair, Link]:
    """Return the links whose latency is measured or estimated. They keep the other properties of their `defaults`.

    `areas` has the zone of each site, followed by its region if it has one. The `explicit` pairs are left out.
    """
    measured, estimated, falls_back = {}, {}, False
    matrix = matrix_for(network, areas.values())
    places = network.locations
    plain = {site: [plain_name(name) for name in names] for site, names in areas.items()}
    located = {site: next((name for name in names if name in places), None) for site, names in areas.items()}
    for a, b in (pair for pair in permutations(sorted(areas), 2) if pair not in explicit):
        default, here, there = defaults.get((a, b), INSTANT), located[a], located[b]
        if seconds := next((matrix[pair] for pair in product(plain[a], plain[b]) if pair in matrix), None):
            measured[a, b] = replace(default, latency=Constant(seconds))
        elif here and there and here != there:
            estimated[a, b] = network.estimator.estimate(default, places[here], places[there])
        elif areas[a][-1] != areas[b][-1]:
            first, second = sorted((areas[a], areas[b]))
            falls_back |= _check_fallback(network, first, second, areas.values(), findings)
    _check_names(network, {name for names in areas.values() for name in names}, findings)
    if network.matrix:
        reason = "it has no pair of this scenario's regions or zones; use the same names in both"
        findings.record_setting_effect(network, ("matrix",), bool(measured), reason)
    if network.locations:
        reason = "no link between two of these places lacks a latency; remove it"
        findings.record_setting_effect(network, ("locations",), bool(estimated), reason)
    if has_latency(network.across_regions):
        reason = "matrix or locations cover all regions; remove one of them"
        findings.record_setting_effect(network, ("across_regions", "latency"), falls_back, reason)
    return measured | estimated


def _check_fallback(network: NetworkForm, a: Area, b: Area, areas: Collection[Area], findings: Findings) -> bool:
    """Report two areas for which no key gives a latency. Return whether they are regions."""
    are_regions = len(a) > 1 and len(b) > 1
    key = "across_regions" if are_regions else "across_zones"
    if not has_latency(getattr(network, key)) and DEFAULT_ZONE not in (a[-1], b[-1]):
        text = f"gives no latency between {a[-1]} and {b[-1]}"
        matrix = matrix_for(network, areas)
        if matrix and (absent := [area for area in (a, b) if is_absent(matrix, area)]):
            text += f", since {absence_text(matrix, absent, areas)}"
        text += f"; add them, or write {key}: {{latency: 40ms}} for such pairs"
        findings.add(network, ("matrix" if network.matrix else "locations",), text, ("network",))
    return are_regions


def _check_names(network: NetworkForm, used: set[str], findings: Findings) -> None:
    known = used | {*network.regions, *network.region_by_zone}
    for name in (name for name in network.locations if name not in known):
        text = f"no node or traffic is in {name}; {unknown('region or zone', name, sorted(known))}"
        findings.record_setting_effect(network, ("locations", name), False, text)
