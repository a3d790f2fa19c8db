"""Draw a plot into the caller's matplotlib axes, instead of a figure of its own."""

from collections.abc import Sequence
from contextvars import ContextVar
from textwrap import fill
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import to_hex

from sim.core.errors import DsimError

CHARS_PER_INCH = 11
"""The width of a title's text."""
given_axes: ContextVar[GivenAxes | None] = ContextVar("given_axes", default=None)
"""The `ax` argument of the plot that is being drawn."""


class GivenAxes:
    """Stands in for a plot's Figure. The caller's figure keeps its size, its title and its other axes."""

    def __init__(self, ax: object) -> None:
        self.axes: list[Axes] = list(np.ravel(np.asarray(ax, dtype=object)))
        if not self.axes or not all(isinstance(axes, Axes) for axes in self.axes):
            raise DsimError(f"ax: got {type(ax).__name__}; must be a matplotlib Axes, or a list with one per panel")
        self._panels: list[Axes] = []
        self.earlier_curves = len(self.axes[0].get_legend_handles_labels()[0])
        """The number of labelled curves that are there already."""
        self.earlier_colours = {to_hex(line.get_color()).upper() for line in self.axes[0].lines}
        """The colours that new curves avoid."""
        self._earlier_limits = {axes: (axes.get_xlim(), axes.get_ylim()) for axes in self.axes if axes.lines}

    def subplots(
        self,
        rows: int = 1,
        columns: int = 1,
        *,
        squeeze: bool = True,
        sharex: Any = False,
        sharey: Any = False,
        **ratios: Any,
    ) -> Any:
        """Return the panels, as `Figure.subplots` does. A single axes is replaced by a grid if there are several."""
        if len(self.axes) == rows * columns:
            grid = np.array(self.axes, dtype=object).reshape(rows, columns)
            _share(grid, "x", sharex)
            _share(grid, "y", sharey)
        else:
            grid = self._divide(rows, columns, ratios).subplots(squeeze=False, sharex=sharex, sharey=sharey)
        self._panels += list(grid.flat)
        return grid.squeeze()[()] if squeeze else grid

    def subfigures(self, rows: int, columns: int, *, squeeze: bool, **ratios: Any) -> np.ndarray:
        if rows * columns == 1:
            return np.array([[self]])
        parts = np.array(
            [[GivenAxes(axes) for axes in row] for row in self.subplots(rows, columns, squeeze=False, **ratios)]
        )
        self._panels.clear()
        for part in parts.flat:
            part._panels = self._panels
        return parts

    def add_axes(self, rectangle: object) -> Axes:
        axes: Axes = self.subplots()
        return axes

    def suptitle(self, title: str, **look: Any) -> None:
        self._panels[0].set_title(title, loc="left", size="small")

    def draw_legend(self, title: str, handles: Sequence[Any]) -> None:
        first = self._panels[0]
        if len(self._panels) == 1 and not first.get_title("left"):
            first.set_title(fill(title, max(int(CHARS_PER_INCH * self.size_in[0]), 20)), loc="center")
        if self.earlier_curves:
            handles = first.get_legend_handles_labels()[0] or handles
        if handles:
            first.legend(handles=list(handles), fontsize="x-small", frameon=True)

    def keep_earlier_curves_in_view(self) -> None:
        for axes, limits in self._earlier_limits.items():
            for axis, (low, high) in zip((axes.xaxis, axes.yaxis), limits, strict=True):
                if low > 0 or axis.get_scale() == "linear":
                    axis.set_view_interval(low, high)  # this only widens it

    @property
    def size_in(self) -> np.ndarray:
        return np.array([pixels / self.axes[0].figure.dpi for pixels in self.axes[0].bbox.size])

    def _divide(self, rows: int, columns: int, ratios: dict[str, Any]) -> Any:
        place = self.axes[0].get_subplotspec()
        if len(self.axes) > 1 or place is None:
            raise DsimError(
                f"ax: got {len(self.axes)} axes; this plot has {rows} × {columns} panels, so give {rows * columns} "
                "axes, or a single subplot"
            )
        self.axes[0].set_visible(False)
        return place.subgridspec(rows, columns, **ratios)


def _share(grid: np.ndarray, axis: str, mode: bool | str) -> None:
    """Share an axis among all panels, or those of each `row` or `col`, unless the caller has shared it."""
    groups: Any = {False: [], True: [grid.ravel()], "row": grid, "col": grid.T}[mode]
    for first, *others in groups:
        for axes in others:
            if len(getattr(axes, f"get_shared_{axis}_axes")().get_siblings(axes)) == 1:
                getattr(axes, f"share{axis}")(first)
