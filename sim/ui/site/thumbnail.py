"""The picture on a card of the home page: the parts of a system, above the outcomes of its requests over time."""

import math
from collections.abc import Iterator
from html import escape
from typing import NamedTuple

import numpy as np

from sim.ui.page.serving.session import Line

WIDTH, HEIGHT, CHART_HEIGHT = 300, 124, 30
MAX_COLUMNS, MAX_ROWS, MAX_DOTS, MAX_BARS = 4, 4, 8, 60
LETTER_WIDTH = 6.2


class Box(NamedTuple):
    """A part, with the position of its center."""

    name: str
    kind: str
    instances: int
    x: float
    y: float
    width: float
    height: float


def thumbnail(structure: Line, result: Line | None = None) -> str:
    """Return an SVG element. Without a result, it gives nothing away."""
    boxes = {
        (box.kind == "users", box.name): box for box in _layout(structure, HEIGHT - (CHART_HEIGHT if result else 0))
    }
    ends = dict.fromkeys(((call["by_source"], call["from"]), (False, call["to"])) for call in structure["calls"])
    arrows = "".join(
        _curve(boxes[a], boxes[b]) for a, b in ends if a in boxes and b in boxes and boxes[a].x < boxes[b].x
    )
    shapes = [f'<path class="call" d="{arrows}"/>', *map(_box, boxes.values()), *(_chart(result) if result else ())]
    return f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" aria-hidden="true">{"".join(shapes)}</svg>'


def _layout(structure: Line, height: float) -> Iterator[Box]:
    """Place the first parts in columns, by their depth in the call graph."""
    depths = {-1: [(source["name"], "users", 0) for source in structure["sources"]]}
    for index, part in enumerate(structure["columns"]):
        count = sum(len(cell["instances"]) - cell["spare"] for cell in structure["cells"] if cell["column"] == index)
        depths.setdefault(part["depth"], []).append((part["name"], part["kind"], count - len(part["helpers"])))
    columns = [depths[depth][:MAX_ROWS] for depth in sorted(depths) if depths[depth]][:MAX_COLUMNS]
    for column, parts in enumerate(columns):
        across, down = (WIDTH - 8) / len(columns), (height - 10) / len(parts)
        for row, part in enumerate(parts):
            yield Box(
                *part, 4 + (column + 0.5) * across, 5 + (row + 0.5) * down, min(across - 14, 76), min(down - 4, 36)
            )


def _curve(caller: Box, callee: Box) -> str:
    left, right = caller.x + caller.width / 2, callee.x - callee.width / 2
    middle = (left + right) / 2
    return (
        f"M{left:.0f} {caller.y:.0f}C{middle:.0f} {caller.y:.0f} {middle:.0f} {callee.y:.0f} {right:.0f} {callee.y:.0f}"
    )


def _box(box: Box) -> str:
    dots = min(box.instances, MAX_DOTS, int(box.width / 8) - 1) if box.height > 30 else 0
    size = 10 * min((box.width - 6) / LETTER_WIDTH / len(box.name), 1.0)
    return (
        f'<g class="is-{box.kind}" transform="translate({box.x:.0f} {box.y:.0f})">'
        f'<rect x="{-box.width / 2:.0f}" y="{-box.height / 2:.0f}" width="{box.width:.0f}" height="{box.height:.0f}" '
        f'rx="6"/><text y="{-2 if dots else 3.5}" font-size="{size:.1f}">{escape(box.name)}</text>'
        f'<path d="M{-4 * (dots + 1)} 9{"m8 0h0" * dots}"/></g>'
    )


def _chart(result: Line) -> Iterator[str]:
    """Yield stacked areas of the failed, late and successful requests, or else the latency if that varies."""
    tones = "good", "late", "failed"
    stacked = np.cumsum([result["course"][tone] for tone in tones], axis=0)
    if not stacked.any():
        return
    p99_s, p50_s = ([s for s in result["course"][key] if s and s > 0] for key in ("p99_s", "p50_s"))
    latencies_s = p99_s if len(p99_s) > len(p50_s) / 2 else p50_s
    if (stacked[0] == stacked[2]).all() and latencies_s and max(latencies_s) > 3 * min(latencies_s):
        tones, stacked = ("latency", "", ""), np.array([latencies_s] * 3)
    bars = np.array([part.mean(axis=1) for part in np.array_split(stacked, min(MAX_BARS, stacked.shape[1]), axis=1)])
    tops = HEIGHT - (CHART_HEIGHT - 2) * bars.T / bars.max()
    for level in (2, 1, 0):
        if not level or (tops[level] != tops[level - 1]).any():
            steps = "".join(f"V{y:.0f}H{math.ceil(WIDTH * n / len(bars))}" for n, y in enumerate(tops[level], 1))
            yield f'<path class="{tones[level]}" d="M0 {HEIGHT}{steps}V{HEIGHT}z"/>'
