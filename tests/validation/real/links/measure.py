"""`python -m tests.validation.real.links.measure FILE CASE...`: measure cases with Linux's TCP, and add the results.

It needs root, `gcc`, `ip` and `tc`. Each vertex is an anonymous network namespace, and none is connected to the
machine's own network. A limited link has a `tbf` queue at both ends. Latencies from 1 ms, and losses, come from
`delay.c`.
"""

import asyncio
import ctypes
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

import networkx as nx

from tests.validation.real.links.scenarios import measures

LIBC = ctypes.CDLL(None)
CLONE_NEWNET, TUNSETIFF, TUN_WITHOUT_HEADER = 0x40000000, 0x400454CA, 0x1001
RUNS, LONGEST_S = 5, 40.0
SYSCTLS = {
    "ip_forward": 1,
    "fib_multipath_hash_policy": 1,
    "tcp_no_metrics_save": 1,
    "conf/all/rp_filter": 0,
    "conf/default/rp_filter": 0,
}


class Testbed:
    """The network of a case. With a `window`, window scaling is off, which limits the window to 64 KiB."""

    def __init__(self, case, relay):
        self.graph = nx.Graph([(link["a"], link["b"]) for link in case["links"]])
        self.addresses = {vertex: f"10.77.0.{number}" for number, vertex in enumerate(self.graph, 1)}
        self.namespaces, self.relays = {}, []
        for vertex in self.graph:
            if LIBC.unshare(CLONE_NEWNET):
                raise OSError("cannot make a network namespace")
            self.namespaces[vertex] = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            for key, value in (SYSCTLS | {"tcp_window_scaling": int("window" not in case)}).items():
                Path("/proc/sys/net/ipv4", key).write_text(str(value), "ascii")
            self.batch(vertex, "ip", "link set lo up", f"addr add {self.addresses[vertex]}/32 dev lo")
        for link in case["links"]:
            self.add_link(link, relay)
        self.route(self.graph)

    def add_link(self, link, relay):
        ends = (link["a"], link["b"]), (link["b"], link["a"])
        if link["latency"] >= 1e-3:
            devices = [self.open_tun(near, far) for near, far in ends]
            arguments = map(str, [*devices, link["latency"], link["loss"]])
            self.relays.append(subprocess.Popen([relay, *arguments], pass_fds=devices))
            for device in devices:
                os.close(device)
        else:
            peer = f"to-{link['a']} netns /proc/{os.getpid()}/fd/{self.namespaces[link['b']]}"
            self.batch(link["a"], "ip", f"link add to-{link['b']} type veth peer name {peer}")
        for near, far in ends:
            self.batch(near, "ip", f"link set to-{far} gso_max_segs 1 txqueuelen 5000 up")
            if link["mbps"]:
                shape = f"rate {link['mbps']}mbit burst {max(3100, link['mbps'] * 100)} limit {link['buffer']}"
                self.batch(near, "tc", f"qdisc add dev to-{far} root tbf {shape}")

    def open_tun(self, near, far):
        self.enter(near)
        device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", f"to-{far}".encode(), TUN_WITHOUT_HEADER))
        return device

    def enter(self, vertex):
        if LIBC.setns(self.namespaces[vertex], CLONE_NEWNET):
            raise OSError("cannot enter a network namespace")

    def batch(self, vertex, tool, *lines):
        self.enter(vertex)
        subprocess.run([tool, "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)

    def route(self, graph):
        hops = dict(nx.all_pairs_shortest_path_length(graph))

        def line(vertex, goal):
            nearer = (other for other in graph[vertex] if hops[other][goal] < hops[vertex][goal])
            choices = " ".join(f"nexthop via {self.addresses[other]} dev to-{other} onlink" for other in nearer)
            return f"route replace {self.addresses[goal]}/32 src {self.addresses[vertex]} {choices}"

        for vertex in graph:
            self.batch(vertex, "ip", *(line(vertex, goal) for goal in graph if goal != vertex))

    def set_link(self, ends, state):
        near, far = ends["a"], ends["b"]
        if state == "down":
            self.route(nx.restricted_view(self.graph, [], [(near, far)]))
        self.batch(near, "ip", f"link set to-{far} {state}")
        if state == "up":
            self.route(self.graph)

    def socket(self, vertex):
        self.enter(vertex)
        created = socket.socket()
        created.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"cubic")
        created.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        created.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        created.setblocking(False)
        created.bind((self.addresses[vertex], 0))
        return created

    def close(self):
        for relay in self.relays:
            relay.kill()
            relay.wait()
        for namespace in self.namespaces.values():
            os.close(namespace)


async def run(testbed, case):
    """Return the start and the end of each transfer, in seconds."""
    loop, sink, opened, clients, servers = asyncio.get_running_loop(), bytearray(1 << 22), [], [], []

    async def serve(listener, left):
        connection, _ = await loop.sock_accept(listener)
        opened.append(connection)
        while left:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, min(left, 30_000))
            left -= await loop.sock_recv_into(connection, sink) or left
        connection.send(b"k")

    async def send(transfer, client, address):
        if not transfer.get("warm"):
            await loop.sock_connect(client, address)
        await loop.sock_sendall(client, bytes(transfer["size"]))
        await loop.sock_recv(client, 1)

    async def timed(transfer, client, address):
        await asyncio.sleep(transfer["at"])
        start_s = loop.time() - zero_s
        try:
            await asyncio.wait_for(send(transfer, client, address), transfer["timeout"] or LONGEST_S)
        except TimeoutError:
            client.close()
        return start_s, loop.time() - zero_s

    for transfer in case["transfers"]:
        client, listener = testbed.socket(transfer["src"]), testbed.socket(transfer["dst"])
        listener.listen()
        opened += [client, listener]
        clients.append((transfer, client, listener.getsockname()))
        servers.append(loop.create_task(serve(listener, transfer["size"])))
        if transfer.get("warm"):
            await loop.sock_connect(client, listener.getsockname())
    if down := case.get("down"):
        testbed.set_link(down, "up")
        loop.call_later(down["at"], testbed.set_link, down, "down")
    zero_s, spans = loop.time(), []
    for number in sorted({transfer["round"] for transfer in case["transfers"]}):
        spans += await asyncio.gather(*(timed(*one) for one in clients if one[0]["round"] == number))
    for server in servers:
        server.cancel()
    await asyncio.gather(*servers, return_exceptions=True)
    for one in opened:
        one.close()
    return spans


def measure(case, relay):
    testbed, runs = Testbed(case, relay), []
    try:
        for _ in range(RUNS):
            runs.append(measures(case, asyncio.run(run(testbed, case))))
            time.sleep(0.2)
    finally:
        testbed.close()
    return {name: {"cubic": [round(one[name], 4) for one in runs]} for name in case["measures"]}


def main():
    path = Path(sys.argv[1])
    document = json.loads(path.read_text("utf-8"))
    with TemporaryDirectory() as folder:
        relay = str(Path(folder, "delay"))
        subprocess.run(["gcc", "-O2", "-w", str(Path(__file__).with_name("delay.c")), "-o", relay], check=True)
        for name in sys.argv[2:]:
            document["cases"][name]["truth"] = measure(document["cases"][name], relay)
            path.write_text(json.dumps(document) + "\n", "utf-8")


if __name__ == "__main__":
    main()
