"""Read the calls of HAProxy from its configuration: pools, balancing, timeouts, health checks, retries and limits.

Source: HAProxy's configuration manual. Defaults are those of dsim's presets for version 2.6.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from itertools import pairwise
from typing import Any

from sim.core.units import format_duration
from sim.core.words import listed, truncate_names
from sim.importers.known import Basis, Fact, Keys, ServiceLink, SystemPart
from sim.importers.manifests._calls.calls import HostResolver, parse_manifest_duration
from sim.importers.manifests._proxies.nginx import _fact_values, _with_variables
from sim.importers.manifests._roles.containers import Container
from sim.importers.manifests._syntax.nginx_syntax import Directive

_SECTION = re.compile("global|defaults|frontend|backend|listen|resolvers|peers|userlist|cache|mailers|program|ring")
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


def haproxy_links(part: SystemPart, container: Container, hosts: HostResolver, notes: list[str]) -> list[ServiceLink]:
    """Return a link for each server of each backend. Whatever is not used is added to `notes`."""
    sections, links, defaults = list(_sections(container)), dict[str, ServiceLink](), list[Directive]()
    lines = (line for one in sections if one.name not in ("resolvers", "userlist") for line in one.block)
    unread = {line.where: line.name for line in lines if not _WITHOUT_EFFECT.fullmatch(line.name)}
    for section in sections:
        if "from" in section.arguments:
            unread[section.where] = "from"
        if section.name == "defaults":
            defaults = section.block
        elif section.name in ("backend", "listen"):
            for link in _Backend([*defaults, *section.block], unread).links(part.name, section.where, hosts):
                if _fact_values((first := links.setdefault(link.callee, link)).keys) != _fact_values(link.keys):
                    notes.append(f"{link.why} has other settings for {link.callee}; those of {first.why} were used.")
    if places := [f"{name} at {where}" for where, name in unread.items()]:
        notes.append(f"These HAProxy settings were not read: {listed(truncate_names(places, 20))}.")
    return list(links.values())


def _sections(container: Container) -> Iterator[Directive]:
    """Yield the sections of all files. A line's name is its keyword, such as `timeout server`."""
    for text, place in container.files:
        key = re.fullmatch(r"(.*):([0-9]+)", place)  # The text of a ConfigMap starts below its key.
        file, first, block = key[1] if key else place, int(key[2]) + 1 if key else 1, list[Directive]()
        for number, line in enumerate(_with_variables(text, container).splitlines(), first):
            if found := re.match(r"\s*((?:no\s+)?(?:(?:timeout|option)\s+)?[a-z.-]+)(?!\S)([^#]*)", line):
                item = Directive(" ".join(found[1].split()), found[2].replace('"', "").split(), f"{file}:{number}", [])
                if _SECTION.fullmatch(item.name):
                    block = item.block
                    yield item
                else:
                    block.append(item)


class _Backend:
    """The lines of a backend after those of its defaults. Each line that is used is removed from `unread`."""

    def __init__(self, lines: list[Directive], unread: dict[str, str]) -> None:
        self.lines, self.unread = lines, unread

    def links(self, caller: str, pool: str, hosts: HostResolver) -> Iterator[ServiceLink]:
        shared = list[str]()
        for line in self.lines:
            if line.name == "default-server":
                shared += line.arguments
                self.unread.pop(line.where, None)
            elif line.name in ("server", "server-template"):
                address, *options = line.arguments[1 if line.name == "server" else 2 :] or [""]
                callee, options = hosts.by_host(address.rpartition("@")[2].partition(":")[0]), [*shared, *options]
                self.unread.pop(line.where, None)
                if skipped := list(filter(_SERVER_OPTIONS.fullmatch, options)) if callee else ["an unknown host"]:
                    self.unread[line.where] = "/".join(skipped)
                if callee and {"backup", "disabled"}.isdisjoint(options):
                    keys = self._policy() | self._server_policy(dict(pairwise([*options, ""])), line.where)
                    yield ServiceLink(caller, callee, f"{line.where} server", Basis.CONFIGURED, keys, pool=pool)

    def _setting(self, name: str, parse: Callable[[str], Any]) -> Fact | None:
        """Return the value of the last line with a keyword. A line that `parse` returns None for stays unread."""
        lines = [line for line in self.lines if line.name in (name, f"no {name}")]
        if not lines or (value := parse(" ".join(lines[-1].arguments))) is None:
            return None
        for line in lines:
            self.unread.pop(line.where, None)
        return Fact(value, f"{lines[-1].where} {name}") if lines[-1].name == name else None

    def _policy(self) -> Keys:
        keys = {"balance": self._setting("balance", _BALANCERS.get), "timeout": self._setting("timeout server", _time)}
        if connect := self._setting("timeout connect", _time):
            keys["transport"] = Fact({"haproxy@2.8": {"connect_timeout": connect.value}}, connect.why)
        # Without this option, a retry may go to the same server, which a scenario cannot express.
        if redispatch := self._setting("option redispatch", str):
            retries = self._setting("retries", _count)
            keys["retry"] = Fact({"haproxy": {"attempts": retries.value + 1}} if retries else "haproxy", redispatch.why)
        return {key: fact for key, fact in keys.items() if fact}

    def _server_policy(self, options: Mapping[str, str], where: str) -> Keys:
        """Return the health check and the limit. Invalid values are passed on, so that the scenario reports them."""
        keys = Keys()
        if "check" in options and "no-check" not in options:
            check: dict[str, Any] = {key: _count(options[key]) or 0 for key in ("fall", "rise") if key in options}
            check |= {key: _time(options[name]) or "0s" for name, key in _CHECK_TIMES.items() if name in options}
            check |= {"timeout": limit.value} if (limit := self._setting("timeout check", _time)) else {}
            keys["health"] = Fact({"haproxy@2.6": check}, f"{where} check")
        if options.get("maxconn", "0") != "0":
            wait = {"wait": queue.value} if (queue := self._setting("timeout queue", _time)) else {}
            keys["limit"] = Fact({"haproxy": {"maxconn": _count(options["maxconn"]) or 0} | wait}, f"{where} maxconn")
        return keys


def _count(text: str) -> int | None:
    return int(text) if re.fullmatch("[0-9]{1,7}", text) else None


def _time(text: str) -> str | None:
    """Return a time in scenario syntax. A bare number is milliseconds."""
    seconds = parse_manifest_duration(f"{text}ms" if text.isdecimal() else text)
    return format_duration(seconds) if seconds else None
