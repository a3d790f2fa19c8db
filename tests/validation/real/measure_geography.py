"""Measure etcd's write latency for each position of its leader, and an origin's load behind Varnish caches.

    python -m tests.validation.real.measure_geography forecast|check|measure

`forecast` writes `data/geography-forecast.json`. `check` only starts the programs and sends a few requests. `measure`
takes about three minutes and writes `data/geography.json`. `etcd` and `varnishd` must be on the path.
"""

import json
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import product
from pathlib import Path
from statistics import fmean, median
from tempfile import TemporaryDirectory

import numpy as np

import sim
from sim.engine import simulate
from tests.validation.real.delay import start_proxy

HERE, HOST, TIME_LIMIT_S = Path(__file__).parent, "127.0.0.1", 240
FORECAST, MEASURED = HERE / "data" / "geography-forecast.json", HERE / "data" / "geography.json"
DELAYS_S, WRITES, THINK_S = {"a": 0.02, "b": 0.05, "c": 0.1}, 15, 0.05
EDGES, KEYS, RATE_PER_S, DURATION_S, TTL_S, ORIGIN_DELAY_S = 4, 400, 100, 60, 10, 0.02
LAYOUTS = ("edges", "shield")


def forecast() -> dict[str, dict[str, float]]:
    latencies, loads = {}, {}
    for leader, client in product(DELAYS_S, repeat=2):
        store = f"{{etcd@3.4: {{nodes: host, leader_zone: {leader}, election: 2s}}}}"
        scenario = sim.load(HERE / "etcd-placement.yaml", {"stores.kv": store, "traffic.writer.from.zone": client})
        latency = simulate(scenario.resolve("baseline")).scope("source", "writer").latency
        latencies[f"leader {leader}, client {client}"] = round(1e3 * latency.quantile_s(0.5), 1)
    for layout in LAYOUTS:
        model = sim.load(HERE / "varnish-shield.yaml").resolve(layout)
        loads[layout] = fmean(simulate(model, n).scope("service", "origin").cohort.offered for n in range(10))
    return {"write_p50_ms": latencies, "origin_requests": loads}


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1] for _ in range(count)]


def start(stack: ExitStack, stop_with: signal.Signals, *command: str) -> None:
    process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    stack.callback(process.send_signal, stop_with)


def request(port: int, path: str, body: dict | None = None) -> dict:
    with closing(HTTPConnection(HOST, port, timeout=10)) as connection:
        content = None if body is None else json.dumps(body).encode()
        # The host is part of Varnish's cache key. With each edge's port in it, the shield would share nothing.
        connection.request("GET" if body is None else "POST", path, content, {"Host": HOST})
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(f"{path}: status {response.status}: {response.read()!r}")
        return json.load(response)


def wait_until(is_ready: Callable[[], object], what: str) -> None:
    deadline_s = time.monotonic() + 30
    while time.monotonic() < deadline_s:
        with suppress(OSError):
            if is_ready():
                return
        time.sleep(0.2)
    raise TimeoutError(f"waited 30 s for {what}")


def start_etcd(stack: ExitStack) -> dict[str, int]:
    """Return each member's client port. Peers fetch a member's messages from its URL, so its relay delays them."""
    folder, ports = stack.enter_context(TemporaryDirectory(dir="/dev/shm")), iter(free_ports(2 * len(DELAYS_S)))
    clients, peers = ({name: next(ports) for name in DELAYS_S} for _ in range(2))
    relays = {name: f"http://{HOST}:{start_proxy((HOST, peers[name]), DELAYS_S[name])}" for name in DELAYS_S}
    for name in DELAYS_S:
        options = [f"--name={name}", f"--data-dir={folder}/{name}", "--election-timeout=2000"]
        options += [f"--{kind}-client-urls=http://{HOST}:{clients[name]}" for kind in ("listen", "advertise")]
        options += [f"--listen-peer-urls=http://{HOST}:{peers[name]}", f"--initial-advertise-peer-urls={relays[name]}"]
        start(stack, signal.SIGKILL, "etcd", *options, f"--initial-cluster={','.join(map('='.join, relays.items()))}")
    return clients


def leaders(ports: dict[str, int]) -> tuple[dict[str, str], list[str]]:
    """Return each member's id, and the members that all regard as the leader: one or none."""
    states = {name: request(port, "/v3/maintenance/status", {}) for name, port in ports.items()}
    ids = {name: state["header"]["member_id"] for name, state in states.items()}
    return ids, [name for name in ids if all(state.get("leader") == ids[name] for state in states.values())]


