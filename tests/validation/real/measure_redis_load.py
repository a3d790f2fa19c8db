"""Measures the throughput of a real Redis, its backlog after a burst, and what a cut network loses.

    python -m tests.validation.real.measure_redis_load /folder/with/redis-server >
    tests/validation/real/data/redis_load.json

It needs root and `ip`, for hosts in network namespaces of its own, and takes three minutes.
"""

import ctypes
import json
import os
import random
import selectors
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from statistics import fmean

from tests.validation.real.delay import start_proxy
from tests.validation.real.measure_failovers import PER_S, SILENCE_MS, Link, start

PORT, FOR_S, TRIALS = 7600, 4.0, 6
PLAIN = 'save ""\nrepl-diskless-sync-delay 0'
SLOW = "DEBUG", "SLEEP", 0.002
"""A command that holds the server's thread for 2 ms."""
NEAR, FAR, CUT_S = "10.99.0.1", "10.99.0.2", 10.0
CUTS = {"heard": "", "unheard": "", "min_replicas": "min-replicas-to-write 1\nmin-replicas-max-lag 3"}


def per_s(port: int, clients: int, *commands: tuple[object, ...]) -> float:
    """Each client sends the next command when it has the answer. One thread serves all: it takes least time itself."""
    links, done = [Link(port) for _ in range(clients)], dict[Link, int]()
    with selectors.DefaultSelector() as selector:
        for link in links:
            selector.register(link.socket, selectors.EVENT_READ, link)
            link.send(*commands[0])
            done[link] = 0
        begun = time.monotonic()
        while time.monotonic() < begun + FOR_S:
            for link in (key.data for key, _ in selector.select()):
                link.read()
                done[link] += 1
                link.send(*commands[done[link] % len(commands)])
    return round(sum(done.values()) / len(commands) / (time.monotonic() - begun), 1)


def burst(port: int) -> dict[str, float]:
    """250 slow commands a second for 10 s, and 750 in the second and the third. Fifty connections take turns."""
    times_s = [*(n / 250 for n in range(250)), *(1 + n / 750 for n in range(1500)), *(3 + n / 250 for n in range(1750))]
    links, begun = [Link(port) for _ in range(50)], time.monotonic()

    def send() -> None:
        for number, at_s in enumerate(times_s):
            time.sleep(max(begun + at_s - time.monotonic(), 0.0))
            links[number % 50].send(*SLOW)

    def read(first: int) -> list[tuple[float, float]]:
        return [(at_s, (links[first].read(), time.monotonic() - begun - at_s)[1]) for at_s in times_s[first::50]]

    with ThreadPoolExecutor(51) as pool:
        pool.submit(send)
        took = [pair for part in pool.map(read, range(50)) for pair in part]
    return {
        "mean_s": round(fmean(took_s for _, took_s in took), 3),
        "gone_at_s": round(max(at_s + took_s for at_s, took_s in took if took_s > 0.1), 2),
    }


def load(folder: str) -> dict[str, object]:
    with ExitStack() as stack:
        start(stack, folder, PORT, f"{PLAIN}\nenable-debug-command yes")
        time.sleep(1.0)
        far, write, own = start_proxy(("127.0.0.1", PORT)), ("SET", "k", "x"), Link(PORT)
        found: dict[str, object] = {"round_trip_ms": round(1000.0 / per_s(far, 1, ("PING",)), 2)}
        found["far"] = {n: per_s(far, n, write) for n in (1, 8, 32)}
        found["slow"] = {n: per_s(far, n, SLOW) for n in (1, 4, 8, 16, 32)}
        found["burst"] = burst(PORT)
        found["slow_us"] = float(own("INFO", "commandstats").partition("cmdstat_debug")[2].split(",")[2].split("=")[1])
        used_s = cpu_s(own)
        command = [f"{folder}/redis-benchmark", "-p", str(PORT), "-t", "set", "-n", "300000", "--csv"]
        found["most"] = float(subprocess.check_output(command, text=True).splitlines()[1].split(",")[1].strip('"'))
        found["command_us"] = round((cpu_s(own) - used_s) / 0.3, 1)
        start(stack, folder, PORT + 1, f"{PLAIN}\nreplicaof 127.0.0.1 {far}")
        time.sleep(3.0)
        return found | {"wait": {n: per_s(PORT, n, write, ("WAIT", 1, 1000)) for n in (1, 8, 32)}}


def cpu_s(link: Link) -> float:
    told = dict(line.split(":") for line in link("INFO", "cpu").split() if ":" in line)
    return float(told["used_cpu_sys"]) + float(told["used_cpu_user"])


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


