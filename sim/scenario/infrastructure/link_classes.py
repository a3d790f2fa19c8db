"""What a link inherits: a class of links from the next nearer class, and an entry of `between` from what it overrides.

So no link is faster than a nearer one merely because it omits a key.
"""

from collections.abc import Collection
from dataclasses import replace

from sim.core.distributions import Constant
from sim.model import Link
from sim.scenario.findings import Findings
from sim.scenario.sections.links import LinkKeys
from sim.scenario.sections.machines import NetworkForm

INSTANT = Link(Constant(0.0))


def class_links(network: NetworkForm, findings: Findings, *, has_racks: bool) -> dict[str, Link]:
    """Return the link of `same_rack`, `same_zone`, `across_zones` and `across_regions`, as far as any key gives one.

    Each inherits latency, jitter and loss. Only `across_regions` inherits a bandwidth too: that of a rack or a zone is
    one link which all its nodes share, and would be a bottleneck that no path between zones has.
    """
    links: dict[str, Link] = {}
    nearer = Link(network.same_node.latency) if network.same_node else None
    if network.same_rack is not None and has_racks:
        links["same_rack"] = nearer = overridden(INSTANT, network.same_rack)
    for kind in ("same_zone", "across_zones", "across_regions"):
        keys: LinkKeys | None = getattr(network, kind)
        inherits_bandwidth = kind == "across_regions" and (keys is None or keys.bandwidth is None)
        if nearer is not None and not inherits_bandwidth:
            nearer = with_distance_of(nearer, INSTANT)
        if keys is not None:
            nearer = overridden(nearer or INSTANT, keys)
            check_queue_keys(keys, [nearer], findings)
        if nearer is not None:
            links[kind] = nearer
    return links


def has_latency(keys: LinkKeys | None) -> bool:
    """Return whether the file gives a link a latency of its own."""
    return keys is not None and keys.latency is not None


def with_distance_of(model: Link, link: Link) -> Link:
    """Return `link` with the latency, jitter and loss of `model`."""
    return replace(link, latency=model.latency, jitter=model.jitter, loss=model.loss)


def overridden(link: Link, keys: LinkKeys) -> Link:
    """Return the link with the values that `keys` gives. With a queue of its own, it leaves its trunk."""
    if keys.latency is not None:
        link = replace(link, latency=keys.latency, estimated_range_s=None)
    if keys.jitter is not None:
        link = replace(link, jitter=keys.jitter)
    if keys.loss is not None:
        link = replace(link, loss=keys.loss)
    if keys.bandwidth is not None:
        link = replace(link, bandwidth_bps=keys.bandwidth_bps)
    if keys.has_own_queue:
        link = replace(link, trunk=None)
    if link.bandwidth_bps is None:
        return replace(link, sharing="fair", buffer_bytes=None)
    sharing = keys.sharing or link.sharing
    buffer_bytes = link.buffer_bytes if keys.buffer is None else keys.buffer
    return replace(link, sharing=sharing, buffer_bytes=buffer_bytes if sharing == "fair" else None)


def check_queue_keys(keys: LinkKeys, links: Collection[Link], findings: Findings) -> None:
    """Report the `sharing` or `buffer` of `keys` if it has no effect on any of the links that these keys gave."""
    idle = [keys.idle_queue_keys(link.bandwidth_bps, link.sharing) for link in links]
    for key in ("sharing", "buffer"):
        if idle and getattr(keys, key) is not None:
            has_effect = any(key not in reasons for reasons in idle)
            findings.record_setting_effect(keys, (key,), has_effect, idle[0].get(key, ""))
