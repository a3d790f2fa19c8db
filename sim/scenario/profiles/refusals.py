"""Note the values that dsim can simulate, but that the real product would refuse."""

import math
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from sim.core.errors import Location
from sim.model.forms import MistakeError, show, suggestion
from sim.model.forms.base import validate_form
from sim.model.forms.spellings import means_disabled
from sim.scenario.findings import path_without_variant_prefix
from sim.scenario.notes import Caveat, Clarification
from sim.scenario.profiles.catalog import profile_chain
from sim.scenario.schema import schema
from sim.scenario.sections.call_layers import LayeredCall
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.profiles import AcceptedForm, read_amount
from sim.scenario.yaml.reader import parse_yaml_value
from sim.scenario.yaml.tree import SourceMark, YamlList, YamlMapping, value_at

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
    """Yield a note for each value of a variant that is outside the limits of its product."""
    for section in ("services", "traffic", "stores", "defaults", "registry"):
        for path, value in _own_values(form.given.get(section), (section,)):
            yield from _refusals(path, value, _rules_at(form, path))
    for call in form._layered_calls:
        if call.callee[0] in form.services and (rules := list(_profile_rules(form, call.caller))):
            for path, value in _inherited_values(call):
                yield from _refusals(path, value, rules)
    yield from _rules_for_unknown_keys(form)


def _refusals(path: KeyPath, value: object, rules: Iterable[tuple[str, AcceptedForm]]) -> Iterator[Caveat]:
    for pattern, rule in rules:
        if _ends_with(path, pattern) and _breaks(rule, value):
            setting = ".".join(path) if isinstance(value, Mapping) else f"{'.'.join(path)}: {show(value)}"
            text = f"{setting} cannot be configured in the real product, because {rule.because}"
            yield Clarification(text, "", "It is simulated as it is written")


def _inherited_values(call: LayeredCall) -> Iterator[tuple[KeyPath, object]]:
    """Yield the values that a call takes from `defaults.calls` or from the scenario's profiles, with their paths."""
    in_effect: dict[KeyPath, tuple[KeyPath, object]] = {}
    for layer in call.layers:
        for key, value, mark in _values(layer.form.given, ()):
            if not isinstance(value, Mapping):  # it replaces all that a wider layer has below this key
                in_effect = {other: entry for other, entry in in_effect.items() if other[: len(key)] != key}
            in_effect[key] = tuple(map(str, path_without_variant_prefix(mark))), value
    for path, value in in_effect.values():
        if path[:2] == ("defaults", "calls") or path[:1] == ("profiles",):
            yield path, value


def _rules_for_unknown_keys(form: ScenarioForm) -> Iterator[Caveat]:
    """Yield a note for each limit in the scenario's profiles that can never apply, because its key is misspelt."""
    for name, profile in form.profiles.items():
        for pattern in profile.accepts:
            known, last = _all_key_names(), pattern.rpartition(".")[2]
            if not any(fnmatchcase(key, last) for key in known):
                text = f"profiles.{name}.accepts.{pattern} has no effect, since no key is called {last}"
                yield Clarification(text, "", f"Correct it, or remove it{suggestion(last, known)}")


@cache
def _all_key_names() -> list[str]:
    def names(part: object) -> Iterator[str]:
        if isinstance(part, Mapping):
            yield from part.get("properties", ())
        for inner in part.values() if isinstance(part, Mapping) else part if isinstance(part, list) else ():
            yield from names(inner)

    return sorted(set(names(schema())))


def _own_values(node: object, path: KeyPath) -> Iterator[tuple[KeyPath, object]]:
    """Yield each key below a node with its value, except those from profiles."""
    return ((key, value) for key, value, mark in _values(node, path) if not mark.profile)


def _values(node: object, path: KeyPath) -> Iterator[tuple[KeyPath, object, SourceMark]]:
    if isinstance(node, YamlMapping | YamlList):
        for key, value in node.entries():
            yield (*path, str(key)), value, node.marks[key]  # type: ignore[index]
            yield from _values(value, (*path, str(key)))


def _rules_at(form: ScenarioForm, path: KeyPath) -> Iterator[tuple[str, AcceptedForm]]:
    """Yield the rules of the products that a key belongs to. The name of a service or store selects none."""
    products = [part.partition("@")[0] for part in path[1 if path[0] == "registry" else 2 :]]
    if path[0] == "services":
        products.append(PROBING_PRODUCT)
    if path[0] == "services" and path[2:3] == ("consume",) and len(path) > 3:
        store = form.stores.get(path[3].partition(".")[0])
        products += [store.kind] if store else []
    for product in dict.fromkeys(products):
        yield from _rules_by_product().get(product, {}).items()
    if path[0] in ("services", "traffic"):
        yield from _profile_rules(form, path[:2])


def _profile_rules(form: ScenarioForm, entry: Location) -> Iterator[tuple[str, AcceptedForm]]:
    """Yield the rules of the profile of a service or a traffic class."""
    for _, profile in profile_chain(value_at(form.given, (*entry, "profile")), form.profiles):
        yield from profile.accepts.items()


def _ends_with(path: KeyPath, pattern: str) -> bool:
    parts = pattern.split(".")
    return len(path) > len(parts) and all(map(fnmatchcase, path[-len(parts) :], parts, strict=True))


def _breaks(rule: AcceptedForm, value: object) -> bool:
    if rule.at_least is None and rule.at_most is None and rule.multiple_of is None:
        return not means_disabled(value)
    with suppress(MistakeError):  # a keyword or a mapping has no amount
        amount = read_amount(value)
        units = amount / rule.multiple_of if rule.multiple_of else 0.0
        is_too_large = rule.at_most is not None and amount > rule.at_most
        return amount < (rule.at_least or 0.0) or is_too_large or not math.isclose(units, round(units))
    return False
