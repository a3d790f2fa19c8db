"""What LLVM cannot know about the kernel's tables: which fields never share memory, and which values are usual.

All tables lie in one record. Without these hints, LLVM assumes that any store may change any field, and that optional
features are on as often as off. No hint changes a result.
"""

from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np

USUAL_PROBABILITY = 0.9
"""Enough to decide the layout of code and its registers, without declaring the other path cold."""

disjoint_types: list[np.dtype[Any]] = []
"""Records and arrays whose memory is accessed as no other listed type. Fields at different offsets never overlap."""
usual_values: list[tuple[np.dtype[Any], Mapping[str, int]]] = []
"""Record types, each with the values that some of its integer fields have in most runs."""
inlined_calls: dict[str, str] = {}
"""The names of kernel functions, each with the name of a function that is inlined in it."""


def nested_types(kind: np.dtype[Any]) -> Iterator[np.dtype[Any]]:
    """Yield a record type, and all records and arrays of numbers in it."""
    if kind.base.names or kind.shape:
        yield kind.base if kind.base.names else kind
    for name in kind.base.names or ():
        yield from nested_types(kind.base[name])


def tag_access(access: Any, alias_class: str) -> None:
    """Mark a load or store as independent of those of other classes (LLVM's type-based alias analysis)."""
    from llvmlite import ir

    add, zero = access.module.add_metadata, ir.IntType(64)(0)
    kind = add([alias_class, add(["dsim"]), zero])
    access.set_metadata("tbaa", add([kind, kind, zero]))


def expect(builder: Any, value: Any, usual: int) -> Any:
    """Return an integer unchanged, with the hint that it usually equals `usual`."""
    from llvmlite import ir

    kind = ir.FunctionType(value.type, [value.type, value.type, ir.DoubleType()])
    function = builder.module.declare_intrinsic("llvm.expect.with.probability", [value.type], kind)
    return builder.call(function, [value, value.type(usual), ir.DoubleType()(USUAL_PROBABILITY)])
