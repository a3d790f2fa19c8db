"""Helpers that simulate a state of the page."""

from collections.abc import Mapping
from dataclasses import replace

import sim
from sim.engine import simulate
from sim.scenario import Scenario
from sim.ui.page.content.view_data import SimulatedState

WINDOWS = 50


def seen(source: str | Scenario, variant: str, changes: Mapping[str, str], replications: int = 1) -> SimulatedState:
    """A scenario of the gallery, or one that was made here; its runs have so many windows."""
    scenario = sim.load(source, changes) if isinstance(source, str) else source.changed(changes)
    model = scenario.resolve(variant)
    model = replace(model, run=replace(model.run, window_s=model.run.duration_s / WINDOWS))
    state = {"variant": variant, "set": dict(changes), "acts": []}
    return SimulatedState(state, model, [simulate(model, number) for number in range(replications)], [])
