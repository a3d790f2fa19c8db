"""Read Compose files and Swarm stacks. Source: the Compose specification (2025)."""

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import listed, truncate_names
from sim.importers.command_lines import (
    Variable,
    expand_shell_variables,
    join_arguments,
    one_line_command,
    short_image_name,
)
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.manifests.builds.compose_builds import BuildReader, add_settings_files, apply_build
from sim.importers.manifests.builds.compose_sources import (
    add_driver_evidence,
    add_source_code,
    own_folder,
    template_stores,
    with_folder,
)
from sim.importers.manifests.builds.image_builds import add_nginx_build
from sim.importers.manifests.builds.mounts import bind_mounts, configuration_files, copied_files, usual_nginx_file
from sim.importers.manifests.builds.project_folders import ProjectFolders
from sim.importers.manifests.calls.code_links import (
    add_required_stores,
    drop_unread_variables,
    mark_unique_variables,
)
from sim.importers.manifests.calls.dependencies import is_application_folder
from sim.importers.manifests.calls.store_addresses import guess_store_product, is_database
from sim.importers.manifests.compose.keys import unread_keys_note
from sim.importers.manifests.compose.links import ComposeLinker
from sim.importers.manifests.compose.settings import ServiceSettingsReader
from sim.importers.manifests.proxies.nginx import root_hosts
from sim.importers.manifests.proxies.proxy_labels import add_label_routes
from sim.importers.manifests.roles.address_origins import AddressOrigin
from sim.importers.manifests.roles.application_files import read_application_files, read_env_files
from sim.importers.manifests.roles.containers import (
    Container,
    describe_container,
    is_store_image,
    is_tool,
    promote_proxied_tools,
    runs_nginx,
)
from sim.importers.manifests.roles.limit_files import add_limit_files
from sim.importers.manifests.syntax.compose_files import ComposeFiles, unread_override_notes
from sim.importers.manifests.syntax.dockerfiles import default_dockerfile
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, read_manifest_text
from sim.importers.manifests.syntax.unknown_numbers import UNSET, keep_unset_options
from sim.importers.manifests.syntax.variables import interpolate, read_variables
from sim.importers.products import product_pattern

SWARM_KEYS = ("placement", "update_config", "endpoint_mode", "rollback_config", "mode")
"""Keys of a Compose file's `deploy` section that only Docker Swarm reads."""
RUNS_ONCE = re.compile(r"(.*[-_])?(init|migrate|migrations?|seed|seeder|setup|tests?|e2e)|(init|migrate|seed)[-_].*")
_MODULE_PARENTS = (".", "services", "apps")
_LOOPBACK = re.compile(r"127\.|localhost|\[?::1\b")


def read_compose(
    files: Sequence[tuple[Path, ManifestMap]], nginx: Sequence[Path] = (), limit_files: Sequence[Path] = ()
) -> SystemFacts:
    """Read Compose files. Later files override earlier ones; `.env` is read from the first one's folder. Raises:
    DsimError.

    `nginx` are configuration files that the user named; they are read as if the nginx service mounted them.
    `limit_files` are those of other programs, such as `www.conf`.
    """
    return _ComposeReader(files, nginx, limit_files).known


