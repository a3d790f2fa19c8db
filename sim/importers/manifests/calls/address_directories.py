"""Doubt the calls that come from a directory: a list of all services' addresses, of which each uses a few."""

from collections import Counter, defaultdict
from collections.abc import Mapping

from sim.importers.known import ServiceLink, SystemPart
from sim.importers.manifests.calls.calls import IN_FILE, is_front_tier


def _mark_service_lists_doubtful(parts: Mapping[str, SystemPart], links: list[ServiceLink]) -> None:
    """Mark the calls of back ends as doubtful if one file would make three or more services call each other."""
    by_file = defaultdict[str, list[ServiceLink]](list)
    for link in links:
        if link.why.endswith(IN_FILE) and parts[link.callee].role == "service":
            by_file[link.why.rpartition(":")[0]].append(link)
    for group in by_file.values():
        if len({link.caller for link in group} & {link.callee for link in group}) > 2:
            for link in group:
                link.is_doubtful |= not link.is_in_code and not is_front_tier(parts[link.caller])


def doubt_shared_addresses(parts: Mapping[str, SystemPart], links: list[ServiceLink]) -> None:
    """Doubt an address that is a shared directory for other services, also for a backend that the directory omits."""
    _mark_service_lists_doubtful(parts, links)
    doubts = Counter((link.why, link.callee) for link in links if link.is_doubtful)
    backends = {link.callee for link in links if parts[link.caller].is_gateway and "front" not in link.callee}
    for link in links:
        if link.caller in backends and parts[link.callee].role == "service" and not link.is_in_code:
            link.is_doubtful |= doubts[link.why, link.callee] > 0
