"""The whole picture of a model."""

from __future__ import annotations

from dataclasses import replace

from sim.ui.report._picture.balancers import policy_captions
from sim.ui.report._picture.parts import MachinePicture, Plain
from sim.ui.report._picture.zone_layout import zone_picture


def machine_picture(model: Plain) -> MachinePicture:
    """Return the regions, zones or vertices of a model, with their machines, instances and links."""
    if model["network"].get("routed"):
        from sim.ui.report._picture.graph_layout import graph_picture  # networkx takes long to import

        picture = graph_picture(model)
    else:
        picture = zone_picture(model)
    return replace(picture, captions=(*policy_captions(model), *picture.captions))
