"""Fit the steps of services from aggregate metrics or logs (latency, errors, calls, CPU), without per-request
traces."""

import math
from collections.abc import Callable, Container
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from sim.core.names import unique_name
from sim.core.units import plain_number
from sim.core.words import listed, truncate_names
from sim.importers.fitting.cpu.cpu_metrics import measured_cpu
from sim.importers.fitting.cpu.cpu_plan import CpuPlan
from sim.importers.fitting.cpu.load_dependence import runs_in_parallel
from sim.importers.fitting.cpu.self_time import (
    CpuSplit,
    deconvolve,
    remove_queueing_delay,
    resample_sorted,
    sample_distribution,
)
from sim.importers.fitting.from_metrics.flows import RequestFlows
from sim.importers.fitting.from_metrics.stalls import Stalls, split_stalls
from sim.importers.fitting.writing.counts import percentages
from sim.importers.fitting.writing.distributions import fit_distribution, format_duration
from sim.importers.fitting.writing.names import endpoint_name
from sim.importers.fitting.writing.yaml_text import CommentedValue, without_own_comment
from sim.importers.known import MeasuredLoad, ServiceLink, SystemPart
from sim.importers.monitoring.latency import SIZE, FixedRandom
from sim.importers.monitoring.loads import rate_or_count
from sim.model.steps.parallel import MAX_TIMES

ROUNDING_TOLERANCE = 0.02
"""Relative tolerance within which a number of calls is rounded to an integer."""
SEQUENTIAL, PARALLEL_CALLEES, FULLY_PARALLEL = range(3)


@dataclass(frozen=True)
class MeasuredCall:
    """An endpoint's calls to one callee: their number per request, latencies and error share."""

    link: ServiceLink
    steps: list[Any]
    each: float
    sample_s: np.ndarray
    errors: float


