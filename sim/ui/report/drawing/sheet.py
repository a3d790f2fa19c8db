"""A drawing surface measured in inches, for boxes, bands and texts."""

from typing import Any

from matplotlib.patches import FancyBboxPatch, Rectangle

from sim.ui.report import style
from sim.ui.report.given_axes import given_axes

SMALL, NORMAL, LARGE = 8.5, 10.0, 13.0
"""Font sizes in points."""
BEHIND, LINES, BOXES, LABELS = 0, 1, 2, 3
"""The z-order of the drawing's layers."""


class DrawingCanvas:
    def __init__(self, left: float, bottom: float, right: float, top: float) -> None:
        self.figure = style.new_figure(figsize=(right - left, top - bottom))
        self.axes = self.figure.add_axes((0.0, 0.0, 1.0, 1.0))
        self.axes.set(xlim=(left, right), ylim=(bottom, top))
        self.axes.axis("off")
        given = given_axes.get()
        self._text_scale = float(min(given.size_in / (right - left, top - bottom))) if given else 1.0
        if given:
            self.axes.set_aspect("equal")

    @property
    def scale(self) -> float:
        """Return the factor for sizes in points, which is not 1 in axes that the caller gave."""
        return self._text_scale

    def draw_text(self, x: float, y: float, text: str, size: float = SMALL, **look: Any) -> None:
        """Draw text that starts at x and is vertically centred on y."""
        look = {"color": style.GREY, "ha": "left", "va": "center", "zorder": LABELS, **look}
        self.axes.text(x, y, text, fontsize=size * self._text_scale, **look)

    def draw_box(
        self, left: float, middle: float, width: float, height: float, corner: float, **look: Any
    ) -> FancyBboxPatch:
        """Draw a box with rounded corners, vertically centred on `middle`."""
        look = {"facecolor": "white", "edgecolor": style.GREY, "linewidth": 0.9, "zorder": BOXES, **look}
        shape = f"round,pad=0,rounding_size={corner}"
        patch = FancyBboxPatch((left, middle - height / 2.0), width, height, boxstyle=shape, **look)
        self.axes.add_patch(patch)
        return patch

    def draw_band(
        self, left: float, bottom: float, width: float, height: float, colour: str, zorder: float = BEHIND
    ) -> None:
        self.axes.add_patch(Rectangle((left, bottom), width, height, facecolor=colour, linewidth=0, zorder=zorder))
