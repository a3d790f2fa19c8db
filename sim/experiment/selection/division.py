"""The form in which the measured use of a resource is divided among endpoints and flows, for one run."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

import numpy as np

from sim.experiment.selection.activity import Activity, CallSeries

Basis = Literal["counted", "sampled", "apportioned"]


class Chosen(NamedTuple):
    """Some members of a resource at some times, with what `select` measures for them in each window."""

    members: Sequence[str]
    when: np.ndarray
    """The windows in which each member counts; shape (members, windows)."""
    held: np.ndarray
    waiting: np.ndarray
    """nan if it is not measured."""


class Part(NamedTuple):
    """One run's part of the mean use of a resource by one endpoint."""

    endpoint: str
    flows: Mapping[str, float]
    """The share of each flow in these figures."""
    held: float
    waiting: float
    arrivals_per_s: float


class Division(NamedTuple):
    parts: Sequence[Part]
    basis: Basis
    uncertainty: float = 0.0
    """The most units by which one flow's part may be wrong, because runs do not show who used these members then."""


Divider = Callable[[Activity, Chosen], Division]


def parts_of_calls(
    activity: Activity, calls: Sequence[CallSeries], held: np.ndarray, waiting: np.ndarray, region: str = ""
) -> Iterator[Part]:
    """Yield the part of each of some calls that reach a region, given arrays of shape (calls, windows)."""
    for one, own_held, own_waiting in zip(calls, held, waiting, strict=True):
        per_s = one.attempts_per_call * activity.mean(one.started / activity.lengths_s)
        flows = activity.flows_of_calls(one, region)
        yield Part(one.handler, flows, activity.mean(own_held), activity.mean(own_waiting), per_s)


def guessed(division: Division) -> Division:
    """Mark a division that rests on no measurement of the resource itself. Only a single user is then certain."""
    flows = {flow for part in division.parts if part.held > 0.0 for flow in part.flows}
    uncertainty = sum(part.held for part in division.parts) if len(flows) > 1 else 0.0
    return Division(division.parts, "apportioned", uncertainty)
