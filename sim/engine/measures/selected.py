"""The measures that only `select` computes: those of services, calls and resources, and those of error budgets.

They are declared here so that a scenario's claims can be read without it.
"""

from collections.abc import Collection

from sim.core.numbers import Kind
from sim.core.parameters import Parameter
from sim.engine.measures.measure import MEAN_COUNT, FlowKind, Measure, register


class SelectedMeasure(Measure):
    """A measure that claims read from a selection. It has no direction, so scorecards and searches leave it out."""

    table, better, place = "selections", "neither", 300
    whole_run_only = _yields_claim = True
    _flow_kinds: Collection[FlowKind] = frozenset()

    def __init__(self, claim: str, unit: Kind, example: str = "") -> None:
        self.name, self.claim, self.label, self.unit = f"selected.{claim}", claim, claim, unit
        self.example = example
        """A subject that has it, for error messages; empty for an error budget, which each traffic class has."""

    @property
    def limit(self) -> Parameter:
        return MEAN_COUNT if self.unit == "count" else super().limit


for _name in ("utilization", "caller_errors", "caller_timeouts"):
    register(SelectedMeasure, _name, "share", "api")
for _name in ("held", "instances", "desired_instances", "connections"):
    register(SelectedMeasure, _name, "count", "api")
for _name in ("attempts", "attempts_per_call"):
    register(SelectedMeasure, _name, "count", "web -> db")
register(SelectedMeasure, "hit_ratio", "share", "web -> db")
register(SelectedMeasure, "capacity", "count", "workers of api")
register(SelectedMeasure, "saturated", "time", "CPU of api")
register(SelectedMeasure, "dropped_handshakes", "rate", "accept queue of api")
register(SelectedMeasure, "long_run_availability", "share")
register(SelectedMeasure, "downtime", "time")
register(SelectedMeasure, "missed_periods", "share")
