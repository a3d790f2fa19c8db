"""Sensitivity probe: find the keys that matter with a few short runs, at the file's load and at a slight overload.

A timeout, say, changes nothing in a healthy system and decides everything under stress. All runs use the same random
numbers, so that small differences show.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from sim.core.errors import DsimError
from sim.core.traffic import Closed
from sim.core.units import format_duration
from sim.engine.observed.run import Run
from sim.experiment.selection.levels import highest_cpu_share
from sim.model import Model, Once
from sim.model.forms.policy import RETRY
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario
from sim.scenario.variants.ranges import KeyRange, amount_in_unit, read_range
from sim.search.trials import trial_model, with_plan
from sim.ui.page.controls.knobs import (
    LOAD,
    MAX_KNOBS,
    Knob,
    control_for_range,
    overlaps_any,
    variant_controls,
    variant_value,
)
from sim.ui.page.controls.labels import plain_value

REQUESTS = 2500
"""Number of requests in each of the short trial runs that measure a setting's effect."""
LONGEST_S = 60.0
BUDGET_S = 2.0
"""Total computing time allowed for the probe, in seconds."""
SLOW_S = 0.3
"""A system whose short run takes longer than this many seconds is not probed."""
MOST_SERVICES = 100
"""Maximum number of services for which the sensitivity probe runs. For larger systems, merely reloading the scenario
file would delay the next slider move."""
STRESS = 1.1
"""Load on the busiest resource under stress, as a multiple of its capacity."""
FULL, RELIEF = 0.9, 0.6
LEAST_EFFECT = 0.03
"""Smallest change in availability that a setting must cause in the sensitivity probe to be offered as a control."""
POLICIES = ("round_robin", "random", "power_of_two", "least_outstanding")
Simulate = Callable[[Model, int], Awaitable[Run]]


@dataclass(frozen=True, slots=True)
class ProbeCandidate:
    """A scenario key whose effect the sensitivity probe tests, with its slider range and the value to try."""

    range: KeyRange
    value: str


async def probe(scenario: Scenario, variant: str, simulate: Simulate) -> list[Knob]:
    """Return the knobs that matter in a variant, the strongest first, as many as fit beside the known ones.

    `simulate(model, replication)` runs a model, like `Workers.more`. The roughly 20 runs take at most 2 s.
    """
    if len(scenario.resolve(variant).services) > MOST_SERVICES:
        return []
    known = [knob["key"] for knob in variant_controls(scenario, variant)]
    usual = await _run(scenario, variant, {}, simulate) if len(known) < MAX_KNOBS else None
    if usual is None or usual.wall_s > SLOW_S:
        return []
    load = {LOAD: _stress_load(usual)}
    bases = [({}, usual), (load, await _run(scenario, variant, load, simulate))]
    spent_s, effects = 0.0, dict[ProbeCandidate, float]()
    for candidate in _candidate_keys(scenario, variant, usual):
        if overlaps_any(candidate.range.key, known) or spent_s > BUDGET_S:
            continue
        for changes, base in bases:
            run = await _run(scenario, variant, {**changes, candidate.range.key: candidate.value}, simulate)
            if run is not None and base is not None:
                spent_s += run.wall_s
                effects[candidate] = max(effects.get(candidate, 0.0), _run_difference(base, run))
    strong = sorted(
        (candidate for candidate in effects if effects[candidate] >= LEAST_EFFECT),
        key=lambda candidate: -effects[candidate],
    )
    found = (control_for_range(scenario, variant, candidate.range, "matters") for candidate in strong)
    return [knob for knob in found if knob is not None][: MAX_KNOBS - len(known)]


def _stress_load(usual: Run) -> str:
    """Return a load that slightly overloads the system, or a lighter one if it is already saturated."""
    busy = max(highest_cpu_share(usual, kind)[1] for kind in ("instance", "node"))
    return f"{100.0 * (min(STRESS / max(busy, 0.1), 10.0) if busy < FULL else RELIEF):.0f}%"


async def _run(scenario: Scenario, variant: str, changes: dict[str, str], simulate: Simulate) -> Run | None:
    """Return a short run with the changes applied, or None if they are invalid."""
    try:
        model = await asyncio.to_thread(trial_model, scenario, variant, changes)
        return await simulate(_shortened_model(model), 0)
    except DsimError:
        return None


def _shortened_model(model: Model) -> Model:
    """Return the model shortened to about `REQUESTS` requests, with its first scheduled fault in the middle."""
    sources = [source.arrivals for source in model.sources]
    rate = sum(process.mean_rate(model.run.duration_s) for process in sources if not isinstance(process, Closed))
    duration_s = min(model.run.duration_s, LONGEST_S, REQUESTS / rate if rate > 0.0 else 5.0)
    times = {"warmup_s": 0.1 * duration_s, "window_s": duration_s / 10.0, "drain_s": min(model.run.drain_s, 1.0)}
    model = with_plan(model, duration_s=duration_s, spans=(), **times)
    planned = sorted((f.when.at_s, f.name) for f in model.faults if isinstance(f.when, Once))
    faults = []
    for fault in model.faults:
        if isinstance(fault.when, Once) and fault.when.at_s == planned[0][0]:
            for_s = min(fault.when.for_s or math.inf, 0.3 * duration_s)
            faults.append(replace(fault, when=Once(0.4 * duration_s, for_s)))
    return replace(model, faults=tuple(faults), chaos=None)


