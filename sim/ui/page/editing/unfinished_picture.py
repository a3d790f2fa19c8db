"""The picture of machines for a new drawing that cannot be simulated yet, because it lacks users or a service."""

import json
from typing import Any

from sim.core.errors import DsimError
from sim.scenario.description import describe_model
from sim.scenario.loader import load_untrusted_text
from sim.ui.report.picture.build import machine_picture
from sim.ui.report.picture.parts import MachinePicture, Plain

PLACEHOLDER = "placeholder_of_the_canvas"
"""The name of the service and the traffic class that complete a drawing. They are not drawn."""


def unfinished_picture(design: Plain) -> MachinePicture | None:
    """Return the picture of a variant without users or services; None if it has both, or has other errors."""
    services, traffic = design.get("services") or {}, design.get("traffic") or {}
    if (services and traffic) or not (isinstance(services, dict) and isinstance(traffic, dict)):
        return None
    classes = traffic or {PLACEHOLDER: {"arrivals": "constant(1/s)"}}
    if not all(isinstance(settings, dict) for settings in classes.values()):
        return None
    completed = {
        **design,
        "services": services | {PLACEHOLDER: {"cpu": "1ms"}},
        "traffic": {name: {"to": PLACEHOLDER} | settings for name, settings in classes.items()},
    }
    try:
        scenario = load_untrusted_text(json.dumps(completed), "drawing")
        return machine_picture(_without_placeholders(describe_model(scenario.resolve(scenario.baseline))))
    except DsimError:  # the page already shows the problems of the drawing itself
        return None


def _without_placeholders(model: Plain) -> dict[str, Any]:
    service = next(service for service in model["services"] if service["name"] == PLACEHOLDER)
    names = {PLACEHOLDER, *(instance["node"] for instance in service["instances"])}
    kept = {key: [one for one in model[key] if one["name"] not in names] for key in ("services", "sources", "nodes")}
    return {**model, **kept}
