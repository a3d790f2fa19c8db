"""Measures a hot row, optimistic updates and the queue behind a migration. Writes `data/postgres-locks.json`.

    python -m tests.validation.real.measure_postgres_locks /usr/lib/postgresql/15/bin

The file also keeps the forecast of `postgres-locks.yaml`, which is written before the server starts.
"""

import json
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import fmean
from subprocess import CalledProcessError
from tempfile import TemporaryDirectory

import sim
from sim.engine import simulate
from tests.validation.real.measure_postgres import PORT, SETTINGS, Machine

FOLDER = Path(__file__).parent
DATA = FOLDER / "data" / "postgres-locks.json"
SECONDS, READS_PER_S = 6, 20
BUY = """\\set id random(1, {rows})
BEGIN {isolation};
SELECT sold FROM seats WHERE id = :id {locking};
\\sleep 20 ms
UPDATE seats SET sold = sold + 1 WHERE id = :id;
COMMIT;
"""
BUYS = {
    "one_row": BUY.format(rows=1, isolation="", locking="FOR UPDATE"),
    "four_rows": BUY.format(rows=4, isolation="", locking="FOR UPDATE"),
    "optimistic": BUY.format(rows=4, isolation="ISOLATION LEVEL REPEATABLE READ", locking=""),
}
MIGRATIONS = {"migration": "0", "lock_timeout": "1s"}


def forecast() -> dict[str, dict[str, float]]:
    scenario = sim.load(FOLDER / "postgres-locks.yaml")
    found = {}
    for name in scenario.variants:
        scopes = [simulate(scenario.resolve(name), number).scope("source", "clients") for number in range(3)]
        if name in BUYS:
            found[name] = {"commits_per_s": fmean(scope.throughput_per_s for scope in scopes)}
        else:
            found[name] = {"mean_s": scopes[0].latency.mean_s, "max_s": scopes[0].latency.max_s}
    return found


def measure_buys(machine: Machine, script: str) -> dict[str, float]:
    (file := machine.folder / "buy.sql").write_text(script, "utf-8")
    report = machine.run("pgbench", "-p", PORT, "-n", "-M", "prepared", "-f", file, "-c", 8, "-T", SECONDS, "postgres")
    return {"commits_per_s": float(re.findall(r"^tps = ([\d.]+)", report, re.MULTILINE)[0])}


def measure_migration(machine: Machine, lock_timeout: str) -> dict[str, float]:
    """Send evenly spaced reads, each in its own session, and return their latencies as the server measures them."""
    start_s = time.monotonic() + 0.2

    def run_at(at_s: float, statements: str) -> str:
        time.sleep(max(start_s + at_s - time.monotonic(), 0.0))
        try:
            return machine.sql(statements)
        except CalledProcessError:  # the lock timeout
            return ""

    dump = "BEGIN; LOCK seats IN ACCESS SHARE MODE; SELECT pg_sleep(3); COMMIT"
    alter = f"SET lock_timeout = '{lock_timeout}'; BEGIN; ALTER TABLE seats ALTER sold SET DEFAULT 0; "
    read = "SELECT extract(epoch FROM clock_timestamp() - statement_timestamp()) FROM seats WHERE id = 1"
    with ThreadPoolExecutor(SECONDS * READS_PER_S + 2) as threads:
        threads.submit(run_at, 1.0, dump)
        threads.submit(run_at, 2.0, f"{alter} SELECT pg_sleep(0.5); COMMIT")
        reads = [threads.submit(run_at, (n + 0.5) / READS_PER_S, read) for n in range(SECONDS * READS_PER_S)]
        latencies_s = [float(one.result()) for one in reads]
    return {"mean_s": fmean(latencies_s), "max_s": max(latencies_s)}


def main() -> None:
    found: dict[str, object] = {"forecast": forecast()}
    DATA.write_text(json.dumps(found, indent=2) + "\n")
    with TemporaryDirectory(dir="/dev/shm") as name:
        machine = Machine(Path(sys.argv[1]), Path(name))
        machine.run("initdb", "-D", machine.folder / "primary", "-A", "trust", "-N")
        with (machine.folder / "primary" / "postgresql.conf").open("a") as file:
            file.write(SETTINGS)
        with machine.server("primary", PORT):
            found["version"] = machine.sql("SHOW server_version")
            machine.sql("CREATE TABLE seats (id int PRIMARY KEY, sold int)")
            machine.sql("INSERT INTO seats SELECT generate_series(1, 4), 0")
            measured = {variant: measure_buys(machine, script) for variant, script in BUYS.items()}
            measured |= {variant: measure_migration(machine, limit) for variant, limit in MIGRATIONS.items()}
    DATA.write_text(json.dumps(found | {"measured": measured}, indent=2) + "\n")


if __name__ == "__main__":
    main()
