"""The diagram that a notebook shows for a scenario."""

from base64 import b64encode
from typing import Any

from sim.scenario import Scenario
from sim.ui.report.diagrams.topology import topology


def diagram_bundle(scenario: Scenario) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the diagram of the first variant that can run, as Jupyter's display data and metadata."""
    png, size = topology(next(iter(scenario.models.values())))._repr_png_()
    return {"image/png": b64encode(png).decode()}, {"image/png": {"width": size["width"]}}