def enter(host: str) -> None:
    """This thread, and all that it starts."""
    with open(f"/run/netns/{host}") as file:
        if ctypes.CDLL(None).setns(file.fileno(), 0):
            raise OSError(f"cannot enter {host}")


def two_hosts(stack: ExitStack, name: str) -> Callable[[bool], None]:
    """With a switch between them; returns what plugs the far one in and out. Packets are then lost without a word, as
    behind a router: the hosts know each other's cards for good."""
    for host in ("switch", "near", "far"):
        ip(f"netns add {name}{host}")
        stack.callback(ip, f"netns del {name}{host}")
    ip(f"-n {name}switch link add name switch up type bridge")
    card = "02:00:00:00:00:0{}".format
    for host, address, other in (("near", NEAR, FAR), ("far", FAR, NEAR)):
        ip(f"-n {name}switch link add name {host} up master switch type veth peer name wire netns {name}{host}")
        for words in (
            f"address add {address}/24 dev wire",
            f"link set dev wire address {card(address[-1])} up",
            "link set dev lo up",
            f"neighbour add {other} lladdr {card(other[-1])} dev wire nud permanent",
        ):
            ip(f"-n {name}{host} {words}")
    return lambda is_in: ip(f"-n {name}switch link set dev far {'master switch' if is_in else 'nomaster'}")


class Writer:
    """Beside the primary. It asks a sentinel every 200 ms while writes fail, and may listen to one."""

    def __init__(self, listens: bool) -> None:
        self.primary, self.link, self.fails, self.is_over = NEAR, Link(PORT, NEAR), False, False
        for work in (self.ask, *[self.listen] * listens):
            threading.Thread(target=work, daemon=True).start()

    def ask(self) -> None:
        while not self.is_over:
            time.sleep(0.2)
            with suppress(OSError):
                if self.fails:
                    self.follow(Link(PORT + 1, FAR, 0.5)("SENTINEL", "get-master-addr-by-name", "hot")[0])

    def listen(self) -> None:
        with suppress(OSError):
            link = Link(PORT + 1, FAR)
            link("SUBSCRIBE", "+switch-master")
            self.follow(link.read()[2].split()[-2])

    def follow(self, primary: str) -> None:
        self.primary, self.link = primary, Link(PORT, primary)

    def write(self, number: int) -> bool:
        try:
            self.fails = self.link("SET", number, "x") != "OK"
        except OSError:
            self.fails = True
        return not self.fails


def cut(folder: str, case: str, trial: int) -> dict[str, int]:
    """The primary and its client are cut off for 10 s, from the replica and three sentinels."""
    name, open_to_all = f"dsim{os.getpid()}-{trial}", "bind 0.0.0.0\nprotected-mode no"
    with ExitStack() as stack:
        plug = two_hosts(stack, name)
        enter(f"{name}near")
        start(stack, folder, PORT, f"{PLAIN}\n{open_to_all}\n{CUTS[case]}")
        enter(f"{name}far")
        start(stack, folder, PORT, f"{PLAIN}\n{open_to_all}\n{CUTS[case]}\nreplicaof {NEAR} {PORT}")
        time.sleep(3.0)
        watch = f"sentinel monitor hot {NEAR} {PORT} 2\nsentinel down-after-milliseconds hot {SILENCE_MS}"
        for number in (1, 2, 3):
            start(stack, folder, PORT + number, f"{open_to_all}\n{watch}", "--sentinel")
        time.sleep(6.0 + 10.0 * random.Random(trial).random())
        enter(f"{name}near")
        writer, confirmed, begun, count = Writer(case == "heard"), [], time.monotonic(), 35 * PER_S
        for number in range(count):
            time.sleep(max(begun + number / PER_S - time.monotonic(), 0.0))
            if number in (PER_S, PER_S + CUT_S * PER_S):
                plug(number > PER_S)
            confirmed += [number] * writer.write(number)
        writer.is_over, new = True, Link(PORT, FAR)
        assert new("ROLE")[0] == "master"
        return {"failed": count - len(confirmed), "lost": len(confirmed) - new("EXISTS", *confirmed)}


def main(folder: str) -> None:
    found = load(folder)
    for case in CUTS:
        with ThreadPoolExecutor(TRIALS) as pool:
            found[f"cut_{case}"] = list(pool.map(partial(cut, folder, case), range(TRIALS)))
    print(json.dumps(found))


if __name__ == "__main__":
    main(*sys.argv[1:])
