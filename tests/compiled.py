"""Apply the kernel's random-number functions to whole arrays. The compiled code is cached like the kernel's."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from sim.core.compiled.addresses import addresses_of, floats_at, integers_at, make_array_accessor
from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import CompilationUnit, i8, u8, void
from sim.core.distributions.sampling import distribution_at, normal_upper_quantile, sample

Floats = NDArray[np.float64]
Keys = NDArray[np.uint64]

UNIT = CompilationUnit("test_draws", Path(__file__).read_bytes())
keys_at = make_array_accessor("uint64")


@UNIT.entry(void, u8, u8, u8, i8)
def fill_children(keys, salts, out, count):  # type: ignore[no-untyped-def]
    parents, names, children = keys_at(keys, count), keys_at(salts, count), keys_at(out, count)
    for i in range(count):
        children[i] = derive(parents[i], names[i])


@UNIT.entry(void, u8, u8, u8, i8)
def fill_uniforms(keys, words, out, count):  # type: ignore[no-untyped-def]
    streams, positions, values = keys_at(keys, count), integers_at(words, count), floats_at(out, count)
    for i in range(count):
        values[i] = uniform(streams[i], positions[i])


@UNIT.entry(void, u8, u8, u8, u8, i8, i8)
def fill_samples(row, data, keys, out, length, count):  # type: ignore[no-untyped-def]
    numbers, streams, values = floats_at(data, length), keys_at(keys, count), floats_at(out, count)
    for i in range(count):
        values[i] = sample(distribution_at(row), numbers, streams[i], i)


@UNIT.entry(void, u8, u8, i8)
def fill_normal_quantiles(shares, out, count):  # type: ignore[no-untyped-def]
    tails, values = floats_at(shares, count), floats_at(out, count)
    for i in range(count):
        values[i] = normal_upper_quantile(tails[i])


def _call(entry: Callable[..., None], arrays: tuple[Any, ...], *lengths: int) -> None:
    with np.errstate(over="ignore"), addresses_of(*arrays) as addresses:
        UNIT.callable(entry)(*addresses, *lengths)


def _broadcast(keys: ArrayLike, others: ArrayLike, dtype: type) -> list[NDArray[Any]]:
    return [array.flatten() for array in np.broadcast_arrays(np.asarray(keys, np.uint64), np.asarray(others, dtype))]


def derive_all(keys: ArrayLike, salts: ArrayLike) -> Keys:
    """Return `derive(key, salt)` for each pair. Either argument may be a single value."""
    parents, names = _broadcast(keys, salts, np.uint64)
    out = np.empty_like(parents)
    _call(fill_children, (parents, names, out), out.size)
    return out


def uniform_all(keys: ArrayLike, words: ArrayLike) -> Floats:
    """Return `uniform(key, word)` for each pair. Either argument may be a single value."""
    streams, positions = _broadcast(keys, words, np.int64)
    out = np.empty(streams.size)
    _call(fill_uniforms, (streams, positions, out), out.size)
    return out


def sample_all(rows: NDArray[Any], data: Floats, keys: ArrayLike) -> Floats:
    """Return one draw for each key from the distribution in the first of these rows."""
    streams = np.array(keys, np.uint64, ndmin=1)
    out = np.empty(streams.size)
    _call(fill_samples, (rows[[0]][0], data, streams, out), data.size, out.size)
    return out


def normal_upper_quantiles(shares: ArrayLike) -> Floats:
    """Return `normal_upper_quantile(share)` for each share."""
    tails = np.array(shares, np.float64)
    out = np.empty(tails.size)
    _call(fill_normal_quantiles, (tails, out), out.size)
    return out
