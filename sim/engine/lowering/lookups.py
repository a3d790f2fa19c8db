"""Allocate the lookup tables of hashing balancers (`sim.kernel.rpc.hash_tables`)."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.wasm import table_rows
from sim.core.memory import sparse_zeros
from sim.kernel.rpc.hash_tables import ASSOCIATIVITY
from sim.kernel.state.hooks import set_array
from sim.model.balancing.policy import Policy

WORDS = table_rows(1 << 25, 8)
"""Size of all tables together, in words (256 MB). Only those in use take memory."""


def reserve_lookup_table(S: Any, kind: type[Policy], params: Mapping[str, Any], server_count: int) -> None:
    """Make the lookup tables large enough for a balancing policy: one marker word, the policy's own words, and the list
    of servers."""
    if kind.fill is not None:
        S.lookup_words = max(S.lookup_words, 1 + kind.table_words(params, server_count) + server_count)


def allocate_lookup_tables(S: Any) -> np.ndarray:
    """Allocate and return the array that holds all lookup tables. The caller must keep a reference to it."""
    words = int(S.lookup_words)
    tables = sparse_zeros(words * max(WORDS // words, ASSOCIATIVITY) if words else 0, np.int64)
    set_array(S, "lookups", tables)
    return tables
