"""The base class of steps, and the interfaces through which analyses query them without knowing their kinds."""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple, Protocol

from sim.core.distributions import Distribution
from sim.model.reasons import Reasons
from sim.model.reporting.waits import UNNAMED, Wait

EndpointName = tuple[str, str]
"""An endpoint's name, as (service, endpoint)."""


class FailureRate(NamedTuple):
    """Probability that an execution fails (`share`), and the part of it that a retry cannot fix (`lasting`).

    Lasting failures come from draws that a retry repeats (`draw: request`). The others are independent for each
    attempt.
    """

    share: float = 0.0
    lasting: float = 0.0

    @property
    def transient_share(self) -> float:
        """Probability of a failure that a retry can fix, given that the request has no failure that every retry
        repeats."""
        return (self.share - self.lasting) / (1.0 - self.lasting) if self.lasting < 1.0 else 1.0


NEVER_FAILS = FailureRate()
FailureRates = Mapping[EndpointName, FailureRate]


class CertainCalls(NamedTuple):
    """The endpoints that some steps are certain to call, and whether these steps can fail the handler."""

    calls: tuple[EndpointName, ...] = ()
    can_fail: bool = False


class DemandCollector(Protocol):
    """Interface that adds up a handler's resource demand. In each method, `reached` is the mean number of times that
    the step runs per execution of the handler."""

    failing: FailureRates
    items: int
    """The size of the batch for which the handler works, if that is full."""

    def add_steps(self, steps: Sequence[Step], reached: float) -> None:
        """Add the demand of nested steps."""

    def add_cpu(self, work: Distribution, reached: float) -> None:
        """Add CPU work, in core-seconds."""

    def add_io(self, wait: Distribution, reached: float) -> None:
        """Add an I/O wait, in seconds, to the handler's demand."""

    def add_disk(self, operation: Any, reached: float) -> None:
        """Add an operation on the node's disk."""

    def add_call(self, call: Any, reached: float) -> None:
        """Add a downstream call, including its retries, to the handler's demand."""

    def cache_miss_share(self, call: Any) -> float:
        """Return the cache miss ratio of a call step: the share of its calls that reach the callee."""

    def add_channel_work(self, case: Any, reached: float) -> None:
        """Add the work of the workers behind a channel."""

    def add_caveat(self, text: str) -> None:
        """Record a caveat about the totals, as a sentence without a subject or final full stop."""


class LatencyModel(Protocol):
    """Interface that computes a handler's latency on an idle system. The implementation chooses how to represent a
    duration; all methods take and return that type."""

    @property
    def items(self) -> int:
        """The size of the batch for which the handler works, if that is full."""

    def zero_time(self) -> Any:
        """Return a time of zero."""

    def sequence_time(self, steps: Sequence[Step]) -> Any:
        """Return the time of steps that run in sequence."""

    def cpu_time(self, work: Distribution) -> Any:
        """Return the time of a CPU burst."""

    def wait_time(self, wait: Distribution) -> Any:
        """Return the duration of an I/O wait on an idle system."""

    def disk_time(self, operation: Any) -> Any:
        """Return the time of a disk operation."""

    def commit_time(self, is_write: bool) -> Any:
        """Return the time of a write to the service's replicated log, or of a linearizable read."""

    def call_time(self, call: Any) -> Any:
        """Return the time of a call, including its retries."""

    def broadcast_times(self, call: Any, width: int) -> Sequence[Any]:
        """Return the times of `width` copies of a call, each of which goes to another instance."""

    def join_time(self, branches: Sequence[Any], need: int) -> Any:
        """Return the time until `need` of several concurrent branches have ended."""

    def choice_time(self, weights: Sequence[float], branches: Sequence[Any]) -> Any:
        """Return the time of one branch chosen at random by weight."""

    def regional_time(self, regions: Sequence[str], branches: Sequence[Any]) -> Any:
        """Return the time of the branch of the region in which the handler runs."""

    def loop_time(self, steps: Sequence[Step], most: int) -> Any:
        """Return the time of up to `most` repetitions of the steps, stopping at a failure."""


