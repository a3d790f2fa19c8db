"""What the page shows when it opens a scenario: `view` under `x-canvas`."""

import math
from typing import Any

from sim.scenario import Scenario
from sim.scenario.editing.drafts import Draft
from sim.scenario.editing.rewriting import LAYOUT
from sim.scenario.yaml.reader import read_tree


def initial_view(scenario: Scenario) -> dict[str, str]:
    """Return the view in the form of URL parameters, which the page validates."""
    if LAYOUT not in scenario.text or "view" not in scenario.text:
        return {}
    layout = Draft(scenario.text, lambda text: read_tree(text, scenario.name)[0]).written().get(LAYOUT)
    view = layout.get("view") if isinstance(layout, dict) else None
    entries = view.items() if isinstance(view, dict) else ()
    return {key: ",".join(map(str, value)) if isinstance(value, list) else str(value) for key, value in entries}


def initial_time_s(view: dict[str, str], result: dict[str, Any]) -> float:
    """Return the time around which a stored run keeps its events: the view's, or that of the first fault."""
    try:
        at_s = float(view.get("at", "").removesuffix("s"))
    except ValueError:
        at_s = math.nan
    return at_s if math.isfinite(at_s) else next((band["from_s"] for band in result["shaded"]), 0.0)
