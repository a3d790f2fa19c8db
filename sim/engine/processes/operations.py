"""What the code of a process can use."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from inspect import isawaitable, isgenerator
from random import Random
from typing import Any

from sim.core.errors import DsimError
from sim.engine.control.node_clocks import NodeClock
from sim.engine.processes.activity import Activity
from sim.engine.processes.disk import Disk
from sim.engine.processes.event_loop import ACTIVITY, drive, is_call_failure
from sim.engine.processes.host import Life
from sim.engine.processes.resources import Resource
from sim.model import Service


class Operations:
    name: str
    """The name of this instance, such as `kv-2`."""
    members: list[str]
    """The instances with which its service, or its shard, starts, in the same order for all."""
    peers: list[str]
    """The other members."""
    disk: Disk
    """A dict that keeps, in a crash, what `await self.disk.sync()` has made durable."""
    clock: NodeClock
    """The node's clocks, which may drift and jump: `clock.monotonic()` and `clock.wall()`, in seconds."""
    random: Random
    """This process's own seeded random numbers."""
    _life: Life

    @staticmethod
    def _as_command(life: Life, to: str, name: str | None, args: Any, kwargs: Any) -> Any:
        """Return the command of a store that a call stands for, or None. Generator handlers have no commands."""

    @property
    def sender(self) -> str | None:
        """The instance or client whose message is being handled, or None if that is no process or workload."""
        activity: Activity = ACTIVITY.get(self._life.background)
        return activity.sender

    async def on_start(self) -> None:
        """Called at each start, also after a crash. Requests are served as soon as it first waits."""

    async def on_stop(self) -> None:
        """Called when a graceful stop begins. The process ends after its service's `drain`."""

    async def call(
        self, to: str, endpoint: str | None = None, /, *args: Any, timeout: float | None = None, **kwargs: Any
    ) -> Any:
        """Call an endpoint of an instance, or of a service through its balancer, and return a copy of the result.

        The service's call policies apply. `timeout` is in seconds, for all attempts together. Built-in steps pass the
        arguments on to the processes that they call, and return the last result. A store keeps the value of
        `call("cache", "set", key, value)`, and a queue delivers that of `call("bus", topic, value)`.

        Raises: CallError.
        """
        if command := self._as_command(self._life, to, endpoint, args, kwargs):
            return await command.call(self._life, timeout)
        return await self._life.call(to, endpoint, (args, kwargs), timeout)

    def send(self, to: str, endpoint: str | None = None, /, *args: Any, **kwargs: Any) -> None:
        """Send a one-way message: a call whose result or failure nobody learns."""
        if command := self._as_command(self._life, to, endpoint, args, kwargs):
            command.send(self._life)
        else:
            self._life.send(to, endpoint, (args, kwargs), None)

    async def cpu(self, work_s: float) -> None:
        """Use so many core-seconds of this instance. Python code itself takes no simulated time."""
        await self._life.cpu(work_s)

    def effect(self, name: str) -> Awaitable[None]:
        """Record a business effect of the current request, which a rule under `effects` must name.

        Awaiting the result raises CallError if an `undo` step has set a barrier against the effect.
        """
        return self._life.effect(name, is_undo=False)

    def undo(self, name: str) -> Awaitable[None]:
        """Reverse an effect of the current request, if it has happened."""
        return self._life.effect(name, is_undo=True)

    def record(self, name: str, value: float = 1.0) -> None:
        """Record a value, which a `sim.Measure` reads with `run.recorded(name)`. Only the measured interval counts."""
        if not self._life.loop.is_closed():
            self._life.network.reports.record(name, value)

    def resource(self, name: str, capacity: float | str = 1) -> Resource:
        """Return this instance's limited resource of that name, which the results show like a built-in one.

        `capacity` is its number of units, or the name of a parameter of this class, which `Why` can then vary.
        """
        if not isinstance(capacity, str):
            return self._life.resources.resource(name, capacity, "")
        if not hasattr(self, capacity):
            raise DsimError(f"resource {name}: got the unknown parameter {capacity}; define it, as in {capacity} = 4")
        return self._life.resources.resource(name, getattr(self, capacity), capacity)

    def waiting(self, name: str) -> AbstractContextManager[None]:
        """Count the time in a `with` block as a wait of that name, which gets a gauge and a time series."""
        return self._life.resources.waiting(name)

    def after(self, delay_s: float, function: Callable[..., Any], *args: Any) -> asyncio.Task[None]:
        """Call a function or coroutine function after a delay. `cancel()` on the result stops that."""
        return self._life.loop.create_task(_call_later(delay_s, function, args))

    def every(self, period_s: float, function: Callable[..., Any], *args: Any) -> asyncio.Task[None]:
        """Call a function repeatedly, `period_s` after its previous call has ended. The first call has a random phase.

        A failed call or a timeout ends only that round. `cancel()` on the result stops the timer.
        """
        if not period_s > 0.0:
            raise DsimError(f"every: got {period_s!r}; must be more than 0 seconds")

        async def repeat(delay_s: float) -> None:
            while True:
                await _call_later(delay_s, function, args)
                delay_s = period_s

        return self._life.loop.create_task(repeat(period_s * self._life.loop.random.random()))

    def instances(self, service: str) -> list[str]:
        """Return the instances of a service that this one knows now, from its registry if there is one."""
        network = self._life.network
        parts = network.keys.shard_maps[service].shards if service in network.keys.shard_maps else [service]
        return [name for part in parts for name in network.cluster.view(self._life.name, part)]


async def _call_later(delay_s: float, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
    await asyncio.sleep(delay_s)
    try:
        result = function(*args)
        if isgenerator(result):
            await drive(result)
        elif isawaitable(result):
            await result
    except Exception as error:
        if not is_call_failure(error):
            raise


def attributes_of(life: Life, service: Service) -> dict[str, Any]:
    members = [instance.name for instance in service.instances]
    names = {"name": life.name, "members": members, "peers": [name for name in members if name != life.name]}
    return names | {"disk": life.disk, "clock": life.loop.clock, "random": life.loop.random, "_life": life}
