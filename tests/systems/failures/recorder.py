"""A fake cluster that only records the actions requested of it."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from sim.model import Fault, Model, Undo
from sim.scenario import load_text

SHOP = """
scenario: shop
nodes: {app: {count: 3, zones: [a, b, c], cores: 4}, db: {zones: [a], cores: 4, disk: {access: 1ms}, memory: 4GB}}
network: {across_zones: {latency: 1ms}, transport: tcp}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, memory: {base: 1GB}, steps: [{cpu: 1ms}, {disk: 4kB}]}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
failures:
"""
"""Three zones, with the data in the first."""


def model_with(*entries: str, base: str = SHOP) -> Model:
    """The shop, with entries of `failures` called f1, f2 …"""
    lines = "".join(f"  f{number}: {entry}\n" for number, entry in enumerate(entries, 1))
    return load_text(base + lines, "f.yaml").resolve("baseline")


class Recorder:
    """Stands in for `sim.engine.cluster.Cluster`. Of an act that is undone it writes `undo` before its words."""

    def __init__(self, model: Model | None = None) -> None:
        self.env = SimpleNamespace(tables=SimpleNamespace(model=model))
        self.acts: list[tuple[Any, ...]] = []

    def clock(self, node: str) -> SimpleNamespace:
        return SimpleNamespace(jump=lambda by_s: self.acts.append(("jump", node, by_s)))

    def __getattr__(self, act: str) -> Callable[..., Undo]:
        def record(*what: Any, **how: Any) -> Undo:
            named = [tuple(sorted(item)) if isinstance(item, frozenset) else item for item in what]
            done = (act, *named, *([how] if how else []))
            self.acts.append(done)
            return lambda: self.acts.append(("undo", *done))

        return record


def acts_of(fault: Fault, model: Model | None = None) -> tuple[list[tuple[Any, ...]], list[tuple[Any, ...]]]:
    """What a fault does when it strikes, and when it ends."""
    cluster = Recorder(model)
    undo = fault.start(cluster)
    begun = len(cluster.acts)
    undo()
    return cluster.acts[:begun], cluster.acts[begun:]
