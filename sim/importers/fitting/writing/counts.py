"""Fit the counts in a handler: branch weights, loop iterations and fan-out widths."""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from sim.importers.fitting.writing.yaml_text import CommentedValue, count_with_noun
from sim.model.steps.parallel import MAX_TIMES
from sim.model.steps.repeat import MAX_DISTINCT_COUNTS

MAX_RANGES, MAX_WIDTHS = 6, 4
MIN_CORRELATION = 0.25
"""Correlation above which two parts of a handler count as dependent."""


def percentages(sizes: Sequence[float] | np.ndarray) -> list[str]:
    """Return the sizes as percentages that add up to 100%. Small ones get more decimals."""
    shares = 100.0 * np.asarray(sizes) / np.sum(sizes)
    rounded = [float(f"{share:.2g}") if share < 10.0 else round(float(share), 1) for share in shares]
    rounded[int(np.argmax(shares))] += 100.0 - sum(rounded)
    return [f"{round(share, 6):.8g}%" for share in rounded]


def choose_step(sizes: np.ndarray, branches: list[list[Any]]) -> CommentedValue:
    options = [{"weight": weight, "steps": steps} for weight, steps in zip(percentages(sizes), branches, strict=True)]
    return CommentedValue({"choose": options}, f"as in {count_with_noun(int(sizes.sum()), 'case')}")


def independent_part_groups(present: np.ndarray) -> Iterator[slice]:
    """Split a handler's parts into the shortest consecutive runs that are independent of each other.

    `present` is a boolean matrix of parts by requests. Two parts that never occur together are dependent if they would
    be expected to by chance.
    """
    both, share = present.astype(float) @ present.T, present.mean(axis=1)
    expected, spread = np.outer(share, share) * present.shape[1], np.sqrt(share * (1.0 - share))
    correlation = np.abs(both - expected) / present.shape[1] / np.maximum(np.outer(spread, spread), 1e-12)
    related = (correlation > max(MIN_CORRELATION, 4.0 / np.sqrt(present.shape[1]))) | ((both == 0.0) & (expected > 5.0))
    first, last = 0, 0
    for part in range(len(present)):
        last = max(last, part, *np.flatnonzero(related[part]).tolist())
        if part == last:
            yield slice(first, part + 1)
            first = part + 1


def loop_counts(sizes: np.ndarray) -> Any:
    """Describe iteration counts as `3`, `2..8`, or the fewest weighted ranges with the same mean and similar shares."""
    sizes = np.sort(sizes)
    if np.mean(sizes == sizes[len(sizes) // 2]) > 0.998:
        return int(sizes[len(sizes) // 2])
    if np.ptp(sizes) >= MAX_DISTINCT_COUNTS:
        parts = [np.full(len(part), round(part.mean())) for part in np.array_split(sizes, min(MAX_RANGES, len(sizes)))]
    else:
        parts = [sizes]
        while (
            len(parts) < MAX_RANGES
            and _deviation_from_uniform(worst := max(parts, key=_deviation_from_uniform)) > 0.01 * sizes.sum()
        ):
            cut, at = (
                int(np.searchsorted(worst, worst.mean(), "right")),
                next(n for n, candidate in enumerate(parts) if candidate is worst),
            )
            parts[at : at + 1] = worst[:cut], worst[cut:]
    weights: dict[str, int] = {}
    for part in parts:
        high = (
            int(part[-1])
            if _deviation_from_uniform(part) == 0.0
            else min(max(round(2.0 * part.mean() - part[0]), part[0]), part[-1])
        )
        name = f"{part[0]}..{high}" if high > part[0] else f"{part[0]}"
        weights[name] = weights.get(name, 0) + len(part)
    return (
        next(iter(weights)) if len(weights) == 1 else dict(zip(weights, percentages([*weights.values()]), strict=True))
    )


def _deviation_from_uniform(sizes: np.ndarray) -> float:
    """Return the total deviation of sorted counts from a uniform range, beyond what chance explains."""
    even = np.floor(sizes[0] + (np.arange(len(sizes)) + 0.5) / len(sizes) * (np.ptp(sizes) + 1))
    return max(float(np.abs(sizes - even).sum() - 0.6 * np.ptp(sizes) * np.sqrt(len(sizes))), 0.0)


def fan_out_step(sizes: np.ndarray, step: Any, need: int) -> CommentedValue:
    """Return a step with `sizes` parallel calls, of which the request waits for `need` (0 means all)."""
    sizes = np.minimum(sizes, MAX_TIMES)
    widths, cases = np.unique(sizes, return_counts=True)
    if len(widths) > MAX_WIDTHS:
        parts = np.array_split(np.sort(sizes), MAX_WIDTHS)
        widths, cases = np.unique(
            np.concatenate([np.full(len(group), round(group.mean())) for group in parts]), return_counts=True
        )

    def parallel_step(width: int) -> Any:
        return (
            {"parallel": {"times": width, "of": [step]} | ({"need": need} if 0 < need < width else {})}
            if width > 1
            else step
        )

    order = [at for at in np.argsort(-cases, kind="stable") if cases[at] >= 0.005 * len(sizes)]
    if len(order) == 1:
        return CommentedValue(parallel_step(int(widths[order[0]])), f"in {count_with_noun(cases[order[0]], 'case')}")
    return choose_step(cases[order], [[parallel_step(int(widths[at]))] for at in order])
