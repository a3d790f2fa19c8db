"""What traces cannot tell, and from which load on the answer depends on it."""

from __future__ import annotations

import math
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from difflib import SequenceMatcher

from sim.core.numbers import declared_time
from sim.importers.fitting.capacities import Capacity, Waiting
from sim.importers.fitting.cpu_plan import Plan
from sim.importers.fitting.cpu_range import percentage
from sim.importers.fitting.policies import Policy
from sim.importers.fitting.traffic import Traffic
from sim.importers.fitting.yaml_text import Path
from sim.importers.known import UncertainRange

SMALLEST_STORE_POOL = 5
"""The fewest connections that a database is assumed to have."""
ASKED = 5
"""The number of questions that are printed, and whose keys stand ready in the file."""


@dataclass(frozen=True)
class Assumption:
    """`from_load`: the least factor on the recorded load at which something else may be true and matter."""

    from_load: float
    question: str
    assumed: str
    write: str
    """An example of what to write."""
    path: Path
    """Where."""
    line: int = 0


def still_open(
    assumptions: Iterable[Assumption], set_: Container[Path], lines: Mapping[Path, int]
) -> Iterator[Assumption]:
    """Those for which no manifest has set a value, each with its line in the scenario."""
    for of in assumptions:
        path = (*of.path, of.write.partition(":")[0])
        if path not in set_:
            yield replace(of, line=next(lines[path[:end]] for end in range(len(path), 0, -1) if path[:end] in lines))


def after_changes(assumptions: Iterable[Assumption], keys: Container[str], old: str, new: str) -> list[Assumption]:
    """Return the questions that calibrating these keys has not answered, with their lines in the new text."""
    matcher = SequenceMatcher(None, old.splitlines(), new.splitlines(), autojunk=False)
    moved = {
        before + 1: min(first + before - start, max(last - 1, first)) + 1
        for _, start, end, first, last in matcher.get_opcodes()
        for before in range(start, end)
    }
    return [
        replace(question, line=moved[question.line])
        for question in assumptions
        if ".".join(map(str, (*question.path, question.write.partition(":")[0]))) not in keys
    ]


def full_at(capacity: Capacity, scale: float) -> float:
    """The factor on the load at which a limit that was seen is reached; inf where none was."""
    workers = capacity.mean * scale / capacity.workers if capacity.workers else 0.0
    return 1.0 / max(workers, capacity.utilization) if workers or capacity.utilization else math.inf


def assumptions(
    services: Mapping[str, str],
    waiting: Waiting,
    calls: Mapping[tuple[str, str], Policy],
    traffic: Traffic,
    unpooled_services: Container[str] = (),
) -> list[Assumption]:
    """What matters soonest comes first. `services`: the role of each; `calls`: by caller and callee;
    `unpooled_services`: those whose runtime has no pool of workers."""
    capacities = {name: waiting.capacities[name] for name in services if name in waiting.capacities}
    found = [
        question
        for name, capacity in capacities.items()
        if name not in unpooled_services
        for question in _of_service(name, services[name], capacity, traffic)
    ]
    unpooled = {pair[1] for pair in calls if services[pair[0]] != "pool" and pair not in waiting.pools}
    behind_pools = {callee for _, callee in calls} - unpooled
    found = [of for of in found if of.path[1] not in behind_pools]  # it gets no more at once than its pools let pass
    for (caller, callee), policy in calls.items():
        load = full_at(capacities[callee], traffic.scale) if callee in capacities else math.inf
        below = (full_at(capacities[of], traffic.scale) for by, of in calls if by == callee and services[of] == "pool")
        load = min([load, *below])
        if pool := waiting.pools.get((caller, callee)):
            load = min(load, pool.full_at(traffic.scale))
        if services[callee] not in ("pool", "consumes") and (policy.timeout_s is None or policy.retry is None):
            found.append(_of_calls(caller, callee, policy, load))
    return sorted(found, key=lambda of: (of.from_load, of.path))


def most_at_once(capacity: Capacity, traffic: Traffic) -> int:
    """Return the highest number of requests that one instance served at once, also if the traces are a sample."""
    is_incomplete = traffic.is_sampled or capacity.mean > capacity.most  # as a few traces with a given rate are
    return max(capacity.most, likely_most(capacity.mean * traffic.scale)) if is_incomplete else capacity.most


def likely_most(mean: float) -> int:
    """Return a number of concurrent requests that was almost surely reached, given their mean."""
    return math.ceil(mean + 3.0 * math.sqrt(mean))


def unseen_pool(name: str, most: int, *, is_store: bool = False) -> UncertainRange:
    """Return the unknown of a service that served `most` requests at once without showing a limit."""
    about = f"how many requests {name} can serve at once"
    return UncertainRange(
        {"threads": {"workers": max(most + 1, SMALLEST_STORE_POOL if is_store else 1)}},
        None,
        about,
        "its manifest or one load test",
    )


def cpu_question(name: str, plan: Plan) -> Iterator[Assumption]:
    """Yield the question about a service's CPU demand, unless that was measured or estimated."""
    if "cpu_share" in plan.unknowns:
        assumed = f"{percentage(plan.share)} of it was assumed to be." if plan.share else "It was taken as waiting."
        load = 1.0 / plan.worst_utilization if plan.worst_utilization else math.inf
        question = f"Is the self time of {name} CPU-bound?"
        yield Assumption(load, question, f"{assumed} Its CPU metric would tell.", "cpu_share: 50%", ("services", name))


def _of_service(name: str, role: str, capacity: Capacity, traffic: Traffic) -> Iterator[Assumption]:
    mean, path = capacity.mean * traffic.scale, ("services", name)
    if capacity.workers is None and role != "job" and mean > 0.0:
        most = most_at_once(capacity, traffic)
        seen = "sampled traces do not show it" if traffic.is_sampled else f"none showed with up to {most} at once"
        example = f"concurrency: {{threads: {{workers: {2 ** math.ceil(math.log2(most + 1))}}}}}"
        question = f"How many requests can {name} work on at once?"
        yield Assumption(most / mean, question, f"No limit was assumed; {seen}.", example, path)


def _of_calls(caller: str, callee: str, policy: Policy, load: float) -> Assumption:
    path = "services", caller, "calls", callee
    if policy.timeout_s is not None:
        return Assumption(
            load, f"Does {caller} try {callee} again?", "No retry was seen.", "retry: {attempts: 2}", path
        )
    question = f"How long does {caller} wait for {callee}" + (
        ", and does it try again?" if policy.retry is None else "?"
    )
    assumed = f"No timeout was assumed; the slowest answer took {declared_time(policy.slowest_s)}."
    return Assumption(load, question, assumed, "timeout: 1s" + ", retry: {attempts: 2}" * (policy.retry is None), path)
