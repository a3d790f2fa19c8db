"""Measures commits of a PostgreSQL server with a standby, against the number of clients. Writes `data/postgres.json`.

    micromamba create -p /tmp/pg -c conda-forge postgresql=17
    python tests/validation/real/measure_postgres.py /tmp/pg/bin

Both servers run on this machine, as the user `nobody`, with their files in memory. Their flushes take 10 ms: a library
that is loaded before the C library's replaces `fdatasync`, which makes the disk the same on every machine.
"""

import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

CLIENTS = (1, 2, 4, 8, 16)
MODES = {"off": ("local", ""), "remote_write": ("remote_write", "*"), "on": ("on", "*")}
"""By what dsim calls it: synchronous_commit, synchronous_standby_names."""
SECONDS, PORT = 2, 54017
SLOW_DISK = """
#include <unistd.h>
int fdatasync(int file) { usleep(10000); return 0; }
"""
SETTINGS = """
listen_addresses = ''
fsync = on
wal_sync_method = fdatasync
autovacuum = off
max_wal_size = 4GB
wal_keep_size = 1GB
"""


class Machine:
    """Where the servers run."""

    def __init__(self, programs: Path, folder: Path) -> None:
        self.programs, self.folder = programs, folder
        (folder / "slow.c").write_text(SLOW_DISK)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", folder / "slow.so", folder / "slow.c"], check=True)
        os.chmod(folder, 0o777)

    def environment(self, **others: str) -> dict[str, str]:
        return {"PATH": os.environ["PATH"], "PGHOST": str(self.folder), "PGUSER": "nobody", "LC_ALL": "C", **others}

    def run(self, program: str, *arguments: object) -> str:
        command = [str(self.programs / program), *map(str, arguments)]
        options = {"env": self.environment(), "user": "nobody", "cwd": self.folder}
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout

    def sql(self, text: str) -> str:
        return self.run("psql", "-p", PORT, "-d", "postgres", "-Atc", text).strip()

    @contextmanager
    def server(self, name: str, port: int) -> Iterator[None]:
        command = [str(self.programs / "postgres"), "-D", name, "-p", str(port), "-k", str(self.folder)]
        environment = self.environment(LD_PRELOAD=str(self.folder / "slow.so"))
        with (self.folder / f"{name}.log").open("w") as log:
            server = subprocess.Popen(command, env=environment, user="nobody", cwd=self.folder, stderr=log)
        try:
            while subprocess.run([self.programs / "pg_isready", "-q", "-h", self.folder, "-p", str(port)]).returncode:
                time.sleep(0.1)
            yield
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()


def measure(machine: Machine, clients: int) -> dict[str, float]:
    arguments = ("-p", PORT, "-n", "-M", "prepared", "-f", machine.folder / "write.sql", "-c", clients, "-T", SECONDS)
    said = machine.run("pgbench", *arguments, "postgres")
    found = {name: float(value) for name, value in re.findall(r"^(latency average|tps) = ([\d.]+)", said, re.M)}
    return {"clients": clients, "throughput_per_s": found["tps"], "latency_ms": found["latency average"]}


def main() -> None:
    with TemporaryDirectory(dir="/dev/shm") as name:
        machine = Machine(Path(sys.argv[1]), Path(name))
        machine.run("initdb", "-D", machine.folder / "primary", "-A", "trust", "-N")
        with (machine.folder / "primary" / "postgresql.conf").open("a") as file:
            file.write(SETTINGS)
        (machine.folder / "write.sql").write_text("INSERT INTO orders VALUES (1, 'a book');\n")
        found: dict[str, object] = {"flush_ms": 10}
        with machine.server("primary", PORT):
            found["version"] = machine.sql("SHOW server_version")
            machine.sql("CREATE TABLE orders (number int, what text)")
            machine.run("pg_basebackup", "-p", PORT, "-D", machine.folder / "standby", "-R", "-c", "fast")
            with machine.server("standby", PORT + 1):
                time.sleep(1.0)
                for mode, (commit, names) in MODES.items():
                    machine.sql(f"ALTER SYSTEM SET synchronous_commit = '{commit}'")
                    machine.sql(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
                    machine.sql("SELECT pg_reload_conf()")
                    time.sleep(0.3)
                    found[mode] = [measure(machine, clients) for clients in CLIENTS]
                    print(mode, found[mode], flush=True)
                machine.sql("ALTER SYSTEM SET synchronous_standby_names = ''")
                machine.sql("SELECT pg_reload_conf()")
        (Path(__file__).parent / "data" / "postgres.json").write_text(json.dumps(found, indent=2) + "\n")


if __name__ == "__main__":
    main()