def _run_difference(one: Run, other: Run) -> float:
    """Return how much two runs differ in availability and mean latency."""
    shares, means = [], []
    for run in (one, other):
        sources = [scope for scope in run.scopes if scope.kind == "source"]
        shares.append(
            sum(scope.cohort.good for scope in sources) / max(sum(scope.intended_request_count for scope in sources), 1)
        )
        took_s = sum(scope.latency.mean_s * scope.latency.count for scope in sources if scope.latency.count)
        means.append(took_s / max(sum(scope.latency.count for scope in sources), 1))
    slower = abs(math.log(means[0] / means[1])) if min(means) > 0.0 else 0.0
    return abs(shares[0] - shares[1]) + 0.1 * min(slower, 2.0)


# Candidates ---------------------------------------------------------------------------------------------------------


def _candidate_keys(scenario: Scenario, variant: str, usual: Run) -> Iterator[ProbeCandidate]:
    """Yield the keys to try: call policies, and the size of the busiest service."""
    tree: Any = scenario.forms[variant].given
    prefixes = ["defaults.calls"] if "calls" in tree.get("defaults", {}) else []
    prefixes += [f"traffic.{name}" for name in tree["traffic"]]
    for name, service in tree.get("services", {}).items():
        prefixes += [f"services.{name}.calls.{callee}" for callee in service.get("calls", {})]
    for prefix in prefixes:
        yield from call_policy_candidates(scenario, variant, prefix)
    model = scenario.resolve(variant)
    busiest, _ = highest_cpu_share(usual, "instance")
    service_of = {instance.name: service.name for service in model.services for instance in service.instances}
    if (name := service_of.get(busiest)) in tree.get("services", {}):
        yield from service_size_candidates(scenario, variant, f"services.{name}", tree["services"][name])


def call_policy_candidates(scenario: Scenario, variant: str, prefix: str) -> Iterator[ProbeCandidate]:
    """Yield the timeout, the retries and the balancing policy of the calls whose settings are at the key `prefix`."""
    timeout = amount_in_unit(variant_value(scenario, variant, f"{prefix}.timeout"), "s")
    if timeout:
        times = tuple(round(timeout * step / 10.0, 9) for step in range(1, 26))
        yield ProbeCandidate(
            KeyRange(f"{prefix}.timeout", tuple(map(format_duration, times)), times, "s"), format_duration(times[2])
        )
    own = plain_value(variant_value(scenario, variant, f"{prefix}.retry"))
    details = own if isinstance(own, dict) and RETRY.keys() & own else {}
    tries = ("none", *(to_inline_yaml({**details, "attempts": count}) for count in range(2, 7)))
    if timeout or details:
        numbers = tuple(map(float, range(1, 7)))
        yield ProbeCandidate(KeyRange(f"{prefix}.retry", tries, numbers), "none" if details else tries[2])
    balance = variant_value(scenario, variant, f"{prefix}.balance")
    yield ProbeCandidate(KeyRange(f"{prefix}.balance", POLICIES), POLICIES[0 if balance == POLICIES[3] else 3])


def service_size_candidates(scenario: Scenario, variant: str, prefix: str, given: Any) -> Iterator[ProbeCandidate]:
    """Yield the instances, cores and threads of the service whose settings `given` are at the key `prefix`."""
    instances = amount_in_unit(variant_value(scenario, variant, f"{prefix}.instances"), "")
    if instances:
        most = max(2 * int(instances), 8)
        yield ProbeCandidate(read_range(f"{prefix}.instances", f"1..{most}", fine=True), str(int(instances) + 1))
    pool = given.get("nodes")
    if isinstance(pool, str):
        cores = amount_in_unit(variant_value(scenario, variant, f"nodes.{pool}.cores"), "") or 1.0
        top = max(2 * math.ceil(cores), 8)
        yield ProbeCandidate(read_range(f"nodes.{pool}.cores", f"1..{top}", fine=True), f"{2 * cores:g}")
    threads = f"{prefix}.concurrency.threads"
    workers = amount_in_unit(variant_value(scenario, variant, f"{threads}.workers"), "")
    if workers:
        most = max(2 * int(workers), 8)
        yield ProbeCandidate(read_range(f"{threads}.workers", f"1..{most}", fine=True), str(2 * int(workers)))
        yield ProbeCandidate(read_range(f"{threads}.queue", "{log: 1..1000}", fine=True), "20")
