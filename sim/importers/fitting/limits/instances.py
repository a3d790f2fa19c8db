"""Analyse the instances of services: their number, slow outliers, and the load balancing among them."""

from typing import Any, NamedTuple

import numpy as np
from scipy import special

from sim.core.names import unique_name
from sim.importers.fitting.limits.capacities import ObservedLimits
from sim.importers.fitting.limits.limits import MIN_WAITS, SIGNIFICANCE
from sim.importers.fitting.spans.recording import Attempts, Recording, group_rows

MIN_VISITS = 20
"""Minimum number of traced requests for inferring an instance's lifetime from the first and last request that it
served."""
SLOWER, UNEVEN = 1.3, 1.2
MAX_COMPARED = 32


def count_instances(recording: Recording, parts: list[np.ndarray]) -> int:
    """Return the typical number of a service's instances that ran at the same time, not counting replacements. `parts`
    holds the requests that each instance served."""
    if len(parts) < 2 or np.median([len(rows) for rows in parts]) < MIN_VISITS:
        return max(len(parts), 1)
    start_s = recording.visits.start_s
    lives = np.array([(start_s[rows].min(), start_s[rows].max()) for rows in parts])
    moments = np.quantile(start_s[np.concatenate(parts)], np.linspace(0.05, 0.95, 19))
    return max(int(np.median(((lives[:, :1] <= moments) & (moments <= lives[:, 1:])).sum(axis=0))), 1)


def split_slow_instances(recording: Recording) -> None:
    """Move instances that are much slower for the same requests, such as a large shard, into a separate service."""
    names, service_of = recording.service_names_and_indices()
    visits, attempts = recording.visits, recording.attempts
    length_s, is_usable = visits.duration_s, (visits.instance >= 0) & ~visits.failed
    usual_s = np.bincount(visits.endpoint, length_s) / np.maximum(np.bincount(visits.endpoint), 1)
    for (service,), rows in group_rows(service_of[visits.endpoint], among=is_usable):
        parts = [rows[part] for _, part in group_rows(visits.instance[rows])]
        is_called = recording.endpoints[visits.endpoint[rows[0]]].role in ("serves", "untraced")
        if not (is_called and 1 < len(parts) <= MAX_COMPARED and count_instances(recording, parts) == len(parts)):
            continue
        logs = [np.log((length_s[part] + 1e-6) / (usual_s[visits.endpoint[part]] + 1e-6)) for part in parts]
        order = np.argsort([values.mean() for values in logs])
        cut = int(np.argmax(np.diff([logs[at].mean() for at in order]))) + 1
        quick, slow = (np.concatenate([logs[at] for at in side]) for side in (order[:cut], order[cut:]))
        chance = np.sqrt(quick.var() / len(quick) + slow.var() / len(slow))
        if min(len(quick), len(slow)) < MIN_VISITS or slow.mean() - quick.mean() < max(
            np.log(SLOWER), SIGNIFICANCE * chance
        ):
            continue
        name, slow_ones = (
            unique_name(f"{names[service]}-slow", names),
            [visits.instance[parts[at][0]] for at in order[cut:]],
        )
        is_mine = service_of[visits.endpoint] == service
        moved, times = is_mine & np.isin(visits.instance, slow_ones), np.exp(slow.mean() - quick.mean())
        said = f"{len(slow_ones)} of {len(parts)} instances of {names[service]} took {times:.1f} times as long"
        if _retries_cross_instance_groups(recording, moved, is_mine):
            recording.notes.append(f"{said}. The scenario uses their mean, since retries move between instances.")
            continue
        for (endpoint,), part in group_rows(visits.endpoint, among=moved):
            visits.endpoint[part] = len(recording.endpoints)
            recording.endpoints.append(recording.endpoints[endpoint]._replace(service=name))
        service_of = np.append(service_of, np.full(len(recording.endpoints) - len(service_of), -1))
        is_served = attempts.served >= 0
        serving_visits = attempts.served[is_served]
        attempts.callee[is_served] = visits.endpoint[serving_visits]
        recording.notes.append(f"{said}: {name}.")


def _retries_cross_instance_groups(recording: Recording, is_slow: np.ndarray, is_mine: np.ndarray) -> bool:
    """Return whether retries move between slow and normal instances, which must then remain one service.

    `is_slow` and `is_mine` are masks of visits.
    """
    attempts = recording.attempts
    rows = np.flatnonzero((attempts.served >= 0) & is_mine[attempts.served])
    rows = rows[np.lexsort((attempts.start_s[rows], attempts.visit[rows]))]
    one, other = rows[:-1], rows[1:]
    again = attempts.failed[one] & (attempts.visit[one] == attempts.visit[other])
    again &= attempts.start_s[other] >= attempts.end_s[one]
    across = np.sum(again & (is_slow[attempts.served[one]] != is_slow[attempts.served[other]]))
    return bool(across >= max(MIN_WAITS, 0.2 * attempts.failed[rows].sum()))


