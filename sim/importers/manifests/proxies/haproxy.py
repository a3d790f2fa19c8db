"""Read the calls of HAProxy from its configuration: pools, balancing, timeouts, health checks, retries and limits.

Whatever the configuration does not set is left to the profile `haproxy`. Source: HAProxy's configuration manual, 2.6.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from itertools import pairwise
from pathlib import Path
from typing import Any

from sim.core.units import format_duration
from sim.core.words import listed, truncate_names
from sim.importers.known import Basis, Fact, Keys, ServiceLink, SystemPart
from sim.importers.manifests.calls.calls import HostResolver, parse_manifest_duration
from sim.importers.manifests.proxies.nginx import fact_values, with_variables
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.syntax.haproxy_syntax import parse_sections
from sim.importers.manifests.syntax.nginx_syntax import Directive
from sim.model.default_health import HEALTH

_PROXY_SECTION = re.compile(r"^[ \t]*(frontend|backend|listen)[ \t]+[\w.:-]+[ \t]*(from \S+|#.*)?$", re.MULTILINE)
_WITHOUT_EFFECT = re.compile(
    r"bind|mode|log.*|stats|daemon|user|group|chroot|pidfile|default_backend|acl|errorfile|ssl-.*|timeout client"
    r"|option (\w+log|dontlognull|forwardfor)"
)
_SERVER_OPTIONS = re.compile(r"weight|backup|slowstart|minconn|maxqueue|cookie|observe|track|agent-check|on-[a-z-]+")
"""The options of a server that affect requests and are not read."""
_BALANCERS = {
    "roundrobin": "haproxy_roundrobin",
    "static-rr": "round_robin",
    "leastconn": "haproxy_leastconn",
    "random": "haproxy_random@2.6",
}
_CHECK_TIMES = {"inter": "interval", "fastinter": "fast_interval", "downinter": "down_interval"}
_RETRY_CONDITIONS = {
    "none": (),
    "conn-failure": ("refused", "connect_timeout"),
    "empty-response": ("reset",),
    "response-timeout": ("timeout",),
    **dict.fromkeys(("500", "502", "504"), ("error",)),
    "503": ("error", "shed"),
    "all-retryable-errors": ("refused", "connect_timeout", "reset", "timeout", "error", "shed"),
}
"""The outcomes of an attempt for each keyword of `retry-on`."""
_TURNAROUND_S = 1.0
"""The wait before a retry at the same server, unless `timeout connect` is shorter."""


def haproxy_links(part: SystemPart, container: Container, hosts: HostResolver, notes: list[str]) -> list[ServiceLink]:
    """Return a link for each server of each backend. Whatever is not used is added to `notes`."""
    links, unread, aborts = dict[str, ServiceLink](), dict[str, str](), list[Fact | None]()
    sections = list(_sections(container, unread))
    lines = (line for one in sections if one.name not in ("resolvers", "userlist") for line in one.block)
    unread |= {line.where: line.name for line in lines if not _WITHOUT_EFFECT.fullmatch(line.name)}
    for section, backend in _backends(sections, unread):
        if not (found := list(backend.links(part.name, section, hosts))):
            continue
        aborts.append(backend.setting("option abortonclose", str))
        for link in found:
            if fact_values((first := links.setdefault(link.callee, link)).keys) != fact_values(link.keys):
                notes.append(f"{link.why} has other settings for {link.callee}; those of {first.why} were used.")
        if differing := backend.differing_options():
            notes.append(f"The servers of the backend at {section.where} differ in {listed(differing)}.")
    if abort := next(filter(None, aborts), None):
        part.keys["when_caller_leaves"] = Fact("stop", abort.why)
        notes += [f"{abort.why} holds only for some backends, but was used for all."] if None in aborts else []
    if places := [f"{name} at {where}" for where, name in unread.items()]:
        notes.append(f"These HAProxy settings were not read: {listed(truncate_names(places, 20))}.")
    return list(links.values())


def is_haproxy_file(file: Path, head: str) -> bool:
    """Return whether a file is a configuration of HAProxy, and not a manifest that quotes one."""
    if file.suffix.lower() in (".yaml", ".yml", ".json"):
        return False
    return file.name == "haproxy.cfg" or bool(_PROXY_SECTION.search(head.replace("\r", "\n")))


def _sections(container: Container, unread: dict[str, str]) -> Iterator[Directive]:
    """Yield the sections of all files."""
    for text, place in container.files:
        key = re.fullmatch(r"(.*):([0-9]+)", place)  # The text of a ConfigMap starts below its key.
        file, first = (key[1], int(key[2]) + 1) if key else (place, 1)
        yield from parse_sections(with_variables(text, container), file, first, container.variables, unread)


def _backends(sections: list[Directive], unread: dict[str, str]) -> Iterator[tuple[Directive, _Backend]]:
    """Yield each backend with the lines of its defaults: the section that `from` names, or else the last one."""
    last, named = list[Directive](), dict[str, list[Directive]]()
    for section in sections:
        inherited = [] if section.name == "defaults" else last
        if "from" in section.arguments:
            inherited = named.get(section.arguments[-1], [])
            if section.arguments[-1] not in named:
                unread[section.where] = "from"
        if section.name == "defaults":
            last = [*inherited, *section.block]
            named |= dict.fromkeys(section.arguments[:1], last)
        elif section.name in ("backend", "listen"):
            yield section, _Backend([*inherited, *section.block], unread)


class _Backend:
    """The lines of a backend after those of its defaults. Each line that is used is removed from `unread`."""

    def __init__(self, lines: list[Directive], unread: dict[str, str]) -> None:
        self.lines, self.unread = lines, unread
        self._server_options: list[dict[str, str]] = []

    def links(self, caller: str, section: Directive, hosts: HostResolver) -> Iterator[ServiceLink]:
        shared = list[str]()
        for line in self.lines:
            if line.name == "default-server":
                shared += line.arguments
                self.unread.pop(line.where, None)
            elif line.name in ("server", "server-template"):
                address, *options = line.arguments[1 if line.name == "server" else 2 :] or [""]
                options, callee = [*shared, *options], hosts.by_host(address.rpartition("@")[2].partition(":")[0])
                is_active = {"backup", "disabled"}.isdisjoint(options)
                if is_active:
                    callee = hosts.add_server(address, "".join(section.arguments[:1]), line.where) or callee
                self.unread.pop(line.where, None)
                is_unknown = is_active and not callee
                if skipped := ["an unknown host"] if is_unknown else list(filter(_SERVER_OPTIONS.fullmatch, options)):
                    self.unread[line.where] = "/".join(skipped)
                if callee and is_active:
                    self._server_options.append(values := dict(pairwise([*options, ""])))
                    keys = self._policy() | self._server_policy(values, line.where)
                    yield ServiceLink(
                        caller, callee, f"{line.where} server", Basis.CONFIGURED, keys, pool=section.where
                    )

    def differing_options(self) -> list[str]:
        """Return the options that are read, and that are not the same for all servers. Call `links` first."""
        servers = self._server_options
        names = ["check"] if len({_has_check(options) for options in servers}) > 1 else []
        valued = ("maxconn", "fall", "rise", *_CHECK_TIMES)
        return names + [name for name in valued if len({options.get(name) for options in servers}) > 1]

    def setting(self, name: str, parse: Callable[[str], Any]) -> Fact | None:
        """Return the value of the last line with a keyword. A line that `parse` returns None for stays unread."""
        lines = [line for line in self.lines if line.name in (name, f"no {name}")]
        if not lines or (value := parse(" ".join(lines[-1].arguments))) is None:
            return None
        for line in lines:  # another backend may still depend on an unreadable line of the defaults
            if parse(" ".join(line.arguments)) is not None:
                self.unread.pop(line.where, None)
        return Fact(value, f"{lines[-1].where} {name}") if lines[-1].name == name else None

    def _policy(self) -> Keys:
        keys = {
            "balance": self.setting("balance", _BALANCERS.get),
            "read_timeout": self.setting("timeout server", _time),
        }
        if connect := self.setting("timeout connect", _time):
            keys["transport"] = Fact({"haproxy@2.8": {"connect_timeout": connect.value}}, connect.why)
        keys["retry"] = self._retry(connect)
        return {key: fact for key, fact in keys.items() if fact}

    def _retry(self, connect: Fact | None) -> Fact | None:
        """Return how the retries differ from the profile's, which go to the same server."""
        retries, conditions = self.setting("retries", _count), self.setting("retry-on", _retried_outcomes)
        redispatch = self.setting("option redispatch", str)
        redispatch = None if redispatch and redispatch.value == "0" else redispatch
        if disabled := next((fact for fact in (retries, conditions) if fact and not fact.value), None):
            return Fact("none", disabled.why)
        keys: dict[str, object] = {"attempts": retries.value + 1} if retries else {}
        keys |= {"on": conditions.value} if conditions else {}
        if redispatch:
            return Fact({"haproxy": keys} if keys else "haproxy", redispatch.why)
        if connect and (parse_manifest_duration(connect.value) or _TURNAROUND_S) < _TURNAROUND_S:
            keys["backoff"] = connect.value
        source = retries or conditions or connect
        return Fact(keys, source.why) if keys and source else None

    def _server_policy(self, options: Mapping[str, str], where: str) -> Keys:
        """Return the health check and the limit. Invalid values are passed on, so that the scenario reports them."""
        keys = Keys()
        if _has_check(options):
            check: dict[str, Any] = {key: _count(options[key]) or 0 for key in ("fall", "rise") if key in options}
            check |= {key: _time(options[name]) or "0s" for name, key in _CHECK_TIMES.items() if name in options}
            check |= {"timeout": limit.value} if (limit := self.setting("timeout check", _time)) else {}
            check |= {"endpoint": HEALTH} if self.setting("option httpchk", str) else {}
            keys["health"] = Fact({"haproxy@2.6": check}, f"{where} check")
        if options.get("maxconn", "0") != "0":
            wait = {"wait": queue.value} if (queue := self.setting("timeout queue", _time)) else {}
            keys["limit"] = Fact({"haproxy": {"maxconn": _count(options["maxconn"]) or 0} | wait}, f"{where} maxconn")
        return keys


def _has_check(options: Mapping[str, str]) -> bool:
    return "check" in options and "no-check" not in options


def _retried_outcomes(text: str) -> list[str] | None:
    """Return the outcomes that `retry-on` names, or None if dsim has no outcome for one of its keywords."""
    if not set(text.split()) <= _RETRY_CONDITIONS.keys():
        return None
    return sorted({outcome for word in text.split() for outcome in _RETRY_CONDITIONS[word]})


def _count(text: str) -> int | None:
    return int(text) if re.fullmatch("[0-9]{1,7}", text) else None


def _time(text: str) -> str | None:
    """Return a time in scenario syntax. A bare number is milliseconds."""
    seconds = parse_manifest_duration(f"{text}ms" if text.isdecimal() else text)
    return format_duration(seconds) if seconds else None
