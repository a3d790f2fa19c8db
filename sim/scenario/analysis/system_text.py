"""Print the summary of a system as tables and sentences."""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from rich.console import Console

from sim.core.grid import TextTable, to_rich
from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration as duration
from sim.core.numbers import format_number, format_percentage, format_rate
from sim.core.words import listed, truncate_names
from sim.model.policies.calls import RETRIED
from sim.scenario.analysis.system_summary import (
    CacheSummary,
    CallLimits,
    LockSummary,
    PartSummary,
    ProbeSummary,
    QueueSummary,
    SystemSummary,
    UserSummary,
)
from sim.scenario.analysis.words import compact_name_list
from sim.scenario.sections.machines import DEFAULT_ZONE

MOST_ROWS = 24
"""The number of rows above which a table merges those that are alike, and then omits the rest."""
MOST_NAMES = 6
MORE = "more, which --json lists"
RETRY_SERVERS = {
    "same": " at the same server",
    "another": ", each at another server than the last",
    "untried": ", at untried servers first",
    "once": ", at most one for each server",
}
"""How each `retry.server` restricts the balancer's choice."""


def print_system(system: SystemSummary, console: Console) -> None:
    def print_table(table: TextTable) -> None:
        if table.rows:
            console.print()
            console.print(to_rich(table, console.width))

    def print_lines(title: str, lines: Iterable[str]) -> None:
        distinct = list(dict.fromkeys(lines))
        if title and distinct:
            console.print(f"\n{title}", highlight=False, style="italic")
        hidden = len(distinct) - MOST_ROWS
        for line in (*distinct[:MOST_ROWS], *([f"and {hidden:,} {MORE}"] if hidden > 0 else [])):
            console.print(line, highlight=False, markup=False)

    print_table(_part_table(system))
    print_lines("", _part_sentences(system))
    print_lines("Users", _user_sentences(system.users))
    print_table(_crossing_table(system))
    if len(system.regions) > 1 and not system.crossings:
        print_lines("Calls across regions", ["None, while everything is healthy."])
    print_lines("Locks", map(_lock_sentence, system.locks))
    print_lines("Caches", (_cache_sentence(cache, system) for cache in system.caches))
    print_lines("Queues", map(_queue_sentence, system.queues))
    limited = _limit_table(system.calls)
    print_table(limited)
    print_lines("" if limited.rows else "Timeouts and retries", _unlimited_sentences(system.calls))
    print_table(_probe_table(system.probes))
    print_lines(
        "Timers that the file does not set", (f"{name}: {text}." for name, text in system.default_timers.items())
    )


def _grouped[Item](items: Iterable[Item], key: Callable[[Item], Hashable]) -> list[list[Item]]:
    groups: dict[Hashable, list[Item]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return list(groups.values())


def _names(names: Iterable[str], most: int = MOST_NAMES) -> str:
    return listed(truncate_names(list(dict.fromkeys(names)), most, least_hidden=2))


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}" if count == 1 else f"{count:,} {noun}s"


# Parts


def _part_table(system: SystemSummary) -> TextTable:
    """Return the table of parts. In a large system, those that are alike share a row, and unusual ones come first."""
    has_zones = any(set(part.zones) != {DEFAULT_ZONE} for part in system.parts)

    def cells(part: PartSummary) -> tuple[str, ...]:
        return _kind(part), _copies(part), _each(part), _location(part, system.regions)

    groups = [[part] for part in system.parts]
    if len(groups) > MOST_ROWS:
        groups = sorted(_grouped(system.parts, cells), key=len)
    columns: dict[str, Callable[[list[PartSummary]], str] | None] = {
        "part": lambda group: _names((part.name for part in group), 3),
        "kind": lambda group: _kind(group[0]),
        "copies": lambda group: _copies(group[0]),
        "each has": lambda group: _each(group[0]),
        "where": (lambda group: _location(group[0], system.regions)) if has_zones else None,
        "nodes": lambda group: _nodes(group),
    }
    return TextTable.of("The system as built", groups, columns, names=len(columns), most=MOST_ROWS, more=MORE)


