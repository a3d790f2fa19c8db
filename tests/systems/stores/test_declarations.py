"""What a store or a registry declares to shared code agrees with what it creates and serves."""

import inspect
from dataclasses import dataclass

import pytest

import sim
from sim.data import Redis
from sim.model import Model
from sim.systems.base import REGISTRIES, STORES
from sim.systems.data.direct import DirectAccess
from sim.systems.data.value_store import value_stores
from sim.systems.stores import Store
from sim.systems.stores.redis.data.access import RedisAccess
from sim.ui.page.content.structure import build_structure

REQUIRED = {"kafka": {"topics": {"jobs": {}}}, "rabbitmq": {"queues": {"jobs": {}}}, "sqs": {"queues": {"jobs": {}}}}
OTHER_DEPLOYMENTS = [
    ("stores", "cassandra", {"coordinators": 2}),
    ("stores", "postgres", {"replicas": 0}),
    ("stores", "postgres", {"shards": 2}),
    ("stores", "redis", {"replicas": 1}),
    ("stores", "redis", {"replicas": 1, "sentinels": 0}),
    ("stores", "redis", {"replicas": 1, "shards": 3}),
    *(("registry", "dns", {"cache": cache}) for cache in ("node", "shared")),
]
"""The settings that change which services a kind creates."""
DEPLOYMENTS = [
    *(("stores", kind, REQUIRED.get(kind, {})) for kind, cls in STORES.items() if cls.__module__.startswith("sim.")),
    *(("registry", kind, {}) for kind, cls in REGISTRIES.items() if cls.__module__.startswith("sim.")),
    *OTHER_DEPLOYMENTS,
]
OWN_SERVICES = {"web": {"steps": [{"call": "db-admin"}]}, "db-admin": {"cpu": "1ms", "liveness_probe": {}}}


def resolved(**sections: object) -> Model:
    traffic = {"users": {"to": "web", "arrivals": "poisson(1/s)"}}
    scenario = {"run": {"duration": "10s"}, "services": OWN_SERVICES, "traffic": traffic} | sections
    return sim.load(scenario).resolve("baseline")


@pytest.mark.parametrize("section, kind, settings", DEPLOYMENTS, ids=str)
def test_each_added_service_is_declared(section: str, kind: str, settings: dict[str, object]) -> None:
    model = resolved(**{section: {"db": {kind: settings}} if section == "stores" else {kind: settings}})
    owners = *(one.settings for one in model.directories), *model.components
    declared = {service.name for owner in owners for service in owner._auxiliary_services()}
    added = {service.name for service in model.services} - OWN_SERVICES.keys()
    assert declared == added - {one.name for one in model.directories} == model.auxiliaries.keys()


def test_the_services_of_a_plugin_belong_to_its_store(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(STORES, "ledger", None)  # so that the registration is undone

    @dataclass(frozen=True)
    class Ledger(Store):
        kind = "ledger"

        def services(self, scope):
            return scope.servers(1, None), scope.servers(1, None, role="arbiter")

    auxiliaries = resolved(stores={"db": "ledger"}).auxiliaries
    assert {name for name, service in auxiliaries.items() if service.owner == "db"} == {"db-arbiter"}


def test_the_diagram_shows_each_auxiliary_service_under_its_own_store() -> None:
    columns = build_structure(resolved(stores={"db": "postgres", "db-archive": "postgres"})).columns
    helpers = {column.name: column.helpers for column in columns}
    assert (helpers["db"], helpers["db-archive"]) == (("db-dcs-1",), ("db-archive-dcs-1",))


@pytest.mark.parametrize("kind", value_stores())
def test_the_declared_endpoints_and_commands_exist(kind: str) -> None:
    store = value_stores()[kind]
    declared, access = store._value_endpoints, store._access_class()
    assert {declared.write, *declared.reads, *declared.commands} <= {one.name for one in store().endpoints()}
    assert {*declared.commands, *access.plain_commands} <= set(dir(getattr(sim.data, kind.capitalize())))
    assert store._has_compare_and_set == (access.cas is not DirectAccess.cas)
    assert not inspect.isabstract(access)


def test_the_client_of_redis_declares_each_command() -> None:
    assert len(RedisAccess.plain_commands) > 100 and set(RedisAccess.plain_commands) <= set(dir(Redis))
