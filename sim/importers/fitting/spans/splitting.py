"""Split an endpoint whose requests differ clearly in latency depending on their shape (SQL statement or path depth).

A shape is a normalized SQL statement, or the depth of a path under a catch-all route. Shapes with similar latencies
stay one endpoint, which keeps the scenario short and its distributions well sampled.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence

import numpy as np

from sim.importers.telemetry.labels import SpanLabel

MAX_SPLITS = 6
"""Maximum number of endpoints that may be split off from one."""
MIN_SAMPLES = 5
MIN_LOG_RATIO = 0.2
"""Minimum difference between the logarithms of two median latencies (about 22 %) for an endpoint to be split. Three
standard errors are added to it."""


def split_by_shape(parts: Sequence[tuple[SpanLabel, np.ndarray]], length_s: np.ndarray) -> dict[str, list[np.ndarray]]:
    """Return the rows of each new endpoint by the suffix of its operation; the rest has an empty suffix.

    `parts` are the rows of one endpoint by their labels, and index `length_s`.
    """
    shapes: dict[tuple[str, int], list[np.ndarray]] = defaultdict(list)
    for label, rows in parts:
        shapes[label.shape_name, label.shape].append(rows)
    if len(shapes) == 1:
        return {"": [rows for _, rows in parts]}
    logs = {shape: np.log(length_s[np.concatenate(rows)] + 1e-5) for shape, rows in shapes.items()}
    found: dict[str, list[np.ndarray]] = {}
    outliers = _outlier_shapes(logs)
    for shape in outliers:
        name = shape[0] or "variant"
        suffixes = (f" {name}" if number == 1 else f" {name} {number}" for number in range(1, MAX_SPLITS + 1))
        found[next(suffix for suffix in suffixes if suffix not in found)] = shapes.pop(shape)
    return {"": [rows for remaining in shapes.values() for rows in remaining], **found}


def _outlier_shapes(logs: Mapping[tuple[str, int], np.ndarray]) -> list[tuple[str, int]]:
    """Return the request shapes (SQL statements or path depths) whose latency differs from that of the most frequent
    shape, those with the most total time first."""
    usual = logs[max(sorted(logs), key=lambda shape: len(logs[shape]))]

    def differs(sample: np.ndarray) -> bool:
        error = np.sqrt(sample.var() / len(sample) + usual.var() / len(usual))
        return bool(abs(np.median(sample) - np.median(usual)) > MIN_LOG_RATIO + 3.0 * error)

    different = [shape for shape in sorted(logs) if len(logs[shape]) >= MIN_SAMPLES and differs(logs[shape])]
    return sorted(different, key=lambda shape: -np.exp(logs[shape]).sum())[:MAX_SPLITS]
