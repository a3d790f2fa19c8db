"""Read the sizes and the life cycle of a Compose service: replicas, cores, memory, health checks and updates.

Sources: the Compose specification (2025); SwarmKit 2.1.2, `manager/orchestrator/update/updater.go`.
"""

import re
from collections.abc import Callable
from typing import Any

from sim.core.errors import DsimError
from sim.core.units import format_duration
from sim.importers.known import Fact, SharedHost, SystemPart
from sim.importers.manifests.calls.calls import parse_manifest_duration
from sim.importers.manifests.syntax.compose_files import ComposeFiles
from sim.importers.manifests.syntax.documents import ManifestMap


class ServiceSettingsReader:
    """Adds the settings of Compose services to their parts.

    Args:
        healer: the program that restarts containers which fail their health check, or "".
    """

    def __init__(self, files: ComposeFiles, *, is_swarm: bool, healer: str) -> None:
        self.files, self.is_swarm, self.healer = files, is_swarm, healer
        self.unknown: dict[str, None] = {}
        """Variables without a value that are used where a number is needed."""
        self.hosts: dict[str, SharedHost] = {}

    def add_instances(self, part: SystemPart, service: ManifestMap) -> int | None:
        """Set the number of instances, and return the configured number. Raises: DsimError."""
        deploy = service.map("deploy")
        mapping, key = (deploy, "replicas") if deploy.text("replicas") else (service, "scale")
        count = self._count(mapping, key)
        if count or key not in mapping:
            part.keys["instances"] = Fact(count or 1, mapping.where(key) if count else f"{part.origin} has no replicas")
        if deploy.text("mode") == "global":
            part.remarks.append("runs once on each node: enter the number of nodes")
        return count

    def add_settings(self, part: SystemPart, service: ManifestMap) -> None:
        """Set the resources, the host, the health check and the rollout. Raises: DsimError."""
        self._read_resources(part, service)
        part.host = self._shared_host(service)
        if "stop_grace_period" in service:
            grace_s = self._duration_s(service, "stop_grace_period")
            grace = format_duration(10.0 if grace_s is None else grace_s)
            part.keys["stop"] = Fact({"grace": grace}, service.where("stop_grace_period"))
        self._add_health_check(part, service)
        if update := service.map("deploy", "update_config"):
            part.rollout = self._update_strategy(update)

    def _value[Value](
        self, mapping: ManifestMap, key: str, read: Callable[[str], Value | None], needed: str
    ) -> Value | None:
        """Parse the value of a key. Return None if it is absent or uses a variable without a value. Raises:
        DsimError."""
        missing: list[str] = []
        text = self.files.interpolated(mapping.text(key), mapping, key, missing).strip()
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

    def _duration_s(self, mapping: ManifestMap, key: str) -> float | None:
        return self._value(
            mapping, key, lambda text: 0.0 if text == "0" else parse_manifest_duration(text), "a time, such as 1m30s"
        )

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

    def _add_health_check(self, part: SystemPart, service: ManifestMap) -> None:
        """Add a liveness probe. In a health check, 0 means the default."""
        check = service.map("healthcheck")
        if not check or check.text("disable").lower() == "true" or check.texts("test")[:1] == ("NONE",):
            return
        probe: dict[str, Any] = {
            "period": format_duration(self._duration_s(check, "interval") or 30.0),
            "timeout": format_duration(self._duration_s(check, "timeout") or 30.0),
            "failures": self._count(check, "retries") or 3,
        }
        if "start_period" in check:
            probe["initial_delay"] = format_duration(self._duration_s(check, "start_period") or 0.0)
        if self.healer:
            why = f"{service.where('healthcheck')}: {self.healer} restarts containers that fail it"
            part.keys["liveness_probe"] = Fact(probe, why)
        else:
            remark = f"its health check every {probe['period']} triggers no restart: only Docker Swarm restarts"
            part.remarks.append(remark)

    def _update_strategy(self, update: ManifestMap) -> Fact:
        """Return the rollout of `update_config`. A `parallelism` of 0 replaces all containers at once, and `delay` is
        the pause after each one."""
        count = self._count(update, "parallelism")
        step = "100%" if count == 0 else count or 1
        surge, unavailable = (step, 0) if update.text("order") == "start-first" else (0, step)
        delay_s = self._duration_s(update, "delay")
        pause = {"min_ready": format_duration(delay_s)} if delay_s else {}
        return Fact({"kubernetes": {"surge": surge, "unavailable": unavailable} | pause}, update.where())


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
