"""Base class and helpers for the compiled commands of caches. Entries are stored in `sim.kernel.rpc.caches`."""

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.kernel.rpc.caches import find_entry, response_cache_key
from sim.kernel.rpc.hooked import COMMON_ARGUMENTS, Hook
from sim.kernel.rpc.versions import note_stored
from sim.kernel.state import codes
from sim.kernel.state.codes import NONE
from sim.kernel.state.hooks import cache_entries
from sim.kernel.state.requests import _key_in_table, response_size_bytes
from sim.kernel.state.tables import STATE
from sim.model.steps.draws import step_random_key
from sim.model.steps.hooked import HookedStep

JITTER_WORD = 1 << 41
"""The position of the TTL's jitter among the random draws of a `set`; eviction uses lower positions."""


class Command(HookedStep):
    """Base class of compiled cache commands. `enter(S, task, memory, seed)` returns 0, or -1 if the command fails.

    `memory` is the server's state record (`client_state`). A crash clears it and the cache entries.
    """

    hooks = {"enter": Hook(float, ("S", "task", "memory", "seed"))}
    found = {**COMMON_ARGUMENTS, "S": "S", "task": "row", "memory": COMMON_ARGUMENTS["client"]}
    record = "memory"
    takes_time = False


class DeleteCommand(Command):
    """Base class of the commands that invalidate the cached responses for the request's key."""

    caveat = "the cache misses that deletions cause are not counted"


@kernel(u8, STATE, i8)
def command_cache_key(S, task):
    """Return the cache key of a command: the request's key, combined with the endpoint whose response is cached."""
    return response_cache_key(S, task, S.edge[S.task[task].edge].about)


@kernel(i8, STATE, i8, i8)
def find_entry_to_delete(S, task, row):
    """Return an entry of the cache in `row` that has the task's key, whichever endpoint it caches, or 0. If the
    command names a table, the entry must be of that table."""
    store, table = S.edge[S.task[task].edge].service, S.edge[S.task[task].edge].table
    for edge in range(S.edges):
        if S.edge[edge].service == store and not S.edge[edge].asks:
            about = S.edge[edge].about
            its_table = S.edge[edge if about == NONE else about].table
            key = _key_in_table(S.task[task].key, its_table) if about == NONE else response_cache_key(S, task, about)
            entry = find_entry(S, row, key)
            if entry != 0 and (not table or table == its_table):
                return entry
    return 0


@kernel(f8, STATE, i8)
def value_bytes(S, task):
    """Return the size in bytes of the value that a `set` stores."""
    return response_size_bytes(S, S.task[task].source, S.task[task].index, S.edge[S.task[task].edge].request_bytes)


@kernel(f8, STATE, i8)
def value_expiry_time(S, task):
    """Return the expiry time of the value that a `set` stores, in seconds; inf if it has no TTL."""
    edge = S.edge[S.task[task].edge]
    if edge.jitter == 0.0:
        return S.now + edge.ttl
    return S.now + edge.ttl * (1.0 + edge.jitter * (2.0 * uniform(step_random_key(S, task), JITTER_WORD) - 1.0))


@kernel(void, STATE, i8, i8)
def set_entry_lifetime(S, task, entry):
    """Set when the entry that a `set` has stored becomes stale, when the store deletes it, and its version."""
    kept = cache_entries(S)[entry]
    if S.carries_versions:
        kept.version = S.task_versions[task].response
        note_stored(S, S.task[task].key, kept.version)
    kept.retention = S.edge[S.task[task].edge].retention
    kept.expires = value_expiry_time(S, task) + kept.retention


@kernel(i8, STATE, i8)
def instance_cache_row(S, task):
    """Return the row of the cache table that holds the entries of the task's instance."""
    return cache_row_of(S, S.task[task].instance)


@kernel(void, STATE, i8, b1)
def report_cache_hit(S, task, is_found):
    """Report to the caller of a `get` whether it was a cache hit."""
    call = S.task[task].call
    if call != NONE and S.call[call].task != NONE:
        S.task[S.call[call].task].found = is_found


@kernel(void, STATE, i8, i8)
def report_cache_lookup(S, task, entry):
    """Report to the caller of a `get` whether an entry was found (0 is none), and for what it is fresh enough."""
    report_cache_hit(S, task, entry != 0)
    call, kept, edge = S.task[task].call, cache_entries(S)[entry], S.edge[S.task[task].edge]
    if S.carries_versions and entry != 0:
        S.task_versions[task].response = kept.version
    stale_s = S.now - (kept.expires - kept.retention)
    if entry == 0 or stale_s < 0.0 or call == NONE or S.call[call].task == NONE:
        return
    caller = S.task[S.call[call].task]
    if stale_s < edge.stale_while_revalidate:
        caller.found = codes.FOUND_TO_REVALIDATE
    else:
        caller.found = codes.FOUND_USABLE_ON_ERROR if stale_s < edge.stale_if_error else codes.FOUND_EXPIRED


_HOST = "(S.task[row].instance if row >= 0 else -1 - row)"


@kernel(i8, STATE, i8, inline=True)
def cache_row_of(S, host):
    service = S.service[S.instance[host].service]
    return service.cache + host - service.first_instance


class EntryCommand(Command):
    """Base class of the hooks through which the commands of processes use a server's entries.

    For initial data there is no task, and `task` is -1 minus the server's row.
    """

    hooks = {"enter": Hook(int, ("S", "task", "host", "memory", "hashed", "size", "expires", "operation"))}
    found = {
        **Command.found,
        "host": _HOST,
        "memory": f"arena_records(S, S.cell[S.instance[{_HOST}].cells].client, 1, client_type)[0]",
        "hashed": "seed",
        "size": "place",
        "expires": "seconds",
        "operation": "code",
    }
