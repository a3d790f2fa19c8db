"""Find the service registry of a system, and the services that use it: Eureka, Consul or etcd.

The names of Eureka's and Consul's settings are Spring Cloud's, without their separators.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from sim.core.words import listed
from sim.importers.command_lines import Variable
from sim.importers.known import Basis, Fact, SystemFacts, SystemPart
from sim.importers.manifests.calls.calls import HostResolver
from sim.importers.manifests.roles.containers import Container
from sim.systems.registries.eureka import Eureka
from sim.systems.registries.form import MAX_SERVERS

SPRING_EUREKA = "eureka@spring-4.1"
_EUREKA_ADDRESS = r"EUREKACLIENTSERVICEURL\w+|EUREKA(SERVER|SERVICE)?(UR[LI]|HOST|ADDRESS|DEFAULTZONE)?"
_EUREKA_TIMERS = {
    "renew": ("EUREKAINSTANCELEASERENEWALINTERVALINSECONDS", "s"),
    "lease": ("EUREKAINSTANCELEASEEXPIRATIONDURATIONINSECONDS", "s"),
    "fetch": ("EUREKACLIENTREGISTRYFETCHINTERVALSECONDS", "s"),
    "evict": ("EUREKASERVEREVICTIONINTERVALTIMERINMS", "ms"),
}
_CONSUL_ADDRESS = r"\w*(CONSUL(HTTP|SERVER|AGENT)?(HOST|ADDR|ADDRESS|UR[LI]))"
_FOR_DISCOVERY = r"\w*(REGISTRY|DISCOVERY)\w*"
_HOST = re.compile(r"(?:^|[,\s]|://)(?:[^/,\s@]*@)?([A-Za-z0-9][\w.-]*)(?=:[0-9$]|/[^/]|/?$|[,\s])")
_LOCAL = ("localhost", "127.0.0.1")


class Program(NamedTuple):
    """A part with its main container, and the host names as that container sees them."""

    part: SystemPart
    container: Container
    hosts: HostResolver

    def settings(self, pattern: str) -> Iterator[Variable]:
        """Yield the matching variables, and then such settings in files. Their locations include their names."""
        for name, (value, where) in (*self.container.variables.items(), *self.container.file_settings.items()):
            if value and re.fullmatch(pattern, re.sub(r"[_.-]", "", name).upper()):
                yield Variable(value.strip(), f"{where} {name}")

    def first(self, pattern: str) -> str:
        """Return the value of the first matching setting in lower case, or an empty string."""
        return (next(self.settings(pattern), Variable("", "")).value or "").lower()


class _Registry(NamedTuple):
    settings: Fact
    servers: list[SystemPart]
    clients: list[SystemPart]


def add_service_registry(known: SystemFacts, programs: Sequence[Program]) -> None:
    """Record a system's registry and its clients, and take its servers off the request path."""
    found = _eureka(programs) or _consul(programs) or _etcd(known, programs)
    if found is None:
        return
    known.registry = found.settings
    for part in found.clients:
        part.is_registered = True
    if names := [server.name for server in found.servers]:
        known.links[:] = [link for link in known.links if link.caller not in names and link.callee not in names]
        known.notes.append(f"The registry is {listed(names)} ({found.settings.why}), so requests do not call it.")
        for name in names:
            known.parts.pop(name, None)


def _named_parts(program: Program, address: Variable) -> list[str]:
    return [name for host in _HOST.findall(address.value or "") if (name := program.hosts.by_host(host))]


