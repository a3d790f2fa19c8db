"""Count the stale reads of a read model (`sim.model.steps.read_model`)."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar

from sim.engine.recording.stale_reads import StaleReadLog
from sim.model import Component
from sim.model.steps.read_model import step_salt

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


@dataclass(frozen=True, slots=True)
class ReadModelCheck(Component):
    name: str
    read_model: str

    _sampling_obstacle: ClassVar[str] = "the versions of a read model are followed"

    def start(self, cluster: Cluster) -> None:
        steps = cluster.env.tables.state["step"]
        steps["d"][steps["salt"] == step_salt(self.read_model)] = StaleReadLog(cluster, self.name).number