class InferredBalancing(NamedTuple):
    policy: Any
    """The balancing policy in scenario syntax."""
    why: str
    is_by_key: bool = False


def infer_balancing(
    recording: Recording, waiting: ObservedLimits, first: np.ndarray, is_sampled: bool
) -> dict[tuple[str, str], InferredBalancing]:
    """Return the load balancing by caller and callee, unless it is round robin. The caller of an entry point is "".

    `first` holds, for each attempt, the first attempt of the same call.
    """
    visits, attempts = recording.visits, recording.attempts
    names, service_of = recording.service_names_and_indices()
    made = np.flatnonzero((attempts.visit >= 0) & (attempts.served >= 0))
    made = made[np.argsort(attempts.start_s[made], kind="stable")]
    served, nobody = np.append(attempts.served[made], recording.entries), np.full(len(recording.entries), -1)
    owner, is_first = np.append(attempts.visit[made], nobody), np.append(first[made] == made, nobody < 0)
    caller, server, found = np.where(owner >= 0, service_of[visits.endpoint[owner]], -1), visits.instance[served], {}
    is_balanced = np.array([e.role not in ("job", "consumes") for e in recording.endpoints])[visits.endpoint[served]]
    for (one, other), rows in group_rows(
        caller, service_of[visits.endpoint[served]], among=is_balanced & (server >= 0)
    ):
        first_visit = int(served[rows[0]])
        count, role = waiting.instance_count(names[other]), recording.endpoints[visits.endpoint[first_visit]].role
        if count < 2 or len(rows) < MIN_VISITS * count or len(np.unique(server[rows])) > count:
            continue
        firsts = rows[is_first[rows]]
        at = visits.instance[owner[firsts]] * (one >= 0 and role != "pool")  # the pools of all callers are one service
        is_round_robin = is_sampled or _same_instance_share(at, server[firsts]) < 0.6 / count
        is_round_robin = is_round_robin or (
            one >= 0 and _is_scatter_gather(attempts, made[firsts], server[firsts], count)
        )
        if balance := _balancing_policy(owner[rows], server[rows], is_first[rows], count, is_round_robin):
            found[names[one] if one >= 0 else "", names[other]] = balance
    return found


def _balancing_policy(
    owner: np.ndarray, server: np.ndarray, is_first: np.ndarray, count: int, is_round_robin: bool
) -> InferredBalancing | None:
    """Infer a load balancing policy from call attempts in time order. For each attempt, the inputs give the calling
    request, the target instance, and whether it is the call's first attempt."""
    has_several = owner[0] >= 0 and len(owner) - len(np.unique(owner)) >= MIN_VISITS
    if has_several and _same_instance_share(owner, server) > 0.95:
        weights = _uneven_weights(server[np.unique(owner, return_index=True)[1]], count)
        why = "shards: all calls of a request went to one instance"
        return InferredBalancing({"maglev": {"weights": weights}} if weights else "maglev", why, True)
    if weights := _uneven_weights(server[is_first], count):
        return InferredBalancing({"random": {"weights": weights}}, f"one instance got {weights[0]} % of the calls")
    return None if is_round_robin else InferredBalancing("random", "calls did not follow round robin")


def _is_scatter_gather(attempts: Attempts, rows: np.ndarray, server: np.ndarray, count: int) -> bool:
    """Return whether requests call all instances in parallel. Simulated round robin does that for simultaneous
    calls."""
    order = np.argsort(attempts.visit[rows], kind="stable")
    one, other = rows[order[:-1]], rows[order[1:]]
    overlaps = (attempts.visit[one] == attempts.visit[other]) & (attempts.start_s[other] < attempts.end_s[one])
    pairs = np.unique(attempts.visit[rows] * (server.max(initial=0) + 1) + server)
    sizes = np.unique(attempts.visit[rows], return_counts=True)[1]
    return bool(overlaps.sum() > 0.3 * len(rows) and len(pairs) > 0.98 * np.minimum(sizes, count).sum())


def _same_instance_share(caller: np.ndarray, server: np.ndarray) -> float:
    """Return the share of calls that went to the same instance as the caller's previous call."""
    order = np.argsort(caller, kind="stable")
    follows = np.diff(caller[order]) == 0
    return float(np.mean(np.diff(server[order])[follows] == 0)) if follows.any() else 0.0


def _uneven_weights(server: np.ndarray, count: int) -> list[int]:
    """Return the instances' percentages of the calls, largest first, or an empty list if they are even."""
    calls = np.unique(server, return_counts=True)[1]
    calls = np.sort(np.append(calls, np.zeros(count - len(calls), np.int64)))[::-1]
    spread = float(((calls - calls.mean()) ** 2).sum() / max(calls.mean(), 1e-9))
    is_uneven = calls[0] > UNEVEN * calls[-1] and special.chdtrc(count - 1, spread) < 1e-5
    return [max(round(100.0 * received / len(server)), 1) for received in calls] if is_uneven else []
