"""Give the clients of each traffic class with `latency` a site of their own, at that distance from where they are."""

from collections.abc import Collection, Sequence
from dataclasses import replace

from sim.core.distributions import Constant, Distribution
from sim.core.distributions.composed import Shifted
from sim.core.names import unique_name
from sim.core.units import format_duration
from sim.model import Link, Network, Source
from sim.model.forms import MistakeError
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import DEFAULT_ZONE
from sim.scenario.sections.traffic import TrafficForm

Links = dict[tuple[str, str], Link]
_NO_LINK = Link(Constant(0.0))
_UNPLACED_USERS = "users"
"""The site of clients without `from`, before its suffix."""


def with_user_latencies(
    form: ScenarioForm, sources: Sequence[Source], network: Network, node_sites: Collection[str], findings: Findings
) -> tuple[tuple[Source, ...], Network]:
    """Return the sources at their new sites, such as `region eu +15 ms`, and the network with the links of these."""
    suffixes, links, moved = dict[str, str](), dict(network.links), []
    for source in sources:
        written = _class_with_latency(form, source.name)
        if written is None or written.latency is None or (form.traffic[source.name].from_ and not source.sites):
            moved.append(source)
            continue
        label = f" +{format_duration(written.latency.mean())}"
        suffix = suffixes.setdefault(repr(written.latency), unique_name(label, suffixes.values()))
        try:
            for origin in source.sites or [""]:
                is_users_zone = bool(source.zone) and origin not in node_sites and not network.routed
                if is_users_zone:
                    _note_replaced_links(written, origin, network, findings)
                site = (origin or _UNPLACED_USERS) + suffix
                links |= _links_of(site, origin, written.latency, network, node_sites, replaces=is_users_zone)
        except MistakeError as error:
            findings.add(written, ("latency",), error.text, ("network",))
        zone = None if source.regions else (source.zone or _UNPLACED_USERS) + suffix
        moved.append(replace(source, zone=zone, site_suffix=suffix, from_site=source.zone or ""))
    if not suffixes:
        return tuple(sources), network
    left = {site for one in sources for site in one.sites} - {site for one in moved for site in one.sites}
    left = set() if network.routed else left.difference(node_sites)
    return tuple(moved), replace(network, links={pair: link for pair, link in links.items() if left.isdisjoint(pair)})


def _class_with_latency(form: ScenarioForm, name: str) -> TrafficForm | None:
    """Return the class whose `latency` applies: its own, or else that of the connections which carry its requests."""
    own = form.traffic[name]
    return own if own.latency else form.traffic.get(own.over or "")


def _links_of(
    site: str, origin: str, latency: Distribution, network: Network, node_sites: Collection[str], *, replaces: bool
) -> Links:
    """Return the links of a new site. Those of its `origin` keep their other properties, and their shared bandwidth."""
    if network.routed and not origin:
        raise MistakeError("in a graph, the clients need a vertex to be at this distance from; add from: {vertex: …}")
    if network.routed:
        return dict.fromkeys([(site, origin), (origin, site)], Link(latency))
    links = {}
    for other in sorted(node_sites):
        for new, old in ((site, other), (origin, other)), ((other, site), (other, origin)):
            link = network.links.get(old, _NO_LINK)
            shared_as = link.shared_as or (old if link.bandwidth_bps else None)
            total = latency if replaces else _sum(latency, link.latency)
            estimate_s = None if replaces else link.estimated_range_s
            estimate_s = estimate_s and (estimate_s[0] + latency.mean(), estimate_s[1] + latency.mean())
            links[new] = replace(link, latency=total, shared_as=shared_as, estimated_range_s=estimate_s)
    return links


def _sum(own: Distribution, network: Distribution) -> Distribution:
    if isinstance(own, Constant) and isinstance(network, Constant):
        return Constant(own.mean() + network.mean())
    if not (isinstance(own, Constant) or isinstance(network, Constant)):
        text = "varies, and so does the latency of the network, to which it is added; one of them must be constant"
        raise MistakeError(f"{text}; write the network's variation as its jitter")
    constant, varying = (own, network) if isinstance(own, Constant) else (network, own)
    return Shifted(varying, constant.mean()) if constant.mean() else varying


def _note_replaced_links(written: TrafficForm, zone: str, network: Network, findings: Findings) -> None:
    """Note that `from` gives no distance if its zone has only clients, whose links would otherwise give theirs."""
    assert written.latency
    means_s = [
        link.latency.mean()
        for (sender, receiver), link in network.links.items()
        if sender == zone and receiver not in (zone, DEFAULT_ZONE)
    ]
    if written.from_ and any(mean_s != written.latency.mean() for mean_s in means_s):
        text = f"the clients' own latency replaces that of the links of {zone}; remove one of the two"
        findings.record_setting_effect(written, ("from",), False, text, part="latency")
