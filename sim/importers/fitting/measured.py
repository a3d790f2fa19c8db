"""The steps of services of which metrics or logs tell latencies, errors, calls and CPU, but no single request."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from sim.core.units import plain_number
from sim.importers.fitting.counts import percentages
from sim.importers.fitting.cpu_plan import CpuPlan
from sim.importers.fitting.distributions import time_text
from sim.importers.fitting.flows import RequestFlows
from sim.importers.fitting.names import endpoint_name, unique
from sim.importers.fitting.self_time import Work, evenly, rest_of, sample_of, without_queueing
from sim.importers.fitting.yaml_text import Said
from sim.importers.known import MeasuredLoad, ServiceLink, SystemPart
from sim.importers.monitoring.latency import SIZE, Draws
from sim.importers.monitoring.loads import size_of
from sim.model.steps.parallel import MOST_TIMES

WHOLE = 0.02
"""A number of calls that is as near to a whole one, is that."""
IN_TURN, AT_ONCE, ALL_AT_ONCE = range(3)


@dataclass(frozen=True)
class Call:
    """Of an endpoint: how often for each request, how long it takes, and how many fail."""

    link: ServiceLink
    steps: list[Any]
    each: float
    sample_s: np.ndarray
    errors: float


class Measured:
    """Works out the self time and the calls of each endpoint; `steps` joins them.

    Args:
        call: the steps by which a link is used.
        work: the step that is assumed of a part, where nothing was measured.
    """

    def __init__(
        self, flows: RequestFlows, call: Callable[[ServiceLink], list[Said]], work: Callable[[SystemPart], Said]
    ) -> None:
        self.flows, self.graph, self.call, self.work = flows, flows.graph, call, work
        self.draws = Draws()
        self.endpoints = {name: self._endpoints(self.graph.parts[name]) for name in self.graph.order}
        """By service: name and load of each route."""
        self.is_timed = any(load and load.latency for of in self.endpoints.values() for _, load in of.values())
        """Without any latency, nothing needs the times of calls."""
        self.took: dict[tuple[str, str], tuple[np.ndarray, float]] = {}
        """Latencies and errors, by service and route."""
        self.parts: dict[tuple[str, str], tuple[np.ndarray, list[Any]]] = {}
        """The self times and the steps that make calls, by service and route."""
        self.own_s: dict[str, float] = {}
        """Of those whose latencies are known."""
        for name in reversed(self.graph.order):
            self._service(self.graph.parts[name])

    def _endpoints(self, part: SystemPart) -> dict[str, tuple[str, MeasuredLoad | None]]:
        """Routes are told apart where it is known who asks for which."""
        into = self.flows.into[part.name]
        if not any(part.routes) or not all(of.routes and of.routes.keys() <= part.routes.keys() for of in into):
            return {"": ("main", self.flows.served.get(part.name))}
        found: dict[str, tuple[str, MeasuredLoad | None]] = {}
        for route, load in part.routes.items():
            method, _, path = route.partition(" ") if " /" in route else ("", "", route or "other")
            found[route] = unique(endpoint_name(method, path), [name for name, _ in found.values()]), load
        return found

    def _service(self, part: SystemPart) -> None:
        routes = self.endpoints[part.name]
        calls = self._shared_out(part, {route: self._calls(part, route) for route in routes})
        for route, (_, load) in routes.items():
            sample_s, called_s, way = self._plan(part, load, calls[route])
            steps, errors = self._with_calls(part, load, calls[route], way)
            self.parts[part.name, route] = sample_s, steps
            whole_s = self.draws.shuffled(sample_s) + called_s if self.is_timed else called_s
            self.took[part.name, route] = whole_s, errors
        if any(load and load.latency for _, load in routes.values()):
            sizes = [size_of(load) if load else 1.0 for _, load in routes.values()]
            means_s = [self.parts[part.name, route][0].mean() for route in routes]
            self.own_s[part.name] = float(np.average(means_s, weights=sizes))

    def steps(self, part: SystemPart, route: str, plan: CpuPlan, factor: float | None) -> list[Any]:
        """Return the steps of a route. `factor` is its CPU demand relative to the service's, where that is known."""
        (sample_s, calls), load = self.parts[part.name, route], self.endpoints[part.name][route][1]
        if not load or not load.latency:
            cpu = Said({"cpu": f"exponential({time_text(plan.cpu_s * (factor or 1.0))})"}, plan.why)
            return [cpu if plan.is_known else self.work(part), *calls]
        work = Work()
        if plan.is_known:
            self_s = float(sample_s.mean()) if factor else self.own_s[part.name]
            work = Work.of_demand(plan.cpu_s * (factor or 1.0), plan.self_scale * self_s, plan.why)
            work = replace(work, background_s=work.background_s * float(sample_s.mean()) / self_s)
            sample_s = without_queueing(sample_s, plan.self_scale)
        return [*work.steps(sample_s, _why(load, bool(self.graph.calls[part.name]))), *calls, *work.background()]

    def _calls(self, part: SystemPart, route: str) -> list[Call]:
        found = []
        for link in self.graph.calls[part.name]:
            each = link.routes.get(route, 0.0) if link.routes and route else self.flows.each[part.name, link.callee]
            to = route if route and route in self.endpoints[link.callee] else next(iter(self.endpoints[link.callee]))
            named = f"{link.callee}.{self.endpoints[link.callee][to][0]}"
            if each > 0.0:
                steps = [Said({"call": named}, link.why)] if to else self.call(link)
                found.append(Call(link, steps, min(each, MOST_TIMES - 1.0), *self.took[link.callee, to]))
        return found

    def _shared_out(self, part: SystemPart, calls: dict[str, list[Call]]) -> dict[str, list[Call]]:
        """Metrics count calls by service. If some routes are too quick for them, each makes them by its latency."""
        means_s = {
            route: of.latency.mean_s for route, (_, of) in self.endpoints[part.name].items() if of and of.latency
        }
        some = next(iter(calls.values()))
        needed_s = sum(of.each * of.sample_s.mean() for of in some if of.link.is_awaited)
        if len(means_s) < max(len(calls), 2) or min(means_s.values()) >= needed_s or any(of.link.routes for of in some):
            return calls
        usual_s = np.average(list(means_s.values()), weights=[size_of(part.routes[route]) for route in means_s])
        return {route: [replace(of, each=of.each * means_s[route] / usual_s) for of in calls[route]] for route in calls}

    def _picks_one(self, part: SystemPart, calls: list[Call]) -> bool:
        return bool(calls) and self.graph.picks_one(part.name) and sum(of.each for of in calls) < 1.1

    def _plan(
        self, part: SystemPart, load: MeasuredLoad | None, calls: list[Call]
    ) -> tuple[np.ndarray, np.ndarray, int]:
        """Own times, those of the calls, and in which way these are made: in turn, unless that takes too long."""
        whole_s = evenly(load.latency.sample_s) if load and load.latency else None
        if not self.is_timed:
            return np.zeros(1), np.zeros(1), IN_TURN
        for way in (IN_TURN, AT_ONCE, ALL_AT_ONCE):
            called_s = self._called_s(part, [of for of in calls if of.link.is_awaited], way)
            if whole_s is None or called_s.mean() <= 1.05 * whole_s.mean():
                break
        if whole_s is None:
            return sample_of(next(iter(self.work(part).value.values()))), called_s, way
        return evenly(load.own.sample_s) if load and load.own else rest_of(whole_s, called_s), called_s, way

    def _called_s(self, part: SystemPart, calls: list[Call], way: int) -> np.ndarray:
        found = np.zeros(SIZE)
        if self._picks_one(part, calls):
            chosen = np.searchsorted(np.cumsum([of.each for of in calls]), self.draws.uniform(SIZE))
            for number, of in enumerate(calls):
                found = np.where(chosen == number, self.draws.shuffled(of.sample_s), found)
            return found
        for of in calls:
            spent_s, join = np.zeros(SIZE), np.maximum if way == ALL_AT_ONCE else np.add
            for turn in range(math.ceil(of.each)):
                is_made = self.draws.uniform(SIZE) < of.each - turn
                spent_s = join(spent_s, is_made * self.draws.shuffled(of.sample_s))
            found = found + spent_s if way == IN_TURN else np.maximum(found, spent_s)
        return found

    def _with_calls(
        self, part: SystemPart, load: MeasuredLoad | None, calls: list[Call], way: int
    ) -> tuple[list[Any], float]:
        """With the share that fails. Calls that fail much more often than their caller are optional."""
        errors, is_one = load.errors if load else None, self._picks_one(part, calls)
        kept = 1.0
        for number, of in sorted(enumerate(calls), key=lambda item: item[1].errors):
            lost = of.errors * of.each if of.each < 1.0 else 1.0 - (1.0 - of.errors) ** of.each
            left = kept - lost if is_one else kept * (1.0 - lost)
            if errors is not None and 1.0 - left > 1.5 * errors + 1e-3:
                why = "it fails more often than its caller"
                calls[number] = replace(of, steps=[Said(step.value | {"optional": True}, why) for step in of.steps])
            elif of.link.is_awaited:
                kept = left
        steps = self._one_of(part, calls) if is_one else _all_of(calls, way)
        if load and errors and kept > 0.0 and (own := 1.0 - (1.0 - errors) / kept) > max(1e-5, 0.05 * errors):
            steps.append(Said({"fail": f"{plain_number(100 * own, most_decimals=6)}%"}, load.why))
        return steps, 1.0 - kept if errors is None else errors

    def _one_of(self, part: SystemPart, calls: list[Call]) -> list[Any]:
        """By the weights of a manifest, as they stand there, unless calls were counted."""
        if len(calls) > 1 and not any(self.flows.is_counted(of.link) for of in calls):
            return [{"choose": [{"weight": part.weights.get(of.link.callee, 1), "steps": of.steps} for of in calls]}]
        shares, branches = [of.each for of in calls], [of.steps for of in calls]
        if sum(shares) < 1.0 - WHOLE / 4.0 and all(of.link.load for of in calls):  # it answers the rest itself
            return _choice([*shares, 1.0 - sum(shares)], [*branches, []])
        return _choice(shares, branches)


