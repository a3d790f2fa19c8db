"""Let the pairs of zones of two regions share the bandwidth between these regions, which is called a *trunk*."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import replace

from sim.model import Link

Pair = tuple[str, str]


def on_trunk(link: Link, ends: Pair) -> Link:
    """Return the link as a part of the trunk between two ends, if it has a bandwidth."""
    return link if link.bandwidth_bps is None else replace(link, trunk=ends)


def with_named_trunks(links: Mapping[Pair, Link]) -> dict[Pair, Link]:
    """Return the links with the final names of their trunks.

    A single pair of zones needs no trunk. If two zones are named like their regions, the trunk is named `region us →
    region eu`, so that the pair keeps its name.
    """
    zone_pairs: dict[Pair, set[Pair]] = defaultdict(set)
    for sites, link in links.items():
        if link.trunk:
            zone_pairs[link.trunk].add(link.shared_as or sites)
    taken = {link.shared_as or sites for sites, link in links.items()}

    def final_name(trunk: Pair) -> Pair | None:
        if len(zone_pairs[trunk]) == 1:
            return None
        return (f"region {trunk[0]}", f"region {trunk[1]}") if trunk in taken else trunk

    return {sites: replace(link, trunk=final_name(link.trunk)) if link.trunk else link for sites, link in links.items()}
