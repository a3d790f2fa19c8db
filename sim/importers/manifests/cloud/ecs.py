"""Read Amazon ECS task definitions, and the service definitions that give their number of tasks.

Each container becomes a service. A task's `cpu` is a limit, a container's only a weight; 1,024 units are one core.
Source: `RegisterTaskDefinition`, `ContainerDefinition` and `ContainerDependency` in botocore 1.45.
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.importers.command_lines import Variable, join_arguments, one_line_command
from sim.importers.known import Fact, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.builds.project_folders import ProjectFolders
from sim.importers.manifests.calls.calls import address_stem
from sim.importers.manifests.calls.dependencies import add_expected_addresses
from sim.importers.manifests.cloud.ecs_scaling import add_autoscaler
from sim.importers.manifests.cloud.workloads import Workloads, positive_integer, present_keys
from sim.importers.manifests.kubernetes.pods import SIDECARS
from sim.importers.manifests.proxies.nginx import PASSES
from sim.importers.manifests.roles.containers import Container, is_store_image, is_tool
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, parse_documents, read_manifest_text

_PLACEHOLDER = re.compile(r"\$\{[^{}]*\}|\{\{[^{}]*\}\}|<[\w -]+>|\$[A-Z_]+")
_STRING_OR_PLACEHOLDER = re.compile(rf'("(?:[^"\\\n]|\\.)*")|(//.*)|{_PLACEHOLDER.pattern}')
_LISTS = ("environment", "secrets", "portMappings", "dependsOn")
_NOT_READ = ("healthCheck", "ulimits", "environmentFiles", "stopTimeout")


def is_ecs(head: str) -> bool:
    start, keys = _without_preamble(head).lstrip()[:1], set(re.findall(r'"(\w+)"\s*:', head))
    is_containers = start == "[" and "image" in keys and bool(keys & {"portMappings", "essential"})
    return is_containers or (
        start == "{"
        and (
            bool(keys & {"containerDefinitions", "ScalableTargets", "ScalingPolicies"})
            or keys >= {"taskDefinition", "desiredCount"}
        )
    )


def _without_preamble(text: str) -> str:
    """Blank out the lines that are a comment or a Markdown fence."""
    return re.sub(r"(?m)^[ \t]*(?://|#|```).*", "", text)


def parse_definitions(text: str, label: str) -> list[ManifestMap]:
    """Parse JSON that may be a template, have comments, or be only a list of containers. Raises: DsimError."""
    text = (
        _STRING_OR_PLACEHOLDER.sub(lambda found: found[1] or ("" if found[2] else "$UNKNOWN"), _without_preamble(text))
        .expandtabs(2)
        .replace("\\/", "/")
    )
    try:
        return parse_documents(f'{{"containerDefinitions": {text}}}' if text.lstrip().startswith("[") else text, label)
    except DsimError as error:
        raise DsimError(str(error).replace("valid YAML", "valid JSON")) from None


def read_ecs(files: Sequence[Path]) -> SystemFacts:
    """Return the containers of ECS task definitions. Raises: DsimError."""
    documents = [found for file in files for found in parse_definitions(read_manifest_text(file), file_label(file))]
    services = {
        _family(service.text("taskDefinition")): service
        for document in documents
        for service in (document, *document.maps("services"))
        if service.text("taskDefinition")
    }
    workloads, families, tasks = Workloads(), list[str](), dict[str, list[SystemPart]]()
    workloads.project = ProjectFolders(files)
    entries = [entry for document in documents for entry in document.maps("taskDefinitions") or [document]]
    definitions = [entry.map("taskDefinition") or entry for entry in entries]
    containers = [entry for task in definitions for entry in task.maps("containerDefinitions")]
    workloads.project.set_workloads((entry.text("name"), entry.text("image")) for entry in containers)
    for task in definitions:
        if (family := _distinct_family(task, definitions)) in families:
            workloads.known.notes.append(f"Left out: {task.file}, a second definition of its task family.")
        elif task.maps("containerDefinitions"):
            families.append(family)
            service = services.get(family, ManifestMap())
            count = positive_integer(service, "desiredCount", service.where("desiredCount"))
            parts = tasks[service.text("serviceName") or family] = list(add_task(workloads, task, count).values())
            for part in parts:
                part.unknown_settings += [] if count else present_keys(service, ["desiredCount"])
                if part.listens:  # A mapped port counts only if no other service calls it.
                    part.is_entry, part.entry_evidence = True, f"{part.origin} portMappings"
                    part.is_loopback_only = not any(
                        target.text("containerName") in part.also for target in service.maps("loadBalancers")
                    )
    if not families:
        raise DsimError(f"{files[0]}: has no containers; add the output of `aws ecs describe-task-definition`")
    workloads.known.notes += [
        f"Not read: {service.where('taskDefinition')}, a service that matches no single task definition."
        for family, service in services.items()
        if family not in families
    ]
    workloads.known.notes += _add_autoscalers(documents, tasks)
    return workloads.finish(f"{len(families)} ECS task definition{'' if len(families) == 1 else 's'}")


def _add_autoscalers(documents: Sequence[ManifestMap], tasks: Mapping[str, list[SystemPart]]) -> list[str]:
    """Apply the output of `describe-scalable-targets` and `describe-scaling-policies`, and return notes."""
    policies = [policy for document in documents for policy in document.maps("ScalingPolicies")]
    targets = {
        target.text("ResourceId"): target for document in documents for target in document.maps("ScalableTargets")
    }
    notes = [
        f"Not read: {policy.where()}, a scaling policy without its scalable target."
        for policy in policies
        if policy.text("ResourceId") not in targets
    ]
    for identifier, target in targets.items():
        if parts := tasks.get(identifier.rpartition("/")[2]):
            own = [policy for policy in policies if policy.text("ResourceId") == identifier]
            notes += add_autoscaler(parts, target, own, target.where())
        else:
            notes.append(f"Not read: {target.where()}, which scales a service that is not in these files.")
    return notes


def _distinct_family(task: ManifestMap, tasks: Sequence[ManifestMap]) -> str:
    """Return a task's family. Templates that have the same placeholder for it are told apart by their containers."""
    family = task.text("family")
    if _PLACEHOLDER.fullmatch(family) and any(other is not task and other.text("family") == family for other in tasks):
        return " ".join(entry.text("name") for entry in task.maps("containerDefinitions"))
    return family or task.file


