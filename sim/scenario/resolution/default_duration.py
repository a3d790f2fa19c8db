"""Lengthen the default `run.duration`, so that the faults, rollouts and changes of load in a file take place.

Only the file decides the duration, not the overrides. So all variants, the points of a sweep and the reruns of a search
cover the same time.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from sim.core.traffic import Ramp, Spike, Steps
from sim.core.traffic.once import OneJob
from sim.model.forms import MistakeError, MistakesError
from sim.model.forms.declared import ARRIVAL, read_parameterized
from sim.model.forms.fields import DURATION_OR_ZERO
from sim.model.forms.parameters import read_value
from sim.scenario.variants.patch import apply_override, apply_variant
from sim.scenario.variants.traffic_defaults import with_traffic_defaults
from sim.scenario.yaml.tree import YamlMapping, value_at

USUAL_DURATION_S = 60.0
LATEST_START_S = 1800.0
"""A later event does not lengthen the run, because hours of simulated time should be a deliberate choice."""
SCHEDULED_ARRIVALS = (Ramp, Spike, Steps, OneJob)


def longer_default_duration_s(base: YamlMapping, patches: Iterable[YamlMapping]) -> float | None:
    """Return twice the start time of the last event that a run of the usual length would miss, or None without one.

    Variants with a duration of their own do not count.
    """
    if _has_duration(base):
        return None
    trees = (apply_variant(base, patch)[0] for patch in patches)
    starts_s = (start_s for tree in trees if not _has_duration(tree) for start_s in _start_times_s(tree))
    return max((2.0 * start_s for start_s in starts_s if USUAL_DURATION_S <= start_s <= LATEST_START_S), default=None)


def set_default_duration(tree: YamlMapping, duration_s: float) -> None:
    """Set `run.duration` in a variant's document, unless it has one."""
    if not _has_duration(tree) and isinstance(tree.get("run", {}), Mapping):
        apply_override(tree, "run.duration", f"{duration_s}s", tree.mark)


def _has_duration(tree: YamlMapping) -> bool:
    return any(key.lower() == "duration" for key in _mapping(tree.get("run")))


def _start_times_s(tree: YamlMapping) -> Iterator[float]:
    """Yield the times at which the events of a document start. Invalid values are left to the validation."""
    for section in ("failures", "rollouts"):
        for entry in _mapping(tree.get(section)).values():
            if (start := value_at(entry, ("at",))) is not None:
                with suppress(MistakeError, MistakesError):
                    yield read_value(DURATION_OR_ZERO, start)
    for entry in _mapping(with_traffic_defaults(tree)[0].get("traffic")).values():
        with suppress(MistakeError, MistakesError):
            yield from _load_changes_s(value_at(entry, ("arrivals",)))


def _load_changes_s(given: Any) -> Iterator[float]:
    """Yield the times at which the arrivals change their rate or start a job. Other kinds may open files."""
    kind = str(next(iter(given), "") if isinstance(given, Mapping) else given).partition("(")[0]
    if kind.strip().lower() not in {arrivals.name for arrivals in SCHEDULED_ARRIVALS}:
        return
    match arrivals := read_parameterized(ARRIVAL, given, None):
        case Steps():
            yield from arrivals.starts_s
        case Ramp() | Spike():
            yield arrivals.at_s
        case OneJob() if arrivals.at_s > USUAL_DURATION_S:  # a job at the very end of a run still takes place
            yield arrivals.at_s


def _mapping(value: object) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}
