"""Name the keys of Compose services that the importer does not read.

Each mapping lists the keys that are read and those that do not affect performance. Any other key is reported. Source:
`schema/compose-spec.json` of compose-go 2.13.0.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping

from sim.core.words import listed, truncate_names
from sim.importers.manifests.syntax.documents import ManifestMap

MAX_NAMED_KEYS = 40
READ_KEYS = {
    "": "image build command entrypoint environment env_file extends profiles ports expose depends_on links labels "
    "container_name hostname networks network_mode volumes configs scale deploy cpus cpu_quota cpu_period cpuset "
    "mem_limit healthcheck stop_grace_period",
    "deploy": "mode replicas labels resources update_config restart_policy",
    "deploy.resources": "limits reservations",
    "deploy.resources.limits": "cpus memory",
    "deploy.resources.reservations": "cpus",
    "deploy.update_config": "parallelism order delay",
    "deploy.restart_policy": "condition",
    "healthcheck": "test disable interval timeout retries start_period",
}
"""The keys that are read, by the path of their mapping in a service. A key without an entry is read as a whole."""
IRRELEVANT_KEYS = {
    "": "annotations attach cap_add cap_drop cgroup credential_spec develop device_cgroup_rules dns dns_opt dns_search "
    "domainname external_links extra_hosts group_add init ipc isolation logging mac_address pid platform privileged "
    "pull_policy pull_refresh_after read_only restart secrets security_opt shm_size stdin_open stop_signal storage_opt "
    "tmpfs tty use_api_socket user userns_mode uts volumes_from working_dir",
}
"""The keys that do not affect performance. `restart` is among them, since each fault has its own duration."""
_KNOWN = {path: {*read.split(), *IRRELEVANT_KEYS.get(path, "").split()} for path, read in READ_KEYS.items()}


def unread_keys_note(services: Mapping[str, ManifestMap], others: list[str]) -> list[str]:
    """Return a note that names the unread keys of these services and the `others`, or no note if there are none."""
    places = defaultdict[str, dict[str, None]](dict)
    for service in services.values():
        for key, where in _unread_keys(service, ""):
            places[key][where] = None
    named = [
        f"{key} at {next(iter(where))}" + (f" (and {len(where) - 1} more)" if len(where) > 1 else "")
        for key, where in places.items()
    ]
    return [f"Not read: {listed(truncate_names([*named, *others], MAX_NAMED_KEYS))}."] if named or others else []


def _unread_keys(mapping: ManifestMap, path: str) -> Iterator[tuple[str, str]]:
    for key, value in mapping.items():
        inner = f"{path}.{key}".lstrip(".")
        if key.startswith("x-") or value is None:
            continue
        if key not in _KNOWN[path]:
            yield inner if key.isidentifier() and len(key) < 40 else "a key", mapping.where(key)
        elif inner in _KNOWN:
            yield from _unread_keys(mapping.map(key), inner)
