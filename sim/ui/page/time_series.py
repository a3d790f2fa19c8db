"""What happened in each window of a run: to all traffic, and in each cell of the system."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from sim.core.names import Endpoint
from sim.engine.observed.control_plane import Span
from sim.engine.observed.flows import flows_of
from sim.engine.observed.run import Run
from sim.engine.observed.series import Block, Series
from sim.ui.page.structure import Structure

Figures = dict[str, Any]
DIGITS = 3
DECIMALS = 2
"""Of what cells hold: a hundredth of a request, a percent of their capacity."""
NO_ANSWER = -1
"""Stands for a quantile among the requests that failed: they are infinitely slow."""


def course(windows: Series, window_s: float) -> Figures:
    """All sources together: requests that came, and what became of those that ended; `each`: those that came, by
    source. With several sources, quantiles are those of the slowest in each window."""
    sources = next((block for block in windows.blocks if block.kind == "source"), None)
    if sources is None:
        nothing: Figures = {name: [] for name in (*_COUNTS, *_QUANTILES)}
        return {"starts_s": [], "window_s": window_s, **nothing, "each": {}}
    of = sources.columns
    counts = {"offered": of["offered"], "good": of["good"], "late": of["ok"] - of["good"], "failed": of["failed"]}
    return {
        "starts_s": _short(windows.start_s),
        "window_s": window_s,
        **{name: np.sum(values, axis=1).astype(int).tolist() for name, values in counts.items()},
        "p50_s": _short(np.fmax.reduce(_medians(of), axis=1)),
        "p99_s": _short(np.fmax.reduce(of["p99_s"], axis=1)),
        "each": dict(zip(sources.names, of["offered"].T.astype(int).tolist(), strict=True)),
    }


_COUNTS, _QUANTILES = ("offered", "good", "late", "failed"), ("p50_s", "p99_s")


def _medians(of: Mapping[str, np.ndarray]) -> np.ndarray:
    """By window and source. The median of a single request is its own time."""
    alone = np.where(of["ok"] == 1, of["latency_mean_s"], math.inf)
    medians: np.ndarray = np.where(of["ok"] + of["failed"] == 1, alone, of["p50_s"])
    return medians


def good(run: Run) -> list[int]:
    """Requests answered in time, a window each."""
    counts: list[int] = course(run.windows, 0.0)["good"]
    return counts


def flows(run: Run) -> list[Figures]:
    """For the arrows of the picture."""
    return [
        {"from": of.caller, "to": of.callee, "by_source": of.by_source, "tries": round(of.tries)}
        | {"calls": of.calls.tolist(), "failed": of.failed.tolist()}
        for of in flows_of(run)
    ]


def cells(run: Run, system: Structure, out: Mapping[str, Sequence[Span]]) -> Figures:
    """By cell and window: requests there, those that wait, and how busy its running instances are.

    Args: out: when instances were down or off.
    """
    cell_of = {name: number for number, cell in enumerate(system.cells) for name in cell.instances}
    shape = (len(run.windows), len(system.cells))
    found = {name: np.zeros(shape) for name in ("in_system", "queue", "utilization")}
    running = np.zeros(shape) + [len(cell.instances) for cell in system.cells]
    for name, spans in out.items():
        if name in cell_of:
            running[:, cell_of[name]] -= _share_within(run, spans)
    broker_of = {column.name: number for number, column in enumerate(system.columns) if column.kind == "queue"}
    first_of = {cell.column: number for number, cell in reversed([*enumerate(system.cells)])}
    for block in run.windows.blocks:
        if block.kind == "instance":
            _add(found, block, [cell_of[name] for name in block.names])
        elif block.kind == "queue":
            _add(found, block, [first_of[broker_of[Endpoint.read(name).service]] for name in block.names])
    busy = found["utilization"] / np.maximum(running, 0.01)
    return {
        "present": _rounded(found["in_system"]),
        "waiting": _rounded(found["queue"]),
        "busy": _rounded(np.minimum(busy, 1.0)),
    }


def _add(found: Mapping[str, np.ndarray], block: Block, places: Sequence[int]) -> None:
    """Add the columns of things to those of their cells. A queue without consumers has no utilization."""
    for name, total in found.items():
        if name in block.columns:
            np.add.at(total.T, places, np.nan_to_num(block.columns[name].T))


def _share_within(run: Run, spans: Iterable[Span]) -> np.ndarray:
    """Which share of each window lies within these spans."""
    start_s = run.windows.start_s
    end_s = np.append(start_s[1:], max(run.end_s, start_s[-1] + 1e-9)) if len(start_s) else start_s
    within_s = np.zeros(len(start_s))
    for from_s, to_s in spans:
        within_s += np.maximum(np.minimum(end_s, to_s) - np.maximum(start_s, from_s), 0.0)
    share: np.ndarray = within_s / (end_s - start_s)
    return share


def _rounded(values: np.ndarray) -> list[list[float]]:
    """A list for each cell."""
    lists: list[list[float]] = np.round(values.T, DECIMALS).tolist()
    return lists


def _short(values: np.ndarray) -> list[float | None]:
    """With few digits; None for what is not known, NO_ANSWER for the infinite."""
    return [
        None if math.isnan(value) else NO_ANSWER if math.isinf(value) else float(f"{value:.{DIGITS}g}")
        for value in values.tolist()
    ]
