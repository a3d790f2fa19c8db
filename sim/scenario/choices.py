"""Which keys are design choices, and which are facts of the world. A fix may change only the former."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from typing import Any

from sim.model import Model
from sim.model.forms import MistakeError, unknown
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import PoolForm
from sim.scenario.sections.services import ServiceForm
from sim.scenario.sections.traffic import TrafficForm
from sim.scenario.variants.ranges import KeyRange, amount_in_unit, read_range
from sim.scenario.variants.shards import group_of
from sim.scenario.variants.unknowns import key_path
from sim.scenario.yaml.reader import Problem
from sim.scenario.yaml.tree import YamlMapping, locate_mark

KeyPath = tuple[str, ...]
FACTS = {
    "traffic": "to arrivals key keys fields workload labels from latency bandwidth slo tenants over long_lived.backend",
    "services": "cpu io fail cpu_scale io_scale cpu_share cpu_wait core_contention speed_variation slowdown "
    "slowdown_counts request response accept_cpu start memory.base memory.per_request batch.takes batch.each process "
    "message_cpu hits refills_in stored provider free_egress_within forwards_sizes streams_uploads proxy_buffer "
    "registry.*.*_cpu registry.*.operator registry.*.data",
    "stores": "*.*cpu *.*_io *.command *.lag *.tables *.data *.stored *.failover_at "
    "*.partition_capacity *.topics.*.size",
    "nodes": "clock",
    "rollouts": "at service rollback reshard.data reshard.cpu reshard.pause",
    "registry": "*_cpu operator data",
    "defaults": "from latency key keys fields workload labels slo tenants over long_lived.backend",
}
"""The facts in an entry of each section; its other keys are design choices. Sections that are not listed, such as
`failures` and `run`, are facts as a whole."""
NETWORK_CHOICES = frozenset({"transport", "bandwidth", "sharing", "buffer", "convergence"})
STEP_FACTS = frozenset({
    "cpu", "server_cpu", "io", "each", "disk", "fail", "crash", "weight", "hits", "refills_in", "effect",
    "resource", "request", "response",
})  # fmt: skip
"""The work of a handler, including its writes to a guarded resource. A fix may move it, but not change it."""
HANDLER_KEYS = ("steps", "endpoints", "workers")
_FORMS: dict[str, Any] = {"services": ServiceForm, "traffic": TrafficForm, "nodes": PoolForm}


@dataclass(frozen=True, slots=True)
class AllowedChange:
    """A key that a fix or a solution may change, with everything below it. `*` matches any name."""

    text: str
    """The entry of `design` or `may_change`: `KEY`, `KEY=LOW..HIGH` or `KEY=[A, B]`."""
    pattern: KeyPath
    values: KeyRange | None = None
    is_interval: bool = False

    def matches_start_of(self, path: KeyPath) -> bool:
        """Return whether the pattern and the path agree as far as both go."""
        return all(fnmatchcase(part, wanted) for part, wanted in zip(path, self.pattern, strict=False))

    def permits_value(self, text: str) -> bool:
        """Return whether the key may have this value."""
        if self.values is None:
            return True
        if not self.is_interval:
            return text in self.values.values
        amount = amount_in_unit(text, self.values.unit)
        return amount is not None and self.values.numbers[0] <= amount <= self.values.numbers[-1]


def parse_allowed_change(text: str) -> AllowedChange:
    """Parse an entry of `design` or `may_change`. Raises: MistakeError."""
    key, equals, values = (part.strip() for part in text.partition("="))
    if not all(key.split(".")) or any(fnmatchcase(section, key.split(".")[0]) for section in ("run", "include")):
        raise MistakeError(f"got {text}; must be a key outside of run and include, such as services.*.instances=1..20")
    return AllowedChange(text, key_path(key), read_range(key, values) if equals else None, not values.startswith("["))


def is_fact(path: KeyPath, providers: Collection[str] = ()) -> bool:
    """Return whether a key is a fact of the world, unless a file says otherwise. All keys of `providers` are."""
    section, inner = path[0], path[2:]
    if "connect_cpu" in inner or (section == "services" and set(path[1:2]) & set(providers)):
        return True
    if section == "network":
        return NETWORK_CHOICES.isdisjoint(path)
    if _is_in_handler(path):
        return bool(_work_key(path))
    patterns = (pattern.split(".") for pattern in FACTS.get(section, "").split())
    return section not in FACTS or any(
        len(one) <= len(inner) and all(map(fnmatchcase, inner, one, strict=False)) for one in patterns
    )


def _is_in_handler(path: KeyPath) -> bool:
    return path[0] == "services" and len(path) > 3 and path[2] in HANDLER_KEYS


def _work_key(path: KeyPath) -> KeyPath:
    """Return a key of a handler's work without the position of its step, or () for any other key."""
    if not _is_in_handler(path) or path[2:4] == ("endpoints", "health"):  # what a probe checks is a choice
        return ()
    return next(((*path[:2], *path[at:]) for at in range(4, len(path)) if path[at] in STEP_FACTS), ())


