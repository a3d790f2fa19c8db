"""Decide in which region and zone each instance runs, for services and stores that are placed by region."""

from collections import Counter
from collections.abc import Mapping, Sequence

from sim.model.forms import MistakeError, unknown
from sim.scenario.sections.document import ScenarioForm

NO_REGIONS = "write regions: {eu: [a, b], us: [c]} in network"


def edge_zone(region: str) -> str:
    """Return the zone of the hosts that stand next to the users of a region."""
    return f"{region}-edge"


def managed_zone(region: str) -> str:
    """Return the zone of the providers in a region, which survive the loss of any of its zones."""
    return f"{region}-managed"


def user_regions(form: ScenarioForm) -> list[str]:
    """Return the regions that have users, in the order of the file."""
    origins = (source.from_ for source in form.traffic.values() if source.from_)
    return list(dict.fromkeys(region for origin in origins for region in origin.region or ()))


def with_edge_instances(form: ScenarioForm) -> ScenarioForm:
    """Return the form in which each service with `edge` has one instance for each region that has users."""
    count = {"instances": max(len(user_regions(form)), 1)}
    at_edge = {name: service.model_copy(update=count) for name, service in form.services.items() if service.edge}
    return form.model_copy(update={"services": form.services | at_edge}) if at_edge else form


def check_region(region: str, zones_by_region: Mapping[str, Sequence[str]]) -> None:
    """Raise MistakeError unless the network has this region."""
    if region not in zones_by_region:
        owner = next((name for name, zones in zones_by_region.items() if region in zones), None)
        if owner:
            raise MistakeError(f"got {region}, which is a zone; must be a region; write {owner}")
        raise MistakeError(unknown("region", region, zones_by_region, "" if zones_by_region else NO_REGIONS))


def zone_of_each(regions: Sequence[str], zones_by_region: Mapping[str, Sequence[str]]) -> list[str]:
    """Return a zone for each entry of `regions`. The zones of a region take turns."""
    placed, zones = Counter[str](), []
    for region in regions:
        own = zones_by_region[region]
        zones.append(own[placed[region] % len(own)])
        placed[region] += 1
    return zones