def _eureka(programs: Sequence[Program]) -> _Registry | None:
    """An address on `localhost` is a developer's default. It counts only if the system has a Eureka server."""
    addresses = [(one, address) for one in programs for address in one.settings(_EUREKA_ADDRESS) if _is_url(address)]
    names = {name for one, address in addresses for name in _named_parts(one, address)}
    servers = [one for one in programs if one.part.name in names and one.part.role in ("service", "tool")]
    servers = servers or [one for one in programs if _is_eureka(one)]
    names = {one.part.name for one in servers}
    users = [
        (one, address)
        for one, address in addresses
        if one.part.role == "service" and one.part.name not in names and one.first("EUREKACLIENTENABLED") != "false"
        if servers or not set(_HOST.findall(address.value or "")) <= set(_LOCAL)
    ]
    if not users:
        return None
    address, clients = users[0][1], [one for one, _ in users]
    count = sum(part.instance_count for part in _parts(servers)) or len(set(_HOST.findall(address.value or "")))
    keys = {"servers": min(count, MAX_SERVERS)} | _eureka_timers([*clients, *servers])
    if any(one.first("EUREKASERVERENABLESELFPRESERVATION") == "false" for one in servers):
        keys["self_preservation"] = False
    return _Registry(Fact({SPRING_EUREKA: keys}, address.where), _parts(servers), _parts(clients))


def _is_url(address: Variable) -> bool:
    return (address.value or "").lower() not in ("true", "false") and bool(_HOST.search(address.value or ""))


def _is_eureka(program: Program) -> bool:
    names = f"{program.part.name} {program.container.image_short_name}"
    return program.part.role == "tool" and (
        "eureka" in names.lower() or "ENABLEEUREKASERVER" in program.container.code.words
    )


def _eureka_timers(programs: Sequence[Program]) -> dict[str, Any]:
    """Return the longest value that any program gives to each timer, since dsim has one for all of them."""
    longest: dict[str, int] = {}
    for key, (name, _) in _EUREKA_TIMERS.items():
        values = [int(value) for one in programs if re.fullmatch("[1-9][0-9]{0,8}", value := one.first(name))]
        longest |= {key: max(values)} if values else {}
    if longest.get("lease", Eureka.lease_s) <= longest.get("renew", Eureka.renew_s):  # dsim would refuse these
        longest = {key: value for key, value in longest.items() if key not in ("lease", "renew")}
    return {key: f"{value}{_EUREKA_TIMERS[key][1]}" for key, value in longest.items()}


def _consul(programs: Sequence[Program]) -> _Registry | None:
    """Consul may only hold configuration, so its address alone makes the registry a guess."""
    agents = [one for one in programs if one.container.image_short_name == "consul"]
    names = {one.part.name for one in agents}
    users = [
        (one, address)
        for one in programs
        if one.part.role == "service" and one.first("SPRINGCLOUDCONSUL(DISCOVERY)?ENABLED") != "false"
        for address in one.settings(f"{_CONSUL_ADDRESS}|{_FOR_DISCOVERY}")
        if names.intersection(_named_parts(one, address))
    ]
    if not users:
        return None
    servers = [one for one in agents if re.search(r"(?<!\S)--?server\b", one.container.command)] or agents[:1]
    count, where = sum(one.part.instance_count for one in servers), users[0][1].where
    basis = Basis.CONFIGURED if re.search("(?i)REGISTRY|DISCOVERY|SPRING", where.rpartition(" ")[2]) else Basis.GUESSED
    settings = Fact({"consul": {"servers": min(count, MAX_SERVERS)}}, where, basis)
    return _Registry(settings, _parts(agents), _parts([one for one, _ in users]))


def _etcd(known: SystemFacts, programs: Sequence[Program]) -> _Registry | None:
    """An etcd is the registry if only variables such as `MICRO_REGISTRY_ADDRESS` refer to it."""
    for part in (part for part in known.parts.values() if part.product == "etcd"):
        uses = [link for link in known.links if link.callee == part.name and not link.is_doubtful]
        if uses and all(re.search(r"(?i) \S*(REGISTRY|DISCOVERY)", link.why) for link in uses):
            callers = {link.caller for link in uses}
            clients = [one for one in programs if one.part.name in callers]
            return _Registry(Fact({"etcd": {"members": part.instance_count}}, uses[0].why), [part], _parts(clients))
    return None


def _parts(programs: Sequence[Program]) -> list[SystemPart]:
    return list({one.part.name: one.part for one in programs}.values())
