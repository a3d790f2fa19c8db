"""What the loader and the compiler share: compilation options and the declared types of kernel functions."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

INTERPRETED = os.environ.get("NUMBA_DISABLE_JIT", "0") not in ("", "0")
CHECKED = os.environ.get("NUMBA_BOUNDSCHECK", "0") not in ("", "0")
WITHOUT = tuple(sorted(os.environ.get("DSIM_NUMBA_WITHOUT", "").replace(",", " ").split()))
"""Pieces of `sim.core.compiled.internals` that are switched off."""


@dataclass(frozen=True)
class Declared:
    """A kernel function's types. Without them, its body is pasted into its callers, and takes their types."""

    result: Any = None
    arguments: tuple[Any, ...] = ()
    inline: bool = False
    """Its machine code is pasted into its callers: small functions that each request runs through, and those with a
    single caller."""


declared: dict[Callable[..., Any], Declared] = {}
