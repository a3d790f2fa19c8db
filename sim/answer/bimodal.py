"""Replications that fall into two groups, in words."""

from __future__ import annotations

from collections.abc import Callable

from sim.core.numbers import write
from sim.experiment import Results
from sim.experiment.bimodal import Fate, Fates


def fates_sentence(of: Fates, *, several: bool) -> str:
    """`3 of 10 runs did not recover (availability 7 to 65 %; the other 7: 100 %)`; with its source where there are
    `several`."""
    worse, better = of.groups
    is_time = of.metric == "latency_mean_s"
    what, write_one = ("mean latency", _time) if is_time else ("availability", _share)
    whose = f" for {of.source}" if several else ""
    return (
        f"{worse.count} of {worse.count + better.count} runs {of.happened}{whose} "
        f"({what} {_range(worse, write_one)}; the other {better.count}: {_range(better, write_one)})"
    )


def fates_sentences(results: Results) -> dict[Fates, str]:
    """`four_tries: 7 of 12 runs did not recover …`"""
    several = len(results.sources) > 1
    return {of: f"{of.variant}: {fates_sentence(of, several=several)}" for of in results.fates()}


def _range(fate: Fate, write_one: Callable[[float], str]) -> str:
    low, high = write_one(fate.low), write_one(fate.high)
    return high if low == high else f"{low} to {high}"


def _time(value: float) -> str:
    return write(value, "time")


def _share(value: float) -> str:
    return write(value, "share", 2)
