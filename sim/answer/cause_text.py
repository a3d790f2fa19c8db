"""The sentence that says what went wrong at a culprit."""

from __future__ import annotations

from sim.answer.culprits import CUT_OFF, FULL, Culprit
from sim.answer.overload_text import arrivals_text, capacity_sentence, rate_limit_sentence
from sim.core.numbers import declared_time, write
from sim.core.words import first_few, listed
from sim.engine.observed.journal import RESTARTED

BUSY = 0.6
MOSTLY = 0.8
OF_CONNECTIONS = {
    "closed_idle": "meet idle connections that it is just closing",
    "too_many": "are refused, since it has all the connections that it takes",
    "no_session": "wait for a free session of its pooler",
    "dead_end": "stay on a connection to a dead host",
    "given_up": "are cut off when a silent connection is given up",
    "no_address": "get no answer to the lookup of its name",
    "slow_lookup": "wait for the lookup of its name",
}


def matter(culprit: Culprit) -> str:
    """Return what went wrong at the culprit, without a full stop."""
    told = {"dead": _dead, "silent": _silent, "way": _way, "line": _line, "barred": _barred, "fails": _fails}
    text = (
        _of_connections(culprit) or _stampede(culprit) or (told | {"queue": _full, "work": _work})[culprit.how](culprit)
    )
    return text + (f", during “{culprit.fault.cause}”" if culprit.fault else _restarts(culprit))


def whole(culprit: Culprit) -> str:
    """Return what went wrong, what triggered it, and how it reaches users."""
    between = [name for name in reversed(culprit.chain[1:-1]) if name not in culprit.services]
    trigger = "" if culprit.fault else culprit.counted.trigger()
    text = matter(culprit) + (f". It began with “{trigger}”" if trigger else "")
    if len(between) > 1 and len(culprit.services) == 1:
        text += f". Users feel it through {listed(first_few(between, 4))}"
    return text


def _spent(culprit: Culprit) -> str:
    return write(culprit.first.spent_s, "time", 2)


def _who(culprit: Culprit) -> str:
    """The service; or some of its instances, if the others are well."""
    service, counts = culprit.counted.service(culprit.blamed), culprit.instances
    if len(culprit.services) > 1:
        return listed(first_few(culprit.services, 4))
    if not counts or len(service.all_instances) == 1 or not (culprit.first.is_bad or culprit.fault):
        return culprit.blamed
    if sum(counts.get(place.name, 0) for place in service.new) >= MOSTLY * sum(counts.values()):
        return f"the new version of {culprit.blamed}"
    first = max(counts, key=counts.__getitem__)
    return first if counts[first] >= max(0.9 * sum(counts.values()), 5) else culprit.blamed


def _calls(culprit: Culprit) -> str:
    caller = f"from {culprit.chain[-2]} " if len(culprit.services) == 1 else ""
    return f"Calls {caller}to {_who(culprit)}"


def _of_connections(culprit: Culprit) -> str:
    cause = culprit.counted.of_connections(culprit.blamed) if culprit.how in (*CUT_OFF, "line") else ""
    return f"{_calls(culprit)} {OF_CONNECTIONS[cause]}" if cause else ""


def _restarts(culprit: Culprit) -> str:
    names = culprit.counted.service(culprit.blamed).all_instances
    lines = [line for line in culprit.counted.run.logged(RESTARTED) if line.subject in names and culprit.how in CUT_OFF]
    return f", since it is restarted {len(lines)} {'times' if len(lines) > 1 else 'time'}" if lines else ""


def _dead(culprit: Culprit) -> str:
    if not culprit.instances and len(culprit.services) == 1:
        return f"{culprit.chain[-2]} has no instance of {culprit.blamed} to call"
    return f"{_calls(culprit)} are refused or cut off"