def _kind(part: PartSummary) -> str:
    return f"helper of {part.owner}" if part.owner else part.profile or part.kind


def _copies(part: PartSummary) -> str:
    if part.is_managed:
        return "managed"
    shards = f" in {part.shards:,} shards" if part.shards > 1 else ""
    if part.copies > 1:
        shards = f" in {part.copies:,} copies" + (f" of {part.shards:,} shards" if part.shards > 1 else "")
    most = f", up to {part.max_instances:,}" if part.max_instances > part.instances else ""
    reserve = f", {part.reserve_instances:,} in reserve" if part.reserve_instances else ""
    return f"{part.instances:,}{shards}{reserve}{most}"


def _each(part: PartSummary) -> str:
    if part.is_managed:
        return "–"
    cores = " to ".join(dict.fromkeys(map(format_number, (part.cores[0], part.cores[-1]))))
    workers = "" if part.workers is None else f", {_counted(part.workers, 'worker')}"
    return f"{cores} {'core' if cores == '1' else 'cores'}{workers}"


def _nodes(parts: Sequence[PartSummary]) -> str:
    nodes = list(dict.fromkeys(node for part in parts if not part.is_managed for node in part.nodes))
    text = compact_name_list(nodes) or "–"
    return f"{len(nodes):,} nodes" if text.endswith(" more") else text


def _location(part: PartSummary, regions: Mapping[str, Sequence[str]]) -> str:
    """Say where the instances run, as in `us (2 in us-a, 1 in us-b), eu (3 in eu-a)` or `zone a only`."""
    if set(part.zones) == {DEFAULT_ZONE}:
        return "no region, no zone" if regions else "no zone"
    if not part.regions and len(part.zones) == 1:
        return f"zone {next(iter(part.zones))} only"

    def counts(zones: Iterable[str]) -> str:
        numbers = {zone: part.zones[zone] for zone in zones if zone in part.zones}
        if len(numbers) > 1 and len(set(numbers.values())) == 1 and part.regions:
            return f"{max(numbers.values()):,} in each of {len(numbers):,} zones"
        return ", ".join(truncate_names([f"{count:,} in {zone}" for zone, count in numbers.items()], MOST_NAMES))

    in_regions = {zone for region in part.regions for zone in regions[region]}
    only = " only" if len(part.regions) == 1 and in_regions >= set(part.zones) else ""
    places = [f"{region}{only} ({counts(regions[region])})" for region in part.regions]
    others = counts(zone for zone in part.zones if zone not in in_regions)
    return ", ".join(filter(None, (*truncate_names(places, MOST_NAMES), others)))


def _part_sentences(system: SystemSummary) -> Iterator[str]:
    idle = [part.name for part in system.parts if part.calls_per_s == 0.0]
    unused = [f"{part.name}.{name}" for part in system.parts if part.name not in idle for name in part.unused_endpoints]
    if idle or unused:
        yield f"No traffic reaches {_names([*idle, *unused], MOST_ROWS)}."
    unplaced = [part.name for part in system.parts if DEFAULT_ZONE in part.zones]
    if unplaced and system.unplaced_round_trip_s is not None:
        distance = f"a round trip there from any zone takes at most {duration(system.unplaced_round_trip_s)}"
        yield f"In no zone: {_names(unplaced, MOST_ROWS)}. No outage of a zone hits them, and {distance}."
    for part in system.parts:
        facts = [*_role_facts(part), *(f"{key}: {value}" for key, value in part.settings.items())]
        if part.commit_s and part.instances > part.shards * part.copies:
            facts.append(f"a commit takes at least {duration(part.commit_s)}")
        if facts:
            yield f"{part.name}: {'; '.join(facts)}."


