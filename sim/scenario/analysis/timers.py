"""The timers and limits of a variant, each with its value and its origin: the file, a profile, a product or dsim.

A run records the names of those that acted (`sim.core.timer_names`). The output and `dsim explain` look them up here.
"""

__lazy_modules__ = ["sim.systems.registries.election"]

import math
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from sim.core.numbers import format_configured_duration
from sim.core.parameters import Parameter, Parameters, Settings
from sim.core.timer_names import TimerName
from sim.core.units import ascii_duration, format_share, format_size
from sim.model import CallPolicy, Model, Service
from sim.model.filters import FILTERS
from sim.model.machines import Stop, Threads
from sim.model.policies.calls import TIME_LIMIT_KEYS
from sim.model.steps.lock import Lock
from sim.model.steps.refill import DEFAULT_REFILL_S
from sim.model.steps.step import walk_steps
from sim.scenario.sections.call_layers import LayeredCall
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of
from sim.scenario.yaml.tree import YamlMapping, value_at
from sim.systems.base import System
from sim.systems.registries.election import Election
from sim.systems.stores.refills import CacheRefills

IN_THE_FILE, OF_DSIM = "as written", "dsim's default"
REFILLS_IN = "refills_in"
GENERIC_KINDS = ("tcp", "ideal", "udp", "fixed", "local", "shared", "threads")
"""The names of kinds that stand for no product."""
_DURATION, _COUNT = Parameter("duration"), Parameter("integer")


class Timer(NamedTuple):
    """A timer or a limit. Its value is None if it is absent."""

    key: str
    value: float | str | None
    kind: str
    """That of its `Parameter`, such as `duration`."""
    origin: str

    @property
    def name(self) -> str:
        """The last part of its key."""
        return self.key.rpartition(".")[2]

    @property
    def is_written(self) -> bool:
        return self.origin == IN_THE_FILE

    @property
    def duration_s(self) -> float:
        """Its length: infinite for an absent one, and 0 for one that is no duration."""
        if self.value is None:
            return math.inf
        return float(self.value) if self.kind == "duration" else 0.0

    @property
    def text(self) -> str:
        """Such as `ttl 30 s` or `no timeout`."""
        if self.value is None:
            return f"no {self.key}"
        return f"{self.key} {format_configured_duration(float(self.value)) if self.kind == 'duration' else self._value}"

    @property
    def as_written(self) -> str:
        """Such as `ttl: 30s`."""
        return f"{self.name}: {self._value}"

    @property
    def _value(self) -> str:
        if isinstance(self.value, float) and self.kind in ("duration", "size"):
            return ascii_duration(self.value) if self.kind == "duration" else format_size(self.value)
        if isinstance(self.value, float) and self.kind in ("percentage", "ratio"):
            return format_share(self.value)
        return "none" if self.value is None else str(self.value)


def timers_text(timers: Sequence[Timer]) -> str:
    """Return `lease 90 s and evict 1 min, Eureka's defaults; fetch 5 s, as written`."""
    by_origin: dict[str, list[str]] = {}
    for timer in timers:
        by_origin.setdefault(timer.origin, []).append(timer.text)
    plural = {
        origin: "s" if len(texts) > 1 and origin.endswith(("default", "constant")) else ""
        for origin, texts in by_origin.items()
    }
    return "; ".join(f"{', '.join(texts)}, {origin}{plural[origin]}" for origin, texts in by_origin.items())