class Step:
    """Base class of the model's steps. The defaults describe a step that takes no time and cannot fail."""

    __slots__ = ()
    starts_tasks: ClassVar[bool] = False
    """Whether the step's nested steps run as separate tasks."""
    loops: ClassVar[bool] = False
    """Whether the step runs its nested steps repeatedly."""
    can_fail: ClassVar[bool] = False
    """Whether the step may fail the handler, so that later steps are not certain to run."""
    shares_draw: ClassVar[bool] = False
    """Whether the step uses the random numbers of the step before it."""
    has_unmeasured_limit: ClassVar[bool] = False
    """Whether the step limits throughput in a way that only `sim.scenario.analysis.limit_demand` knows."""

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        """Return the lists of steps nested in this one."""
        return ()

    def calls_made(self) -> tuple[Any, ...]:
        """Return the calls that this step itself may make."""
        return ()

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        """Return the step's failure rate without overload or faults, given the `failures` of the endpoints that it
        calls."""
        return NEVER_FAILS

    def _own_reasons(self) -> Reasons:
        """Return the reasons for which compiled code fails this step although its calls and nested steps succeed.

        A step that runs in Python gives its reason when it fails (`Request._fail`).
        """
        return ()

    def _waits_for(self) -> Wait:
        """Return the row of a breakdown for the time in this step, apart from its CPU work, calls and nested steps."""
        return UNNAMED

    def certain_calls(self, failing: frozenset[EndpointName]) -> CertainCalls:
        """Return the calls that the step is certain to make, given the endpoints that can fail."""
        return CertainCalls((), self.can_fail)

    def may_cancel(self, failures: FailureRates) -> bool:
        """Return whether the step may cancel some of its branches."""
        return False

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        """Add the step's resource demand to the collector `to`."""

    def uncontended_time(self, at: LatencyModel) -> Any:
        """Return the step's duration on an idle system."""
        return at.zero_time()


def walk_steps(steps: Iterable[Step]) -> Iterator[Step]:
    """Yield all steps, including nested ones."""
    for step in steps:
        yield step
        for part in step.nested_steps():
            yield from walk_steps(part)


def calls_in(steps: Iterable[Step]) -> Iterator[Any]:
    return (call for step in walk_steps(steps) for call in step.calls_made())


def max_loop_depth(steps: Iterable[Step], around: int = 0) -> int:
    """Return the maximum nesting depth of loops. Counting restarts in a step that runs as a separate task."""
    inner = [
        max_loop_depth(p, 0 if step.starts_tasks else around + step.loops)
        for step in steps
        for p in step.nested_steps()
    ]
    return max([around, *inner])


def mean_rounds(again: float, most: int) -> float:
    """Return the mean number of iterations of a loop that repeats with probability `again` and runs at most `most`
    times."""
    if again in (0.0, 1.0):
        return float(most) if again else 1.0
    return -math.expm1(most * math.log(again)) / (1.0 - again)


def sequence_failure_rate(steps: Sequence[Step], failures: FailureRates) -> FailureRate:
    """Return the failure rate of steps that run in sequence."""
    succeeds = not_lasting = 1.0
    for step in steps:
        part = step.failure_rate(failures)
        succeeds *= 1.0 - part.share
        not_lasting *= 1.0 - part.lasting
    return FailureRate(1.0 - succeeds, 1.0 - not_lasting)


def sequence_certain_calls(steps: Sequence[Step], failing: frozenset[EndpointName]) -> CertainCalls:
    """Return the calls that every execution of a sequence of steps makes, up to and including the first step that can
    fail."""
    calls: list[EndpointName] = []
    for step in steps:
        certain = step.certain_calls(failing)
        calls += certain.calls
        if certain.can_fail:
            return CertainCalls(tuple(calls), True)
    return CertainCalls(tuple(calls), False)
