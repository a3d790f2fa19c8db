"""Intrusive linked lists over table rows: one record holds a list's ends, and the rows hold its links.

Each factory specializes its functions for the given field names. They are inlined into their callers.
"""

from typing import Any

from sim.core.compiled.jit import kernel
from sim.kernel.state.codes import NONE


def fifo_list(head: str, tail: str, following: str) -> Any:
    """Return the functions `append(ends, table, row)` and `take_first(ends, table)`, which needs a non-empty list."""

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


def doubly_linked_list(head: str, tail: str, following: str, previous: str, none: int = NONE) -> Any:
    """Return the functions `append(ends, table, row)` and `remove(ends, table, row)` for a doubly linked list."""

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


def singly_linked_list(following: str) -> Any:
    """Return a function `remove(first, table, row)` that unlinks a row and returns the list's new first row."""

    @kernel()
    def remove(first, table, row):
        if first == row:
            return table[row][following]
        before = first
        while table[before][following] != row:
            before = table[before][following]
        table[before][following] = table[row][following]
        return first

    return remove
