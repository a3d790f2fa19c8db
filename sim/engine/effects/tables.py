"""Fill the kernel's tables for effects."""

import math
from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from typing import Any

import numpy as np

from sim.core.compiled.draws import name_hash
from sim.core.names import Endpoint
from sim.engine.tables.devices import check_table_capacity, store_in_arena
from sim.engine.tables.lowered import CallEdge
from sim.kernel.state.codes import NONE
from sim.kernel.state.effect_tables import MAX_PARTICIPANTS
from sim.kernel.state.tables import annex
from sim.model import Model
from sim.model.steps.call import Call
from sim.model.steps.effects.effect import Effect, Undo
from sim.model.steps.effects.items import ItemPlanner
from sim.model.steps.effects.outbox import ROW_POLICY
from sim.model.steps.effects.reach import handlers_of, reachable_steps
from sim.model.steps.effects.transactions import Idempotent
from sim.model.steps.step import Step, calls_in, walk_steps


class EffectTables:
    """Gives effects their numbers, and steps the rows of their settings."""

    def __init__(self, state: Any, model: Model) -> None:
        assert model.effects is not None
        self._header, self._annex, self._model, self._rules = state["effects"], annex(state), model, model.effects
        self._services = {service.name: row for row, service in enumerate(model.services)}
        self._blocks: dict[Hashable, int] = {}
        self._key_spaces: dict[Hashable, int] = {}
        self._handlers = handlers_of(model.services)
        self._state, self._salts = state, Counter[str]()
        self.items = ItemPlanner(self._handlers, self._rules.names)

    def unique_salt(self, path: str) -> int:
        """Return a salt for a step's draws that no other step at the same `path` has."""
        self._salts[path] += 1
        return int(name_hash(f"{path}/{self._salts[path]}"))

    def number(self, effect: str, has_barrier: bool = False) -> int:
        self._header["barriers"] |= self._mask([effect] if has_barrier else [])
        return self._rules.names.index(effect)

    def block(
        self, path: str, store: str | None, operation: Hashable = None, moves_within: str = "", **settings: Any
    ) -> int:
        """Return the row for the step at `path`. Steps share their keys if they guard the same `operation`, or, without
        one, if they have the same path in two versions of a service. So do all shards of the store `moves_within`."""
        space = operation or self._without_shard(path), moves_within or store, *settings
        key_space = self._key_spaces.setdefault(space, len(self._key_spaces))
        row = self._row((path, key_space, store, repr(settings)))
        self.update(row, key_space=key_space)
        service = self._services[Endpoint.parse(path).service]
        self.update(row, store=NONE if store is None else self._services[store], service=service, **settings)
        return row

    def _without_shard(self, path: str) -> str:
        """Return one name for a place in all shards of a resharded service, since a duplicate can reach another."""
        service, rest = Endpoint.parse(path)
        return f"{self._rules.resharded.get(service, service)}.{rest}"

    def operation_of(self, endpoint: str, steps: Sequence[Step]) -> Hashable:
        """Identify what an `idempotent` step guards, by its effects and its calls that lead to effects; None if there
        are none. A step that contains another `idempotent` differs from it."""
        inner = list(walk_steps(steps))
        parts: set[Hashable] = {step for step in inner if isinstance(step, Effect | Undo)}
        for call in calls_in(steps):
            if any(isinstance(step, Effect | Undo) for step in reachable_steps([call], self._handlers)):
                parts.add(call.callee)
        nested = sum(isinstance(step, Idempotent) for step in inner)
        return (self._without_shard(endpoint), frozenset(parts), nested) if parts else None

    def relay_block(self, service: str, endpoint: str, store: str, **settings: Any) -> int:
        row, number = self._row((service, endpoint, store)), self._services[service]
        ordinal = [part.name for part in self._model.services[number].endpoints].index(endpoint)
        self.update(row, service=number, endpoint=ordinal, task=NONE, **settings)
        self.update(row, phase_salt=name_hash(f"{service}.{endpoint}/{store}"))
        return row

    def keep_in_region(self, block: int, service: str, region: str) -> None:
        """Let only the instances in one region run a relay."""
        flags = [place == region for place in self._model.instance_regions(service).values()]
        self.update(block, hosts=store_in_arena(self._state, np.array(flags, np.int64)))

    def update(self, block: int, **settings: Any) -> None:
        for name, value in settings.items():
            self._annex["effect_block"][name][block] = value

    def participants(self, stores: Sequence[Sequence[str]]) -> list[int]:
        """Return the bounds of each store's services, given its shards, which are adjacent in the model."""
        bounds = [1 + self._services[shards[end]] for shards in stores for end in (0, -1)]
        return bounds + [0] * (2 * MAX_PARTICIPANTS - len(bounds))

    def has_replicas(self, store: str | None) -> bool:
        return any(getattr(part.settings, "replicas", 0) for part in self._model.directories if part.name == store)

    def fill_rules(self, edges: Sequence[CallEdge]) -> None:
        header, rules = self._header, self._rules
        header["names"], header["within"] = len(rules.names), rules.within_s or math.inf
        header["at_most_once"], header["at_least_once"] = map(self._mask, (rules.at_most_once, rules.at_least_once))
        header["groups"][: len(rules.all_or_none)] = [self._mask(group) for group in rules.all_or_none]
        for row, edge in enumerate(edges):
            if edge.is_root:
                self._annex["edge_effects"][row] = self._mask(rules.reachable[str(edge.callee_endpoint)])

    def fill_items(self, edges: Sequence[CallEdge], code_edges: Iterable[int]) -> None:
        """Mark the edges whose calls are items: deliveries to several consumer groups, and calls that code makes."""
        numbers = self._delivery_numbers()
        for row, edge in enumerate(edges):
            self._annex["edge_item"][row] = numbers.get((str(edge.caller), edge.service), 0)
        for row in code_edges:
            edge = edges[row]
            self._annex["edge_item"][row] = self.items.is_item_of_code(Call(edge.service, edge.endpoint, edge.policy))
        self._state["has_payloads"] |= self.items.has_items

    def _delivery_numbers(self) -> dict[tuple[str, str], int]:
        """Return the item number of each queue's deliveries to each service. A consumer group has one number."""
        queues: dict[str, dict[str, list[Call]]] = {}
        for service in self._model.services:
            for one in service.consumes:
                group = one.how.group_of(one.shard_of or service.name)
                calls = queues.setdefault(f"{one.broker}.{one.queue}", {}).setdefault(group, [])
                calls += [Call(service.name, endpoint, ROW_POLICY) for endpoint in one.endpoints]
        numbers: dict[tuple[str, str], int] = {}
        for queue, groups in queues.items():
            for calls, number in zip(groups.values(), self.items.number_parts(list(groups.values())), strict=True):
                numbers |= {(queue, call.service): number for call in calls}
        return numbers

    def _mask(self, effects: Iterable[str]) -> int:
        return sum(1 << self._rules.names.index(name) for name in set(effects))

    def _row(self, key: Hashable) -> int:
        row = self._blocks.setdefault(key, len(self._blocks))
        check_table_capacity("effect_block", len(self._blocks))
        self._header["blocks"] = len(self._blocks)
        return row