class Timers:
    """The timers and limits of one variant, by their owner and its callee."""

    def __init__(self, form: ScenarioForm, model: Model) -> None:
        self._form, self._model = form, model
        self._known: dict[tuple[str, str], dict[str, Timer]] = {}

    def find(self, name: TimerName) -> Timer | None:
        """Return None if the owner has no such timer."""
        return self.of(self._owners.get(name.owner, name.owner), name.callee).get(name.key)

    def of(self, owner: str, callee: str = "") -> Mapping[str, Timer]:
        """Return the timers of a registry, store, service or traffic class, or of its calls to a service, by key."""
        if (owner, callee) not in self._known:
            found = self._of_calls(owner, callee) if callee else self._of_owner(owner)
            self._known[owner, callee] = {timer.key: timer for timer in found}
        return self._known[owner, callee]

    def policies(self, caller: str, callee: str) -> list[CallPolicy]:
        return [call.policy for call in self._calls.get((caller, callee), ())]

    @cached_property
    def systems(self) -> dict[str, System]:
        """The registries and stores, by name."""
        added = (one.settings for one in self._model.directories)
        return {one.name: one for one in (*added, *self._model.components) if isinstance(one, System)}

    @cached_property
    def _owners(self) -> dict[str, str]:
        """The service or traffic class of each host."""
        found = {one.name: service.name for service in self._model.services for one in service.all_instances}
        for source in self._model.sources:
            found |= dict.fromkeys([f"source:{source.name}", *(one.name for one in source.client_groups)], source.name)
        return {host: owner for host, owner in found.items() if host not in self.systems}

    # Registries, stores, services and traffic classes

    def _of_owner(self, name: str) -> Iterator[Timer]:
        refills = (refill for one in self._model.components if isinstance(one, CacheRefills) for refill in one.refills)
        if any(refill.is_assumed and refill.cache.service == name for refill in refills):
            yield Timer(REFILLS_IN, DEFAULT_REFILL_S, "duration", OF_DSIM)
        if system := self.systems.get(name):
            yield from self._of_system(system)
        elif service := next((one for one in self._model.services if one.name == name), None):
            yield from self._of_service(service)
        elif (source := next((one for one in self._model.sources if one.name == name), None)) and source.long_lived:
            clients, given = source.long_lived, self._form.traffic[name].given
            values_s = {"heartbeat": clients.heartbeat_s, "backoff.initial": clients.initial_s}
            for key, value_s in values_s.items():
                yield _timer(key, value_s, _DURATION, [value_at(given, ("long_lived",))])

    def _of_system(self, system: System) -> Iterator[Timer]:
        written = [value_at(self._form.given, ("services", name, "registry")) for name in system.registered]
        written += [self._form.given.get("registry")] if system.registered and system.name == system.kind else []
        written.append(value_at(self._form.given, ("stores", group_of(self._form.given, system.name))))
        own = [next(iter(tree.values())) for tree in written if isinstance(tree, Mapping) and len(tree) == 1]
        yield from (one for one in _of_settings(system, "", own) if one.key not in system._unused_timers)
        for name, (value, origin) in system._constants().items():
            yield Timer(name, value, "duration" if isinstance(value, float) else "integer", origin)

    def _of_service(self, service: Service) -> Iterator[Timer]:
        form = self._form.services.get(service.name) or self._form.services.get(
            group_of(self._form.given, service.name)
        )
        given = [form.given] if form else []
        parts: dict[str, Settings | None] = {f"{kind}_probe": probe for kind, probe in service.probes.items()}
        parts |= {"readiness_probe": service.readiness, "stop": service.stop or Stop()}
        parts["concurrency"] = service.concurrency if isinstance(service.concurrency, Threads) else None
        consumers = {one.how for one in service.consumes if isinstance(one.how, Settings)}
        parts["consume"] = consumers.pop() if len(consumers) == 1 else None
        for key, settings in parts.items():
            yield from _of_settings(settings, f"{key}.", given) if settings else ()
        if not isinstance(service.concurrency, Threads) and not service.limits:
            yield Timer("concurrency limit", None, "integer", OF_DSIM)
        for election in (one for one in self._model.components if isinstance(one, Election)):
            if election.service == service.name:
                yield _timer("leader_elected.lease", election.lease_s, _DURATION, given)

    # Calls

    @cached_property
    def _calls(self) -> dict[tuple[str, str], list[LayeredCall]]:
        found: dict[tuple[str, str], list[LayeredCall]] = {}
        for call in self._form._layered_calls:
            section, caller = call.caller
            sources = (one for one in self._model.sources if (section, caller) == ("traffic", one.name))
            for callee in {call.callee[0], *(to.service for source in sources for to in source.targets)}:
                found.setdefault((str(caller), callee), []).append(call)
        return found

    def _of_calls(self, caller: str, callee: str) -> Iterator[Timer]:
        """Yield the timers on which all the calls agree that have them."""
        found: dict[str, set[Timer]] = {}
        for timer in (timer for call in self._calls.get((caller, callee), ()) for timer in self._of_call(call)):
            found.setdefault(timer.key, set()).add(timer)
        steps = (step for one in self._model.services if one.name == caller for step in walk_steps(one.steps))
        for lock in (step for step in steps if isinstance(step, Lock) and step.store == callee):
            found.setdefault("lock.lease", set()).add(Timer("lock.lease", lock.lease_s, "duration", IN_THE_FILE))
        return (next(iter(alike)) for alike in found.values() if len(alike) == 1)

    def _of_call(self, call: LayeredCall) -> Iterator[Timer]:
        policy = call.policy
        layers = [layer.form.given for layer in reversed(call.layers)]

        def deciding(key: str) -> list[object]:
            """Return the layers that set a key, the narrowest first. Only those of `retry` add up."""
            having = [layer for layer in (*layers, self._form.given.get("network") or {}) if key in layer]
            return [*having] if key == "retry" else [*having[:1]]

        for key in TIME_LIMIT_KEYS:
            yield _timer(key, policy.time_limits.get(key), _DURATION, deciding(key))
        if policy.retry:
            yield _timer("retry.attempts", policy.retry.attempts, _COUNT, deciding("retry"))
            yield _timer("retry.backoff", policy.retry.initial_s, _DURATION, deciding("retry"))
        for key, settings in (("transport", policy.transport), ("health", policy.health)):
            yield from _of_settings(settings, f"{key}.", deciding(key)) if settings else ()
        for stage, uses in policy.filters.items():
            for use in (use for use in uses if use.name in FILTERS.get(stage, ())):
                yield from _of_values(use.params, FILTERS[stage][use.name].parameters, f"{stage}.", deciding(stage))


