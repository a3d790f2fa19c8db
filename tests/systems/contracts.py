"""A small system around each registered store and registry, derived from its roles, for the contract tests."""

import json
from dataclasses import dataclass, field

from sim.engine import Simulation, simulate
from sim.scenario import load_text
from sim.systems.base import REGISTRIES, STORES

REPLICATED = {
    "redis": {"sentinel": {"replicas": 2}, "cluster": {"shards": 3, "replicas": 1}},
    "postgres": {"async": {"replicas": 2}, "sync": {"replicas": 2, "synchronous": "on"}, "sharded": {"shards": 2}},
    "cassandra": {"": {"members": 6}},
    "kafka": {"": {"brokers": 6, "topics": {"q": {"partitions": 12, "min_insync": 2}}}},
}
"""Settings that give a kind more replicas than its defaults. A kind that is not listed is tested with its defaults."""
LOCK = {"lock": {"store": "s", "key": "k", "wait": "1s", "lease": "10s", "steps": [{"cpu": "1ms"}]}}


@dataclass
class Subject:
    """A store or registry on the nodes `data` in zones a, b and c, with one traffic class for each operation."""

    name: str
    sections: dict
    operations: dict
    services: dict = field(default_factory=dict)

    def model(self, faults=(), *, start_s=0.0, end_s=60.0, seed=5):
        """Return the model with the given faults, measured from `start_s` to `end_s`."""
        endpoints = {name: [step] for name, step in self.operations.items()}
        users = {"from": {"zone": "x"}, "arrivals": "poisson(2/s)", "key": "uniform(1000)", "timeout": "3s"}
        tree = self.sections | {
            "run": {"duration": f"{end_s}s", "warmup": f"{start_s}s", "seed": seed},
            "nodes": {"data": {"count": 9, "zones": ["a", "b", "c"]}, "app": {"count": 2, "zones": ["x"]}},
            "defaults": {"calls": {"timeout": "1s"}},
            "services": {"api": {"nodes": "app", "instances": 2, "registry": "static", "endpoints": endpoints}}
            | self.services,
            "traffic": {name: users | {"to": f"api.{name}"} for name in self.operations},
            "failures": {f"fault {number}": fault for number, fault in enumerate(faults)},
        }
        return load_text(json.dumps(tree), "contract.yaml").resolve("baseline")

    @property
    def servers(self):
        name = next(iter(self.sections.get("stores") or self.sections["registry"]))
        return next(service.instances for service in self.model().services if service.name in (name, f"{name}-s1"))

    def success_shares(self, faults=(), **period):
        run = simulate(self.model(faults, **period))
        outcomes = {name: run.scope("source", name).cohort.outcomes for name in self.operations}
        assert all(sum(counts.values()) >= 5 for counts in outcomes.values())
        return {name: counts["ok"] / sum(counts.values()) for name, counts in outcomes.items()}

    def messages(self, **period):
        simulation = Simulation(self.model(**period), trace_messages=True)
        simulation.run()
        return simulation.cluster.messages.trace


def _store(name, kind, settings):
    sections = {"stores": {"s": {kind.kind: {"nodes": "data"} | settings}}}
    if kind.has_queues:
        consumer = {"worker": {"nodes": "app", "instances": 2, "cpu": "1ms", "consume": {"s.q": {}}}}
        return Subject(name, sections, {"publish": {"publish": "s.q"}}, consumer)
    operations = {endpoint.name: {"call": f"s.{endpoint.name}"} for endpoint in kind().endpoints()}
    return Subject(name, sections, operations | ({"lock": LOCK} if kind.has_locks else {}))


def _registry(name):
    backend = {"back": {"nodes": "data", "instances": 3, "cpu": "1ms"}}
    return Subject(f"{name} registry", {"registry": {name: {"nodes": "data"}}}, {"call": {"call": "back"}}, backend)


STORE_SUBJECTS = [
    _store(f"{name} {label}".strip(), kind, settings)
    for name, kind in sorted(STORES.items())
    for label, settings in REPLICATED.get(name, {"": {"queues": {"q": {}}} if kind.has_queues else {}}).items()
]
REGISTRY_SUBJECTS = [_registry(name) for name, kind in sorted(REGISTRIES.items()) if "nodes" in kind.parameters]
SUBJECTS = STORE_SUBJECTS + REGISTRY_SUBJECTS
