"""Keep a service in its regions when a variant or an override gives it a plain number of instances."""

from collections import Counter
from contextlib import suppress

from sim.model.forms import MistakeError, MistakesError
from sim.model.nodes.regional_counts import region_of_each
from sim.scenario.sections.instances import read_counts_by_region, read_total
from sim.scenario.yaml.tree import YamlMapping, copy_tree, value_at

PLACEMENT_KEYS = ("nodes", "zone", "region", "edge")


def regional_services(document: YamlMapping) -> dict[str, YamlMapping]:
    """Return a copy of each service that has a number of instances for each region."""
    services = document.get("services")
    return {
        name: copy_tree(service)
        for name, service in (services.items() if isinstance(services, YamlMapping) else ())
        if isinstance(service, YamlMapping) and isinstance(service.get("instances"), YamlMapping)
    }


def keep_regions(before: dict[str, YamlMapping], document: YamlMapping) -> None:
    """Divide, in place, each number that has replaced counts by region, in the proportions of these counts.

    A service that has also been moved or replaced as a whole keeps its number.
    """
    for name, old in before.items():
        new = value_at(document, ("services", name))
        if not isinstance(new, YamlMapping) or new.mark != old.mark or isinstance(new.get("instances", {}), dict):
            continue
        if all(new.get(key) == old.get(key) for key in PLACEMENT_KEYS):
            with suppress(MistakeError, MistakesError):  # validation reports it
                new["instances"] = _divided(new, read_counts_by_region(old["instances"]))


def _divided(service: YamlMapping, counts: dict[str, int]) -> YamlMapping:
    placed, mark = Counter(region_of_each(counts, read_total(service["instances"]))), service.marks["instances"]
    divided = YamlMapping(mark)
    for region in counts:
        divided.put(region, placed[region], mark)
    return divided
