"""A fault: `{at: 1min, overheats: app-1, factor: 0.3, for: 1min}` — a node throttles itself."""

from dataclasses import dataclass

from pydantic import Field

from sim.failures.slowness import Slowness, SlownessForm
from sim.failures.targets import NodesField
from sim.model import all_of


@dataclass(frozen=True, slots=True)
class Overheats(Slowness):
    @property
    def condition(self):
        return f"throttled to {self.factor:g} of its speed"

    def start(self, cluster):
        return all_of([cluster.slow_node(self.target, self.factor), cluster.stress_node(self.target, 1.0)])


class OverheatsForm(SlownessForm):
    kind = "overheats"
    example = "{at: 40s, overheats: app-2, factor: 0.3, for: 20s}"

    overheats: NodesField = Field(examples=["app-2"])

    def made(self, target_kind, target, system, cause):
        return Overheats(cause, cause, target_kind, target, self.when, self.factor)
