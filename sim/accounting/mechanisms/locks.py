"""Locks: mutexes, the row and table locks of databases, and distributed locks."""

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import permutations
from statistics import fmean
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.detection import shorter_timers
from sim.accounting.mechanisms.machines import more_instances
from sim.accounting.phrases import duration
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    LIKELY,
    POSSIBLE,
    SOURCE_OF_LOAD,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import WrittenStep, called_services
from sim.core.units import ascii_duration, parse_count, parse_duration
from sim.engine.observed.locks import LOCK_CONTENTION, LockContention
from sim.experiment.selection.holders import majority
from sim.experiment.selection.logged_locks import ROWS
from sim.model.steps.lock import LEASE_S

MANY_ROWS = 100_000


def _contention(account: Account, owner: str, key: str) -> list[LockContention]:
    """Return the logged uses of the most contended lock of a service or database with this key."""
    by_lock = defaultdict(list)
    for line in (line for run in account.runs for line in run.logged(LOCK_CONTENTION, owner)):
        if f" {(use := LockContention.from_json(line.detail)).lock}".endswith(f" {key}"):
            by_lock[use.lock].append(use)
    harm = {lock: sum(use.waited_s + use.conflicts + use.timeouts for use in uses) for lock, uses in by_lock.items()}
    worst = max(harm, key=harm.__getitem__, default="")
    return by_lock[worst] if harm.get(worst) else []


def _lock_resource(
    account: Account, owner: str, key: str, steps: Sequence[tuple[str, WrittenStep]], relaxations: Sequence[Relaxation]
) -> Iterator[Resource]:
    uses = _contention(account, owner, key)
    if not uses:
        return
    held, longest = fmean(use.held_share for use in uses), max(uses, key=lambda use: use.longest_wait_s)
    waiting_s = sum(use.waited_s for use in uses) / max(sum(use.waits for use in uses), 1)
    failed = sum(use.timeouts + use.deadlocks + use.conflicts for use in uses) / len(account.runs)
    holder = longest.blocker if longest.blocker != longest.longest_waiter else ""
    callees = [name for _, step in steps for name in called_services(step.body["steps"]) if name != owner]
    occupant = holder or _main_lock_holder(uses)
    services = tuple(dict.fromkeys((*(name for name, _ in steps), owner)))
    relaxations = [calls_before_lock(owner, steps), *relaxations]
    delay = min(longest.longest_wait_s / (account.waiting_s(services) or math.inf), 1.0)
    priority = CONTENDED * max(pressure(held), account.significance(failed), delay, POSSIBLE)
    locking = {f"{step.key}.lock.mode": "row" for _, step in steps if step.body.get("mode") == "optimistic"}
    rows = {
        f"{step.key}.lock.rows": 16 * parse_count(str(step.body["rows"])) for _, step in steps if "rows" in step.body
    }
    remedies = [
        Relaxation("row locks instead of optimistic ones", locking),
        Relaxation(f"each row of {key} split into 16", {} if callees else rows),
        *(more_instances(account, owner, factor) for factor in (2, 4) if owner in account.form.services and not holder),
    ]
    yield MeasuredResource(
        services, relaxations, priority, f"{key} in {owner}", held, waiting_s, failed, occupant, remedies=remedies
    )


def _main_lock_holder(uses: Sequence[LockContention]) -> str:
    """Return the endpoint that held a lock for most of the time in which it was held exclusively, or ""."""
    held_s = defaultdict[str, float](float)
    for endpoint, seconds, _, _ in (row for use in uses for row in use.by_endpoint):
        held_s[endpoint] += seconds
    return majority(held_s)


def calls_before_lock(owner: str, steps: Sequence[tuple[str, WrittenStep]]) -> Relaxation:
    changes: dict[str, Any] = {}
    for _, lock in steps:
        remote = [step for step in lock.body["steps"] if "call" in step and called_services(step) != [owner]]
        if remote:
            rest = [step for step in lock.body["steps"] if step not in remote] or [{"io": "0s"}]
            changes |= lock.replaced_by([*remote, {lock.kind: {**lock.body, "steps": rest}}])
    return Relaxation("the remote calls made before taking the lock", changes)


def _by_lock(account: Account, kind: str) -> dict[tuple[str, str], list[tuple[str, WrittenStep]]]:
    found = defaultdict(list)
    for name, step in account.steps(kind):
        found[step.body.get("store", name), str(step.body.get("key", ""))].append((name, step))
    return found


@mechanism("lock order")
def inversions(account: Account) -> Iterator[Resource]:
    for kind in ("lock", "mutex"):
        steps = [(lock, name, step) for lock, own in _by_lock(account, kind).items() for name, step in own]
        locks_of, nested = defaultdict(list), defaultdict(list)
        for lock, name, step in steps:
            locks_of[name].append((lock, step))
        for first, name, outer in steps:
            for second, inner in (pair for pair in locks_of[name] if pair[1].key.startswith(f"{outer.key}.")):
                nested[first, second].append((name, outer, inner))
        for (first, second), own in nested.items():
            if first <= second or not (opposite := nested.get((second, first))):
                continue
            swapped = {
                f"{step.key}.{kind}.{key}": other.body.get(key)
                for _, *pair in own
                for step, other in permutations(pair)
                for key in ("store", "key", "rows", "mode")
                if step.body.get(key) != other.body.get(key)
            }
            users = tuple(dict.fromkeys(name for name, _, _ in (*own, *opposite)))
            ordered = Relaxation(f"{second[1]} always locked before {first[1]}", swapped)
            yield MeasuredResource(
                (*users, first[0]), [ordered], SOURCE_OF_LOAD, f"{second[1]} and {first[1]} in {first[0]}"
            )


