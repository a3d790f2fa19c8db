"""Check named keys and the steps `read_model` and `purge` against the rest of the scenario."""

__lazy_modules__ = ["sim.systems.read_models"]

from collections.abc import Sequence

from sim.core.words import listed
from sim.model import Service, Source
from sim.model.forms import suggestion
from sim.model.steps.effects.reach import handlers_of, steps_with_keys
from sim.model.steps.keys import UseKey
from sim.model.steps.purge import SELF, Purge
from sim.model.steps.read_model import ACTIONS, ReadModel
from sim.model.steps.step import calls_in, walk_steps
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.systems.read_models import ReadModelCheck


def resolve_read_models(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> list[ReadModelCheck]:
    """Return a component for each read model. One that lacks a kind of step would report a meaningless share."""
    has_errors = len(findings) > 0  # a step with an error is missing here, with all steps inside it
    marked: dict[str, dict[str, str]] = {}
    for service in services:
        for step in walk_steps(service.steps):
            if isinstance(step, ReadModel):
                marked.setdefault(step.name, {})[step.action] = service.name
    for name, service_by_action in marked.items():
        if not has_errors and (
            missing := [f"{{read_model: {{{one}: {name}}}}}" for one in ACTIONS if one not in service_by_action]
        ):
            text = f"the read model {name} must be outdated, updated and read; add {listed(missing)}"
            text += suggestion(name, sorted(marked.keys() - {name}))
            findings.add(form, ("services", next(iter(service_by_action.values()))), text, ("services",))
    return [ReadModelCheck(f"read model {name}", name) for name in marked]


def check_purges(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    by_name = {service.name: service for service in services}
    for service in services:
        for name in dict.fromkeys(step.service for step in walk_steps(service.steps) if isinstance(step, Purge)):
            location, target = ("services", service.name), service if name == SELF else by_name.get(name)
            if target is None:
                text = f"purge: got {name}; must be {SELF} or a service with a local cache{suggestion(name, by_name)}"
                findings.add(form, location, text, ("services",))
                continue
            has_cache = any(call.policy.filters.get("cache") for call in calls_in(target.steps))
            text = f"{target.name} has no local cache; write cache: {{local: {{entries: 10k}}}} in one of its calls"
            findings.record_setting_effect(form, location, has_cache, text, part=f"purge: {name}")


def check_named_keys(
    form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> None:
    """Note each named key that no step on the way of its requests selects."""
    for source in (source for source in sources if source.named_keys and not len(findings)):
        steps = (visit.step for visit in steps_with_keys(source, handlers_of(services)))
        used = {source.main_key, *(step.name for step in steps if isinstance(step, UseKey))}
        for name, _ in source.named_keys:
            text = f"no step that these requests reach selects it; write by: {name} in one, or remove it"
            findings.record_setting_effect(form, ("traffic", source.name, "keys", name), name in used, text)
