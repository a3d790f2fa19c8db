"""Name the parts of an nginx configuration that affect requests, but that the scenario does not get as they stand."""

import re
from collections.abc import Callable, Iterable, Iterator

from sim.core.words import listed, truncate_names
from sim.importers.manifests.proxies.nginx_policy import (
    FAILURE_DEFAULTS,
    are_conditions,
    failure_options,
    usual_failure_options,
)
from sim.importers.manifests.syntax.nginx_syntax import Directive, parse_seconds

MOST_NAMED = 20
_MODULE = re.compile(r"(proxy|fastcgi|uwsgi|grpc)_(\w+)")
_NOT_READ = re.compile(
    r"limit_req|limit_conn|hash|ip_hash|least_time|sticky|queue|stream|mirror|auth_request|\w*_by_lua\w*"
    r"|(proxy|fastcgi|uwsgi|grpc)_(next_upstream_timeout|send_timeout)|keepalive_requests"
)
"""Directives that change how requests are served, and that the scenario does not get."""
_ONLY_IN_UPSTREAM = ("least_conn", "random", "keepalive", "keepalive_timeout")
"""Directives that are read only in an `upstream`. Elsewhere, `keepalive_timeout` concerns nginx's own clients."""


def _is_time(arguments: list[str]) -> bool:
    return bool(parse_seconds("".join(arguments)))


def _is_flag(arguments: list[str]) -> bool:
    return arguments in (["on"], ["off"])


_IS_READABLE: dict[str, Callable[[list[str]], bool]] = {
    "read_timeout": _is_time,
    "connect_timeout": _is_time,
    "next_upstream": are_conditions,
    "next_upstream_tries": lambda words: bool(re.fullmatch("0|[1-9][0-9]{0,5}", " ".join(words))),
    "http_version": lambda words: bool(re.fullmatch(r"1\.[01]|2", " ".join(words))),
    "ignore_client_abort": _is_flag,
    "cache_lock": _is_flag,
}
"""The check of the arguments of each setting that is read, by its name without the module."""


def unread_notes(root: Directive, unread: Iterable[Directive]) -> Iterator[str]:
    """Yield the notes about a configuration. `unread` are the directives that its reader has already left out."""
    skipped = [item for item in root.walk() if _NOT_READ.fullmatch(item.name) and item.arguments != ["off"]]
    unfinished = [item for item in root.walk() if item.lacks_semicolon]
    for text, directives in (
        ("These nginx directives were not read: {}.", [*unread, *skipped, *_misplaced(root)]),
        ("The values of these nginx directives were not understood, so defaults were assumed: {}.", _unreadable(root)),
        ("The semicolon after {} is missing. It was assumed, but nginx would not do that.", unfinished),
    ):
        if places := list(dict.fromkeys(f"{item.name} at {item.where}" for item in directives)):
            yield text.format(", ".join(truncate_names(places, MOST_NAMED)))
    for upstream in (item for item in root.walk() if item.name == "upstream"):
        yield from _differing_servers(upstream)


def _unreadable(root: Directive) -> Iterator[Directive]:
    """Yield the settings whose values are invalid, or are variables of a template."""
    for item in root.walk():
        if (found := _MODULE.fullmatch(item.name)) and not _IS_READABLE.get(found[2], lambda _: True)(item.arguments):
            yield item
        for inner in item.block if item.name == "upstream" else ():
            if inner.name == "keepalive_timeout" and not _is_time(inner.arguments):
                yield inner
            names = [argument.partition("=")[0] for argument in inner.arguments]
            for name in sorted(FAILURE_DEFAULTS.keys() & names - failure_options(inner).keys()):
                yield Directive(name, [], inner.where)


def _misplaced(block: Directive) -> Iterator[Directive]:
    """Yield the settings in a block where they reach no upstream, such as a timeout in a location without a pass.

    The servers of the top level and of `http` may be in other files.
    """
    passes = {item.name for item in block.walk() if item.name.endswith("_pass")}
    for item in block.block:
        if item.block and item.name not in ("stream", "map"):
            yield from _misplaced(item)
        elif item.name in _ONLY_IN_UPSTREAM and block.name != "upstream":
            yield item
        elif (found := _MODULE.fullmatch(item.name)) and found[2] in _IS_READABLE and block.name not in ("", "http"):
            yield from [item] if f"{found[1]}_pass" not in passes else []


def _differing_servers(upstream: Directive) -> Iterator[str]:
    usual, differing = usual_failure_options(upstream)
    if differing:
        names = listed(sorted({name for _, names in differing for name in names}))
        places = listed(truncate_names(list(dict.fromkeys(server.where for server, _ in differing)), 4))
        used = " ".join(f"{name}={value}" for name, value in usual.items()) or "the defaults"
        yield (
            f"The servers of the upstream at {upstream.where} differ in {names}. The scenario has {used} for all of "
            f"them, and not the values at {places}."
        )
