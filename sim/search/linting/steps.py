"""The steps of a scenario as lint rules see them: how often each one runs, and where the file defines it."""

from collections.abc import Iterator
from dataclasses import dataclass

from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.analysis.explanation import EndpointLoad
from sim.scenario.yaml.tree import YamlMapping
from sim.search.system import LintedSystem


@dataclass(frozen=True)
class StepLoad[StepType]:
    """A step of a service's handler, with the number of times that it runs per second at the mean load."""

    service: str
    endpoint: EndpointLoad
    step: StepType
    rate_per_s: float


def step_loads[StepType](system: LintedSystem, kind: type[StepType]) -> Iterator[StepLoad[StepType]]:
    """Yield the steps of one class that the services of the file run, including nested steps."""
    for handler, endpoint in zip(system.loads.handlers, system.loads.endpoints, strict=True):
        service = handler.name[0]
        if service in system.form.services and 0.0 < endpoint.rate_per_s < float("inf"):
            for reached, step in handler.executions:
                if isinstance(step, kind):
                    yield StepLoad(service, endpoint, step, reached * endpoint.rate_per_s)


def hottest_key_share(system: LintedSystem, endpoint: EndpointLoad, *, without_keys: float) -> float:
    """Return the share of an endpoint's requests that have the most frequent key. `without_keys` is that share for a
    traffic class that has no `key`."""
    hottest = total = 0.0
    for source in system.model.sources:
        rate_per_s, share = endpoint.visits[source.name] * system.loads.rates_per_s[source.name], without_keys
        if source.keys:
            probability, _, count = source.keys.ranges().T
            share = float((probability / count).max())
        if rate_per_s > 0.0:
            hottest, total = hottest + share * rate_per_s, total + rate_per_s
    return hottest / total if total else 0.0


def added_step_overrides(system: LintedSystem, service: str, endpoint: str, step: dict[str, str]) -> dict[str, str]:
    """Return overrides that append a step to a handler, whether the file writes the handler as a list of steps or with
    the keys `cpu`, `io` and `fail`. The result is empty for any other handler."""
    service_key = f"services.{service}"
    endpoint_key = f"{service_key}.endpoints.{endpoint}"
    owner = service_key if system.value_in_file(endpoint_key) is None else endpoint_key
    for steps_key in (owner, f"{owner}.steps"):
        if isinstance(steps := system.value_in_file(steps_key), list):
            return {steps_key: to_inline_yaml([*steps, step])}
    inline = {kind: value for kind in ("cpu", "io", "fail") if (value := system.value_in_file(f"{owner}.{kind}"))}
    steps = to_inline_yaml([*({kind: value} for kind, value in inline.items()), step])
    return {f"{owner}.{kind}": "null" for kind in inline} | {f"{owner}.steps": steps} if inline else {}


def steps_in_file(system: LintedSystem, key: str, kind: str) -> Iterator[tuple[str, YamlMapping]]:
    """Yield the dotted key and the settings of each step of one kind, such as `lock`, below the dotted `key`."""
    found = system.mappings_in_file(key)
    return ((path, step) for path, step in found if path.endswith(f".{kind}") and "steps" in step and "key" in step)