def _pool(culprit: Culprit) -> str:
    pools = [pool for pool in culprit.counted.outline.pools if (pool.client, pool.service) == culprit.chain[-2:]]
    if not pools or culprit.fault:
        return ""
    most = f"{pools[0].bound.most:,g}"
    limit = f"may send {most} calls a second to" if pools[0].bound.is_rate else f"has a pool of {most} for"
    return f"{culprit.chain[-2]} {limit} {culprit.blamed}, and calls wait {_spent(culprit)} for their turn"


def _silent(culprit: Culprit) -> str:
    return _pool(culprit) or f"{_calls(culprit)} get no answer at all"


def _way(culprit: Culprit) -> str:
    return _pool(culprit) or f"{_calls(culprit)} spend {_spent(culprit)} on the way"


def _line(culprit: Culprit) -> str:
    return _pool(culprit) or f"{_calls(culprit)} wait {_spent(culprit)} before they leave"


def _barred(culprit: Culprit) -> str:
    return f"A breaker or a limit of {culprit.chain[-2]} stops its calls to {culprit.blamed}"


def _fails(culprit: Culprit) -> str:
    failed_per_s, done_per_s = (
        culprit.counted.own_failures_per_s(culprit.blamed),
        culprit.counted.use(culprit.blamed).done_per_s,
    )
    if _who(culprit) != culprit.blamed or not failed_per_s:
        return f"{_who(culprit)} answers with errors"
    return f"{culprit.blamed} answers {write(failed_per_s / done_per_s, 'share', 2)} of its requests with an error"


def _stands_still(culprit: Culprit) -> str:
    is_paused = culprit.fault is not None and culprit.fault.condition == "paused"
    return f"Requests wait {_spent(culprit)} at {_who(culprit)}, while it is paused" if is_paused else ""


def _work(culprit: Culprit) -> str:
    use = culprit.counted.use(culprit.blamed)
    if full := culprit.counted.full_on_the_way(culprit.blamed, FULL):
        return f"The {full} is always busy, so messages for {culprit.blamed} wait {_spent(culprit)}"
    if use.cpu >= BUSY or culprit.crowded or culprit.hot_spot or _stands_still(culprit):
        return _full(culprit)
    if use.throttled > 0.01:
        return f"{culprit.blamed} is throttled at its CPU limit for {write(use.throttled, 'share', 2)} of the time"
    if culprit.holds_threads:
        return f"{culprit.blamed} is slow, and holds all threads of {culprit.chain[-2]}"
    if culprit.first.timed_out >= 0.5:
        return f"Requests spend {_spent(culprit)} or more in {_who(culprit)}, and callers give up"
    return f"Slow requests spend {_spent(culprit)} in {_who(culprit)} itself"


def _full(culprit: Culprit) -> str:
    use = culprit.counted.use(culprit.blamed)
    if culprit.crowded:
        node, user = culprit.crowded
        effect = "" if user == culprit.blamed else f", which slows {culprit.blamed}"
        return f"The CPU of {node} is full, mostly by {user}{effect}"
    if limited := rate_limit_sentence(culprit):
        return limited
    if _stands_still(culprit):
        return _stands_still(culprit)
    if (hot := culprit.hot_spot) and max(use.cpu, use.workers) < FULL:
        return f"Load is skewed and saturates part of {culprit.blamed}: {hot.skew}"
    if max(use.cpu, use.workers) >= BUSY and use.done_per_s:
        return capacity_sentence(culprit)
    if culprit.first.turned_away >= 0.5:
        return f"{_who(culprit)} rejects requests; {arrivals_text(culprit, unit=' requests a second')}"
    waits = f"Requests wait {_spent(culprit)} at {_who(culprit)}"
    if culprit.counted.burst(culprit.blamed):
        return f"{waits}; {arrivals_text(culprit)}"
    return f"{waits}, in bursts" if use.done_per_s > 0.0 else waits


def _stampede(culprit: Culprit) -> str:
    if not (cache := culprit.stampede):
        return ""
    return (
        f"Cache stampede: when a popular entry expires (ttl {declared_time(cache.ttl_s)}), {cache.client} sends every "
        f"request for it to {cache.service} until it is refilled, and they spend {_spent(culprit)} in {culprit.blamed}"
    )
