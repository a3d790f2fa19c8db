"""The base classes of result objects, which print as their answer, and which a notebook displays as HTML."""

from typing import Any

from sim.core import renderers


class _PrintsAnswer:
    """Prints as the text of `sim.ui.report.plain_text`. A dataclass needs `repr=False`."""

    __slots__ = ()

    def __str__(self) -> str:
        return self._answer_text() or repr(self)

    def __repr__(self) -> str:
        return self._answer_text() or f"<{type(self).__name__}>"

    def _answer_text(self) -> str | None:
        return renderers.result_text(self)


class NotebookDisplay(_PrintsAnswer):
    """Adds Jupyter's display method. `sim.ui.report.notebook` has the renderer of each subclass."""

    __slots__ = ()

    def _repr_html_(self) -> str:
        return renderers.render_result_html(self)

    def _figure(self, ax: Any) -> Any:
        return renderers.plot_result(self, ax=ax)
