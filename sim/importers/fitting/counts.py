"""How often: the weights of a choice, the turns of a loop, the width of a fan-out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from sim.importers.fitting.yaml_text import Said, so_many
from sim.model.steps.parallel import MOST_TIMES
from sim.model.steps.repeat import MOST_NUMBERS

MOST_RANGES, MOST_WIDTHS = 6, 4
RELATED = 0.25
"""Correlation from which on two parts depend on each other."""


def percentages(sizes: Sequence[float] | np.ndarray) -> list[str]:
    """That add up to 100%; small ones with more decimals."""
    shares = 100.0 * np.asarray(sizes) / np.sum(sizes)
    rounded = [float(f"{share:.2g}") if share < 10.0 else round(float(share), 1) for share in shares]
    rounded[int(np.argmax(shares))] += 100.0 - sum(rounded)
    return [f"{round(share, 6):.8g}%" for share in rounded]


def choice(sizes: np.ndarray, branches: list[list[Any]]) -> Said:
    options = [{"weight": weight, "steps": steps} for weight, steps in zip(percentages(sizes), branches, strict=True)]
    return Said({"choose": options}, f"as in {so_many(int(sizes.sum()), 'case')}")


def dependent_runs(present: np.ndarray) -> Iterator[slice]:
    """Of parts by requests: the shortest runs of parts such that those of different runs have nothing to do with each
    other. Two parts that never come together depend on each other, if they should have by chance."""
    both, share = present.astype(float) @ present.T, present.mean(axis=1)
    expected, spread = np.outer(share, share) * present.shape[1], np.sqrt(share * (1.0 - share))
    correlation = np.abs(both - expected) / present.shape[1] / np.maximum(np.outer(spread, spread), 1e-12)
    related = (correlation > max(RELATED, 4.0 / np.sqrt(present.shape[1]))) | ((both == 0.0) & (expected > 5.0))
    first, last = 0, 0
    for part in range(len(present)):
        last = max(last, part, *np.flatnonzero(related[part]).tolist())
        if part == last:
            yield slice(first, part + 1)
            first = part + 1


def turns(sizes: np.ndarray) -> Any:
    """`3`, `2..8`, or as few ranges with weights as give the same mean and about the same shares."""
    sizes = np.sort(sizes)
    if np.mean(sizes == sizes[len(sizes) // 2]) > 0.998:
        return int(sizes[len(sizes) // 2])
    if np.ptp(sizes) >= MOST_NUMBERS:
        parts = [np.full(len(part), round(part.mean())) for part in np.array_split(sizes, min(MOST_RANGES, len(sizes)))]
    else:
        parts = [sizes]
        while len(parts) < MOST_RANGES and _unevenness(worst := max(parts, key=_unevenness)) > 0.01 * sizes.sum():
            cut, at = (
                int(np.searchsorted(worst, worst.mean(), "right")),
                next(n for n, of in enumerate(parts) if of is worst),
            )
            parts[at : at + 1] = worst[:cut], worst[cut:]
    weights: dict[str, int] = {}
    for part in parts:
        high = (
            int(part[-1])
            if _unevenness(part) == 0.0
            else min(max(round(2.0 * part.mean() - part[0]), part[0]), part[-1])
        )
        name = f"{part[0]}..{high}" if high > part[0] else f"{part[0]}"
        weights[name] = weights.get(name, 0) + len(part)
    return (
        next(iter(weights)) if len(weights) == 1 else dict(zip(weights, percentages([*weights.values()]), strict=True))
    )


def _unevenness(sizes: np.ndarray) -> float:
    """By how many turns in all sorted numbers differ from those of a range, beyond chance."""
    even = np.floor(sizes[0] + (np.arange(len(sizes)) + 0.5) / len(sizes) * (np.ptp(sizes) + 1))
    return max(float(np.abs(sizes - even).sum() - 0.6 * np.ptp(sizes) * np.sqrt(len(sizes))), 0.0)


def fan_out(sizes: np.ndarray, step: Any, need: int) -> Said:
    """So many calls at once, of which the request waits for `need`; 0: for all."""
    sizes = np.minimum(sizes, MOST_TIMES)
    widths, cases = np.unique(sizes, return_counts=True)
    if len(widths) > MOST_WIDTHS:
        parts = np.array_split(np.sort(sizes), MOST_WIDTHS)
        widths, cases = np.unique(
            np.concatenate([np.full(len(of), round(of.mean())) for of in parts]), return_counts=True
        )

    def at_once(width: int) -> Any:
        return (
            {"parallel": {"times": width, "of": [step]} | ({"need": need} if 0 < need < width else {})}
            if width > 1
            else step
        )

    order = [at for at in np.argsort(-cases, kind="stable") if cases[at] >= 0.005 * len(sizes)]
    if len(order) == 1:
        return Said(at_once(int(widths[order[0]])), f"in {so_many(cases[order[0]], 'case')}")
    return choice(cases[order], [[at_once(int(widths[at]))] for at in order])
