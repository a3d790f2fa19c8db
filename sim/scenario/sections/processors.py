"""Read and resolve the service keys `cores` and `scheduler`: its CPU allocation, and how its threads share it."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Any, NamedTuple

from sim.core.parameters import Parameter
from sim.core.traffic import Arrivals, Closed
from sim.model import Instance, Node, Service
from sim.model.forms import MistakeError, inside, suggestion
from sim.model.forms.base import not_one_kind_message, resolve_name
from sim.model.forms.fields import custom_parser_metadata
from sim.model.forms.parameters import read_value, value_schema
from sim.model.forms.schemas import any_of, choices_schema, one_key_schema
from sim.model.forms.settings import settings_schema_reference
from sim.model.forms.spellings import means_disabled
from sim.model.machines import AWARE_OF_LIMITS, SCHEDULERS, Cgroup, EventLoop, Scheduler, Threads
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.cpu import Cpu
from sim.model.steps.process import RunProcess
from sim.model.steps.step import Step, walk_steps

_CORES = Parameter("cores", above=0.0)
_NAMES = tuple(dict.fromkeys([*(name.partition("@")[0] for name in SCHEDULERS), *SCHEDULERS]))
DEFAULT_SCHEDULER = "linux@6.6"
TICK_S = 0.004
"""Period of Linux's timer tick, in seconds. By default, time slices end only at ticks (`HRTICK` in
kernel/sched/features.h; `HZ_250` in kernel/Kconfig.hz)."""
REGULAR_CV = 0.55
"""Largest coefficient of variation at which CPU bursts count as being of similar length, for the choice of the default
scheduler."""
LONGEST_SLICED_S = 0.016
"""Longest CPU burst, in seconds, for which time slices are simulated. Longer bursts use ideal processor sharing, which
is close to time slicing and takes fewer events."""


def _read_cores(value: Any) -> Any:
    return read_value(Parameter("settings", of=Cgroup) if isinstance(value, Mapping) else _CORES, value)


CoresField = Annotated[
    float | Cgroup,
    *custom_parser_metadata(_read_cores, any_of(value_schema(_CORES), settings_schema_reference(Cgroup))),
]


def cgroup_for_cores(cores: float | Cgroup | None) -> Cgroup | None:
    """Return the cgroup for a `cores` setting. A fractional number implies a CPU limit; a whole number needs none."""
    if isinstance(cores, int | float):
        return Cgroup(cores) if cores % 1.0 else None
    return cores


def core_limit(cores: float | Cgroup | None) -> float | None:
    return cores.limit if isinstance(cores, Cgroup) else cores


def requested_cores(cores: float | Cgroup | None) -> float:
    """Return the cores that a cluster scheduler reserves. A limit without a request is also the request."""
    return cores.requested_cores if isinstance(cores, Cgroup) else cores or 0.0


class SchedulerChoice(NamedTuple):
    """A `scheduler` setting. `name` is empty for a custom one, and `settings` is None for `none`."""

    name: str
    settings: Scheduler | None

    def scheduler_for_cores(self, cores: float, limit: float | None) -> Scheduler | None:
        """Return the scheduler for an instance that may use `cores` cores at once."""
        if self.settings is None:
            return None
        usual = min(cores, max(limit, 2.0)) if limit is not None and self.name == AWARE_OF_LIMITS else cores
        return replace(self.settings, at_once=self.settings.at_once or math.ceil(usual))


def has_synchronized_users(arrivals: Arrivals) -> bool:
    """Return whether the traffic consists of closed-loop users with a nearly constant think time, who therefore tend to
    stay together once they have met."""
    return isinstance(arrivals, Closed) and arrivals.has_regular_think_time


def with_default_scheduler(
    service: Service, used_steps: Sequence[Step], nodes: Mapping[str, Node], *, has_lockstep: bool = False
) -> Service:
    """Give a service that names no scheduler Linux's time slices, where they differ much from ideal sharing.

    That is so for bursts shorter than a slice, and for regular ones of a few slices. With `has_lockstep`, regular
    bursts of any length get slices, because ideal sharing would keep users who start together in a convoy for ever.
    The bursts of a process are unknown, so it gets slices unless its steps speak against them.
    """
    linux, steps = SCHEDULERS[DEFAULT_SCHEDULER], list(walk_steps(used_steps))
    works = [step.work for step in steps if isinstance(step, Cpu)]
    has_process = any(isinstance(step, RunProcess) for step in steps)
    if not (works or has_process) or isinstance(service.concurrency, EventLoop) or Behaviour in map(type, steps):
        return service
    moments = [(work.mean(), math.sqrt(work.variance())) for work in works]
    long = [(mean_s, deviation_s) for mean_s, deviation_s in moments if not mean_s + 2.0 * deviation_s < linux.slice_s]
    longest_s = math.inf if has_lockstep else LONGEST_SLICED_S
    if not all(deviation_s <= REGULAR_CV * mean_s and mean_s <= longest_s for mean_s, deviation_s in long):
        return service
    usual = SchedulerChoice(DEFAULT_SCHEDULER, replace(linux, tick_s=TICK_S) if long else linux)

    def scheduled(instance: Instance) -> Instance:
        cores = nodes[instance.node].cores if instance.cgroup else instance.cores
        if long and isinstance(service.concurrency, Threads) and service.concurrency.workers <= cores:
            return instance  # no thread ever waits for a core
        return replace(instance, scheduler=usual.scheduler_for_cores(cores, None))

    return replace(
        service, instances=tuple(map(scheduled, service.instances)), spare=tuple(map(scheduled, service.spare))
    )


def _read_scheduler(value: Any) -> SchedulerChoice:
    if means_disabled(value):
        return SchedulerChoice("none", None)
    own = Parameter("settings", of=Scheduler)
    key, keys = next(iter(value.items())) if isinstance(value, Mapping) and len(value) == 1 else (value, None)
    name = resolve_name(key, SCHEDULERS) if isinstance(key, str) else ""
    if name in SCHEDULERS:
        with inside(key):
            given = Scheduler() if keys is None else read_value(own, keys)
        usual = SCHEDULERS[name]
        slice_s = given.slice_s if "slice" in (keys or ()) else usual.slice_s
        return SchedulerChoice(name, Scheduler(slice_s, given.at_once or usual.at_once))
    if isinstance(value, Mapping) and not isinstance(keys, Mapping):
        return SchedulerChoice("", read_value(own, value))
    hint = suggestion(name, _NAMES) if name else ""
    raise MistakeError(
        not_one_kind_message(value, "go | linux | cpython | none | {go: {gomaxprocs: 4}} | {slice: 3ms}") + hint
    )


_OWN = settings_schema_reference(Scheduler)
_SCHEDULERS = any_of(choices_schema(*_NAMES, "none"), one_key_schema(dict.fromkeys(_NAMES, _OWN)), _OWN)
SchedulerField = Annotated[SchedulerChoice, *custom_parser_metadata(_read_scheduler, _SCHEDULERS)]
