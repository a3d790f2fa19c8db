"""The base class of result objects that a notebook displays as HTML."""

from __future__ import annotations


class NotebookDisplay:
    """Adds Jupyter's display method. `sim.report.notebook` has the renderer of each subclass."""

    __slots__ = ()

    def _repr_html_(self) -> str:
        from sim.report.notebook import html_of

        return html_of(self)