def _of_settings(settings: Settings, prefix: str, trees: Sequence[object]) -> Iterator[Timer]:
    """Yield the values of some settings, and of those inside them. `trees` are where they may be written."""
    for key, rule in settings.parameters.items():
        value = getattr(settings, rule.attribute)
        if isinstance(value, Settings):
            yield from _of_settings(value, f"{prefix}{key}.", trees)
        elif isinstance(value, Mapping):
            for name, inner in value.items():
                yield from _of_settings(inner, f"{prefix}{key}.{name}.", trees) if isinstance(inner, Settings) else ()
        elif value is None or isinstance(value, float | int | str):
            product = next((name for name, keys in settings._product_defaults.items() if key in keys), "")
            is_of_version = not isinstance(settings, System) and value != rule.default
            yield _timer(prefix + key, value, rule, trees, "" if is_of_version else product)


def _of_values(
    values: Mapping[str, object], rules: Parameters, prefix: str, trees: Sequence[object]
) -> Iterator[Timer]:
    for key, rule in rules.items():
        if isinstance(value := values.get(key), float | int):
            yield _timer(prefix + key, value, rule, trees)


def _timer(key: str, value: float | str | None, rule: Parameter, trees: Sequence[object], product: str = "") -> Timer:
    """Return a timer with the origin that the first tree gives it. `product` is the program whose default it has."""
    places = [_locate(tree, key.split(".")) for tree in trees]
    if written := next((place for place in places if place.is_written), None):
        origin = f"from the profile {written.profile}" if written.profile else IN_THE_FILE
    elif product:
        origin = f"{product}'s default"
    elif chosen := next((place for place in places if place.preset), None):
        origin = f"from the profile {chosen.profile}" if chosen.profile else f"from the preset {chosen.preset}"
    else:
        origin = OF_DSIM
    return Timer(key, value, rule.kind, origin)


class _Place(NamedTuple):
    """How far a key path is written."""

    is_written: bool
    preset: str
    """The name of a product on that path, such as `haproxy` in `health: haproxy`."""
    profile: str
    """The profile that has the last written key of the path."""


def _locate(tree: object, path: Sequence[str]) -> _Place:
    """Follow a path through a written tree, and through the names of kinds in it, as in `{haproxy: {fall: 2}}`."""
    node, preset, profile, position = tree, "", "", 0
    while position < len(path) and isinstance(node, Mapping):
        if path[position] in node:
            key, position = path[position], position + 1
        elif position and len(node) == 1 and isinstance(next(iter(node.values())), Mapping):
            preset = key = next(iter(node))
        else:
            return _Place(False, _product_name(preset), profile)
        profile = node.marks[key].profile if isinstance(node, YamlMapping) and key in node.marks else profile
        node = node[key]
    is_preset = position < len(path) and isinstance(node, str) and node[:1].isalpha()
    return _Place(position == len(path), _product_name(str(node) if is_preset else preset), profile)


def _product_name(preset: str) -> str:
    """Return the name of a preset, or "" for a generic kind, or for a queue under `consume`, which has a dot."""
    return "" if preset in GENERIC_KINDS or "." in preset.partition("@")[0] else preset
