"""The base class of result objects that a notebook displays as HTML."""

from __future__ import annotations

from typing import Any


class NotebookDisplay:
    """Adds Jupyter's display method. `sim.ui.report.notebook` has the renderer of each subclass."""

    __slots__ = ()

    def _repr_html_(self) -> str:
        from sim.ui.report.notebook import render_result_html

        return render_result_html(self)

    def _figure(self, ax: Any) -> Any:
        from sim.ui.report.notebook import _plot_result

        return _plot_result(self, ax=ax)
