"""The guarantee `live`: once the system has settled, operations succeed again, and there is no deadlock."""

import asyncio
import linecache
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from itertools import count
from pathlib import Path
from types import FrameType
from typing import Any

from sim.core.user_files import is_user_file
from sim.engine.observed.workloads import LIVE, CheckOutcome, Witness
from sim.engine.processes.cleanup import awaited_by
from sim.systems.workloads.history import Operation
from sim.systems.workloads.script import PROBE_SESSION, ScriptedOperation

FIRST_RETRY_S, BACKOFF, FEWEST_TRIES = 0.01, 1.4, 6
FIRST_VALUE, FIRST_STREAM = 1_000_001, 3 << 29
"""Probes use other values and random numbers than a script does."""
MOST_PLACES = 12


class LivenessCheck:
    """Sends one probe at a time, until each endpoint of the mix has succeeded and each instance has answered."""

    def __init__(self, run: Any, within_s: float, then: Callable[[CheckOutcome], None]) -> None:
        self._run, self._clients, self._within_s, self._then = run, run.clients[0], within_s, then
        self._began_s, self._retry_s, self._tries = run.env.now, FIRST_RETRY_S, 0
        self._key = next((one.args[:1] for one in reversed(run.history) if not one.is_final), ())
        finals = [one for one in run.history if one.is_final and one.status == "ok"]
        self._endpoints = [name for name, weight in self._clients.mix.items() if weight]
        self._failing = [name for name in self._endpoints if all(one.endpoint != name for one in finals)]
        self._answered = {None, *(one.instance for one in finals)}
        self._silent: list[str | None] = []
        self._blocked = self._lock_waits()
        self._pending: Operation | None = None
        self._failed: tuple[Operation, Any] | None = None
        self.first_success_s, self.is_rejected = 0.0, False
        """Whether the check has failed only by errors that the user's code returned, which may be intended."""
        workload = self._clients.workload
        workload._values = count(max(FIRST_VALUE, next(run.values)))
        workload.random.seed(run.env.tables.model.run.seed)
        self._probe()

    def _probe(self) -> None:
        run, endpoint = self._run, (self._failing or self._endpoints)[0]
        args, running = self._clients.draw_arguments(endpoint, self._key), run.runtime.processes
        owners = [name for name in run.owners(self._clients.key_of(endpoint, args)) if name in running]
        owners = (owners if self._clients.may_call_any_instance else []) or [None]
        self._silent = [name for name in owners if name not in self._answered]
        self._blocked &= self._lock_waits() if self._blocked else set()
        if not (self._failing or self._silent or self._blocked):
            self._then(CheckOutcome(LIVE, 0))
        elif run.env.now >= self._began_s + self._within_s and (self._tries > 2 * len(owners) or self._blocked):
            self._then(self._violation())
        elif self._failing or self._silent:
            self._tries += 1
            candidates = owners if self._failing else self._silent
            instance = candidates[self._tries % len(candidates)]
            line = ScriptedOperation(run.env.now, PROBE_SESSION, instance, endpoint, args, FIRST_STREAM + self._tries)
            self._pending = self._clients.send(line, then=partial(self._on_end, instance))
            run.env.call_later(self._within_s / FEWEST_TRIES, self._on_end, instance, self._pending, None)
        else:
            self._retry()

    def _on_end(self, instance: str | None, probe: Operation, error: Any) -> None:
        if probe.status == "ok" or (error and error.outcome == "error"):
            self._answered.add(instance)
        if succeeded := probe.status == "ok" and self._clients.workload._made_progress(probe):
            self.first_success_s = self.first_success_s or probe.returned_s
            self._failing = [name for name in self._failing if name != probe.endpoint]
        if probe is not self._pending:
            return
        self._pending = None
        if succeeded:
            self._retry_s = FIRST_RETRY_S
            self._run.env.call_later(0.0, self._probe)
        else:
            self._failed = probe, error
            self._retry()

    def _retry(self) -> None:
        self._run.env.call_later(self._retry_s, self._probe)
        self._retry_s = min(BACKOFF * self._retry_s, self._within_s / FEWEST_TRIES)

    def _violation(self) -> CheckOutcome:
        period, witnesses = f"in the {self._within_s:g} s after the system had settled", []
        if self._failed and (self._failing or self._silent):
            probe, error = self._failed
            is_answered = probe.status == "ok" or bool(error and error.outcome == "error")
            self.is_rejected = is_answered and not self._blocked
            subject = f"no {self._failing[0]} succeeded" if self._failing else f"{self._silent[0]} never answered"
            ending = f"failed: {error}" if error else f"returned {probe.result!r}" if is_answered else "got no answer"
            text = f"{subject} {period}; the last try {ending}"
            witnesses = [Witness(probe.session, str(probe), probe.called_s, min(probe.returned_s, self._run.env.now))]
        else:
            text = f"a deadlock: a task did not get its lock {period}"
        return CheckOutcome(LIVE, 1, "\n  ".join([text, *self._places()]), self._run.env.now, witnesses)

    def _suspended_tasks(self) -> Iterator[tuple[str, Any, list[FrameType]]]:
        """Yield each waiting task with its instance and its frames, from the outermost on."""
        for name, host in self._run.runtime.hosts.items():
            for task in host.life.loop.tasks if host.life else ():
                if frames := [coroutine.cr_frame for coroutine in awaited_by(task.get_coro())]:
                    yield name, task, frames

    def _lock_waits(self) -> set[Any]:
        acquire = asyncio.Lock.acquire.__code__
        return {task._fut_waiter for _, task, frames in self._suspended_tasks() if frames[-1].f_code is acquire}

    def _places(self) -> Iterator[str]:
        """Yield the lines of the user's code at which tasks wait."""
        places = Counter[tuple[str, str]]()
        for name, _, frames in self._suspended_tasks():
            for frame in [frame for frame in frames if is_user_file(frame.f_code.co_filename)][-1:]:
                code, number = frame.f_code, frame.f_lineno
                source = linecache.getline(code.co_filename, number).strip()
                place = f"{Path(code.co_filename).name}:{number}, in {code.co_name}: {source}"
                places[name, place.removesuffix(": ")] += 1
        for (name, place), tasks in list(places.items())[:MOST_PLACES]:
            yield f"{name}: {'1 task waits' if tasks == 1 else f'{tasks} tasks wait'} at {place}"
        if len(places) > MOST_PLACES:
            yield f"tasks wait at {len(places) - MOST_PLACES} more places"
