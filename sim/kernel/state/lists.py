"""Lists that run through the rows of a table. A record has the ends of a list, the rows have its links.

The functions are made for the names of these fields, and are pasted into those that call them.
"""

from __future__ import annotations

from typing import Any

from sim.core.compiled.jit import kernel
from sim.kernel.state.codes import NONE


def first_in_first_out(head: str, tail: str, following: str) -> Any:
    """Functions (ends, table, row) → None to append a row, and (ends, table) → row to take the first. There is one."""

    @kernel()
    def append(ends, table, row):
        table[row][following] = NONE
        if ends[head] == NONE:
            ends[head] = row
        else:
            table[ends[tail]][following] = row
        ends[tail] = row

    @kernel()
    def take_first(ends, table):
        row = ends[head]
        ends[head] = table[row][following]
        return row

    return append, take_first


def linked(head: str, tail: str, following: str, previous: str, none: int = NONE) -> Any:
    """Functions (ends, table, row) → None to append a row, and to remove one from wherever it stands."""

    @kernel()
    def append(ends, table, row):
        table[row][following] = none
        table[row][previous] = ends[tail]
        if ends[tail] == none:
            ends[head] = row
        else:
            table[ends[tail]][following] = row
        ends[tail] = row

    @kernel()
    def remove(ends, table, row):
        before, after = table[row][previous], table[row][following]
        if before == none:
            ends[head] = after
        else:
            table[before][following] = after
        if after == none:
            ends[tail] = before
        else:
            table[after][previous] = before
        table[row][following] = none
        table[row][previous] = none

    return append, remove


def chain(following: str) -> Any:
    """A function (first, table, row) → first that takes a row out of a list of which only the first row is known."""

    @kernel()
    def without(first, table, row):
        if first == row:
            return table[row][following]
        before = first
        while table[before][following] != row:
            before = table[before][following]
        table[before][following] = table[row][following]
        return first

    return without
