"""Shortcuts into Numba's internals do not change results, nor does their absence in another Numba version."""

import ctypes
import os
import re
import subprocess
import sys

import numba
import numpy as np
import pytest
from numba.core import codegen

from sim.core.compiled import addresses, compiler, internals, jit
from sim.core.compiled.jit import KernelSignature, i8, kernel, u8
from sim.core.compiled.row_types import row
from tests.tidy.sources import modules

pytestmark = pytest.mark.skipif(jit.INTERPRETED, reason="nothing is compiled")

PAIR = row(("first", "i8"), ("second", "f8"))
pair_at = addresses.make_record_accessor(PAIR)


@kernel(i8, i8)
def double(x):  # type: ignore[no-untyped-def]
    if x < 0:
        raise ValueError("below zero")
    return 2 * x


def total(pair, numbers):  # type: ignore[no-untyped-def]
    """It needs a record, an array, a prefetch and another function."""
    array = addresses.integers_at(numbers, 3)
    addresses.prefetch(array, 2)
    array[0] = 7
    return double(pair_at(pair).first) + array[2]


ENTRY = KernelSignature(i8, (u8, u8))


@pytest.fixture(autouse=True)
def anew(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(compiler, "_compiled_versions", dict(compiler.INTRINSICS))
    monkeypatch.setattr(internals, "off", set())
    monkeypatch.setitem(jit.declared, total, ENTRY)
    monkeypatch.setattr(sys, "unraisablehook", sys.unraisablehook)
    compiler._capture_callback_exceptions.cache_clear()


def works() -> list[str]:
    """Compiles `total`, and checks what it gives and writes. Returns what it raises for a negative number."""
    made = compiler.compile_entries({"total": (total, ENTRY)})
    (address,) = jit._load_object_file(made, ["total"]) if isinstance(made, bytes) else made
    call = ctypes.CFUNCTYPE(ctypes.c_int64, ctypes.c_uint64, ctypes.c_uint64)(address)
    pairs, numbers = np.array([(4, 0.5), (-1, 0.5)], PAIR), np.arange(3)
    assert (call(pairs.ctypes.data, numbers.ctypes.data), numbers[0], jit.raised) == (10, 7, [])
    call(pairs[1:].ctypes.data, numbers.ctypes.data)
    return [jit.raised.pop() for _ in list(jit.raised)]


def test_numba_is_left_unmodified() -> None:
    before = dict(vars(codegen.JITCodeLibrary))
    assert all(piece() for piece in internals.OPTIMIZATIONS.values())
    assert works() == ["ValueError: below zero"]
    assert dict(vars(codegen.JITCodeLibrary)) == before


@pytest.mark.parametrize("piece", [*internals.OPTIMIZATIONS, "all"])
def test_each_use_of_numba_internals_can_be_switched_off(piece: str) -> None:
    internals.off.add(piece)
    assert not all(is_enabled() for is_enabled in internals.OPTIMIZATIONS.values())
    assert works() == ["Exception: in compiled code" if piece == "exceptions" else "ValueError: below zero"]


@pytest.mark.parametrize("method", [("finalize_all", lambda self: None), ("finalize", lambda self, options: None)])
def test_methods_that_another_version_lacks_are_not_replaced(method: tuple) -> None:
    """It has none of this name, or one with other arguments."""
    assert not internals.can_patch_methods(((codegen.JITCodeLibrary, *method),))


def test_another_version_that_calls_functions_in_another_way(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(internals, "TESTED", "0.1")
    monkeypatch.setitem(internals.LLVM_TYPES, "uint64", "i32")
    with pytest.warns(UserWarning, match="compiles at each start"):
        assert works() == ["ValueError: below zero"]


def test_only_one_file_looks_inside_numba() -> None:
    private = re.compile(r"numba\.(core|np)\b(?! import event\n)")  # Numba offers its events to applications
    inside = [path.name for path in modules().values() if private.search(path.read_text("utf-8"))]
    assert inside == ["internals.py"]


@pytest.mark.slow
def test_the_kernel_gives_the_same_bits_without_any_numba_internals() -> None:
    program = "import sim; print(sim.run(sim.load('quickstart'), replications=2, workers=1).summary().to_csv())"
    environments = ({**os.environ, "DSIM_STORE": "off", "DSIM_NUMBA_WITHOUT": pieces} for pieces in ("", "all"))
    usual, plain = (
        subprocess.check_output([sys.executable, "-c", program], env=environment) for environment in environments
    )
    assert usual == plain


def test_indices_do_not_count_from_the_end() -> None:
    """Whoever checks indices (NUMBA_BOUNDSCHECK) is told of a negative one, and the code asks for no sign."""
    array = np.arange(5)

    def item(array, index):  # type: ignore[no-untyped-def]
        return array[index]

    plain = numba.njit(boundscheck=True)(item)
    rows = numba.njit(boundscheck=True, pipeline_class=internals.pipeline())(item)
    assert (plain(array, 3), plain(array, -1), rows(array, 3)) == (3, 4, 3)
    with pytest.raises(IndexError):
        rows(array, -1)
