"""Replace each store that has `per: region` by an independent copy in each region: `events-eu`, `events-us`.

The copies are ordinary stores, so a kind of store needs no code for this. `sim.scenario.calls.regions` gives each
caller its copy.
"""

__lazy_modules__ = ["sim.systems.stores.placement"]

from collections.abc import Iterator, Mapping
from dataclasses import replace

from sim.model.regional_copies import RegionalCopies, copy_name
from sim.scenario.findings import Findings
from sim.scenario.resolution.parts import with_parts
from sim.scenario.sections.document import ScenarioForm
from sim.systems.base import System
from sim.systems.stores.placement import PlacedStore


def with_regional_copies(form: ScenarioForm, findings: Findings) -> tuple[ScenarioForm, RegionalCopies]:
    """Return the form in which the copies take the places of their stores, and the names of the copies."""
    regions = list(form.network.regions)
    regional = [name for name, store in form.stores.items() if store.per and regions]
    own_entries = {copy_name(name, region) for name in regional for region in regions}
    locked = set(_lock_stores_in(form.given)) if regional else set()
    copies = {
        name: {region: copy_name(name, region) for region in regions}
        for name in regional
        if name not in own_entries and (name in locked or not _fits_one_service(form, name))
    }
    copies = {name: own for name, own in copies.items() if _has_free_names(form, name, own, findings)}
    if not copies:
        return form, {}
    form = with_parts(form, {name: list(own.values()) for name, own in copies.items()}, lambda _: True)
    placed = {copy: _placed(form.stores[copy], region) for own in copies.values() for region, copy in own.items()}
    return form.model_copy(update={"stores": form.stores | placed}), copies


def _fits_one_service(form: ScenarioForm, name: str) -> bool:
    """Return whether the copies are single cache servers, which are the instances of one service (`hot-1`, `hot-2`)."""
    has_own_entry = any(getattr(form.stores.get(copy_name(name, one)), "per", None) for one in form.network.regions)
    return form.stores[name]._is_single_cache_server and not has_own_entry


def _lock_stores_in(written: object) -> Iterator[str]:
    """Yield the store of each `lock` step in a part of a document."""
    if isinstance(written, Mapping):
        if isinstance(lock := written.get("lock"), Mapping) and isinstance(lock.get("store"), str):
            yield lock["store"]
        written = list(written.values())
    for part in written if isinstance(written, list) else ():
        yield from _lock_stores_in(part)


def _has_free_names(form: ScenarioForm, name: str, copies: Mapping[str, str], findings: Findings) -> bool:
    """Report each copy whose name is taken, except by an entry that gives this copy its own settings."""
    store, is_free = form.stores[name], True
    for region, copy in copies.items():
        other = form.stores.get(copy, store)
        if copy in form.services or type(other) is not type(store) or not other.per:
            section = "services" if copy in form.services else "stores"
            findings.add(form, (section, copy), f"got the name of the copy of {name} in {region}; rename one of them")
            is_free = False
    return is_free


def _placed(store: System, region: str) -> System:
    copy = replace(store, per=None, _copy_region=region)
    return replace(copy, region=region) if isinstance(copy, PlacedStore) else copy
