"""Divide the resources of instances and nodes among the calls that they serve.

docs/guide/resources.md says how each kind is divided.
"""

__lazy_modules__ = ["sim.experiment.selection.routing"]

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.experiment.selection.activity import TINY, Activity, proportions
from sim.experiment.selection.division import Basis, Chosen, Division, Part, guessed, parts_of_calls
from sim.experiment.selection.resource_use import cpu_use, tenants
from sim.experiment.selection.routing import Stream, route
from sim.experiment.selection.service_load import ServiceLoad
from sim.experiment.selection.waits import requests_at

NEARLY_ALL = 0.99
"""Instances with this share of a service's use have the service's division."""


class _ServiceUse(NamedTuple):
    """How a whole service uses a resource."""

    load: ServiceLoad
    by_instance: np.ndarray
    """Amounts that are proportional to the units in use; shape (instances, windows)."""
    held: np.ndarray
    waiting: np.ndarray
    """Amounts that are proportional to the holds and the waits of each call; shape (calls, windows)."""
    basis: Basis = "apportioned"


def by_cpu_time(service: str, activity: Activity, chosen: Chosen) -> Division:
    if not (load := ServiceLoad(activity, service)).calls:
        return Division([], "apportioned")
    work = load.cpu_work
    return _divide(activity, _ServiceUse(load, load.busy_cores, work, work), chosen)


def by_time_in_service(service: str, activity: Activity, chosen: Chosen) -> Division:
    if not (load := ServiceLoad(activity, service)).calls:
        return Division([], "sampled")
    names = activity.outline.service(service).all_instances
    serving = activity.gauge("instance", names, "in_system") - activity.gauge("instance", names, "queue")
    return _divide(activity, _ServiceUse(load, serving, load.in_service, load.queue_shares, "sampled"), chosen)


def by_attempts(service: str, activity: Activity, chosen: Chosen, endpoints: Collection[str] = ()) -> Division:
    """Divide a limit on a rate among the calls to a service, or to some of its endpoints."""
    if not (load := ServiceLoad(activity, service)).calls:
        return Division([], "apportioned")
    outline = activity.outline.service(service)
    attempts = np.array([one.attempts_per_call * one.started for one in load.calls])
    attempts += TINY * (attempts @ activity.weights)[:, None]
    attempts *= [[not endpoints or str(one.name.to) in endpoints] for one in load.calls]
    use = _ServiceUse(load, requests_at(activity, outline, outline.all_instances), attempts, attempts)
    division = _divide(activity, use, chosen)
    return division._replace(parts=[part for part in division.parts if part.held > 0.0])


def by_time_in_own_steps(services: Sequence[str], activity: Activity, chosen: Chosen) -> Division:
    """Divide a resource that does not know its users, such as a disk, by the time that requests spend in some services.

    That time includes the wait for the resource, so it cannot tell those who hold it from their victims.
    """
    loads = [ServiceLoad(activity, name) for name in services if activity.calls_to(name)]
    if not loads:
        return Division([], "apportioned")
    members = set(chosen.members)
    places = (place for load in loads for place in activity.outline.service(load.name).all_placed_instances)
    region = activity.region_of(place.name for place in places if place.name in members or place.node in members)
    served = np.concatenate([activity.shares_in(load.name, region) for load in loads])
    calls, amounts = [one for load in loads for one in load.calls], np.concatenate([one.in_own_steps for one in loads])
    amounts = amounts + TINY * np.array([one.attempts_per_call * one.started for one in calls])
    shares = proportions((amounts + TINY * (amounts @ activity.weights)[:, None]) * served[:, None])
    parts = parts_of_calls(activity, calls, chosen.held * shares, chosen.waiting * shares, region)
    return guessed(Division(_served_parts(parts, served), "apportioned"))


