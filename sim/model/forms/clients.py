"""Scenario syntax of client transports and health checks (`sim.model.policies.clients`)."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any

from sim.core.parameters import Parameter
from sim.model import HealthCheck, Ideal, Tcp, Transport, Udp
from sim.model.forms.base import MistakeError, inside, read_named_kind, resolve_name, show, unknown
from sim.model.forms.fields import custom_parser_metadata, parameter_field
from sim.model.forms.parameters import READERS, ValueReader, read_parameters
from sim.model.forms.schemas import Schema, named_schema, shared_schema
from sim.model.forms.settings import read_settings, settings_schema_reference
from sim.model.forms.spellings import means_disabled

TRANSPORTS: dict[str, type[Transport]] = {"ideal": Ideal, "udp": Udp, **dict.fromkeys(Tcp.versions, Tcp)}
"""Transport classes by name, including the TCP presets of real clients."""
HAS_VARIABLE_INTERVAL = ("haproxy@2.6",)
"""Names of the health check presets that probe at different intervals while a server is changing state or is down."""
_ENVOY_KEYS = ("unhealthy_edge_interval", "healthy_edge_interval", "interval_jitter", "panic")


def _read_transport(name: str, given: Mapping[str, Any]) -> Transport:
    name = resolve_name(name, TRANSPORTS)
    if name not in TRANSPORTS:
        raise MistakeError(unknown("transport", name, TRANSPORTS))
    kind = TRANSPORTS[name]
    return read_settings(kind, given, None, name if kind is Tcp else "")


def _read_health(rule: Parameter, value: Any, folder: Path | None) -> HealthCheck | None:
    """Read a health check: `none`, a system's name, or that name with settings."""
    if means_disabled(value):
        return None
    if isinstance(value, Mapping) and (keys := [key for key in value if key in HealthCheck.parameters]):
        example = f"{{{next(iter(HealthCheck.versions))}: {{{keys[0]}: {show(value[keys[0]])}}}}}"
        raise MistakeError(f"got settings without the name of a health check; write e.g. {example}")
    return read_named_kind(value, "none, or one kind of health check, such as haproxy@2.6", _read_health_check)


def _read_health_check(name: str, given: Mapping[str, Any]) -> HealthCheck:
    name = resolve_name(name, HealthCheck.versions)
    if name not in HealthCheck.versions:
        raise MistakeError(unknown("system that probes", name, HealthCheck.versions))
    values = read_parameters(HealthCheck.parameters, given, None)
    for key in given:
        if problem := _why_system_lacks(name, key):
            with inside(key):
                raise MistakeError(f"got {show(given[key])}, but {name} {problem}")
    return HealthCheck.made(name, values, system=name)


def _why_system_lacks(name: str, key: str) -> str:
    """Return why a key does not apply to the health checks of a system, with advice; empty if it applies."""
    if name == "envoy":
        advice = "write unhealthy_edge_interval or healthy_edge_interval"
        return f"has one such interval for each direction; {advice}" if key == "fast_interval" else ""
    if key in _ENVOY_KEYS:
        return "has no such setting; remove it, or select envoy"
    if key in ("fast_interval", "down_interval") and name not in HAS_VARIABLE_INTERVAL:
        return "has a single probe interval; write interval: 2s"
    return ""


def _health_schema() -> Schema:
    return named_schema(dict.fromkeys(HealthCheck.versions, settings_schema_reference(HealthCheck)), "none")


READERS["health"] = ValueReader("haproxy@2.6", _read_health, lambda rule: shared_schema("Health", _health_schema))
HealthField = Annotated[HealthCheck | None, *parameter_field(Parameter("health"))]
TransportField = Annotated[
    Transport,
    *custom_parser_metadata(
        lambda value: read_named_kind(value, "one transport such as tcp", _read_transport),
        shared_schema(
            "Transport",
            lambda: named_schema({name: settings_schema_reference(kind) for name, kind in TRANSPORTS.items()}),
        ),
    ),
]
