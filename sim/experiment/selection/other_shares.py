"""Divide consumers, channel workers, relays, pools, links and locks among endpoints and flows.

docs/guide/resources.md says how each kind is divided.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from sim.core.names import BacklogName, Endpoint, FlowName
from sim.engine.observed.more_windows import is_recorded, lock_user_series, recorded_names, recorded_rows
from sim.engine.observed.pools import ClientLimit
from sim.experiment.selection.activity import TINY, Activity, latest_arrivals, proportions
from sim.experiment.selection.division import Chosen, Division, Part, guessed, parts_of_calls
from sim.experiment.selection.link_shares import link_shares
from sim.experiment.selection.logged_locks import LockName, logged_uses
from sim.experiment.selection.served_shares import by_time_in_own_steps

# Jobs


def by_channel_jobs(handler: str, activity: Activity, chosen: Chosen) -> Division:
    """Divide a pool of channel workers. Without flows of jobs, the requests that wait for it share it."""
    flows = [flow for flow in activity.job_flows if handler in map(str, flow.handlers)]
    if not flows:
        return by_time_in_own_steps([Endpoint.parse(handler).service], activity, chosen)
    shares, held = activity.flows_of_handler(handler), activity.mean(chosen.held)
    return _of_jobs(activity, {str(flow): held * shares.get(str(flow), 0.0) for flow in flows}, chosen)


def by_deliveries(backlog: str, activity: Activity, chosen: Chosen) -> Division:
    queue, readers = str(BacklogName.parse(backlog).queue), [one.name for one in activity.outline.consumers_of(backlog)]
    deliveries = [one for name in readers for one in activity.calls_to(name) if str(one.name.caller) == queue]
    if not deliveries or not activity.job_flows:
        return by_time_in_own_steps(readers, activity, chosen)
    in_handlers = proportions(np.array([one.mean_in_flight + TINY for one in deliveries]))
    holding = defaultdict[str, float](float)
    for one, held in zip(deliveries, in_handlers * chosen.held, strict=True):
        for flow, share in activity.flows_of_calls(one).items():
            holding[flow] += share * activity.mean(held)
    return _of_jobs(activity, holding, chosen)


def by_deliveries_to_all(backlog: str, activity: Activity, chosen: Chosen) -> Division:
    """Divide one consumer as all consumers are divided, since runs do not count the messages of each by flow."""
    return guessed(by_deliveries(backlog, activity, chosen))


def by_relayed_rows(flow: FlowName, activity: Activity, chosen: Chosen) -> Division:
    return _of_jobs(activity, {str(flow): activity.mean(chosen.held)}, chosen)


def _of_jobs(activity: Activity, holding: Mapping[str, float], chosen: Chosen) -> Division:
    """Return the parts of flows of jobs. They share the queue in proportion to their measured waits."""
    flows = {name: scope for name, scope in activity.job_flows.items() if str(name) in holding}
    waited_s = [
        scope.work.get("wait_total_s", 0.0)
        + scope.cohort.unfinished * scope.work.get("backlog_s", 0.0) / 2.0
        + TINY * scope.total.offered
        for scope in flows.values()
    ]
    waiting, parts = activity.mean(chosen.waiting) * proportions(np.array(waited_s)), []
    for (name, scope), own_waiting in zip(flows.items(), waiting.tolist(), strict=True):
        per_s = float(activity.weights.sum()) * scope.cohort.offered / max(activity.run.measured_s, TINY)
        parts.append(Part(str(name.handlers[0]), {str(name): 1.0}, holding[str(name)], own_waiting, per_s))
    return Division(parts, "counted")


# Clients and links


def by_limited_calls(pool: ClientLimit, activity: Activity, chosen: Chosen) -> Division:
    """Divide a client-side limit. The oldest calls in flight hold the slots of a pool, and the newest wait."""
    if not (calls := activity.calls_through(pool)):
        return Division([], "sampled")
    started, in_flight = np.array([one.started for one in calls]), np.array([one.mean_in_flight for one in calls])
    usual = TINY * (started @ activity.weights)[:, None]
    queued = latest_arrivals(started, np.maximum(np.nan_to_num(chosen.waiting), TINY))
    waiting = chosen.waiting * proportions(queued + TINY * usual)
    holding = started if pool.bound.is_rate else np.maximum(in_flight - np.nan_to_num(waiting), TINY * in_flight)
    parts = parts_of_calls(activity, calls, chosen.held * proportions(holding + TINY * usual), waiting)
    if pool.bound.is_rate:
        return Division(list(parts), "apportioned")
    callers = (one.name.caller for one in calls)
    pairs = zip(callers, parts, strict=True)
    return Division([part._replace(endpoint=str(by)) if by.handler else part for by, part in pairs], "sampled")


def by_bytes(link: str, activity: Activity, chosen: Chosen) -> Division:
    """Divide a link. The requests to all services share it in results that lack the counts of bytes."""
    if not activity.link_users:
        return by_time_in_own_steps([service.name for service in activity.outline.services], activity, chosen)
    busy, parts = activity.gauge("link", [link], "utilization")[0], []
    for one in link_shares(activity, activity.link_users.get(link, []), busy):
        levels = chosen.held * one.shares, chosen.waiting * one.shares, one.messages / activity.lengths_s
        parts.append(Part(one.endpoint, one.flows, *map(activity.mean, levels)))
    return Division(parts, "apportioned")


# Locks


def by_lock_users(lock: LockName, activity: Activity, chosen: Chosen) -> Division:
    """Divide a lock by the holds and waits of each endpoint in each window."""
    kinds = [lock_user_series(lock.label_at(place)) for place in chosen.members]
    if not any(is_recorded(activity.run, kind) for kind in kinds):
        return by_logged_holds(lock, activity, chosen)
    users = sorted({user for kind in kinds for user in recorded_names([activity.run], kind)})
    held, waiting, uses = (
        sum(
            recorded_rows(activity.run, kind, users, column) * when
            for kind, when in zip(kinds, chosen.when, strict=True)
        )
        for column in ("held", "waiting", "uses")
    )
    levels = chosen.held * proportions(np.asarray(held)), waiting, uses / activity.lengths_s
    means = np.transpose([each @ activity.weights for each in levels]).tolist()
    return Division(list(_lock_parts(activity, lock, list(zip(users, means, strict=True)))), "counted")


def by_logged_holds(lock: LockName, activity: Activity, chosen: Chosen) -> Division:
    """Divide a lock by the totals of its endpoints in the whole run: for a single row, and for brief runs."""
    run, uses = (
        activity.run,
        [use for place in chosen.members for use in logged_uses(activity.run, lock.label_at(place))],
    )
    # A log without these totals has only the names.
    rows = [row for use in uses for row in use.by_endpoint or [(name, 1.0, 1.0, 0) for name in use.holders]]
    if not rows:
        return Division([], "counted")
    held_s, waited_s, requests = np.array([row[1:] for row in rows], float).T
    per_s = float(activity.weights.sum()) * requests / (run.duration_s - run.warmup_s)
    held, waiting = (
        activity.mean(chosen.held) * proportions(held_s),
        activity.mean(chosen.waiting) * proportions(waited_s),
    )
    means = zip((row[0] for row in rows), np.transpose([held, waiting, per_s]).tolist(), strict=True)
    division = Division(list(_lock_parts(activity, lock, list(means))), "counted")
    is_whole_run = np.array_equal(activity.weights > 0.0, activity.is_measured)
    return division if is_whole_run else guessed(division)._replace(basis="counted")


def _lock_parts(activity: Activity, lock: LockName, means: Sequence[tuple[str, list[float]]]) -> Iterator[Part]:
    """Yield the part of each endpoint. One that takes the lock in its own region's copy of a store has only the flows
    of that region."""
    regions = activity.outline.regions
    users = (regions.users_of(lock.owner, lock.key) or regions.users_of(lock.owner)) if regions else {}
    for endpoint, (held, waiting, per_s) in means:
        if endpoint:
            yield Part(endpoint, activity.flows_of_handler(endpoint, users.get(endpoint, "")), held, waiting, per_s)