def _role_facts(part: PartSummary) -> Iterator[str]:
    if part.leader_candidates:
        leaders = "the leaders" if part.copies > 1 else "the leader"
        yield f"each replication draws {leaders} from {compact_name_list(list(part.leader_candidates))}"
    if part.leader_candidates or not part.primaries:
        return

    def in_zones(counts: Mapping[str, int]) -> str:
        return "" if set(counts) == {DEFAULT_ZONE} else f" in {_names(counts)}"

    zones = Counter(part.primaries.values())
    plural = "the leaders are" if part.primary_role == "leader" and part.copies > 1 else "the primaries are"
    subject = f"the {part.primary_role} is" if len(part.primaries) == 1 else plural
    others = _counted(part.instances - len(part.primaries), "follower" if part.primary_role == "leader" else "replica")
    yield f"at the start, {subject} {compact_name_list(list(part.primaries))}{in_zones(zones)}"
    yield f"{others}{in_zones(Counter(part.zones) - zones)}"


def _user_sentences(users: Sequence[UserSummary]) -> Iterator[str]:
    def location(user: UserSummary) -> str:
        places = [
            f"{format_percentage(share)} in {place} (round trip to the system: {duration(user.round_trips_s[place])})"
            for place, share in user.shares.items()
        ]
        return _names(places) or "no location, so no network latency to the system"

    for group in _grouped(users, location):
        yield f"{_names(user.source for user in group)}: {location(group[0])}."
    keyed = [
        f"{user.source} has {count:,} {'keys' if name == 'key' else f'keys “{name}”'}"
        for user in users
        for name, count in user.keys.items()
    ]
    if keyed:
        yield f"{_names(keyed)}."
    yield from (_connection_sentence(user) for user in users if user.connection_route)


def _connection_sentence(user: UserSummary) -> str:
    *proxies, holder = user.connection_route
    through = f"pass through {listed(proxies)}, and " if proxies else ""
    text = f"The long-lived connections of {user.source} {through}end at {holder}."
    if user.balanced_callees:
        text += f" Its calls to {_names(user.balanced_callees)} do not follow these connections."
    return text


def _crossing_table(system: SystemSummary) -> TextTable:
    columns: dict[str, Callable[..., str]] = {
        "from": lambda one: one.caller,
        "to": lambda one: one.callee,
        "regions": lambda one: f"{one.from_region} → {one.to_region}",
        "share of these calls": lambda one: (
            format_percentage(one.share) + (", if spread evenly" if one.is_estimate else "")
        ),
        "attempts": lambda one: format_rate(one.attempts_per_s),
        "round trip": lambda one: duration(one.round_trip_s),
    }
    return TextTable.of("Calls across regions", system.crossings, columns, names=3, most=MOST_ROWS, more=MORE)


# Locks, caches and queues


def _lock_sentence(lock: LockSummary) -> str:
    kind = "lock" if lock.mode == "exclusive" else f"{lock.mode} lock"
    scope = {
        "global": f"one global {kind} for all requests, whatever their key",
        "key": f"one {kind} for each key" + (f", {lock.count:,} in all" if lock.count else ""),
        "instance": f"one {kind} in each instance, which does not exclude other instances",
        "leader": "one lock, which elects the only instance that serves",
    }[lock.scope]
    facts = [scope]
    if lock.is_per_region:
        facts = [f"in each region, {scope.replace('global ', '')}", "regions do not exclude each other"]
    if lock.sources_without_keys:
        facts.append(f"the requests of {_names(lock.sources_without_keys)} have no keys, so they all take the same one")
    if lock.lease_s is not None:
        facts.append(f"lease {duration(lock.lease_s)}")
    if lock.scope != "leader":
        facts.append("no limit on the wait" if lock.wait_s is None else f"waits at most {duration(lock.wait_s)}")
    if lock.round_trip_s:
        facts.append(f"mean round trip to the store {duration(lock.round_trip_s)}, not in the latencies below")
    store = f" in {lock.store}" if lock.store else ""
    return f"{lock.name}{store}, taken by {lock.service}: {'; '.join(facts)}."


