"""Compare the speed of this checkout with an older version of dsim, side by side and with fresh seeds.

    python -m benchmarks.speedup OLD [rides] [tickets] [parcel] [arena] [chat] [chat-full] [CASE …]
    python -m benchmarks.speedup OLD calls
    python -m benchmarks.speedup OLD [commands] [long-runs] [capacities] [single-run]

OLD is the folder of a checkout, or a commit of this repository. Each version runs in its own process with its own run
store. The versions take turns, and the times are medians of CPU time. `day` takes the older version about 10 minutes
per replication, so it runs only if it is named.

`calls` times requests through Envoy and nginx, with and without a bandwidth. The other groups time whole commands,
from the start of Python to the last line and with their child processes. Each group ends with the geometric mean of
its speedups. `demo`, `deploy` and `month` time other whole commands.
"""

import argparse
import json
import os
import secrets
import subprocess
import sys
import tarfile
from contextlib import ExitStack
from dataclasses import dataclass, field
from io import BytesIO
from pathlib import Path
from statistics import geometric_mean, median
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from benchmarks.cases import SMALL

HERE = Path(__file__).resolve().parent
TICKETS = (HERE / "scenarios" / "tickets.yaml").read_text(encoding="utf-8")
BLACK_FRIDAY = "{diurnal: {mean: 475/s, amplitude: 0.79, period: 24h, phase: 75%}}"
"""A day that goes from 100 requests per second at midnight to 850 at noon."""
STORED_RUNS = 10_000
METRICS = ("offered_per_s", "latency_p50_s", "latency_p99_s", "availability", "answered_share")


@dataclass(frozen=True)
class Case:
    """One comparison. Each of its `rounds` runs the scenario `repeats` times; `text` may be a file's path."""

    label: str
    text: str
    settings: dict[str, str] = field(default_factory=dict)
    rounds: int = 3
    repeats: int = 1
    new_settings: dict[str, str] = field(default_factory=dict)
    """Changes that only this checkout gets, because the older version lacks their keys."""


TEN_MINUTES = {"run.duration": "10min"}
SYSTEMS = "rides", "tickets", "parcel", "arena", "chat", "chat-full"
"""The default cases, from small to large, because a process's peak memory only grows."""
ROWS = str(HERE / "scenarios" / "rows.yaml")
DISHDASH = str(HERE / "scenarios" / "dishdash.yaml")
BATCHES = {"services.writer.consume.log.rows.batch": "{size: 100, wait: 200ms}"}
MM1 = "services: {api: {concurrency: {threads: {workers: 1}}, cpu: exponential(0.8ms)}}\n"
MM1 += "traffic: {users: {to: api, arrivals: poisson(1000/s)}}"
PROXY = str(HERE / "scenarios" / "proxy.yaml")
PROXY_LINKS = {"": {}, "-10gbps": {"network.across_zones.bandwidth": "10Gbps"}}
CALLS = {
    name + suffix: Case(
        name + suffix, PROXY, link | {"services.proxy.profile": name, "services.api.profile": "go-net-http"}, rounds=15
    )
    for name in ("envoy", "nginx")
    for suffix, link in PROXY_LINKS.items()
}
CASES = {
    **CALLS,
    **{f"plain{suffix}": Case(f"plain{suffix}", PROXY, link, rounds=15) for suffix, link in PROXY_LINKS.items()},
    **{name: Case(name, str(HERE / "scenarios" / f"{name}.yaml")) for name in SYSTEMS},
    "mm1": Case("M/M/1, two million requests", MM1, {"run.duration": "2000s"}, rounds=9),
    "iot": Case("iot-channels", str(HERE / "scenarios" / "iot-channels.yaml"), rounds=9),
    "dishdash": Case("dishdash, etcd locks", DISHDASH, rounds=9),
    "dishdash-consul": Case("dishdash, Consul locks", DISHDASH, {"stores.locks": "{consul: {nodes: infra}}"}, rounds=5),
    "batches": Case("single messages, and now batches", ROWS, rounds=5, new_settings=BATCHES),
    "batches-long": Case("the same for ten minutes", ROWS, TEN_MINUTES, rounds=1, new_settings=BATCHES),
    "idle": Case("10 idle minutes", TICKETS, TEN_MINUTES | {"traffic.fans.arrivals": "poisson(0.1/s)"}),
    "loaded": Case("10 minutes at 400 requests/s", TICKETS, TEN_MINUTES),
    "small": Case(f"10,000 requests, {STORED_RUNS:,} stored runs", SMALL, rounds=9, repeats=20),
    "day": Case("24 hours", TICKETS, {"run.duration": "24h", "traffic.fans.arrivals": BLACK_FRIDAY}, rounds=1),
}
MONTH = str(HERE / "scenarios" / "parcel-month.yaml")
COMPARISONS = {
    "quickstart": ["compare", "quickstart"],
    "slow-carrier": ["compare", str(HERE / "scenarios" / "parcel-slow-carrier.yaml")],
    "noisy-neighbour": ["compare", str(HERE / "scenarios" / "arena-noisy-neighbour.yaml")],
}
LONG_RUNS = {
    "three-nines": ["compare", "three-nines"],
    "quorum": ["compare", str(HERE / "scenarios" / "quorum.yaml")],
    "cards-restarts": ["run", str(HERE / "scenarios" / "cards-restarts.yaml")],
}
CAPACITIES = {
    "capacity-monolith": ["capacity", "quickstart", "p99 < 1s", "--variant", "monolith"],
    "capacity-cards": [
        "capacity",
        str(HERE / "scenarios" / "cards-zones.yaml"),
        "errors < 0.1%",
        "--variant",
        "three_zones",
    ],
    "capacity-checkin": [
        "capacity",
        str(HERE / "scenarios" / "checkin-designs.yaml"),
        "p99 < 1s",
        "--variant",
        "today",
    ],
}
SINGLE_RUN = {"single-run": ["run", "quickstart", "--variant", "monolith", "--replications", "1"]}
GROUPS = {"commands": COMPARISONS, "long-runs": LONG_RUNS, "capacities": CAPACITIES}
SEEDED = COMPARISONS | LONG_RUNS | CAPACITIES | SINGLE_RUN
"""The commands that get a fresh seed in each round."""
ALL_CALLS = "calls"
COMMANDS = {
    **SEEDED,
    "demo": ["compare", "quickstart", "--out", "demo", "--workers", "1"],
    "deploy": ["compare", str(HERE / "scenarios" / "saas-deploy.yaml"), "--workers", "1"],
    "month": ["run", MONTH, "--workers", "1"],
}
OLD_COMMANDS = {"month": ["states", MONTH, "--requests"]}
"""The commands with which 0.7.0 and earlier answer the same question."""
COMMAND_ROUNDS = 5
CLAIM_FAILED = 1
"""The exit status of a command whose `expect:` fails, which a fresh seed can cause."""


