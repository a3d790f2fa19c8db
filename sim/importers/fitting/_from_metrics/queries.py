"""Divide the one database call of a fitted handler into queries that alternate with its CPU time.

A client returns its connection between two queries, so each of them can reconnect.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container
from dataclasses import replace
from itertools import pairwise
from statistics import fmean
from typing import Any

import numpy as np

from sim.accounting.settings import scaled_time
from sim.importers.fitting._cpu.self_time import sample_distribution
from sim.importers.fitting._writing.distributions import format_duration
from sim.importers.fitting._writing.yaml_text import CommentedValue, without_own_comment
from sim.importers.known import SystemPart

MIN_QUERIES = 4
"""Fewer queries cannot express how the CPU time varies."""
_PERCENTILES = (0, 15, 40, 65, 85, 95, 99, 100)


def split_into_queries(client: SystemPart, database: SystemPart, queries: int) -> bool:
    """Rewrite both services, if each handler calls the database once and then computes. Return whether they were.

    The number of queries varies as the larger of their CPU times did.
    """
    handlers = list(client.handlers.values())
    places = [place for handler in handlers if (place := _find_call(handler.steps, database.name))]
    is_measured = any(handler.recorded for handler in database.handlers.values())
    if queries < MIN_QUERIES or is_measured or len(places) < len(handlers):
        return False
    means = defaultdict[str, list[float]](list)
    for handler, (endpoint, call_at, cpu_at) in zip(handlers, places, strict=True):
        cpu = handler.steps.pop(cpu_at)
        steps = map(without_own_comment, (cpu, *database.handlers[endpoint].steps))
        larger_s = max((sample_distribution(step["cpu"]) for step in steps if "cpu" in step), key=np.ndarray.mean)
        handler.steps[call_at], mean = _query_loop(handler.steps[call_at], cpu, queries, larger_s)
        means[endpoint].append(mean)
    for endpoint, called in database.handlers.items():
        called.steps = scale_steps(called.steps, round(1.0 / fmean(means[endpoint] or [queries]), 4), ("cpu", "io"))
    return True


def _query_loop(call: Any, cpu: CommentedValue, queries: int, shape: np.ndarray) -> tuple[dict[str, Any], float]:
    """Return a loop with the mean CPU time of a step, and its mean number of iterations. They vary like `shape`."""
    cpu_s = sample_distribution(cpu.value["cpu"])
    deviations = shape / shape.mean() - 1.0
    deviations *= np.sqrt(1.0 - 1.0 / max(queries * deviations.var(), 1.0))  # The exponential times vary too.
    percents = _count_percentages(queries * (1.0 + deviations))
    mean = sum(count * percent for count, percent in percents.items()) / 100.0
    times = {count: f"{percent}%" for count, percent in percents.items()}
    loop = {
        "times": CommentedValue(times, f"assumed: about {queries} queries", is_line=True),
        "steps": [call, replace(cpu, value={"cpu": f"exponential({format_duration(cpu_s.mean() / mean)})"})],
    }
    return {"repeat": loop}, mean


def _find_call(steps: list[Any], database: str) -> tuple[str, int, int] | None:
    """Return the endpoint and position of the only call to a database before a CPU step, and that step's position."""
    values = [without_own_comment(step) for step in steps]
    cpu_at = next((at for at, step in enumerate(values) if "cpu" in step), 0)
    targets = (str(step.get("call", "")).partition(".") for step in values[:cpu_at])
    found = [(endpoint or "main", at, cpu_at) for at, (name, _, endpoint) in enumerate(targets) if name == database]
    return found[0] if len(found) == 1 else None


def _count_percentages(sample: np.ndarray) -> Counter[int]:
    """Approximate a sorted sample by a few positive integers."""
    percents = Counter[int]()
    for low, high in pairwise(_PERCENTILES):
        percents[max(round(sample[low * len(sample) // 100 : high * len(sample) // 100].mean()), 1)] += high - low
    return percents


def scale_steps(steps: Any, factor: float, kinds: Container[str] = ("cpu",)) -> Any:
    """Return steps in scenario syntax, with the times of some kinds multiplied by a factor."""
    if isinstance(steps, CommentedValue):
        return replace(steps, value=scale_steps(steps.value, factor, kinds))
    if isinstance(steps, dict):
        return {
            key: _scaled(without_own_comment(value), factor) if key in kinds else scale_steps(value, factor, kinds)
            for key, value in steps.items()
        }
    return [scale_steps(step, factor, kinds) for step in steps] if isinstance(steps, list) else steps


def _scaled(time: Any, factor: float) -> Any:
    if isinstance(time, dict) and "scaled" in time:
        return scaled_time(time["scaled"]["of"], round(factor * time["scaled"]["times"], 4))
    return scaled_time(time, factor)
