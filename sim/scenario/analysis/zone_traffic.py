"""Estimate the data that requests send between zones, from their message sizes and the routing at low load."""

from typing import NamedTuple

import numpy as np

from sim.model import Model
from sim.scenario.analysis.link_demand import bits_between_sites
from sim.scenario.analysis.operational import analyse_model


class _Volumes(NamedTuple):
    """The mean bytes that one request sends between nodes."""

    within_regions_bytes: float
    """Between the zones of one region, or zones without a region."""
    across_regions_bytes: float


def volumes_by_source(model: Model) -> dict[str, _Volumes]:
    """Return the data that crosses zones, by traffic class.

    What goes to the edge is egress, and is not counted. Nor is what goes to a provider in the same region.
    """
    with np.errstate(invalid="ignore", over="ignore"):
        analysis = analyse_model(model)
        paths = analysis.times.paths
        nodes = [node for node in model.nodes if not node.is_edge]

        def differ(area_by_site: dict[str, str]) -> np.ndarray:
            areas = np.array([area_by_site.get(site, "") for site in paths.all[: paths.ends]])
            return np.asarray((areas[:, None] != areas) & (areas != "") & (areas[:, None] != ""))

        far = differ({node.site: node.region or "" for node in nodes})
        near = differ({node.site: node.zone for node in nodes if not node.is_managed}) & ~far
        found = {}
        for number, source in enumerate(model.sources):
            bits = bits_between_sites(analysis.model, analysis.traffic, analysis.times, number)
            found[source.name] = _Volumes(float(bits[near].sum()) / 8, float(bits[far].sum()) / 8)
        return found