def _cache_sentence(cache: CacheSummary, system: SystemSummary) -> str:
    user = f", used by {cache.caller}" if cache.caller and cache.store else ""
    saved = f" in front of {cache.cached}" if cache.cached else ""
    facts = [_cache_scope(cache, system), *(_hit_facts(cache) if cache.caller or cache.is_hits_given else ())]
    return f"{cache.store or f'In the memory of {cache.caller}'}{user}{saved}: {'; '.join(facts)}."


def _cache_scope(cache: CacheSummary, system: SystemSummary) -> str:
    if cache.scope == "instance":
        return f"a separate cache in each instance ({_counted(cache.servers, 'instance')})"
    part = next(part for part in system.parts if part.name == cache.store)
    if cache.scope == "region":
        return f"a separate cache in each region ({_names(part.regions)})"
    zones = [zone for zone in (part.primaries.values() or part.zones) if zone != DEFAULT_ZONE]
    servers = "one server" if cache.servers == 1 else f"one cache, divided over {cache.servers:,} servers"
    callers = "the callers of all regions" if len(system.regions) > 1 else "all callers"
    return f"{servers}{f' in {_names(zones)}' if zones else ''} for {callers}"


def _hit_facts(cache: CacheSummary) -> Iterator[str]:
    if cache.is_hits_given:
        yield f"hit ratio {format_percentage(cache.hits or 0.0)}, as given"
        if cache.refill_s is None:
            yield "starts empty after a restart, and refills as its keys are requested"
        elif cache.refill_s == 0.0:
            yield "it stays that high after a restart"
        else:
            origin = " (assumed, since requests have no keys; set refills_in)" if cache.is_refill_assumed else ""
            yield f"refills in {duration(cache.refill_s)}{origin}"
        return
    yield "entries never expire" if cache.ttl_s is None else f"entries expire after {duration(cache.ttl_s)}"
    if cache.hits is not None:
        yield f"hit ratio {format_percentage(cache.hits)}, calculated"
    if cache.sources_without_keys:
        yield f"the requests of {_names(cache.sources_without_keys)} have no keys, so they never hit"


def _queue_sentence(queue: QueueSummary) -> str:
    facts = [", ".join(f"{key}: {value}" for key, value in queue.settings.items())]
    if queue.settings.get("ack") == "before":
        facts.append("a job that fails or is killed is not delivered again by the broker")
    if queue.attempts:
        facts.append(_retry_text(f"{queue.attempts:,} attempts", queue.backoff_s, (), queue.origins))
    elif queue.consumer:
        facts.append("the consumer has no retry")
    details = "; ".join(filter(None, facts))
    return f"{queue.queue}, consumed by {queue.consumer or 'no service'}{': ' if details else ''}{details}."


# Timeouts and retries


def _is_unlimited(call: CallLimits) -> bool:
    return not (call.timeout_s or _other_limits_s(call) or call.backoff_s or call.is_hedged or call.origins)


def _with_origin(text: str, origin: str | None) -> str:
    return f"{text} ({origin})" if origin else text


def _other_limits_s(call: CallLimits) -> dict[str, float]:
    """Return the time limits of a call other than `timeout`, by their keys."""
    limits_s = {"read_timeout": call.read_timeout_s, "total_timeout": call.total_timeout_s, "deadline": call.deadline_s}
    return {key: limit_s for key, limit_s in limits_s.items() if limit_s is not None}


def _timeout_text(call: CallLimits) -> str:
    timeout = _with_origin("none" if call.timeout_s is None else duration(call.timeout_s), call.origins.get("timeout"))
    others = [
        _with_origin(f"{key} {duration(limit_s)}", call.origins.get(key))
        for key, limit_s in _other_limits_s(call).items()
    ]
    is_replaced = call.timeout_s is None and (call.read_timeout_s or call.total_timeout_s)
    return ", ".join(others if is_replaced else [timeout, *others])


def _retry_text(
    attempts: str, backoff_s: tuple[float, float] | None, retried: Sequence[str], origins: Mapping[str, str]
) -> str:
    """Describe a retry policy. Adjacent values with one origin name it once."""
    values = {"attempts": attempts}
    if retried and set(retried) != set(RETRIED):
        values["on"] = f"on {listed(retried, 'or')}"
    if backoff_s:
        values["backoff"] = f"backoff {' to '.join(dict.fromkeys(map(duration, backoff_s)))}"
    return ", ".join(
        _with_origin(", ".join(values[key] for key in keys), origins.get(keys[0]))
        for keys in _grouped(values, origins.get)
    )


