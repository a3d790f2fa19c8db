"""Describe the probes of each service, and whether the scenario or a default has set them."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from sim.model import Directory, Service
from sim.model.default_health import HEALTH
from sim.model.machines import UNPROBED
from sim.scenario.analysis.system.context import Variant
from sim.scenario.analysis.system.origins import origin_of
from sim.scenario.analysis.system_summary import ProbeSummary
from sim.systems.registries.consul import Consul
from sim.systems.registries.dns import Dns
from sim.systems.registries.kubernetes import Kubernetes

HEALTH_CHECK = "health check"


class _Check(NamedTuple):
    """The settings that all probes have. `endpoint` is empty for `health`, and None if a probe sends no request."""

    endpoint: str | None
    period_s: float
    timeout_s: float
    failures: int


def describe_probes(variant: Variant) -> Iterator[ProbeSummary]:
    """Yield the probes of registries and kubelets. Callers run health checks only if the scenario asks for them."""
    registries = {name: directory for directory in variant.model.directories for name in directory.services}
    for service, *_ in variant.shards.values():
        if service.name in registries:
            yield from _registry_probes(variant, service, registries[service.name])
        for kind, probe in service.probes.items():
            check = _Check(probe.endpoint, probe.period_s, probe.timeout_s, probe.failures)
            yield _summary(variant, service, kind, check, _origin(variant, service, f"{kind}_probe"))


def _registry_probes(variant: Variant, service: Service, registry: Directory) -> Iterator[ProbeSummary]:
    match registry.settings:
        case Kubernetes() as kubernetes if service.readiness != UNPROBED:
            probe = kubernetes.readiness_of(service.readiness)
            check = _Check(probe.endpoint, probe.period_s, probe.timeout_s, probe.failures)
            origin = "" if probe == Kubernetes().readiness_of(None) else "registry"
            if service.readiness:
                origin = _origin(variant, service, "readiness_probe")
            yield _summary(variant, service, "readiness", check, origin)
        case Consul(sends_probes=True) as consul:
            check = _consul_check(consul)
            yield _summary(
                variant, service, HEALTH_CHECK, check, "" if check == _consul_check(Consul()) else "registry"
            )
        case Dns(health=health) if health is not None:
            check = _Check(health.endpoint, health.interval_s, health.timeout_s, health.fall)
            yield _summary(variant, service, HEALTH_CHECK, check, "registry" if _names_health(variant, service) else "")


def _consul_check(consul: Consul) -> _Check:
    return _Check("", consul.interval_s, consul.timeout_s, max(consul.failures_before_critical, 1))


def _names_health(variant: Variant, service: Service) -> bool:
    """Return whether the scenario gives a DNS its `health`. That of a service which users enter has one by default."""
    own = variant.form.services[service.name].given.get("registry")
    written = own if isinstance(own, Mapping) else variant.form.given.get("registry")
    return isinstance(written, Mapping) and any("health" in (keys or ()) for keys in written.values())


def _origin(variant: Variant, service: Service, key: str) -> str:
    return origin_of(variant.form.services[service.name].given, (key,), key)


def _summary(variant: Variant, service: Service, kind: str, check: _Check, origin: str) -> ProbeSummary:
    endpoint = None if check.endpoint is None else check.endpoint or HEALTH
    return ProbeSummary(
        service=variant.written_name(service.name),
        kind=kind,
        origin=origin,
        endpoint=endpoint,
        has_default_handler=endpoint is not None and all(one.name != endpoint for one in service.endpoints),
        period_s=check.period_s,
        timeout_s=check.timeout_s,
        failures=check.failures,
    )
