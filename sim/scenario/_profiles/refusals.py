"""Note the values that dsim can simulate, but that the real product would refuse."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from sim.model.forms import MistakeError, show
from sim.model.forms.base import validate_form
from sim.model.forms.spellings import means_disabled
from sim.scenario._profiles.catalog import profile_chain
from sim.scenario._sections.document import ScenarioForm
from sim.scenario._sections.profiles import AcceptedForm, read_amount
from sim.scenario._yaml.reader import parse_yaml_value
from sim.scenario._yaml.tree import YamlList, YamlMapping, value_at
from sim.scenario.notes import Caveat, _Clarification

Rules = Mapping[str, AcceptedForm]
KeyPath = tuple[str, ...]
PROBING_PRODUCT = "kubernetes"
"""The product that runs the probes of every service."""


@cache
def _rules_by_product() -> dict[str, Rules]:
    file = Path(__file__).with_name("accepted.yaml")
    tree, _ = parse_yaml_value(file.read_text(encoding="utf-8"), file.name)
    return {
        product: {key: validate_form(AcceptedForm, rule, {}) for key, rule in rules.items()}
        for product, rules in tree.items()
    }


def refused_values(form: ScenarioForm) -> Iterator[Caveat]:
    """Yield a note for each of a variant's own values that is outside the limits of its product."""
    for section in ("services", "traffic", "stores", "defaults", "registry"):
        for path, value in _own_values(form.given.get(section), (section,)):
            for pattern, rule in _rules_at(form, path):
                if _ends_with(path, pattern) and _breaks(rule, value):
                    setting = ".".join(path) if isinstance(value, Mapping) else f"{'.'.join(path)}: {show(value)}"
                    text = f"{setting} cannot be configured in the real product, because {rule.because}"
                    yield _Clarification(text, "", "It is simulated as it is written")


def _own_values(node: object, path: KeyPath) -> Iterator[tuple[KeyPath, object]]:
    """Yield each key below a node with its value, except those from profiles."""
    if isinstance(node, YamlMapping | YamlList):
        for key, value in node.entries():
            if not node.marks[key].profile:  # type: ignore[index]
                yield (*path, str(key)), value
                yield from _own_values(value, (*path, str(key)))


def _rules_at(form: ScenarioForm, path: KeyPath) -> Iterator[tuple[str, AcceptedForm]]:
    """Yield the rules of the products that a key belongs to. The name of a service or store selects none."""
    products = [part.partition("@")[0] for part in path[1 if path[0] == "registry" else 2 :]]
    if path[0] == "services":
        products.append(PROBING_PRODUCT)
    if path[0] == "services" and path[2:3] == ("consume",) and path[3:]:
        store = form.stores.get(path[3].partition(".")[0])
        products += [store.kind] if store else []
    for product in dict.fromkeys(products):
        yield from _rules_by_product().get(product, {}).items()
    name = value_at(form.given, (*path[:2], "profile")) if path[0] in ("services", "traffic") else None
    for _, profile in profile_chain(name, form.profiles):
        yield from profile.accepts.items()


def _ends_with(path: KeyPath, pattern: str) -> bool:
    parts = pattern.split(".")
    return len(path) > len(parts) and all(map(fnmatchcase, path[-len(parts) :], parts))


def _breaks(rule: AcceptedForm, value: object) -> bool:
    if rule.at_least is None and rule.at_most is None and rule.multiple_of is None:
        return not means_disabled(value)
    with suppress(MistakeError):  # a keyword or a mapping has no amount
        amount = read_amount(value)
        units = amount / rule.multiple_of if rule.multiple_of else 0.0
        is_too_large = rule.at_most is not None and amount > rule.at_most
        return amount < (rule.at_least or 0.0) or is_too_large or not math.isclose(units, round(units))
    return False
