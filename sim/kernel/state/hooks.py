"""Access from the kernel to data outside its tables: variable-length arrays and separately compiled functions.

Balancing policies, the transport and replicated logs are C functions with one common signature, whose addresses are
stored in the tables. Adding more of them neither recompiles the kernel nor lengthens its argument list.
"""

from typing import Any

import numpy as np

from sim.core.compiled import addresses
from sim.core.compiled.jit import f8, i8, kernel, u8, void
from sim.kernel.state.codes import PEER_MESSAGE, PROPOSE, READ_INDEX
from sim.kernel.state.metric_tables import LOAD_STATS, REPORT
from sim.kernel.state.observations import LOG_CHANGED, observe
from sim.kernel.state.service_tables import ENTRY
from sim.kernel.state.tables import STATE

HOOK = i8, u8, i8, u8, i8, f8, i8
"""Signature of all hooks: (state address, row, seed, index, seconds, code) → int64. Each kind defines their meaning."""

ARENA = dict(STATE.fields or {})["arena"][1]
state_at = addresses.make_record_accessor(STATE)
entries_at, buckets_at = addresses.make_array_accessor(ENTRY), addresses.make_array_accessor("int32")
reported_at, vitals_at = addresses.make_array_accessor(REPORT), addresses.make_array_accessor(LOAD_STATS)


def set_arrays(S: Any, data: np.ndarray, bins: np.ndarray) -> None:
    """Store the addresses of the data and histogram arrays, which the caller keeps alive. The last row of bins is
    scratch."""
    set_array(S, "data", data)
    set_array(S, "bins", bins)


def set_array(S: Any, name: str, array: np.ndarray) -> None:
    """Store an array's address and length in the state."""
    S[f"{name}_address"], S[f"{name}_length"] = addresses.address_in_python(array), len(array)


@kernel()
def distribution_data(S):
    """Return the float64 array with the data of all distributions, traces and arrival processes."""
    return addresses.floats_at(S.data_address, S.data_length)


@kernel()
def histogram_bins(S):
    """Return all histograms as one uint32 array, BINS values each."""
    return addresses.counts_at(S.bins_address, S.bins_length)


@kernel()
def cache_entries(S):
    """Return the entries of all caches. Entry 0 stands for none."""
    return entries_at(S.entries_address, S.entries_length)


@kernel()
def cache_buckets(S):
    """Return the first entry of every hash bucket of all caches; 0 for an empty bucket."""
    return buckets_at(S.buckets_address, S.buckets_length)


@kernel()
def load_report_table(S):
    """Return the load reports that responses carry, indexed by task. The last report is always empty."""
    return reported_at(S.reported_address, S.reported_length)


@kernel()
def load_stats_table(S):
    """Return each instance's own load measurements."""
    return vitals_at(S.vitals_address, S.vitals_length)


@kernel()
def arena_records(S, word, count, kind):
    """Return `count` records of dtype `kind`, starting at a word offset in the arena (the kernel's pool for
    variable-length data)."""
    return addresses.arena_records(S, ARENA, word, count, kind)


@kernel(void, STATE, u8, i8, i8, i8, inline=True)
def call_compiled_unit(S, unit, operation, row, value):
    """Call a separately compiled unit of the kernel with an operation, if this run uses that unit.

    `unit` is `S.transport_unit`, `S.queues`, `S.go_channels` or `S.tracer`. Each entry point documents `row` and
    `value`.
    """
    if unit:
        addresses.call_by_address(unit, addresses.address_of(S), row, np.uint64(0), value, 0.0, operation)


@kernel(i8, STATE, i8, i8)
def replica_group_for_operation(S, operation, row):
    """Return the replica group that an event or a task's request belongs to."""
    if operation in (PROPOSE, READ_INDEX):
        return S.service[S.instance[S.task[row].instance].service].group
    return S.replica[S.peer_message[row].receiver if operation == PEER_MESSAGE else row].group


@kernel(void, STATE, i8, i8, i8, inline=True)
def call_replica_group_hook(S, operation, row, value):
    """Call the replication protocol of a replica group to perform an operation. `sim.kernel.replication.log` documents
    `row`."""
    group = replica_group_for_operation(S, operation, row)
    observe(S, LOG_CHANGED, group, 0)
    call_compiled_unit(S, S.group[group].rules, operation, row, value)