@mechanism("mutex contention", stations=["lock"], keys="step.mutex")
def mutexes(account: Account) -> Iterator[Resource]:
    for (name, key), steps in _by_lock(account, "mutex").items():
        changes = {f"{step.key}.mutex.mode": "shared" for _, step in steps if step.body.get("mode") != "shared"}
        yield from _lock_resource(
            account,
            name,
            key,
            steps,
            [Relaxation(f"no exclusive lock on {key}, which needs lock-free or sharded data", changes)],
        )


@mechanism("database lock", stations=["lock"], keys="step.lock store.deadlock_timeout")
def database_locks(account: Account) -> Iterator[Resource]:
    for (store, table), steps in _by_lock(account, "lock").items():
        modes = {f"{step.key}.lock": step.body.get("mode", "row") for _, step in steps}
        shared = {f"{key}.mode": "shared" for key, mode in modes.items() if mode == "exclusive"}
        spread = {f"{key}.rows": MANY_ROWS for key, mode in modes.items() if mode in ("row", "optimistic")}
        impatient = {
            f"{key}.wait": "100ms" for key, mode in modes.items() if mode == "exclusive" and "shared" in modes.values()
        }
        relaxations = [
            Relaxation("a timeout of 100 ms for the exclusive lock, whose holder must try again later", impatient),
            Relaxation(f"no exclusive lock on the table {table}", shared),
            Relaxation(f"updates spread over {MANY_ROWS:,} rows of {table}", spread),
        ]
        yield from _lock_resource(account, store, table, steps, relaxations)


def _orphaned_lease(
    account: Account, store: str, key: str, steps: Sequence[tuple[str, WrittenStep]]
) -> Iterator[Resource]:
    """Yield the lease of a lock, if a process that takes it has died or stalled."""
    silent = [(name, step) for name, step in steps if account.events(name, "down", "paused")]
    if not silent:
        return
    lease_s = max(parse_duration(step.body["lease"]) if step.body.get("lease") else LEASE_S for _, step in silent)
    shorter = Relaxation(
        f"a lease of {duration(lease_s / 10)}, which a slow holder may outlast",
        {f"{step.key}.lock.lease": ascii_duration(lease_s / 10) for _, step in silent},
    )
    users = tuple(dict.fromkeys(name for name, _ in steps))
    yield MeasuredResource(users, [shorter], LIKELY, f"lease of {key} in {store}", needs_trigger=True)


def _retry_delay(account: Account, store: str, key: str, users: tuple[str, ...], busy: float) -> Iterator[Resource]:
    """Yield the delay between attempts to take a lock, if clients poll for it and it is mostly free."""
    settings = dict(account.stores("retry_delay", "retry_jitter")).get(store)
    if not settings or pressure(busy):
        return
    _, changes = shorter_timers(settings, ("retry_delay", "retry_jitter"))
    shorter = Relaxation(f"a shorter retry delay in {store}", account.change_store(store, changes))
    yield MeasuredResource(users, [shorter], (LIKELY + STRUCTURAL) / 2, f"retries for {key} in {store}", busy)


@mechanism(
    "distributed lock", stations=["lock"], keys="step.guard store.retry_limit store.retry_delay store.retry_jitter"
)
def distributed_locks(account: Account) -> Iterator[Resource]:
    databases = dict(account.stores("deadlock_timeout"))
    for (store, key), steps in _by_lock(account, "lock").items():
        if store in databases:
            continue
        users = tuple(dict.fromkeys(name for name, _ in steps))
        uses = [use for name in (key, ROWS + key) for use in account.uses("lock", f"{name} at {store}")]
        busy = max((use.value("utilization") for use in uses), default=None)
        yield from _orphaned_lease(account, store, key, steps)
        if busy:
            yield from _retry_delay(account, store, key, users, busy)
        unlocked: dict[str, Any] = {}
        for _, step in steps:
            unlocked |= step.replaced_by([one for one in step.body["steps"] if "guard" not in one] or [{"io": "0s"}])
        callees = {callee for name in users for callee in account.downstream(name)} - set(users)
        for step in (step for name, step in account.steps("guard") if name in callees):
            unlocked |= step.replaced_by([{"io": "0s"}])  # a guard rejects requests that hold no lock
        priority = max(CONTENDED * pressure(busy or 0.0), STRUCTURAL)
        relaxations = [Relaxation(f"no lock {key}", unlocked)]
        if account.share(None, "invariants"):  # without the lock, its violations would only go uncounted
            relaxations, priority = [], POSSIBLE
        by_key = {
            f"{step.key}.lock.mode": "row" for _, step in steps if any(one.has_keys for one in account.model.sources)
        }
        finer = [Relaxation(f"a lock {key} for each key", by_key)]
        yield MeasuredResource(users, relaxations, priority, f"{key} in {store}", busy, remedies=finer)
