"""Note the fields of requests that no process takes."""

from annotationlib import Format
from collections.abc import Sequence
from inspect import Parameter, signature

from sim.model import Service
from sim.model.steps.effects.reach import handlers_of
from sim.model.steps.process import BACKGROUND, PROCESSES, RunProcess
from sim.model.steps.step import walk_steps
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm


def check_fields(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Note each field that is not a parameter of any coroutine that a service runs."""
    if len(findings) or not any(traffic.fields or traffic.recorded_fields for traffic in form.traffic.values()):
        return
    parameters = _parameters_of_processes(services)
    names, takes_all = {one.name for one in parameters}, any(one.kind == one.VAR_KEYWORD for one in parameters)
    for source, traffic in form.traffic.items():
        for name in (*traffic.fields, *traffic.recorded_fields):
            text = f"no endpoint of a process has a parameter {name}; add one, or remove the field"
            keys, part = (("fields", name), "") if name in traffic.fields else (("arrivals",), f"fields: {name}")
            findings.record_setting_effect(
                form, ("traffic", source, *keys), takes_all or name in names, text, part=part
            )


def _parameters_of_processes(services: Sequence[Service]) -> list[Parameter]:
    steps = (step for steps in handlers_of(services).values() for step in walk_steps(steps))
    coroutines = {(step.process.name, step.endpoint) for step in steps if isinstance(step, RunProcess)}
    methods = (getattr(PROCESSES[kind].user_class, name) for kind, name in coroutines if name != BACKGROUND)
    signatures = (signature(method, annotation_format=Format.STRING) for method in methods)
    return [parameter for one in signatures for parameter in one.parameters.values()]
