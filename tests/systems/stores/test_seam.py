"""A new folder under `sim/systems/stores` adds a complete store, without an entry in any central list."""

import json
import sys
from annotationlib import Format, get_annotations
from collections.abc import Iterator
from pathlib import Path

import pytest

import sim
import sim.systems.stores
from sim.answer.findings.queues import QueueSummary
from sim.engine.measures import MEASURES
from sim.scenario import load_text
from sim.systems import roles
from sim.systems.base import REGISTRIES, STORES, System
from sim.systems.registries import Registry
from sim.systems.stores.kafka import Kafka
from sim.ui.cli import app
from tests.ui.cli.command import CachingRunner

PILE = '''
"""`pile`: a broker that confirms each message at once, and keeps it for ever."""

from dataclasses import dataclass, replace
from pathlib import Path

from sim.core.compiled.jit import CompilationUnit
from sim.kernel.state import codes
from sim.kernel.state.events import wake_task
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.messaging.completion import release_message_from_request
from sim.engine.measures import Measure, register
from sim.model.messaging import BrokerRules
from sim.model import Endpoint
from sim.model.steps.enqueue import Enqueue
from sim.systems.stores import BrokerStore

RULES = CompilationUnit("pile", Path(__file__).read_bytes())


@RULES.entry(*HOOK)
def rules(address, row, key, value, unused, what):
    S = state_at(address)
    if what == codes.PUBLISH:
        wake_task(S, S.message[row].task)
        release_message_from_request(S, row, 1)
    return 0


@dataclass(frozen=True)
class Heaps(BrokerRules):
    queues: dict

    def last_resorts(self):
        return self.queues

    def deliveries(self, queue, consumers):
        return []

    def lower(self, S, row, queues, key):
        S.broker[row].rules = RULES.address(rules)


@dataclass(frozen=True)
class Pile(BrokerStore):
    kind = "pile"
    traced_as = "pile"

    def services(self, scope):
        return (scope.servers(1, None),)

    def endpoints(self):
        return (Endpoint("all", (Enqueue(),)),)

    def serving(self, servers):
        return replace(super().serving(servers), broker=Heaps({"all": None}))


@register
class Piled(Measure):
    name, label, unit, better = "piled", "piled messages", "count", "less"

    def of_run(self, run, seen):
        return run.scope("endpoint", "log.all").total.offered

    def matters(self, seen, *, claimed):
        return True
'''
SHOP = """\
scenario: shop
run: {duration: 2s, warmup: 0s, replications: 1}
stores: {log: pile, jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{publish: log.all}, {publish: jobs.mail}]}
  mailer: {io: 5ms, consume: {jobs.mail: {}}}
traffic: {users: {to: api, arrivals: constant(10/s)}}
failures: {mailer dies: {at: 1.05s, crash: mailer-1, for: 300ms}}
"""


@pytest.fixture
def pile(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    (tmp_path / "pile").mkdir()
    (tmp_path / "pile" / "__init__.py").write_text(PILE)
    monkeypatch.setattr(sim.systems.stores, "__path__", [*sim.systems.stores.__path__, str(tmp_path)])
    sim.systems.stores.__loader__.exec_module(sim.systems.stores)  # finds the new folder
    yield
    del (
        sim.systems.stores.STORES["pile"],
        sys.modules["sim.systems.stores.pile"],
        vars(sim.systems.stores)["pile"],
        MEASURES["piled"],
    )


@pytest.mark.slow
@pytest.mark.usefixtures("pile")
def test_a_broker_of_another_kind_runs_beside_rabbitmq() -> None:
    listed = json.loads(CachingRunner().invoke(app, ["list", "stores", "--json"]).stdout)["stores"]
    assert any(entry["name"] == "pile" and "keeps it for ever" in entry["does"] for entry in listed)
    results = sim.run(load_text(SHOP, "shop.yaml"), workers=1)
    (run,) = results.runs
    sent = run.scope("source", "users").total.offered
    assert sent >= 19
    assert run.scope("done", "users").total.outcomes["ok"] == sent
    assert [run.scope("queue", name).attempts["deliveries"] for name in ("log.all", "jobs.mail")] == [0, sent]
    assert [measure.name for measure in results.extra_measures()] == ["piled"]
    assert results._measured("baseline")["piled"].value == sent


def test_stores_and_registries_share_only_their_base() -> None:
    assert issubclass(sim.systems.stores.Store, System) and issubclass(Registry, System)
    assert not issubclass(sim.systems.stores.Store, Registry)
    roles_of_etcd = {role for role in roles.ROLE_FLAGS if STORES["etcd"].has_role(role)}
    assert roles_of_etcd == {roles.Discovery, roles.Locks, roles.ReplicatedLog}


@pytest.mark.parametrize("role", roles.ROLE_FLAGS)
def test_each_built_in_system_provides_the_members_of_its_roles(role: type) -> None:
    members = [name for name in (*vars(role), *get_annotations(role, format=Format.STRING)) if not name.startswith("_")]
    kinds = [kind for kind in {**REGISTRIES, **STORES}.values() if kind.__module__.startswith("sim.")]
    with_role = [kind for kind in kinds if kind.has_role(role)]
    assert members and with_role
    assert [(kind.kind, name) for kind in with_role for name in members if not hasattr(kind, name)] == []


def test_kafka_describes_its_partitions() -> None:
    text = SHOP.replace("log: pile", "log: {kafka: {topics: {all: {partitions: 6, min_insync: 2}}}}")
    text = text.replace("consume: {", "consume: {log.all: {}, ")
    kafka = load_text(text, "shop.yaml").resolve("baseline").directories[0].settings
    assert isinstance(kafka, Kafka)
    assert kafka.partition_layouts() == {"all": roles.PartitionLayout(6, 3, 2)}


def test_the_answer_prints_declared_counters() -> None:
    counters = (
        (roles.BrokerCounter("splits", "splits", "split"), 1.0),
        (roles.BrokerCounter("purged", "purged", is_given_up=True), 3.0),
    )
    summary = QueueSummary("log.all", 1.0, 0.0, 0.0, given_up=5.0, redelivered=0.0, doubled=0.0, counters=counters)
    assert list(summary.counts.items()) == [("given up", 2.0), ("purged", 3.0), ("split", 1.0)]
