"""Measures what failovers of a real Redis cost a client that writes 100 new keys a second.

    python tests/validation/real/measure_failovers.py /folder/with/redis-server [trials]

Prints `data/failovers.csv`: writes that failed, and writes that were confirmed and are gone. It takes two minutes.
"""

import random
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

PER_S, SILENCE_MS, FIRST_PORT = 100, 2000, 7500
CASES = {"kill": 8.0, "by_hand": 8.0, "by_hand_unheard": 25.0, "cluster_kill": 10.0}
"""With the seconds for which the client writes after the event."""


class Link:
    def __init__(self, port: int, host: str = "127.0.0.1", timeout_s: float = 30.0) -> None:
        self.socket = socket.create_connection((host, port), timeout_s)
        self.file = self.socket.makefile("rb")

    def __call__(self, *words: object) -> Any:
        self.send(*words)
        return self.read()

    def send(self, *words: object) -> None:
        parts = "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
        self.socket.sendall(f"*{len(words)}\r\n{parts}".encode())

    def read(self) -> Any:
        kind, text = self.file.read(1), self.file.readline().decode().strip()
        if kind in (b"", b"-"):
            raise ConnectionError(text)
        if kind == b"*":
            return [self.read() for _ in range(int(text))]
        if kind == b"$":
            return None if text == "-1" else self.file.read(int(text) + 2)[:-2].decode()
        return int(text) if kind == b":" else text


def start(stack: ExitStack, folder: str, port: int, settings: str, *flags: str) -> subprocess.Popen[bytes]:
    place = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    (place / "conf").write_text(f"port {port}\nbind 127.0.0.1\ndir {place}\n{settings}\n")
    process = subprocess.Popen([f"{folder}/redis-server", place / "conf", *flags], stdout=subprocess.DEVNULL)
    stack.callback(lambda: (process.kill(), process.wait()))
    return process


def with_sentinels(stack: ExitStack, folder: str, port: int) -> subprocess.Popen[bytes]:
    plain = 'save ""\nrepl-diskless-sync-delay 0'
    primary = start(stack, folder, port, plain)
    start(stack, folder, port + 1, f"{plain}\nreplicaof 127.0.0.1 {port}")
    time.sleep(3.0)
    for number in (2, 3, 4):
        watch = f"sentinel monitor hot 127.0.0.1 {port} 2\nsentinel down-after-milliseconds hot {SILENCE_MS}"
        start(stack, folder, port + number, watch, "--sentinel")
    return primary


def as_cluster(stack: ExitStack, folder: str, port: int) -> subprocess.Popen[bytes]:
    settings = f'save ""\nrepl-diskless-sync-delay 0\ncluster-enabled yes\ncluster-node-timeout {SILENCE_MS}'
    servers = [start(stack, folder, port + number, settings) for number in range(6)]
    time.sleep(2.0)
    names = [f"127.0.0.1:{port + number}" for number in range(6)]
    create = [f"{folder}/redis-cli", "--cluster", "create", *names, "--cluster-replicas", "1", "--cluster-yes"]
    subprocess.run(create, check=True, stdout=subprocess.DEVNULL)
    return servers[0]


class Client:
    """It keeps to the servers that it knows, and asks for others after an error."""

    def __init__(self, port: int, is_cluster: bool) -> None:
        self.asked, self.is_cluster, self.links = Link(port + 2), is_cluster, dict[int, Link]()
        self.look()

    def look(self) -> None:
        if self.is_cluster:
            self.ports = [owner[2][1] for owner in sorted(self.asked("CLUSTER", "SLOTS"))]
        else:
            self.ports = [int(self.asked("SENTINEL", "get-master-addr-by-name", "hot")[1])]

    def listen(self, port: int) -> None:
        with suppress(OSError):
            link = Link(port + 2)
            link("SUBSCRIBE", "+switch-master")
            self.ports = [int(link.read()[2].split()[-1])]

    def do(self, command: str, number: int, *more: str) -> Any:
        """The tags b, c and a lie in the first, the second and the last third of the slots."""
        shard = number % len(self.ports)
        port = self.ports[shard]
        try:
            if port not in self.links:
                self.links[port] = Link(port)
            return self.links[port](command, f"{{{'bca'[shard]}}}{number}", *more)
        except OSError:
            self.links.pop(port, None)
            self.look()
            return None


def trial(folder: str, case: str, port: int) -> str:
    with ExitStack() as stack:
        primary = (as_cluster if case == "cluster_kill" else with_sentinels)(stack, folder, port)
        time.sleep(6.0 + 10.0 * random.Random(port).random())
        client, confirmed = Client(port, case == "cluster_kill"), []
        if case == "by_hand":
            threading.Thread(target=client.listen, args=(port,), daemon=True).start()
        begun, count = time.monotonic(), int((1.0 + CASES[case]) * PER_S)
        for number in range(count):
            time.sleep(max(begun + number / PER_S - time.monotonic(), 0.0))
            if number == PER_S:
                primary.kill() if case.endswith("kill") else client.asked("SENTINEL", "FAILOVER", "hot")
            confirmed += [number] * (client.do("SET", number, "x") == "OK")
        client.look()
        return f"{case},{count - len(confirmed)},{sum(client.do('GET', number) is None for number in confirmed)}"


def main(folder: str, trials: str = "8") -> None:
    print("case,failed,lost")
    for case in CASES:
        with ThreadPoolExecutor(int(trials)) as pool:
            ports = range(FIRST_PORT, FIRST_PORT + 10 * int(trials), 10)
            print(*pool.map(lambda port, case=case: trial(folder, case, port), ports), sep="\n", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
