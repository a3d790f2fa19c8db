"""Translate the directives of one nginx location into the keys in which its calls differ from the profile `nginx`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

from sim.core.units import format_duration
from sim.importers.known import Fact, Keys
from sim.importers.manifests._syntax.nginx_syntax import Directive, parse_seconds

Settings = Mapping[str, Directive]
OUTCOMES = {
    "error": ("refused", "reset"),
    "timeout": ("timeout",),
    "http_500": ("error",),
    "http_502": ("error",),
    "http_503": ("error", "shed", "unavailable"),
    "http_504": ("error",),
    "http_429": ("shed",),
}
"""The outcomes of an attempt for each condition of `proxy_next_upstream`."""
MAX_ATTEMPTS = 1000
"""The most attempts that a scenario accepts."""


class Addresses(NamedTuple):
    """How an upstream lists one service."""

    lines: int
    """The number of `server` lines that name the service."""
    total: int
    """The number of different addresses in the upstream."""
    are_replicas: bool
    """Whether each replica has an address, as in Compose. A Kubernetes Service has one for all."""


def call_policy(directive: Directive, settings: Settings, upstream: Directive, addresses: Addresses) -> Keys:
    """Return the call policy of a directive such as `proxy_pass`."""
    module = directive.name.removesuffix("_pass")
    keys = {
        "balance": _balancing_policy(upstream),
        "timeout": _duration(settings.get(f"{module}_read_timeout")),
        "retry": _retry(module, settings, addresses, directive.where),
        "transport": _transport(module, settings, upstream),
    }
    return {key: fact for key, fact in keys.items() if fact}


def unread_directives(directive: Directive, settings: Settings, upstream: Directive) -> list[Directive]:
    """Return a `keepalive` whose effect depends on nginx's version, or on further directives."""
    is_read = _keepalive(directive.name.removesuffix("_pass"), settings, upstream)
    return [] if is_read else [item for item in upstream.block if item.name == "keepalive"]


def _duration(directive: Directive | None) -> Fact | None:
    if directive and (seconds := parse_seconds("".join(directive.arguments))):
        return Fact(format_duration(seconds), f"{directive.where} {directive.name}")
    return None


def _count(directive: Directive | None) -> int | None:
    text = "".join(directive.arguments) if directive else ""
    return int(text) if re.fullmatch("[1-9][0-9]{0,5}", text) else None


def _balancing_policy(upstream: Directive) -> Fact | None:
    methods = {item.name: item for item in upstream.block}
    if random := methods.get("random"):
        return Fact("power_of_two" if "two" in random.arguments else "random", f"{random.where} random")
    name = "nginx_least_conn" if "least_conn" in methods else "nginx_round_robin"
    options: dict[str, int | str] = {}
    for key, _, value in (argument.partition("=") for item in upstream.block for argument in item.arguments):
        if key == "max_fails" and re.fullmatch("[0-9]{1,6}", value):
            options[key] = int(value)
        elif key == "fail_timeout" and (pause_s := parse_seconds(value)) is not None:
            options[key] = format_duration(pause_s)
    if options or "least_conn" in methods:
        return Fact({name: options} if options else name, f"{upstream.where} upstream")
    return None


def _keepalive(module: str, settings: Settings, upstream: Directive) -> Directive | None:
    """Return the upstream's `keepalive`, if the location speaks a protocol that can use it."""
    version = settings.get("proxy_http_version")
    can_reuse = module == "grpc" or (module == "proxy" and version is not None and version.arguments != ["1.0"])
    return next((item for item in upstream.block if item.name == "keepalive" and can_reuse and _count(item)), None)


def _transport(module: str, settings: Settings, upstream: Directive) -> Fact | None:
    facts = {"connect_timeout": _duration(settings.get(f"{module}_connect_timeout"))}
    if keepalive := _keepalive(module, settings, upstream):
        facts["max_idle"] = Fact(_count(keepalive), f"{keepalive.where} keepalive")
        facts["idle_timeout"] = _duration(
            next((one for one in upstream.block if one.name == "keepalive_timeout"), None)
        )
    given = {key: fact for key, fact in facts.items() if fact}
    if not given:
        return None
    return Fact({"nginx": {key: fact.value for key, fact in given.items()}}, next(iter(given.values())).why)


def _retry(module: str, settings: Settings, addresses: Addresses, where: str) -> Fact | None:
    """Return the keys of `retry` that differ from the profile, in which each replica is tried once.

    nginx tries each address at most once, and a service that stands on several `server` lines once for each of them.
    """
    conditions, limit = settings.get(f"{module}_next_upstream"), settings.get(f"{module}_next_upstream_tries")
    source = limit or conditions
    why = f"{source.where} {source.name}" if source else f"{where} nginx tries each address once"
    retry: dict[str, object] = {}
    attempts = _count(limit)
    if addresses.lines > 1 or not addresses.are_replicas:
        attempts = min(addresses.lines * addresses.total, attempts or MAX_ATTEMPTS)
    if attempts is not None:
        retry["attempts"] = min(attempts, MAX_ATTEMPTS)
    if conditions:
        retry["on"] = sorted({outcome for word in conditions.arguments for outcome in OUTCOMES.get(word, ())})
    if attempts == 1 or (conditions and ("off" in conditions.arguments or not retry["on"])):
        return Fact("none", why)
    if addresses.lines > 1:
        retry["server"] = "any"
    return Fact(retry, why) if retry else None
