"""Notes on `network.matrix`: how its table was read, and which of the scenario's places it lacks."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from difflib import get_close_matches
from itertools import permutations, product

from sim.core.words import listed, truncate_names
from sim.model import Model
from sim.model.network.geography import plain_name
from sim.model.network.latency_matrix import LatencyMatrix
from sim.scenario.notes import Caveat
from sim.scenario.sections.machines import DEFAULT_ZONE, NetworkForm

Area = tuple[str, ...]
"""A zone, followed by its region if it has one."""


@dataclass(frozen=True, slots=True)
class Interpretation(Caveat):
    """A statement of how an input file was read."""

    def __str__(self) -> str:
        return f"{self.what}{self._location_text}."


def matrix_notes(network: NetworkForm, model: Model) -> Iterator[Caveat]:
    """Yield a warning for the places and for the pairs that the table lacks, and then how it was read."""
    if not network.matrix or network.topology is not None:
        return
    areas = _areas(network, model)
    matrix = matrix_for(network, areas)
    gaps = sorted(_unmeasured_pairs(network, matrix, areas))
    if absent := {area for pair in gaps for area in pair if is_absent(matrix, area)}:
        sources = _fallbacks(network, (pair for pair in gaps if absent.intersection(pair)))
        text = f"{absence_text(matrix, absent, areas)}, so these latencies come from {sources}"
        yield Caveat(text, "", "Use the table's names in the scenario, or add measurements")
    if gaps := [pair for pair in gaps if absent.isdisjoint(pair)]:
        pairs = truncate_names(sorted({" – ".join(sorted((a[-1], b[-1]))) for a, b in gaps}))
        text = f"{matrix.file} has no latency for {listed(pairs)}, so it comes from {_fallbacks(network, gaps)}"
        yield Caveat(text, "", "Add measurements if the answer depends on them")
    if matrix.doubt:
        yield Caveat(f"{matrix.file}: {matrix.interpretation}", "", f"Check this choice: {matrix.doubt}")
    elif matrix.interpretation:
        yield Interpretation(f"{matrix.file}: {matrix.interpretation}", "")


def matrix_for(network: NetworkForm, areas: Iterable[Area]) -> LatencyMatrix:
    """Return the reading of `network.matrix` that fits these areas; an empty table without that key."""
    return (network.matrix or LatencyMatrix()).for_places(name for area in areas for name in area)


def is_absent(matrix: LatencyMatrix, area: Area) -> bool:
    return not any(plain_name(name) in matrix.places for name in area)


def absence_text(matrix: LatencyMatrix, absent: Iterable[Area], areas: Iterable[Area]) -> str:
    """Name each absent place, with a similar name of the table that none of the `areas` uses."""
    unused = sorted(matrix.places.keys() - {plain_name(name) for area in areas for name in area})
    names = []
    for name in sorted({area[-1] for area in absent}):
        plain = plain_name(name)
        similar = [one for one in unused if len(plain) > 3 and plain in one] or get_close_matches(plain, unused)
        names.append(f"{name} (it has {matrix.places[similar[0]]})" if similar else name)
    return f"{matrix.file} lacks {listed(names)}"


def _areas(network: NetworkForm, model: Model) -> set[Area]:
    zone_of = {node.site: node.zone for node in model.nodes}
    region_of = {node.zone: node.region for node in model.nodes if node.region} | network.region_by_zone
    region_of |= {site: region for source in model.sources for site, region in source.regions_by_site.items()}
    zones = {zone_of.get(site, site) for pair in model.network.links for site in pair} - {DEFAULT_ZONE}
    return {(zone, region_of[zone]) if zone in region_of else (zone,) for zone in zones}


def _unmeasured_pairs(
    network: NetworkForm, matrix: LatencyMatrix, areas: Collection[Area]
) -> Iterator[tuple[Area, Area]]:
    explicit = {pair for between in network.between if between.latency is not None for pair in between.pairs()}
    plain = {area: [plain_name(name) for name in area] for area in areas}
    for a, b in permutations(areas, 2):
        if (
            a[-1] != b[-1]
            and explicit.isdisjoint(product(a, b))
            and matrix.keys().isdisjoint(product(plain[a], plain[b]))
        ):
            yield a, b


def _fallbacks(network: NetworkForm, pairs: Iterable[tuple[Area, Area]]) -> str:
    """Name the keys that give these pairs their latency."""
    keys = set()
    for pair in pairs:
        default = "across_regions" if all(len(area) > 1 for area in pair) else "across_zones"
        keys.add("locations" if all(network.locations.keys() & area for area in pair) else default)
    return listed(sorted(keys))
