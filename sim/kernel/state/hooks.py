"""How the kernel reaches what stands outside its tables: arrays of any length, and functions that are compiled apart.

Balancing policies, the wire and replicated logs are C functions of one signature, whose addresses stand in the tables.
So any number of them costs the kernel neither a compilation nor a longer argument list.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from sim.core.compiled import addresses
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.state.codes import NOTE, PROPOSE, READ_INDEX
from sim.kernel.state.metric_tables import REPORT, VITALS
from sim.kernel.state.service_tables import ENTRY
from sim.kernel.state.tables import STATE

HOOK = i8, u8, i8, u8, i8, f8, i8
"""(address of the state, row, seed, place, seconds, code) → a word; what each is, the callers and the hooks agree."""

ARENA = dict(STATE.fields or {})["arena"][1]
state_at = addresses.record_at(STATE)
entries_at, buckets_at = addresses.array_at(ENTRY), addresses.array_at("int32")
reported_at, vitals_at = addresses.array_at(REPORT), addresses.array_at(VITALS)


def set_arrays(S: Any, data: np.ndarray, bins: np.ndarray) -> None:
    """Let the state know its two arrays; the caller keeps them alive. The last row of bins is a dump."""
    set_array(S, "data", data)
    set_array(S, "bins", bins)
    S["pending"][:] = len(bins) - 1


def set_array(S: Any, name: str, array: np.ndarray) -> None:
    """Let the state know where an array is."""
    S[f"{name}_address"], S[f"{name}_length"] = addresses.address_in_python(array), len(array)


@kernel()
def data_of(S):
    """All numbers of distributions, traces and arrival processes, float64."""
    return addresses.floats_at(S.data_address, S.data_length)


@kernel()
def bins_of(S):
    """All histograms, uint32, BINS after BINS."""
    return addresses.counts_at(S.bins_address, S.bins_length)


@kernel()
def entries_of(S):
    """The entries of all caches; number 0 is none."""
    return entries_at(S.entries_address, S.entries_length)


@kernel()
def buckets_of(S):
    """The first entry of each bucket of all caches; 0: it is empty."""
    return buckets_at(S.buckets_address, S.buckets_length)


@kernel()
def reported_of(S):
    """What servers say in their answers, by task; the last says nothing."""
    return reported_at(S.reported_address, S.reported_length)


@kernel()
def vitals_of(S):
    """What instances know about themselves."""
    return vitals_at(S.vitals_address, S.vitals_length)


@kernel()
def records(S, word, count, kind):
    """`count` records of a dtype that start at a word of the arena."""
    return addresses.arena_records(S, ARENA, word, count, kind)


@kernel(void, STATE, u8, i8, i8, i8, inline=True)
def ask(S, part, what, row, value):
    """Let a part of the kernel that is compiled by itself do something, if this run has it: `S.wire`, `S.queues`,
    `S.pipes`, `S.tracer`. The entry of each says what `row` and `value` are."""
    if part:
        addresses.invoke(part, addresses.address_of(S), row, np.uint64(0), value, 0.0, what)


@kernel(i8, STATE, i8, i8)
def group_of(S, what, row):
    """The group that an event, or a task's wish, is about."""
    if what in (PROPOSE, READ_INDEX):
        return S.service[S.instance[S.task[row].instance].service].group
    return S.replica[S.note[row].receiver if what == NOTE else row].group


@kernel(void, STATE, i8, i8, i8)
def ask_log(S, what, row, value):
    """Let a group do something; for `row`'s meaning see `sim.kernel.replication.log`."""
    ask(S, S.group[group_of(S, what, row)].rules, what, row, value)
