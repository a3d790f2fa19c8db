"""Cases for the initial data of stores, and for their limits on the data of processes."""

import re

import sim
from tests.scenario.language.inert_cases import case


class TableUser(sim.Process):
    async def main(self, key):
        rows = await self.postgres("sql").scan("t")
        await self.cpu(sum(row["n"] for row in rows.values()) * 1e-3)
        await self.postgres("sql").put("t", key + 10, {"n": 0})


TABLES = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s, window: 500ms}
stores: {sql: {postgres: {replicas: 0, tables: {t: {rows: 1, columns: {n: 1}}}}}}
services: {api: {process: table_user}}
traffic: {users: {to: api, arrivals: poisson(20/s)}}
"""
AT = "stores.sql.postgres.tables"
CASES = {
    "Postgres.tables": case(TABLES, AT, "{t: {rows: 3, columns: {n: 2}}}"),
    "Table.rows": case(TABLES, f"{AT}.t.rows", "2"),
    "Table.columns": case(TABLES, f"{AT}.t.columns", "{n: 5}"),
    "Table.unique": case(TABLES, f"{AT}.t.unique", "[n]"),
}


class ValueUser(sim.Process):
    async def main(self):
        await self.cpu(1e-3 if await self.call("db", "get", "t") else 0.0)


class RowUser(sim.Process):
    async def main(self):
        await self.cpu(1e-3 if await self.call("db", "get", "t", "a") else 0.0)


for owner in ("RedisCache", "Memcached", "Etcd", "Consul", "Postgres", "Cassandra"):
    kind = owner.removesuffix("Cache").lower()
    user, value = ("row_user", "{a: {n: 1}}") if kind in ("postgres", "cassandra") else ("value_user", "1")
    text = re.sub("stores: .*", f"stores: {{db: {{{kind}: {{}}}}}}", TABLES).replace("table_user", user)
    CASES[f"{owner}.data"] = case(text, f"stores.db.{kind}.data", f"{{t: {value}}}")
CASES["ConsensusRegistry.data"] = CASES["Etcd.data"]


class LongMessageSender(sim.Process):
    async def main(self):
        await self.call("bus", "jobs", "x" * 2000)


for owner, broker, path in (
    ("Rabbitmq", "rabbitmq: {queues: {jobs: {}}}", "rabbitmq"),
    ("Topic", "kafka: {topics: {jobs: {}}}", "kafka.topics.jobs"),
):
    text = re.sub("stores: .*", f"stores: {{bus: {{{broker}}}}}", TABLES)
    text = text.replace("table_user}", "long_message_sender}, worker: {io: 1ms, consume: {bus.jobs: {}}}")
    CASES[f"{owner}.max_message_size"] = case(text, f"stores.bus.{path}.max_message_size", "1kB")
