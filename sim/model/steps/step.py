"""What every kind of step says of itself. All that looks at handlers asks their steps, and knows no kind by name."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple, Protocol

from sim.core.distributions import Distribution

EndpointName = tuple[str, str]
"""(service, endpoint)."""


class Failing(NamedTuple):
    """`share` of the executions fail. `lasting` of them because of draws that a retry repeats (`draw: request`): no
    retry mends those. The others fail independently, attempt by attempt."""

    share: float = 0.0
    lasting: float = 0.0

    @property
    def passing(self) -> float:
        """The share of failures among executions whose repeated draws are fine."""
        return (self.share - self.lasting) / (1.0 - self.lasting) if self.lasting < 1.0 else 1.0


SAFE = Failing()
FailingOf = Mapping[EndpointName, Failing]


class Course(NamedTuple):
    """What steps do for certain: the endpoints that they call, and whether they can end the handler."""

    calls: tuple[EndpointName, ...] = ()
    can_fail: bool = False


class Demand(Protocol):
    """Adds up what a handler asks for. `reached` is how often a step runs, per execution of the handler."""

    failing: FailingOf

    def steps(self, steps: Sequence[Step], reached: float) -> None:
        """Steps inside the step."""

    def cpu(self, work: Distribution, reached: float) -> None:
        """Core-seconds."""

    def io(self, wait: Distribution, reached: float) -> None:
        """Seconds of waiting."""

    def disk(self, operation: Any, reached: float) -> None:
        """An operation of the node's disk."""

    def call(self, call: Any, reached: float) -> None:
        """A call, with its retries."""

    def missed(self, call: Any) -> float:
        """The share of such calls that no cache of theirs answers."""

    def work(self, case: Any, reached: float) -> None:
        """What workers behind a channel do."""

    def note(self, what: str) -> None:
        """A sentence about what the sums do not tell, without its subject and its full stop."""


class Place(Protocol):
    """Where a handler runs when nothing else does. Each method returns times of one kind, which the others take."""

    def nothing(self) -> Any:
        """No time."""

    def steps(self, steps: Sequence[Step]) -> Any:
        """Steps one after the other."""

    def burst(self, work: Distribution) -> Any:
        """CPU work on this place's cores."""

    def wait(self, wait: Distribution) -> Any:
        """A wait."""

    def disk(self, operation: Any) -> Any:
        """An operation of this place's disk."""

    def call(self, call: Any) -> Any:
        """A call from here, with its retries."""

    def join(self, branches: Sequence[Any], need: int) -> Any:
        """Until so many of several things that start together have ended."""

    def one_of(self, weights: Sequence[float], branches: Sequence[Any]) -> Any:
        """One of several things, by weight."""

    def turns(self, steps: Sequence[Step], most: int) -> Any:
        """The same steps again and again, until they fail."""


class Step:
    """Base of the machine forms of steps. The defaults are those of a step that takes no time and cannot fail."""

    __slots__ = ()
    starts_tasks: ClassVar[bool] = False
    """Do the steps inside it run as tasks of their own?"""
    loops: ClassVar[bool] = False
    """Does it run the steps inside it several times in a row?"""
    can_fail: ClassVar[bool] = False
    """May it end the handler, so that nothing behind it happens for certain?"""
    shares_draw: ClassVar[bool] = False
    """Whether the step uses the random numbers of the step before it."""

    def parts(self) -> tuple[Sequence[Step], ...]:
        """The lists of steps inside it."""
        return ()

    def calls_made(self) -> tuple[Any, ...]:
        """The calls that it may make itself."""
        return ()

    def failing(self, of: FailingOf) -> Failing:
        """How often it fails by design; `of` says it of the endpoints that it may call."""
        return SAFE

    def course(self, failing: frozenset[EndpointName]) -> Course:
        """What it does for certain, where these endpoints can fail."""
        return Course((), self.can_fail)

    def may_cancel(self, of: FailingOf) -> bool:
        """Does it stop some of its parts when the others have decided?"""
        return False

    def demand(self, to: Demand, reached: float) -> None:
        """Tell what it asks for."""

    def time(self, at: Place) -> Any:
        """How long it takes when nobody waits."""
        return at.nothing()


def walk(steps: Iterable[Step]) -> Iterator[Step]:
    """All steps, those inside others too."""
    for step in steps:
        yield step
        for part in step.parts():
            yield from walk(part)


def calls_in(steps: Iterable[Step]) -> Iterator[Any]:
    return (call for step in walk(steps) for call in step.calls_made())


def loops_in(steps: Iterable[Step], around: int = 0) -> int:
    """How many loops stand inside each other at most; a task of its own begins anew."""
    inner = [loops_in(p, 0 if step.starts_tasks else around + step.loops) for step in steps for p in step.parts()]
    return max([around, *inner])


def rounds(again: float, most: int) -> float:
    """The mean number of rounds, at most `most`, of which each is followed by another with probability `again`."""
    if again in (0.0, 1.0):
        return float(most) if again else 1.0
    return -math.expm1(most * math.log(again)) / (1.0 - again)


def failing_steps(steps: Sequence[Step], of: FailingOf) -> Failing:
    """Steps one after the other."""
    well = mendable = 1.0
    for step in steps:
        part = step.failing(of)
        well *= 1.0 - part.share
        mendable *= 1.0 - part.lasting
    return Failing(1.0 - well, 1.0 - mendable)


def course_of(steps: Sequence[Step], failing: frozenset[EndpointName]) -> Course:
    """Steps one after the other, up to the first that can fail."""
    calls: list[EndpointName] = []
    for step in steps:
        course = step.course(failing)
        calls += course.calls
        if course.can_fail:
            return Course(tuple(calls), True)
    return Course(tuple(calls), False)