class Version:
    """A process that runs cases with the dsim in the folder `checkout`, and keeps its runs in the folder `store`."""

    def __init__(self, checkout: Path, store: Path, stack: ExitStack) -> None:
        self.store = store
        command = [sys.executable, "-P", str(HERE / "speedup_worker.py")]
        variables = os.environ | {"PYTHONPATH": str(checkout), "DSIM_STORE": str(store)}
        worker = subprocess.Popen(command, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._worker = stack.enter_context(worker)
        if not Path(self._read_result()).is_relative_to(checkout):
            sys.exit(f"{checkout} holds no dsim")

    def run_case(self, case: Case, seeds: list[int], replications: int = 1, **settings: str) -> Any:
        request = {"text": case.text, "settings": case.settings | settings, "seeds": seeds}
        print(json.dumps(request | {"replications": replications}), file=self._worker.stdin, flush=True)
        return self._read_result()

    def fill_store(self) -> None:
        """Copy the store's smallest run under random keys, until there are `STORED_RUNS`."""
        content = min((path.read_bytes() for path in self.store.glob("?/*")), key=len)
        for _ in range(STORED_RUNS):
            key = secrets.token_hex(32)
            (self.store / key[0]).mkdir(exist_ok=True)
            (self.store / key[0] / key[1:]).write_bytes(content)

    def _read_result(self) -> Any:
        assert self._worker.stdout is not None
        return json.loads(self._worker.stdout.readline() or sys.exit("a worker failed"))


def checkout_of(old: str, scratch: Path) -> Path:
    """Return the folder `old`, or extract the commit `old` into `scratch`."""
    if Path(old).is_dir():
        return Path(old).resolve()
    archive = subprocess.run(["git", "archive", old, "sim"], cwd=HERE.parent, stdout=subprocess.PIPE, check=False)
    if archive.returncode:
        sys.exit(f"{old} is neither a folder nor a commit of this repository")
    with tarfile.open(fileobj=BytesIO(archive.stdout)) as files:
        files.extractall(scratch / "old")
    return scratch / "old"


def compare_versions(name: str, versions: list[Version], day_replications: int) -> float:
    """Print the CPU times of a case in both versions, and return the speedup."""
    case = CASES[name]
    for version in versions:
        version.run_case(
            case, [0], 1, **{"run.duration": "12s" if name.startswith("chat") else "100s"}
        )  # compiles, imports and fills caches
        if name == "small":
            version.fill_store()
    rounds = []
    for _ in range(case.rounds):
        seeds = [secrets.randbelow(2**31) for _ in range(case.repeats)]
        replications, (older, newer) = day_replications if name == "day" else 1, versions
        rounds.append(
            [older.run_case(case, seeds, replications), newer.run_case(case, seeds, replications, **case.new_settings)]
        )
    old_s, new_s = (median(result["cpu_s"] for result in results) for results in zip(*rounds, strict=True))
    memory = " → ".join(f"{result['peak_mb']:.0f} MB" for result in rounds[-1])
    print(f"| {case.label} | {old_s:.3g} s | {new_s:.3g} s | {old_s / new_s:.2f} | {memory} |", flush=True)
    for metric in METRICS if name == "day" else ():
        old, new = ("{:.6g} ± {:.2g}".format(*result["estimates"][metric]) for result in rounds[0])
        print(f"| {metric} | {old} | {new} | | |")
    return float(old_s / new_s)


class CommandTimes(NamedTuple):
    cpu_s: float
    wall_s: float


def command_times(checkout: Path, arguments: list[str]) -> CommandTimes:
    """Return the times of a `dsim` command and its children in a new process, without stored runs."""
    command = [sys.executable, "-c", "from sim.ui.cli import main; main()", *arguments]
    variables = os.environ | {"PYTHONPATH": str(checkout), "DSIM_STORE": "off"}
    variables.pop("PYTHONDONTWRITEBYTECODE", None)  # an installed dsim has its modules compiled
    before = os.times()
    with TemporaryDirectory() as folder:
        done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)
    after = os.times()
    if done.returncode not in (0, CLAIM_FAILED) or not done.stdout or "Traceback" in done.stderr:
        sys.exit(f"dsim {' '.join(arguments)} failed in {checkout}:\n{done.stderr}")
    cpu_s = after.children_user + after.children_system - before.children_user - before.children_system
    return CommandTimes(cpu_s, after.elapsed - before.elapsed)


