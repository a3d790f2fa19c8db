"""Measures real memcached servers: their chunks, how many answers fit, and their hits on the keys of `memcached.yaml`.

    python -m tests.validation.real.measure_memcached /path/to/memcached

Writes `data/memcached.json`. It takes two minutes. If requests are more than a second late, the machine is too busy.
"""

import getpass
import json
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pandas as pd

from sim.engine import simulate
from sim.scenario import load

FOLDER = Path(__file__).parent
PER_S, VALUE_BYTES = 1000, 500
GROWTHS = (1.25, 1.08, 2.0)
SIZES = (100, 1113, 1114, 20_000, 400_000, 600_000, 1_000_000)
"""Of answers, in bytes. 1,113 is the most that a chunk of 1,184 takes."""
CACHES = ((2, 0), (3, 0), (5, 0), (2, 10))
"""MiB, and seconds that answers live; 0: for ever."""


class Server:
    """A connection to a server, whose messages at its start are in `log`."""

    def __init__(self, path: Path, log: Path) -> None:
        self.socket, self.log = socket.socket(socket.AF_UNIX), log
        for _ in range(100):
            time.sleep(0.05)
            if self.socket.connect_ex(str(path)) == 0:
                break
        self.replies = self.socket.makefile("rb")

    def set(self, key: int, size: int, ttl_s: int = 0) -> bool:
        self.socket.sendall(b"set item:%07d 0 %d %d\r\n%s\r\n" % (key, ttl_s, size, b"x" * size))
        return self.replies.readline() == b"STORED\r\n"

    def ask(self, command: bytes) -> list[bytes]:
        self.socket.sendall(command + b"\r\n")
        return list(iter(self.replies.readline, b"END\r\n"))

    def stat(self, name: str) -> str:
        return dict(line.decode().split()[1:] for line in self.ask(b"stats"))[name]


@contextmanager
def started(binary: str, *options: str) -> Iterator[Server]:
    with TemporaryDirectory() as folder:
        path, log = Path(folder) / "socket", Path(folder) / "log"
        with log.open("w") as messages:
            process = subprocess.Popen([binary, "-u", getpass.getuser(), "-s", str(path), *options], stderr=messages)
        try:
            yield Server(path, log)
        finally:
            process.kill()
            process.wait()


def chunks(binary: str, growth: float) -> list[int]:
    with started(binary, "-vv", "-f", str(growth)) as server:
        return [int(size) for size in re.findall(r"chunk size +(\d+)", server.log.read_text("utf-8"))]


def fitting(binary: str, *sizes: int, megabytes: int = 16) -> dict[str, Any]:
    """Items that a server holds after it was given twice its memory of each size, one size after the other."""
    with started(binary, "-m", str(megabytes)) as server:
        for number, size in enumerate(sizes):
            for key in range(2 * (megabytes << 20) // (size + 71)):
                server.set(1_000_000 * number + key, size)
        return {"megabytes": megabytes, "sizes": sizes, "items": int(server.stat("curr_items"))}


def largest(binary: str) -> int:
    """Bytes of the largest answer that is stored."""
    with started(binary) as server:
        return next(size for size in range(1 << 20, 0, -1) if server.set(0, size))


def keys() -> list[int]:
    """What the scenario's requests are about, in their order."""
    model = load(FOLDER / "memcached.yaml").resolve("baseline")
    with TemporaryDirectory() as folder:
        path = Path(folder) / "requests.parquet"
        simulate(replace(model, run=replace(model.run, record="all")), requests_path=path)
        return list(pd.read_parquet(path).sort_values("index")["key"])


def hits(binary: str) -> list[dict[str, int]]:
    """Requests at a constant rate: a `get` each, and a `set` after each miss."""
    about = keys()
    with ExitStack() as stack:
        servers = {cache: stack.enter_context(started(binary, "-m", str(cache[0]))) for cache in CACHES}
        start = time.monotonic()
        for number, key in enumerate(about, 1):
            if number % 20 == 0:
                time.sleep(max(0.0, start + number / PER_S - time.monotonic()))
            for (_, ttl_s), server in servers.items():
                if not server.ask(b"get item:%07d" % key):
                    server.set(key, VALUE_BYTES, ttl_s)
        print(f"the last request was {time.monotonic() - start - len(about) / PER_S:.1f} s late", file=sys.stderr)
        return [
            {"megabytes": megabytes, "ttl_s": ttl_s, "requests": len(about), "hits": int(server.stat("get_hits"))}
            for (megabytes, ttl_s), server in servers.items()
        ]


def main(binary: str) -> None:
    found = {
        "version": subprocess.run([binary, "-V"], capture_output=True, text=True, check=True).stdout.split()[1],
        "largest": largest(binary),
        "chunks": [{"growth": growth, "sizes": chunks(binary, growth)} for growth in GROWTHS],
        "fitting": [*(fitting(binary, size) for size in SIZES), fitting(binary, 2000, 20_000)],
        "hits": hits(binary),
    }
    text = json.dumps(found).replace(", {", ",\n  {").replace("[{", "[\n  {").replace("}], ", "}],\n ")
    (FOLDER / "data/memcached.json").write_text(text + "\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