def _leaves(node: Any, path: KeyPath = ()) -> Iterator[tuple[KeyPath, Any]]:
    if isinstance(node, Mapping):
        for key, value in node.items():
            yield from _leaves(value, (*path, *str(key).split(".")))
    elif isinstance(node, list) and any(isinstance(item, Mapping | list) for item in node):
        yield from _leaves(dict(enumerate(node)), path)
    else:
        yield path, node


def changed_facts(before: ScenarioForm, after: ScenarioForm, model: Model) -> list[str]:
    """Return the dotted keys that differ between two versions of a variant, although a fix may not change them."""
    old, new = dict(_leaves(before.given)), dict(_leaves(after.given))
    for section, name in {path[:2] for path in new if path[0] in ("services", "stores")}:
        group, entries = group_of(after.given, name), dict(before.given.get(section, {}))
        if name not in entries and group in entries:  # an override has copied the shard's entry
            old |= dict(_leaves(entries[group], (section, name)))
    known = {path[:2] for path in old}
    changed = [path for path in old | new if old.get(path) != new.get(path)]
    was, now = (Counter((_work_key(at), str(side[at])) for at in changed if at in side) for side in (old, new))
    altered_work = {key for key, value in (was - now) + (now - was) if value != "0s"}
    rules = [
        (without_variant(parse_allowed_change(text)), key)
        for key in ("facts", "choices", "only")
        for text in getattr(before.design, key)
    ]

    def is_allowed(path: KeyPath) -> bool:
        if path not in new and any(other[: len(path)] == path for other in changed if other != path):
            return True  # a short form was written out, so the keys below it decide
        if covering := [(rule, key) for rule, key in rules if _covers(rule, path)]:
            rule, key = max(covering, key=lambda one: len(one[0].pattern))
            return key != "facts" and rule.permits_value(to_inline_yaml(new.get(path[: len(rule.pattern)], "")))
        is_added = path[0] in ("nodes", "services", "stores") and path[:2] not in known
        is_moved = bool(_work_key(path)) and _work_key(path) not in altered_work
        return not before.design.only and (is_added or is_moved or not is_fact(path, model.billing.providers))

    return [".".join(path) for path in changed if not is_allowed(path)]


def _covers(rule: AllowedChange, path: KeyPath) -> bool:
    """Return whether a rule applies to a key. One for `cpu` or `io` also applies to the factor on that time."""
    unscaled = (*path[:-1], path[-1].removesuffix("_scale"))
    is_scaled = rule.values is None and rule.matches_start_of(unscaled)
    return len(rule.pattern) <= len(path) and (rule.matches_start_of(path) or is_scaled)


def without_variant(rule: AllowedChange) -> AllowedChange:
    return replace(rule, pattern=rule.pattern[2:]) if rule.pattern[0] == "variants" else rule


def design_problems(trees: Sequence[YamlMapping], *, checks_names: bool) -> Iterator[Problem]:
    """Yield an error for each entry of `design` that cannot match a key of any of these variants."""
    design = trees[0].get("design") if trees else None
    for key, texts in design.items() if isinstance(design, Mapping) else ():
        for index, text in enumerate(texts if isinstance(texts, list) else ()):
            try:
                if isinstance(text, str) and text.strip():
                    _check_pattern(parse_allowed_change(text).pattern, trees if checks_names and key != "only" else ())
            except MistakeError as error:
                yield locate_mark(trees[0], ["design", key, index]), f"design.{key}: {error.text}"


def _check_pattern(pattern: KeyPath, trees: Sequence[YamlMapping]) -> None:
    section = pattern[0]
    entries = (tree[section] for tree in trees if isinstance(tree.get(section), Mapping))
    names = [name.split(".")[0] for entry in entries for name in entry] if section in (*_FORMS, "stores") else []
    fields = _FORMS[section].model_fields if section in _FORMS else {}
    keys = [field.alias or name for name, field in fields.items()]
    for part, known in zip(pattern, (list(ScenarioForm.model_fields), names, keys), strict=False):
        if known and not any(fnmatchcase(name, part) for name in known):
            raise MistakeError(unknown("key", part, known))
