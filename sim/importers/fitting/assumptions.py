"""List the assumptions that traces cannot verify, each with the load above which it affects the result."""

import math
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from difflib import SequenceMatcher

from sim.core.numbers import format_configured_duration
from sim.core.words import listed, truncate_names
from sim.importers.fitting.cpu.cpu_plan import CpuPlan
from sim.importers.fitting.cpu.cpu_range import format_percentage
from sim.importers.fitting.limits.capacities import ObservedCapacity, ObservedLimits
from sim.importers.fitting.limits.policies import InferredPolicy
from sim.importers.fitting.profiles import default_timeout
from sim.importers.fitting.spans.traffic import TracedTraffic
from sim.importers.fitting.writing.yaml_text import Path
from sim.importers.known import Basis, Fact, SystemPart, UncertainRange
from sim.model.policies.calls import TIME_LIMIT_KEYS

SMALLEST_STORE_POOL = 5
"""The fewest connections that a database is assumed to have."""
_NO_TIMEOUT = "No timeout was assumed"
MAX_QUESTIONS = 5
"""Number of questions that are printed, and whose keys are prepared in the scenario file."""


@dataclass(frozen=True)
class Assumption:
    """An assumption for the user to confirm. `from_load` is the lowest multiple of the recorded load at which it
    matters."""

    from_load: float
    question: str
    assumed: str
    write: str
    """An example of the YAML that answers the question."""
    path: Path
    """The key path under which the answer belongs."""
    line: int = 0
    flag: str = ""
    """An example of the option of `dsim fit` that answers the question, if there is one."""
    keys: tuple[str, ...] = field(default=(), kw_only=True)
    """The dotted keys of the scenario that `assumed` describes, if it is about several services or traffic classes."""


def insert_by_load(assumptions: list[Assumption], new: Assumption) -> None:
    """Insert an assumption before the first one that starts to matter at a higher load."""
    later = (at for at, other in enumerate(assumptions) if other.from_load > new.from_load)
    assumptions.insert(next(later, len(assumptions)), new)


def open_assumptions(
    assumptions: Iterable[Assumption], configured: Mapping[Path, Fact], lines: Mapping[Path, int]
) -> Iterator[Assumption]:
    """Yield the assumptions that no manifest has settled, each with its line number in the scenario."""
    for assumption in assumptions:
        path = (*assumption.path, assumption.write.partition(":")[0])
        if path not in configured or configured[path].basis == Basis.ASSUMED:
            yield replace(
                assumption, line=next(lines[path[:end]] for end in range(len(path), 0, -1) if path[:end] in lines)
            )


def assumptions_after_calibration(
    assumptions: Iterable[Assumption], keys: Iterable[str], old: str, new: str
) -> list[Assumption]:
    """Return the questions about the fitted scenario that remain open after these keys were changed, with their line
    numbers in the new text."""
    keys = list(keys)
    settled = {key.rsplit(".", depth)[0] for key in keys for depth in range(key.count("."))}
    matcher = SequenceMatcher(None, old.splitlines(), new.splitlines(), autojunk=False)
    moved = {
        before + 1: min(first + before - start, max(last - 1, first)) + 1
        for _, start, end, first, last in matcher.get_opcodes()
        for before in range(start, end)
    }
    return [
        replace(question, line=moved[question.line], assumed=question.assumed + _changes_since(question, keys))
        for question in assumptions
        if ".".join(map(str, (*question.path, question.write.partition(":")[0]))) not in settled
    ]


def _changes_since(assumption: Assumption, changed: Iterable[str]) -> str:
    """Return a sentence that names the changed keys of which an assumption is no longer true, or nothing."""
    described = tuple(f"{key}." for key in assumption.keys)
    outdated = list(dict.fromkeys(key for key in changed if f"{key}.".startswith(described)))
    return f" A correction or a load test then set {listed(truncate_names(outdated, 3))}." if outdated else ""


def with_timeouts_of_profiles(
    assumptions: Iterable[Assumption], services: Mapping[str, SystemPart]
) -> list[Assumption]:
    """Return the assumptions, corrected for the calls to which a profile gives a timeout that the traces lack."""

    def corrected(assumption: Assumption) -> Assumption:
        match assumption.path:
            case ("services", str(caller), "calls", str(callee)) if caller in services:
                profile, policy = services[caller].keys.get("profile"), services[caller].calls.get(callee, {})
                timeout = profile and policy.keys().isdisjoint(TIME_LIMIT_KEYS) and default_timeout(profile.value)
                if profile and timeout:
                    text = f"The default of {profile.value}, {timeout}, was assumed"
                    return replace(assumption, assumed=assumption.assumed.replace(_NO_TIMEOUT, text))
        return assumption

    return list(map(corrected, assumptions))


def saturation_factor(capacity: ObservedCapacity, scale: float) -> float:
    """Return the load multiple at which an observed limit saturates, or infinity if no limit was observed."""
    workers = capacity.mean * scale / capacity.workers if capacity.workers else 0.0
    return 1.0 / max(workers, capacity.utilization) if workers or capacity.utilization else math.inf


