"""Stores start with their `data`, and the event log shows the values at every replica."""

import asyncio
import re
from decimal import Decimal

import pytest

import sim
from sim.engine import Simulation
from sim.engine.inspection.event_log import record_events
from sim.scenario import load_text
from sim.scenario.editing.editing import edited_scenario
from sim.scenario.yaml.reader import parse_yaml_value
from tests.systems.data.programs import STORE_ENDPOINTS, simulated
from tests.systems.data.test_plain_calls import STORES


def store(kind, settings, values):
    rows = {"key_value": {key: {"value": value} for key, value in values.items()}}
    return {"db": {kind: settings | {"data": rows if kind in ("postgres", "cassandra") else values}}}


@pytest.mark.parametrize("kind, settings", STORES, ids=str)
def test_the_first_reads_find_the_data(kind, settings):
    def program(process):
        return asyncio.gather(*(process.call("db", STORE_ENDPOINTS[kind][1], key) for key in range(21)))

    assert simulated(program, store(kind, settings, {"{0..19}": "a", 0: "b"}), 1)[0] == ["b", *"a" * 19, None]


@pytest.mark.parametrize("settings", [{}, {"replicas": 1, "down_after": "0.5s"}], ids=str)
def test_only_a_replica_saves_the_data_of_redis_from_a_crash(settings):
    async def program(process):
        await asyncio.sleep(4.5)
        return await process.redis("db").hgetall("user"), await process.redis("db").lpop("jobs")

    stores, crash = store("redis", settings, {"user": {"age": 3}, "jobs": [1]}), {"crash": "db-1", "for": "4s"}
    found, _ = simulated(program, stores, 5, failures={"f": crash | {"at": "0s"}})
    assert found == (({"age": "3"}, "1") if settings else ({}, None))


SPELLINGS = ["1.10", "1e3", "01234", "+49", "1_000", "-0", ".5", "1.", ".inf", "1e999", "0.12345678901234567890", "7"]


class DataReader(sim.Process):
    async def on_start(self):
        raise sim.DsimError(f"read {[await self.call('db', 'get', key) for key in range(len(SPELLINGS))]}")


@pytest.mark.parametrize("kind", ["redis", "memcached@1.6", "etcd", "consul"])
@pytest.mark.parametrize(
    "template",
    [
        "stores: {db: {KIND: {data: DATA}}}",
        "x-data: &data DATA\nstores: {db: {KIND: {data: {<<: *data}}}}",
        "stores: {db: KIND}\nvariants: {filled: {stores: {db: {KIND: {data: DATA}}}}}",
    ],
    ids=["direct", "anchor", "variant"],
)
def test_a_store_of_strings_keeps_numbers_as_they_are_typed(kind, template):
    data = "{" + ", ".join(f"{key}: {text}" for key, text in enumerate(SPELLINGS)) + "}"
    text = "scenario: s\nrun: {duration: 1s}\nservices: {app: {process: data_reader}}\n" + template
    scenario = load_text(text.replace("KIND", kind).replace("DATA", data), "s.yaml")
    with pytest.raises(sim.DsimError, match=re.escape(f"read {SPELLINGS}")):
        Simulation(scenario.resolve("filled" if "variants" in text else "baseline")).run()


def test_only_stores_of_strings_take_a_number_for_text():
    text = "{a: {postgres: {data: {t: {k: &row {price: 1.10}}}}}, b: {redis: {data: {k: *row, jobs: [1.10]}}}}"
    stores, _ = parse_yaml_value(text, "s.yaml", path=("stores",))
    assert type(stores["a"]["postgres"]["data"]["t"]["k"]["price"]) is float
    assert stores["b"]["redis"]["data"] == {"k": {"price": "1.10"}, "jobs": ["1.10"]}


def test_an_override_keeps_its_spelling_when_it_is_written_into_the_file():
    text = "scenario: s\nservices: {app: {process: data_reader}}\nstores: {db: {etcd: {data: {a: 1.10}}}}"
    edited, _ = edited_scenario(load_text(text, "s.yaml"), "baseline", {"stores.db.etcd.data.b": "2.50"})
    assert edited.resolve("baseline").directories[0].settings.data == {"a": "1.10", "b": "2.50"}


def test_a_decimal_keeps_its_digits():
    stores = store("etcd", {}, {"price": Decimal("19.90")})
    assert simulated(lambda process: process.call("db", "get", "price"), stores, 1)[0] == "19.90"


def test_initial_keys_have_versions_also_in_a_registry():
    async def program(process):
        consul = process.consul("db")
        index, _ = await consul.get("a")
        return [await consul.put("a", 2, cas=cas) for cas in (0, index, index)], (await process.etcd().get("a")).version

    found, _ = simulated(program, store("consul", {}, {"a": 1}), 1, registry={"etcd": {"data": {"a": 1}}})
    assert found == ([False, True, False], 1)


@pytest.mark.parametrize(
    "kind, settings, text",
    [
        ("etcd", {"data": {"a": [1]}}, "data.a: .* must be text or a number"),
        ("redis", {"data": {"{9..1}": 1}}, "one range"),
        ("cassandra", {"data": {"t": 1}}, "must be a mapping"),
        ("postgres", {"data": {"t": {"a": 1}}}, "a row's columns"),
        ("postgres", {"data": {"t": {"{0..1}": {"n": 1}}}, "tables": {"t": {"unique": ["n"]}}}, "unique column"),
        *((one, {"memory": "2MiB", "data": {"{0..999}": "x" * 4000}}, "not fit") for one in ("redis", "memcached")),
    ],
)
def test_bad_data_is_refused(kind, settings, text):
    with pytest.raises(sim.DsimError, match=text):
        simulated(lambda process: asyncio.sleep(0), {"db": {kind: settings}}, 1)


@pytest.mark.parametrize("kind", sorted(STORE_ENDPOINTS.keys() - {"memcached"}))
def test_each_replica_shows_its_own_values(kind):
    class Writer(sim.Process):
        async def on_start(self):
            await asyncio.sleep(0.2)
            await self.call("db-1", STORE_ENDPOINTS[kind][0], "a", "new")

    replicas, leader = {"replicas": 2}, {"leader": "db-1"}
    own = {"redis": replicas, "postgres": replicas, "etcd": leader, "consul": leader}
    scenario = {
        "run": {"duration": "1s"},
        "nodes": {"data": {"count": 3, "zones": ["a", "b", "c"]}, "apps": {"count": 1, "zones": ["a"]}},
        "stores": store(kind, {"nodes": "data"} | own.get(kind, {}), {"a": "old"}),
        "services": {"app": {"process": Writer, "nodes": "apps"}},
        "failures": {"f": {"at": "0.1s", "partition": [{"zone": "c"}, {"zone": ["a", "b"]}]}},
    }
    events = record_events(sim.load(scenario).resolve("baseline"), 0, [(0, 1)], detailed=True)
    shown = {event.place: str(event.state) for event in events if event.topic == "db.values"}
    assert ["new" in shown[f"db-{n}"] for n in (1, 2, 3)] == [True, True, False] and "old" in shown["db-3"]
