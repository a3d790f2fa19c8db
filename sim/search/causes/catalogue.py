"""Read the catalogue of standard remedies (`remedies.toml`), and admit changes to it."""

import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from sim.accounting.resource import Changes
from sim.core.tuning import SettingKind
from sim.model import Model
from sim.search.causes.reruns import Step, overrides
from sim.search.causes.settings import Setting, changed_values


class OtherCost(NamedTuple):
    """What some of a remedy's changes give up instead; empty if they give up nothing that the catalogue knows."""

    change: str
    gives_up: str
    mechanism: str = ""
    sets: str = ""

    def applies_to(self, step: Step) -> bool:
        if self.mechanism:
            return step.candidate.mechanism.name == self.mechanism
        return re.search(self.sets, " ".join(overrides([step]))) is not None


@dataclass(frozen=True, eq=False)
class Remedy:
    """One entry of the catalogue, whose file describes the fields."""

    name: str
    gives_up: str = ""
    answers: str = ""
    values: str = ""
    source: str = ""
    mechanisms: Sequence[str] = ()
    sets: str = ""
    kinds: Sequence[SettingKind] = ()
    factors: Sequence[float] = ()
    whole_chain: str = ""
    needs_event: str = ""
    unless: Sequence[str] = ()
    last_resort: str = ""
    is_separable: bool = False
    exceptions: Sequence[OtherCost] = ()

    def cost_of(self, step: Step) -> str:
        """Return what one of its changes gives up."""
        return next((one.gives_up for one in self.exceptions if one.applies_to(step)), self.gives_up)

    @property
    def raises(self) -> bool:
        """Whether it gives the settings of its kinds higher values."""
        return all(factor > 1.0 for factor in self.factors)

    def moves(self, setting: Setting, value: object) -> bool:
        """Return whether a new value moves a setting as this remedy would. A keyword counts as such a move."""
        number = setting.number(value)
        if setting.tuning.kind not in self.kinds or value in (None, "none"):
            return False
        if number is None or setting.value is None:
            return True
        return number > setting.value if self.raises else number < setting.value


OWN_CHOICE = Remedy("own choice")
"""A change that a plugin proposes, or one of a fact that the scenario lists under `design`."""


@cache
def catalogue() -> dict[str, Remedy]:
    entries = tomllib.loads(Path(__file__).with_name("remedies.toml").read_text(encoding="utf-8"))
    for entry in entries.values():
        entry["exceptions"] = [OtherCost(**one) for one in entry.get("exceptions", ())]
    return {name: Remedy(name, **entry) for name, entry in entries.items()}


def remedy_for(step: Step, settings: Mapping[str, Setting]) -> Remedy | None:
    """Return the entry that admits a change of a resource, or None if it only serves to test a cause."""
    mechanism, text = step.candidate.mechanism, " ".join(overrides([step]))
    if not mechanism.is_built_in:
        return OWN_CHOICE
    own = [remedy for remedy in catalogue().values() if mechanism.name in remedy.mechanisms]
    moved = [(settings[key], value) for key, value in changed_values(step.relaxation.changes) if key in settings]
    by_pattern = [remedy for remedy in own if remedy.sets and re.search(remedy.sets, text)]
    by_kind = [remedy for remedy in own if any(remedy.moves(*one) for one in moved)]
    # A remedy for some kinds of setting that shares a mechanism with others admits nothing else of it.
    others = [remedy for remedy in own if not remedy.sets and (not remedy.kinds or own == [remedy])]
    return next(iter(by_pattern + by_kind + others), None)


def keeps_its_parts(before: Model, after: Model) -> bool:
    """Return whether every service keeps its instances and zones, and stays where the faults strike."""
    is_placed = any(fault.target_kind not in ("instance", "service") for fault in before.faults)
    struck = {name for fault in before.faults for name in fault.nodes}
    old, new = ({service.name: service.instances for service in model.services} for model in (before, after))
    zones = [{node.name: node.zone for node in model.nodes} for model in (before, after)]
    for name in old.keys() & new.keys():
        was, now = ({zone[at.node] for at in side[name]} for side, zone in zip((old, new), zones, strict=True))
        was_hit, is_hit = (any(at.node in struck for at in side[name]) for side in (old, new))
        if len(new[name]) < len(old[name]) or len(now) < len(was) or (is_placed and was - now) or was_hit > is_hit:
            return False
    return True


def settings_in(changes: Changes) -> Iterator[tuple[str, Any]]:
    """Yield the name and value of each setting. A health check counts as one."""
    for key, value in changes.items():
        if isinstance(value, Mapping) and not key.endswith("health"):
            yield from settings_in(value)
        else:
            yield key.rpartition(".")[2], value


def without_setting(changes: Changes, name: str) -> dict[str, Any]:
    rest = {key: value for key, value in changes.items() if key.rpartition(".")[2] != name}
    is_nested = {key: isinstance(value, Mapping) and not key.endswith("health") for key, value in rest.items()}
    return {key: without_setting(value, name) if is_nested[key] else value for key, value in rest.items()}
