"""Counts the double charges of a small service on PostgreSQL whose clients time out and retry.

    python -m tests.validation.real.measure_duplicates                               # writes the forecast
    python -m tests.validation.real.measure_duplicates /usr/lib/postgresql/15/bin    # measures; needs asyncpg

Both write `data/duplicates.json`. The service has a pool of ten connections, and `duplicates.yaml` is its model.
"""

import asyncio
import json
import sys
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

import sim
from sim.engine import simulate
from sim.engine.observed.effects import effect_totals
from tests.validation.real.measure_postgres import PORT, SETTINGS, Machine

FOLDER = Path(__file__).parent
DATA = FOLDER / "data" / "duplicates.json"
REQUESTS, RATE_PER_S, WORK_S, TIMEOUT_S, BACKOFF_S, ATTEMPTS, POOL = 5400, 90, 0.04, 0.08, 0.01, 3, 10
IS_NEW = {
    "no_key": "SELECT $1::int >= 0",
    "check_first": "SELECT NOT EXISTS (SELECT FROM charges WHERE request = $1)",
    "unique_key": "INSERT INTO keys VALUES ($1) ON CONFLICT DO NOTHING RETURNING true",
}


def forecast(variant: str) -> dict[str, float]:
    model = sim.load(FOLDER / "duplicates.yaml").resolve(variant)
    runs = [simulate(model, number) for number in range(10)]
    total, attempts = effect_totals(runs)["charge"], sum(run.scope("service", "pay").total.offered for run in runs)
    return {"duplicates": total.duplicates / total.requests, "attempts": attempts / total.requests}


async def send(port: int, request: int, after_s: float) -> int:
    """Send one request, and return its number of attempts."""
    await asyncio.sleep(after_s)
    for attempt in range(1, ATTEMPTS + 1):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        writer.write(b"%d\n" % request)
        try:
            with suppress(TimeoutError):
                await asyncio.wait_for(reader.readline(), TIMEOUT_S)
                return attempt
        finally:
            writer.close()
        await asyncio.sleep(BACKOFF_S)
    return ATTEMPTS


async def measure(machine: Machine, variant: str, random: np.random.Generator) -> dict[str, float]:
    import asyncpg

    async def charge(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request = int(await reader.readline())
        async with pool.acquire() as session, session.transaction():
            if await session.fetchval(IS_NEW[variant], request):
                await session.execute("SELECT pg_sleep($1)", random.exponential(WORK_S))
                await session.execute("INSERT INTO charges VALUES ($1)", request)
        writer.write(b"ok\n")
        writer.close()

    machine.sql("TRUNCATE charges, keys")
    address = {"host": str(machine.folder), "port": PORT, "user": "nobody", "database": "postgres"}
    async with (
        asyncpg.create_pool(min_size=POOL, max_size=POOL, **address) as pool,
        await asyncio.start_server(charge, "127.0.0.1", 0) as server,
    ):
        port, times_s = server.sockets[0].getsockname()[1], 1 + random.exponential(1 / RATE_PER_S, REQUESTS).cumsum()
        attempts = await asyncio.gather(*(send(port, request, at_s) for request, at_s in enumerate(times_s)))
        await asyncio.sleep(1.0)
    duplicates = int(machine.sql("SELECT count(*) - count(DISTINCT request) FROM charges"))
    return {"duplicates": duplicates / REQUESTS, "attempts": sum(attempts) / REQUESTS}


def main() -> None:
    if len(sys.argv) == 1:
        DATA.write_text(json.dumps({"forecast": {name: forecast(name) for name in IS_NEW}}, indent=2) + "\n")
        return
    found, random = json.loads(DATA.read_text("utf-8")), np.random.default_rng(1)
    with TemporaryDirectory(dir="/dev/shm") as name:
        machine = Machine(Path(sys.argv[1]), Path(name))
        machine.run("initdb", "-D", machine.folder / "primary", "-A", "trust", "-N")
        with (machine.folder / "primary" / "postgresql.conf").open("a") as file:
            file.write(f"{SETTINGS}fsync = off\n")
        with machine.server("primary", PORT):
            machine.sql("CREATE TABLE charges (request int); CREATE INDEX ON charges (request)")
            machine.sql("CREATE TABLE keys (request int PRIMARY KEY)")
            found["version"] = machine.sql("SHOW server_version")
            found["measured"] = {variant: asyncio.run(measure(machine, variant, random)) for variant in IS_NEW}
    DATA.write_text(json.dumps(found, indent=2) + "\n")


if __name__ == "__main__":
    main()
