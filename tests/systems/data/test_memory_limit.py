"""The data of all stores together has a memory limit."""

import asyncio
from contextlib import suppress

import pytest

import sim
from sim.model.forms.initial_data import TABLE_KINDS
from sim.systems.base import STORES
from tests.systems.data.programs import STORE_ENDPOINTS, run_once, simulated
from tests.systems.data.test_queues import BROKERS

VALUE_BYTES, VALUES_AT_LIMIT = 2**16, 64
KINDS = ["postgres", "etcd", "consul", "cassandra", "memcached", *BROKERS]


@pytest.fixture(autouse=True)
def small_limit(monkeypatch):
    monkeypatch.setattr("sim.engine.processes.store_memory.LIMIT_BYTES", VALUES_AT_LIMIT * VALUE_BYTES)


def write(kinds, keys, written):
    """Write each key to each store, and hide all exceptions. The brokers' consumer never finishes a message."""

    class Writer(sim.Process):
        async def on_start(self):
            for key, kind in ((key, kind) for key in keys for kind in kinds):
                where = ("jobs",) if kind in BROKERS else (STORE_ENDPOINTS[kind][0], key)
                with suppress(Exception):
                    await self.call(kind, *where, str(len(written)).ljust(VALUE_BYTES))
                    written.append(key)

    services = {f"{kind}-worker": {"io": "9s", "consume": {f"{kind}.jobs": {}}} for kind in kinds if kind in BROKERS}
    stores = {kind: {kind: BROKERS.get(kind, {})} for kind in kinds}
    run_once({"run": {"duration": "5s"}, "stores": stores, "services": services | {"app": {"process": Writer}}})


@pytest.mark.parametrize("kinds", [[kind] for kind in KINDS] + [KINDS], ids="+".join)
def test_a_writer_is_stopped_near_the_limit(kinds):
    with pytest.raises(sim.DsimError, match="limit for all stores together is 4 MiB"):
        write(kinds, range(200), written := [])
    assert 0.9 < len(written) / VALUES_AT_LIMIT < 1.15


@pytest.mark.parametrize("kind", ["etcd", "consul"])
def test_the_history_of_one_key_counts(kind):
    with pytest.raises(sim.DsimError, match=f"MiB are in {kind}"):
        write([kind], ["a"] * 200, [])


@pytest.mark.parametrize("kind", ["postgres", "memcached"])
def test_replaced_values_do_not_count(kind):
    write([kind], ["a"] * 200, written := [])
    assert len(written) == 200


def test_rows_that_one_statement_computes_count():
    def program(process):
        return process.postgres("db").update("t", ..., lambda row: {"numbers": list(range(2000))})

    with pytest.raises(sim.DsimError, match="MiB are in db"):
        simulated(program, {"db": {"postgres": {"tables": {"t": {"rows": 200}}}}}, 1)


def test_initial_data_counts():
    stores = {"db": {"cassandra": {"data": {"t": {"{0..999}": "x" * 9000}}}}}
    with pytest.raises(sim.DsimError, match="MiB are in db"):
        simulated(lambda process: asyncio.sleep(0), stores, 1)


WITH_DATA = [kind for kind, store in STORES.items() if "data" in store.parameters]


class Unused(sim.Process):
    async def on_start(self):
        pass


def with_values(kind, key, value):
    is_table = STORES[kind].parameters["data"].kind in TABLE_KINDS
    return {kind: {"data": {"t": {key: {"text": value}}} if is_table else {key: value}}}


def load(stores):
    return sim.load({"stores": stores, "services": {"app": {"process": Unused}}})


@pytest.mark.parametrize("kind", WITH_DATA)
@pytest.mark.parametrize(
    "key, value", [("{0..2999}", "x" * 600), ("x" * 600 + "{0..2999}", "1")], ids=["values", "keys"]
)
def test_the_initial_data_of_all_stores_is_added_up_before_it_exists(kind, key, value):
    load({"a": with_values(kind, key, value)})
    with pytest.raises(sim.DsimError, match=r"the initial data takes about .* together is 4 MiB"):
        load({name: with_values(kind, key, value) for name in "ab"})


def test_declared_rows_count_once_for_all_shards():
    load({"db": {"postgres": {"shards": 4, "tables": {"a": {"rows": 10_000}}}}})
    with pytest.raises(sim.DsimError, match="MiB are in db"):
        load({"db": {"postgres": {"tables": {name: {"rows": 10_000} for name in "ab"}}}})
