"""Resolve the new versions of services that rollouts release: their behaviour, and the placement of their instances."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple

from sim.core.names import version_roles
from sim.core.units import format_duration
from sim.core.words import listed
from sim.model import Endpoint, Node, PluginChoice, RunPlan, Service
from sim.model.forms import STEP_FORMS, MistakeError, MistakesError, unknown
from sim.model.forms.base import validate_form
from sim.model.limits import bounded
from sim.model.steps.process import BACKGROUND
from sim.scenario.calls.endpoints import EndpointDirectory, declared_endpoints
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.resolution.plan import counts_later_work
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.processors import requested_cores
from sim.scenario.sections.rollouts import RolloutForm
from sim.scenario.sections.service_parts import EndpointParts
from sim.scenario.sections.services import INLINE, ServiceForm
from sim.scenario.variants.kinds import service_node
from sim.scenario.variants.patch import PatchProblems, apply_merge_patch
from sim.scenario.yaml.tree import YamlList, YamlMapping, copy_tree, edit_tree, existing_prefix
from sim.systems.rollouts import STRATEGIES, Rollout
from sim.systems.rollouts.in_place import StatefulSet

Resolve = Callable[[str, ServiceForm, Mapping[str, EndpointParts]], tuple[Endpoint, ...]]
STATEFULSET = PluginChoice(StatefulSet.name, {key: rule.default for key, rule in StatefulSet.parameters.items()})
MOST_RELEASES = 50
"""The most releases of one entry in a run. Each is a version of the service, with instances of its own."""
MISSING_ENDPOINT = EndpointParts((STEP_FORMS["fail"].model_construct(fail=1.0),))  # type: ignore[call-arg]
"""What a version of a process does for an endpoint that only other versions have."""


class Release(NamedTuple):
    """A rollout with the settings of its version. `origin` is the number of the first version that has them."""

    rollout: RolloutForm
    form: ServiceForm
    origin: int
    canary_nodes: Sequence[Node | None] = ()
    new_nodes: Sequence[Node | None] = ()
    """The planned node of each slot for its canaries, and for its other pods."""

    @property
    def is_in_place(self) -> bool:
        return self.form.process is not None and STRATEGIES[self.rollout.by.name].keeps_identity

    @property
    def ignored_probes(self) -> list[str]:
        """The keys of the change that have no effect, because an instance that is updated in place keeps its probes."""
        return [key for key in self.rollout.change.patch if key.endswith("_probe") and self.is_in_place]


class RolloutResolver:
    """Resolves the rollouts of a scenario into new versions of its services."""

    def __init__(
        self, form: ScenarioForm, run: RunPlan, placement: Placement, callees: EndpointDirectory, findings: Findings
    ) -> None:
        self._form, self._run, self._callees, self._findings = form, run, callees, findings
        self._placement = placement
        self._releases: dict[str, list[Release]] = {}
        """The releases of each service, in order of time."""
        found: dict[str, list[Rollout]] = {label: [] for label in form.rollouts}
        planned = (one for label, rollout in form.rollouts.items() for one in self._rounds(label, rollout))
        for label, name, rollout in sorted(planned, key=lambda one: one[-1].at):
            if rollout.reshard is None and (version := self._changed_service_form(label, rollout)) is not None:
                found[label].append(replace(self._add_release(name, rollout, version), is_repetition=name != label))
        self.rollouts = [rollout for rounds in found.values() for rollout in rounds]

    def _rounds(self, label: str, rollout: RolloutForm) -> Iterator[tuple[str, str, RolloutForm]]:
        """Yield an entry's label with the name and the settings of its first release, and of the others in the run."""
        yield label, label, rollout
        if rollout.repeat is None:
            return
        if (count := math.ceil((self._run.duration_s - rollout.at) / rollout.repeat)) > MOST_RELEASES:
            text = f"makes {count:,} releases in a run of {format_duration(self._run.duration_s)}"
            self._findings.add(rollout, ("repeat",), f"{text}; must make at most {MOST_RELEASES}", ("run", "duration"))
            return
        for number in range(1, count):
            later = rollout.model_copy(update={"at": rollout.at + number * rollout.repeat})
            yield label, f"{label}, release {number + 1}", later

    def _add_release(self, name: str, rollout: RolloutForm, version: ServiceForm) -> Rollout:
        releases = self._releases.setdefault(rollout.service, [])
        if releases and releases[-1].is_in_place and "by" not in rollout.given:  # it remains a StatefulSet
            rollout = rollout.model_copy(update={"by": releases[-1].rollout.by})
        elif self._form.services[rollout.service].stateful and "by" not in rollout.given:
            rollout = rollout.model_copy(update={"by": STATEFULSET})
        origins = [0, *(release.origin for release in releases)]
        release = self._with_slots(Release(rollout, version, origins[-2] if rollout.rollback else len(origins)))
        releases.append(release)
        self._callees.sets[rollout.service] += len(release.canary_nodes), len(release.new_nodes)
        if version.process:
            self._callees.add_endpoints(rollout.service, dict.fromkeys(declared_endpoints(version), MISSING_ENDPOINT))
        equal = tuple(number for number, origin in enumerate(origins) if origin == release.origin)
        return Rollout(name, rollout.service, rollout.at, rollout.by, len(releases), equal, rollout.repeat)

    def with_new_versions(self, services: Sequence[Service], endpoints: Resolve) -> list[Service]:
        """Return the services, each with the new versions of its rollouts."""
        return [
            replace(self._with_versions(one, 1, endpoints), stoppable=len(one.instances))
            if one.name in self._releases
            else one
            for one in services
        ]

    def forms_of(self, service: str) -> list[ServiceForm]:
        """Return the settings of each version of a service, beginning with the original one."""
        return [self._form.services[service], *(release.form for release in self._releases.get(service, ()))]

    def check_changes(self, services: Sequence[Service]) -> None:
        """Note the rollouts that change nothing. The services must already have their default schedulers."""
        for service in services:
            releases = self._releases.get(service.name, ())
            for release, (old, new) in zip(releases, pairwise(service.versions), strict=False):
                if len(release.rollout.change.patch) > len(release.ignored_probes):
                    differs = _behaviour_signature(old) != _behaviour_signature(new)
                    text = f"{service.name} already does so; remove it"
                    self._findings.record_setting_effect(release.rollout, ("change",), differs, text)

    def _with_slots(self, release: Release) -> Release:
        """Return a release with the nodes of the instances that it adds."""
        name = release.rollout.service
        old = self._form.services[name]
        canaries = old.initial_instances if STRATEGIES[release.rollout.by.name].has_canaries else 0
        others = 0 if release.is_in_place else old.instance_bounds[1]
        return release._replace(
            canary_nodes=self._placement.plan_version(name, release.form, canaries),
            new_nodes=self._placement.plan_version(name, release.form, others),
        )

    def _changed_service_form(self, label: str, rollout: RolloutForm) -> ServiceForm | None:
        """Return a service's settings with its rollout's `change` applied, or None if the change is invalid or the
        rollout starts too late for the run."""
        findings, name, end_s = self._findings, rollout.service, self._form.run.duration
        if rollout.at >= end_s and not counts_later_work(self._form):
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
        earlier = self.forms_of(name)
        if rollout.rollback:
            if len(earlier) == 1:
                text = f"{name} has no earlier rollout to undo; add one, or write a later time"
                findings.add(rollout, ("rollback",), text, ("rollouts",))
            elif rollout.repeat != self._releases[name][-1].rollout.repeat:
                text = "a rollback must recur as often as the rollout that it undoes; give both the same repeat"
                findings.add(rollout, ("rollback",), text, ("rollouts",))
            return earlier[-2] if len(earlier) > 1 else None
        tree = copy_tree(earlier[-1].given)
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

    def _with_versions(self, old: Service, number: int, endpoints: Resolve) -> Service:
        """Return a version with the one of this number attached, and all later ones to that."""
        if number > len(self._releases[old.name]):
            return old
        release = self._releases[old.name][number - 1]
        for key in ("start", "drain", "stop", "startup_probe", "refills_in"):
            if key in self._form.services[old.name].given:
                self._findings.record_setting_effect(self._form, ("services", old.name, key), True, "")
        new = self._new_version(old, release, number, endpoints)
        self._check_new_version(release, old, new)
        new = self._with_versions(new, number + 1, endpoints)
        return replace(old, spare=old.spare + new.spare, version=new, canaries=len(release.canary_nodes))

    def _new_version(self, old: Service, release: Release, number: int, endpoints: Resolve) -> Service:
        form, parts = release.form, declared_endpoints(release.form)
        if form.process:
            parts = dict.fromkeys(self._callees.endpoints(old.name), MISSING_ENDPOINT) | parts
        roles = dict(zip(version_roles(number), (release.canary_nodes, release.new_nodes), strict=True))
        return Service(
            old.name,
            bounded(form.concurrency, old.limits),
            self._placement.reconfigured(old.name, form) if release.is_in_place else (),
            endpoints(old.name, form, parts),
            form.start,
            form.memory,
            form.drain or 0.0,
            limits=old.limits,
            spare=self._placement.add_version(old.name, form, roles),
            slowdown=form.slowdown_curve,
            stop=form.stop,
            request_cores=requested_cores(form.cores),
            probes=old.probes if release.is_in_place else form.probes,
        )

    def _check_new_version(self, release: Release, old: Service, new: Service) -> None:
        """Check that the new version has the same endpoints, and note the probes that it cannot change."""
        rollout, record = release.rollout, self._findings.record_setting_effect
        names, others = ([endpoint.name for endpoint in version.endpoints] for version in (old, new))
        for key in release.ignored_probes:
            record(rollout, ("change", key), False, "a process in a StatefulSet keeps its probes; remove it")
        if (BACKGROUND in names) != (BACKGROUND in others):
            text = "a rollout cannot add or remove a `process`; give both versions one"
            self._findings.add(rollout, ("change",), text, ("services",))
        elif names != others:
            text = f"got a version with the endpoints {listed(others)}; must have those of the old one, {listed(names)}"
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
    """Return the written steps of a handler. Those of a relay are the steps that it runs for each row."""
    steps = handler.get("steps") if isinstance(handler, YamlMapping) else handler
    if isinstance(steps, YamlList) and len(steps) == 1 and isinstance(steps[0], YamlMapping) and "relay" in steps[0]:
        return _steps_of(steps[0]["relay"])
    return steps


def _behaviour_signature(service: Service) -> str:
    instance = service.all_instances[0]
    settings = service.endpoints, service.concurrency, service.start, service.memory, service.drain_s, service.slowdown
    return repr((*settings, service.stop, service.probes, instance.cores, instance.cgroup, instance.scheduler))
