"""Run `mutex` steps: each process has its own locks, which a crash releases."""

from collections.abc import Generator
from typing import Any

from sim.core.names import Endpoint
from sim.engine.locks.lock_table import LockName, LockOwner, LockRequest, LockTable
from sim.engine.locks.lock_usage import LockUsage
from sim.model.reasons import Reason


class Mutexes:
    """The mutexes of all processes of a run."""

    def __init__(self) -> None:
        self._tables: dict[str, LockTable] = {}

    def run_locked(self, request: Any, step: Any) -> Generator[Any, Any]:
        """Wait for the mutex of a `sim.model.steps.mutex.Mutex` step, run its steps, and release it."""
        if request.instance not in self._tables:
            service = Endpoint.parse(step.endpoint).service
            usage = LockUsage(
                request.env, request.cluster.record, service, request.instance, request.cluster._lock_meters
            )
            self._tables[request.instance] = LockTable(usage)
        table, granted = self._tables[request.instance], request.env.event()
        wanted = LockRequest(LockOwner(step.endpoint), LockName(step.key), step.is_exclusive, granted.succeed)
        try:
            if not table.acquire(wanted):
                yield granted if step.wait_s is None else granted | request.timeout(step.wait_s)
                table.cancel(wanted, "timeouts")
            if not wanted.owner.held:
                request._fail(Reason("mutex_timeout", step.key))
            if (yield request.run_body()) != "ok":
                request.fail()
        finally:
            if not request.is_run_over:
                table.release_all(wanted.owner)
