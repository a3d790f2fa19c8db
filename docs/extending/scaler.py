"""An autoscaler: `autoscale: {by_cpu: {target: 0.6}}` — it keeps the use of CPU near a target."""

from math import ceil

from sim.core.distributions import Parameter
from sim.systems.scaling import Scaler, register


@register
class ByCpu(Scaler):
    """As many instances as would be as busy as the target says, if they shared the present load."""

    name = "by_cpu"
    parameters = {"target": Parameter("ratio", "share of an instance's cores in use", default=0.6, above=0, at_most=1)}

    def look(self):
        busy = [load.busy for load in self.cluster.load(self.service).values()]
        if busy:
            self.scale_to(ceil(sum(busy) / self.target))
