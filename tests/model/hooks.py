"""Helpers for tests that call the hooks of policies and filters directly."""

import inspect
from collections.abc import Callable
from functools import cache
from typing import Any


@cache
def parameter_names(hook: Callable[..., Any]) -> tuple[str, ...]:
    """Return the names of a hook's parameters. Inspecting a hook takes much longer than calling it."""
    return tuple(inspect.signature(hook).parameters)
