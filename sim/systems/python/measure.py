"""`sim.Measure`: a metric in plain Python."""

from abc import abstractmethod
from collections import ChainMap
from math import isnan
from typing import Any, ClassVar, get_args

from sim.core.errors import PluginError
from sim.core.user_code import Extension
from sim.core.user_files import user_error
from sim.engine.measures import measure
from sim.engine.observed.run import Run, Scope


class Measure(Extension):
    """A metric in plain Python. Once defined, it appears in all results under its name in snake case, with a confidence
    interval. Claims and comparisons can use it."""

    unit: str = "count"
    """`time` (seconds), `rate` (per second), `share` (0 to 1) or `count`."""
    better: str = "less"
    """`less`, `more` or `neither`."""
    is_optional: bool = False
    """Whether to leave it out of results in which it is nan in all runs, such as those of unrelated scenarios."""
    _taken: ClassVar = ChainMap(measure.MEASURES, measure.CLAIMED)

    @abstractmethod
    def value(self, requests: Scope, run: Run) -> float:
        """Return the value in one run, or nan. `requests` has the measurements of the traffic in question."""

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        for key, allowed in ("unit", tuple(measure.LIMITS)), ("better", get_args(measure.Better)):
            if (given := getattr(cls, key)) not in allowed:
                raise PluginError(f"measure {cls.__name__}: {key}: got {given!r}; must be one of {', '.join(allowed)}")
        measure.MEASURES[name] = measure.CLAIMED[name] = PythonMeasure(name, cls)


class PythonMeasure(measure.Measure):
    def __init__(self, name: str, kind: Any) -> None:
        self.name, self.claim, self.label = name, name, name.replace("_", " ")
        self.unit, self.better, self._kind = kind.unit, kind.better, kind

    def of_run(self, run: Run, seen: measure.MeasureInput) -> float:
        try:
            return float(self._kind().value(seen.scope(run), run))
        except Exception as error:
            raise user_error(f"measure {self._kind.__name__}", error) from error

    def matters(self, seen: measure.MeasureInput, *, claimed: bool) -> bool:
        return claimed or not self._kind.is_optional or any(not isnan(self.of_run(run, seen)) for run in seen.runs)
