"""Find the settings whose keys declare a kind (`sim.core.tuning`), and keep changes within their ranges."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from sim.accounting.resource import Changes
from sim.accounting.settings import with_parameters
from sim.accounting.timers import round_duration
from sim.core.errors import DsimError
from sim.core.parameters import Parameter, Settings
from sim.core.tuning import Tuning
from sim.core.units import ascii_duration, parse_duration
from sim.model import BalancerChoice, Model, PluginChoice
from sim.model.balancing import POLICIES, Policy
from sim.model.filters import FILTERS, Filter
from sim.model.forms import Form
from sim.model.limits import LIMITS, Limit
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of
from sim.scenario.variants.unknowns import key_path

COUNTED_KINDS = ("failure threshold", "batch size", "concurrency cap")
"""The kinds whose values are integers. All others are durations."""
SECTIONS = ("registry", "stores", "services", "traffic", "defaults", "network")


@dataclass(frozen=True, eq=False)
class Block:
    """A mapping of the scenario that has settings, such as `stores.db.postgres`."""

    path: str
    short_form: tuple[str, object] | None = None
    """The key and the value that the file has in its place, such as `stores.db: postgres`."""
    main_key: str = ""
    """The key that a short form sets, if it does not name a kind: `store` for `leader_elected: locks`."""

    def changes(self, values: Mapping[str, object]) -> Changes:
        """Return the changes that set some of its keys."""
        if self.short_form is None:
            return {f"{self.path}.{key}": value for key, value in values.items()}
        key, written = self.short_form
        return {key: {self.main_key: written, **values} if self.main_key else with_parameters(written, values)}


@dataclass(frozen=True)
class Setting:
    """One key that declares its kind, with the value that the variant gives it, perhaps by default."""

    block: Block
    key: str
    tuning: Tuning
    value: float | None
    """Seconds or a count; None if the setting is off, or derived from another."""

    @property
    def path(self) -> str:
        return f"{self.block.path}.{self.key}"

    def number(self, written: object) -> float | None:
        """Return the seconds or the count that a value in scenario syntax stands for; None for a keyword."""
        if isinstance(written, int | float):
            return written or None
        try:
            return parse_duration(str(written))
        except DsimError, ValueError:
            return None

    def written(self, number: float) -> str | int:
        """Return the legal value that is nearest to a number, in scenario syntax and as a person would round it."""
        if self.tuning.kind in COUNTED_KINDS:
            return int(self.tuning.nearest(math.ceil(number)))
        return ascii_duration(self.tuning.nearest(parse_duration(round_duration(number, math.ceil))))


def declared_settings(form: ScenarioForm, model: Model) -> dict[str, Setting]:
    """Return the settings that declare a kind, by their dotted keys."""
    finder = _Finder(form)
    found = [one for name in SECTIONS for one in finder.inside(getattr(form, name), form.given.get(name), name)]
    entries = set(form.given.get("services", ()))
    for service in model.services:
        name = service.name if service.name in entries else group_of(form.given, service.name)
        for one in service.consumes if name in entries else ():
            key = f"services.{name}.consume.{one.broker}.{one.queue}"
            found += finder.of_settings(one.how, Block(key), None)
    return {setting.path: setting for setting in found}


@dataclass
class _Finder:
    """Walks the parsed scenario beside its text, since only the text says how a change must be spelled."""

    form: ScenarioForm

    def inside(self, parsed: object, written: object, path: str) -> Iterator[Setting]:
        if written is None:
            return
        if isinstance(parsed, Form):
            yield from self._of_form(parsed, written, path)
        elif isinstance(parsed, Settings):
            is_plain = isinstance(written, Mapping) and written.keys() <= parsed.parameters.keys()
            block, keys = (Block(path), written) if is_plain else _named_block(written, path)
            yield from self.of_settings(parsed, block, keys)
        elif isinstance(parsed, PluginChoice | BalancerChoice):
            yield from _of_choice(parsed, written, path)
        elif isinstance(parsed, Mapping) and isinstance(written, Mapping):
            entries = set(written)  # a shard has the entry of its group, unless the file has one for it
            for name, value in parsed.items():
                own = name if name in entries else group_of(self.form.given, str(name))
                yield from self.inside(value, written.get(own), f"{path}.{own}")
        elif isinstance(parsed, list | tuple) and isinstance(written, list):
            for index, (item, text) in enumerate(zip(parsed, written, strict=False)):
                yield from self.inside(item, text, f"{path}.{index}")
        elif isinstance(parsed, list | tuple):  # a list of one item, which is written without brackets
            for item in parsed:
                yield from self.inside(item, written, path)

    def of_settings(self, settings: Settings, block: Block, written: object) -> Iterator[Setting]:
        unused = [*getattr(settings, "_unused_timers", ())]
        if block.path.startswith("stores."):  # a registry that serves as a store lists no instances
            unused += getattr(settings, "of_discovery", ())
        for key, rule in settings.parameters.items():
            value = getattr(settings, rule.attribute or key, None)
            if (tuning := settings._tuning_of(key)) and key not in unused:
                yield _setting(block, key, tuning, rule, value)
            elif isinstance(value, Settings | Mapping):
                text = written.get(key) if isinstance(written, Mapping) else {} if written is None else None
                is_named_kind = rule.kind == "health"
                yield from self.inside(value, (text or None) if is_named_kind else text, f"{block.path}.{key}")

    def _of_form(self, form: Form, written: object, path: str) -> Iterator[Setting]:
        block = Block(path) if isinstance(written, Mapping) else Block(path, (path, written), form.alone)
        for name, declaration in type(form).model_fields.items():
            key, value = declaration.alias or name, getattr(form, name)
            if tuning := next((one for one in declaration.metadata if isinstance(one, Tuning)), None):
                if tuning := self._in_store(form, tuning):
                    yield Setting(block, key, tuning, value or None)
            elif isinstance(written, Mapping):
                yield from self.inside(value, written.get(key), f"{path}.{key}")

    def _in_store(self, form: Form, tuning: Tuning) -> Tuning | None:
        """Narrow the lease of a lock to what its store grants. Return None for a database, whose locks have none."""
        if tuning.kind != "lease":
            return tuning
        store = self.form.stores.get(getattr(form, "store", ""), self.form.registry)
        if store is None or "deadlock_timeout" in store.parameters:
            return None
        return replace(tuning, least=max(tuning.least, store.shortest_lease_s))


def _named_block(written: object, path: str) -> tuple[Block, object]:
    """Return the block and the keys of a value of the form `kind` or `{kind: {…}}`."""
    kind, keys = next(iter(written.items())) if isinstance(written, Mapping) else (str(written), None)
    if isinstance(keys, Mapping):
        return Block(f"{path}.{kind}"), keys
    return Block(f"{path}.{kind.partition('(')[0]}", (path, written)), ()


def _of_choice(choice: PluginChoice | BalancerChoice, written: object, path: str) -> Iterator[Setting]:
    """Yield the settings of a balancing policy, a client-side filter or a server-side limit."""
    parts = [part for part in key_path(path) if not part.isdigit()]
    kind: type[Policy | Limit | Filter] | None
    if isinstance(choice, BalancerChoice):
        kind = POLICIES.get(choice.policy)
    elif parts[0] == "services" and parts[2:] == ["limit"]:
        kind = LIMITS.get(choice.name)
    else:
        kind = FILTERS.get(parts[-1], {}).get(choice.name)
    if kind and written:
        block, _ = _named_block(written, path)
        for key, rule in kind.parameters.items():
            if rule.tuning:
                yield _setting(block, key, rule.tuning, rule, choice.params.get(key))


def _setting(block: Block, key: str, tuning: Tuning, rule: Parameter, value: object) -> Setting:
    """Return a setting whose range also respects the limits of its key."""
    least, most = max(tuning.least, rule.at_least or 0.0), min(tuning.most, rule.at_most or math.inf)
    # Consul's default threshold of 0 acts as its lowest legal one, whereas nginx's 0 switches the check off.
    number = max(value, rule.at_least or 0.0) if isinstance(value, int | float) else None
    return Setting(block, key, replace(tuning, least=least, most=most), number or None)


def changed_values(changes: Changes, prefix: str = "") -> Iterator[tuple[str, object]]:
    """Yield each value in some changes with its whole dotted key."""
    for key, value in changes.items():
        if isinstance(value, Mapping):
            yield from changed_values(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def within_ranges(
    changes: Changes, before: Mapping[str, Setting], after: Mapping[str, Setting], prefix: str = ""
) -> dict[str, object]:
    """Return changes whose values are legal. A setting that cannot move the way it should keeps its value.

    `before` and `after` are the settings without and with the changes.
    """
    legal: dict[str, object] = {}
    for key, value in changes.items():
        setting, old = after.get(prefix + key), before.get(prefix + key)
        wanted = setting.number(value) if setting else None
        if isinstance(value, Mapping):
            legal[key] = within_ranges(value, before, after, f"{prefix}{key}.")
        elif not setting or wanted is None or setting.tuning.nearest(wanted) == wanted:
            legal[key] = value
        elif not (old and old.value) or (setting.tuning.nearest(wanted) - old.value) * (wanted - old.value) > 0.0:
            legal[key] = setting.written(wanted)
        elif prefix:  # the mapping replaces the one in the file, so the key must stay in it
            legal[key] = int(old.value) if old.tuning.kind in COUNTED_KINDS else ascii_duration(old.value)
    return legal