def _family(reference: str) -> str:
    return reference.rpartition("/")[2].partition(":")[0]


def add_task(workloads: Workloads, task: ManifestMap, instances: Fact | None) -> dict[str, SystemPart]:
    """Add the containers of a task, and return those that keep running, by their names in the task."""
    definitions = {entry.text("name"): entry for entry in task.maps("containerDefinitions")}
    one_off = {
        other.text("containerName")
        for entry in definitions.values()
        for other in entry.maps("dependsOn")
        if other.text("condition") in ("COMPLETE", "SUCCESS")
    }
    parts: dict[str, SystemPart] = {}
    for name, entry in definitions.items():
        is_usable = name and name not in workloads.known.parts and not _PLACEHOLDER.search(name)
        part = _add_container(workloads, name if is_usable else task.text("family") or name, entry, instances)
        part.role = "tool" if name in one_off else part.role
        parts |= {name: part} if part.role != "tool" else {}
    for name in _sidecars(parts):
        parts.pop(name).role = "tool"
    for name, part in parts.items():
        part.also += [task.text("family")] if len(parts) == 1 and task.text("family") else []
        _add_resources(part, definitions[name], task, is_shared=len(parts) > 1)
        _link_within_task(workloads, name, parts, definitions)
        if unread := [key for key in _NOT_READ if definitions[name].get(key)]:
            workloads.known.notes.append(f"Not read: {listed(unread)} of {part.name}.")
    return parts


def _sidecars(parts: Mapping[str, SystemPart]) -> list[str]:
    """Return the containers that are named like sidecars, if the task has another server."""
    servers = [name for name, part in parts.items() if part.role == "service" and not part.consumer]
    sidecars = list(filter(SIDECARS.fullmatch, servers))
    return sidecars if len(sidecars) < len(servers) else []


