"""Estimate the data that requests send between zones, from their message sizes and the routing at low load."""

from __future__ import annotations

import numpy as np

from sim.model import Model
from sim.scenario.analysis.link_demand import bits_between_sites
from sim.scenario.analysis.operational import analyse_model


def bytes_across_zones(model: Model, *, only_regions: bool = False) -> dict[str, float]:
    """Return the mean bytes that one request sends between nodes in different zones, by traffic class. With
    `only_regions`, these zones must be in different regions. What goes to the edge is egress, and not counted."""
    with np.errstate(invalid="ignore", over="ignore"):
        analysis = analyse_model(model)
        paths = analysis.times.paths
        zone_of = {
            node.site: (node.region or "") if only_regions else node.zone for node in model.nodes if not node._is_edge
        }
        zones = np.array([zone_of.get(site, "") for site in paths.all[: paths.ends]])
        crosses = (zones[:, None] != zones) & (zones != "") & (zones[:, None] != "")
        return {
            source.name: float(bits_between_sites(analysis.model, analysis.traffic, analysis.times, n)[crosses].sum())
            / 8
            for n, source in enumerate(model.sources)
        }
