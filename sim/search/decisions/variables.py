"""Read the `--vary` options of `dsim advise`: the keys that a search may change, and their values."""

import math
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any

from sim.core.errors import DsimError
from sim.model.forms import MistakeError
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.variants.ranges import amount_in_unit, read_range
from sim.scenario.variants.unknowns import key_path
from sim.scenario.yaml.tree import YamlMapping
from sim.search.capacity.least import candidate_values
from sim.search.system import LintedSystem
from sim.systems.sharding.router import shard_maps

OPTION = "--vary"
EXAMPLE = f"write e.g. {OPTION} 'services.*.instances' or {OPTION} 'defaults.calls.timeout=[200ms, 500ms, 1s]'"
TARGET_UTILIZATION = 0.7
"""The utilization for which the first design of a search is sized."""
CAPACITY_KEYS = frozenset({"instances", "count", "min", "cores", "replicas", "shards"})
"""The last parts of keys for which a higher value costs more and, as a rule, performs better."""
DEFAULT_FACTORS = (0.25, 0.5, 1.0, 2.0, 4.0)
"""The multiples of the file's value that are tried for a key without a range."""
MIN_DEFAULT_COUNT = 8
MAX_VARIABLES = 200
QUANTITY = re.compile(r"([0-9]+(?:\.[0-9]+)?)\s*([^\s0-9.,()]*)")

Design = tuple[int, ...]
"""The index of the chosen value of each variable."""


