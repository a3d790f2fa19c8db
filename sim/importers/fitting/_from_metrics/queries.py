"""Divide the one database call of a fitted handler into queries that alternate with its CPU time.

A client returns its connection between two queries, so each of them can reconnect.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container
from dataclasses import replace
from itertools import pairwise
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
    """Rewrite both services, if each handler makes one call to an endpoint of its own and then computes.

    The number of queries varies as the CPU time did, and all mean times are kept. Returns: whether they were rewritten.
    """
    endpoints = [_called_endpoint(handler.steps, database.name) for handler in client.handlers.values()]
    is_measured = any(handler.recorded for handler in database.handlers.values())
    if queries < MIN_QUERIES or is_measured or sorted(endpoints) != sorted(database.handlers):
        return False
    for handler, endpoint in zip(client.handlers.values(), endpoints, strict=True):
        call, cpu = handler.steps[:2]
        cpu_s = sample_distribution(without_own_comment(cpu)["cpu"])
        percents = _count_percentages(queries * cpu_s / cpu_s.mean())
        mean = sum(count * percent for count, percent in percents.items()) / 100.0
        times = {count: f"{percent}%" for count, percent in percents.items()}
        loop = {
            "times": CommentedValue(times, f"assumed: about {queries} queries", is_line=True),
            "steps": [call, replace(cpu, value={"cpu": f"exponential({format_duration(cpu_s.mean() / mean)})"})],
        }
        handler.steps[:2] = [{"repeat": loop}]
        called = database.handlers[endpoint]
        called.steps = scale_steps(called.steps, round(1.0 / mean, 4), ("cpu", "io"))
    return True


def _called_endpoint(steps: list[Any], database: str) -> str:
    """Return the endpoint of a database that these steps call before a CPU step, or ""."""
    first = [without_own_comment(step) for step in steps[:2]]
    if list(map(list, first)) != [["call"], ["cpu"]]:
        return ""
    service, _, endpoint = first[0]["call"].partition(".")
    return (endpoint or "main") if service == database else ""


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
