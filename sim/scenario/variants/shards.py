"""Let the name of a shard (`db-s3`) or of a region's copy (`db-eu`) stand for the entry of its service or store."""

from collections.abc import Mapping
from typing import Any

from sim.core.names import ShardName
from sim.model.regional_copies import copy_name
from sim.scenario.yaml.tree import YamlMapping, copy_tree, value_at, without_keys

SECTIONS = ("services", "stores")


class SectionWithShards(YamlMapping):
    """A section that lists its written entries, and in which the name of a shard finds its entry too."""

    def __init__(self, section: YamlMapping, entry_of: Mapping[str, str]) -> None:
        super().__init__(section.mark)
        self.update(section)
        added = {shard: name for shard, name in entry_of.items() if name in section}
        self._entry_of: dict[str, str] = (section._entry_of if isinstance(section, SectionWithShards) else {}) | added
        self.marks = {shard: section.marks[name] for shard, name in added.items()} | section.marks

    def __missing__(self, key: str) -> Any:
        return self[self._entry_of[key]]

    def __contains__(self, key: object) -> bool:
        return key in self.marks

    def group_of(self, name: str) -> str:
        return self.group_of(self._entry_of[name]) if name in self._entry_of else name

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key in self.marks else default


def with_shard_names(document: YamlMapping, entry_of: Mapping[str, str]) -> YamlMapping:
    """Return a shallow copy of a document in which the name of a shard finds its entry."""
    tree = without_keys(document)
    tree.update({section: SectionWithShards(tree[section], entry_of) for section in SECTIONS if section in tree})
    return tree if entry_of else document


def group_of(document: Mapping[str, object], name: str) -> str:
    """Return the service or store that a shard or a copy belongs to, given the document of a resolved form. Any other
    name stands for itself, even if it looks like a shard's."""
    for section in map(document.get, SECTIONS):
        if isinstance(section, SectionWithShards) and name in section:
            return section.group_of(name)
    return name


def add_shard_entry(section: YamlMapping, name: str) -> None:
    """Give a shard an entry of its own that equals its service's or store's, so that an override can change it alone.
    Other names are ignored."""
    shard = ShardName.parse(name)
    if name in section or shard is None or not isinstance(section.get(shard.group), YamlMapping):
        return
    entry = copy_tree(section[shard.group])
    for settings in (entry, *entry.values()):
        if isinstance(settings, YamlMapping) and "shards" in settings:
            settings.drop("shards")
            section.put(name, entry, section.marks[shard.group])
            return


def add_copy_entry(document: YamlMapping, name: str) -> None:
    """Likewise for the copy that a store with `per: region` has in one region."""
    stores, regions = document["stores"], value_at(document, ("network", "regions"))
    for store, entry in list(stores.items()) if name not in stores and isinstance(regions, YamlMapping) else ():
        kinds = entry.values() if isinstance(entry, YamlMapping) else ()
        is_regional = any(isinstance(settings, YamlMapping) and settings.get("per") for settings in kinds)
        if is_regional and any(name == copy_name(store, region) for region in regions):
            stores.put(name, copy_tree(entry), stores.marks[store])
