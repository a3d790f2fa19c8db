"""The calls that state their own CPU time at the server (`server_cpu`), such as expensive queries."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any, NamedTuple

from sim.core.distributions import Constant
from sim.core.names import Endpoint
from sim.model import Model
from sim.model.steps.server_cpu import server_cpu_of, stated_costs, steps_with_cpu
from sim.model.steps.step import Step

NOTABLE_SHARE = 1 / 3


class CostedCall(NamedTuple):
    """The calls of one endpoint to another with one `server_cpu`, as the scenario declares them."""

    caller: str
    callee: Endpoint
    cpu_s: float
    """The mean CPU time of an attempt."""
    share: float
    """Their share of the CPU time of all calls to the callee's service."""


class CallCosts:
    """The declared CPU demand of a model's calls with `server_cpu`, at its mean load."""

    def __init__(self, model: Model) -> None:
        self.calls: list[CostedCall] = []
        self._mean_cpu_s: dict[tuple[str, str], float] = {}
        if costs := stated_costs(model):
            from sim.scenario.analysis.operational import analyse_loads  # a plain run does not load the analysis

            loads = analyse_loads(model)
            self._mean_cpu_s = {one.name: one.cpu_s for one in loads.handlers if one.name in costs}
            cores = defaultdict[str, float](float)
            for handler, load in zip(loads.handlers, loads.endpoints, strict=True):
                cores[handler.name[0]] += load.rate_per_s * load.cpu_s
            for handler, load in zip(loads.handlers, loads.endpoints, strict=True):
                for edge in handler.edges:
                    if (work := server_cpu_of(edge.policy)) is not None and cores[edge.service]:
                        share = load.rate_per_s * edge.attempts * work.mean() / cores[edge.service]
                        self.calls.append(CostedCall(edge.caller, Endpoint(*edge.callee), work.mean(), share))

    def mean_steps(self, service: str, handler: Any) -> Sequence[Step]:
        """Return the steps of an endpoint or of workers, with the mean CPU time of all its calls."""
        cpu_s = self._mean_cpu_s.get((service, handler.name))
        return tuple(handler.steps) if cpu_s is None else steps_with_cpu(handler.steps, Constant(cpu_s))

    def heaviest(self, service: str) -> CostedCall | None:
        """Return the calls that need the largest share of a service's CPU time, if that share is notable."""
        own = (call for call in self.calls if call.callee.service == service and call.share >= NOTABLE_SHARE)
        return max(own, key=lambda call: call.share, default=None)
