"""The check for values in a wrong unit, which all readers share. It only warns, since such values can be real."""

from collections.abc import Iterator
from typing import Literal

from sim.core.numbers import format_quantity
from sim.core.units import parse_duration, parse_size
from sim.importers.known import SystemFacts

PLAUSIBLE: dict[str, tuple[Literal["time", "rate", ""], float, float]] = {
    "typical latency": ("time", 1e-4, 10.0),
    "CPU time per request": ("time", 1e-6, 60.0),
    "timeout": ("time", 0.01, 7200.0),
    "request rate": ("rate", 0.0, 1e7),
    "number of cores": ("", 0.005, 256.0),
    "memory in MiB": ("", 4.0, 4e6),
}
"""The dimension and the assumed usual range of each quantity. Times are in seconds."""


def unit_doubts(quantity: str, value: float | None, where: str) -> Iterator[str]:
    """Yield a warning if a positive value is outside the usual range of its quantity."""
    dimension, low, high = PLAUSIBLE[quantity]
    if value and (0.0 < value < low or value > high):
        text = format_quantity(value, dimension) if dimension else f"{value:,.4g}"
        yield f"The {quantity} of {where} is {text}, which is implausible; check its unit. It was used as it is."


def fact_doubts(known: SystemFacts) -> Iterator[str]:
    """Check what one reader of manifests, metrics or logs found."""
    for part in known.parts.values():
        if part.role != "database" and (load := max(part.routes.values(), key=lambda one: one.count, default=None)):
            yield from unit_doubts("typical latency", load.latency.mean_s if load.latency else None, load.why)
            yield from unit_doubts("request rate", load.per_s, load.why)
        for quantity, fact in (("CPU time per request", part.cpu_s), ("number of cores", part.cpu_limit)):
            yield from unit_doubts(quantity, fact.value, fact.why) if fact else ()
        if (memory := part.keys.get("memory")) and "limit" in memory.value:
            yield from unit_doubts("memory in MiB", parse_size(memory.value["limit"]) / 2**20, memory.why)
    policies = [keys for part in known.parts.values() for keys in (part.calling, part.called, part.mesh_policy)]
    for keys in (*policies, *(link.keys for link in known.links)):
        for timeout in (keys[key] for key in ("timeout", "read_timeout") if key in keys and keys[key].value != "none"):
            yield from unit_doubts("timeout", parse_duration(timeout.value), timeout.why)