class MetricsHandlerFitter:
    """Derives the self time and the calls of each endpoint; `steps` combines them.

    Args:
        call: returns the steps that make a call over a link.
        work: returns the step assumed for a part without measurements.
        stalling: the services whose stalls become a step of their own.
    """

    def __init__(
        self,
        flows: RequestFlows,
        call: Callable[[ServiceLink], list[CommentedValue]],
        work: Callable[[SystemPart], CommentedValue],
        stalling: Container[str] = (),
    ) -> None:
        self._stalling, self._stalls = stalling, dict[tuple[str, str], Stalls]()
        self.flows, self.graph, self.call, self.work = flows, flows.graph, call, work
        self.draws = FixedRandom()
        self.endpoints = {name: self._endpoints_by_route(self.graph.parts[name]) for name in self.graph.order}
        """The endpoint name and the measured load, by service and route."""
        self.is_timed = any(load and load.latency for routes in self.endpoints.values() for _, load in routes.values())
        """Whether any latency was measured. If not, call durations are not needed."""
        self.outcomes: dict[tuple[str, str], tuple[np.ndarray, float]] = {}
        """Latencies and errors, by service and route."""
        self.parts: dict[tuple[str, str], tuple[np.ndarray, list[Any]]] = {}
        """The self times and the steps that make calls, by service and route."""
        self.self_time_s: dict[str, float] = {}
        """Mean self time of each service whose latency was measured."""
        self.guessed_splits: dict[str, list[str]] = {}
        """The callees that are assumed to get equal shares of a service's requests, by that service."""
        for name in reversed(self.graph.order):
            self._fit_service(self.graph.parts[name])

    def _endpoints_by_route(self, part: SystemPart) -> dict[str, tuple[str, MeasuredLoad | None]]:
        """Return a service's endpoints by route. Routes are kept separate only if the callers of each are known."""
        into = self.flows.into[part.name]
        if not any(part.routes) or not all(link.routes and link.routes.keys() <= part.routes.keys() for link in into):
            return {"": (self.graph.request_endpoint(part.name), self.flows.served.get(part.name))}
        found: dict[str, tuple[str, MeasuredLoad | None]] = {}
        for route, load in part.routes.items():
            method, _, path = route.partition(" ") if " /" in route else ("", "", route or "other")
            found[route] = unique_name(endpoint_name(method, path), [name for name, _ in found.values()]), load
        return found

    def _fit_service(self, part: SystemPart) -> None:
        routes = self.endpoints[part.name]
        calls = self._distribute_calls(part, {route: self._measured_calls(part, route) for route in routes})
        for route, (_, load) in routes.items():
            usual, stalls = split_stalls(load) if load and part.name in self._stalling else (load, None)
            sample_s, called_s, mode = self._split_latency(part, usual, calls[route])
            steps, errors = self._call_and_failure_steps(part, load, calls[route], mode)
            self.parts[part.name, route] = sample_s, steps
            whole_s = self.draws.shuffled(sample_s) + called_s if self.is_timed else called_s
            if stalls:
                self._stalls[part.name, route] = stalls
                count = round(stalls.share * SIZE)
                whole_s[:count] += np.resize(stalls.wait_s, count)
            self.outcomes[part.name, route] = whole_s, errors
        if any(load and load.latency for _, load in routes.values()):
            sizes = [rate_or_count(load) if load else 1.0 for _, load in routes.values()]
            means_s = [self.parts[part.name, route][0].mean() for route in routes]
            self.self_time_s[part.name] = float(np.average(means_s, weights=sizes))

    def route_steps(self, part: SystemPart, route: str, plan: CpuPlan, factor: float | None) -> list[Any]:
        """Return the steps of a route. `factor` is its CPU demand relative to the service's, where that is known."""
        (sample_s, calls), load = self.parts[part.name, route], self.endpoints[part.name][route][1]
        position = self._leading_queries(part, calls) if plan.is_demand_known else 0
        if not load or not load.latency:
            cpu = CommentedValue({"cpu": f"exponential({format_duration(plan.cpu_s * (factor or 1.0))})"}, plan.why)
            return [*calls[:position], cpu if plan.is_demand_known else self.work(part), *calls[position:]]
        work = CpuSplit()
        if plan.is_demand_known:
            self_s = float(sample_s.mean()) if factor else self.self_time_s[part.name]
            work = CpuSplit.from_demand(
                plan.cpu_s * (factor or 1.0),
                plan.self_scale * plan.wait_scale * self_s,
                plan.why,
                # With calls, the self time is only an estimate, and no evidence of parallel work.
                is_parallel=runs_in_parallel(part, part.server, plan) and not self.graph.calls[part.name],
            )
            work = replace(work, background_s=work.background_s * float(sample_s.mean()) / self_s)
            sample_s = plan.wait_scale * remove_queueing_delay(sample_s, plan.self_scale)
        own = work.self_time_steps(sample_s, _evidence_comment(load, bool(self.graph.calls[part.name])))
        if position:
            own[0] = CommentedValue(own[0].value, f"{own[0].comment}; assumed to follow the queries")
        if stalls := self._stalls.get((part.name, route)):
            wait = CommentedValue({"io": fit_distribution(stalls.wait_s)}, f"{load.why}: stalls, assumed to use no CPU")
            own += _weighted_choice_step([stalls.share, 1.0 - stalls.share], [[wait], []])
        return [*calls[:position], *own, *calls[position:], *work.background_work_steps()]

    def _leading_queries(self, part: SystemPart, calls: list[Any]) -> int:
        """Return how many of these steps are assumed to precede the CPU time. A handler computes on what it has read,
        so its work piles up while its database is stalled."""
        if any(self.graph.parts[link.callee].role != "database" for link in self.graph.calls[part.name]):
            return 0
        return sum("fail" not in without_own_comment(step) for step in calls)

    def _measured_calls(self, part: SystemPart, route: str) -> list[MeasuredCall]:
        found = []
        for link in self.graph.calls[part.name]:
            each = link.routes.get(route, 0.0) if link.routes and route else self.flows.each[part.name, link.callee]
            to = route if route and route in self.endpoints[link.callee] else next(iter(self.endpoints[link.callee]))
            named = f"{link.callee}.{self.endpoints[link.callee][to][0]}"
            if each > 0.0:
                steps = [CommentedValue({"call": named}, link.why)] if to else self.call(link)
                found.append(MeasuredCall(link, steps, min(each, MAX_TIMES - 1.0), *self.outcomes[link.callee, to]))
        return found

    def _distribute_calls(
        self, part: SystemPart, calls: dict[str, list[MeasuredCall]]
    ) -> dict[str, list[MeasuredCall]]:
        """Distribute a service's calls over its routes in proportion to their latency, if some are too fast to make
        them all."""
        means_s = {
            route: load.latency.mean_s
            for route, (_, load) in self.endpoints[part.name].items()
            if load and load.latency
        }
        some = next(iter(calls.values()))
        needed_s = sum(call.each * call.sample_s.mean() for call in some if call.link.is_awaited)
        if (
            len(means_s) < max(len(calls), 2)
            or min(means_s.values()) >= needed_s
            or any(call.link.routes for call in some)
        ):
            return calls
        usual_s = np.average(list(means_s.values()), weights=[rate_or_count(part.routes[route]) for route in means_s])
        return {
            route: [replace(call, each=call.each * means_s[route] / usual_s) for call in calls[route]]
            for route in calls
        }

    def _split_alternatives(
        self, part: SystemPart, calls: list[MeasuredCall]
    ) -> tuple[list[MeasuredCall], list[MeasuredCall]]:
        """Return the calls of which a request makes only one, and the others."""
        names = self.graph.alternative_callees(part.name)
        alternatives = [call for call in calls if call.link.callee in names]
        if sum(call.each for call in alternatives) >= 1.1:
            return [], calls
        return alternatives, [call for call in calls if call.link.callee not in names]

    def _split_latency(
        self, part: SystemPart, load: MeasuredLoad | None, calls: list[MeasuredCall]
    ) -> tuple[np.ndarray, np.ndarray, int]:
        """Return samples of self time and call time, and the call mode: sequential, unless that exceeds the latency."""
        whole_s = resample_sorted(load.latency.sample_s) if load and load.latency else None
        if not self.is_timed:
            return np.zeros(1), np.zeros(1), SEQUENTIAL
        for mode in (SEQUENTIAL, PARALLEL_CALLEES, FULLY_PARALLEL):
            called_s = self._call_time_samples_s(part, [call for call in calls if call.link.is_awaited], mode)
            if whole_s is None or called_s.mean() <= 1.05 * whole_s.mean():
                break
        if whole_s is None:
            return sample_distribution(self._untimed_work(part)), called_s, mode
        return (
            resample_sorted(load.own.sample_s) if load and load.own else deconvolve(whole_s, called_s),
            called_s,
            mode,
        )

    def _untimed_work(self, part: SystemPart) -> Any:
        """Return the self time of a part without latencies, which its callers' measured latencies include."""
        per_s = self.flows.rates[part.name] / self.flows.scale if self.flows.has_rates else None
        if part.role == "service" and (cpu := measured_cpu(self.graph.known, part, per_s)):
            return f"exponential({format_duration(cpu.cpu_s)})"
        return next(iter(self.work(part).value.values()))

    def _call_time_samples_s(self, part: SystemPart, calls: list[MeasuredCall], mode: int) -> np.ndarray:
        found, forwarded = np.zeros(SIZE), np.zeros(SIZE)
        alternatives, others = self._split_alternatives(part, calls)
        if alternatives:
            chosen = np.searchsorted(np.cumsum([call.each for call in alternatives]), self.draws.uniform(SIZE))
            for number, call in enumerate(alternatives):
                forwarded = np.where(chosen == number, self.draws.shuffled(call.sample_s), forwarded)
        for call in others:
            spent_s, join = np.zeros(SIZE), np.maximum if mode == FULLY_PARALLEL else np.add
            for repetition in range(math.ceil(call.each)):
                is_made = self.draws.uniform(SIZE) < call.each - repetition
                spent_s = join(spent_s, is_made * self.draws.shuffled(call.sample_s))
            found = found + spent_s if mode == SEQUENTIAL else np.maximum(found, spent_s)
        return np.asarray(found + forwarded)

    def _call_and_failure_steps(
        self, part: SystemPart, load: MeasuredLoad | None, calls: list[MeasuredCall], mode: int
    ) -> tuple[list[Any], float]:
        """Return the call and failure steps, and the error share. Calls that fail far more often than their caller are
        optional."""
        errors = load.errors if load else None
        exclusive = {call.link.callee for call in self._split_alternatives(part, calls)[0]}
        kept = 1.0
        for number, call in sorted(enumerate(calls), key=lambda item: item[1].errors):
            lost = call.errors * call.each if call.each < 1.0 else 1.0 - (1.0 - call.errors) ** call.each
            left = max(kept - lost, 0.0) if call.link.callee in exclusive else kept * (1.0 - lost)
            if errors is not None and 1.0 - left > 1.5 * errors + 1e-3:
                why = "this call fails more often than its caller"
                calls[number] = replace(
                    call, steps=[CommentedValue(step.value | {"optional": True}, why) for step in call.steps]
                )
            elif call.link.is_awaited:
                kept = left
        alternatives, others = self._split_alternatives(part, calls)
        steps = _steps_for_all_calls(others, mode)
        steps += self._choose_one_call_steps(part, alternatives) if alternatives else []
        if load and errors and kept > 0.0 and (own := 1.0 - (1.0 - errors) / kept) > max(1e-5, 0.05 * errors):
            steps.append(CommentedValue({"fail": f"{plain_number(100 * own, most_decimals=6)}%"}, load.why))
        return steps, 1.0 - kept if errors is None else errors

    def _choose_one_call_steps(self, part: SystemPart, calls: list[MeasuredCall]) -> list[Any]:
        """Return a step that chooses one call, by the counted calls or else by the weights in the manifest."""
        unknown = [call.link.callee for call in calls if not self.flows.is_counted(call.link)]
        if len(calls) == len(unknown) > 1:
            weights = [{"weight": part.weights.get(call.link.callee, 1), "steps": call.steps} for call in calls]
            steps: list[Any] = [{"choose": weights}]
        else:
            steps = self._counted_choice_steps(calls)
        if len(calls) == 1 or not (guessed := [callee for callee in unknown if callee not in part.weights]):
            return steps
        self.guessed_splits[part.name] = guessed
        shares = "an even split" if len(guessed) == len(calls) else f"the share of {listed(truncate_names(guessed, 4))}"
        return [CommentedValue(steps[0], f"assumed: {shares}", is_block=True)]

    def _counted_choice_steps(self, calls: list[MeasuredCall]) -> list[Any]:
        shares, branches = [call.each for call in calls], [call.steps for call in calls]
        if sum(shares) < 1.0 - ROUNDING_TOLERANCE / 4.0 and all(
            call.link.load for call in calls
        ):  # it serves the rest itself
            return _weighted_choice_step([*shares, 1.0 - sum(shares)], [*branches, []])
        return _weighted_choice_step(shares, branches)


