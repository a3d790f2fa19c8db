"""Resolve the keys `by` and `table` of steps."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from sim.core.errors import InputProblem
from sim.model.forms import Form, MistakeError, MistakesError, StepForm, StepScope, inside, unknown
from sim.model.steps.keys import UseKey
from sim.model.steps.parallel import Parallel
from sim.model.steps.step import Step
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.calls.shards import ShardResolver


def selects_key(form: Form) -> bool:
    """Return whether a form has the key `by` of built-in steps. That of a plugin's step means something else."""
    return "by" in vars(form) and type(form).__module__.startswith("sim.")


class KeyResolver:
    """The named key and the tables of the steps that are being resolved for one caller."""

    def __init__(self, scope: StepScope, callees: EndpointDirectory, shards: ShardResolver) -> None:
        self._scope, self._callees, self._shards = scope, callees, shards
        self._name, self._tables = "", dict[str, str]()

    def table_in(self, store: str) -> str:
        """Return the table that a call to a store or to one of its shards uses here; empty if none is named."""
        return self._tables.get(self._callees.written_name(store), "") if self._tables else ""

    @contextmanager
    def using(self, name: str | None, tables: dict[str, str]) -> Iterator[None]:
        """Resolve steps with these tables and, unless `name` is None, with another key and hence other shards."""
        outer = self._name, self._tables, self._shards.chosen
        self._tables = tables
        if name is not None:
            self._name, self._shards.chosen = name, {}
        try:
            yield
        finally:
            self._name, self._tables, self._shards.chosen = outer

    def resolve(self, form: StepForm, resolve: Callable[[StepForm], Step]) -> Step:
        """Resolve a step with its key and table, on the shard of that key."""
        body = getattr(form, form.kind, None)
        settings, location = (body, (form.kind,)) if isinstance(body, Form) else (form, ())
        if not selects_key(settings):
            return self._shards.resolve(form, resolve)
        with inside(*location):
            name, tables = self._key_name(form.kind, settings), self._tables | self._table(body, settings)
        name = None if name == self._name else name
        with self.using(name, tables):
            step = self._shards.resolve(form, resolve)
        return Parallel(((UseKey(name), step),), 1) if name else step

    def _key_name(self, kind: str, settings: Any) -> str | None:
        names = self._callees.key_names
        if settings.by is None and kind == "lock" and settings.key in names and settings.rows is None:
            store = (self._scope.shards_of(settings.store) or [settings.store])[0]
            return settings.key if settings.asks_for_rows or self._scope.has_transactions(store) else None
        if settings.by is not None and settings.by not in names:
            text = unknown("key", settings.by, names, f"write e.g. keys: {{{settings.by}: zipf(1000)}} in traffic")
            raise MistakesError([InputProblem(("by",), text)] if self._callees.findings.can_judge(("traffic",)) else [])
        return str(settings.by) if settings.by else None

    def _table(self, body: Any, settings: Any) -> dict[str, str]:
        if not getattr(settings, "table", None):
            return {}
        store = body.partition(".")[0] if isinstance(body, str) else body.store
        if store is None or store in self._callees.brokers:
            with inside("table"):
                raise MistakeError(f"got {settings.table}, but this step uses no database or cache; remove it")
        return {self._callees.written_name(store): settings.table}