class _ComposeReader:
    def __init__(
        self, files: Sequence[tuple[Path, ManifestMap]], nginx: Sequence[Path], limit_files: Sequence[Path]
    ) -> None:
        self.known = SystemFacts()
        self.files = ComposeFiles(self.known.notes)
        everything = self.files.services(files)
        self.folder = self.files.folder_of(files[0][1], "services")
        self.services = {name: service for name, service in everything.items() if isinstance(service, ManifestMap)}
        self.known.read.append(f"{len(self.services)} Compose service{'' if len(self.services) == 1 else 's'}")
        builds = BuildReader(self.files, self.services)
        self.builds = {name: builds.build_of(service) for name, service in self.services.items()}
        self.mounts = {
            name: bind_mounts(service, self.files.configs, self.files) for name, service in self.services.items()
        }
        self.project_folders = ProjectFolders([files[0][0]])
        for name, build in self.builds.items():
            built = [build.dockerfile_folder or build.context] if build else []
            self.project_folders.claim_folders(name, self.files.text(self.services[name], "image"), built)
        self.missing_env_files = set[str]()
        """The services that have an `env_file` which is not there."""
        self.containers = {name: self._read_container(name) for name in self.services}
        self.once = self._one_off_services()
        self._add_source_code()
        sources = {
            name: (copied_files(build) if build else {}) | self.mounts[name] for name, build in self.builds.items()
        }
        self.known.notes += add_limit_files(self.containers, sources, self.folder, limit_files)
        self.settings = self._settings_reader()
        self.disabled = self._disabled_services()
        self.known.parts = {name: self._service_part(name, everything.where(name)) for name in self.services}
        self._add_proxy_files(nginx)
        self.known.notes += promote_proxied_tools(self.known.parts, self._proxied_containers())
        running = {name: self.services[name] for name, part in self.known.parts.items() if part.role != "tool"}
        unread = add_label_routes(self.known, running, self.containers, self.files)
        ComposeLinker(self.known, self.services, self.containers, self.files).add_links()
        self.known.notes[:] = dict.fromkeys([*self.known.notes, *self.project_folders.notes()])
        self.known.notes += [*unread_override_notes([file for file, _ in files]), *unread_keys_note(running, unread)]
        if self.settings.unknown:
            self.known.warnings.append(
                f"No value of {listed(truncate_names(list(self.settings.unknown), 5))} is known, "
                f"so the settings that use "
                f"it were left out. Write it into .env, beside {files[0][0].name}."
            )

    def _settings_reader(self) -> ServiceSettingsReader:
        is_swarm = any(key in service.map("deploy") for service in self.services.values() for key in SWARM_KEYS)
        has_autoheal = any(container.image_short_name == "autoheal" for container in self.containers.values())
        healer = "Swarm" if is_swarm else "autoheal" if has_autoheal else ""
        return ServiceSettingsReader(self.files, is_swarm=is_swarm, healer=healer)

    def _read_container(self, name: str) -> Container:
        service, build = self.services[name], self.builds[name]
        words = (
            interpolate(text, self.files.values_at(service, key), [], unset=UNSET)
            for key in ("entrypoint", "command")
            for text in service.texts(key)
        )
        command = one_line_command(keep_unset_options(join_arguments(words)))
        where = service.where(next((key for key in ("command", "entrypoint") if key in service), "image"))
        imported = dict(self._imported_variables(name))
        container = Container(self.files.text(service, "image"), command, where, imported | dict(self._variables(name)))
        container.origins = {variable.where: AddressOrigin.IMPORTED for variable in imported.values()}
        container.is_on_host_network = self.files.text(service, "network_mode") == "host"
        container.lacks_variables = name in self.missing_env_files
        if build:
            apply_build(container, service, build, self.mounts[name])
        else:
            container.has_entrypoint, container.has_arguments = (
                service.get(key) is not None for key in ("entrypoint", "command")
            )
            self.project_folders.add_command(name, container, self.mounts[name])
        expand_shell_variables(container)
        add_settings_files(container, build, self.mounts[name])
        if is_store_image(container):
            self._add_files(name, container, configuration_files(self.mounts[name], is_store=True))
        elif not is_tool(container, name):
            mounts = (copied_files(build) if build else {}) | self.mounts[name]
            folders = self._project_folders(name, container)
            read_application_files(container, folders, mounts, self.project_folders.served_files(name))
            if not build and not self.mounts[name]:
                for folder in folders:
                    add_nginx_build(container, default_dockerfile(folder), [self.folder, *self.project_folders.roots])
            read_env_files(
                container, [folder for folder in folders if not self.folder.resolve().is_relative_to(folder.resolve())]
            )
        return container

    def _project_folders(self, name: str, container: Container) -> list[Path]:
        """Return where a service's sources may be: its build, a module that a build argument names, a folder with its
        name beside the Compose file, or a mounted project."""
        build = self.builds[name]
        built = [build.context, build.dockerfile_folder or build.context] if build else []
        arguments = self.services[name].map("build", "args")
        words = [text for text in map(arguments.text, arguments) if re.fullmatch(r"\w[\w/-]{0,99}", text)]
        modules = [folder / parent / word for folder in built[:1] for word in words for parent in _MODULE_PARENTS]
        find = self.project_folders.sources if build else self.project_folders.image_sources
        folders = [*built, *filter(is_application_folder, modules), *find(name, container)]
        if any(map(is_application_folder, folders)) or "nginx" in container.image + container.base_image:
            return folders
        mounted = [path for path in self.mounts[name].values() if os.path.isdir(path) and is_application_folder(path)]
        return [*(path for path in mounted if path.name not in ("shared", "common", "libs")), *folders]

    def _add_source_code(self) -> None:
        folders = {
            name: own_folder(self.folder, self._project_folders(name, container))
            for name, container in self.containers.items()
            if not is_store_image(container) and not is_tool(container, name) and name not in self.once
        }
        contexts = {name: build.context.resolve() for name in folders if (build := self.builds[name])}
        sharing = Counter(contexts.values())
        folders |= {name: folder for name, folder in contexts.items() if not folders[name] and sharing[folder] == 1}
        add_source_code(self.containers, {name: folder for name, folder in folders.items() if folder})
        named = (folder for name, folder in folders.items() if folder and not (self.builds[name] or self.mounts[name]))
        self.project_folders.used += [file_label(folder) for folder in named if is_application_folder(folder)]
        for name in self.missing_env_files:
            add_required_stores(self.containers[name])
        for name, folder in (contexts | {name: folder for name, folder in folders.items() if folder}).items():
            add_driver_evidence(self.containers[name], folder, lacks_variables=name in self.missing_env_files)
        mark_unique_variables(self.containers.values())
        drop_unread_variables(self.containers.values())

    def _imported_variables(self, service_name: str) -> Iterator[tuple[str, Variable]]:
        """Yield the variables of `env_file`. A value that is not known is None."""
        service = self.services[service_name]
        for item in service.list("env_file"):
            written = item.text("path") if isinstance(item, ManifestMap) else item if isinstance(item, str) else ""
            file = self.files.folder_of(service, "env_file") / self.files.interpolated(written, service, "env_file")
            variables = read_variables(file, self.files.values_at(service, "env_file"))
            if not os.path.isfile(file):
                label = f"of {service_name}" if os.path.isdir(file) else file.name  # Its path is an unset variable.
                self.known.notes.append(f"The env_file {label} is not there, so calls and settings may be missing.")
                self.missing_env_files.add(service_name)
                if file.parent != self.folder:  # A service's own template tells which stores it needs.
                    variables = dict(template_stores(file))
                elif self.builds[service_name] and self._has_no_database():
                    variables = dict(template_stores(file, only_databases=True))
            yield from with_folder(variables, file.parent, self.folder).items()

    def _variables(self, service_name: str) -> Iterator[tuple[str, Variable]]:
        """Yield the variables of `environment`. A value that is not known is None."""
        given = self.services[service_name].map("environment")
        for name, value in given.items():
            missing: list[str] = []
            written, values = value if isinstance(value, str) else f"${{{name}}}", self.files.values_at(given, name)
            text = keep_unset_options(interpolate(written, values, missing, unset=UNSET))
            yield name, Variable(text or (None if missing else ""), given.where(name))

    def _has_no_database(self) -> bool:
        products = (guess_store_product(service.text("image"), []) for service in self.services.values())
        return not any(map(is_database, products))

    def _one_off_services(self) -> set[str]:
        waits = [service.map("depends_on") for service in self.services.values()]
        ended = {name for awaited in waits for name in awaited if "completed" in awaited.map(name).text("condition")}
        jobs = {name for name, service in self.services.items() if service.map("deploy").text("mode").endswith("-job")}
        return ended | jobs | self._base_images() | {name for name in self.services if RUNS_ONCE.fullmatch(name)}

    def _base_images(self) -> set[str]:
        """Return the services without a command or a port that only build the base image of others."""
        bases = {build.stage.base_image.removesuffix(":latest") for build in self.builds.values() if build} - {""}
        return {
            name
            for name, container in self.containers.items()
            if (build := self.builds[name]) and container.image.removesuffix(":latest") in bases
            if not (container.command or build.stage.has_ports or self.services[name].keys() & {"ports", "expose"})
            if product_pattern("images", "plain").fullmatch(short_image_name(build.stage.base_image))
        }

    def _disabled_services(self) -> set[str]:
        """Return the services whose profiles are not in COMPOSE_PROFILES; none if no service would be left."""
        active = {text.strip() for text in self.files.root_values.get("COMPOSE_PROFILES", "").split(",")}
        disabled = set()
        for name, service in self.services.items():
            profiles = {self.files.interpolated(text, service, "profiles") for text in service.texts("profiles")} - {""}
            if profiles and not profiles & active and "*" not in active | profiles:
                disabled.add(name)
        if disabled and len(disabled) == len(self.services):
            self.known.warnings.append(
                "Every service has a profile, and none is active, so all were taken as running. To choose, write "
                "COMPOSE_PROFILES into .env."
            )
            return set()
        return disabled

    def _service_part(self, name: str, where: str) -> SystemPart:
        service, build = self.services[name], self.builds[name]
        part = SystemPart(name, where, also=self._host_names(service), program=build.identity if build else "")
        self._add_ports(part, service)
        part.listens |= bool(build and build.stage.has_ports and service.get("command") is None)
        count = self.settings.add_instances(part, service)
        describe_container(part, self.containers[name], needs_others=bool(service.map("depends_on")))
        part.is_gateway |= (
            part.role == "service"
            and bool(build and re.fullmatch(r"(?i)((api|graphql)[-_]?)?gateway", build.context.name))
            and part.is_entry
        )
        if service.map("deploy", "restart_policy").text("condition") == "none" and not part.consumer:
            part.background = "chore"
        if count == 0 or name in self.once or name in self.disabled:
            part.role = "tool"
            self.disabled.add(name)
        self.settings.add_settings(part, service)
        return part

    def _proxied_containers(self) -> dict[str, Container]:
        """Return what the proxies depend on, unless their main backend is outside the deployment."""
        parts = self.known.parts
        hosts = {host for part in parts.values() for host in (part.name, *part.also)}
        proxies = (name for name in parts if parts[name].role == "proxy" and root_hosts(self.containers[name]) <= hosts)
        awaited = {name for proxy in proxies for name in self.services[proxy].map("depends_on")} - self.disabled
        return {name: container for name, container in self.containers.items() if name in awaited}

    def _host_names(self, service: ManifestMap) -> list[str]:
        networks = service.map("networks")
        names = [self.files.text(service, key) for key in ("container_name", "hostname")]
        for network in map(networks.map, networks):
            names += [self.files.interpolated(alias, network, "aliases") for alias in network.texts("aliases")]
            names.append(self.files.text(network, "ipv4_address"))
        return list(filter(None, names))

    def _add_ports(self, part: SystemPart, service: ManifestMap) -> None:
        """Mark a service with published ports as an entry point. On the host's network, all its ports are public."""
        addresses = [self.files.interpolated(port, service, "ports") for port in service.texts("ports")]
        part.ports = [port for address in addresses for port in address.split(":")[-2:-1]]
        addresses += [self.files.text(port, "host_ip") for port in service.maps("ports")]
        part.listens = bool(addresses or service.list("expose"))
        if addresses:
            part.is_entry, part.entry_evidence = True, f"{service.where('ports')} ports"
            part.has_only_port = True
            part.is_loopback_only = all(map(_LOOPBACK.match, addresses))
        elif service.text("network_mode") == "host":
            part.is_entry, part.entry_evidence, part.is_loopback_only = (
                True,
                f"{service.where('network_mode')} network_mode",
                True,
            )

    def _add_proxy_files(self, named: Sequence[Path]) -> None:
        """Give each proxy the texts of its configuration. Files that the user named replace those of nginx."""
        proxies = [name for name, part in self.known.parts.items() if part.role == "proxy"]
        nginx = [name for name in proxies if runs_nginx(self.known.parts[name])]
        paths = {}
        for name in proxies:
            build = self.builds[name]
            paths[name] = configuration_files((copied_files(build) if build else {}) | self.mounts[name])
            if not paths[name] and name in nginx and not self.containers[name].files:
                folders = [*([build.context] if build else []), *([self.folder] if len(nginx) == 1 else [])]
                paths[name] = usual_nginx_file(folders)
        targets = {path.resolve(): target for found in paths.values() for target, path in found.items()}
        if others := [path for path in named if path.resolve() not in targets]:
            if len(nginx) != 1:
                raise DsimError(
                    f"{others[0]}: is an nginx configuration that no service mounts, and {len(nginx)} services run "
                    "nginx; add it to the volumes of its service"
                )
            paths[nginx[0]] = {targets.get(path.resolve(), str(path)): path for path in named}
        for name in proxies:
            self._add_files(name, self.containers[name], paths[name])
            self._add_inline_configs(self.services[name], self.containers[name])

    def _add_files(self, name: str, container: Container, paths: dict[str, Path]) -> None:
        for target, path in paths.items():
            if os.path.isfile(path):
                container.files.append((read_manifest_text(path), file_label(path)))
                container.file_targets[file_label(path)] = target
            else:
                self.known.notes.append(f"{name} mounts {path.name}, which is not there, so calls may be missing.")

    def _add_inline_configs(self, service: ManifestMap, container: Container) -> None:
        for used in service.maps("configs"):
            if text := self.files.text(config := self.files.configs.map(used.text("source")), "content"):
                container.files.append((text, config.where("content")))
                container.file_targets[config.where("content")] = used.text("target")
