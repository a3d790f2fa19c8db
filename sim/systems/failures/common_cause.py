"""Failures with a shared cause: the beta-factor model.

Of all failures of a component the share β comes from a cause that affects all components of its group at once (Fleming,
A reliability model for common mode failures in redundant safety systems, General Atomic GA-A13284, 1974; NUREG/CR-4780,
1988, section 3): with a failure rate λ of each, (1 − β) λ is its own and β λ is shared.

For exponential times between failures this is exact: the two streams of a component together are Poisson with rate λ.
For other distributions we scale the times, which keeps their shape: the component's own come 1 / (1 − β) as far apart,
the shared ones 1 / β. Then the long-run numbers of failures per time of health are in the proportion (1 − β) : β and
add up to 1 / mtbf, for any distribution, while the times between failures of one component no longer follow that
distribution (two independent renewal processes add up to one only where they are Poisson). The streams go on
independently, so a cause may hit a component that is already down; a component is healthy for the fraction mtbf / (mtbf
+ (1 − β) mttr) · mtbf / (mtbf + β mttr) of the time, in which mtbf and mttr stand for their means.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from sim.core.distributions import Distribution, Scaled
from sim.core.words import listed
from sim.model import Fault, Renewal, TargetKind, Undo, all_of

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

MAX_NAMES_SHOWN = 3


@dataclass(frozen=True, slots=True)
class Together(Fault):
    """A common-cause failure that injects all `parts` at once. Their own schedules are ignored."""

    parts: tuple[Fault, ...]

    @property
    def subject(self) -> str:
        return f"the group of {self.target}"

    @property
    def stream(self) -> str:
        return f"fault:{self.cause}:shared cause"

    @property
    def nodes(self) -> tuple[str, ...]:
        return tuple(node for part in self.parts for node in part.nodes)

    @property
    def instances(self) -> tuple[str, ...]:
        return tuple(instance for part in self.parts for instance in part.instances)

    @property
    def _services(self) -> tuple[str, ...]:
        return tuple(service for part in self.parts for service in part._services)

    @property
    def kills(self) -> bool:
        return self.parts[0].kills

    @property
    def condition(self) -> str:
        return f"{self.parts[0].condition} from a shared cause"

    @property
    def takes_down(self) -> tuple[tuple[TargetKind, str], ...]:
        return tuple(down for part in self.parts for down in part.takes_down)

    def has_target(self, cluster: Cluster) -> bool:
        return all(part.has_target(cluster) for part in self.parts)

    def start(self, cluster: Cluster) -> Undo:
        return all_of(part.start(cluster) for part in self.parts)


def split_common_cause(faults: Sequence[Fault], cause: str, share: float) -> list[Fault]:
    """Split random faults with identical distributions into independent faults and one common-cause fault.

    `share` is β, in (0, 1].
    """
    when = faults[0].when
    assert isinstance(when, Renewal)
    shared = f"{cause} (shared cause)"
    own = [replace(fault, when=replace(when, mtbf=_scaled_mtbf(when, 1.0 - share))) for fault in faults if share < 1.0]
    parts = tuple(replace(fault, name=f"{shared}: {fault.target}") for fault in faults)
    names = [fault.target for fault in faults]
    target = listed(names) if len(names) <= MAX_NAMES_SHOWN else f"{names[0]} to {names[-1]} ({len(names)})"
    return [*own, Together(shared, cause, "several", target, replace(when, mtbf=_scaled_mtbf(when, share)), parts)]


def _scaled_mtbf(when: Renewal, rate: float) -> Distribution:
    """Return the distribution of times between failures, scaled so that failures are `rate` times as frequent."""
    return when.mtbf if rate == 1.0 else Scaled(when.mtbf, 1.0 / rate)