@dataclass(frozen=True, slots=True)
class DesignVariable:
    """A key that the search may change. Numeric `values` are in ascending order."""

    key: str
    values: tuple[str, ...]
    current: str
    """The file's value, or "" if the file does not give one."""
    start: int
    """The index of the value with which the search begins."""
    is_capacity: bool
    linked_keys: tuple[str, ...] = ()
    """Keys that get the same value, such as the minimum of an autoscaler together with `instances`."""
    linked_parts: int = 1
    """The number of regions among which the linked keys divide that value."""

    def overrides(self, index: int) -> dict[str, str]:
        """Return the overrides that set the value at `index`; none if it is the file's own."""
        value = self.values[index]
        linked = value if self.linked_parts == 1 else str(int(value) // self.linked_parts)
        return {} if value == self.current else {self.key: value, **dict.fromkeys(self.linked_keys, linked)}


def design_overrides(variables: Sequence[DesignVariable], design: Design) -> dict[str, str]:
    """Return the overrides that turn the scenario into a design."""
    pairs = zip(variables, design, strict=True)
    return {key: value for variable, index in pairs for key, value in variable.overrides(index).items()}


def read_variables(vary: str | Iterable[str] | Mapping[str, Any], system: LintedSystem) -> tuple[DesignVariable, ...]:
    """Parse `KEY` or `KEY=RANGE` options. A later option replaces an earlier one for the same key.

    Raises: DsimError.
    """
    if not isinstance(vary, Mapping):
        parts = [text.partition("=") for text in ([vary] if isinstance(vary, str) else vary)]
        vary = {key.strip(): values if equals else None for key, equals, values in parts}
    if not vary:
        raise DsimError(f"{OPTION}: name at least one key that may change; {EXAMPLE}")
    given: dict[str, Any] = {}
    for pattern, values in vary.items():
        keys = list(_matching_keys(key_path(pattern), system))
        if not keys:
            raise DsimError(f"{OPTION} {pattern}: matches no key of the scenario; {EXAMPLE}")
        given |= dict.fromkeys(keys, values)
    if len(given) > MAX_VARIABLES:
        raise DsimError(f"{OPTION}: got {len(given):,} keys; must be at most {MAX_VARIABLES}; name fewer")
    return tuple(_read_variable(key, values, system, given) for key, values in given.items())


def _matching_keys(path: Sequence[str], system: LintedSystem) -> Iterator[str]:
    """Yield the keys that a pattern names. `*` matches the entries of the file, except outside providers.

    The last part may be missing from the file, since a key with a default can be varied too.
    """
    wild = next((depth for depth, part in enumerate(path) if "*" in part), None)
    if wild is None:
        yield from [".".join(path)] if all(path) else ()
        return
    parent = system.value_in_file(".".join(path[:wild])) if wild else system.yaml_tree
    for name in parent if isinstance(parent, YamlMapping) else ():
        is_provider = tuple(path[:wild]) == ("services",) and name in system.model.billing.providers
        for key in _matching_keys((*path[:wild], name, *path[wild + 1 :]), system) if "*" not in name else ():
            if (
                fnmatchcase(name, path[wild])
                and not is_provider
                and system.value_in_file(key.rpartition(".")[0]) is not None
            ):
                yield key


def _read_variable(key: str, given: Any, system: LintedSystem, varied: Mapping[str, Any]) -> DesignVariable:
    path, written = key.split("."), system.value_in_file(key)
    if shards := next((one.shards for one in shard_maps(system.model) if path[:2] == ["services", one.name]), ()):
        path[1] = max(shards, key=system.utilization)  # the busiest shard decides the size of all
    is_instances = len(path) == 3 and path[::2] == ["services", "instances"] and path[1] in system.form.services
    current = "" if written is None else to_inline_yaml(written)
    needed, most = None, None
    linked: tuple[str, ...] = ()
    regions = 1
    if is_instances:
        service = system.services[path[1]]
        current = str(len(service.instances))
        needed = math.ceil(service.most * system.utilization(service.name) / TARGET_UTILIZATION)
        regions = len(service.scaled_regions) or 1
        linked, most = _autoscaler_minimum(system, service.name, key.rpartition(".")[0], varied)
    try:
        values = _default_values(path[-1], current, needed, most) if given is None else _given_values(key, given)
    except MistakeError as error:
        raise DsimError(f"{OPTION} {key}: {error.text}") from None
    unit = match[2] if (match := QUANTITY.fullmatch(values[0])) else ""
    amounts = {value: amount for value in values if (amount := amount_in_unit(value, unit)) is not None}
    if len(amounts) < len(values):
        return DesignVariable(key, tuple(values), current, values.index(current) if current in values else 0, False)
    ordered = sorted(amounts, key=amounts.__getitem__)
    own = amount_in_unit(current, unit)
    current = next((value for value in ordered if amounts[value] == own), current)
    wanted = needed or own or amounts[ordered[len(ordered) // 2]]
    start = next((index for index, value in enumerate(ordered) if amounts[value] >= wanted), len(ordered) - 1)
    return DesignVariable(key, tuple(ordered), current, start, path[-1] in CAPACITY_KEYS, linked, regions)


def _autoscaler_minimum(
    system: LintedSystem, service: str, entry: str, varied: Mapping[str, Any]
) -> tuple[tuple[str, ...], int | None]:
    """Return the key of a service's autoscaler minimum unless that is varied itself, and the autoscaler's maximum."""
    scaler = system.form.services[service].autoscale
    if scaler is None:
        return (), None
    keys = system.component_overrides(f"{entry}.autoscale", min=1)
    return tuple(key for key in keys if key.endswith(".min") and key not in varied), system.services[service].most


def _given_values(key: str, given: Any) -> Sequence[str]:
    """Return the values of a list, or of a range; a range of integers without a number of points has all of them."""
    span = read_range(key, given)
    is_plain_range = isinstance(given, str) and ".." in given and ":" not in given and "[" not in given
    return candidate_values(span) if is_plain_range else span.values


def _default_values(name: str, current: str, needed: int | None, most: int | None) -> Sequence[str]:
    match = QUANTITY.fullmatch(current)
    if match is None or not float(match[1]):
        problem = f"the file's value is {current}" if current else "the file gives no value"
        raise MistakeError(f"needs a range or a list, because {problem}; write e.g. KEY=1..10 or KEY=[a, b]")
    amount, unit = float(match[1]), match[2]
    is_whole = not unit and "." not in match[1]
    if is_whole and name in CAPACITY_KEYS:
        return [str(n) for n in range(1, (most or max(3 * int(amount), 3 * (needed or 0), MIN_DEFAULT_COUNT)) + 1)]
    scaled = [max(round(amount * f), 1) if is_whole else amount * f for f in DEFAULT_FACTORS]
    return list(dict.fromkeys(f"{value:.10g}{unit}" for value in scaled))
