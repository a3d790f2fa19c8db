"""Substitutes for the parts of SciPy that lie between a scenario and its answer, because a site has no SciPy.

`from sim.core.scipy import special` gives `scipy.special` everywhere else. The tests compare the two.
Small computations use the substitutes on every platform, because importing SciPy takes longer than they do.
"""

import sys
from importlib import import_module
from typing import Any

HAS_SCIPY: bool = sys.platform != "emscripten"
MOST_EVALUATIONS = 2000
"""Up to this many evaluations, the substitutes take less time than the import of `scipy.special`."""


def special_for(evaluations: float) -> Any:
    """Return the module of special functions that is faster for this many scalar evaluations, including its import."""
    uses_scipy = HAS_SCIPY and evaluations > MOST_EVALUATIONS
    return import_module("scipy.special" if uses_scipy else "sim.core.statistics.special")


def __getattr__(name: str) -> Any:
    if name == "special":
        return import_module("scipy.special" if HAS_SCIPY else "sim.core.statistics.special")
    if name == "brentq":
        return import_module("scipy.optimize").brentq if HAS_SCIPY else import_module(f"{__name__}.solvers").bisect
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
