"""Read Compose files and Swarm stacks. Source: the Compose specification (2025)."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar

from sim.core.errors import DsimError
from sim.core.units import format_duration
from sim.core.words import first_few, listed
from sim.importers.known import Fact, ServiceLink, SharedHost, SystemFacts, SystemPart
from sim.importers.manifests.calls import HostResolver, infer_links, links_to_own_stores, parse_manifest_duration
from sim.importers.manifests.compose_files import ComposeFiles, merge_maps
from sim.importers.manifests.containers import Container, Variable, describe_container, runs_nginx
from sim.importers.manifests.documents import ManifestMap, file_label, read_manifest_text
from sim.importers.manifests.mounts import mounted_files, unmounted_files
from sim.importers.manifests.nginx import nginx_links
from sim.importers.manifests.variables import interpolate, read_variables

Value = TypeVar("Value")
SWARM_KEYS = ("placement", "update_config", "endpoint_mode", "rollback_config", "mode")
"""Keys of a Compose file's `deploy` section that only Docker Swarm reads."""
RUNS_ONCE = re.compile(r"(.*[-_])?(init|migrate|migrations?|seed|seeder|setup|tests?)|(init|migrate|seed)[-_].*")
IS_NOT_CALLED = re.compile(r"(.*[-_])?(consumer|worker)s?")
"""Names of services that pull their work. A `depends_on` on one only orders the startup, and implies no call."""


def read_compose(files: Sequence[tuple[Path, ManifestMap]], nginx: Sequence[Path] = ()) -> SystemFacts:
    """Read Compose files. Later files override earlier ones; `.env` is read from the first one's folder. Raises:
    DsimError.

    `nginx` are configuration files that the user named; they are read as if the nginx service mounted them.
    """
    return _ComposeReader(files, nginx).known


