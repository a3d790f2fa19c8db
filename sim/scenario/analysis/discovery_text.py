"""Describe service discovery in sentences: registries, stores and health checks."""

from collections.abc import Iterator

from sim.core.names import strip_source_prefix
from sim.core.numbers import format_configured_duration
from sim.core.words import listed
from sim.model import Directory, Model
from sim.scenario.analysis import words
from sim.systems.registries.health import HealthChecks
from sim.systems.registries.health_watch import HealthCheckTarget


def describe_discovery(model: Model) -> Iterator[str]:
    """Yield a sentence for each registry, store and health-checked pair of caller and service; none if all is
    static."""
    node_of = {instance.name: instance.node for service in model.services for instance in service.instances}
    for directory in model.directories:
        yield _describe_directory(directory, node_of)
    found = {service for directory in model.directories for service in (*directory.services, directory.name)}
    for component in model.components:
        if isinstance(component, HealthChecks):
            yield from (_describe_health_check(watch) for watch in component.watches)
    called = {target.service for source in model.sources for target in source.targets}
    rest = [s.name for s in model.services if s.endpoints and s.name not in found and s.name in called]
    if rest and any(directory.services for directory in model.directories):
        yield f"{listed(rest)}: all clients have a static list of all instances."


def _describe_directory(directory: Directory, node_of: dict[str, str]) -> str:
    kind = f"{directory.kind}@{directory.version}" if directory.version else directory.kind
    name = kind if directory.name == directory.kind else f"{directory.name} ({kind})"
    members = words.compact_name_list(directory.members)
    nodes = words.compact_name_list(list(dict.fromkeys(node_of[member] for member in directory.members)))
    if not directory.services:
        return f"{name}: {directory.keeps} are kept by {members}, on {nodes}."
    verb = "are" if len(directory.services) > 1 else "is"
    through = f"{members}, on {nodes}" if directory.members else "it"
    return f"{name}: {listed(directory.services)} {verb} found through {through}."


def _describe_health_check(watch: HealthCheckTarget) -> str:
    check = watch.check
    client = strip_source_prefix(watch.client)
    how = f"requests {watch.service}.{check.endpoint}" if check.endpoint else f"connects to {watch.service}"
    times = (
        f"every {format_configured_duration(check.interval_s)}, "
        f"for at most {format_configured_duration(check.timeout_s)}"
    )
    return f"{check.system}: {client} {how} {times}; marked down after {check.fall}, up after {check.rise}."
