"""Modules and classes that have moved since a release are still found by their old names."""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType

MOVED = {
    "sim.answer.junit": "sim.answer.claims",
    "sim.answer.ranking": "sim.answer.traffic",
    "sim.answer.stations": "sim.experiment.bottleneck",
    "sim.distributions.codes": "sim.distributions.base",
    "sim.distributions.parameters": "sim.parameters",
    "sim.engine.run": "sim.observed.run",
    "sim.engine.series": "sim.observed.series",
    "sim.engine.traces": "sim.observed.traces",
    "sim.experiment.control": "sim.observed.control",
    "sim.experiment.costs": "sim.measures.instance_hours",
    "sim.experiment.losses": "sim.measures.lost_writes",
    "sim.experiment.measures": "sim.experiment.estimates",
    "sim.experiment.outline": "sim.observed.outline",
    "sim.experiment.patience": "sim.observed.outline",
    "sim.experiment.pools": "sim.observed.pools",
    "sim.experiment.together": "sim.observed.run",
    "sim.experiment.tracing": "sim.experiment.live",
    "sim.experiment.windows": "sim.observed.windows",
    "sim.fitting.configured": "sim.fitting.merging",
    "sim.forms.health": "sim.forms.clients",
    "sim.forms.priority": "sim.forms.weights",
    "sim.forms.transport": "sim.forms.clients",
    "sim.kernel.addresses": "sim.compiled.addresses",
    "sim.kernel.compiler": "sim.compiled.compiler",
    "sim.kernel.consumers": "sim.stores.rabbitmq.consumers",
    "sim.kernel.deliveries": "sim.stores.rabbitmq.deliveries",
    "sim.kernel.draws": "sim.compiled.draws",
    "sim.kernel.histogram": "sim.compiled.histogram",
    "sim.kernel.jit": "sim.compiled.jit",
    "sim.kernel.keys": "sim.compiled.keys",
    "sim.kernel.queue_log": "sim.stores.rabbitmq.log",
    "sim.kernel.row_types": "sim.compiled.row_types",
    "sim.kernel.wal": "sim.stores.postgres.wal",
    "sim.page.gesture": "sim.page.difference",
    "sim.page.layout": "sim.scenario.layout",
    "sim.registries.dns.operator": "sim.registries.dns.lookups",
    "sim.registries.redlock": "sim.stores.redlock",
    "sim.registries.redlock.locks": "sim.stores.redlock.locks",
    "sim.registries.store": "sim.registries.locks",
    "sim.report.caches": "sim.report.evidence",
    "sim.report.headline": "sim.report.answer",
    "sim.scenario.quick_yaml": "sim.scenario.syntax",
    "sim.scenario.schema_parts": "sim.forms.schemas",
    "sim.special": "scipy",
    "sim.statistics.multiple": "sim.statistics.verdict",
    "sim.traffic.labels": "sim.traffic.keys",
}
MOVED_CLASSES = {
    "sim.analysis.reach.MOST_ROUNDS": "sim.analysis.load_spread.MOST_ROUNDS",
    "sim.analysis.reach.executions": "sim.analysis.load_spread.executions",
    "sim.analysis.reach.spread_of": "sim.analysis.load_spread.spread_of",
    "sim.engine.wires.Interference": "sim.engine.network_faults.Interference",
    "sim.engine.wires.add_resolver": "sim.engine.connection_rows.add_resolver",
    "sim.engine.wires.most_open": "sim.engine.connection_rows.most_open",
    "sim.kernel.streams.bind": "sim.kernel.connection_state.bind",
    "sim.kernel.streams.blame": "sim.kernel.connection_state.blame",
    "sim.kernel.streams.close": "sim.kernel.connection_state.close",
    "sim.kernel.streams.cut_off": "sim.kernel.connection_state.cut_off",
    "sim.kernel.streams.enlist": "sim.kernel.connection_state.enlist",
    "sim.kernel.streams.is_replaced": "sim.kernel.connection_state.is_replaced",
    "sim.kernel.streams.put_first": "sim.kernel.connection_state.put_first",
    "sim.kernel.streams.take_out": "sim.kernel.connection_state.take_out",
    "sim.kernel.streams.time_out_packet": "sim.kernel.connection_state.time_out_packet",
    "sim.kernel.streams.unbind": "sim.kernel.connection_state.unbind",
    "sim.kernel.streams.unlist": "sim.kernel.connection_state.unlist",
    "sim.messaging.Broker": "sim.stores.rabbitmq.rules.QuorumQueues",
    "sim.messaging.MessageQueue": "sim.stores.rabbitmq.rules.MessageQueue",
    "sim.model.Broker": "sim.stores.rabbitmq.rules.QuorumQueues",
    "sim.model.Commit": "sim.stores.postgres.Commit",
    "sim.model.StreamedLog": "sim.stores.postgres.StreamedLog",
    "sim.registries.locks.Election": "sim.registries.election.Election",
}


def keep_old_classes(module: str) -> None:
    """Let a module still offer the classes that have left it."""

    def find(name: str) -> object:
        home, _, new = MOVED_CLASSES.get(f"{module}.{name}", "").rpartition(".")
        if not home:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        return getattr(import_module(home), new)

    vars(sys.modules[module])["__getattr__"] = find


class OldNames:
    """The first of Python's finders: the others would load a module of a folder that has moved a second time."""

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name in MOVED else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        import warnings

        old, new = module.__name__, MOVED[module.__name__]
        warnings.warn(f"{old} is now {new}; the old name still works", DeprecationWarning, stacklevel=2)
        sys.modules[old] = import_module(new)
