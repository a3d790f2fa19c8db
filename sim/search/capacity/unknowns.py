"""The range of a variant's capacity across its uncertain parameters, and limits on the simulation work of finding
it."""

import math
from dataclasses import dataclass, replace

from sim.core.traffic import Closed, Poisson, Renewal
from sim.model import Model
from sim.scenario.analysis import Explanation, words
from sim.scenario.analysis.ranges import MIN_INFLUENCE, describe_unknown_dependence
from sim.scenario.variants.unknowns import Unknown
from sim.systems.speed_variation import VaryingSpeed

CORNER_EXECUTIONS, POINT_EXECUTIONS = 100_000, 1_000_000
"""Maximum number of handler executions in one run of a capacity search: with all uncertain parameters pessimistic or
optimistic, and with their most plausible values."""
SHORTEST_S = 20.0
SHORTEST_LATENCIES = 100.0
"""A run that is shortened to bound a capacity search still lasts this multiple of the latency without contention, and
at least `SHORTEST_S`."""
OVERSHOOT = 1.5
"""Multiple of the computed saturation load up to which a capacity search may have to simulate."""


@dataclass(frozen=True, slots=True)
class CapacityRange:
    """The load up to which a claim holds, in `unit`, with `low <= value <= high`; inf where no limit was found."""

    value: float
    low: float
    """Lower end of the capacity range; 0 if no load meets the claim when the uncertain parameters have their
    pessimistic values."""
    high: float
    unit: str = "/s"
    """The unit of the capacity: `/s` for open-loop traffic, or ` users` if all traffic is closed-loop."""
    depends_on: tuple[Unknown, ...] = ()

    def sentence(self, claim: str) -> str:
        """Return "carries between 28 and 190 requests/s (most likely 33) with p99 < 1s; depends on …"."""
        value, low, high = (words.format_number(amount) for amount in (self.value, self.low, self.high))
        unit = " requests/s" if self.unit == "/s" else self.unit
        if math.isinf(self.high):
            likely = "" if math.isinf(self.value) else f", most likely {value}{self.unit},"
            text = f"carries at least {low}{self.unit} (pessimistic){likely} with {claim}"
            return self._append_dependencies(f"{text}; the data shows no upper bound")
        if self.high <= self.low * (1.0 + MIN_INFLUENCE):
            return f"carries about {value}{unit} with {claim}, across the unknowns"
        likely = "" if math.isinf(self.value) else f" (most likely {value})"
        return self._append_dependencies(f"carries between {low} and {high}{unit}{likely} with {claim}")

    def _append_dependencies(self, text: str) -> str:
        unmet = "with the pessimistic values no load meets the claim" if self.low == 0.0 else ""
        return "; ".join(filter(None, (text, unmet, describe_unknown_dependence(self.depends_on))))


def limit_search_effort(model: Model, explained: Explanation, executions: int) -> tuple[Model, float]:
    """Return the model for a search of bounded work, and the highest factor on its load that the search may try.

    Steady runs are shortened if a run at the saturation load would have more than `executions` handler executions.
    """
    per_s = max(sum(endpoint.rate_per_s for endpoint in explained.endpoints), 1e-9)
    plan = model.run
    is_steady = all(isinstance(source.arrivals, Poisson | Renewal | Closed) for source in model.sources)
    has_control_plane = not all(isinstance(component, VaryingSpeed) for component in model.components)
    if is_steady and not model.faults and not has_control_plane and 0.0 < explained.factor < math.inf:
        shortest_s = max(SHORTEST_S, *(SHORTEST_LATENCIES * source.latency_s for source in explained.sources))
        duration_s = max(executions / (per_s * explained.factor * OVERSHOOT), shortest_s)
        if duration_s < plan.duration_s:
            share = duration_s / plan.duration_s
            window_s = min(plan.window_s, duration_s / 10.0)
            plan = replace(plan, duration_s=duration_s, warmup_s=plan.warmup_s * share, window_s=window_s, spans=())
    if math.isfinite(explained.factor):  # there is a limit to find, which is worth more work than a search for none
        executions = max(executions, POINT_EXECUTIONS)
    return replace(model, run=plan), max(executions / (per_s * plan.duration_s), 1.0)
