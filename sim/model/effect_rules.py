"""The rules that the business effects of each request must follow."""

from collections.abc import Mapping
from typing import NamedTuple


class EffectRules(NamedTuple):
    """A model's effects and their rules. `exactly_once` is resolved into `at_most_once` and `at_least_once`."""

    names: tuple[str, ...]
    at_most_once: tuple[str, ...]
    at_least_once: tuple[str, ...]
    all_or_none: tuple[tuple[str, ...], ...]
    within_s: float | None
    reachable: Mapping[str, tuple[str, ...]]
    """The effects that a request to each `service.endpoint` can have."""
    resharded: Mapping[str, str] = {}
    """The service of each shard whose keys move during the run."""
