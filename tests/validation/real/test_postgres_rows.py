"""Interleaved transactions get the same rows and errors, and block alike, in dsim and in a real PostgreSQL.

DSIM_SEQUENCES sets the number of random schedules. DSIM_HERMITAGE names the file `postgres.md` of Martin Kleppmann's
Hermitage, whose schedules are then compared too.
"""

import asyncio
import os
import re
from pathlib import Path

import numpy as np
import pytest

from sim.data import DatabaseError
from tests.systems.data.programs import simulated
from tests.validation.real.servers import postgres_server

SCHEDULES = int(os.environ.get("DSIM_SEQUENCES", "50"))
SETUP = [(0, "insert into test (id, value) values (1, 10)"), (0, "insert into test (id, value) values (2, 20)")]
FORMS = (
    "select * from test where id = {k}",
    "select * from test where value > {v}",
    "select * from test where id = {k} for update",
    "select * from test order by id limit 1 for update skip locked",
    "update test set value = value + {v} where id = {k}",
    "update test set value = {v} where id = {k}",
    "update test set value = value + 7 where value < {v}",
    "delete from test where id = {k}",
    "insert into test (id, value) values ({n}, {v})",
    "insert into test (id, value) values ({k}, {v}) on conflict do nothing",
    "insert into test (id, value) values ({k}, {v}) on conflict (id) do update set value = excluded.value",
)


class Real:
    def __init__(self, connections):
        self.admin, *self.clients = connections

    async def reset(self, level):
        await self.admin.execute("drop table if exists test; create table test (id int primary key, value int)")
        for client in self.clients:
            await client.execute(f"set deadlock_timeout = '5ms'; set default_transaction_isolation = '{level}'")
            await client.commit()

    async def run(self, number, text):
        import psycopg

        try:
            if text in ("commit", "rollback"):
                return await getattr(self.clients[number], text)()
            cursor = await self.clients[number].execute(text)
            return sorted(await cursor.fetchall()) if text.startswith("select") else cursor.rowcount
        except psycopg.Error as error:
            return error.sqlstate

    async def settle(self, running):
        """Wait until each statement has ended, or waits for a lock without a deadlock."""
        quiet = 0
        while quiet < 2 and (await asyncio.wait(running.values(), timeout=0.01))[1]:
            pids = [self.clients[number].info.backend_pid for number, task in running.items() if not task.done()]
            query = await self.admin.execute("select pid, pg_blocking_pids(pid) from unnest(%s::int[]) pid", [pids])
            waits = dict(await query.fetchall())
            while free := [pid for pid, others in waits.items() if others and not waits.keys() & others]:
                del waits[free[0]]
            quiet = 0 if waits else quiet + 1


class Simulated:
    def __init__(self, db):
        self.db, self.open = db, {}

    async def reset(self, level):
        self.level = level
        await self.db.delete("test", ...)

    async def run(self, number, text):
        if number not in self.open:
            self.open[number] = await self.db.transaction(self.level).__aenter__()
        try:
            if text in ("commit", "rollback"):
                return await self.open.pop(number).__aexit__(None if text == "commit" else Exception)
            return await run_sql(self.open[number], text)
        except DatabaseError as error:
            return error.sqlstate

    async def settle(self, running):
        await asyncio.sleep(0.05)


async def run_sql(transaction, text):
    """Make the call that stands for one of the few forms of SQL in these schedules."""
    if text.startswith("insert"):
        row = dict(zip(("id", "value"), map(int, re.findall(r"\d+", text)), strict=True))
        if "do update" in text:
            return await transaction.put("test", row["id"], row) or 1
        return int(await transaction.insert("test", row["id"], row, if_absent="do nothing" in text))
    condition = text.partition(" where ")[2].removesuffix(" for update").replace("=", "==") or "True"
    key = int(condition[6:]) if condition.startswith("id == ") else ...

    def where(row):
        return eval(condition, {}, row)

    if text.startswith("update"):
        value = text.partition(" = ")[2].partition(" where ")[0]
        return len(await transaction.update("test", key, lambda row: {"value": eval(value, {}, row)}, where=where))
    if text.startswith("delete"):
        return len(await transaction.delete("test", key, where=where))
    locks = {"for_update": "for update" in text, "skip_locked": "skip locked" in text}
    if key is ...:
        rows = (await transaction.scan("test", where, limit=1 if "limit" in text else None, **locks)).values()
    else:
        rows = filter(None, [await transaction.get("test", key, **locks)])
    return [(row["id"], row["value"]) for row in rows]


