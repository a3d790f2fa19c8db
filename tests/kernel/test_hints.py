"""What the kernel tells LLVM about its tables is true, and names things that exist."""

from importlib import import_module
from itertools import pairwise

from sim.core.compiled import hints
from sim.core.compiled.declarations import declared
from sim.kernel.state.tables import STATE


def test_fields_at_different_offsets_do_not_overlap() -> None:
    records = {kind for kind in hints.disjoint_types if kind.names}
    for kind in records:
        spans = sorted({(field[1], field[1] + field[0].itemsize) for field in kind.fields.values()})
        assert all(end <= start for (_, end), (start, _) in pairwise(spans)), kind.names
    assert len(records) > 40 and STATE["arena"] not in hints.disjoint_types


def test_usual_values_are_those_of_integer_fields() -> None:
    kinds = [kind[name].kind for kind, usual in hints.usual_values for name in usual]
    assert len(kinds) > 30 and set(kinds) <= {"i", "u"}


def test_inlined_calls_exist() -> None:
    import_module("sim.engine.kernel_loop.loop")
    calls = {(function.__name__, name) for function in declared for name in function.__code__.co_names}
    assert hints.inlined_calls and set(hints.inlined_calls.items()) <= calls