def _call_retry_text(call: CallLimits) -> str:
    if call.backoff_s is None:
        return "hedged" if call.is_hedged else _with_origin("none", call.origins.get("attempts"))
    attempts = _counted(call.attempts, "attempt") + RETRY_SERVERS.get(call.retry_server, "")
    return _retry_text(attempts + (", hedged" if call.is_hedged else ""), call.backoff_s, call.retried, call.origins)


def _service(name: str) -> str:
    return Endpoint.parse(name).service


def _limit_table(calls: Sequence[CallLimits]) -> TextTable:
    """Return the table of the calls that have a timeout or retries. Those that are alike share a row."""

    def policy(call: CallLimits) -> tuple[str, str]:
        return _timeout_text(call), _call_retry_text(call)

    limited = [call for call in calls if not _is_unlimited(call)]
    groups = _grouped(limited, lambda call: (_service(call.caller), call.callee, policy(call)))
    if len(groups) > MOST_ROWS:
        groups = sorted(_grouped(limited, policy), key=len)

    def callers(group: Sequence[CallLimits]) -> str:
        names = list(dict.fromkeys(call.caller for call in group))
        return names[0] if len(names) == 1 else _names(map(_service, names), 2)

    def longest(times_s: Iterable[float | None]) -> str:
        known_s = [time_s for time_s in times_s if time_s is not None]
        return duration(max(known_s)) if known_s else "–"

    is_multiplied = any(call.attempts_with_callers > call.attempts for call in limited)
    is_nested = any(call.callee_timeout_s for call in limited)
    columns: dict[str, Callable[[list[CallLimits]], str] | None] = {
        "from": callers,
        "to": lambda group: _names((call.callee for call in group), 2),
        "timeout (set by)": lambda group: _timeout_text(group[0]),
        "retries (set by)": lambda group: _call_retry_text(group[0]),
        "attempts over all tiers": (lambda group: f"{max(call.attempts_with_callers for call in group):,}")
        if is_multiplied
        else None,
        "mean attempt": lambda group: longest(call.attempt_s for call in group),
        "callee's longest timeout": (lambda group: longest(call.callee_timeout_s for call in group))
        if is_nested
        else None,
    }
    return TextTable.of("Timeouts and retries", groups, columns, names=4, most=MOST_ROWS, more=MORE)


def _unlimited_sentences(calls: Sequence[CallLimits]) -> Iterator[str]:
    by_caller = _grouped(filter(_is_unlimited, calls), lambda call: _service(call.caller))
    parts = [f"{_service(group[0].caller)} → {_names(call.callee for call in group)}" for group in by_caller]
    if parts:
        yield f"No timeout and no retries (dsim's default): {'; '.join(truncate_names(parts, MOST_ROWS))}."


# Probes


def _probe_table(probes: Sequence[ProbeSummary]) -> TextTable:
    def runs(probe: ProbeSummary) -> str:
        if probe.endpoint is None:
            return "no request"
        return "none of its steps (default)" if probe.has_default_handler else f"endpoint {probe.endpoint}"

    columns: dict[str, Callable[[list[ProbeSummary]], str]] = {
        "service": lambda group: _names((probe.service for probe in group), 3),
        "probe": lambda group: group[0].kind,
        "set by": lambda group: group[0].origin or "dsim's default",
        "runs": lambda group: runs(group[0]),
        "every": lambda group: duration(group[0].period_s),
        "timeout": lambda group: duration(group[0].timeout_s),
        "acts after": lambda group: _counted(group[0].failures, "failure"),
    }
    groups = _grouped(probes, lambda probe: replace(probe, service=""))
    return TextTable.of("Probes", groups, columns, names=4, most=MOST_ROWS, more=MORE)
