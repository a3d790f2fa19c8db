"""Where compilation departs from Numba's ordinary way, results do not; nor where a version of Numba has no such way."""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from typing import Any

import numba
import numpy as np
import pytest
from numba.core import codegen

from sim.compiled import compiler, jit
from sim.compiled.jit import Declared, i8, kernel

pytestmark = pytest.mark.skipif(jit.INTERPRETED, reason="nothing is compiled")

OTHER_VERSIONS: dict[str, Callable[..., Any]] = {
    "finalize_all": lambda self: None,
    "finalize": lambda self, options: None,
}
"""Methods of which Numba has none of this name, or one with other arguments."""


@kernel(i8, i8)
def double(x):  # type: ignore[no-untyped-def]
    return 2 * x


def double_and_one(x):  # type: ignore[no-untyped-def]
    return double(x) + 1


def nine() -> int:
    """What `double_and_one` makes of 4 when it is compiled anew."""
    compiler._forms.pop(double, None)
    (address,) = jit._load(compiler.compile_entries({"nine": (double_and_one, Declared(i8, (i8,)))}), ["nine"])
    return int(ctypes.CFUNCTYPE(ctypes.c_int64, ctypes.c_int64)(address)(4))


def test_numba_is_left_as_it_was() -> None:
    before = dict(vars(codegen.JITCodeLibrary))
    assert compiler.is_known(compiler.ONLY_LOWERED) and compiler.is_known(compiler.ONLY_OPTIMIZED)
    assert nine() == 9
    assert dict(vars(codegen.JITCodeLibrary)) == before


@pytest.mark.parametrize("name", OTHER_VERSIONS)
@pytest.mark.parametrize("methods", ["ONLY_LOWERED", "ONLY_OPTIMIZED"])
def test_another_version_of_numba_compiles_in_its_ordinary_way(
    name: str, methods: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    other = (*getattr(compiler, methods), (codegen.JITCodeLibrary, name, OTHER_VERSIONS[name]))
    monkeypatch.setattr(compiler, methods, other)
    assert not compiler.is_known(other)
    assert nine() == 9


def test_indices_do_not_count_from_the_end() -> None:
    """Whoever checks indices (NUMBA_BOUNDSCHECK) is told of a negative one, and the code asks for no sign."""
    array = np.arange(5)

    def item(array, index):  # type: ignore[no-untyped-def]
        return array[index]

    plain = numba.njit(boundscheck=True)(item)
    rows = numba.njit(boundscheck=True, pipeline_class=compiler.KernelCompiler)(item)
    assert (plain(array, 3), plain(array, -1), rows(array, 3)) == (3, 4, 3)
    with pytest.raises(IndexError):
        rows(array, -1)
