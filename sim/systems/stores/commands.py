"""What the compiled commands of all caches share. Their entries stand in the kernel's table
(`sim.kernel.rpc.caches`)."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import b1, f8, i8, kernel, u8, void
from sim.kernel.rpc.hooked import COMMON_ARGUMENTS, Hook
from sim.kernel.state.codes import NONE
from sim.kernel.state.requests import key_of, size_of
from sim.kernel.state.tables import STATE
from sim.model.steps.hooked import HookedStep


class Command(HookedStep):
    """`enter(S, task, memory, seed)` returns 0, or -1 where the command fails.

    `memory` is the server's record (`client_state`). A crash empties it, and the entries.
    """

    hooks = {"enter": Hook(float, ("S", "task", "memory", "seed"))}
    found = {**COMMON_ARGUMENTS, "S": "S", "task": "row", "memory": COMMON_ARGUMENTS["client"]}
    record = "memory"
    takes_time = False


@kernel(u8, STATE, i8)
def name_of(S, task):
    """The key of a command: what the request is about, with the endpoint whose answer it is."""
    about = S.edge[S.task[task].edge].about
    key = key_of(S, S.task[task].source, S.task[task].index)
    return key if about == NONE else derive(key, np.uint64(S.edge[about].service << 32 | S.edge[about].endpoint))


@kernel(f8, STATE, i8)
def value_bytes(S, task):
    """Of the answer that a `set` brings."""
    return size_of(S, S.task[task].source, S.task[task].index, S.edge[S.task[task].edge].request_bytes)


@kernel(f8, STATE, i8)
def expiry_of(S, task):
    """When that answer is too old, in s; inf: never."""
    return S.now + S.edge[S.task[task].edge].ttl


@kernel(i8, STATE, i8)
def memory_row(S, task):
    """The row of the instance's entries."""
    host = S.task[task].instance
    service = S.service[S.instance[host].service]
    return service.cache + host - service.first_instance


@kernel(void, STATE, i8, b1)
def tell_found(S, task, is_found):
    """Let the caller of a `get` know whether there was an answer."""
    call = S.task[task].call
    if call != NONE and S.call[call].task != NONE:
        S.task[S.call[call].task].found = is_found
