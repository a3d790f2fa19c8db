"""Compile test helper functions that call kernel functions."""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property
from typing import Any

from sim.core.compiled.jit import INTERPRETED


class compiled:  # noqa: N801
    """A decorator like `numba.njit`; the function may call kernel functions."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function

    def __call__(self, *arguments: Any) -> Any:
        return (self._function if INTERPRETED else self._compiled)(*arguments)

    @cached_property
    def _compiled(self) -> Any:
        import numba

        from sim.core.compiled import compiler

        before, compiler._compiled_versions = (
            compiler._compiled_versions,
            dict(compiler.INTRINSICS),
        )  # those of units are never linked alone
        try:
            return numba.njit(compiler._with_compiled_globals(self._function))
        finally:
            compiler._compiled_versions = before