def by_tenants(services: Sequence[str], activity: Activity, chosen: Chosen) -> Division:
    """Divide the cores of some nodes among their services as measured, and then as the CPU of each service."""
    parts, uncertainty = list[Part](), 0.0
    for service in services:
        instances, rows = tenants(activity, service, chosen.members)
        if not instances:
            continue
        use, when = cpu_use(activity.outline.service(service), instances, activity), chosen.when[rows]
        busy, waiting = ((use[name].amount * when).sum(axis=0) / activity.lengths_s for name in ("held", "waiting"))
        own = by_cpu_time(service, activity, Chosen(instances, when, busy, waiting))
        parts += own.parts
        uncertainty += own.uncertainty
    return Division(parts, "apportioned", uncertainty)


def _divide(activity: Activity, use: _ServiceUse, chosen: Chosen) -> Division:
    """Divide the chosen instances' totals. Those in one region serve only the calls that reach it."""
    service = activity.outline.service(use.load.name)
    when = dict(zip(chosen.members, chosen.when, strict=True))
    if when.keys().isdisjoint(service.all_instances):
        when = dict.fromkeys(service.all_instances, chosen.when.any(axis=0))  # the resource is not one of instances
    region = activity.region_of(name for name, windows in when.items() if windows.any())
    never = np.zeros(len(activity.weights), bool)
    is_peer = [not region or activity.region_of([name]) == region for name in service.all_instances]
    peers = {name: when.get(name, never) for name, own in zip(service.all_instances, is_peer, strict=True) if own}
    levels = use.by_instance[is_peer]
    total, own_total = levels.sum(axis=0), (levels * list(peers.values())).sum(axis=0)
    served = activity.shares_in(service.name, region)
    # Requests also wait while nothing is served, as at a paused instance.
    usual = TINY * ((use.waiting + TINY) @ activity.weights)[:, None]
    held, waiting = (proportions(amounts * served[:, None]) for amounts in (use.held, use.waiting + usual))
    is_whole = activity.mean(own_total) >= NEARLY_ALL * activity.mean(total)
    held *= chosen.held if is_whole else total
    parts = _served_parts(parts_of_calls(activity, use.load.calls, held, chosen.waiting * waiting, region), served)
    if is_whole:
        return Division(parts, use.basis)
    calls = [one.scope.name for one, share in zip(use.load.calls, served, strict=True) if share > 0.0]
    return _narrowed(activity, parts, calls, peers, activity.mean(own_total), chosen)


def _served_parts(parts: Iterable[Part], served: np.ndarray) -> list[Part]:
    """Return the parts of the calls that reach a region, given the share of each that does."""
    pairs = zip(parts, served.tolist(), strict=True)
    return [part._replace(arrivals_per_s=share * part.arrivals_per_s) for part, share in pairs if share > 0.0]


def _narrowed(
    activity: Activity,
    parts: Sequence[Part],
    calls: Sequence[str],
    peers: Mapping[str, np.ndarray],
    own_total: float,
    chosen: Chosen,
) -> Division:
    """Return a part for each call and flow at the chosen instances, given the part of each call at all peers."""
    entries = [
        (part, call, flow, share) for part, call in zip(parts, calls, strict=True) for flow, share in part.flows.items()
    ]
    if not entries:
        return Division([], "apportioned")
    routing = route(
        activity, [Stream(call, flow, part.held * share) for part, call, flow, share in entries], peers, own_total
    )
    reaching = routing.request_shares * [share for *_, share in entries]
    held = activity.mean(chosen.held) * proportions(routing.held)
    waiting = activity.mean(chosen.waiting) * proportions(reaching * [part.waiting for part, *_ in entries])
    found, uncertainty = [], defaultdict[str, float](float)
    for number, (part, _, flow, _) in enumerate(entries):
        uncertainty[flow] += routing.uncertainty[number] / max(own_total, TINY) * activity.mean(chosen.held)
        if held[number] > 0.0:
            per_s = reaching[number] * part.arrivals_per_s
            found.append(Part(part.endpoint, {flow: 1.0}, held[number], waiting[number], per_s))
    return Division(found, "apportioned", max(uncertainty.values()))
