"""Present results as terminal tables, HTML, plots and JSON. Calling `sim.report` calls `sim.write_report`."""

from __future__ import annotations

import sys
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

import sim
from sim.experiment import Results
from sim.experiment._verdicts.comparison import Comparison
from sim.ui.report.comparison import comparison_html, print_comparison
from sim.ui.report.document import comparison_document, document
from sim.ui.report.summary import print_summary, results_html

if TYPE_CHECKING:
    from sim.ui.report.capacity import capacity_document
    from sim.ui.report.fit import fit_document

__all__ = [
    "Comparison",
    "Results",
    "capacity_document",
    "comparison_document",
    "comparison_html",
    "document",
    "fit_document",
    "print_comparison",
    "print_summary",
    "results_html",
]

_LAZY = {"States": "states", "states_html": "states", "capacity_document": "capacity", "fit_document": "fit"}


def __getattr__(name: str) -> object:
    """Import on first use the names that most commands do not need."""
    if name not in _LAZY:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"{__name__}.{_LAZY[name]}"), name)


class _CallableModule(ModuleType):
    """`sim.report` was released as this module, and is also the function of `dsim report`."""

    def __call__(self, *arguments: Any, **options: Any) -> Path:
        return sim.write_report(*arguments, **options)

    def __reduce__(self) -> tuple[Any, ...]:
        return import_module, (self.__name__,)


sys.modules[__name__].__class__ = _CallableModule
