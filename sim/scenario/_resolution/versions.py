"""Resolve the new versions of services that rollouts release: their behaviour, and the placement of their instances."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import Endpoint, Instance, RunPlan, Service
from sim.model.forms import MistakeError, MistakesError, unknown
from sim.model.forms.base import validate_form
from sim.model.limits import bounded
from sim.model.steps.step import calls_in
from sim.scenario._calls.endpoints import EndpointDirectory, declared_endpoints
from sim.scenario._infrastructure.placement import Placement
from sim.scenario._sections.document import ScenarioForm
from sim.scenario._sections.processors import has_synchronized_users, with_default_scheduler
from sim.scenario._sections.rollouts import RolloutForm
from sim.scenario._sections.service_parts import EndpointParts
from sim.scenario._sections.services import INLINE, ServiceForm
from sim.scenario._variants.kinds import service_node
from sim.scenario._variants.patch import PatchProblems, apply_merge_patch
from sim.scenario._yaml.tree import YamlList, YamlMapping, copy_tree, edit_tree, existing_prefix
from sim.scenario.findings import Findings
from sim.systems.rollouts import STRATEGIES, Rollout

Resolve = Callable[[str, ServiceForm, Mapping[str, EndpointParts]], tuple[Endpoint, ...]]


class RolloutResolver:
    """Resolves the rollouts of a scenario into new versions of its services."""

    def __init__(self, form: ScenarioForm, run: RunPlan, callees: EndpointDirectory, findings: Findings) -> None:
        self._form, self._run, self._findings = form, run, findings
        self._new: dict[str, tuple[RolloutForm, ServiceForm]] = {}
        """The rollout and the validated settings of the new version, by service name."""
        self.rollouts: list[Rollout] = []
        for name, rollout in form.rollouts.items():
            if rollout.reshard is None and (version := self._changed_service_form(name, rollout)) is not None:
                self._new[rollout.service] = rollout, version
                self.rollouts.append(Rollout(name, rollout.service, rollout.at, rollout.by))
                callees.sets[rollout.service] += self._instances_by_role(rollout).values()

    def with_new_versions(self, services: Sequence[Service], placement: Placement, endpoints: Resolve) -> list[Service]:
        """Return the services, each with its new version if it has a rollout."""
        new = self._new
        return [
            self._attach_new_version(service, placement, endpoints) if service.name in new else service
            for service in services
        ]

    def _instances_by_role(self, rollout: RolloutForm) -> dict[str, int]:
        """Return the number of instances of the new version by role: `canary` and `new`."""
        old = self._form.services[rollout.service]
        return {
            "canary": old.initial_instances if STRATEGIES[rollout.by.name].has_canaries else 0,
            "new": old.instance_bounds[1],
        }

    def _changed_service_form(self, label: str, rollout: RolloutForm) -> ServiceForm | None:
        """Return a service's settings with its rollout's `change` applied, or None if the change is invalid or the
        rollout starts too late for the run."""
        findings, name, end_s = self._findings, rollout.service, self._form.run.duration
        if rollout.at >= end_s:
            text = f"the run ends at {format_duration(end_s)}; write an earlier time, or a longer run"
            findings.record_setting_effect(self._form, ("rollouts", label), False, text)
            return None
        if STRATEGIES[rollout.by.name].has_canaries and rollout.at < self._run.warmup_s:
            warmup = format_duration(self._run.warmup_s)
            text = (
                f"got {format_duration(rollout.at)} in a warm-up of {warmup}, when nothing is measured at the canaries"
            )
            findings.add(rollout, ("at",), f"{text}; write at: {warmup}, or a shorter run.warmup", ("run", "warmup"))
        if name not in self._form.services:
            known = {*self._form.services, *findings.unreadable_entries("services")}
            findings.add(rollout, ("service",), unknown("service", name, known), ("services", name))
            return None
        old = self._form.services[name]
        if name in self._new:
            text = f"got {name}, which has a new version already; two of one service are not supported yet; remove one"
            findings.add(rollout, ("service",), text)
            return None
        tree = copy_tree(old.given)
        problems = PatchProblems()
        apply_merge_patch(tree, rollout.change.patch, service_node(), problems)
        _move_inline_keys_into_steps(tree)
        try:
            if problems:
                raise MistakeError(problems[0][1])
            return self._read_version_form(rollout, tree)
        except (MistakeError, MistakesError) as error:
            findings.add_error(rollout, error, "change")
            return None

    def _read_version_form(self, rollout: RolloutForm, tree: YamlMapping) -> ServiceForm:
        """Read a new version, dropping the settings that have no effect in it. Raises: MistakeError or
        MistakesError."""
        try:
            return validate_form(ServiceForm, tree, rollout.change.context)
        except MistakesError as error:
            if not error.found or not all(problem.is_idle for problem in error.found):
                raise
            for problem in error.found:
                if problem.location[0] in rollout.change.patch:
                    self._findings.record_setting_effect(rollout, ("change", *problem.location), False, problem.text)
            edit_tree(tree, {existing_prefix(tree, problem.location): None for problem in error.found})
            return self._read_version_form(rollout, tree)

    def _attach_new_version(self, old: Service, placement: Placement, endpoints: Resolve) -> Service:
        rollout, form = self._new[old.name]
        for key in ("start", "drain", "stop", "startup_probe"):
            if key in self._form.services[old.name].given:
                self._findings.record_setting_effect(self._form, ("services", old.name, key), True, "")
        roles = self._instances_by_role(rollout)
        instances = placement.add_version(old.name, form, roles)
        settings = (
            bounded(form.concurrency, old.limits),
            (),
            endpoints(old.name, form, declared_endpoints(form)),
            form.start,
            form.memory,
        )
        new = Service(
            old.name, *settings, form.drain or 0.0, limits=old.limits, spare=instances, slowdown=form.slowdown_curve
        )
        new = replace(new, stop=form.stop, probes=form.probes)
        lockstep = any(has_synchronized_users(source.arrivals) for source in self._form.traffic.values())
        new = new if form.scheduler else with_default_scheduler(new, placement.nodes, has_lockstep=lockstep)
        self._check_new_version(rollout, old, new, placement)
        all_stop = len(old.instances)
        return replace(old, spare=old.spare + new.spare, stoppable=all_stop, version=new, canaries=roles["canary"])

    def _check_new_version(self, rollout: RolloutForm, old: Service, new: Service, placement: Placement) -> None:
        """Check that the new version has the same endpoints, no new callees, and a change that has an effect."""
        names, others = ([endpoint.name for endpoint in version.endpoints] for version in (old, new))
        called, calls = ({call.service for call in calls_in(version.steps)} for version in (old, new))
        text = ""
        if names != others:
            text = f"got a version with the endpoints {listed(others)}; must have those of the old one, {listed(names)}"
        elif more := sorted(calls - called):
            text = f"got a version that calls {listed(more)}, which the old one does not; that is not supported yet"
            text += "; add the call to both, or remove it"
        elif rollout.change.patch:
            differs = _behaviour_signature(old, old.instances[0]) != _behaviour_signature(new, new.spare[0])
            self._findings.record_setting_effect(
                rollout, ("change",), differs, f"{old.name} already does so; remove it"
            )
        if text:
            self._findings.add(rollout, ("change",), text, ("services",))


def _move_inline_keys_into_steps(version: YamlMapping) -> None:
    """Apply the `cpu`, `io` and `fail` of a change to a service with lists of steps, in place.

    Each replaces the first such step of every list. A list without one gets it added: work at the start, a failure at
    the end.
    """
    endpoints = version.get("endpoints")
    handlers = endpoints.values() if isinstance(endpoints, YamlMapping) else [version]
    lists = [handler_steps for handler in handlers if isinstance(handler_steps := _steps_of(handler), YamlList)]
    for key in [key for key in reversed(INLINE) if key in version and lists]:
        mark, step = version.marks[key], YamlMapping(version.marks[key])
        step.put(key, version[key], mark)
        version.drop(key)
        for steps in lists:
            index = next((n for n, old in enumerate(steps) if isinstance(old, YamlMapping) and key in old), None)
            if index is None:
                steps.put(len(steps) if key == "fail" else 0, step, mark)
            else:
                steps[index].put(key, step[key], mark)


def _steps_of(handler: Any) -> Any:
    return handler.get("steps") if isinstance(handler, YamlMapping) else handler


def _behaviour_signature(service: Service, instance: Instance) -> str:
    settings = service.endpoints, service.concurrency, service.start, service.memory, service.drain_s, service.slowdown
    return repr((*settings, service.stop, service.probes, instance.cores, instance.cgroup, instance.scheduler))
