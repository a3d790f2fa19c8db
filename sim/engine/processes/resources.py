"""The limited resources and the waits that the code of a process names."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager
from math import inf
from numbers import Real
from typing import Literal

from sim.core.errors import DsimError
from sim.engine.observed.resources import NamedResource
from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.usage import Levels, ResourceUsage, UsageMeter
from sim.engine.processes.waits import charged_to
from sim.model.reporting.waits import RESOURCE, Wait

MOST_NAMES, LONGEST_NAME = 100, 64
"""The limits for the resources and waits of one instance. Each has a time series."""
_ROUNDING = 1e-9
"""The share by which a sum of fractional amounts may exceed the capacity."""


class Resource:
    """A limited resource of one instance, from `self.resource`. A crash frees it.

    Either tasks `hold` it, or the code allocates it by its own rules and calls `report`.
    """

    capacity: float
    """The number of units."""
    used: float
    """The number of units that are in use now."""

    def __init__(self, loop: ProcessLoop, meter: UsageMeter, capacity: float) -> None:
        self.capacity, self.used = capacity, 0.0
        self._loop, self._meter, self._name = loop, meter, meter.resource.name
        meter.capacities.add(capacity)
        self._queue = deque[tuple[float, asyncio.Future[None]]]()
        self._holders, self._is_held, self._is_reported = 0, False, False

    def hold(self, amount: float = 1) -> AbstractAsyncContextManager[None]:
        """Wait for so many units, in the order of arrival, and keep them for an `async with` block."""
        self._check("hold", amount, self.capacity)
        self._is_held = True
        self._check_one_use()
        return self._hold(amount)

    def report(self, used: float, *, waiting: float = 0, holders: float = 0) -> None:
        """Set the units in use, and the numbers of requests that wait for units and that have some, from now on."""
        self._check("report: used", used, self.capacity * (1.0 + _ROUNDING))
        self._check("report: waiting", waiting)
        self._check("report: holders", holders)
        if not self._is_reported:
            self._is_reported, self._meter.resource = True, self._meter.resource._replace(is_reported=True)
        self._check_one_use()
        self.used = used
        self._measure(waiting, holders)

    def _check(self, where: str, number: float, most: float = inf) -> None:
        if not (isinstance(number, int | float | Real) and 0 <= number <= most and number < inf):
            allowed = "of at least 0" if most == inf else f"from 0 to its capacity, {self.capacity:g}"
            raise DsimError(f"resource {self._name}: {where}: got {number!r:.40}; must be a number {allowed}")

    def _check_one_use(self) -> None:
        if self._is_held and self._is_reported:
            raise DsimError(f"resource {self._name}: got both hold and report; use only one of them")

    @asynccontextmanager
    async def _hold(self, amount: float) -> AsyncIterator[None]:
        granted = self._loop.create_future()
        self._queue.append(request := (amount, granted))
        self._grant()
        try:
            with charged_to(self._loop, Wait(RESOURCE, self._name)):
                await granted
            yield
        finally:
            if granted.done() and not granted.cancelled():  # also if the task was cancelled before it could go on
                self._holders -= 1
                self.used = self.used - amount if self._holders else 0.0
            elif request in self._queue:
                self._queue.remove(request)
            self._grant()

    def _grant(self) -> None:
        while self._queue and not self._loop.is_closed():
            amount, granted = self._queue[0]
            if not granted.cancelled():
                if self.used + amount > self.capacity * (1.0 + _ROUNDING):
                    break
                self.used, self._holders = self.used + amount, self._holders + 1
                granted.set_result(None)
            self._queue.popleft()
        self._measure(len(self._queue), self._holders)

    def _measure(self, waiting: float, holders: float) -> None:
        if not self._loop.is_closed():
            levels = Levels(waiting + holders, waiting, self.used, self.used / self.capacity)
            self._meter.set_levels(self._loop.scheduler.env.now, levels)


class OwnResources:
    """The resources and waits of one life of an instance."""

    def __init__(self, loop: ProcessLoop, usage: ResourceUsage, service: str) -> None:
        self._loop, self._env, self._usage, self._service = loop, loop.scheduler.env, usage, service
        self._resources: dict[str, Resource] = {}
        self._waiting: dict[str, int] = {}

    def resource(self, name: str, capacity: float, parameter: str) -> Resource:
        """Return the resource with a name. The first call creates it."""
        meter = self._meter("resource", name, parameter)
        if not (isinstance(capacity, int | float | Real) and 0 < capacity < inf):
            allowed = "must be a number above 0, or the name of a parameter of the process that has one"
            raise DsimError(f"resource {name}: got the capacity {capacity!r:.40}; {allowed}")
        if name not in self._resources:
            self._resources[name] = Resource(self._loop, meter, capacity)
        if (known := self._resources[name]).capacity != capacity:
            raise DsimError(f"resource {name}: got the capacity {capacity:g}; must be {known.capacity:g}, as before")
        return known

    @contextmanager
    def waiting(self, name: str) -> Iterator[None]:
        meter = self._meter("wait", name)
        self._count_waiting(meter, 1)
        try:
            with charged_to(self._loop, Wait(RESOURCE, name)):
                yield
        finally:
            self._count_waiting(meter, -1)

    def free_all(self) -> None:
        """End all holds and waits, because the process has died."""
        for meter in self._usage.meters.get(self._loop.host.name, {}).values():
            meter.set_levels(self._env.now, Levels())

    def _count_waiting(self, meter: UsageMeter, change: int) -> None:
        count = self._waiting[meter.resource.name] = self._waiting.get(meter.resource.name, 0) + change
        if not self._loop.is_closed():
            meter.set_levels(self._env.now, Levels(count, count))

    def _meter(self, kind: Literal["resource", "wait"], name: str, parameter: str = "") -> UsageMeter:
        if not (isinstance(name, str) and name.strip() and name.isprintable() and len(name) <= LONGEST_NAME):
            raise DsimError(f"got the {kind} {name!r:.80}; must be a name of 1 to {LONGEST_NAME} characters")
        meters = self._usage.meters.setdefault(self._loop.host.name, {})
        if (kind, name) not in meters:
            if len(meters) == MOST_NAMES:
                advice = "use one name for all keys, and asyncio's locks for the single ones"
                raise DsimError(f"got the {kind} {name}, but an instance has at most {MOST_NAMES} names; {advice}")
            resource = NamedResource(kind, self._service, name, parameter)
            meters[kind, name] = UsageMeter(resource, self._env.tables.model.run)
        return meters[kind, name]
