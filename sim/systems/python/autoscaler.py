"""`sim.Autoscaler`: an autoscaler in plain Python."""

from abc import abstractmethod
from collections.abc import Mapping
from dataclasses import replace
from math import ceil
from typing import Any, ClassVar

from sim.core.errors import DsimError
from sim.core.user_code import Extension
from sim.core.user_files import user_error
from sim.engine.cluster import Cluster
from sim.engine.recording.meters import ServiceMeter, ServiceMetrics
from sim.systems.python.base import Simulated, adapter, create
from sim.systems.scaling.scaler import SCALERS, Scaler

MAX_INSTANCES = 10_000


class Autoscaler(Simulated, Extension):
    """An autoscaler in plain Python. Pass the class as a service's `autoscale`. A scenario file names it in snake case.

    Its metrics have no delay, whereas those of the built-in `kubernetes` are up to 15 s old.
    """

    min: int = 1
    """The lowest number of instances."""
    max: int = 10
    """The highest number of instances."""
    every_s: float = 15.0
    """The interval between decisions."""
    _taken, _required = SCALERS, "decide"

    @abstractmethod
    def decide(self, metrics: ServiceMetrics) -> float | None:
        """Return how many instances should run, or None for no change. It is rounded up, and kept within the bounds."""

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        SCALERS[name] = adapter(_PythonScaler, name, definition)
        rules = SCALERS[name].parameters
        rules |= {key: replace(rules[key], at_least=0, at_most=MAX_INSTANCES) for key in ("min", "max")}


class _PythonScaler(Scaler):
    definition: ClassVar[Any]

    def __init__(self, cluster: Cluster, service: str, params: Mapping[str, Any]) -> None:
        self.cluster, self.service, self._meter = cluster, service, ServiceMeter(cluster, service)
        try:
            self._own = create(self.definition, params, cluster.env, f"autoscaler decisions:{service}")
            if not self._own.every_s > 0.0:
                raise DsimError(f"every_s: got {self._own.every_s}; must be more than 0 seconds")
        except Exception as error:
            raise user_error(f"autoscaler {type(self).__name__}", error) from error
        self.repeat(self.look, self._own.every_s, "autoscaler")

    def look(self) -> None:
        metrics = self._meter.read()
        if self.cluster.env.now < self._own.every_s:  # the first interval is incomplete
            return
        try:
            wanted = self._own.decide(metrics)
            count = None if wanted is None else ceil(min(max(wanted, self._own.min), self._own.max))
        except Exception as error:
            raise user_error(f"autoscaler {type(self).__name__}", error, self.cluster.env.now) from error
        if count is not None:
            self.scale_to(count)
