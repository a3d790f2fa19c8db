"""The new versions of services that roll-outs bring: what they do, and where their instances stand."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import Endpoint, Instance, RunPlan, Service
from sim.model.forms import MistakeError, MistakesError, unknown
from sim.model.forms.base import read_as
from sim.model.limits import bounded
from sim.model.steps.step import calls_in
from sim.scenario.calls import EndpointDirectory, endpoints_of
from sim.scenario.document import ScenarioForm
from sim.scenario.findings import Findings
from sim.scenario.kinds import service_node
from sim.scenario.patch import PatchProblems, merge
from sim.scenario.placement import Placement
from sim.scenario.processors import is_lockstep, with_default_scheduler
from sim.scenario.rollouts import RolloutForm
from sim.scenario.services import INLINE, EndpointParts, ServiceForm
from sim.scenario.tree import Map, Seq, copy_tree, edit, existing
from sim.systems.rollouts import STRATEGIES, Rollout

Resolve = Callable[[str, ServiceForm, Mapping[str, EndpointParts]], tuple[Endpoint, ...]]


class Versions:
    """The new versions of services that a scenario rolls out."""

    def __init__(self, form: ScenarioForm, run: RunPlan, callees: EndpointDirectory, findings: Findings) -> None:
        self._form, self._run, self._findings = form, run, findings
        self._new: dict[str, tuple[RolloutForm, ServiceForm]] = {}
        """By service."""
        self.rollouts: list[Rollout] = []
        for name, rollout in form.rollouts.items():
            if (version := self._version(name, rollout)) is not None:
                self._new[rollout.service] = rollout, version
                self.rollouts.append(Rollout(name, rollout.service, rollout.at, rollout.by))
                callees.sets[rollout.service] += self._roles(rollout).values()

    def added(self, services: Sequence[Service], placement: Placement, endpoints: Resolve) -> list[Service]:
        """The services, with what is rolled out."""
        new = self._new
        return [self._rolled(of, placement, endpoints) if of.name in new else of for of in services]

    def _roles(self, rollout: RolloutForm) -> dict[str, int]:
        """Instances of the new version by what they are for."""
        old = self._form.services[rollout.service]
        return {"canary": old.running if STRATEGIES[rollout.by.name].has_canaries else 0, "new": old.bounds[1]}

    def _version(self, label: str, rollout: RolloutForm) -> ServiceForm | None:
        """The service as the new version would stand in the file."""
        findings, name, end_s = self._findings, rollout.service, self._form.run.duration
        if rollout.at >= end_s:
            text = f"the run ends at {format_duration(end_s)}; write an earlier time, or a longer run"
            findings.weigh(self._form, ("rollouts", label), False, text)
            return None
        if STRATEGIES[rollout.by.name].has_canaries and rollout.at < self._run.warmup_s:
            warmup = format_duration(self._run.warmup_s)
            text = (
                f"got {format_duration(rollout.at)} in a warm-up of {warmup}, when nothing is measured at the canaries"
            )
            findings.add(rollout, ("at",), f"{text}; write at: {warmup}, or a shorter run.warmup", ("run", "warmup"))
        if name not in self._form.services:
            known = {*self._form.services, *findings.names_removed("services")}
            findings.add(rollout, ("service",), unknown("service", name, known), ("services", name))
            return None
        old = self._form.services[name]
        if name in self._new:
            text = f"got {name}, which has a new version already; two of one service are not supported yet; remove one"
            findings.add(rollout, ("service",), text)
            return None
        tree = copy_tree(old.given)
        problems = PatchProblems()
        merge(tree, rollout.change.patch, service_node(), problems)
        _into_steps(tree)
        try:
            if problems:
                raise MistakeError(problems[0][1])
            return self._read(rollout, tree)
        except (MistakeError, MistakesError) as error:
            findings.add_error(rollout, error, "change")
            return None

    def _read(self, rollout: RolloutForm, tree: Map) -> ServiceForm:
        """A new version without what has no effect in it. Raises MistakeError or MistakesError."""
        try:
            return read_as(ServiceForm, tree, rollout.change.context)
        except MistakesError as error:
            if not error.found or not all(mistake.is_idle for mistake in error.found):
                raise
            for mistake in error.found:
                if mistake.location[0] in rollout.change.patch:
                    self._findings.weigh(rollout, ("change", *mistake.location), False, mistake.text)
            edit(tree, {existing(tree, mistake.location): None for mistake in error.found})
            return self._read(rollout, tree)

    def _rolled(self, old: Service, placement: Placement, endpoints: Resolve) -> Service:
        rollout, form = self._new[old.name]
        for key in ("start", "drain", "stop", "startup_probe"):
            if key in self._form.services[old.name].given:
                self._findings.weigh(self._form, ("services", old.name, key), True, "")
        roles = self._roles(rollout)
        seats = placement.add_version(old.name, form, roles)
        what = (
            bounded(form.concurrency, old.limits),
            (),
            endpoints(old.name, form, endpoints_of(form)),
            form.start,
            form.memory,
        )
        new = Service(old.name, *what, form.drain or 0.0, limits=old.limits, spare=seats, slowdown=form.slowdown)
        new = replace(new, stop=form.stop, probes=form.probes)
        lockstep = any(is_lockstep(source.arrivals) for source in self._form.traffic.values())
        new = new if form.scheduler else with_default_scheduler(new, placement.nodes, has_lockstep=lockstep)
        self._check(rollout, old, new, placement)
        all_stop = len(old.instances)
        return replace(old, spare=old.spare + new.spare, stoppable=all_stop, version=new, canaries=roles["canary"])

    def _check(self, rollout: RolloutForm, old: Service, new: Service, placement: Placement) -> None:
        """The new version has the same endpoints and callees. If all is the same, the roll-out only costs capacity."""
        names, others = ([endpoint.name for endpoint in of.endpoints] for of in (old, new))
        called, calls = ({call.service for call in calls_in(of.steps)} for of in (old, new))
        text = ""
        if names != others:
            text = f"got a version with the endpoints {listed(others)}; must have those of the old one, {listed(names)}"
        elif more := sorted(calls - called):
            text = f"got a version that calls {listed(more)}, which the old one does not; that is not supported yet"
            text += "; add the call to both, or remove it"
        elif rollout.change.patch:
            differs = _behaviour(old, old.instances[0]) != _behaviour(new, new.spare[0])
            self._findings.weigh(rollout, ("change",), differs, f"{old.name} already does so; remove it")
        if text:
            self._findings.add(rollout, ("change",), text, ("services",))


def _into_steps(version: Map) -> None:
    """Where a service has lists of steps, `cpu`, `io` and `fail` of a change replace the first such step of each list.
    A list without one gets it: work at its start, a failure at its end. In place."""
    endpoints = version.get("endpoints")
    handlers = endpoints.values() if isinstance(endpoints, Map) else [version]
    lists = [of for handler in handlers if isinstance(of := _steps_of(handler), Seq)]
    for key in [key for key in reversed(INLINE) if key in version and lists]:
        mark, step = version.marks[key], Map(version.marks[key])
        step.put(key, version[key], mark)
        version.drop(key)
        for steps in lists:
            place = next((n for n, old in enumerate(steps) if isinstance(old, Map) and key in old), None)
            if place is None:
                steps.put(len(steps) if key == "fail" else 0, step, mark)
            else:
                steps[place].put(key, step[key], mark)


def _steps_of(handler: Any) -> Any:
    return handler.get("steps") if isinstance(handler, Map) else handler


def _behaviour(service: Service, instance: Instance) -> str:
    what = service.endpoints, service.concurrency, service.start, service.memory, service.drain_s, service.slowdown
    return repr((*what, service.stop, service.probes, instance.cores, instance.cgroup, instance.scheduler))
