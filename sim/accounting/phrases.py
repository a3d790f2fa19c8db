"""Phrases for numbers, names and calls."""

from collections.abc import Iterable

from sim.accounting.settings import Edge
from sim.core.numbers import format_quantity
from sim.core.words import listed, truncate_names


def percent(share: float) -> str:
    return format_quantity(min(share, 1.0), "share", 2)


def duration(seconds: float) -> str:
    return format_quantity(seconds, "time", 2)


def counted(count: float, noun: str) -> str:
    """Return `1 core`, `2.5 cores` or `1,200 calls`."""
    number = f"{count:,.0f}" if count >= 10 else f"{count:.2g}"
    if (number, noun) == ("1", "time"):
        return "once"
    return f"{number} {noun}" if number == "1" else f"{number} {noun}s"


def names(items: Iterable[str]) -> str:
    return listed(truncate_names(list(dict.fromkeys(items)), 4))


def calls(edges: Iterable[Edge]) -> str:
    """Return `calls from web and api to db`."""
    edges = list(edges)
    return f"calls from {names(edge.client for edge in edges)} to {names(edge.to.service for edge in edges)}"
