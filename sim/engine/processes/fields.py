"""Look up or draw the fields of a request. They depend only on its traffic class and its number."""

from bisect import bisect_right
from collections.abc import Callable, Mapping
from copy import deepcopy
from functools import partial
from inspect import Parameter
from typing import NamedTuple

import numpy as np

from sim.core.compiled.addresses import addresses_of
from sim.core.compiled.draws import draw, stream_key
from sim.core.compiled.jit import KERNEL
from sim.core.distributions import Distribution, lower_distributions
from sim.core.distributions.base import cumulative_shares
from sim.core.distributions.sampling import sample_many
from sim.core.traffic import Trace
from sim.core.traffic.fields import FieldValue, OneOf, whole_as_int
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state.codes import NONE
from sim.kernel.state.flow_tables import FIRST_BATCH_INDEX
from sim.model import Source

Lookup = Callable[[int], FieldValue]
"""Returns a field of the request with a given number."""


class Origin(NamedTuple):
    """The request that has caused some work: the row of its client group, and its number in its traffic class."""

    group: int
    number: int


class RequestFields:
    """The fields of all traffic classes in one run."""

    def __init__(self, tables: KernelTables) -> None:
        self._columns = tables.columns
        by_source = [_lookups(source, tables.model.run.seed, tables.replication) for source in tables.model.sources]
        self._by_group = [by_source[number] for _, number in tables.client_groups]
        self.names = frozenset(name for lookups in by_source for name in lookups)

    def origin_of(self, row: int, sent_for: Origin | None) -> Origin | None:
        """Return the request of a task. The kernel takes a one-way message for background work, so a process that sends
        one names the request in `sent_for`."""
        group, index = self._columns.task_source[row], self._columns.task_index[row]
        if index >= FIRST_BATCH_INDEX:  # a batch works for several requests
            return None
        return sent_for or (None if group == NONE else Origin(group, index))

    def arguments(self, origin: Origin | None, parameters: Mapping[str, Parameter]) -> dict[str, FieldValue]:
        """Return the fields that some parameters ask for. An empty field leaves a parameter its default."""
        if origin is None:
            return {}
        takes_all = any(one.kind == Parameter.VAR_KEYWORD for one in parameters.values())
        lookups = self._by_group[origin.group].items()
        values = {name: lookup(origin.number) for name, lookup in lookups if takes_all or name in parameters}
        optional = {name for name, one in parameters.items() if one.default is not one.empty}
        return {name: value for name, value in values.items() if value is not None or name not in optional}


def _lookups(source: Source, seed: int, replication: int) -> dict[str, Lookup]:
    found: dict[str, Lookup] = {}
    if isinstance(trace := source.arrivals, Trace) and trace.field_values is not None:
        for name, values in zip(trace.field_names, trace.field_values.T, strict=True):
            found[name] = partial(_recorded_value, values)
    for name, field in source._fields:
        key = stream_key(seed, replication, f"field:{source.name}:{name}")
        found[name] = _text_sampler(field, key) if isinstance(field, OneOf) else _number_sampler(field, key)
    return found


def _recorded_value(values: np.ndarray, number: int) -> FieldValue:
    value: FieldValue = values[number % len(values)]
    return deepcopy(value)  # all runs share the trace


def _text_sampler(field: OneOf, key: np.uint64) -> Lookup:
    ends = cumulative_shares(list(field.shares)).tolist()
    return lambda number: field.values[bisect_right(ends, draw(key, number))]


def _number_sampler(distribution: Distribution, key: np.uint64) -> Lookup:
    """Return the draws of `draw_many`, one at a time, without lowering the distribution for each."""
    (rows, data, _), out = lower_distributions([distribution]), np.empty(1)

    def sample(number: int) -> FieldValue:
        with np.errstate(over="ignore"), addresses_of(rows[0], data, out) as (row, numbers, draws):
            KERNEL.callable(sample_many)(row, numbers, len(data), int(key), number, draws, 1)
        return whole_as_int(out.item())

    return sample
