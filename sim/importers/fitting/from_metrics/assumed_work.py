"""The work that is assumed for a service without measured times, and the question about it."""

from collections.abc import Collection, Iterator, Sequence

from sim.core.words import listed, truncate_names
from sim.importers.fitting.assumptions import Assumption
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import SystemPart

WORK = {
    "service": {"cpu": "exponential(1ms)"},
    "proxy": {"cpu": "100us"},
    "split": {"io": "1us"},
    "database": {"io": "exponential(1ms)"},
    "broker": {"io": "exponential(1ms)"},
}
"""The assumed work of a request, by role."""
_OTHER_WORK = {"100 µs of CPU": ("proxy",), "1 ms of waiting": ("database", "broker")}
"""The roles whose `WORK` is not that of a service, by its description."""
_TIME_KEYS = ("steps", "endpoints", "cpu", "io", "cpu_scale", "io_scale")


def assumed_step(part: SystemPart) -> CommentedValue:
    return CommentedValue(WORK[part.role], "only a name" if part.role == "split" else "assumed")


def self_time_questions(
    graph: CallGraph, untimed: Sequence[str], with_cpu_time: Collection[str], *, is_any_timed: bool
) -> Iterator[Assumption]:
    """Yield the question about the `untimed` services, whose latency was not measured."""
    assumed = [name for name in untimed if name not in with_cpu_time]
    keys = tuple(f"services.{name}.{key}" for name in assumed for key in _TIME_KEYS)
    working = [name for name in assumed if graph.parts[name].role not in ("proxy", "split")]
    if untimed and not is_any_timed:
        question, subject = "What is the self time of each service?", untimed[0]
        answer = f"{_describe_work(graph, assumed, with_cpu_time)}; give traces, metrics, or a log with times."
    elif working:
        question, subject = f"What is the self time of {listed(truncate_names(working, 4))}?", working[0]
        answer = "1 ms was assumed."
    else:
        return
    yield Assumption(0.0, question, answer, "steps: [{cpu: 5ms}]", ("services", subject), keys=keys)


def _describe_work(graph: CallGraph, assumed: Sequence[str], with_cpu_time: Collection[str]) -> str:
    def of_roles(*roles: str) -> str:
        return listed(truncate_names([name for name in assumed if graph.parts[name].role in roles], 3))

    others = [f"{names} ({work})" for work, roles in _OTHER_WORK.items() if (names := of_roles(*roles))]
    if not with_cpu_time:
        return "1 ms of CPU was assumed for all" + (f" but {listed(others)}" if others else "")
    others += [f"{names} (1 ms of CPU)"] if (names := of_roles("service")) else []
    return "Only CPU time is known, and no waiting" + (f". Times were assumed for {listed(others)}" if others else "")
