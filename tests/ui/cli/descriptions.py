"""Describe tables, JSON documents and figures as lines of text that can be stored and compared."""

from collections.abc import Iterable, Iterator
from zlib import crc32

import numpy as np
import pandas as pd
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.collections import Collection
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from matplotlib.image import AxesImage
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.text import Annotation, Text

LONGEST_SERIES = 12
"""A longer series is summarized."""
VOLATILE_KEYS = {"versions", "wall_s", "directory"}
"""Keys and columns whose values depend on the machine or on the release."""


def describe(value: object) -> Iterator[str]:
    match value:
        case pd.DataFrame():
            for name, column in value.reset_index().items():
                if name not in VOLATILE_KEYS:
                    yield f"{name}: {_series(column)}"
        case Figure():
            yield from _figure(value)
        case dict():
            yield from _document(value, "$")
        case _:
            yield _scalar(value)


def _scalar(value: object) -> str:
    if isinstance(value, float):
        return f"{round(value, 10) + 0.0:.6g}"  # rounding errors around zero, and -0, become 0
    return str(value)


def _series(series: Iterable[object]) -> str:
    """Return a short series in full, and for a long one a summary that depends on each value and on their order."""
    values = list(series)
    if len(values) <= LONGEST_SERIES:
        return ", ".join(map(_scalar, values))
    extent = f"{len(values)} values from {_scalar(values[0])} to {_scalar(values[-1])}"
    if not all(isinstance(value, int | float | np.number) for value in values):
        return f"{extent}, checksum x{crc32(' '.join(map(_scalar, values)).encode()):08x}"
    numbers = np.array(values, dtype=float)
    is_finite = np.isfinite(numbers)
    weighted = numbers * np.linspace(1.0, 2.0, len(numbers))
    return f"{extent}, {is_finite.sum()} finite, weighted sum {_scalar(weighted[is_finite].sum())}"


def _document(document: dict[str, object] | list[object], path: str) -> Iterator[str]:
    """Yield one line with the scalars of each object or array."""
    items = document.items() if isinstance(document, dict) else enumerate(document)
    stable = {key: value for key, value in items if key not in VOLATILE_KEYS}
    nested = {key: value for key, value in stable.items() if isinstance(value, dict | list) and value}
    if scalars := [f"{key}={_scalar(value)}" for key, value in stable.items() if key not in nested]:
        yield f"{path}: {', '.join(scalars)}"
    for key, value in nested.items():
        yield from _document(value, f"{path}.{key}")


def _figure(figure: Figure) -> Iterator[str]:
    """Yield what a figure shows, in data coordinates, because pixels depend on the platform's font renderer."""
    yield f"figure {[text.get_text() for text in figure.texts]}"
    for legend in filter(None, [*figure.legends, *(axes.get_legend() for axes in figure.axes)]):
        yield f"legend {[text.get_text() for text in legend.get_texts()]}"
    for axes in figure.axes:
        yield from _axes(axes)


def _axes(axes: Axes) -> Iterator[str]:
    yield f"axes {axes.get_title('left') + axes.get_title()!r}"
    for axis in (axes.xaxis, axes.yaxis):
        ticks = [label.get_text() for label in axis.get_ticklabels()]
        yield f"  axis {axis.get_label_text()!r}: {axis.get_scale()} {_series(axis.get_view_interval())} {ticks}"
    for artist in (*axes.lines, *axes.patches, *axes.collections, *axes.images, *axes.texts):
        yield f"  {_artist(artist)}"


def _artist(artist: Artist) -> str:
    match artist:
        case Line2D():
            style = f"{to_hex(artist.get_color())} {artist.get_linestyle()} {artist.get_drawstyle()}"
            return f"line {style} {_points(artist.get_xydata())}"
        case Patch():
            corners = artist.get_patch_transform().transform(artist.get_path().vertices)
            return f"patch {to_hex(artist.get_facecolor())} {_points(corners)}"
        case Collection() | AxesImage() if artist.get_array() is not None:
            return f"cells {_series(artist.get_array().ravel().tolist())}"
        case Collection():
            outlines = [path.vertices for path in artist.get_paths()]
            return f"shapes {_points(np.vstack([*outlines, artist.get_offsets()]))}"
        case Text():
            position = artist.xy if isinstance(artist, Annotation) else artist.get_position()
            return f"text {artist.get_text()!r} at {_series(position)}"
    raise TypeError(f"cannot describe {artist!r}")


def _points(points: np.ndarray) -> str:
    return f"x: {_series(points[:, 0].tolist())}; y: {_series(points[:, 1].tolist())}"
