"""Run fakeredis as a simulated program, so that `time` and `random` are those of its server."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from sim.core.user_random import seeded_random
from sim.engine.control.hosts import Host
from sim.engine.control.node_clocks import NodeClock
from sim.engine.processes.event_loop import ProcessLoop, Scheduler
from sim.systems.stores.redis.data.keyspace import Keyspace


class CommandClock(NodeClock):
    """A wall clock that shows the time of a keyspace's running command."""

    def __init__(self, node: NodeClock, keyspace: Keyspace) -> None:
        super().__init__(node.env, None)
        self.keyspace = keyspace

    def wall(self) -> float:
        return self.keyspace.wall_s - ProcessLoop.epoch_s


class ServerContext:
    """The replaced functions of the standard library look for a running `ProcessLoop`. This one never has a task."""

    def __init__(self, scheduler: Scheduler, host: Host, keyspace: Keyspace, version: str) -> None:
        tables = scheduler.env.tables
        random = seeded_random(tables.model.run.seed, tables.replication, f"redis:{host.name}:{host.incarnation}")
        self._loop, self._keyspace, self.version = ProcessLoop(scheduler, host, host.name, random), keyspace, version
        self._loop.clock = self._clock = CommandClock(host.clock, keyspace)
        self._node_clock, self.random = host.clock, random

    def read_clock(self) -> None:
        self._keyspace.now_s = self._node_clock.env._now
        self._keyspace.wall_s = ProcessLoop.epoch_s + self._node_clock.wall()

    def __enter__(self) -> None:
        self.read_clock()
        self._outer = asyncio._get_running_loop()
        asyncio._set_running_loop(self._loop)

    def __exit__(self, *exception: object) -> None:
        asyncio._set_running_loop(self._outer)
        if error := self._loop.scheduler.error:  # even if a script has caught it
            raise error from None

    @contextmanager
    def replaying(self, keyspace: Keyspace) -> Iterator[None]:
        """Take the time from another keyspace, which runs earlier commands again."""
        self._clock.keyspace = keyspace
        try:
            with self:
                yield
        finally:
            self._clock.keyspace = self._keyspace
