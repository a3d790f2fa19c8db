"""Translate the directives of one nginx location into the keys in which its calls differ from the profile `nginx`."""

import re
from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from sim.core.units import format_duration
from sim.importers.known import Basis, Fact, Keys
from sim.importers.manifests.syntax.nginx_syntax import Directive, parse_seconds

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
_OTHER_CONDITIONS = ("off", "invalid_header", "denied", "http_403", "http_404", "non_idempotent")
"""The conditions that add no outcome."""
FailureOptions = dict[str, int | str]
FAILURE_DEFAULTS: FailureOptions = {"max_fails": 1, "fail_timeout": "10s"}
DEFAULT_READ_TIMEOUT = "60s"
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
        "read_timeout": _read_timeout(settings.get(f"{module}_read_timeout")),
        "retry": _retry(module, settings, addresses, directive.where),
        "transport": _transport(module, settings, upstream),
    }
    return {key: fact for key, fact in keys.items() if fact}


def _duration(directive: Directive | None) -> Fact | None:
    if directive and (seconds := parse_seconds("".join(directive.arguments))):
        return Fact(format_duration(seconds), f"{directive.where} {directive.name}")
    return None


def _read_timeout(directive: Directive | None) -> Fact | None:
    if directive is None:
        return None
    if timeout := _duration(directive):
        return timeout
    why = f"assumed: the default, since {directive.where} {directive.name} was not understood"
    return Fact(DEFAULT_READ_TIMEOUT, why, Basis.ASSUMED)


def failure_options(server: Directive) -> FailureOptions:
    """Return the `max_fails` and `fail_timeout` of a `server` line, as far as they are given and valid."""
    options: FailureOptions = {}
    for key, _, value in (argument.partition("=") for argument in server.arguments):
        if key == "max_fails" and re.fullmatch("[0-9]{1,6}", value):
            options[key] = int(value)
        elif key == "fail_timeout" and (pause_s := parse_seconds(value)) is not None:
            options[key] = format_duration(pause_s)
    return options


def usual_failure_options(upstream: Directive) -> tuple[FailureOptions, list[tuple[Directive, list[str]]]]:
    """Return the failure options of most active servers, and each other server with the names of those that differ.

    A balancer has one set of options for all its servers. A tie goes to the first server that has any.
    """
    servers = [one for one in upstream.block if one.name == "server" and {"backup", "down"}.isdisjoint(one.arguments)]
    written = [failure_options(server) for server in servers]
    effective = [FAILURE_DEFAULTS | options for options in written]
    counts = Counter(tuple(options.values()) for options in effective)
    usual = max(written, key=lambda own: (counts[tuple((FAILURE_DEFAULTS | own).values())], bool(own)), default={})
    differences = [[key for key, value in (FAILURE_DEFAULTS | usual).items() if own[key] != value] for own in effective]
    return usual, [(server, names) for server, names in zip(servers, differences, strict=True) if names]


def _count(directive: Directive | None) -> int | None:
    text = "".join(directive.arguments) if directive else ""
    return int(text) if re.fullmatch("[1-9][0-9]{0,5}", text) else None


def _balancing_policy(upstream: Directive) -> Fact | None:
    methods = {item.name: item for item in upstream.block}
    if random := methods.get("random"):
        return Fact("power_of_two" if "two" in random.arguments else "random", f"{random.where} random")
    name = "nginx_least_conn" if "least_conn" in methods else "nginx_round_robin"
    options = usual_failure_options(upstream)[0]
    if options or "least_conn" in methods:
        return Fact({name: options} if options else name, f"{upstream.where} upstream")
    return None


def usable_keepalive(module: str, settings: Settings, upstream: Directive) -> Directive | None:
    """Return the upstream's `keepalive`, if the location speaks a protocol that can use it."""
    version = settings.get("proxy_http_version")
    can_reuse = module == "grpc" or (
        module == "proxy" and version is not None and version.arguments in (["1.1"], ["2"])
    )
    return next((item for item in upstream.block if item.name == "keepalive" and can_reuse and _count(item)), None)


def _transport(module: str, settings: Settings, upstream: Directive) -> Fact | None:
    facts = {"connect_timeout": _duration(settings.get(f"{module}_connect_timeout"))}
    if keepalive := usable_keepalive(module, settings, upstream):
        facts["max_idle"] = Fact(_count(keepalive), f"{keepalive.where} keepalive")
        facts["idle_timeout"] = _duration(
            next((one for one in upstream.block if one.name == "keepalive_timeout"), None)
        )
    given = {key: fact for key, fact in facts.items() if fact}
    if not given:
        return None
    return Fact({"nginx": {key: fact.value for key, fact in given.items()}}, next(iter(given.values())).why)


def are_conditions(words: list[str]) -> bool:
    """Return whether words are valid arguments of `proxy_next_upstream`."""
    return bool(words) and set(words) <= {*OUTCOMES, *_OTHER_CONDITIONS}


def _retry(module: str, settings: Settings, addresses: Addresses, where: str) -> Fact | None:
    """Return the keys of `retry` that differ from the profile, in which each replica is tried once.

    nginx tries each address at most once, and a service that stands on several `server` lines once for each of them.
    """
    conditions, limit = settings.get(f"{module}_next_upstream"), settings.get(f"{module}_next_upstream_tries")
    conditions = conditions if conditions and are_conditions(conditions.arguments) else None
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
