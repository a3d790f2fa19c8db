"""The whole picture of a model."""

from collections.abc import Mapping
from dataclasses import replace

from sim.ui.report.picture.balancers import policy_captions
from sim.ui.report.picture.parts import MachinePicture, Plain, Subject
from sim.ui.report.picture.zone_layout import zone_picture


def machine_picture(model: Plain, utilizations: Mapping[Subject, float] | None = None) -> MachinePicture:
    """Return the regions, zones or vertices of a model, with their machines, instances and links.

    `utilizations` decide which links of a crowded graph get a label.
    """
    if model["network"].get("routed"):
        from sim.ui.report.picture.graph_layout import graph_picture  # networkx takes long to import

        picture = graph_picture(model, utilizations or {})
    else:
        picture = zone_picture(model)
    return replace(picture, captions=(*policy_captions(model), *picture.captions))
