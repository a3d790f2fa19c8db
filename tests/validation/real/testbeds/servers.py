"""Start servers on given cores, read their CPU time from /proc, and stop them. This needs Linux."""

import os
import socket
import subprocess
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

LOOPBACK = "127.0.0.1"
LIFETIME_S = 3600
"""A server stops after this time at the latest, and as soon as the driver ends."""
STARTUP_S = 300.0
"""PuppetDB compiles its Clojure sources at startup, which can take two minutes."""


@dataclass(frozen=True)
class Server:
    """A running server, under its name in the Compose file."""

    name: str
    port: int
    process: subprocess.Popen[bytes]
    has_metrics: bool


class Servers:
    """The servers of one system, in the order in which they were started."""

    def __init__(self, work: Path, environment: Mapping[str, str]) -> None:
        self.work, self.environment = work, environment
        self.running: list[Server] = []

    def start(
        self,
        name: str,
        core: int | str,
        port: int,
        command: Sequence[str],
        *,
        has_metrics: bool = False,
        **variables: str,
    ) -> None:
        """Start a server and wait until it listens. Its output goes to NAME.log in the work folder."""
        guards = ["setpriv", "--pdeathsig", "TERM", "timeout", "-k", "5", str(LIFETIME_S), "taskset", "-c", str(core)]
        environment = {**self.environment, "OTEL_SERVICE_NAME": name, "PORT": str(port), **variables}
        log = self.work / f"{name}.log"
        with log.open("wb") as output:
            process = subprocess.Popen(
                [*guards, *command],
                cwd=self.work / "apps",
                env=environment,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        self.running.append(Server(name, port, process, has_metrics))
        deadline_s = time.monotonic() + STARTUP_S
        while time.monotonic() < deadline_s and process.poll() is None:
            with suppress(OSError), socket.create_connection((LOOPBACK, port), timeout=1.0):
                return
            time.sleep(0.2)
        raise SystemExit(f"{name} did not start; see {log}")

    def cpu_s(self) -> dict[str, float]:
        """Return the CPU time of each server with all its child processes, as a container's cgroup would count it."""
        children: dict[int, list[int]] = defaultdict(list)
        ticks: dict[int, int] = defaultdict(int)
        for stat in Path("/proc").glob("[0-9]*/stat"):
            with suppress(OSError, IndexError):
                fields = stat.read_text("utf-8").rpartition(")")[2].split()
                children[int(fields[1])].append(int(stat.parent.name))
                ticks[int(stat.parent.name)] = sum(map(int, fields[11:15]))  # utime, stime, cutime, cstime

        def total(pid: int) -> int:
            return ticks[pid] + sum(map(total, children[pid]))

        return {server.name: total(server.process.pid) / os.sysconf("SC_CLK_TCK") for server in self.running}

    def stop_last(self) -> None:
        process = self.running.pop().process
        process.terminate()
        process.wait()

    def stop(self) -> None:
        """Stop callers before the servers that they call."""
        for server in reversed(self.running):
            server.process.terminate()
            server.process.wait(timeout=15.0)


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind((LOOPBACK, 0))
        return int(listener.getsockname()[1])
