"""Read the cache directives of an nginx location as the keys of a shared cache.

Source: the documentation of nginx's `ngx_http_proxy_module`. FastCGI and uwsgi have the same directives.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from sim.core.units import format_duration
from sim.importers.known import Fact
from sim.importers.manifests.syntax.nginx_syntax import Directive, parse_seconds

DEFAULT_INACTIVE_S = 600.0
"""How long nginx keeps an entry that nobody requests. It stands for the time for which a stale entry may be served."""
ERROR_CONDITIONS = ("error", "timeout", "http_500", "http_502", "http_503", "http_504")
NOT_MODELLED = ("cache_bypass", "no_cache", "cache_min_uses", "cache_revalidate")


def merged_validity_directives(block: Directive) -> dict[str, Directive]:
    """Return one directive for each kind of `…_cache_valid` in a block, whose own block holds all lines of that kind.
    These lines add up within a block, and together replace those of the outer blocks."""
    found: dict[str, Directive] = {}
    for item in block.block:
        if item.name.endswith("_cache_valid"):
            found.setdefault(item.name, Directive(item.name, [], item.where)).block.append(item)
    return found


def parse_cache(
    module: str, settings: Mapping[str, Directive], zones: Sequence[Directive], unread: list[Directive]
) -> Fact | None:
    """Return the keys of `cache.shared` for a location, except `in`, or None if it has no cache that can be modelled.

    Args:
        module: the prefix of the directives, such as `proxy`.
        zones: the `…_cache_path` directives.
        unread: receives the directives that the result does not reflect.
    """
    own = {name.removeprefix(f"{module}_"): item for name, item in settings.items() if name.startswith(f"{module}_")}
    words = {name: item.arguments for name, item in own.items()}
    if words.get("cache", ["off"]) in (["off"], []):
        return None
    cache = own["cache"]
    if not (ttl_s := _validity_of_success_s(own.get("cache_valid"))):
        unread.append(Directive(f"{cache.name} without a time for status 200 in {module}_cache_valid", [], cache.where))
        return None
    keys: dict[str, Any] = {"ttl": format_duration(ttl_s)}
    if words.get("cache_lock") == ["on"]:
        keys["single_flight"] = "nginx"
        for key in ("lock_timeout", "lock_age"):
            if time_s := parse_seconds("".join(words.get(f"cache_{key}", []))):
                keys[key] = format_duration(time_s)
            elif f"cache_{key}" in own:
                unread.append(own[f"cache_{key}"])
    conditions, kept = words.get("cache_use_stale", []), format_duration(_inactive_s(cache.arguments[0], zones))
    if "updating" in conditions:
        keys["stale_while_revalidate"] = kept
    if set(conditions) & set(ERROR_CONDITIONS):
        keys["stale_if_error"] = kept
    unread += [own[name] for name in NOT_MODELLED if words.get(name, ["off"]) != ["off"]]
    why = f"{cache.where} {cache.name}"
    if "updating" in conditions and words.get("cache_background_update") != ["on"]:
        why += f"; without {module}_cache_background_update, one request waits for each refresh, but here none does"
    return Fact(keys, why)


def _validity_of_success_s(validity: Directive | None) -> float | None:
    """Return the time of the first line that covers status 200. A line without statuses covers it."""
    for line in validity.block if validity else ():
        if len(line.arguments) == 1 or {"200", "any"} & set(line.arguments[:-1]):
            return parse_seconds(line.arguments[-1])
    return None


def _inactive_s(zone: str, zones: Sequence[Directive]) -> float:
    for path in zones:
        options = dict(argument.partition("=")[::2] for argument in path.arguments)
        if options.get("keys_zone", "").partition(":")[0] == zone:
            return parse_seconds(options.get("inactive", "")) or DEFAULT_INACTIVE_S
    return DEFAULT_INACTIVE_S
