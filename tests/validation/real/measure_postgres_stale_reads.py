"""Measures the reads at a standby that miss their client's own write. Writes `data/postgres-stale-reads.json`.

    python -m tests.validation.real.measure_postgres_stale_reads /usr/lib/postgresql/15/bin

The file also keeps the forecast of `postgres-stale-reads.yaml`, which is written before the servers start.
"""

import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

import sim
from tests.validation.real.measure_postgres import PORT, SETTINGS, Machine

FOLDER = Path(__file__).parent
DATA = FOLDER / "data" / "postgres-stale-reads.json"
SECONDS, CLIENTS, STANDBY_PORT = 12, 8, PORT + 1
VARIANTS = {"delayed": ("100ms", "", 0.2), "undelayed": ("0", "", 0.04), "remote_apply": ("100ms", "*", 0.2)}
"""For each variant: recovery_min_apply_delay, synchronous_standby_names, and the longest wait before the read in s."""


def forecast() -> dict[str, float]:
    results = sim.run(sim.load(FOLDER / "postgres-stale-reads.yaml"), replications=5, workers=1)
    return {name: results._measured(name)["stale_read_share"].value for name in VARIANTS}


@contextmanager
def session(machine: Machine, port: int) -> Iterator[Callable[[str], str]]:
    """Yield a function that runs a statement with one row of output on one open connection."""
    command = [machine.programs / "psql", "-p", str(port), "-d", "postgres", "-XAtq", "-v", "ON_ERROR_STOP=1"]
    options = {"env": machine.environment(), "user": "nobody", "cwd": machine.folder, "text": True, "bufsize": 1}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **options) as psql:

        def query(statement: str) -> str:
            psql.stdin.write(f"{statement};\n")
            return psql.stdout.readline().strip()

        yield query


def run_client(machine: Machine, longest_wait_s: float, client: int) -> list[bool]:
    """Write the client's row, wait, and read it at the standby. Return for each read whether it was stale."""
    random, is_stale = np.random.default_rng(client), []
    with session(machine, PORT) as primary, session(machine, STANDBY_PORT) as standby:
        standby("SELECT 1")
        end_s = time.monotonic() + SECONDS
        while time.monotonic() < end_s:
            written = int(primary(f"UPDATE orders SET version = version + 1 WHERE id = {client} RETURNING version"))
            time.sleep(random.uniform(0.0, longest_wait_s))
            is_stale.append(int(standby(f"SELECT version FROM orders WHERE id = {client}")) < written)
    return is_stale


def measure(machine: Machine, apply_delay: str, standby_names: str, longest_wait_s: float) -> dict[str, float]:
    for port, name, value in (
        (STANDBY_PORT, "recovery_min_apply_delay", apply_delay),
        (PORT, "synchronous_standby_names", standby_names),
    ):
        for statement in (f"ALTER SYSTEM SET {name} = '{value}'", "SELECT pg_reload_conf()"):
            machine.run("psql", "-p", port, "-d", "postgres", "-Atc", statement)
    time.sleep(0.5)
    with ThreadPoolExecutor(CLIENTS) as threads:
        is_stale = np.concatenate(list(threads.map(partial(run_client, machine, longest_wait_s), range(CLIENTS))))
    return {"reads": len(is_stale), "stale_share": float(is_stale.mean())}


def main() -> None:
    found: dict[str, object] = {"forecast": forecast()}
    DATA.write_text(json.dumps(found, indent=2) + "\n")
    with TemporaryDirectory(dir="/dev/shm") as name:
        machine = Machine(Path(sys.argv[1]), Path(name))
        machine.run("initdb", "-D", machine.folder / "primary", "-A", "trust", "-N")
        with (machine.folder / "primary" / "postgresql.conf").open("a") as file:
            file.write(f"{SETTINGS}synchronous_commit = remote_apply\n")  # local while no standby is named
        with machine.server("primary", PORT):
            found["version"] = machine.sql("SHOW server_version")
            machine.sql("CREATE TABLE orders (id int PRIMARY KEY, version int)")
            machine.sql(f"INSERT INTO orders SELECT generate_series(0, {CLIENTS - 1}), 0")
            machine.run("pg_basebackup", "-p", PORT, "-D", machine.folder / "standby", "-R", "-c", "fast")
            with machine.server("standby", STANDBY_PORT):
                measured = {variant: measure(machine, *settings) for variant, settings in VARIANTS.items()}
    DATA.write_text(json.dumps(found | {"measured": measured}, indent=2) + "\n")


if __name__ == "__main__":
    main()
