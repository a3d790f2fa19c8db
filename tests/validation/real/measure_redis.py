"""Measures the hit ratio of real Redis servers, on the keys that the simulation of `redis.yaml` draws.

    python tests/validation/real/measure_redis.py /path/to/redis-server [requests a second [seconds that entries live
    [policy]]]

Prints rows for `data/redis.csv`. It takes as long as the run of the scenario, a minute.
"""

import socket
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path

import pandas as pd

from sim.engine import simulate
from sim.scenario import load

SCENARIO = Path(__file__).parent / "redis.yaml"
RUN_S = 60
MEGABYTES = (2, 3, 5, 9)
PORT = 7400
VALUE = b"x" * 500


def keys() -> list[int]:
    """What the scenario's requests are about, in their order."""
    model = load(SCENARIO).resolve("baseline")
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "requests.parquet"
        simulate(replace(model, run=replace(model.run, record="all")), requests_path=path)
        return list(pd.read_parquet(path).sort_values("index")["key"])


class Server:
    """A Redis server with a limit, and a connection to it."""

    def __init__(self, binary: str, megabytes: int, policy: str) -> None:
        port = PORT + megabytes
        options = {"port": port, "maxmemory": f"{megabytes}mb", "maxmemory-policy": policy, "save": ""}
        given = [word for key, value in options.items() for word in (f"--{key}", str(value))]
        self.process = subprocess.Popen([binary, *given], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.megabytes, self.hits = megabytes, 0
        for _ in range(100):
            time.sleep(0.05)
            try:
                self.socket = socket.create_connection(("127.0.0.1", port))
                break
            except ConnectionRefusedError:
                continue
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def send(self, *words: bytes) -> None:
        self.socket.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))

    def receive(self) -> bytes:
        """A whole reply: a line, or a value behind its length."""
        reply = self.socket.recv(65536)
        while not reply.endswith(b"\r\n") or (reply[:1] == b"$" and reply[:3] != b"$-1" and reply.count(b"\r\n") < 2):
            reply += self.socket.recv(65536)
        return reply


def replay(servers: list[Server], about: list[int], per_s: int, ttl: str) -> None:
    """Requests at a constant rate: a GET each, and a SET after each miss."""
    expiry = (b"EX", ttl.encode()) if ttl else ()
    start = time.monotonic()
    for number, key in enumerate(about, 1):
        if number % 20 == 0:
            time.sleep(max(0.0, start + number / per_s - time.monotonic()))
        name = b"item:%07d" % key
        for server in servers:
            server.send(b"GET", name)
        missed = [server for server in servers if server.receive()[:3] == b"$-1"]
        for server in servers:
            server.hits += server not in missed
        for server in missed:
            server.send(b"SET", name, VALUE, *expiry)
        for server in missed:
            assert server.receive() == b"+OK\r\n"
    print(f"the last request was {time.monotonic() - start - len(about) / per_s:.1f} s late", file=sys.stderr)


def main(binary: str, per_s: str = "2000", ttl: str = "", policy: str = "allkeys-lru") -> None:
    version = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout.split()[2][2:]
    servers = [Server(binary, megabytes, policy) for megabytes in MEGABYTES]
    try:
        about = keys()[: RUN_S * int(per_s)]
        time.sleep(-time.time() % 60.0 if "lfu" in policy else 0.0)  # its counters fall at each full minute
        replay(servers, about, int(per_s), ttl)
        for server in servers:
            server.send(b"DBSIZE")
            count = server.receive()[1:-2].decode()
            print(version, server.megabytes, per_s, f"{ttl}s" if ttl else "none", count, server.hits, policy, sep=",")
    finally:
        for server in servers:
            server.process.terminate()


if __name__ == "__main__":
    main(*sys.argv[1:])