async def play(engine, level, schedule):
    """Return what each transaction saw, and the final table. A blocked transaction's later statements wait."""
    await engine.reset(level)
    todo, running, traces = [*SETUP, (0, "commit"), *schedule, *((n, "rollback") for n in range(3))], {}, ([], [], [])
    while step := next((step for step in todo if step[0] not in running), None):
        todo.remove(step)
        running[step[0]] = asyncio.create_task(engine.run(*step))
        await engine.settle(running)
        traces[step[0]].append(step[1] if running[step[0]].done() else f"{step[1]} blocks")
        for number in [number for number, task in running.items() if task.done()]:
            traces[number].append(result := running.pop(number).result())
            if isinstance(result, str):
                todo = [(number, "rollback"), *(other for other in todo if other[0] != number)]
    return traces, await engine.run(0, "select * from test"), await engine.run(0, "commit")


@pytest.fixture(scope="module")
def address():
    with postgres_server() as found:
        yield found


def on_both(address, cases):
    """Return the pairs of dsim's and PostgreSQL's outcome of each (level, schedule)."""
    from psycopg import AsyncConnection

    async def play_all(engine):
        return [await play(engine, *case) for case in cases]

    async def real():
        connections = [
            await AsyncConnection.connect(address, autocommit=n == 0, prepare_threshold=None) for n in range(4)
        ]
        try:
            return await play_all(Real(connections))
        finally:
            await asyncio.gather(*(connection.close() for connection in connections))

    stores = {"db": {"postgres": {"replicas": 0, "deadlock_timeout": "5ms"}}}
    own, _ = simulated(lambda process: play_all(Simulated(process.postgres("db"))), stores, 2 * len(cases))
    return list(zip(own, asyncio.run(real()), strict=True))


def random_schedule(seed):
    rng = np.random.default_rng(seed)
    turns = rng.permutation(4 * [0, 1, 2]).tolist()
    texts = [rng.choice(FORMS).format(k=rng.integers(1, 4), n=rng.integers(3, 5), v=rng.integers(5, 26)) for _ in turns]
    return [(turn, texts[at] if turn in turns[at + 1 :] else "commit") for at, turn in enumerate(turns)]


@pytest.mark.slow
@pytest.mark.parametrize("level, share", [("read committed", 0.98), ("repeatable read", 0.98), ("serializable", 0.85)])
def test_random_schedules(address, level, share):
    """Waiters for one row race in the real server, so the margin is that of a sample."""
    pairs = on_both(address, [(level, random_schedule(seed)) for seed in range(SCHEDULES)])
    different = [pair for pair in pairs if pair[0] != pair[1]]
    aborts = [str(side).count("40001") for side in zip(*pairs, strict=True)]
    print(f"{level}: {len(different)} of {SCHEDULES} differ; serialization failures in dsim and PostgreSQL: {aborts}")
    print(*(f"{own}\n{real}" for own, real in different), sep="\n\n")
    assert len(different) <= SCHEDULES * (1 - share) + 3 * (SCHEDULES * share * (1 - share)) ** 0.5, different[0]
    assert sum("blocks" in str(pair) for pair in pairs) > SCHEDULES / 4


@pytest.mark.slow
def test_a_row_that_was_deleted_and_inserted_again_cannot_be_locked_at_repeatable_read(address):
    snapshot = [(0, "select * from test where id = 1")]
    replacement = [(1, "delete from test where id = 1"), (1, "commit")]
    replacement += [(2, "insert into test (id, value) values (1, 11)"), (2, "commit")]
    holder = [(1, "update test set value = 12 where id = 1")]
    locking = ["select * from test where id = 1 for update", FORMS[3]]
    cases = [("repeatable read", [*snapshot, *replacement, *holder, (0, text)]) for text in locking]
    for own, real in on_both(address, cases):
        assert own == real and "40001" in str(real)


@pytest.mark.skipif("DSIM_HERMITAGE" not in os.environ, reason="needs Hermitage's postgres.md")
def test_hermitage(address):
    cases = []
    for block in re.findall(r"```sql\n(begin.*?)```", Path(os.environ["DSIM_HERMITAGE"]).read_text("utf-8"), re.S):
        lines = re.findall(r"^(?!begin)(.*?);\s*-- T(\d)", block.replace("abort;", "rollback;"), re.M)
        cases.append((re.search("level (.*?);", block)[1], [(int(number) - 1, text) for text, number in lines]))
    assert len(cases) == 20 and not [pair for pair in on_both(address, cases) if pair[0] != pair[1]]