def _evidence_comment(load: MeasuredLoad, has_calls: bool) -> str:
    assert load.latency
    if math.isinf(load.latency.seen_s[0]):
        return f"{load.why}: only the mean is known"
    if load.latency.sample_s[-1] < load.latency.seen_s[0]:
        return f"{load.why}: below the resolution of this metric"
    return f"{load.why}, less its calls" if has_calls else load.why


def _weighted_choice_step(shares: list[float], branches: list[list[Any]]) -> list[Any]:
    if len(branches) == 1:
        return branches[0]
    return [
        {
            "choose": [
                {"weight": weight, "steps": steps} for weight, steps in zip(percentages(shares), branches, strict=True)
            ]
        }
    ]


def _steps_for_all_calls(calls: list[MeasuredCall], mode: int) -> list[Any]:
    awaited = [_repeated_call_steps(call, mode) for call in calls if call.link.is_awaited]
    steps = [step for branch in awaited for step in branch]
    if mode != SEQUENTIAL and len(awaited) > 1:
        steps = [CommentedValue({"parallel": awaited}, "guessed: sequential calls would take longer than their caller")]
    if sent := [step for call in calls if not call.link.is_awaited for step in _repeated_call_steps(call, SEQUENTIAL)]:
        steps.append(
            CommentedValue({"parallel": {"need": 1, "of": [{"io": "1us"}, sent]}}, "messages: sent asynchronously")
        )
    return steps


def _repeated_call_steps(call: MeasuredCall, mode: int) -> list[Any]:
    def repeated(count: int) -> list[Any]:
        if count < 2:
            return call.steps * count
        if mode == FULLY_PARALLEL:
            return [{"parallel": {"times": count, "of": [call.steps]}}]
        return [{"repeat": {"times": count, "steps": call.steps}}]

    if round(call.each) and abs(call.each / round(call.each) - 1.0) < ROUNDING_TOLERANCE:
        return repeated(round(call.each))
    fewer, share = int(call.each), call.each % 1.0
    return _weighted_choice_step([share, 1.0 - share], [repeated(fewer + 1), repeated(fewer)])
