"""The network: bandwidths of links, interfaces and calls, slow clients, packet loss, distance and routes."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import partial
from typing import Any

from sim.accounting.account import Account
from sim.accounting.holders import link_holder
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.placement import colocations
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    HELD,
    INHERENT,
    LIKELY,
    POSSIBLE,
    SATURATED,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, scaled_time
from sim.accounting.timers import round_duration
from sim.core.units import ascii_duration, format_bit_rate, format_size, parse_bandwidth, parse_size
from sim.experiment.selection.levels import link_names
from sim.model import Service, Udp
from sim.model.network.links import DEFAULT_BUFFER_S, default_buffer_bytes, interface_ends
from sim.model.steps.body import BodyTransfer
from sim.scenario.sections.links import is_unlimited

DISTANT_S = 0.005
"""The one-way latency from which a link is also tested as the reason why another resource is held for long."""
_EQUALLY_BUSY = 0.95
"""Links and interfaces with this share of the highest utilization are relaxed together, since each hides the others."""
_NOTABLE_WAIT = 0.1
"""A smaller buffer is tried if a full one takes this share of the latency objective or timeout."""
_LEAST_BUFFER_BYTES = 15_000.0
"""A buffer must hold a first window of ten segments."""


def _written_links(part: Any, key: str = "network") -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the key and the settings of each link that the scenario declares."""
    if isinstance(part, Mapping) and not {"latency", "bandwidth", "loss"}.isdisjoint(part):
        yield key, part
    for name, below in part.items() if isinstance(part, Mapping) else enumerate(part) if isinstance(part, list) else ():
        yield from _written_links(below, f"{key}.{name}")


def _links_with(account: Account, setting: str) -> list[tuple[str, Mapping[str, Any]]]:
    links = _written_links(account.tree.get("network"))
    return [(key, link) for key, link in links if setting in link and not is_unlimited(link[setting])]


def delayed_services(account: Account) -> tuple[str, ...]:
    """Return the service whose calls most harmed requests lost their time to in the network, if there is one."""
    shares = {name: share for name in account.services if (share := account.share([name], "way", "silent"))}
    return tuple(sorted(shares, key=lambda name: -shares[name])[:1])


@mechanism(
    "network bandwidth",
    stations=["link"],
    keys="link.bandwidth link.sharing link.buffer node.bandwidth service.bandwidth service.request service.response "
    "service.forwards_sizes service.streams_uploads service.proxy_buffer",
)
def bandwidth(account: Account) -> Iterator[Resource]:
    busy = {name: account.during_harm("link", [name]) for name in link_names(account.runs[0])}
    if not busy:
        return
    name = max(busy, key=busy.__getitem__)
    busiest = {gauge for gauge in busy if busy[gauge] >= _EQUALLY_BUSY * busy[name]}
    links = _links_behind(account, busiest)
    own = {f"{key}.bandwidth": parse_bandwidth(link["bandwidth"]) for key, link in links}
    own |= _interface_bandwidths(account, busiest)
    *smaller, ample = (
        Relaxation("a higher bandwidth", {key: format_bit_rate(factor * bps) for key, bps in own.items()})
        for factor in (2, 4, 10)
    )
    priority = max(CONTENDED * pressure(busy[name]), STRUCTURAL * account.share(None, "way"), POSSIBLE)
    sender, _, receiver = name.partition(" → ")
    holder, _ = link_holder(account, sender, receiver)
    remedies = [*_queue_remedies(account, links), *smaller]
    yield MeasuredResource((), [ample], priority, name, busy[name], holder=holder, remedies=remedies)


def _links_behind(account: Account, gauges: Collection[str]) -> list[tuple[str, Mapping[str, Any]]]:
    """Return the declared links that have the bandwidth of one of these gauges."""
    links = account.model.network.links.items()
    rates_bps = {link.bandwidth_bps for pair, link in links if any(name in gauges for name in link.gauge_names(pair))}
    return [one for one in _links_with(account, "bandwidth") if parse_bandwidth(one[1]["bandwidth"]) in rates_bps]


def _interface_bandwidths(account: Account, gauges: Collection[str]) -> dict[str, float]:
    """Return the bandwidths of those gauges that are interfaces of nodes or instances, by their scenario keys."""

    def has_gauge(kind: str, name: str) -> bool:
        return any(" → ".join(ends) in gauges for ends in interface_ends(kind, name))

    found = {}
    for group, nodes, _ in account.node_groups():
        if (rate_bps := account.form.nodes[group].bandwidth) and any(has_gauge("node", node) for node in nodes):
            found[f"nodes.{group}.bandwidth"] = rate_bps
    for name, service, _ in account.written_services():
        if service.bandwidth_bps and any(has_gauge("instance", one.name) for one in service.all_instances):
            found[f"services.{name}.bandwidth"] = service.bandwidth_bps
    return found


def _queue_remedies(account: Account, links: Iterable[tuple[str, Mapping[str, Any]]]) -> Iterator[Relaxation]:
    """Yield the changes that keep small messages from waiting long behind large ones, without more bandwidth."""
    fair, shorter = {}, {}
    for key, link in links:
        rate_bps = parse_bandwidth(link["bandwidth"])
        buffer_bytes = parse_size(link["buffer"]) if "buffer" in link else default_buffer_bytes(rate_bps)
        smaller_bytes = max(min(buffer_bytes / 4, DEFAULT_BUFFER_S * rate_bps / 8.0), _LEAST_BUFFER_BYTES)
        wait_s = 8.0 * buffer_bytes / rate_bps
        if link.get("sharing") == "first_come":
            fair[f"{key}.sharing"] = "fair"
        elif wait_s >= _NOTABLE_WAIT * account._patience_s and smaller_bytes < buffer_bytes:
            shorter[f"{key}.buffer"] = format_size(smaller_bytes, 3)
    if fair:
        yield Relaxation("fair sharing of that link", fair)
    if shorter:
        yield Relaxation("a smaller buffer on that link", shorter)


