"""Compilation options and declared function types, shared by the loader and the compiler."""

import os
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

INTERPRETED = os.environ.get("NUMBA_DISABLE_JIT", "0") not in ("", "0")
BOUNDS_CHECKED = os.environ.get("NUMBA_BOUNDSCHECK", "0") not in ("", "0")
DISABLED_INTERNALS = tuple(sorted(os.environ.get("DSIM_NUMBA_WITHOUT", "").replace(",", " ").split()))
"""Names of the optimizations in `sim.core.compiled.internals` that are disabled."""


@dataclass(frozen=True)
class KernelSignature:
    """Declared types of a kernel function. A function without types is inlined and takes its types from each caller."""

    result: Any = None
    arguments: tuple[Any, ...] = ()
    inline: bool = False
    """Whether to force inlining. Used for small functions on every request's path, and those with a single caller."""


declared: dict[Callable[..., Any], KernelSignature] = {}
