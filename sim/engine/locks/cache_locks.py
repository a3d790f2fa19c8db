"""Fill and refresh the entries of shared caches, one request at a time for each key.

The rules are those of nginx's `ngx_http_file_cache.c` (`ngx_http_file_cache_lock`, `…_lock_wait`, `…_update` and
`…_free`):

- A request takes the lock if it is free, or older than `lock_age`.
- Other requests wait, each for at most `lock_timeout` in all, and then read the cache again.
- A request whose wait has timed out, and that still finds the lock taken, makes the call and does not store the result.
- Storing a response releases the lock, whoever holds it. A failed request releases only its own lock.

Taking and releasing a lock cost no time and no command of the store.
"""

from collections.abc import Generator
from dataclasses import dataclass
from math import inf
from typing import Any

import simpy

from sim.core.compiled.jit import KERNEL
from sim.core.names import Endpoint
from sim.engine.locks.lock_meters import LockMeter
from sim.kernel.rpc.versions import report_shared_entry
from sim.kernel.state.codes import FOUND_USABLE_ON_ERROR
from sim.model.policies.cache_protection import CacheProtection

EntryName = tuple[str, tuple[str, str], str, int]
"""A cache entry: the store, the endpoint and table whose response it holds, and the key."""
Steps = Generator[Any, Any, Any]


@dataclass(slots=True)
class CacheLock:
    """The lock of one cache entry."""

    expires_s: float
    """The time from which another request may take the lock over."""
    released: simpy.Event
    has_failed: bool = False
    """Whether the holder's call has failed."""


class CacheLocks:
    """The locks of all shared caches of a run. Each `step` is a `sim.model.steps.protected_cache.ProtectedCached`."""

    def __init__(self) -> None:
        self._locks: dict[EntryName, CacheLock] = {}

    def fill_entry(self, request: Any, step: Any, found: int) -> Steps:
        """Handle a miss. Fail the request if its call fails, unless `found` allows a stale response."""
        has_stale, tables = found == FOUND_USABLE_ON_ERROR, request.cluster.env.tables
        stale_version = int(tables.state["task_versions"]["received"][request.task_row]) if has_stale else 0
        if step.protection.locks_expired_entries or not has_stale:
            succeeded = yield from self._fill_under_lock(request, step, has_stale)
        else:
            succeeded = yield from self._call_and_store(request, _entry_name(request, step))
        if not succeeded and not has_stale:
            request.fail()
        elif not succeeded and tables.state["carries_versions"]:
            KERNEL.callable(report_shared_entry)(tables.entry, request.task_row, stale_version)

    def refresh_entry(self, request: Any, step: Any) -> Steps:
        """Refresh a stale entry in the background, unless another request already does.

        Only `single_flight: true` lets a refresh take an old lock over; nginx's flag `updating` has no age.
        """
        name, has_age = _entry_name(request, step), step.protection.locks_expired_entries
        if name not in self._locks or (has_age and not self._is_locked(name, request.now)):
            yield from self._call_as_holder(request, name, (step.protection.lock_age_s or inf) if has_age else 0.0)

    def _fill_under_lock(self, request: Any, step: Any, has_stale: bool) -> Steps:
        """Get the response from the lock's holder or from the service, and return whether there is one."""
        name, protection = _entry_name(request, step), step.protection
        deadline_s = request.now + (protection.lock_timeout_s or inf)
        _meter(request, name).count_use(request._endpoint)
        while self._is_locked(name, request.now):
            if request.now >= deadline_s:
                return (yield request.run_operation("call")) == "ok"
            lock = self._locks[name]
            with _meter(request, name).waiting(request._endpoint):
                yield from self._wait_for_lock(request, name, protection, deadline_s)
            if has_stale and lock.has_failed:
                return False
            outcome = yield request.run_operation("ask")
            if outcome == "ok":
                return True
            if outcome != "error":  # not a miss: the store, and with it the lock, cannot be reached
                return (yield from self._call_and_store(request, name))
        return (yield from self._call_as_holder(request, name, protection.lock_age_s or inf))

    def _is_locked(self, name: EntryName, now_s: float) -> bool:
        return name in self._locks and now_s < self._locks[name].expires_s

    def _wait_for_lock(self, request: Any, name: EntryName, protection: CacheProtection, deadline_s: float) -> Steps:
        """Wait until the lock is released or too old, or until `deadline_s`."""
        while request.now < deadline_s and self._is_locked(name, request.now):
            if protection.poll_s:
                yield request.timeout(min(protection.poll_s, deadline_s - request.now))
                continue
            lock = self._locks[name]
            wait_s = min(deadline_s, lock.expires_s) - request.now
            yield lock.released if wait_s == inf else lock.released | request.timeout(wait_s)
            if lock.released.triggered:
                return

    def _call_as_holder(self, request: Any, name: EntryName, age_s: float) -> Steps:
        """Take the lock, make the call, store the response and release the lock. Return whether the call succeeded."""
        self.release_lock(name)
        lock = self._locks[name] = CacheLock(request.now + age_s, request.env.event())
        crashes, meter, user = request.crash_count, _meter(request, name), request._endpoint
        meter.acquire(name, user)
        try:
            lock.has_failed = not (yield from self._call_and_store(request, name))
            return not lock.has_failed
        finally:
            meter.release(name, user)
            if not request.is_run_over and self._locks.get(name) is lock:
                is_orphaned = request.crash_count > crashes and request.now < lock.expires_s < inf
                if not is_orphaned:  # the lock of a crashed process stays until it is too old
                    self.release_lock(name)

    def _call_and_store(self, request: Any, name: EntryName) -> Steps:
        """Make the call and store a successful response. Return whether the call succeeded."""
        if (yield request.run_operation("call")) != "ok":
            return False
        if (yield request.run_operation("keep")) == "ok":
            self.release_lock(name)
        return True

    def release_lock(self, name: EntryName) -> None:
        if name in self._locks:
            self._locks.pop(name).released.succeed()


def _meter(request: Any, name: EntryName) -> LockMeter:
    store, callee, *_ = name
    meter: LockMeter = request.cluster._lock_meters.meter(str(Endpoint(*callee)), store, parts="entries")
    return meter


def _entry_name(request: Any, step: Any) -> EntryName:
    return step.ask.service, step.call.callee, step.call.policy.table, request.key
