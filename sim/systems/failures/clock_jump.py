"""`clock_jump`: a node's wall clock jumps forward or back, and is corrected at the end.

Real causes are an NTP step (RFC 5905, section 11.3: offsets above 128 ms are stepped, not slewed), a leap second, or
the migration of a virtual machine. Monotonic clocks do not jump, so timeouts are unaffected. Only code that reads the
wall clock sees the jump: behaviours (through `request.clock.wall()`), and the servers of `eureka`, `redis` and
`redlock`, whose leases and keys expire by the wall clock.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.core.parameters import required_setting
from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import Fault, Undo
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.step import walk_steps
from sim.systems.base import REGISTRIES, STORES
from sim.systems.failures.form import fault
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.failures.targets import NodesForm

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@fault("clock_jump", NodesForm, "the node's wall clock jumps, and jumps back at the end", "app-2")
@dataclass(frozen=True, slots=True)
class ClockJump(Fault):
    """Shifts a node's wall clock forward by `by_s` seconds (backward if negative). Overlapping jumps add up."""

    by_s: float = required_setting("offset", "how far ahead")

    @property
    def condition(self) -> str:
        return f"set {format_duration(abs(self.by_s))} {'ahead' if self.by_s > 0.0 else 'back'}"

    @property
    def subject(self) -> str:
        return f"the wall clock of {self.target}"

    def start(self, cluster: Cluster) -> Undo:
        clock = cluster.clock(self.target)
        clock.jump(self.by_s)
        return lambda: clock.jump(-self.by_s)

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        """Return the settings of a random clock jump for `chaos`, of up to one second in either direction."""
        candidates = [node.name for node in places.nodes if _reads_wall_clock(node.name, places.system)]
        if not candidates:
            return None
        return {
            "clock_jump": dice.choice(candidates),
            "by": f"{dice.choice((-1, 1)) * (1 + int(999 * dice.number()))}ms",
        }

    def idle(self, system: FaultTargetIndex) -> str:
        if _reads_wall_clock(self.target, system):
            return ""
        kinds = {kind.kind for kind in (*REGISTRIES.values(), *STORES.values()) if kind.reads_wall_clocks}
        readers = f"behaviours and servers of {listed(sorted(kinds))}"
        return f"nothing on {self.target} reads a wall clock, as {readers} do; name another node, or remove the fault"


def _reads_wall_clock(node: str, system: FaultTargetIndex) -> bool:
    reading = (
        name
        for name, service in system.services.items()
        if name in system.wall_clocks or any(isinstance(step, Behaviour) for step in walk_steps(service.steps))
    )
    return any(instance.node == node for name in reading for instance in system.instances[name])
