"""Start a real system, warm it up, and play phases of load against the same processes.

    python -m tests.validation.real.testbeds node --work scratch --out recorded record:18:120 wait:more.txt

record:RATE:SECONDS   open Poisson load; writes traces.jsonl.zst, metrics.json.gz and compose.yaml
open:RATE:SECONDS     open Poisson load
closed:USERS:SECONDS  a fixed number of requests in flight
wait:FILE             idle until FILE exists, for at most 10 minutes, and then play the phases that it lists

Each phase of load appends a row to measured.csv.
The machine needs Linux, two idle cores, Node.js, Redis and PostgreSQL.
"""

import argparse
import asyncio
import csv
import os
import re
import shutil
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import numpy as np

from tests.validation.real.testbeds import systems
from tests.validation.real.testbeds.load import Generator, Result
from tests.validation.real.testbeds.metrics import Scraper
from tests.validation.real.testbeds.servers import Servers
from tests.validation.real.testbeds.traces import EXPORT_DELAY_S, Sink

LONGEST_WAIT_S = 600
PHASE = re.compile(r"wait:.+|(record|open|closed):[1-9][0-9]{0,2}(\.[0-9]+)?:[1-9][0-9]{0,2}")


class Driver:
    """Plays phases against a running system."""

    def __init__(self, name: str, servers: Servers, sink: Sink, out: Path) -> None:
        self.name, self.servers, self.sink, self.out = name, servers, sink, out
        self.phases = 0

    def generator(self) -> Generator:
        self.phases += 1
        return Generator(self.servers.running[-1].port, systems.SYSTEMS[self.name].routes, seed=self.phases)

    def warm_up(self, length_s: float) -> None:
        """Let the compilers and the pools settle, and the SDKs export the spans of that time."""
        generator = self.generator()
        asyncio.run(generator.closed(8, length_s))
        if not any(result.succeeded for result in generator.results):
            raise SystemExit(f"No request succeeded; see the logs in {self.servers.work}")
        time.sleep(EXPORT_DELAY_S)

    def play(self, phase: str) -> None:
        kind, amount, seconds = phase.split(":")
        self.sink.messages.clear()
        scraper, before_s, start_s = Scraper(self.servers), self.servers.cpu_s(), time.time()
        generator = self.generator()

        async def run() -> None:
            load = generator.closed if kind == "closed" else generator.open
            await asyncio.gather(load(float(amount), float(seconds)), scraper.run(float(seconds)))

        asyncio.run(run())
        end_s, used_s = time.time(), {name: cpu_s - before_s[name] for name, cpu_s in self.servers.cpu_s().items()}
        _append(self.out / "measured.csv", {"phase": phase} | _figures(generator.results, float(seconds), used_s))
        if kind == "record":
            time.sleep(EXPORT_DELAY_S)
            self.sink.write(self.out / "traces.jsonl.zst", start_s - 0.01, end_s)
            scraper.write(self.out / "metrics.json.gz")
            shutil.copy(systems.HERE / "compose" / f"{self.name}.yaml", self.out / "compose.yaml")
            print(f"The recording is in {self.out}.", flush=True)


def _figures(results: Sequence[Result], length_s: float, cpu_s: Mapping[str, float]) -> dict[str, object]:
    """Return the figures of a phase. The rate counts the requests that succeeded before the phase ended."""
    succeeded = [result for result in results if result.succeeded]
    latency_ms = np.array([1e3 * (result.end_s - result.start_s) for result in succeeded] or [np.nan])
    figures = {
        "rate_per_s": sum(result.end_s <= length_s for result in succeeded) / length_s,
        "count": len(results),
        "mean_ms": float(latency_ms.mean()),
        **{f"p{percent}_ms": float(np.percentile(latency_ms, percent)) for percent in (50, 90, 99)},
        "errors": len(results) - len(succeeded),
        **{f"{name}_cpu_ms": 1e3 * used_s / len(results) for name, used_s in cpu_s.items()},
    }
    return {name: round(value, 2) for name, value in figures.items()}


def _append(file: Path, row: Mapping[str, object]) -> None:
    with file.open("a", newline="") as output:
        writer = csv.DictWriter(output, list(row), lineterminator="\n")
        if not output.tell():
            writer.writeheader()
        writer.writerow(row)
    print(", ".join(f"{name} {value}" for name, value in row.items()), flush=True)


def _phase(text: str) -> str:
    if not PHASE.fullmatch(text):
        raise SystemExit(f"got the phase {text!r}; must be as record:18:120, open:40:60, closed:8:30 or wait:FILE")
    return text


def _expanded(phases: Iterable[str], awaited: frozenset[Path] = frozenset()) -> Iterator[str]:
    """Yield the phases of load, and wait for files of further phases where one is named."""
    for phase in phases:
        if not phase.startswith("wait:"):
            yield phase
        elif (file := Path(phase.removeprefix("wait:"))) not in awaited:
            print(f"Waiting for {file}.", flush=True)
            for _ in range(LONGEST_WAIT_S):
                is_there = file.exists()
                time.sleep(1.0)  # Its writer may not have finished yet.
                if is_there:
                    yield from _expanded(list(map(_phase, file.read_text("utf-8").split())), awaited | {file})
                    break


def main() -> None:
    parser = argparse.ArgumentParser(
        "python -m tests.validation.real.testbeds",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("system", choices=systems.SYSTEMS)
    parser.add_argument("--work", type=Path, required=True, help="scratch folder for packages, data and logs")
    parser.add_argument("--out", type=Path, required=True, help="folder for the recording and measured.csv")
    parser.add_argument("--sampled", default="100%", help="percentage of traces that the SDKs keep")
    parser.add_argument("--warm-up", type=float, default=15.0, help="seconds of load before the first phase")
    parser.add_argument("phases", nargs="+", type=_phase, metavar="PHASE")
    arguments = parser.parse_intermixed_args()
    work = arguments.work.resolve()
    systems.install(work)
    arguments.out.mkdir(parents=True, exist_ok=True)
    os.sched_setaffinity(0, {0})
    sink, sampled = Sink(), float(arguments.sampled.removesuffix("%")) / 100.0
    servers = Servers(work, systems.environment(work, sink.server.server_port, sampled))
    try:
        systems.SYSTEMS[arguments.system].start(servers)
        driver = Driver(arguments.system, servers, sink, arguments.out)
        driver.warm_up(arguments.warm_up)
        for phase in _expanded(arguments.phases):
            driver.play(phase)
    finally:
        servers.stop()


if __name__ == "__main__":
    main()