def move_leader(ports: dict[str, int], leader: str) -> None:
    def has_moved() -> bool:
        ids, current = leaders(ports)
        if current not in ([], [leader]):
            request(ports[current[0]], "/v3/maintenance/transfer-leadership", {"targetID": ids[leader]})
        return current == [leader]

    wait_until(has_moved, f"{leader} to lead")
    time.sleep(1)


def timed_write_ms(port: int) -> float:
    time.sleep(THINK_S)
    started_s = time.perf_counter()
    request(port, "/v3/kv/put", {"key": "aw==", "value": "dg=="})
    return 1e3 * (time.perf_counter() - started_s)


def write_latencies_ms(writes: int, clients: str = "abc") -> dict[str, float]:
    medians = {}
    with ExitStack() as stack:
        ports = start_etcd(stack)
        for leader in ports:
            move_leader(ports, leader)
            for client in clients:
                times_ms = [timed_write_ms(ports[client]) for _ in range(writes)]
                medians[f"leader {leader}, client {client}"] = round(median(times_ms), 1)
            assert leaders(ports)[1] == [leader], "the leader changed during the measurement"
    return medians


def start_origin(stack: ExitStack, paths: list[str]) -> int:
    """Return the port of an origin behind a relay. It appends the path of each request to `paths`."""

    class Origin(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            paths.append(self.path)
            headers = f"Cache-Control: max-age={TTL_S}\r\nContent-Length: 2\r\nConnection: close"
            self.wfile.write(f"HTTP/1.1 200 OK\r\n{headers}\r\n\r\n{{}}".encode())

    server = stack.enter_context(ThreadingHTTPServer((HOST, 0), Origin))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    stack.callback(server.shutdown)
    return start_proxy((HOST, server.server_port), ORIGIN_DELAY_S)


def start_varnish(stack: ExitStack, backend: int) -> int:
    folder, (port,) = stack.enter_context(TemporaryDirectory()), free_ports(1)
    options = ["-F", "-n", folder, "-a", f"{HOST}:{port}", "-b", f"{HOST}:{backend}", "-T", "none", "-s", "malloc,16m"]
    Path(folder).chmod(0o755)  # under root, varnishd changes to a user of its own
    start(stack, signal.SIGTERM, "varnishd", *options, "-p", "default_grace=0", "-p", "vsl_space=1m")
    wait_until(lambda: request(port, "/ready") == {}, "varnishd")
    return port


def origin_requests(layout: str, duration_s: float) -> int:
    paths, rng, count = [], np.random.default_rng(1), round(RATE_PER_S * duration_s)
    weights = 1 / np.arange(1, KEYS + 1)
    times_s, keys = np.sort(rng.uniform(0, duration_s, count)), rng.choice(KEYS, count, p=weights / weights.sum())
    with ExitStack() as stack, ThreadPoolExecutor(32) as pool:
        origin = start_origin(stack, paths)
        backend = start_varnish(stack, origin) if layout == "shield" else origin
        edges = [start_varnish(stack, backend) for _ in range(EDGES)]
        paths.clear()
        started_s, sent = time.perf_counter(), []
        for at_s, key in zip(times_s, keys, strict=True):
            time.sleep(max(started_s + at_s - time.perf_counter(), 0.0))
            sent.append(pool.submit(request, edges[rng.integers(EDGES)], f"/{key}"))
        assert all(response.result() == {} for response in sent)
    return len(paths)


def measure() -> dict[str, object]:
    commands = ["etcd", "--version"], ["varnishd", "-V"]
    return {
        "versions": [
            subprocess.check_output(one, stderr=subprocess.STDOUT, text=True).split("\n")[0] for one in commands
        ],
        "write_p50_ms": write_latencies_ms(WRITES),
        "origin_requests": {layout: origin_requests(layout, DURATION_S) for layout in LAYOUTS},
    }


def main() -> None:
    for number in (signal.SIGALRM, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit("stopped before the end"))
    signal.alarm(TIME_LIMIT_S)
    match sys.argv[1:]:
        case ["forecast"]:
            FORECAST.write_text(json.dumps(forecast(), indent=2) + "\n")
        case ["measure"]:
            MEASURED.write_text(json.dumps(measure(), indent=2) + "\n")
        case ["check"]:
            assert write_latencies_ms(1, "a") and origin_requests("shield", 2 / RATE_PER_S)
            print("etcd and Varnish answer")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
