"""Add the caches that proxies are configured with, or say why the scenario does not have them."""

from sim.core.names import unique_name
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import Basis, Fact, SystemFacts, UncertainRange
from sim.model.forms.scalar import to_inline_yaml
from sim.systems.stores import CacheStore, usual

LIKELY_KEYS, MANY_KEYS, FEW_KEYS = "zipf(100000)", "uniform(1000000000)", "zipf(100)"


def add_proxy_caches(described: SystemFacts, known: SystemFacts) -> None:
    """Give each caching proxy a store for its cache zone. The hit ratio follows from the keys, which are unknown."""
    zones: dict[str, str] = {}
    for link in known.links:
        if link.cache and link.caller in described.parts and link.callee in described.parts[link.caller].calls:
            zone = zones.setdefault(link.caller, unique_name(f"{link.caller}-cache", known.parts))
            why = f"stands for the cache zone of {link.caller}; its size is assumed, and all instances share it"
            described.sections["stores", zone] = Fact(usual(CacheStore).kind, why, Basis.ASSUMED)
            cache = Fact({"shared": {"in": zone} | link.cache.value}, link.cache.why)
            described.parts[link.caller].calls[link.callee]["cache"] = cache
    for name, source in described.traffic.items() if zones else ():
        source.value["key"] = CommentedValue(LIKELY_KEYS, "assumed: the requested URLs", basis=Basis.ASSUMED)
        about = f"how often {name} repeat a URL that is cached"
        described.unknowns["traffic", name, "key"] = UncertainRange(MANY_KEYS, FEW_KEYS, about, "an access log")
    known.notes += [
        f"The hit ratio of the cache in {proxy} is not known. All responses were assumed to be cacheable, with "
        f"key: {LIKELY_KEYS} in the traffic."
        for proxy in zones
    ]


def note_omitted_caches(known: SystemFacts) -> None:
    """Name the keys for each cache of a measured system. A guessed hit ratio would change the measured rates."""
    for link in known.links:
        if link.cache:
            cache = to_inline_yaml({"shared": {"in": "zone"} | link.cache.value})
            known.notes.append(
                f"The cache of {link.caller} ({link.cache.why.partition(';')[0]}) was left out, since the measurements "
                f"already include its effect. To simulate it, write cache: {cache} in its calls to {link.callee}, "
                f"zone: {usual(CacheStore).kind} under stores, and a key and the rate before the cache in the traffic."
            )