def _why(load: MeasuredLoad, has_calls: bool) -> str:
    assert load.latency
    if math.isinf(load.latency.seen_s[0]):
        return f"{load.why}: only the mean is known"
    if load.latency.sample_s[-1] < load.latency.seen_s[0]:
        return f"{load.why}: too quick to be measured there"
    return load.why + ", less its calls" * has_calls


def _choice(shares: list[float], branches: list[list[Any]]) -> list[Any]:
    if len(branches) == 1:
        return branches[0]
    return [
        {"choose": [{"weight": of, "steps": steps} for of, steps in zip(percentages(shares), branches, strict=True)]}
    ]


def _all_of(calls: list[Call], way: int) -> list[Any]:
    awaited = [_times(of, way) for of in calls if of.link.is_awaited]
    steps = [step for branch in awaited for step in branch]
    if way != IN_TURN and len(awaited) > 1:
        steps = [Said({"parallel": awaited}, "guessed: one after the other they would take longer than their caller")]
    if sent := [step for of in calls if not of.link.is_awaited for step in _times(of, IN_TURN)]:
        steps.append(Said({"parallel": {"need": 1, "of": [{"io": "1us"}, sent]}}, "messages: nobody waits for these"))
    return steps


def _times(call: Call, way: int) -> list[Any]:
    def so_often(count: int) -> list[Any]:
        if count < 2:
            return call.steps * count
        if way == ALL_AT_ONCE:
            return [{"parallel": {"times": count, "of": [call.steps]}}]
        return [{"repeat": {"times": count, "steps": call.steps}}]

    if round(call.each) and abs(call.each / round(call.each) - 1.0) < WHOLE:
        return so_often(round(call.each))
    fewer, share = int(call.each), call.each % 1.0
    return _choice([share, 1.0 - share], [so_often(fewer + 1), so_often(fewer)])
