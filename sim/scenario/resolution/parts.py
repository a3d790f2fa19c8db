"""Put the parts of a service or store in its place: its shards, or its copies in the regions."""

from collections.abc import Callable, Mapping, Sequence

from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.prices import PricesForm
from sim.scenario.sections.rollouts import RolloutForm
from sim.scenario.variants.shards import SECTIONS, SectionWithShards, with_shard_names
from sim.scenario.yaml.tree import YamlMapping

Parts = Mapping[str, Sequence[str]]
"""The names of the parts of each service or store that has any."""


def with_parts(form: ScenarioForm, parts: Parts, is_per_part: Callable[[RolloutForm], bool]) -> ScenarioForm:
    """Return the form in which each part has the settings and prices of its whole, unless it has its own.

    `is_per_part` says whether a rollout of the whole is repeated for each part.
    """
    rollouts: dict[str, RolloutForm] = {}
    for label, rollout in form.rollouts.items():
        if rollout.service in parts and is_per_part(rollout):
            own = parts[rollout.service]
            rollouts |= {f"{label} ({part})": rollout.model_copy(update={"service": part}) for part in own}
        else:
            rollouts[label] = rollout
    prices = form.prices and _prices_per_part(form.prices, parts)
    entries = {section: _entries_per_part(getattr(form, section), parts) for section in SECTIONS}
    expanded = form.model_copy(update={**entries, "rollouts": rollouts, "prices": prices})
    assert isinstance(form.given, YamlMapping)
    expanded._given = tree = with_shard_names(form.given, {part: name for name in parts for part in parts[name]})
    if "rollouts" in tree:
        labels = {label: label.rpartition(" (")[0] for label in rollouts if label not in form.rollouts}
        tree["rollouts"] = SectionWithShards(tree["rollouts"], labels)
    return expanded


def _prices_per_part(prices: PricesForm, parts: Parts) -> PricesForm:
    def expanded(entries: Mapping[str, float]) -> dict[str, float]:
        found = {}
        for reference, price in entries.items():
            name, dot, endpoint = reference.partition(".")
            for part in parts.get(name, [name]):
                found[part + dot + endpoint] = entries.get(part + dot + endpoint, price)
        return found

    by_name = {
        key: value for key in ("requests", "egress", "storage") if isinstance(value := getattr(prices, key), dict)
    }
    return prices.model_copy(update={key: expanded(entries) for key, entries in by_name.items()})


def _entries_per_part[Entry](entries: Mapping[str, Entry], parts: Parts) -> dict[str, Entry]:
    """Return a section with each entry repeated for its parts, which are adjacent and in order."""
    found: dict[str, Entry] = {}
    for name, entry in entries.items():
        for part in parts.get(name, ()):
            found.pop(part, None)
            found[part] = entries.get(part, entry)
        if name not in parts:
            found[name] = entry
    return found
