"""Measures the CPU time of etcd's reads and watches, and the read capacity of three members. Needs h2load.

    python -m tests.validation.real.measure_etcd_reads FOLDER_OF_ETCD costs|forecast|capacity

Each stage adds to `data/etcd-reads.json`. All members share the first core, and the clients have the second. The cost
of a read comes from one saturated member, and that of a message from one client that reads at the leader.
"""

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import sim
from sim.engine import simulate

DATA = Path(__file__).parent / "data" / "etcd-reads.json"
PORT, SECONDS, ROUNDS, WATCHERS, CLIENTS = 23790, 2, 3, 30, (12, 48, 192)
MESSAGE_ENDS = 8
"""A read at the leader of three members causes two heartbeats and two replies, each sent and received."""
KEY = b"\x0a\x01k"
CALLS = {"get": ("Range", KEY), "get_stale": ("Range", KEY + b"\x38\x01"), "put": ("Put", KEY + b"\x12\x01v")}
"""The method and the protobuf request of each endpoint."""
MODEL = """\
run: {duration: 3s, warmup: 1s}
nodes: {host: {cores: 1}}
stores: {kv: {etcd@3.4: {nodes: host, %s}}}
traffic: {clients: {to: kv.%s, balance: least_outstanding, arrivals: {closed: {users: %d, think: exponential(50us)}}}}
"""


def url(number: int) -> str:
    return f"http://127.0.0.1:{PORT + number}"


class Etcd:
    def __init__(self, programs: Path, folder: Path, stack: ExitStack, count: int) -> None:
        self.programs, self.folder, self.stack = programs, folder, stack
        peers = ",".join(f"m{n}={url(10 + n)}" for n in range(count))
        self.members = []
        for n in range(count):
            options = [f"--name=m{n}", f"--data-dir={folder / str(n)}", f"--initial-cluster={peers}"]
            options += [f"--{name}-client-urls={url(n)}" for name in ("listen", "advertise")]
            options += [f"--{name}-peer-urls={url(10 + n)}" for name in ("listen", "initial-advertise")]
            self.members.append(self.start(0, "etcd", *options))
        time.sleep(3)
        self.control(0, "put", "k", "v" * 1000)

    def start(self, core: int, program: str, *options: str) -> subprocess.Popen:
        command, quiet = ["taskset", "-c", str(core), self.programs / program, *options], subprocess.DEVNULL
        process = self.stack.enter_context(subprocess.Popen(command, stdout=quiet, stderr=quiet))
        self.stack.callback(process.kill)
        return process

    def control(self, member: int, *words: str) -> str:
        return subprocess.check_output([self.programs / "etcdctl", f"--endpoints={url(member)}", *words], text=True)

    def cpu_s(self) -> float:
        fields = (Path(f"/proc/{member.pid}/stat").read_text("utf-8").split() for member in self.members)
        return sum(int(own[13]) + int(own[14]) for own in fields) / os.sysconf("SC_CLK_TCK")

    def load(self, endpoint: str, members: Sequence[int], clients: int) -> tuple[float, float]:
        """Return the requests a second, and the CPU time of all members per request. Each client has a connection."""
        method, body = CALLS[endpoint]
        (file := self.folder / "body").write_bytes(b"\0" + len(body).to_bytes(4, "big") + body)
        command = ["taskset", "-c", "1", "h2load", f"-D{SECONDS}", f"-c{clients // len(members)}", f"-d{file}"]
        command += ["-Hcontent-type: application/grpc", "-Hte: trailers"]
        before_s = self.cpu_s()
        targets = [f"{url(member)}/etcdserverpb.KV/{method}" for member in members]
        running = [subprocess.Popen([*command, target], stdout=subprocess.PIPE, text=True) for target in targets]
        report = "".join(process.communicate()[0] for process in running)
        done, data = (sum(map(int, re.findall(part, report))) for part in (r"(\d+) succeeded", r"\((\d+)\) data"))
        assert data > done * (10 if endpoint == "put" else 1000), report
        return done / SECONDS, (self.cpu_s() - before_s) / done


@contextmanager
def cluster(programs: Path, count: int) -> Iterator[Etcd]:
    with TemporaryDirectory(dir="/dev/shm") as folder, ExitStack() as stack:
        yield Etcd(programs, Path(folder), stack, count)


def costs(programs: Path) -> dict[str, float]:
    with cluster(programs, 1) as etcd:
        read_s = median(etcd.load("get_stale", [0], 16)[1] for _ in range(ROUNDS))
        put_s = etcd.load("put", [0], 1)[1]
        for _ in range(WATCHERS):
            etcd.start(1, "etcdctl", f"--endpoints={url(0)}", "watch", "k")
        time.sleep(3)
        watch_s = (median(etcd.load("put", [0], 1)[1] for _ in range(ROUNDS)) - put_s) / WATCHERS
    with cluster(programs, 3) as etcd:
        leader = [n for n in range(3) if ", true, " in etcd.control(n, "endpoint", "status")]
        extra_s = median(etcd.load("get", leader, 1)[1] - etcd.load("get_stale", leader, 1)[1] for _ in range(ROUNDS))
    return {"read_cpu": read_s, "watch_cpu": watch_s, "message_cpu": extra_s / MESSAGE_ENDS}


def forecast(settings: str = "") -> dict[str, dict[str, float]]:
    def rate_per_s(endpoint: str, clients: int) -> float:
        model = sim.load_text(MODEL % (settings, endpoint, clients), "etcd.yaml").resolve("baseline")
        return simulate(model).scope("source", "clients").throughput_per_s

    return {str(clients): {name: rate_per_s(name, clients) for name in ("get", "get_stale")} for clients in CLIENTS}


def capacity(programs: Path) -> dict[str, list[dict[str, float]]]:
    with cluster(programs, 3) as etcd:
        return {
            str(n): [{name: etcd.load(name, range(3), n)[0] for name in ("get", "get_stale")} for _ in range(5)]
            for n in CLIENTS
        }


def main() -> None:
    programs, stage = Path(sys.argv[1]), sys.argv[2]
    found = json.loads(DATA.read_text("utf-8")) if DATA.exists() else {}
    found["version"] = subprocess.check_output([programs / "etcd", "--version"], text=True).splitlines()[0]
    if stage == "forecast":
        found[stage] = forecast(", ".join(f"{key}: {value * 1e6:.1f}us" for key, value in found["costs"].items()))
    else:
        found[stage] = {"costs": costs, "capacity": capacity}[stage](programs)
    DATA.write_text(json.dumps(found, indent=2) + "\n")


if __name__ == "__main__":
    main()
