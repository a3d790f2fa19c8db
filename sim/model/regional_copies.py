"""Stores with `per: region`, which are replaced by an independent copy in each region."""

from collections.abc import Mapping

from sim.core.parameters import words

RegionalCopies = Mapping[str, Mapping[str, str]]
"""For each such store, by the name that the file gives it: the name of its copy in each region."""
PER_REGION = words("region")
"""The values of the key `per` of stores and autoscalers."""


def copy_name(store: str, region: str) -> str:
    return f"{store}-{region}"


def stores_by_copy(copies: RegionalCopies) -> dict[str, str]:
    """Return the store of each copy."""
    return {copy: store for store, by_region in copies.items() for copy in by_region.values()}


def in_region(reference: str, copies: RegionalCopies, region: str | None) -> str:
    """Return `events-eu.orders` for `events.orders`. Anything without a copy in the region keeps its name."""
    name, dot, endpoint = reference.partition(".")
    return copies.get(name, {}).get(region or "", name) + dot + endpoint