@mechanism("call bandwidth", keys="call.bandwidth")
def _call_bandwidths(account: Account) -> Iterator[Resource]:
    """In `traffic`, this is the bandwidth of the clients: a fact, which a rerun may test but no fix may change."""
    for name, edges in account.edges_by_callee(lambda policy: policy.bandwidth_bps):
        *smaller, ample = (
            Relaxation(
                f"a higher bandwidth of each call to {name}",
                account.calls.change(edges, "bandwidth", partial(_scaled_bandwidth, factor)),
            )
            for factor in (2, 4, 10)
        )
        evidence = account.share([name], "way", "silent")
        if name in account.services and _holds_workers(account.services[name]):
            evidence = max(evidence, account.share([name], "work", "queue"))
        yield MeasuredResource((name,), [ample], LIKELY * evidence, remedies=smaller)


def _holds_workers(service: Service) -> bool:
    """Return whether uploads or downloads can hold the workers of a service."""
    return any(isinstance(step, BodyTransfer) for endpoint in service.endpoints for step in endpoint.steps)


def _scaled_bandwidth(factor: float, edge: Edge) -> str:
    return format_bit_rate(factor * (edge.policy.bandwidth_bps or 0.0))


@mechanism("unbuffered transfers", keys="service.buffering")
def _unbuffered_transfers(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        if _holds_workers(service):
            busy = account.workers.get(name, 0.0)
            evidence = max(pressure(busy), account.share([name], "queue", "barred"))
            proxy = Relaxation(f"a buffering proxy in front of {name}", {f"services.{name}.buffering": True})
            yield MeasuredResource((name,), [proxy], SATURATED * evidence, waiting_s=account.waiting_s([name], "queue"))


@mechanism("message size limit", keys="call.max_response_size service.max_request_size")
def _size_limits(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: True):
        for cause, key, changes in (
            ("request_too_large", "max_request_size", {f"services.{name}.max_request_size": "none"}),
            ("response_too_large", "max_response_size", None),
        ):
            if refusing := [edge for edge in edges if account.attempts([edge], cause)]:
                failed = account.attempts(refusing, cause)
                lifted = Relaxation(f"no {key} for {name}", changes or account.calls.change(refusing, key, "none"))
                priority = STRUCTURAL * account.significance(failed)
                yield MeasuredResource((name,), [lifted], priority, f"{key} of {name}", rejections=failed)


@mechanism("slow route convergence", "protection")
def _route_convergence(account: Account) -> Iterator[Resource]:
    delay_s = account.model.network.convergence_s
    if delay_s and any(fault.touches_network for fault in account.model.faults):
        sooner = Relaxation("routes that converge sooner", {"network.convergence": ascii_duration(delay_s / 10)})
        priority = HELD * account.share(None, "way", "silent", "line")
        yield MeasuredResource(delayed_services(account), [sooner], max(priority, POSSIBLE), "network.convergence")


@mechanism("packet loss", keys="link.loss")
def loss(account: Account) -> Iterator[Resource]:
    for key, _ in _links_with(account, "loss"):
        priority = max(HELD * account.share(None, "way", "silent", "line"), INHERENT)
        repaired = Relaxation("that link repaired", {f"{key}.loss": "0%"})
        yield MeasuredResource((), [repaired], priority, key, remedies=list(_loss_remedies(account)))


def _loss_remedies(account: Account) -> Iterator[Relaxation]:
    delayed = delayed_services(account)
    edges = [edge for edge in account.edges if edge.to.service in delayed]
    if datagrams := [edge for edge in edges if isinstance(edge.policy.transport, Udp)]:
        yield Relaxation("TCP instead of UDP", account.calls.change(datagrams, "transport", "tcp"))
    if medians_s := [one.latency.quantile_s(0.5) for one in account.call_scopes(edges) if len(one.latency.bins)]:
        hedge = {"after": round_duration(3 * max(medians_s)), "attempts": 3}
        text = f"hedged requests after {hedge['after']}, if the calls are idempotent"
        yield Relaxation(text, account.calls.change(edges, "hedge", hedge))


@mechanism(
    "network latency", keys="link.latency link.jitter scenario.network service.zone node.zones node.at node.racks"
)
def distance(account: Account) -> Iterator[Resource]:
    delayed = delayed_services(account)
    links = account.model.network.links.values()
    longest_s = max((link.latency.mean() + (link.jitter.mean() if link.jitter else 0.0) for link in links), default=0.0)
    waiting_s = account.waiting_s(delayed or account.services)
    plausible = min(10.0 * longest_s / waiting_s, 1.0) if waiting_s else 0.0
    for key, link in _links_with(account, "latency"):
        times = [name for name in ("latency", "jitter") if name in link]
        nearer = Relaxation(
            "a shorter latency on that link", {f"{key}.{name}": scaled_time(link[name], 0.1) for name in times}
        )
        priority = (INHERENT + POSSIBLE * account.share(None, "way")) * (STRUCTURAL if ".same_" in key else 1.0)
        yield MeasuredResource(
            delayed,
            [nearer],
            priority * plausible,
            key,
            waiting_s=waiting_s if delayed else None,
            contributes=longest_s >= DISTANT_S and ".same_" not in key,
            remedies=[move for name in delayed for move in colocations(account, name)],
        )