class _ComposeReader:
    def __init__(self, files: Sequence[tuple[Path, ManifestMap]], nginx: Sequence[Path]) -> None:
        self.known = SystemFacts()
        self.files = ComposeFiles(self.known.notes)
        everything = self.files.services(files)
        self.services = {name: service for name, service in everything.items() if isinstance(service, ManifestMap)}
        self.outer = read_variables(files[0][0].parent / ".env", {})
        self.values = {name: variable.value or "" for name, variable in self.outer.items()}
        self.unknown: dict[str, None] = {}
        """Variables without a value that are used where a number is needed."""
        self.hosts: dict[str, SharedHost] = {}
        containers = {name: self._read_container(service) for name, service in self.services.items()}
        self.is_swarm = any(key in service.map("deploy") for service in self.services.values() for key in SWARM_KEYS)
        self.heals = self.is_swarm or any(container.product == "autoheal" for container in containers.values())
        self.once = self._one_off_services()
        for name, service in self.services.items():
            self.known.parts[name] = self._service_part(name, service, everything.where(name), containers[name])
        self._mount_nginx(files, containers, nginx)
        self.names = self._join_brokers(containers)
        aliases = {host: part.name for part in self.known.parts.values() for host in part.also}
        hosts = HostResolver(self.known.parts, aliases | self.names)
        for name, part in self.known.parts.items():
            guessed = infer_links(part, containers[name], hosts, self._startup_dependencies(self.services[name]))
            proxied = nginx_links(part, containers[name], hosts, self.known.notes, resolves_replicas=True)
            if part.role == "proxy" and proxied:
                guessed = []
            self.known.links += {link.callee: link for link in (*guessed, *proxied)}.values()
        self.known.links += links_to_own_stores(self.known.parts, self.known.links)
        self._add_traefik_links(containers)
        self.known.read.append(f"{len(self.services)} Compose service{'' if len(self.services) == 1 else 's'}")
        if self.unknown:
            text = (
                f"No value of {listed(first_few(list(self.unknown), 5))} is known, "
                f"so the settings that use it were left out."
            )
            self.known.warnings.append(f"{text} Write it into .env, beside {files[0][0].name}.")

    def _mount_nginx(
        self, files: Sequence[tuple[Path, ManifestMap]], containers: dict[str, Container], named: Sequence[Path]
    ) -> None:
        """Give each container the texts of its nginx configuration."""
        configs = ManifestMap()
        for _, document in files:
            configs = merge_maps(configs, document.map("configs"))
        paths = {
            name: list(mounted_files(service, configs, self.files.folders, self._interpolate_text))
            for name, service in self.services.items()
        }
        proxies = [name for name, container in containers.items() if runs_nginx(self.known.parts[name], container)]
        mounted = {path.resolve() for found in paths.values() for path in found}
        if others := [path for path in named if path.resolve() not in mounted]:
            if len(proxies) != 1:
                raise DsimError(
                    f"{others[0]}: is an nginx configuration that no service mounts, and {len(proxies)} services run "
                    "nginx; add it to the volumes of its service"
                )
            paths[proxies[0]] = [
                path for path in named if path in others or path.resolve() in map(Path.resolve, paths[proxies[0]])
            ]
        for name in proxies:
            paths[name] = paths[name] or unmounted_files(self.services[name], files[0][0].parent, len(proxies) == 1)
        for name, found in paths.items():
            for path in found:
                if path.is_file():
                    containers[name].files.append((read_manifest_text(path), file_label(path)))
                else:
                    self.known.notes.append(f"{name} mounts {path.name}, which is not there, so calls may be missing.")

    def _join_brokers(self, containers: dict[str, Container]) -> dict[str, str]:
        """Merge brokers such as `kafka-1` and `kafka-2` into one cluster. Return the part name of each service."""
        names, firsts = {name: name for name in self.services}, dict[tuple[str, str], SystemPart]()
        for part in [candidate for candidate in self.known.parts.values() if candidate.role == "broker"]:
            first = firsts.setdefault((part.name.rstrip("-_0123456789"), containers[part.name].image), part)
            if first is not part:
                count = sum(
                    broker.keys["instances"].value if "instances" in broker.keys else 1 for broker in (first, part)
                )
                first.keys["instances"] = Fact(count, f"{first.origin} and the similarly named brokers")
                first.also += [part.name, *part.also]
                names[self.known.parts.pop(part.name).name] = first.name
        return names

    def _interpolate_text(self, text: str) -> str:
        return interpolate(text, self.values, [])

    def _value(self, mapping: ManifestMap, key: str, read: Callable[[str], Value | None], needed: str) -> Value | None:
        """Parse the value of a key. Return None if it is absent or uses a variable without a value. Raises:
        DsimError."""
        missing: list[str] = []
        text = interpolate(mapping.text(key), self.values, missing).strip()
        self.unknown |= dict.fromkeys(missing)
        if missing or mapping.get(key) is None:
            return None
        if (found := read(text)) is None:
            raise DsimError(f"{mapping.where(key)}: {key} must be {needed}")
        return found

    def _count(self, mapping: ManifestMap, key: str) -> int | None:
        return self._value(
            mapping, key, lambda text: int(text) if re.fullmatch("[0-9]{1,5}", text) else None, "a number"
        )

    def _read_duration(self, mapping: ManifestMap, key: str, default_s: float) -> str:
        return format_duration(self._value(mapping, key, parse_manifest_duration, "a time, such as 1m30s") or default_s)

    def _read_container(self, service: ManifestMap) -> Container:
        command = self._interpolate_text(" ".join((*service.texts("entrypoint"), *service.texts("command"))))
        where = service.where(next((key for key in ("command", "entrypoint") if key in service), "image"))
        found = Container(self._interpolate_text(service.text("image")), " ".join(command.split()), where)
        for item in service.list("env_file"):
            name = self._interpolate_text(
                item.text("path") if isinstance(item, ManifestMap) else item if isinstance(item, str) else ""
            )
            folder = self.files.folders[service.places["env_file"][0]]
            found.variables |= read_variables(folder / name, self.values)
            note = f"The env_file {Path(name).name} is not there, so calls and settings may be missing."
            if not (folder / name).is_file() and note not in self.known.notes:
                self.known.notes.append(note)
        given = service.map("environment")
        for name, value in given.items():
            own = Variable(self._interpolate_text(value) or None if isinstance(value, str) else None, given.where(name))
            found.variables[name] = self.outer.get(name, own) if value is None else own
        return found

    def _one_off_services(self) -> set[str]:
        waits = [service.map("depends_on") for service in self.services.values()]
        ended = {
            name
            for dependencies in waits
            for name in dependencies
            if "completed" in dependencies.map(name).text("condition")
        }
        return ended | {name for name in self.services if RUNS_ONCE.fullmatch(name)}

    def _service_part(self, name: str, service: ManifestMap, where: str, container: Container) -> SystemPart:
        part, deploy = SystemPart(name, where, is_entry=bool(service.list("ports"))), service.map("deploy")
        networks = service.map("networks")
        aliases = [alias for network in networks for alias in networks.map(network).texts("aliases")]
        part.also = [
            text
            for alias in (service.text("container_name"), service.text("hostname"), *aliases)
            if (text := self._interpolate_text(alias))
        ]
        mapping, key = (deploy, "replicas") if deploy.text("replicas") else (service, "scale")
        count = self._count(mapping, key)
        if count or key not in mapping:
            part.keys["instances"] = Fact(count or 1, mapping.where(key) if count else f"{where} has no replicas")
        describe_container(part, container, needs_others=bool(service.map("depends_on")))
        if deploy.text("mode") == "global":
            part.remarks.append("runs once on each node: enter the number of nodes")
        profiles = {self._interpolate_text(profile) for profile in service.texts("profiles")} - {""}
        is_off = profiles and not profiles & {"*", *self.values.get("COMPOSE_PROFILES", "").split(",")}
        if count == 0 or is_off or name in self.once:
            part.role = "tool"
        self._read_resources(part, service)
        part.host = self._shared_host(service)
        self._add_lifecycle(part, service)
        return part

    def _read_resources(self, part: SystemPart, service: ManifestMap) -> None:
        limits, reserved = (service.map("deploy", "resources", key) for key in ("limits", "reservations"))
        mapping = limits if "cpus" in limits else service
        limit, request = (
            self._value(place, "cpus", _parse_cores, "a number of cores") for place in (mapping, reserved)
        )
        key = "cpus" if limit else "cpu_quota"
        if not limit and service.text(key) != "-1" and (quota := self._value(service, key, _parse_integer, "a number")):
            mapping, limit = (
                service,
                round(quota / (self._value(service, "cpu_period", _parse_integer, "a number") or 100_000), 3),
            )
        place = mapping.where(key) if limit else reserved.where("cpus")
        if cores := {key: value for key, value in (("request", request), ("limit", limit)) if value}:
            part.keys["cores"] = Fact(cores, place)
        mapping, key = (limits, "memory") if "memory" in limits else (service, "mem_limit")
        if size := self._value(mapping, key, _parse_bytes, "a size, such as 300M"):
            part.keys["memory"] = Fact({"limit": f"{size / 2**20:.10g}MiB"}, mapping.where(key))

    def _shared_host(self, service: ManifestMap) -> SharedHost | None:
        """Return the cores that a service runs on: those of its `cpuset`, or else the machine of all containers."""
        if not service.text("cpuset"):
            return None if self.is_swarm else SharedHost("host", "Compose runs all containers on one machine")
        cpus = self._value(service, "cpuset", _cpu_numbers, "CPU numbers, such as 0-3 or 0,1")
        if not cpus:
            return None
        name = "cpus-" + "-".join(map(str, cpus))
        return self.hosts.setdefault(name, SharedHost(name, f"{service.where('cpuset')} cpuset", len(cpus)))

    def _add_lifecycle(self, part: SystemPart, service: ManifestMap) -> None:
        if "stop_grace_period" in service:
            grace = self._read_duration(service, "stop_grace_period", 10.0)
            part.keys["stop"] = Fact({"grace": grace}, service.where("stop_grace_period"))
        check = service.map("healthcheck")
        if check and check.text("disable").lower() != "true" and check.texts("test")[:1] != ("NONE",):
            probe: dict[str, Any] = {"period": self._read_duration(check, "interval", 30.0)}
            probe |= {
                "timeout": self._read_duration(check, "timeout", 30.0),
                "failures": self._count(check, "retries") or 3,
            }
            probe |= (
                {"initial_delay": self._read_duration(check, "start_period", 0.0)} if "start_period" in check else {}
            )
            if self.heals:
                why = (
                    f"{service.where('healthcheck')}: {'Swarm' if self.is_swarm else 'autoheal'} restarts "
                    f"containers that fail it"
                )
                part.keys["liveness_probe"] = Fact(probe, why)
            else:
                part.remarks.append(
                    f"its health check every {probe['period']} triggers no restart: only Docker Swarm restarts"
                )
        update = service.map("deploy", "update_config")
        if step := (self._count(update, "parallelism") or 1) if update else 0:
            surge, unavailable = (step, 0) if update.text("order") == "start-first" else (0, step)
            part.rollout = Fact({"kubernetes": {"surge": surge, "unavailable": unavailable}}, update.where())

    def _startup_dependencies(self, service: ManifestMap) -> dict[str, str]:
        """Return the services that a service waits for at startup, each with its evidence."""
        awaited = (name for name in service.map("depends_on") if not IS_NOT_CALLED.fullmatch(name))
        named = {name: f"{service.where('depends_on')} depends_on" for name in awaited}
        named |= {text.partition(":")[0]: f"{service.where('links')} links" for text in service.texts("links")}
        return {self.names[name]: why for name, why in named.items() if name in self.services}

    def _add_traefik_links(self, containers: dict[str, Container]) -> None:
        """Add links from a Traefik proxy to the services that have its labels."""
        proxy = next((name for name, container in containers.items() if container.product == "traefik"), None)
        for name, service in self.services.items() if proxy else ():
            labels = service.map("labels") or service.map("deploy", "labels")
            texts = [*labels, *service.map("deploy").texts("labels")]
            is_routed = any(text.startswith("traefik.") for text in texts) and labels.text("traefik.enable") != "false"
            if proxy and name != proxy and is_routed:
                self.known.links.append(ServiceLink(proxy, self.names[name], f"{service.where('labels')} its labels"))


def _parse_integer(text: str) -> int | None:
    return int(text) if re.fullmatch("[0-9]{1,9}", text) else None


def _cpu_numbers(text: str) -> list[int] | None:
    """Return the sorted CPUs of a list such as `0-2,5`, or None if the text is not such a list."""
    cpus: set[int] = set()
    for item in text.split(","):
        bounds = re.fullmatch(r"\s*([0-9]{1,4})(?:-([0-9]{1,4}))?\s*", item)
        if not bounds or int(bounds[2] or bounds[1]) < int(bounds[1]):
            return None
        cpus.update(range(int(bounds[1]), int(bounds[2] or bounds[1]) + 1))
    return sorted(cpus)


def _parse_cores(text: str) -> float | None:
    return float(text) if re.fullmatch(r"[0-9]{1,4}\.?[0-9]*|\.[0-9]+", text) else None


def _parse_bytes(text: str) -> float | None:
    """Parse a size in Docker's units, which are powers of 1024."""
    found = re.fullmatch(r"([0-9]{1,15}(?:\.[0-9]+)?) ?([kmgt]?)i?b?", text.lower())
    return found and float(found[1]) * 1024.0 ** " kmgt".index(found[2] or " ")