def _add_container(workloads: Workloads, name: str, entry: ManifestMap, instances: Fact | None) -> SystemPart:
    container = _container(entry)
    if not is_store_image(container) and not is_tool(container, name):
        workloads.project.complete(name, container)
        if entry.list("environmentFiles"):
            add_expected_addresses(container, container.drivers or {})
    part = workloads.add_container(name, container, instances)
    part.ports = [port.text("containerPort") for port in entry.maps("portMappings")]
    part.unknown_settings += present_keys(entry, [key for key in _LISTS if entry.texts(key) or entry.map(key)])
    part.listens |= bool(entry.list("portMappings"))
    return part


def _serves_only_files(container: Container) -> bool:
    """Return whether a container is a front end whose nginx passes no requests on."""
    has_routes = any(directive in text for text, _ in container.files for directive in PASSES)
    return "nginx" in container.base_image and "nginx" not in container.image and not has_routes


def _container(entry: ManifestMap) -> Container:
    variables = {
        item.text("name"): Variable(
            None if "value" not in item or _PLACEHOLDER.match(item.text("value")) else item.text("value"), item.where()
        )
        for item in (*entry.maps("environment"), *entry.maps("secrets"))
    }
    command = one_line_command(join_arguments((*entry.texts("entryPoint"), *entry.texts("command"))))
    container = Container(entry.text("image"), command, entry.where("name"), variables)
    container.has_entrypoint, container.has_arguments = bool(entry.texts("entryPoint")), bool(entry.texts("command"))
    container.lacks_variables = bool(entry.list("environmentFiles"))
    return container


def _add_resources(part: SystemPart, entry: ManifestMap, task: ManifestMap, *, is_shared: bool) -> None:
    for owner in (task, entry):
        invalid = [key for key in ("cpu", "memory") if not _units(owner.text(key)) and owner.text(key) != "0"]
        part.unknown_settings += present_keys(owner, invalid)
    limit, request = _units(task.text("cpu")), _units(entry.text("cpu"))
    if cores := {key: round(units / 1024, 3) for key, units in (("request", request), ("limit", limit)) if units}:
        why = f"{(task if limit else entry).where('cpu')} cpu"
        part.keys["cores"] = Fact(cores, why)
        part.remarks += ["it shares its task's CPU limit with other containers"] if limit and is_shared else []
    owner = entry if _units(entry.text("memory")) else task
    if size := _units(owner.text("memory")):
        part.keys["memory"] = Fact({"limit": f"{size:g}MiB"}, f"{owner.where('memory')} memory")


def _units(text: str) -> float:
    """Return CPU units or MiB, also from `0.5 vCPU` or `2 GB`; 0 if the text is not a size."""
    found = re.fullmatch(r"([0-9]{0,6}\.?[0-9]{1,6}) ?(vcpu|gb)?", text.lower())
    return float(found[1]) * (1024 if found[2] else 1) if found else 0.0


def _link_within_task(
    workloads: Workloads, name: str, parts: Mapping[str, SystemPart], definitions: Mapping[str, ManifestMap]
) -> None:
    """Link a container to those that it reaches by `links` or on localhost, and a proxy to the task's servers."""
    part, entry = parts[name], definitions[name]
    values = " ".join(
        item.text("value") for item in entry.maps("environment") if address_stem(item.text("name")) is not None
    )
    ports = re.findall(r"(?:localhost|127\.0\.0\.1):(\d+)", values)
    linked = {text.partition(":")[0] for text in entry.texts("links")}
    awaited = {other.text("containerName") for other in entry.maps("dependsOn")}
    is_proxy = part.role == "proxy" and not _serves_only_files(workloads.containers[part.name])
    for other, callee in parts.items():
        is_addressed = any(port.text("containerPort") in ports for port in definitions[other].maps("portMappings"))
        is_backend = is_proxy and callee.role == "service" and not (callee.consumer or callee.background or linked)
        if other != name and (other in linked or is_addressed or is_backend):
            workloads.link(part, callee, f"{entry.where()} in the same task")
        elif other in awaited:
            workloads.known.links.append(
                ServiceLink(part.name, callee.name, entry.where("dependsOn"), is_doubtful=True)
            )