def list_assumptions(
    services: Mapping[str, str],
    waiting: ObservedLimits,
    calls: Mapping[tuple[str, str], InferredPolicy],
    traffic: TracedTraffic,
    unpooled_services: Container[str] = (),
) -> list[Assumption]:
    """Return the assumptions, ordered by the load at which they start to matter.

    Args:
        services: the role of each service.
        calls: the call policies, by caller and callee.
        unpooled_services: the services whose runtime has no worker pool.
    """
    capacities = {name: waiting.capacities[name] for name in services if name in waiting.capacities}
    found = [
        question
        for name, capacity in capacities.items()
        if name not in unpooled_services
        for question in _worker_limit_question(name, services[name], capacity, traffic)
    ]
    unpooled = {pair[1] for pair in calls if services[pair[0]] != "pool" and pair not in waiting.pools}
    behind_pools = {callee for _, callee in calls} - unpooled
    # Its callers' connection pools already limit its concurrency.
    found = [question for question in found if question.path[1] not in behind_pools]
    for (caller, callee), policy in calls.items():
        load = saturation_factor(capacities[callee], traffic.scale) if callee in capacities else math.inf
        below = (
            saturation_factor(capacities[target], traffic.scale)
            for source, target in calls
            if source == callee and services[target] == "pool"
        )
        load = min([load, *below])
        if pool := waiting.pools.get((caller, callee)):
            load = min(load, pool.saturation_factor(traffic.scale))
        if services[callee] not in ("pool", "consumes") and (policy.timeout_s is None or policy.retry is None):
            found.append(_call_policy_question(caller, callee, policy, load))
    return sorted(found, key=lambda question: (question.from_load, question.path))


def peak_concurrency(capacity: ObservedCapacity, traffic: TracedTraffic) -> int:
    """Return the peak number of concurrent requests in one instance, extrapolated if the traces are sampled."""
    is_incomplete = traffic.is_sampled or capacity.mean > capacity.most  # as a few traces with a given rate are
    return (
        max(capacity.most, likely_peak_concurrency(capacity.mean * traffic.scale)) if is_incomplete else capacity.most
    )


def likely_peak_concurrency(mean: float) -> int:
    """Return a number of concurrent requests that was almost surely reached, given their mean."""
    return math.ceil(mean + 3.0 * math.sqrt(mean))


def unknown_worker_limit(name: str, most: int, *, is_store: bool = False) -> UncertainRange:
    """Return the uncertain range for the worker count of a service that served `most` requests at once without showing
    a limit."""
    about = f"how many requests {name} can serve at once"
    return UncertainRange(
        {"threads": {"workers": max(most + 1, SMALLEST_STORE_POOL if is_store else 1)}},
        None,
        about,
        "its manifest or one load test",
    )


def cpu_question(name: str, plan: CpuPlan) -> Iterator[Assumption]:
    """Yield the question about a service's CPU demand, unless that was measured or estimated."""
    if "cpu_share" in plan.unknowns:
        assumed = (
            f"{format_percentage(plan.share)} of it was assumed to be."
            if plan.share
            else "It was assumed to be I/O wait."
        )
        load = 1.0 / plan.worst_utilization if plan.worst_utilization else math.inf
        question = f"Is the self time of {name} CPU-bound?"
        yield Assumption(
            load, question, f"{assumed} Its CPU metric would settle this.", "cpu_share: 50%", ("services", name)
        )


def _worker_limit_question(
    name: str, role: str, capacity: ObservedCapacity, traffic: TracedTraffic
) -> Iterator[Assumption]:
    mean, path = capacity.mean * traffic.scale, ("services", name)
    if capacity.workers is None and role != "job" and mean > 0.0:
        most = peak_concurrency(capacity, traffic)
        reason = (
            "sampled traces do not show it"
            if traffic.is_sampled
            else f"no limit was observed with up to {most} concurrent requests"
        )
        example = f"concurrency: {{threads: {{workers: {2 ** math.ceil(math.log2(most + 1))}}}}}"
        question = f"How many requests can {name} work on at once?"
        yield Assumption(most / mean, question, f"No limit was assumed; {reason}.", example, path)


def _call_policy_question(caller: str, callee: str, policy: InferredPolicy, load: float) -> Assumption:
    path = "services", caller, "calls", callee
    if policy.timeout_s is not None:
        return Assumption(
            load, f"Does {caller} retry calls to {callee}?", "No retry was seen.", "retry: {attempts: 2}", path
        )
    question = f"How long does {caller} wait for {callee}" + (", and does it retry?" if policy.retry is None else "?")
    assumed = f"{_NO_TIMEOUT}; the slowest response took {format_configured_duration(policy.slowest_s)}."
    return Assumption(
        load, question, assumed, "timeout: 1s" + (", retry: {attempts: 2}" if policy.retry is None else ""), path
    )