def compare_commands(name: str, checkouts: tuple[Path, Path], rounds: int) -> float:
    """Print the CPU times of a command in both versions, and return the speedup: the median of those of the rounds."""
    commands = OLD_COMMANDS.get(name, COMMANDS[name]), COMMANDS[name]
    rounds_times = []
    for _ in range(rounds):
        seed = ["--seed", str(secrets.randbelow(2**31))] if name in SEEDED else []
        rounds_times.append([command_times(path, [*own, *seed]) for path, own in zip(checkouts, commands, strict=True)])
    old_s, new_s = (median(times.cpu_s for times in own) for own in zip(*rounds_times, strict=True))
    speedup = median(old.cpu_s / new.cpu_s for old, new in rounds_times)
    wall_share = median(new.wall_s / new.cpu_s for _, new in rounds_times)
    print(f"| {name} | {old_s:.3g} s | {new_s:.3g} s | {speedup:.2f} | wall / CPU time: {wall_share:.2f} |", flush=True)
    return speedup


def print_geometric_mean(speedups: list[float]) -> None:
    print(f"| geometric mean | | | {geometric_mean(speedups):.2f} | |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="a checkout or a commit")
    known = [*CASES, ALL_CALLS, *GROUPS, *COMMANDS]
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"some of {', '.join(known)}")
    parser.add_argument("--rounds", type=int, default=COMMAND_ROUNDS, help="how often each whole command runs")
    parser.add_argument("--replications", type=int, default=3, help="replications of the day, for its intervals")
    arguments = parser.parse_args()
    if unknown := set(arguments.cases) - set(known):
        parser.error(f"there is no case {', '.join(sorted(unknown))}")
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(TemporaryDirectory())).resolve()
        checkouts = checkout_of(arguments.old, scratch), HERE.parent
        versions = [Version(checkout, scratch / f"store-{number}", stack) for number, checkout in enumerate(checkouts)]
        print("| case | old | new | speedup | peak memory, or use of cores |\n| --- | --- | --- | --- | --- |")
        for name in arguments.cases or SYSTEMS:
            if name in GROUPS:
                print_geometric_mean([compare_commands(one, checkouts, arguments.rounds) for one in GROUPS[name]])
            elif name == ALL_CALLS:
                print_geometric_mean([compare_versions(one, versions, 1) for one in CALLS])
            elif name in COMMANDS:
                compare_commands(name, checkouts, arguments.rounds)
            else:
                compare_versions(name, versions, arguments.replications)


if __name__ == "__main__":
    main()
