"""Whether a comparison's verdicts also hold with all uncertain parameters at their pessimistic or optimistic values."""

from collections.abc import Mapping
from dataclasses import dataclass

from sim.scenario.variants.unknowns import Corner, Unknown


@dataclass(frozen=True, slots=True)
class VerdictRobustness:
    """How one variant compares with the baseline in three cases: with the uncertain parameters at their most plausible,
    their pessimistic and their optimistic values."""

    variant: str
    verdict: str
    """One of `worse`, `better`, `differs` (or several joined by `and`), `trade-off`, `equal` and `undecided`."""
    corners: Mapping[Corner, str]
    depends_on: tuple[Unknown, ...] = ()

    @property
    def holds(self) -> bool:
        """Return whether the verdict with pessimistic and with optimistic parameter values equals that with the most
        plausible values."""
        return all(verdict == self.verdict for verdict in self.corners.values())

    @property
    def sentence(self) -> str:
        """Return a sentence on whether the verdict holds across the uncertain parameters, or else how it changes and
        which parameters that depends on."""
        if self.holds and self.verdict == "undecided":
            return "undecided across the unknowns: with pessimistic and optimistic values too"
        if self.holds:
            return f"the verdict holds across the unknowns: {self.verdict} with pessimistic and optimistic values too"
        is_open = all(verdict in (self.verdict, "undecided") for verdict in self.corners.values())
        start = "is not confirmed across" if is_open else "changes with"
        ends = ", ".join(f"{verdict} with {corner} ones" for corner, verdict in self.corners.items())
        text = f"the verdict {start} the unknowns: {self.verdict} with the most plausible values, {ends}"
        from sim.scenario.analysis.ranges import describe_unknown_dependence  # a plain run does not load the analysis

        return "; ".join(filter(None, (text, describe_unknown_dependence(self.depends_on))))
