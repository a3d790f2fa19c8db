"""The step that runs one endpoint of a `sim.Process`, and the registry of such classes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from sim.model import PluginChoice
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.step import DemandCollector

PROCESSES: dict[str, Any] = {}
"""The adapter of each class (`sim.systems._python.process`), by its name in scenarios."""
BACKGROUND = "on_start"
"""The endpoint to which the calls of `on_start` and its tasks are attributed. A request to it, such as a health check,
does nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunProcess(Behaviour):
    """Its `function` is empty."""

    process: PluginChoice
    endpoint: str
    cpu_scale: float = 1.0

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(f"the work and the calls of the process {self.process.name} are not known and not counted")
